//! What the users have typed and got, and the promises that each event must keep.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use decury::base::id::{MessageId, UserName, ViewId};
use decury_node::model::{Change, Chat, Notice, PeopleNotice, SessionEvent, Text};

use super::{Setup, Verdict};
use crate::sim::HostId;
use crate::sim::node_disk::NodeDisk;
use crate::sim::people::Reached;
use crate::sim::screens::Ledger;

/// Returns a text that can be found in any encoding of a message.
pub(super) fn marker(serial: u64) -> String {
    format!("text{serial}end")
}

/// Returns the number of a text.
pub(super) fn serial(text: &Text) -> Option<u64> {
    text.safe().strip_prefix("text")?.split_once("end")?.0.parse().ok()
}

/// A line that its author's node has delivered in the group.
#[derive(Clone, Debug)]
pub(super) struct Written {
    pub(super) evening: u32,
    /// The users whose removal the author knew of.
    hidden_from: BTreeSet<HostId>,
}

/// One user's records.
#[derive(Debug, Default)]
pub(super) struct User {
    /// The evening on which the founder has let the user in.
    pub(super) joined: Option<u32>,
    pub(super) is_removed: bool,
    pub(super) invitation: String,
    pub(super) view: Option<(ViewId, BTreeSet<HostId>)>,
    pub(super) disk: Option<NodeDisk>,
    backup: Option<NodeDisk>,
    /// The disk with which the next run begins, in place of the present one.
    pub(super) restored: Option<NodeDisk>,
    /// The numbers of all texts that the node has reported.
    pub(super) texts: BTreeSet<u64>,
    /// What this run has reported: messages, withdrawals, removals, and the last message with a position.
    shown: BTreeSet<(Chat, MessageId)>,
    withdrawn: BTreeSet<(Chat, MessageId)>,
    pub(super) removed: BTreeSet<HostId>,
    placed: Option<MessageId>,
    /// The receiver of this run's last private message, and whether a member has taken that.
    written_to: Option<UserName>,
    pub(super) is_carried: bool,
    /// The latest messages that this run has delivered in a view.
    read: Vec<MessageId>,
    /// The messages that have ever come by catching up, which floors do not limit.
    caught_up: BTreeSet<MessageId>,
    /// The messages that have come since the last restored backup.
    got: BTreeSet<MessageId>,
}

#[derive(Debug, Default)]
pub(super) struct Diary {
    pub(super) users: Vec<User>,
    pub(super) evening: u32,
    pub(super) written: BTreeMap<MessageId, Written>,
    /// The messages of the group that must be read before others.
    pub(super) causes: BTreeSet<(MessageId, MessageId)>,
    /// For each message, what all those had who delivered it in its view.
    pub(super) all_had: BTreeMap<MessageId, BTreeSet<MessageId>>,
    pub(super) reached: Reached,
    pub(super) ledger: Rc<RefCell<Ledger>>,
}

impl Diary {
    pub(super) fn count(&mut self, situation: &'static str) {
        *self.reached.entry(situation).or_default() += 1;
    }

    pub(super) fn back_up_or_restore(&mut self, host: HostId) {
        let user = &mut self.users[host.0];
        match user.backup.take() {
            None => user.backup = user.disk.clone(),
            backup => {
                user.restored = backup;
                user.got.clear();
                self.count("restored backups");
            }
        }
    }

    pub(super) fn begin_run(&mut self, host: HostId, disk: NodeDisk) {
        let user = &mut self.users[host.0];
        user.disk = Some(disk);
        user.view = None;
        user.placed = None;
        user.written_to = None;
        user.is_carried = false;
        user.shown.clear();
        user.withdrawn.clear();
        user.removed.clear();
        user.read.clear();
    }

    pub(super) fn note_event(&mut self, setup: &Setup, host: HostId, event: &SessionEvent) -> Verdict {
        let host_of = |user| setup.hosts().find(|other| setup.name(*other) == user);
        let user = &mut self.users[host.0];
        match event {
            SessionEvent::Joined { view, .. } | SessionEvent::View { view, .. } => {
                user.view = Some((view.id, view.names().filter_map(host_of).collect()));
                user.placed = None;
            }
            SessionEvent::Notice { notice: Notice::People(PeopleNotice::Removed(_, removed)), .. } => {
                user.removed.extend(host_of(*removed));
            }
            SessionEvent::PrivateSent { to, .. } => user.written_to = Some(*to),
            SessionEvent::Notice { notice: Notice::Carried { user: to, .. }, .. } => {
                user.is_carried |= user.written_to == Some(*to);
            }
            SessionEvent::Notice { notice: Notice::HistoryGap { .. }, .. } => self.count("reported gaps"),
            &SessionEvent::Amended { chat, id, change: Change::Unsend, .. } => {
                _ = user.withdrawn.insert((chat, id))
            }
            &SessionEvent::Sent { id, .. } => {
                self.written.insert(id, Written { evening: self.evening, hidden_from: user.removed.clone() });
                self.causes.extend(user.read.iter().rev().take(4).map(|cause| (*cause, id)));
            }
            SessionEvent::Message { message, text, again: false, .. } => {
                user.caught_up.extend(message.caught_up.then_some(message.id));
                if !message.caught_up {
                    user.read.push(message.id);
                    let all_had = self.all_had.entry(message.id).or_insert_with(|| user.got.clone());
                    all_had.retain(|id| user.got.contains(id));
                }
                if message.position.is_some() && message.uniform != Some(false) {
                    self.causes.extend(user.placed.replace(message.id).map(|before| (before, message.id)));
                }
                return self.note_shown(setup, host, (Chat::Group(message.group), message.id), text);
            }
            SessionEvent::Private { from, id, text, again: false, .. } => {
                user.texts.extend(serial(text));
                user.shown.insert((Chat::User(*from), *id));
            }
            SessionEvent::Backfill { chat, message, again: false, is_live, .. } => {
                self.check_floor(setup, host, message.id)?;
                if *is_live {
                    self.count("messages through a second computer");
                }
                self.count(if chat.group().is_some() {
                    "messages by sync"
                } else {
                    "private messages by sync"
                });
                return self.note_shown(setup, host, (*chat, message.id), &message.text);
            }
            _ => {}
        }
        Ok(())
    }

    fn note_shown(
        &mut self,
        setup: &Setup,
        host: HostId,
        message @ (_, id): (Chat, MessageId),
        text: &Text,
    ) -> Verdict {
        let user = &mut self.users[host.0];
        user.texts.extend(serial(text));
        user.got.insert(id);
        if !user.shown.insert(message) {
            return Err(("no duplication", format!("{host} shows {id} twice")));
        }
        if user.withdrawn.contains(&message) && !text.is_withdrawn() {
            return Err(("withdrawal", format!("{host} shows {id} after its withdrawal")));
        }
        if self.written.get(&id).is_some_and(|written| written.hidden_from.contains(&setup.owner(host))) {
            return Err(("removal", format!("{host} has got {id}, which was written after its removal")));
        }
        Ok(())
    }

    /// Checks that sync brings nothing from before the evening on which a user has joined. Floors rest on clocks.
    fn check_floor(&self, setup: &Setup, host: HostId, id: MessageId) -> Verdict {
        let joined = self.users[host.0].joined.unwrap_or(self.evening);
        let is_own = |other: &HostId| *other != host && setup.owner(*other) == setup.owner(host);
        match self.written.get(&id) {
            _ if setup.hosts().filter(is_own).any(|own| self.users[own.0].caught_up.contains(&id)) => Ok(()),
            Some(written) if written.evening < joined && !setup.has_wrong_clock() => Err((
                "floors",
                format!(
                    "{host} has joined on evening {joined}, and gets {id} of evening {}",
                    written.evening
                ),
            )),
            _ => Ok(()),
        }
    }
}
