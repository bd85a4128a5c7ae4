//! People who pin messages: on ordinary evenings, and in the story of a plan that a newcomer must get.

use std::time::Duration;

use decury::base::id::MessageId;
use decury_model::Chat;
use decury_model::records::journal_record::HistoryEntry;

use super::deletions::numbers_in;
use super::diary::Diary;
use super::pins::PIN_ARRIVES;
use super::setup::{FOUNDER, Setup};
use super::texts::serial;
use super::{HouseholdRun, Verdict, checks, require};
use crate::sim::HostId;

fn shows(setup: &Setup, diary: &Diary, host: HostId, text: Option<u64>) -> Verdict {
    let shown = diary.users[host.0].disk.as_ref().map(|disk| disk.pinned(setup.group));
    let shown = shown.map(|line| line.and_then(|line| serial(&line.text)));
    require(shown == Some(text), PIN_ARRIVES, || {
        format!("{host} shows {shown:?} as pinned, and not {text:?}")
    })
}

fn has_no_copy(diary: &Diary, host: HostId, texts: &[u64]) -> Verdict {
    let stored = diary.users[host.0].disk.as_ref().map(|disk| numbers_in(&disk.image()));
    require(stored.is_some_and(|all| !texts.iter().any(|text| all.contains(text))), "withdrawal", || {
        format!("{host} still has one of {texts:?}")
    })
}

impl HouseholdRun<'_> {
    /// Returns a line that pins one of these messages, edits the pinned one into a call for someone, or unpins.
    pub(super) fn pin_line(&mut self, host: HostId, lines: &[HistoryEntry], text: &str) -> String {
        let name = self.setup.name(host);
        let own = Vec::from_iter(lines.iter().filter(|line| line.from == name));
        let Some(&target) = own.get(self.rng.below(own.len().max(1) as u64) as usize) else {
            return "!pin -".to_owned();
        };
        match self.rng.below(6) {
            0 => "!pin -".to_owned(),
            1 => {
                let called = self.setup.name(self.members()[0]);
                self.diary.borrow_mut().edited.extend(serial(&target.text).map(|old| (self.serial, old)));
                format!("!edit {} {text} {called}", target.id)
            }
            _ => self.pinning(target.id, serial(&target.text)),
        }
    }

    fn pinning(&mut self, id: MessageId, text: Option<u64>) -> String {
        let mut diary = self.diary.borrow_mut();
        diary.pins.public.insert(id);
        // Promised: "Everyone who joins later can read a pinned message"
        let mut version = text;
        while let Some(text) = version {
            diary.audiences.remove(&text);
            version = diary.edited.get(&text).copied();
        }
        format!("!pin {id}")
    }

    /// A member pins a plan, and much is written after it. Then a newcomer or a visitor comes, and the plan may end.
    pub(super) fn plan(&mut self, newcomer: Option<HostId>, has_visitor: bool) -> Verdict {
        let Some([author, member, _]) = self.cast() else { return Ok(()) };
        let computers = self.computers(author);
        // They all hear of the earlier pins first, so that the new one is the last by any clock.
        self.meet(&self.members())?;
        let host = self.pick(&computers);
        let mut texts = vec![self.write(host, "", "")];
        self.wait(|_, diary| checks::has_text(diary, member, texts[0], PIN_ARRIVES))?;
        self.meet(&[])?;
        let id = self.id_of(host, Chat::Group(self.setup.group), texts[0]);
        let id = id.ok_or_else(|| (PIN_ARRIVES, format!("{host} lacks its own plan")))?;
        let line = self.pinning(id, None);
        self.run_line(host, line);
        if self.rng.chance(1, 2) {
            let edit = self.write(host, &format!("!edit {id} "), "");
            self.diary.borrow_mut().edited.insert(edit, texts[0]);
            texts.push(edit);
        }
        let plan = texts.last().copied();
        self.wait(|run, diary| shows(&run.setup, diary, member, plan))?;
        for _ in 0..=self.setup.history() {
            self.write(member, "", "");
        }
        self.world.run_for(Duration::from_secs(2));
        self.meet(&[])?;
        self.night();

        let mut readers = [&computers[..], &[member]].concat();
        if let Some(newcomer) = newcomer.filter(|host| Some(*host) != self.setup.library) {
            self.invite(newcomer)?;
            self.meet(&[FOUNDER, newcomer])?;
            self.wait(|run, diary| shows(&run.setup, diary, newcomer, plan))?;
            self.count("plans for newcomers");
            readers.push(newcomer);
        }
        self.meet(&readers)?;
        if has_visitor {
            let visitor = self.setup.visitor();
            self.diary.borrow_mut().note_past(&self.setup, member, visitor);
            self.admit_visitor(member, self.setup.clone().group.as_str())?;
            self.wait(|run, diary| shows(&run.setup, diary, visitor, plan))?;
            self.count("plans for visitors");
            readers.push(visitor);
        }
        self.end_plan([self.computers(author)[0], member], id, &texts, &readers)?;
        if has_visitor {
            self.run_line(member, format!("!deny {}", self.setup.name(self.setup.visitor())));
            self.wait(|run, _| {
                require(!run.world.is_up(run.setup.visitor()), "visitors", || "her session goes on".into())
            })?;
        }
        self.night();
        Ok(())
    }

    /// The author deletes the plan, or a member unpins it, or it stays.
    fn end_plan(
        &mut self,
        [author, member]: [HostId; 2],
        id: MessageId,
        texts: &[u64],
        readers: &[HostId],
    ) -> Verdict {
        let is_deleted = match self.rng.below(3) {
            0 => return Ok(()),
            ending => ending == 1,
        };
        if is_deleted {
            self.diary.borrow_mut().deleted.extend(texts);
            self.run_line(author, format!("!unsend {id}"));
            self.count("plans that are deleted");
        } else {
            self.run_line(member, "!pin -".to_owned());
        }
        for &reader in readers {
            self.wait(|run, diary| shows(&run.setup, diary, reader, None))?;
            if is_deleted {
                self.wait(|_, diary| has_no_copy(diary, reader, texts))?;
            }
        }
        Ok(())
    }
}
