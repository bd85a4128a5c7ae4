//! The deletions that wait for the store.
//!
//! A deletion first waits for an inventory, which says what there is to delete. Once it is recorded, it waits for the sweep.

use std::collections::VecDeque;

use decury_model::messages::erasure::ErasureDates;
use decury_model::records::journal_record::{ErasedOn, StoreTrouble};
use decury_model::session::store_task::Swept;
use decury_model::{Chat, ErrorCode, JournalRecord, PeopleNotice, Sentence, StoreTask, sentence};

use crate::session::context::{Core, Part};

/// The deletions that are not reported yet, the oldest first.
#[derive(Clone, Debug)]
pub(crate) struct Erasures {
    /// Those of a former run, which the start has finished.
    former: Vec<(Chat, ErasedOn)>,
    inventories: VecDeque<AwaitedInventory>,
    sweeps: Vec<AwaitedSweep>,
    /// Why the store cannot save records at the moment.
    trouble: Option<StoreTrouble>,
}

/// A deletion, as the user learns of it.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Erasing {
    /// The line that has asked for it, until that is answered.
    pub(crate) re: Option<u64>,
    pub(crate) chat: Chat,
    pub(crate) place: ErasedOn,
}

/// A question about one part of a conversation.
#[derive(Clone, Copy, Debug)]
pub(crate) struct AwaitedInventory {
    pub(crate) erasing: Erasing,
    pub(crate) part: Chat,
    /// Whether no other part follows.
    pub(crate) is_last: bool,
    /// The times of the deletion. If it was made on another computer, they also say which messages are meant.
    pub(crate) dates: ErasureDates,
}

#[derive(Clone, Copy, Debug)]
struct AwaitedSweep {
    erasing: Erasing,
    /// The number of records up to its last one.
    records: u64,
}

impl Erasures {
    pub(crate) fn new(former: Vec<(Chat, ErasedOn)>) -> Erasures {
        Erasures { former, inventories: VecDeque::new(), sweeps: Vec::new(), trouble: None }
    }

    pub(crate) fn ask_for_inventory(&mut self, core: &mut Core, awaited: AwaitedInventory) {
        let within = match awaited.erasing.place {
            ErasedOn::ThisComputer => None,
            ErasedOn::AnotherComputer => Some(awaited.dates),
        };
        core.journal.request(StoreTask::Inventory(awaited.part, within));
        self.inventories.push_back(awaited);
    }

    /// Returns the question that the store has just answered.
    pub(crate) fn take_inventory(&mut self) -> Option<AwaitedInventory> {
        self.inventories.pop_front()
    }

    /// Whether it is still unknown which messages a deletion takes.
    pub(crate) fn awaits_inventory(&self) -> bool {
        !self.inventories.is_empty()
    }

    /// Whether a line that deletes something is not answered yet.
    pub(crate) fn owes_answer(&self) -> bool {
        self.unanswered().next().is_some()
    }

    /// Whether such a line deletes this conversation.
    pub(crate) fn owes_answer_about(&self, chat: Chat) -> bool {
        self.unanswered().any(|erasing| erasing.chat == chat)
    }

    fn unanswered(&self) -> impl Iterator<Item = Erasing> {
        let inventories = self.inventories.iter().map(|awaited| awaited.erasing);
        inventories
            .chain(self.sweeps.iter().map(|awaited| awaited.erasing))
            .filter(|erasing| erasing.re.is_some())
    }

    /// Reports a deletion once the store has carried out all records so far.
    pub(crate) fn await_sweep(&mut self, core: &mut Core, erasing: Erasing) {
        self.sweeps.push(AwaitedSweep { erasing, records: core.journal.records() });
        self.report_trouble(core);
    }

    /// Handles that the store cannot save records, or can again.
    pub(crate) fn handle_trouble(&mut self, core: &mut Core, trouble: Option<StoreTrouble>) {
        self.trouble = trouble;
        self.report_trouble(core);
    }

    fn report_trouble(&mut self, core: &mut Core) {
        let Some(trouble) = self.trouble else { return };
        for AwaitedSweep { erasing, records } in &mut self.sweeps {
            let (Some(re), chat) = (erasing.re.take(), erasing.chat) else { continue };
            let (fact, advice) = match core.journal.is_stored(*records) {
                true => (
                    sentence!(
                        "the deletion of your messages in {chat} is not finished yet, because {trouble}"
                    ),
                    sentence!("Decury keeps trying, also after a restart"),
                ),
                false => (
                    sentence!("the deletion of your messages in {chat} is not saved yet, because {trouble}"),
                    sentence!("Decury keeps trying, but if it ends before that, the messages come back"),
                ),
            };
            core.error(Some(re), ErrorCode::StoreUnavailable, Sentence::advising(fact, advice));
        }
    }

    pub(crate) fn handle_swept(&mut self, core: &mut Core, Swept { records, mut chats, traces }: Swept) {
        core.timeline.note_deletion();
        for AwaitedSweep { erasing, .. } in self.sweeps.extract_if(.., |awaited| awaited.records <= records) {
            let Erasing { re, chat, place } = erasing;
            // Another computer's deletion is news only if it has taken something here, and only once.
            if chats.remove(&chat) || place == ErasedOn::ThisComputer {
                core.notice(re, PeopleNotice::Erased(chat, place));
            }
        }
        if self.sweeps.is_empty() {
            core.append(JournalRecord::ErasuresReported);
        }
        if traces.is_some() {
            core.notice(None, PeopleNotice::TracesRemain(traces));
        }
    }
}

impl Part for Erasures {
    /// The front ends keep texts of their own, such as typed lines, and drop them on this notice.
    fn announce(&mut self, core: &mut Core) {
        for (chat, place) in std::mem::take(&mut self.former) {
            core.notice(None, PeopleNotice::Erased(chat, place));
            core.append(JournalRecord::ErasuresReported);
        }
    }

    fn is_idle(&self, _: &Core) -> bool {
        !self.owes_answer()
    }

    fn give_up(&mut self, core: &mut Core) {
        for AwaitedInventory { erasing, is_last, .. } in std::mem::take(&mut self.inventories) {
            if is_last && erasing.re.is_some() {
                core.abandoned(erasing.re);
            }
        }
        // The next start finishes a deletion that is saved, before it shows anything.
        let sweeps = std::mem::take(&mut self.sweeps);
        let mut is_cut_short = false;
        for AwaitedSweep { erasing: Erasing { re, chat, place }, .. } in sweeps {
            if re.is_some() {
                core.report_change(re, PeopleNotice::Erased(chat, place));
                is_cut_short = true;
            }
        }
        if is_cut_short {
            core.report_change(None, PeopleNotice::TracesRemain(None));
        }
    }
}
