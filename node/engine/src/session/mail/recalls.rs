//! Lets the tracker remove the user's letters from mailboxes. Each wish is stored until the tracker has carried it out.

use std::collections::BTreeMap;
use std::time::Duration;

use decury::base::id::UserName;
use decury::base::time::Instant;
use decury::machine::Wakeup;
use decury_model::records::private::MailRecall;
use decury_model::{JournalRecord, KeyNotice};
use decury_tracker::client::TrackerQuestion;
use decury_tracker::limits::MAIL_PAGE_MAX;

use crate::session::context::{Answer, Asker, Core, Effect, Part};

/// Time after which a tracker is asked again that has failed.
const AGAIN_AFTER: Duration = Duration::from_secs(5);

/// The letters that must still be removed.
#[derive(Clone, Debug)]
pub(crate) struct MailRecalls {
    wishes: BTreeMap<UserName, MailRecall>,
    /// The open question. There is one at a time, so that the user's commands still have room at the tracker.
    asked: Option<Asked>,
    /// The notices that wait for the tracker's first answer, by receiver. Each counts so many lines.
    unreported: BTreeMap<UserName, usize>,
    again_at: Option<Instant>,
}

#[derive(Clone, Debug)]
struct Asked {
    number: u32,
    to: UserName,
    letters: MailRecall,
}

/// Returns the question for the first letters of a wish, and those letters.
fn question(to: UserName, wish: &MailRecall) -> (TrackerQuestion, MailRecall) {
    match wish {
        MailRecall::All => (TrackerQuestion::Recall { to }, MailRecall::All),
        MailRecall::From(senders) => {
            let first = || senders.iter().copied().take(MAIL_PAGE_MAX);
            (
                TrackerQuestion::RecallFrom { to, senders: first().collect() },
                MailRecall::From(first().collect()),
            )
        }
    }
}

impl MailRecalls {
    pub(crate) fn new(wishes: BTreeMap<UserName, MailRecall>) -> MailRecalls {
        MailRecalls { wishes, asked: None, unreported: BTreeMap::new(), again_at: None }
    }

    /// Recalls letters to a user, if any. Then tells the user what has become of so many lines.
    pub(crate) fn add(&mut self, core: &mut Core, to: UserName, letters: Option<MailRecall>, lines: usize) {
        let Some(letters) = letters else { return report(core, to, lines, false) };
        let wish = self.wishes.remove(&to).into_iter().fold(letters, MailRecall::and);
        self.set(core, to, Some(wish));
        // An earlier question may have passed the tracker before these letters did.
        self.asked.take_if(|asked| asked.to == to);
        if core.tracker.can_post() {
            *self.unreported.entry(to).or_default() += lines;
            self.ask(core);
        } else {
            report(core, to, lines, !core.config.trackers.is_empty());
        }
    }

    /// Asks for the next wish. Call this after each sign-in too.
    pub(crate) fn ask(&mut self, core: &mut Core) {
        if self.asked.is_some() {
            return;
        }
        if core.tracker.can_post()
            && let Some((&to, wish)) = self.wishes.first_key_value()
        {
            let (question, letters) = question(to, wish);
            self.asked = Some(Asked { number: core.ask(Asker::MailRecalls, question), to, letters });
        } else {
            self.report_unreached(core);
        }
    }

    pub(crate) fn handle_answer(&mut self, core: &mut Core, answer: Answer) {
        let Some(Asked { to, letters, .. }) = self.asked.take_if(|asked| asked.number == answer.number)
        else {
            return;
        };
        if let Err(failure) = answer.result {
            log::info!("the tracker has not recalled the letters to {to}: {failure}");
            self.again_at = Some(core.now + AGAIN_AFTER);
            return self.report_unreached(core);
        }
        let rest = match (self.wishes.get(&to), &letters) {
            (Some(MailRecall::From(wanted)), MailRecall::From(done)) if wanted != done => {
                Some(MailRecall::From(wanted - done))
            }
            _ => None,
        };
        if rest.is_none() {
            report(core, to, self.unreported.remove(&to).unwrap_or(0), false);
        }
        self.set(core, to, rest);
        core.push(Effect::MailRecalled(to, letters));
        self.ask(core);
    }

    fn set(&mut self, core: &mut Core, to: UserName, wish: Option<MailRecall>) {
        core.append(JournalRecord::MailRecall(to, wish.clone()));
        match wish {
            Some(wish) => self.wishes.insert(to, wish),
            None => self.wishes.remove(&to),
        };
    }

    fn report_unreached(&mut self, core: &mut Core) {
        for (to, lines) in std::mem::take(&mut self.unreported) {
            report(core, to, lines, true);
        }
    }
}

impl Part for MailRecalls {
    fn timeout(&self, _: &Core) -> Option<Wakeup> {
        self.again_at.map(|at| Wakeup { at, reason: "session: recall letters again" })
    }

    fn handle_timeout(&mut self, core: &mut Core) {
        if self.again_at.take_if(|at| *at <= core.now).is_some() {
            self.ask(core);
        }
    }

    fn is_idle(&self, _: &Core) -> bool {
        self.asked.is_none()
    }

    fn give_up(&mut self, core: &mut Core) {
        self.report_unreached(core);
    }
}

/// Tells the user that lines are taken back, if there are any, and which copies are out of reach.
fn report(core: &mut Core, user: UserName, count: usize, in_mailbox: bool) {
    if count == 0 {
        return;
    }
    let absent = core.expected().into_iter().filter(|key| core.capable_nodes(*key).is_empty());
    let names = absent.filter_map(|key| Some(core.people.name_of(core.rosters.name_of(key)?, key)));
    let carriers = names.filter(|name| *name != user).collect();
    core.notice(None, KeyNotice::Recalled { user, count, carriers, in_mailbox });
}
