//! The names by which the application knows users.
//!
//! Groups and conversations work with the names that users have chosen. The application sees another name if it has
//! given that one to another user: if it knows Bob's key, another user of that name is `bob~7f3a91c2`. This module
//! translates names in both directions, at the endpoint's edge.

use std::collections::BTreeMap;

use super::{
    Delivery, Endpoint, Event, Handles, HeldMessage, Message, OrderState, VectorClock, ViewInfo, ViewMember,
    WaitsFor,
};
use crate::base::id::{GroupName, Incarnation, MessageId, UserName};
use crate::identity::{Member, UserKey};

/// The users that names belong to, and the members that are shown under another name.
#[derive(Clone, Debug, Default)]
pub(super) struct UserNames {
    handles: Handles,
    /// The last reported view of each group, as its members see it.
    views: BTreeMap<GroupName, Vec<ViewMember>>,
    /// The other names of members in these views. Usually there are none.
    marked: BTreeMap<GroupName, MarkedNames>,
}

/// The members of a view that have marks: their names in the view, and for the application.
#[derive(Clone, Debug, Default)]
pub(super) struct MarkedNames(Vec<(UserName, UserName)>);

impl MarkedNames {
    fn translate(&self, name: &mut UserName) {
        if let Some((_, marked)) = self.0.iter().find(|(plain, _)| plain == name) {
            *name = *marked;
        }
    }
}

impl UserNames {
    /// Returns what the application calls the user with this name and this key.
    pub(super) fn of(&self, name: UserName, key: Option<UserKey>) -> UserName {
        key.map_or(name, |key| self.handles.of(name, key))
    }

    pub(super) fn of_member(&self, member: &Member) -> UserName {
        self.of(member.name, member.user_key())
    }

    fn marked_in(&self, members: &[ViewMember]) -> MarkedNames {
        let names = members.iter().map(|member| (member.name, self.of(member.name, member.key)));
        MarkedNames(names.filter(|(plain, name)| plain != name || name.is_marked()).collect())
    }

    fn translate_view(&self, view: &mut ViewInfo) {
        view.members.iter_mut().for_each(|member| member.name = self.of(member.name, member.key));
    }

    /// Gives a name to the user with this key, or to no one.
    fn give(&mut self, name: UserName, key: Option<UserKey>) {
        self.handles.give(name, key);
        for (group, members) in std::mem::take(&mut self.views) {
            self.note_view(group, members);
        }
    }

    fn note_view(&mut self, group: GroupName, members: Vec<ViewMember>) {
        let marked = self.marked_in(&members);
        match marked.0.is_empty() {
            true => _ = self.marked.remove(&group),
            false => _ = self.marked.insert(group, marked),
        }
        self.views.insert(group, members);
    }

    pub(super) fn translate(&self, group: GroupName, name: &mut UserName) {
        if let Some(marked) = self.marked.get(&group) {
            marked.translate(name);
        }
    }

    /// Translates the names in the next item of a group.
    #[inline]
    pub(super) fn translate_item(&mut self, item: &mut Delivery) {
        match item {
            Delivery::Event(event) => self.translate_event(event),
            Delivery::Batch(batch) => {
                let author = batch.proof().filter(|_| batch.is_history()).map(|proof| proof.author);
                self.translate_message(batch.group(), batch.id(), author, batch.names_mut());
            }
            Delivery::Transitional(_) | Delivery::Sides(_) => {}
        }
    }

    fn translate_event(&mut self, event: &mut Event) {
        match event {
            Event::Message(Message { group, id, from, clock, proof, caught_up, .. }) => {
                let author = proof.as_ref().filter(|_| *caught_up).map(|proof| proof.author);
                self.translate_message(*group, *id, author, (from, clock));
            }
            Event::Joined { group, view } => {
                self.note_view(*group, view.members.clone());
                self.translate_view(view);
            }
            Event::View { group, view, joined, left, .. } => {
                left.iter_mut().for_each(|name| self.translate(*group, name));
                self.note_view(*group, view.members.clone());
                joined.iter_mut().for_each(|name| self.translate(*group, name));
                self.translate_view(view);
            }
            Event::Suspected { group, member }
            | Event::Back { group, member }
            | Event::WaitingFor { group, member } => self.translate(*group, member),
            Event::Left { group, .. } | Event::Refused { group, .. } => {
                self.views.remove(group);
                self.marked.remove(group);
            }
            _ => {}
        }
    }

    /// Translates the names in a message. `author` has signed it, if it is history.
    fn translate_message(
        &self,
        group: GroupName,
        id: MessageId,
        author: Option<UserKey>,
        (from, clock): (&mut UserName, &mut VectorClock),
    ) {
        if author.is_some() {
            *from = self.of(*from, author);
        }
        let Some(marked) = self.marked.get(&group) else { return };
        // The author of an earlier message may be another user who had the name before. Its signature tells.
        let mut members = self.views.get(&group).into_iter().flatten();
        if let Some(member) = members.find(|member| member.id.incarnation == id.sender.incarnation)
            && member.name.unmarked() == from.unmarked()
        {
            *from = self.of(member.name, member.key);
        }
        let translated = clock.iter().map(|(mut name, count)| {
            marked.translate(&mut name);
            (name, count)
        });
        *clock = translated.collect();
    }
}

impl Endpoint {
    /// Gives a name to the user with this key. Messages to it go to no other user.
    ///
    /// Another user of this name appears with a mark, as in `bob~7f3a91c2`, in all that this endpoint returns.
    pub fn expect_user(&mut self, name: UserName, key: UserKey) {
        self.names.give(name, Some(key));
    }

    /// Gives a name, which may have a mark, to the user with this key, or to no one.
    #[doc(hidden)]
    pub fn give_name(&mut self, name: UserName, key: Option<UserKey>) {
        self.names.give(name, key);
    }

    /// Returns what the application calls the user behind a node.
    pub(super) fn translated(&self, node: Incarnation, name: UserName) -> UserName {
        self.names.of(name, self.channel.certificate(node).map(|known| known.user))
    }

    /// Lets the groups that are joined from now on propose priorities as textbooks describe it, with a counter for each message.
    #[doc(hidden)]
    pub fn propose_by_the_textbook(&mut self) {
        self.proposal_rule = crate::order::ProposalRule::Textbook;
    }

    /// Returns this node's vector clock and hold-back queue in a group, or `None` without a view.
    pub fn order_state(&self, group: GroupName) -> Option<OrderState> {
        self.group(group)?.order_state(self.view(group)?.names().collect())
    }

    /// Returns the messages that are received but not delivered, and what they wait for.
    pub fn held(&self, group: GroupName) -> Vec<HeldMessage> {
        let Some(group) = self.group(group) else { return Vec::new() };
        let marked = self.names.marked_in(&group.view().map(|view| view.members).unwrap_or_default());
        let mut held = group.held();
        for HeldMessage { from, waits_for, .. } in &mut held {
            marked.translate(from);
            match waits_for {
                WaitsFor::Message(of, _)
                | WaitsFor::Proposal(of)
                | WaitsFor::Decision(of)
                | WaitsFor::Acknowledgement(of) => marked.translate(of),
                WaitsFor::View | WaitsFor::Past => {}
            }
        }
        held
    }

    /// Whether a group's view has other members.
    #[doc(hidden)]
    pub fn has_company(&self, group: GroupName) -> bool {
        self.group(group).is_some_and(|group| group.view_size() > 1)
    }

    /// Returns the current view of a group, or `None` while joining.
    pub fn view(&self, group: GroupName) -> Option<ViewInfo> {
        let mut view = self.group(group)?.view()?;
        self.names.translate_view(&mut view);
        Some(view)
    }
}
