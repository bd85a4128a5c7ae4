//! A user who types lines, and does not accept a removal.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::rc::Rc;

use decury::base::rng::Rng;
use decury_engine::rig::{NodeDisk, Rig};
use decury_engine::session::{Session, SessionConfig};
use decury_model::records::journal_record::LookedUp;
use decury_model::{
    Accepted, Arrival, Chat, JournalRecord, Notice, Origin, PeopleNotice, SessionEvent, StoreReply, StoreTask,
};

use super::journal::{Journal, Removal, Revision, StoredCopy, serial};
use super::{FOUNDER, Setup, host_of, name, secret};
use crate::sim::checks::Violation;
use crate::sim::person_host::{Person, PersonHost};
use crate::sim::program::{Boot, HostContext, HostProgram};
use crate::sim::screens::Screens;
use crate::sim::{HostId, session};

#[derive(Clone)]
struct Resister {
    setup: Rc<Setup>,
    journal: Rc<RefCell<Journal>>,
    host: HostId,
    /// The users whom this node has had in a view, unless a removal has left them behind.
    known: BTreeSet<HostId>,
    /// Whether the node wants to leave the group. Its user kills it before it can say or store that.
    is_stopped: bool,
    /// Whether the session was started without the group that is on its disk. A restart would then show more than it does.
    ignores_disk: bool,
}

fn config(boot: &Boot, setup: &Setup) -> SessionConfig {
    let peers = setup.users().filter(|peer| *peer != boot.host && setup.tracker.is_none());
    let peers: Vec<_> = peers.map(HostId::address).collect();
    session::config(boot, setup.tracker.map(HostId::address).as_slice(), &peers, setup.suspect_after)
}

pub(super) fn start(boot: Boot, setup: Rc<Setup>, shared: Rc<RefCell<Journal>>) -> Box<dyn HostProgram> {
    let (host, mut rng) = (boot.host, Rng::from_seed(boot.seed));
    let mut disk = boot.node_disk();
    let (mut restored, mut journal) = (disk.restart(), shared.borrow_mut());
    if std::mem::take(&mut journal.user(host).has_resisted) {
        journal.user(host).has_dropped_charter = true;
        // Without a charter, the node does not believe the letter about its removal.
        restored.facts.values_mut().for_each(|stored| stored.facts.charter = None);
    }
    let ignores_disk = journal.users[&FOUNDER].removed.contains(&host) && rng.chance(1, 2);
    if ignores_disk {
        journal.count("old invitations tried");
        restored.groups.clear();
        // The disk must agree with the run once that has joined, and its roster begins empty.
        for (group, roster) in std::mem::take(&mut restored.rosters) {
            let removals = roster.into_keys().map(|key| JournalRecord::Roster { group, key, entry: None });
            disk.run(boot.now, removals.map(StoreTask::Append));
        }
        // The run counts its records from zero.
        disk.restart();
        // What the user writes from now on is meant for whoever has the first key.
        journal.user(host).removed.clear();
    }
    let user = journal.user(host);
    let invitation = user.invitation.as_ref().filter(|_| restored.groups.is_empty());
    let typed = invitation.map(|invitation| format!("!j {invitation}").into()).into_iter().collect();
    user.shown.clear();
    for chat in setup.users().map(|other| Chat::User(name(other))).chain([Chat::Group(setup.group)]) {
        let lines = disk.messages(chat).into_iter();
        user.shown.extend(lines.map(|line| ((chat, line.id), Revision::of(&line.text))));
    }
    (user.view, user.offers, user.title, user.disk) = (None, None, None, Some(disk.clone()));
    let visit = setup.visit.filter(|visit| visit.visitor == host).filter(|visit| {
        if visit.is_undeclared {
            !disk.restored().groups.is_empty()
        } else {
            !journal.users[&FOUNDER].removed.contains(&visit.host)
        }
    });
    let config = SessionConfig {
        host: visit.map(|visit| secret(visit.host).key()),
        epoch: Setup::epoch(host),
        ..config(&boot, &setup)
    };
    let screens = Screens::new(&config, journal.ledger.clone());
    drop(journal);
    let rig = Rig::start_from(config, disk, restored, boot.now);
    let person =
        Resister { setup, journal: shared, host, known: BTreeSet::new(), is_stopped: false, ignores_disk };
    let mut program = PersonHost::new(person, rig, screens, rng);
    program.typed = typed;
    Box::new(program)
}

impl Resister {
    fn note_copy(&mut self, chat: Chat, copy: StoredCopy, context: &mut HostContext<'_>) {
        let mut journal = self.journal.borrow_mut();
        if let Err((promise, what)) = journal.check_time(&self.setup, context.world_now, &copy) {
            let what = format!("at {}, {what}", self.host);
            context.history.violate(Violation { at: context.world_now, promise, what });
        }
        let user = journal.user(self.host);
        user.texts.extend(serial(&copy.message.payload));
        if copy.is_caught_up {
            let is_alone = user.view.as_ref().is_some_and(|(_, members)| members.len() == 1);
            journal.count(if is_alone {
                "messages caught up alone, from the mailbox"
            } else {
                "messages caught up"
            });
        }
        journal.note_stored(self.host, chat, copy);
    }
}

impl Person for Resister {
    const MAY_KILL: bool = true;

    fn on_event(&mut self, event: SessionEvent, session: &Session, _: &mut HostContext<'_>) {
        let mut journal = self.journal.borrow_mut();
        // A newcomer whom no remover has known does not get the next key.
        let is_promised = journal.removals.iter().any(|it| it.known.contains(&self.setup.newcomer()));
        let user = journal.user(self.host);
        let is_new_key = matches!(event, SessionEvent::Joined { .. }) && user.view.is_some();
        match event {
            SessionEvent::Joined { view, .. } | SessionEvent::View { view, .. } => {
                if is_new_key && !is_promised {
                    self.known.remove(&self.setup.newcomer());
                }
                self.ignores_disk = false;
                self.known.extend(view.names().map(host_of));
                user.view = Some((view.id, view.names().map(host_of).collect()));
                user.offers = session.invitation(self.setup.group);
            }
            SessionEvent::Message(Arrival { chat, message, origin, .. })
                if chat.group().is_some() || origin.is_synced() =>
            {
                user.texts.extend(serial(message.text.safe().as_bytes()));
                user.shown.entry((chat, message.id)).or_insert(Revision::of(&message.text));
            }
            SessionEvent::PrivateSent { id, .. } => _ = journal.reported_as_sent.insert(id),
            SessionEvent::Amended { chat, id, from, change, .. } => {
                user.shown.entry((chat, id)).or_default().apply(from, &change);
            }
            SessionEvent::Titled { title, .. } => {
                user.title = title.map(|title| title.as_str().to_owned());
                user.texts.extend(user.title.as_ref().and_then(|title| serial(title.as_bytes())));
            }
            SessionEvent::Notice { re, notice: Notice::People(PeopleNotice::Removed(_, removed)) } => {
                let removed = [Some(host_of(removed)), self.setup.visitor_of(host_of(removed))];
                user.removed.extend(removed.iter().flatten());
                if re.is_some() {
                    let is_away = user.view.as_ref().is_some_and(|(_, members)| *members != self.known);
                    journal.count(if is_away {
                        "removals while users are away"
                    } else {
                        "removals with all here"
                    });
                    for user in removed.into_iter().flatten() {
                        journal.note_removal(Removal { by: self.host, user, known: self.known.clone() });
                    }
                }
            }
            _ => {}
        }
    }

    fn on_typed(&mut self, line: &[u8], context: &HostContext<'_>) {
        self.journal.borrow_mut().note_typed(self.host, context.world_now, line);
    }

    fn on_task(&mut self, task: &StoreTask, session: &Session) {
        let mut journal = self.journal.borrow_mut();
        if matches!(task, StoreTask::Append(JournalRecord::Left { .. })) {
            self.is_stopped = true;
            journal.user(self.host).has_resisted = true;
            journal.count("removals resisted");
        }
        if let StoreTask::Append(JournalRecord::Accepted(accepted)) = task
            && let (Origin::Live(_), [(message, _)]) = (accepted.origin, &accepted.messages[..])
            && session.endpoint().card(message.id.sender.incarnation).is_none()
        {
            journal.before_card.insert(message.id);
        }
    }

    fn is_urgent(task: &StoreTask) -> bool {
        matches!(task, StoreTask::Lookup(_))
    }

    fn before_commit(&mut self, tasks: &[StoreTask], context: &mut HostContext<'_>) {
        for task in tasks {
            let StoreTask::Append(JournalRecord::Accepted(Accepted { chat, origin, messages, .. })) = task
            else {
                continue;
            };
            for (message, times) in messages {
                if !self.journal.borrow().users[&self.host].copies.contains_key(&(*chat, message.id)) {
                    let written_at = times.written.filter(|_| chat.group().is_some());
                    let copy = StoredCopy {
                        message: message.clone(),
                        written_at,
                        is_caught_up: origin.is_caught_up(),
                    };
                    self.note_copy(*chat, copy, context);
                }
            }
        }
        self.journal.borrow_mut().user(self.host).disk = None;
    }

    fn after_commit(&mut self, disk: &NodeDisk, replies: &mut [StoreReply]) {
        // The forger's program takes every message for its user's own, and so amends those of others.
        if self.host == self.setup.forger {
            for reply in replies {
                if let StoreReply::LookedUp(Ok(LookedUp::Found(original, _))) = reply {
                    original.from = name(self.host);
                }
            }
        }
        self.journal.borrow_mut().user(self.host).disk = Some(disk.clone());
    }

    fn on_end(&self, session: &Session) {
        let mut journal = self.journal.borrow_mut();
        journal.crashed.extend(session.ended().is_none().then(|| session.endpoint().incarnation()));
        (journal.user(self.host).view, journal.user(self.host).offers) = (None, None);
    }

    fn is_looking(&self) -> bool {
        !self.ignores_disk
    }

    fn has_killed(&self) -> bool {
        self.is_stopped
    }

    fn status(&self) -> String {
        let journal = self.journal.borrow();
        let user = &journal.users[&self.host];
        let id = user.offers.as_ref().and_then(|it| Some(it.key?.group(it.order)));
        format!("{id:?} {:?}, told of the removal of {:?}", user.view, user.removed)
    }
}
