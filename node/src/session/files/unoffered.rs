//! Files that the user wants to offer.
//!
//! The disk reads several at once, and answers in any order. Each conversation gets them in the order of the commands.

use std::collections::{BTreeMap, VecDeque};
use std::path::PathBuf;

use super::task::FoundFile;
use crate::model::Chat;

/// The files that wait for the disk, or for an earlier file. No queue is empty.
#[derive(Clone, Debug, Default)]
pub(super) struct UnofferedFiles {
    queues: BTreeMap<Chat, VecDeque<WaitingFile>>,
}

#[derive(Clone, Debug)]
struct WaitingFile {
    number: u32,
    re: Option<u64>,
    answer: Option<(PathBuf, Result<FoundFile, String>)>,
}

/// A file whose turn has come, with the disk's answer.
pub(super) struct DescribedFile {
    pub(super) number: u32,
    pub(super) re: Option<u64>,
    pub(super) chat: Chat,
    pub(super) path: PathBuf,
    pub(super) found: Result<FoundFile, String>,
}

impl UnofferedFiles {
    pub(super) fn push(&mut self, number: u32, re: Option<u64>, chat: Chat) {
        self.queues.entry(chat).or_default().push_back(WaitingFile { number, re, answer: None });
    }

    pub(super) fn handle_described(&mut self, number: u32, path: PathBuf, found: Result<FoundFile, String>) {
        if let Some(file) = self.queues.values_mut().flatten().find(|file| file.number == number) {
            file.answer = Some((path, found));
        }
    }

    /// Takes a file that the disk has described, and that is the next of its conversation.
    pub(super) fn pop(&mut self) -> Option<DescribedFile> {
        let (&chat, queue) = self.queues.iter_mut().find(|(_, queue)| queue[0].answer.is_some())?;
        let WaitingFile { number, re, answer } = queue.pop_front()?;
        if queue.is_empty() {
            self.queues.remove(&chat);
        }
        answer.map(|(path, found)| DescribedFile { number, re, chat, path, found })
    }

    pub(super) fn is_empty(&self) -> bool {
        self.queues.is_empty()
    }

    /// Forgets all files, and returns their input lines.
    pub(super) fn abandon(&mut self) -> impl Iterator<Item = Option<u64>> {
        std::mem::take(&mut self.queues).into_values().flatten().map(|file| file.re)
    }
}
