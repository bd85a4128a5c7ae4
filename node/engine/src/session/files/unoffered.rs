//! Files that the user wants to offer.
//!
//! The disk reads several at once, and answers in any order. Each conversation gets them in the order of the commands.

use std::path::PathBuf;

use decury_model::{Chat, FileNote};

use super::task::FoundFile;

/// The disk's answer about a file.
pub(super) type Description = (PathBuf, Result<FoundFile, String>);

/// The files that wait for the disk, or for an earlier file of their conversation.
#[derive(Clone, Debug, Default)]
pub(super) struct UnofferedFiles(pub(super) Vec<(UnofferedFile, Option<Description>)>);

#[derive(Clone, Debug)]
pub(super) struct UnofferedFile {
    pub(super) number: u32,
    pub(super) re: Option<u64>,
    pub(super) chat: Chat,
    pub(super) note: FileNote,
}

impl UnofferedFiles {
    pub(super) fn handle_described(&mut self, number: u32, description: Description) {
        if let Some((_, answer)) = self.0.iter_mut().find(|(file, _)| file.number == number) {
            *answer = Some(description);
        }
    }

    /// Takes a file that the disk has described, and that is the next of its conversation.
    pub(super) fn pop(&mut self) -> Option<(UnofferedFile, Description)> {
        let first_of = |chat| self.0.iter().position(|(file, _)| file.chat == chat);
        let is_due =
            |place: &usize| self.0[*place].1.is_some() && first_of(self.0[*place].0.chat) == Some(*place);
        let (file, description) = self.0.remove((0..self.0.len()).find(is_due)?);
        Some((file, description?))
    }
}
