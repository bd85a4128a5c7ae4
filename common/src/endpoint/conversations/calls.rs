//! Private messages of an [`Endpoint`], as the application uses them.

use bytes::Bytes;

use super::Conversation;
use crate::base::id::{GroupName, Incarnation, MemberId, MessageId, UserName};
use crate::base::time::Instant;
use crate::endpoint::{Correspondent, Endpoint, SendError};
use crate::identity::Member;

impl Endpoint {
    /// Reserves a member id that no group or conversation of this node uses.
    ///
    /// Applications use it for messages that they number themselves.
    pub fn reserve_id(&mut self) -> MemberId {
        let id = MemberId { incarnation: self.me, join: self.joins };
        self.joins += 1;
        id
    }

    /// Sends a private message to one node, of at most [`limits::PAYLOAD_MAX`](crate::base::limits::PAYLOAD_MAX)
    /// bytes.
    ///
    /// While both nodes run, messages arrive exactly once and in order. [`Event::Confirmed`](crate::endpoint::Event::Confirmed)
    /// follows when the other node has accepted the message, or [`Event::Unconfirmed`](crate::endpoint::Event::Unconfirmed)
    /// when it no longer will. A node cannot send to itself, nor after [`Endpoint::close_conversations`].
    ///
    /// If the user runs another node now, this call ends the conversation with the former one. It returns
    /// [`SendError::Busy`] until the events of that conversation have been taken, so that the application can first
    /// resend the messages that `Unconfirmed` names.
    pub fn send_private(
        &mut self,
        now: Instant,
        to: &Correspondent,
        payload: Bytes,
    ) -> Result<MessageId, SendError> {
        // The node's name may have changed. Its confirmations must come under the new one.
        self.check_conversations(to.incarnation);
        let id = self.conversations.send(now, &mut self.mesh, to, &mut self.joins, payload)?;
        self.schedule.handle_command(now);
        Ok(id)
    }

    /// Returns how many fragments the unconfirmed private messages to a node take at most.
    #[cfg(feature = "io")]
    pub(crate) fn private_backlog(&self, to: Incarnation) -> usize {
        let is_to_it =
            |it: &&Conversation| it.is_speaker() && !it.is_over() && it.peer().id.incarnation == to;
        self.conversations.of.values().find(is_to_it).map_or(0, Conversation::backlog)
    }

    /// Ends the conversations with a node that are meant for another user than its own.
    pub(in crate::endpoint) fn check_conversations(&mut self, node: Incarnation) {
        if let Some(certificate) = self.channel.certificate(node) {
            self.conversations.check_user(node, self.names.of(certificate.name, Some(certificate.user)));
        }
    }

    /// Accepts this private message, and all before it in the same conversation, for good.
    ///
    /// Only then is an [`Event::Private`](crate::endpoint::Event::Private) confirmed to its sender.
    pub fn accept_private(&mut self, now: Instant, id: MessageId) {
        self.conversations.accept(now, id, true);
        self.schedule.handle_command(now);
    }

    /// Accepts a message whose sender does not wait for that. The confirmation may ride on a later datagram.
    #[doc(hidden)]
    pub fn accept_private_quietly(&mut self, now: Instant, id: MessageId) {
        self.conversations.accept(now, id, false);
    }

    /// Returns the running node of a user in reach.
    ///
    /// The node may share a group or a conversation with this one, or be known otherwise.
    pub fn find(&self, name: UserName) -> Option<Correspondent> {
        let is_it = |member: &Member| self.names.of_member(member) == name;
        let member = self.groups.values().find_map(|group| group.find(&self.mesh, is_it)).map(|member| {
            Correspondent { name, incarnation: member.id.incarnation, addresses: member.addresses.clone() }
        });
        let talking = || self.conversations.find(&self.mesh, &self.names, name);
        member.or_else(talking).or_else(|| self.find_peer(name))
    }

    /// Returns the node of a member of a group's current view.
    #[doc(hidden)]
    pub fn correspondent(&self, group: GroupName, member: MemberId) -> Option<Correspondent> {
        let member = self.group(group)?.member(member)?;
        let (name, addresses) = (self.names.of_member(member), member.addresses.clone());
        Some(Correspondent { name, incarnation: member.id.incarnation, addresses })
    }

    /// Ends the conversation in which this message has arrived. Its sender learns which messages are unconfirmed.
    #[doc(hidden)]
    pub fn refuse_private(&mut self, id: MessageId) {
        self.conversations.listening(id.sender).for_each(Conversation::close);
    }

    /// Whether private messages of this node wait for confirmation.
    pub fn has_unconfirmed(&self) -> bool {
        self.conversations.has_unconfirmed()
    }

    /// Ends all private conversations for good, because this node is about to exit.
    ///
    /// The other nodes learn of it with the next datagrams. So do nodes that start another conversation, and all
    /// others that know this node.
    pub fn close_conversations(&mut self) {
        self.conversations.close();
        self.gossip.close(self.now);
    }
}
