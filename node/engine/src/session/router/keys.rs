//! Draws the consequences of a retired key, of the user's trust in a new one, and of a removal or a block.

use decury::base::id::UserName;
use decury::endpoint::Protection;
use decury::identity::{NodeKeys, UserKey};
use decury_model::payload::extra::Extra;
use decury_model::payload::parcel::ParcelContent;
use decury_model::people::retirement::{Recantation, Retirement};
use decury_model::records::journal_record::StoreTrouble;
use decury_model::{Command, ErrorCode, JournalRecord, KeyNotice, Login, Notice, Restored};
use decury_tracker::client::TrackerQuestion;

use crate::session::context::{Asker, Core, Effect, Part as _};
use crate::session::keys::KeyNews;
use crate::session::people::{People, Reply};
use crate::session::{Session, keys};

impl Session {
    /// Stops all that is on its way to a retired key, and spreads the news.
    pub(super) fn handle_retired(&mut self, retirement: Retirement) {
        let (core, Retirement { name, old, .. }) = (&mut self.core, retirement);
        keys::spread(core, &retirement);
        core.pass_entries_on(&retirement);
        self.carrier.recall(core, old);
        if core.people.is_own(old)
            && let Some(cutoff) = core.people.cutoff(old)
        {
            // This computer may have written on without knowing, and the members drop those lines.
            for group in Vec::from_iter(core.rosters.groups()) {
                core.append(JournalRecord::Voided(group, old, cutoff));
            }
        }
        if !core.people.has_statement(old) {
            let person = core.people.name_of(name, retirement.new);
            self.withdraw_parcels(person, old);
        }
        let core = &mut self.core;
        let user = core.people.name_of(name, old);
        if core.people.key(user) == Some(old) {
            self.recall_letters(user);
        }
        let core = &mut self.core;
        core.update_people(|people| people.set_handled(retirement));
        if retirement.is_acceptance() {
            // It may overrule a recantation, and so shorten the list that each node is told.
            self.key_news = KeyNews::default();
        }
        // The members must have the statement before anything that is written after it.
        self.key_news.share(core);
        self.facts.apply_retirements(core, &mut self.outbox);
        core.push(Effect::ShareFacts);
    }

    /// Stops the messages for a person that carriers have for this key. They know nothing of the user's answers, so they get
    /// empty parcels in their place.
    fn withdraw_parcels(&mut self, person: UserName, key: UserKey) {
        let waiting = self.private.queues.stranded().into_iter().filter(|(user, _)| *user == person);
        for (id, _) in waiting.flat_map(|(_, messages)| messages) {
            let content = ParcelContent::Message { after: None, id, text: Extra::Withdrawn.encode() };
            self.carrier.dispatch(&mut self.core, person, key, &content);
        }
    }

    /// Gives two persons their own lines, letters and places again.
    pub(super) fn handle_recanted(&mut self, recantation: &Recantation) {
        let (core, Recantation { name, old, new, .. }) = (&mut self.core, *recantation);
        for group in Vec::from_iter(core.rosters.groups()) {
            for key in core.people.parted_keys(recantation) {
                let author = core.people.heir_of(name, key).unwrap_or(core.people.name_of(name, key));
                core.append(JournalRecord::Attributed(group, key, author));
            }
        }
        if let Some(misplaced) = core.people.misplaced(recantation) {
            core.append(JournalRecord::Misplaced(Box::new(misplaced)));
        }
        self.facts.restore_member(core, recantation);
        self.key_news = KeyNews::default();
        let person = core.people.person_of(name, old);
        if let Some((_, other)) = core.people.keys_in_use(name, new) {
            self.withdraw_parcels(person, other);
        }
        self.recall_letters(person);
        self.follow_handle(person);
    }

    /// Takes back the letters that a user's retired key could fetch. They are sent again once there is another one.
    fn recall_letters(&mut self, user: UserName) {
        self.private.queues.forget_copies(user);
        if self.core.tracker.can_recall() && People::owns_name(user) && user != self.core.config.name {
            self.core.ask(Asker::Recall(user, 0), TrackerQuestion::Recall { to: user });
        }
    }

    /// Takes what the user says about another one's key, which may be that of `person`.
    pub(super) fn answer(
        &mut self,
        re: Option<u64>,
        user: UserName,
        reply: Reply<'_>,
        person: Option<UserName>,
    ) {
        self.look_up(user);
        let core = &mut self.core;
        let latest = core.latest_time();
        let mut notice = match core.update_people(|people| people.answer(user, reply, person, latest)) {
            Ok(notice) => notice,
            Err((code, text)) => return core.error(re, code, text),
        };
        // Letters wait for the answer.
        self.inbox.rewind(core);
        core.push(Effect::ShareFacts);
        match notice {
            Notice::VerifyCode { replaces: Some(ref mut replaced), .. } => {
                let old = core.people.key(replaced.person);
                replaced.is_online =
                    old.is_some_and(|key| core.is_in_reach(key) && !core.people.is_retired(key));
            }
            Notice::Verified { user, former: Some(_) } => {
                let mut in_reach = core.people.retired().clone();
                in_reach.retain(|&key| core.is_in_reach(key) && !core.people.has_statement(key));
                core.update_people(|people| people.note_overlap(user, &in_reach));
                self.recall_letters(user);
            }
            _ => self.private.look_again(core, |other, _| Login::from(user).is_of(other)),
        }
        self.core.report_change(re, notice);
    }

    /// Makes someone known whom the user names, and who is only a member or a peer so far.
    pub(super) fn look_up(&mut self, user: UserName) {
        let core = &mut self.core;
        core.meet_absent(user);
        let peer = core.endpoint.certificates().find(|its| core.people.name_of(its.name, its.user) == user);
        if let Some(&its) = peer {
            core.update_people(|people| people.know(its.name, its.user));
        }
    }

    /// Passes on that a key has got the handle of a known person.
    pub(super) fn rename(&mut self, from: UserName, to: UserName) {
        let core = &mut self.core;
        // An admin's node is between two keys of the group at this moment.
        for group in Vec::from_iter(core.rosters.groups()) {
            core.append(JournalRecord::Trusted(group, from, to));
        }
        self.private.queues.rename(from, to);
        self.follow_handle(to);
    }

    /// Tells all parts that a handle leads to another key.
    fn follow_handle(&mut self, to: UserName) {
        let core = &mut self.core;
        self.private.look_again(core, |user, _| user == to);
        self.carrier.renew(core, to);
        self.groups.show_renamed(core, to.into());
        self.inbox.rewind(core);
        self.nearby.update(core);
        self.devices.handle_renamed(core, to);
        core.push(Effect::ShareFacts);
    }

    /// Replaces the user's key, once the groups have delivered what was written with the present one.
    pub(super) fn renew_key(&mut self, re: Option<u64>) {
        if self.core.undelivered().next().is_some() || !self.renewal.is_idle(&self.core) {
            return self.postpone(re, Command::NewKey);
        }
        self.renewal.begin(&mut self.core, re);
    }

    /// Starts afresh with the user's new key. Peers see a crash and a new node, but the front ends see one session.
    pub(super) fn handle_restored(&mut self, restored: Result<Box<Restored>, StoreTrouble>) {
        let Some(re) = self.renewal.take() else { return };
        let mut restored = match restored {
            Ok(restored) => *restored,
            Err(trouble) => {
                let text = format!("your new key is saved, but counts only from the next start: {trouble}");
                return self.core.error(re, ErrorCode::StoreUnavailable, text);
            }
        };
        let core = &mut self.core;
        self.lists.give_up(core);
        self.deletion.give_up(core);
        let keys = NodeKeys::new(&restored.user, core.config.name, core.secrets.random());
        let mut config = core.config.clone();
        config.protection = Protection::Sealed(Box::new(keys));
        let mut next = Core::new(config, &mut restored, core.now);
        next.succeed(core);
        next.notice(re, KeyNotice::KeyReplaced(next.me));
        // The parts that move over below have all this already.
        restored.unsent.clear();
        restored.outbox.clear();
        restored.files.clear();
        let former = std::mem::replace(self, Session::with(next, restored));
        self.take_over(former);
    }

    /// Keeps the parts that do not depend on the key, and that lines or the driver's tasks still wait for.
    fn take_over(&mut self, former: Session) {
        self.groups.succeed(&former.groups);
        self.waiting = former.waiting;
        self.private = former.private;
        self.private.queues.restart();
        self.shown = former.shown;
        self.files = former.files;
        self.faults = former.faults;
        self.progress = former.progress;
        self.history = former.history;
        self.responses = former.responses;
        self.erasures = former.erasures;
        self.notifications = former.notifications;
        self.sign_in = former.sign_in;
        if let Some(bytes) = former.receive_buffer {
            self.set_receive_buffer(bytes);
        }
    }
}
