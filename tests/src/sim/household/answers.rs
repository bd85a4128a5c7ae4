//! People who do what their screens say. They know the truth, but no command that a notice does not offer.

use std::time::Duration;

use decury::base::id::UserName;
use decury::identity::UserKey;
use decury_model::{Names, Notice, NoticeChoice};

use super::diary::Diary;
use super::{HouseholdRun, Verdict};
use crate::sim::HostId;

const SOMEONE_ELSE: &str = "Someone else";

/// Returns the command of the latest answer on a host's screen that fits.
fn offered(diary: &Diary, host: HostId, fits: impl Fn(&Notice, &NoticeChoice) -> bool) -> Option<String> {
    diary.users[host.0].questions.iter().rev().find_map(|question| {
        let mut choices = question.choices(&Names::default()).into_iter();
        Some(choices.find(|choice| fits(question, choice))?.command)
    })
}

/// Whether an answer confirms this code.
fn confirms(question: &Notice, choice: &NoticeChoice, code: &str) -> bool {
    let is_only_code = question.kind() != "key_conflict" && question.to_string().contains(code);
    choice.label != SOMEONE_ELSE && (is_only_code || choice.label.contains(code))
}

impl HouseholdRun<'_> {
    pub(super) fn key_on(&self, host: HostId) -> UserKey {
        let diary = self.diary.borrow();
        diary.users[host.0].disk.as_ref().map_or(UserKey([0; 32]), |disk| disk.restored().user.key())
    }

    /// Waits until the screen offers an answer that fits, and gives it.
    fn choose(&mut self, host: HostId, what: &str, fits: impl Fn(&Notice, &NoticeChoice) -> bool) -> Verdict {
        let missing = || ("questions", format!("{host} is not offered {what}"));
        self.wait(|_, diary| offered(diary, host, &fits).map(drop).ok_or_else(missing))?;
        let command = offered(&self.diary.borrow(), host, &fits).ok_or_else(missing)?;
        self.type_line(host, command);
        self.world.run_for(Duration::from_secs(1));
        Ok(())
    }

    /// Presses the button with these words.
    pub(super) fn press(&mut self, host: HostId, label: &str) -> Verdict {
        self.choose(host, label, |_, choice| choice.label == label)
    }

    /// A user who has started afresh is asked about his former key once a finder has turned that computer on. He says yes.
    pub(super) fn own_up_to_lost_key(&mut self) {
        let mut diary = self.diary.borrow_mut();
        let Some(host) = diary.afresh else { return };
        let is_about_it = |question: &Notice| question.kind() == "taken_for_other";
        let answer =
            offered(&diary, host, |question, choice| is_about_it(question) && choice.label != SOMEONE_ELSE);
        diary.users[host.0].questions.retain(|question| !is_about_it(question));
        drop(diary);
        if let Some(command) = answer {
            self.type_line(host, command);
        }
    }

    /// Calls the person at another computer, and confirms the code that this one reads out.
    pub(super) fn confirm_code(&mut self, host: HostId, called: HostId) -> Verdict {
        let key = self.key_on(called);
        let code = self.key_on(host).safety_code(&key);
        let comparison = format!("!verify {}", self.setup.name(called).marked(key.mark()));
        let what = format!("the code of {called}");
        let earlier = self.diary.borrow().users[host.0].questions.len();
        self.choose(host, &what, |question, choice| {
            confirms(question, choice, &code) || choice.command == comparison
        })?;
        // Another question may have come after the code.
        let shows_code = |question: &Notice| question.kind() == "verify_code";
        if self.diary.borrow().users[host.0].questions.iter().skip(earlier).any(shows_code) {
            self.choose(host, &what, |question, choice| confirms(question, choice, &code))?;
        }
        Ok(())
    }

    /// Says that the new key on a computer is this person's. If the screen doesn't offer that person, any yes must do.
    pub(super) fn recognise(&mut self, host: HostId, called: HostId, person: UserName) -> Verdict {
        let key = self.key_on(called);
        let (stranger, label) = (person.marked(key.mark()), format!("It is {person}"));
        self.choose(host, &label, |question, choice| {
            let is_offered = question.choices(&Names::default()).iter().any(|it| it.label == label);
            question.user() == Some(stranger) && (choice.label == label || !is_offered)
        })?;
        let code = self.key_on(host).safety_code(&key);
        self.choose(host, &code, |question, choice| confirms(question, choice, &code))
    }

    /// Answers the warning about a stranger with a known name. If the screen only advises comparing codes, they do match.
    pub(super) fn answer_about_stranger(&mut self, host: HostId, stranger: HostId) -> Verdict {
        self.await_notice(host, "key_changed", "questions")?;
        if offered(&self.diary.borrow(), host, |_, choice| choice.label == SOMEONE_ELSE).is_some() {
            self.press(host, SOMEONE_ELSE)
        } else {
            self.confirm_code(host, stranger)
        }
    }
}
