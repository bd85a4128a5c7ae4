//! What the users have typed and got, and the promises that each event must keep.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use std::time::Duration;

use decury::base::id::GroupName;
use decury::base::id::{MessageId, UserName, ViewId};
use decury::base::time::Instant;
use decury::endpoint::{Message, Opening, ViewInfo};
use decury::identity::UserKey;
use decury_engine::rig::NodeDisk;
use decury_engine::session::Session;
use decury_model::messages::erasure::Erasure;
use decury_model::records::journal_record::HistoryEntry;
use decury_model::{
    Accepted, Arrival, Change, Chat, Copied, DeviceNotice, FileState, Invitation, KeyNotice, Lifetime, Names,
    Notice, Origin, PeopleNotice, SessionEvent, Text, payload,
};
use decury_web::rig::DoorRig;

use super::deletions::Deletions;
use super::folders::is_whole;
use super::meetings::{Meeting, Meetings};
use super::notifications::Desktop;
use super::pins::Pins;
use super::setup::Setup;
use super::texts::{marker, number_in, serial};
use super::{Verdict, require};
use crate::sim::HostId;
use crate::sim::people::Reached;
use crate::sim::screens::Ledger;

/// A copy of a computer's data, and what the computer had learned by then.
#[derive(Clone, Debug)]
pub(super) struct Backup {
    disk: NodeDisk,
    meetings: Meetings,
    texts: BTreeSet<u64>,
}

impl Backup {
    /// Returns the data of a new installation.
    pub(super) fn empty(disk: NodeDisk) -> Backup {
        Backup { disk, meetings: Meetings::new(), texts: BTreeSet::new() }
    }
}

/// The one visit of a year.
#[derive(Debug)]
pub(super) struct Visit {
    pub(super) host: HostId,
    pub(super) host_key: UserKey,
    /// What the visitor's session has been told, while it runs.
    pub(super) guest: Option<decury_web::Guest>,
    pub(super) is_ending: bool,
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
    /// The server that lets visitors in, and the time on this computer at its last event.
    pub(super) doors: Option<DoorRig>,
    door_time: Instant,
    /// The groups that this run is in.
    pub(super) groups: BTreeSet<GroupName>,
    /// The evening on which the founder has let the user in.
    pub(super) joined: Option<u32>,
    pub(super) is_removed: bool,
    /// How much further the clock is ahead in a run that begins now.
    pub(super) ahead: Duration,
    /// The invitation that the computer gives while it is in the group.
    pub(super) invitation: Option<Invitation>,
    /// The groups that a program enters at each start.
    pub(super) openings: BTreeMap<GroupName, Opening>,
    /// The lowest sort times that a program has ever given to the group's messages.
    pub(super) times: BTreeMap<MessageId, u64>,
    /// The messages that were written before the user has last returned to the group.
    pub(super) before_return: BTreeSet<MessageId>,
    /// What this computer has said when it had copied the user's data.
    pub(super) copied: Option<Copied>,
    /// The answer to the last `!invite`.
    pub(super) asked_invitation: String,
    /// The key that `!newkey` has made on this computer.
    pub(super) new_key: Option<UserKey>,
    /// Whether this computer knows of a retired key.
    knows_retirement: bool,
    /// The kinds of this run's notices.
    pub(super) notices: BTreeSet<&'static str>,
    /// Those among them that offer answers.
    pub(super) questions: Vec<Notice>,
    /// The notices that have ever stayed in a conversation.
    pub(super) lines: Vec<String>,
    /// The last admin that this computer has reported.
    pub(super) admin: Option<HostId>,
    /// Whether the user has confirmed a thief's code, and not corrected that yet.
    pub(super) is_misled: bool,
    /// The first handle under which each user's lines have come, and the user behind each handle of this run.
    pub(super) handles: BTreeMap<HostId, UserName>,
    pub(super) authors: BTreeMap<UserName, HostId>,
    pub(super) view: Option<(ViewId, BTreeSet<HostId>)>,
    pub(super) disk: Option<NodeDisk>,
    backup: Option<Backup>,
    pub(super) meetings: Meetings,
    /// The highest sort time that it has ever stored in a group.
    pub(super) highest: u64,
    /// The number of messages that it has ever stored in groups.
    stored: usize,
    /// The disk with which the next run begins, in place of the present one.
    pub(super) restored: Option<NodeDisk>,
    /// The numbers of all texts that the node has reported.
    pub(super) texts: BTreeSet<u64>,
    /// What this run has reported: messages, withdrawals, removals, and the last message with a position.
    shown: BTreeSet<(Chat, MessageId)>,
    withdrawn: BTreeSet<(Chat, MessageId)>,
    pub(super) removed: BTreeSet<HostId>,
    placed: Option<MessageId>,
    /// This run's last private message, and whether a carrier, the tracker or the receiver has taken it.
    last_private: Option<MessageId>,
    pub(super) is_handed_over: bool,
    pub(super) desktop: Desktop,
    /// The messages of this run in the order of arrival, and the ones among them that the user has read here.
    arrived: Vec<(Chat, MessageId)>,
    /// The messages that earlier runs have stored. They stand above those of this run.
    arrived_before: Vec<(Chat, MessageId)>,
    /// Whether it has ever reported a gap.
    has_gap: bool,
    read_here: BTreeSet<MessageId>,
    /// The messages that were stored when the user read their conversation on this computer.
    read_stored: BTreeSet<MessageId>,
    /// The number of steps after which the program is killed.
    pub(super) steps_left: Option<u64>,
    /// The messages that the inviter had when the user joined, in the order of reading.
    pub(super) past: Vec<MessageId>,
    /// How many of them were recent ones.
    pub(super) recent: usize,
    /// The latest messages that this run has delivered in a view.
    read: Vec<MessageId>,
    /// The messages that have ever come by catching up, which floors do not limit, each with the number stored before.
    caught_up: BTreeMap<MessageId, usize>,
    /// The messages that have come since the last restored backup, and are not deleted.
    pub(super) got: BTreeSet<MessageId>,
}

impl User {
    /// Passes an event on to the doors, as the program around a session does.
    pub(super) fn show_at_doors(&mut self, now: Instant, event: SessionEvent, session: &Session) {
        let Some(doors) = &mut self.doors else { return };
        self.door_time = now;
        doors.set_stays(session.stays());
        match event {
            SessionEvent::Joined { group, .. } => {
                self.groups.insert(group);
                if let Some((invitation, conversation)) =
                    session.invitation(group).zip(session.conversation(group))
                {
                    doors.invite(invitation, conversation);
                }
            }
            SessionEvent::Left { group, .. } => _ = self.groups.remove(&group),
            _ => {}
        }
        doors.show(now, event);
    }

    pub(super) fn knock(&mut self, name: &str) {
        if let Some(doors) = &mut self.doors {
            doors.knock(self.door_time, name);
        }
    }

    /// Returns a copy of the data, unless the disk is in the middle of a commit.
    pub(super) fn back_up(&self) -> Option<Backup> {
        Some(Backup { disk: self.disk.clone()?, meetings: self.meetings.clone(), texts: self.texts.clone() })
    }

    /// Notes messages that reach the disk.
    pub(super) fn note_accepted(&mut self, Accepted { chat, messages, .. }: &Accepted) {
        if chat.group().is_some() {
            for (_, times) in messages {
                self.highest = self.highest.max(times.sort_time.unwrap_or(0));
                self.stored += 1;
            }
        }
    }

    /// Notes that the computer no longer has these messages. A deletion can take effect just after a later one has come.
    pub(super) fn note_erased(
        &mut self,
        erasure: &Erasure,
        all_had: &mut BTreeMap<MessageId, BTreeSet<MessageId>>,
    ) {
        self.got.retain(|id| !erasure.has(*id));
        // Promised: "If the computers' clocks differ, an answer can appear before its question."
        for kept in &self.got {
            if let Some(had) = all_had.get_mut(kept) {
                had.retain(|id| !erasure.has(*id));
            }
        }
    }

    /// Notes that the user has read a conversation up to the message that has arrived with this id.
    pub(super) fn note_read(&mut self, chat: Chat, id: MessageId) {
        let listed = Vec::from_iter(self.disk.iter().flat_map(|disk| disk.listed(chat)));
        self.read_stored.extend(listed.iter().map(|listed| listed.id));
        // The user's own private messages have no event.
        let end = self.arrived.iter().position(|it| it.1 == id).map_or(self.arrived.len(), |place| place + 1);
        let above = self.arrived_before.iter().chain(&self.arrived[..end]);
        self.read_here.extend(above.filter(|it| it.0 == chat).map(|it| it.1));
    }
}

#[derive(Debug, Default)]
pub(super) struct Diary {
    pub(super) users: Vec<User>,
    pub(super) evening: u32,
    pub(super) written: BTreeMap<MessageId, Written>,
    /// The messages of the group that must be read before others.
    pub(super) causes: BTreeSet<(MessageId, MessageId)>,
    /// The messages that a member has delivered before it knew their author's clock.
    pub(super) untimed: BTreeSet<MessageId>,
    /// For each message, what all those had who delivered it in its view.
    pub(super) all_had: BTreeMap<MessageId, BTreeSet<MessageId>>,
    /// The texts that their authors have deleted.
    pub(super) deleted: BTreeSet<u64>,
    pub(super) deletions: Deletions,
    pub(super) pins: Pins,
    /// The texts that were deleted before anyone but their writers had read them.
    pub(super) recalled: BTreeSet<u64>,
    /// The file of each message that has one.
    pub(super) files: BTreeMap<MessageId, u64>,
    /// The users whose removal any computer has reported.
    pub(super) removed: BTreeSet<HostId>,
    /// For each edit, the text that it replaces.
    pub(super) edited: BTreeMap<u64, u64>,
    /// The only users who may get each of these texts.
    pub(super) audiences: BTreeMap<u64, BTreeSet<HostId>>,
    /// The computer that a thief has, and the texts whose writers knew that its key is retired.
    pub(super) stolen: Option<HostId>,
    barred: BTreeSet<u64>,
    /// The user who has made each key.
    owners: BTreeMap<UserKey, HostId>,
    /// The user who has lost all data. Until a member has accepted the new key, it takes the old one's end for a removal.
    ///
    /// Promised: "the old key stays in a group until an admin or all members accept the new one."
    pub(super) afresh: Option<HostId>,
    /// The computer on which each text was typed.
    pub(super) writers: BTreeMap<u64, HostId>,
    /// The computers that have delivered each text in its view, each with its position there.
    pub(super) live: BTreeMap<u64, BTreeMap<HostId, Option<u64>>>,
    /// The members who have places in a full view, and must keep them.
    pub(super) seated: BTreeSet<HostId>,
    pub(super) visit: Option<Visit>,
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
            None => user.backup = user.back_up(),
            Some(backup) => {
                self.restore(host, backup);
                self.count("restored backups");
            }
        }
    }

    /// Lets the next run of a host begin with this data.
    pub(super) fn restore(&mut self, host: HostId, Backup { disk, meetings, texts }: Backup) {
        self.deletions.note_restored(host);
        let user = &mut self.users[host.0];
        user.restored = Some(disk.into_restored());
        user.meetings = meetings;
        user.texts.extend(texts);
        user.got.clear();
        user.handles.clear();
        user.doors = None;
    }

    /// Notes that these computers are in step.
    pub(super) fn note_meeting(&mut self, setup: &Setup, hosts: &[HostId]) {
        for &host in hosts {
            for &other in hosts {
                let users = [host, other].map(|host| setup.owner(host));
                let computers = hosts.iter().filter(|host| users.contains(&setup.owner(**host)));
                let sort_time = computers.map(|host| self.users[host.0].highest).max().unwrap_or(0);
                let meeting = Meeting { sort_time, evening: self.evening };
                self.users[host.0].meetings.entry(setup.owner(other)).or_insert(meeting);
            }
        }
    }

    pub(super) fn note_invitation(&mut self, setup: &Setup, inviter: HostId, newcomer: HostId) {
        self.note_past(setup, inviter, newcomer);
        self.users[newcomer.0].joined = Some(self.evening);
    }

    /// Notes what was written before a newcomer or a visitor comes.
    pub(super) fn note_past(&mut self, setup: &Setup, inviter: HostId, newcomer: HostId) {
        let past = self.users[inviter.0].disk.iter().flat_map(|disk| disk.listed(Chat::Group(setup.group)));
        let past: Vec<MessageId> = past.map(|listed| listed.id).collect();
        self.users[newcomer.0].recent = self.deletions.count_recent(setup, inviter, &past);
        self.users[newcomer.0].past = past;
    }

    pub(super) fn has_run(&self, host: HostId) -> bool {
        let user = &self.users[host.0];
        user.disk.is_some() || !user.openings.is_empty()
    }

    pub(super) fn steal(&mut self, host: HostId) {
        self.stolen = Some(host);
        self.users[host.0].is_removed = true;
    }

    /// Notes a line that the session takes now.
    pub(super) fn note_typed(&mut self, host: HostId, line: &[u8]) {
        let line = String::from_utf8_lossy(line);
        let text =
            line.rsplit_once("text").and_then(|(_, rest)| rest.split_once("end")?.0.parse::<u64>().ok());
        if let Some(text) = text {
            self.writers.entry(text).or_insert(host);
        }
        let user = &self.users[host.0];
        // Promised: "the old key gets nothing that you write, unless you confirm a thief's code."
        if self.stolen.is_some_and(|stolen| stolen != host) && user.knows_retirement && !user.is_misled {
            self.barred.extend(text);
        }
    }

    /// Checks that a text reaches no one whom its writer did not mean.
    fn check_audience(&self, setup: &Setup, host: HostId, text: &Text) -> Verdict {
        let Some(text) = serial(text) else { return Ok(()) };
        self.check_recalled(host, text)?;
        if self.audiences.get(&text).is_some_and(|audience| !audience.contains(&setup.owner(host))) {
            return Err((
                "audience",
                format!("{host} has got {}, which was written for others", marker(text)),
            ));
        }
        if self.stolen == Some(host) && self.barred.contains(&text) {
            return Err((
                "retired keys",
                format!("{host} has got {}, whose writer knew of the theft", marker(text)),
            ));
        }
        Ok(())
    }

    pub(super) fn note_second_computer(&mut self, owner: HostId, twin: HostId) {
        self.users[twin.0].joined = self.users[owner.0].joined;
    }

    /// Whether the user has read a message on this computer or another.
    pub(super) fn is_read(&self, setup: &Setup, host: HostId, id: MessageId) -> bool {
        let mut others =
            setup.hosts().filter(|other| *other != host && setup.owner(*other) == setup.owner(host));
        self.users[host.0].read_here.contains(&id) || others.any(|other| self.may_have_read(other, id))
    }

    /// Whether a message was on a computer when the user read its conversation there.
    pub(super) fn may_have_read(&self, host: HostId, id: MessageId) -> bool {
        let user = &self.users[host.0];
        user.read_here.contains(&id) || user.read_stored.contains(&id)
    }

    pub(super) fn begin_run(&mut self, setup: &Setup, host: HostId, disk: NodeDisk, is_new: bool) {
        let restored = disk.restored();
        self.deletions.note_restart(host);
        self.owners.entry(restored.user.key()).or_insert(setup.owner(host));
        let user = &mut self.users[host.0];
        user.knows_retirement = !restored.retirements.is_empty();
        user.notices.clear();
        user.authors.clear();
        user.questions.clear();
        user.arrived_before.append(&mut user.arrived);
        user.arrived_before.retain(|&(chat, id)| disk.has(chat, id));
        user.disk = Some(disk);
        user.view = None;
        user.placed = None;
        user.last_private = None;
        user.desktop = Desktop::default();
        user.desktop.is_new = is_new;
        if let Some(line) = user.disk.as_ref().and_then(|disk| disk.pinned(setup.group)) {
            user.desktop.note_pinned(line.id);
        }
        user.shown.clear();
        user.withdrawn.clear();
        user.removed.clear();
        user.read.clear();
    }

    pub(super) fn note_event(&mut self, setup: &Setup, host: HostId, event: &SessionEvent) -> Verdict {
        let host_of = |user: UserName| setup.all_hosts().find(|other| setup.name(*other) == user.unmarked());
        if let SessionEvent::Message(arrival) = event {
            let HistoryEntry { id, text, .. } = &arrival.message;
            self.check_audience(setup, host, text)?;
            self.files.extend(text.offer().and(serial(text)).map(|serial| (*id, serial)));
        }
        let user = &mut self.users[host.0];
        if let SessionEvent::Notice { notice, .. } = event
            && notice.lifetime() != Lifetime::Unseen
        {
            user.notices.insert(notice.kind());
            if !notice.choices(&Names::default()).is_empty() {
                user.questions.push(notice.clone());
            }
            user.knows_retirement |=
                matches!(notice, Notice::Key(key) if !matches!(key, KeyNotice::Recalled { .. }));
        }
        match event {
            SessionEvent::Joined { group, .. }
            | SessionEvent::View { group, .. }
            | SessionEvent::Sent { group, .. }
            | SessionEvent::Left { group, .. }
                if *group != setup.group => {}
            SessionEvent::Message(Arrival { chat: Chat::Group(group), message, .. })
                if *group != setup.group =>
            {
                user.texts.extend(serial(&message.text));
            }
            SessionEvent::Left { .. } => user.view = None,
            SessionEvent::Invite { text, .. } => user.asked_invitation.clone_from(text),
            SessionEvent::Notice { notice: Notice::Key(KeyNotice::KeyReplaced(key)), .. } => {
                user.new_key = Some(*key);
                self.owners.insert(*key, setup.owner(host));
                user.view = None;
            }
            SessionEvent::Joined { view, .. } | SessionEvent::View { view, .. } => {
                return self.note_view(host, view);
            }
            SessionEvent::Notice { notice: Notice::Device(DeviceNotice::FilesCopied(copied)), .. } => {
                user.copied = Some(copied.clone());
            }
            SessionEvent::Notice { notice: Notice::People(PeopleNotice::Removed(_, removed)), .. } => {
                user.removed.extend(host_of(*removed).filter(|host| Some(*host) != self.afresh));
                self.removed.extend(host_of(*removed));
            }
            SessionEvent::Notice { notice: Notice::People(PeopleNotice::Admin(group, admin)), .. }
                if *group == setup.group =>
            {
                user.admin = host_of(*admin);
            }
            SessionEvent::Notice { re: Some(_), notice: Notice::People(PeopleNotice::Erased(..)) } => {
                self.deletions.note_answer(host);
            }
            SessionEvent::PrivateSent { id, .. } => {
                user.last_private = Some(*id);
                user.is_handed_over = false;
            }
            SessionEvent::Stored { id, .. } | SessionEvent::Receipt { id, .. } => {
                user.is_handed_over |= user.last_private == Some(*id);
            }
            &SessionEvent::Read { chat, id, .. } => user.note_read(chat, id),
            SessionEvent::Notice { notice: Notice::HistoryGap { .. }, .. } => {
                user.has_gap = true;
                self.count("reported gaps");
            }
            &SessionEvent::Amended { chat, id, change: Change::Unsend, .. } => {
                _ = user.withdrawn.insert((chat, id))
            }
            SessionEvent::Amended { chat, id, change: Change::Edit(text), .. } => {
                user.desktop.note_edit(setup.name(host), *chat, *id, &Text::plain(text.clone()));
            }
            SessionEvent::Pinned { message: Some((id, _)), .. } => user.desktop.note_pinned(*id),
            &SessionEvent::Sent { id, .. } => self.note_sent(host, id),
            SessionEvent::File { file, .. } if file.state == FileState::Complete && file.by.is_none() => {
                self.count("downloads");
                let download = file.path.as_deref().zip(number_in(&file.offer.name));
                return require(
                    download.is_some_and(|(path, serial)| is_whole(path, serial)),
                    "files arrive",
                    || format!("{host} has saved something else than {}", file.offer.name),
                );
            }
            SessionEvent::Message(arrival) if arrival.again => {
                user.texts.extend(serial(&arrival.message.text))
            }
            SessionEvent::Message(arrival) => {
                return self.note_arrival(setup, host, arrival);
            }
            _ => {}
        }
        Ok(())
    }

    pub(super) fn note_view(&mut self, host: HostId, view: &ViewInfo) -> Verdict {
        let owners = view.members.iter().filter_map(|member| self.owners.get(&member.key?));
        let users = BTreeSet::from_iter(owners.copied());
        let is_seated = self.seated.contains(&host);
        let ousted = if is_seated { self.seated.difference(&users).next().copied() } else { None };
        self.users[host.0].view = Some((view.id, users));
        self.users[host.0].placed = None;
        require(ousted.is_none(), "places stay", || format!("{host} is parted from {ousted:?}"))
    }

    pub(super) fn note_sent(&mut self, host: HostId, id: MessageId) {
        let user = &self.users[host.0];
        self.written.insert(id, Written { evening: self.evening, hidden_from: user.removed.clone() });
        self.causes.extend(user.read.iter().rev().take(4).map(|cause| (*cause, id)));
    }

    /// Notes a message that a host delivers in its view.
    fn note_live(&mut self, host: HostId, id: MessageId, text: &Text, position: Option<u64>) {
        let user = &mut self.users[host.0];
        user.read.push(id);
        let all_had = self.all_had.entry(id).or_insert_with(|| user.got.clone());
        all_had.retain(|id| user.got.contains(id));
        if let Some(text) = serial(text) {
            self.live.entry(text).or_default().insert(host, position);
        }
    }

    fn note_arrival(&mut self, setup: &Setup, host: HostId, arrival: &Arrival) -> Verdict {
        let &Arrival { chat, origin, message: HistoryEntry { id, ref text, .. }, .. } = arrival;
        let user = &mut self.users[host.0];
        // Promised: "After a gap, messages can arrive late, or appear twice." That takes more than a member keeps for catching up.
        let is_forgotten =
            user.has_gap && user.caught_up.get(&id).is_some_and(|before| user.stored - before >= setup.store);
        user.arrived.push((chat, id));
        user.desktop.note_message(setup.name(host), arrival);
        if is_forgotten && origin == Origin::CaughtUp {
            self.count("excused: repeated after a gap and an overflow");
            return Ok(());
        }
        match origin {
            Origin::Live(delivery) => {
                self.untimed.extend(text.written_at.is_none().then_some(id));
                if delivery.position.is_some() && delivery.uniform != Some(false) {
                    self.causes.extend(user.placed.replace(id).map(|before| (before, id)));
                }
                self.note_live(host, id, text, delivery.position);
            }
            Origin::CaughtUp => _ = user.caught_up.insert(id, user.stored),
            Origin::Synced { is_fresh } => {
                self.check_floor(setup, host, id)?;
                if is_fresh {
                    self.count("messages through a second computer");
                }
                self.count(if chat.group().is_some() {
                    "messages by sync"
                } else {
                    "private messages by sync"
                });
            }
            Origin::Written | Origin::Direct(_) | Origin::Stored => {
                user.texts.extend(serial(text));
                user.shown.insert((chat, id));
                return Ok(());
            }
        }
        self.note_shown(setup, host, (chat, id), text)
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

    /// Checks that sync brings nothing that is older than the history which the user has got as a newcomer, except what its author has
    /// pinned.
    fn check_floor(&self, setup: &Setup, host: HostId, id: MessageId) -> Verdict {
        // Promised: "If those who are online when Dee joins have missed messages, she may later get those too, although they were written before she joined."
        let past = &self.users[setup.owner(host).0].past;
        // The user's other computer passes on all that it has.
        let is_own = |other: &HostId| *other != host && setup.owner(*other) == setup.owner(host);
        let is_caught_up =
            setup.hosts().filter(is_own).any(|own| self.users[own.0].caught_up.contains_key(&id));
        if past[..past.len().saturating_sub(setup.history())].contains(&id)
            && !is_caught_up
            && !self.pins.public.contains(&id)
        {
            return Err(("floors", format!("{host} gets {id}, which was written before it joined")));
        }
        Ok(())
    }
}

/// The same for the programs of the library.
impl Diary {
    pub(super) fn begin_program(&mut self, host: HostId, key: UserKey) {
        self.owners.insert(key, host);
    }

    /// Lets a program enter this group from now on.
    pub(super) fn note_opening(&mut self, host: HostId, invitation: &Invitation) {
        let opening = Opening { key: invitation.key, ..Opening::new(invitation.order) };
        self.users[host.0].openings.insert(invitation.group, opening);
    }

    /// Notes that a program is out of the group. It comes back as a newcomer.
    pub(super) fn end_stay(&mut self, host: HostId) {
        let user = &mut self.users[host.0];
        user.view = None;
        user.shown.clear();
        user.read.clear();
        user.got.clear();
    }

    pub(super) fn note_text(&mut self, setup: &Setup, host: HostId, text: &Text) -> Verdict {
        self.users[host.0].texts.extend(serial(text));
        self.check_audience(setup, host, text)
    }

    pub(super) fn note_read_by_program(
        &mut self,
        setup: &Setup,
        host: HostId,
        message: &Message,
        sort_time: Option<u64>,
    ) -> Verdict {
        let (chat, id) = (Chat::Group(message.group), message.id);
        let text = payload::text(chat, &message.payload);
        self.note_text(setup, host, &text)?;
        if message.group != setup.group {
            return Ok(());
        }
        let user = &mut self.users[host.0];
        match sort_time {
            Some(time) => _ = user.times.entry(id).and_modify(|own| *own = time.min(*own)).or_insert(time),
            None => _ = self.untimed.insert(id),
        }
        if !message.caught_up {
            self.note_live(host, id, &text, message.position);
        }
        self.note_shown(setup, host, (chat, id), &text)
    }
}
