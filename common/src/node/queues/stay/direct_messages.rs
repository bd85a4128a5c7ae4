//! A stay's traffic with single members: messages, requests, and what follows a request.

use std::task::{Poll, ready};

use bytes::Bytes;

use super::{Stay, Turn};
use crate::base::id::{Incarnation, MessageId, UserName};
use crate::base::limits::{FRAGMENTS_MAX, UNDELIVERED_MAX};
use crate::base::time::Instant;
use crate::endpoint::{DirectKind, Endpoint, Event, SendError, Tag, ViewMember};
use crate::node::queues::direct::Place;
use crate::node::queues::inbox::Content;
use crate::node::queues::member_queues::{Outgoing, Receiver};
use crate::node::queues::outbox::Outbox;
use crate::node::queues::requests::{Outcome, Requests};
use crate::node::{Direct, GroupEvent, Request};

/// The reasons of the members that answer no requests at all.
const IS_PERSON: &str = "this is a person's messenger, which answers no requests";
const HAS_NO_HANDLE: &str = "this program answers no requests in this group";

/// The unconfirmed fragments from which a conversation takes only withdrawals, while a request is open.
///
/// A member who reads nothing accepts [`UNDELIVERED_MAX`] fragments. Each of them could be a request, so half of them stay free.
const BACKLOG_MAX: usize = UNDELIVERED_MAX / 2 - FRAGMENTS_MAX - 1;

impl Stay {
    /// Passes on as much as each member's conversation accepts.
    pub(super) fn pass_on_direct(&mut self, turn: &mut Turn<'_>) {
        let outbox = self.outbox.clone();
        let Outbox { queues, requests, .. } = &mut *outbox.lock();
        queues.pass_on(|message| self.pass_direct(turn, requests, message).is_ready());
    }

    fn pass_direct(&mut self, turn: &mut Turn<'_>, requests: &mut Requests, message: &Outgoing) -> Poll<()> {
        let to = match message.to {
            Receiver::Member(member) => member,
            Receiver::Asker(node) => match ready!(turn.endpoint.poll_asker(self.group, node)) {
                Some(member) => member,
                None => return Poll::Ready(()),
            },
        };
        // The handshake says who is a person. Her node need not hear of the request, and may be asleep.
        if let DirectKind::Request(number) = message.kind
            && to.id != self.me
        {
            match turn.endpoint.is_messenger(to.id.incarnation) {
                None => return Poll::Pending,
                Some(true) => {
                    requests.end(number, Outcome::Declined(IS_PERSON.to_owned()));
                    return Poll::Ready(());
                }
                Some(false) => {}
            }
        }
        let must_leave_room = requests.is_any_open() && !matches!(message.kind, DirectKind::Withdrawal(_));
        if must_leave_room && turn.endpoint.private_backlog(to.id.incarnation) >= BACKLOG_MAX {
            return Poll::Pending;
        }
        let sent = self.send_direct(turn, requests, to, message);
        match (sent, message.kind) {
            (Err(SendError::Busy), _) => return Poll::Pending,
            (Ok(id), DirectKind::Request(number)) => requests.note_sent(number, id),
            (Err(_), DirectKind::Request(number)) => requests.end(number, Outcome::Unanswered),
            (Err(_), DirectKind::Message) => self.report_undelivered(to.name, 1),
            _ => {}
        }
        self.direct.push(message, to, sent.ok().flatten());
        Poll::Ready(())
    }

    /// Returns the message's id in the conversation, or `None` if it is for this member itself.
    fn send_direct(
        &self,
        turn: &mut Turn<'_>,
        requests: &mut Requests,
        to: ViewMember,
        message: &Outgoing,
    ) -> Result<Option<MessageId>, SendError> {
        if to.id != self.me {
            return turn.endpoint.send_direct(turn.now, self.group, to.id, message.payload.clone()).map(Some);
        }
        let needs_room = matches!(message.kind, DirectKind::Message | DirectKind::Request(_));
        if needs_room && self.inbox.lock().is_full() {
            return Err(SendError::Busy);
        }
        let (kind, content) = self.tag.decode(&message.payload).ok_or(SendError::Size)?;
        self.receive_direct(requests, (to.name, self.me.incarnation), kind, content);
        Ok(None)
    }

    /// Takes a private message that claims to belong to this group, if its tag proves that.
    pub(in crate::node::queues) fn handle_direct(
        &self,
        now: Instant,
        endpoint: &Endpoint,
        from: UserName,
        (id, sent_at): (MessageId, Option<Instant>),
        payload: &Bytes,
    ) -> Option<Place> {
        let node = id.sender.incarnation;
        let (kind, payload) = Tag::new(self.id, self.key, node).decode(payload)?;
        match (kind, self.tenant()) {
            (_, None) if self.audience.is_some() => {
                return self.receive_direct(&mut self.outbox.lock().requests, (from, node), kind, payload);
            }
            (DirectKind::Message | DirectKind::Text(_), None) => {
                let size = payload.len();
                return Some(
                    self.push_private(
                        Content::Node(Event::Private { from, id, sent_at, payload }, None),
                        size,
                    ),
                );
            }
            (DirectKind::Message, Some(tenant)) => {
                tenant.handle_direct(now, endpoint, (from, node), &payload)
            }
            (DirectKind::Request(number), _) => {
                self.outbox.lock().refuse((from, node), number, HAS_NO_HANDLE)
            }
            _ => {}
        }
        None
    }

    /// Puts a message or a request into the handle's inbox. The other kinds need no reader.
    fn receive_direct(
        &self,
        requests: &mut Requests,
        (from, node): (UserName, Incarnation),
        kind: DirectKind,
        payload: Bytes,
    ) -> Option<Place> {
        let size = payload.len();
        match kind {
            DirectKind::Message | DirectKind::Text(_) => {
                let event = GroupEvent::Direct(Direct { from, payload });
                return Some(self.push_private(Content::Group(event), size));
            }
            DirectKind::Request(number) => {
                let event = GroupEvent::Request(Request { from, payload, node, number });
                return Some(self.push_private(Content::Group(event), size));
            }
            DirectKind::Answer(number) => requests.handle_reply(node, number, Outcome::Answered(payload)),
            DirectKind::Refusal(number) => {
                let reason = String::from_utf8_lossy(&payload).into_owned();
                requests.handle_reply(node, number, Outcome::Declined(reason));
            }
            DirectKind::Withdrawal(number) => {
                self.inbox.lock().withdraw(|request| request.number == number && request.node == node);
            }
        }
        None
    }

    fn push_private(&self, content: Content, size: usize) -> Place {
        (self.inbox.clone(), self.inbox.lock().push_private(content, size))
    }

    /// Handles that direct messages to a user are confirmed, or no longer will be.
    pub(in crate::node::queues) fn handle_receipts(
        &mut self,
        to: UserName,
        ids: &[MessageId],
        has_arrived: bool,
    ) {
        if !has_arrived {
            let mut outbox = self.outbox.lock();
            outbox.requests.handle_unconfirmed(ids);
            outbox.withdraw_abandoned();
        }
        let messages = ids.iter().filter(|&&id| self.direct.remove(id)).count();
        if messages > 0 && !has_arrived {
            self.report_undelivered(to, messages);
        }
    }

    fn report_undelivered(&self, to: UserName, messages: usize) {
        self.inbox.lock().push(self.group, Content::Group(GroupEvent::Undelivered { to, messages }));
    }

    /// Ends what is under way between this member and those who are gone.
    pub(super) fn handle_view(&mut self, endpoint: &Endpoint) {
        let view = endpoint.view(self.group);
        for (to, messages) in view.as_ref().map(|view| self.direct.remove_gone(view)).unwrap_or_default() {
            self.report_undelivered(to, messages);
        }
        let mut outbox = self.outbox.lock();
        outbox.view = view;
        outbox.requests.handle_view(endpoint, self.group);
        outbox.withdraw_abandoned();
        // An asker who has crashed withdraws nothing.
        self.inbox
            .lock()
            .withdraw(|request| endpoint.poll_asker(self.group, request.node) == Poll::Ready(None));
    }

    /// Wakes the calls whose requests have ended, or whose turn has come. Returns whether there is more to pass on.
    pub(super) fn wake_direct_calls(&self, turn: &mut Turn<'_>) -> bool {
        let mut outbox = self.outbox.lock();
        outbox.requests.handle_timeout(turn.now);
        outbox.withdraw_abandoned();
        outbox.requests.wake_ended(turn.woken);
        let has_view = outbox.view.is_some();
        if has_view {
            outbox.queues.wake_next(turn.woken);
        }
        if outbox.joiners_deadline.take_if(|at| has_view || *at <= turn.now).is_some() {
            outbox.joiners.wake(turn.woken);
        }
        outbox.take_needs_turn()
    }
}
