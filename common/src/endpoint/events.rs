//! The events of all groups and conversations, for the application.

use super::{Delivery, Endpoint, Event, TextArrival};
use crate::base::id::{GroupId, GroupName};
use crate::group::Group;

impl Endpoint {
    /// Returns the next event, a few from each group in turn.
    ///
    /// If too many events wait here, delivery pauses, and finally the senders pause too. So a slow application slows
    /// its group down, but loses nothing.
    pub fn poll_event(&mut self) -> Option<Event> {
        self.pump_queued(self.now);
        if self.rules.held.is_empty()
            && let Some(event) = self.cursor.same_group().and_then(|id| self.poll_event_of(id))
        {
            return Some(event);
        }
        if let Some(group) = self.cancelled.pop() {
            return Some(Event::Left { group, clean: true });
        }
        match self.cursor.prefers_private() {
            true => self.poll_untagged().or_else(|| self.poll_group_event()),
            false => self.poll_group_event().or_else(|| self.poll_untagged()),
        }
    }

    /// Returns the next item of one group, with messages in their batches.
    #[doc(hidden)]
    pub fn poll_group(&mut self, group: GroupName) -> Option<Delivery> {
        self.pump_queued(self.now);
        if let Some(at) = self.cancelled.iter().position(|&cancelled| cancelled == group) {
            self.cancelled.remove(at);
            return Some(Event::Left { group, clean: true }.into());
        }
        let (id, is_paused) = self.group(group).map(|group| (group.id(), group.is_paused()))?;
        let item = self.poll_of(id, true)?;
        if is_paused {
            self.schedule.handle_message(self.now);
        }
        Some(item)
    }

    /// Returns the next event of the private conversations.
    #[doc(hidden)]
    pub fn poll_private(&mut self) -> Option<Event> {
        self.conversations.poll(|conversations| conversations.poll_event(&self.names))
    }

    /// Returns how much of a group waits for [`Endpoint::poll_event`], in fragments of 1,100 bytes.
    ///
    /// Short messages that were sent together share fragments. Any other event counts as one.
    pub fn unread(&self, group: GroupName) -> usize {
        self.group(group).map_or(0, Group::unread)
    }

    /// Does what [`Endpoint::poll_private`] does, and takes the tag off a group's direct message.
    fn poll_untagged(&mut self) -> Option<Event> {
        loop {
            let event = self.poll_private()?;
            let Event::Private { from, id, sent_at, payload } = event else { return Some(event) };
            let node = id.sender.incarnation;
            match self.note_text(from, node, &payload) {
                TextArrival::Repeated => self.accept_private(self.now, id),
                TextArrival::Astray => self.refuse_private(id),
                TextArrival::New(_) | TextArrival::Other => {
                    let payload = self.untagged(node, &payload).unwrap_or(payload);
                    return Some(Event::Private { from, id, sent_at, payload });
                }
            }
        }
    }

    fn poll_group_event(&mut self) -> Option<Event> {
        let id = self.cursor.next_group(&self.groups, &self.rules.held)?;
        self.poll_event_of(id)
    }

    fn poll_event_of(&mut self, id: GroupId) -> Option<Event> {
        loop {
            if let Delivery::Event(event) = self.poll_of(id, false)? {
                return Some(event);
            }
        }
    }

    #[inline]
    fn poll_of(&mut self, id: GroupId, is_whole: bool) -> Option<Delivery> {
        let group = self.groups.quietly().get_mut(&id)?;
        let mut item = group.poll(is_whole)?;
        if let Some(own) = self.cards.clock() {
            group.date(&item, |node| if node == self.me { Some(own) } else { self.mesh.card(node) });
        }
        match item {
            Delivery::Batch(_) | Delivery::Event(Event::Message(_)) => {
                self.names.quietly().translate_item(&mut item)
            }
            _ => self.names.translate_item(&mut item),
        }
        if group.is_over() {
            self.drop_group(id);
        }
        Some(item)
    }
}
