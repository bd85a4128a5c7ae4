//! A household's year in a file. A seed stands for another year whenever the drawing changes; a file stays the same.
//!
//! A file has JSON values, one a line: the cause of the failure that the year once showed, the household, and then its
//! stories. Each story has a seed of its own, so a change of one story leaves the others as they were.

use std::io::Write;

use serde::{Deserialize, Serialize};
use serde_json::Deserializer;

use super::setup::Setup;
use crate::sim::HostId;
use crate::sim::plan::PinError;

/// Something that happens in a household, over one evening or several.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Story {
    Invitation(HostId),
    Removal,
    BackupOrRestore,
    Errand,
    Mail,
    SecondComputer(HostId),
    Namesakes,
    Departure,
    Evening,
    Theft(HostId),
    HandOver,
    Continuation,
    Stranger,
    Trip,
    FreshStart,
    OldBackup,
    Photos,
    Album,
    Club,
    WrongClock(HostId),
    LateEdit,
    SecondThoughts,
    Correction(HostId),
    Mishap,
    Visit,
    Turns,
    FullGroup,
    Comeback,
    Move(HostId),
    Plan(Option<HostId>),
    PlanWithVisitor,
}

/// All that decides a run.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Year {
    /// The seed of the network and of the programs.
    pub seed: u64,
    pub(super) setup: Setup,
    /// The stories, each with the seed of its details.
    #[serde(skip)]
    pub(super) stories: Vec<(Story, u64)>,
}

impl Year {
    /// Reads a file's text.
    pub fn parse(text: &str) -> Result<Year, PinError> {
        let mut values = Deserializer::from_str(text);
        let _cause = String::deserialize(&mut values)?;
        let year = Year::deserialize(&mut values)?;
        let stories = values.into_iter().collect::<Result<_, _>>()?;
        Ok(Year { stories, ..year })
    }

    /// Writes a file's text.
    pub fn write(&self, cause: &str, mut out: impl Write) -> Result<(), PinError> {
        writeln!(out, "{}", serde_json::to_string(cause)?)?;
        writeln!(out, "{}", serde_json::to_string(self)?)?;
        for story in &self.stories {
            writeln!(out, "{}", serde_json::to_string(story)?)?;
        }
        Ok(())
    }
}
