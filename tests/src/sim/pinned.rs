//! A run of any kind, as a seed draws it or as a file describes it.
//!
//! A file has JSON values, one a line. The first is the cause of the failure that the run once showed.

use std::io::Write;

use serde::{Deserialize, Serialize};
use serde_json::Deserializer;

use super::household::{self, Year};
use super::people::{self, Reached};
use super::plan::{PinError, PinnedPlan, Plan};
use super::run::{self, RunOutcome};
use super::{age, replica, requests};

/// The kinds of run that have no plan, because each step depends on how the one before has ended.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Unplanned {
    /// [`replica`] with this seed.
    Replicas(u64),
    /// [`replica::lasting`] with this seed.
    LastingReplicas(u64),
    /// [`people`] with this seed.
    People(u64),
    /// [`age`] with this seed.
    Age(u64),
    /// [`requests`] with this seed.
    Requests(u64),
}

/// All that decides a run.
#[derive(Clone, Debug)]
pub enum Run {
    /// Groups under faults.
    Planned(Box<Plan>),
    /// A household's year.
    Household(Year),
    /// Its file has only the seed, and so stands for another run once the drawing of that kind changes.
    Unplanned(Unplanned),
}

impl Run {
    /// Reads a file's text.
    pub fn parse(text: &str) -> Result<Run, PinError> {
        let mut values = Deserializer::from_str(text);
        let _cause = String::deserialize(&mut values)?;
        let head = serde_json::Value::deserialize(&mut values)?;
        if let Ok(unplanned) = Unplanned::deserialize(&head) {
            Ok(Run::Unplanned(unplanned))
        } else if head.get("setup").is_some() {
            Year::parse(text).map(Run::Household)
        } else {
            Ok(Run::Planned(Box::new(PinnedPlan::parse(text)?.plan)))
        }
    }

    /// Writes a file's text.
    pub fn write(&self, cause: &str, mut out: impl Write) -> Result<(), PinError> {
        match self {
            Run::Planned(plan) => PinnedPlan { cause: cause.to_owned(), plan: (**plan).clone() }.write(out),
            Run::Household(year) => year.write(cause, out),
            Run::Unplanned(unplanned) => {
                writeln!(out, "{}", serde_json::to_string(cause)?)?;
                Ok(writeln!(out, "{}", serde_json::to_string(unplanned)?)?)
            }
        }
    }

    /// Runs it, and returns the outcome with the situations that it has reached.
    pub fn conduct(&self, is_printed: bool) -> (RunOutcome, Reached) {
        match self {
            Run::Planned(plan) if is_printed => (run::run_printed(plan), Reached::new()),
            Run::Planned(plan) => (run::run(plan), Reached::new()),
            Run::Household(year) => household::replay(year, is_printed),
            &Run::Unplanned(Unplanned::Replicas(seed)) => replica::run(seed, is_printed),
            &Run::Unplanned(Unplanned::LastingReplicas(seed)) => replica::lasting::run(seed, is_printed),
            &Run::Unplanned(Unplanned::People(seed)) => people::run(seed, is_printed),
            &Run::Unplanned(Unplanned::Age(seed)) => (age::run(seed, is_printed), Reached::new()),
            &Run::Unplanned(Unplanned::Requests(seed)) => requests::run(seed, is_printed),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_says_which_kind_of_run_it_has() {
        for run in [Run::Planned(Box::new(Plan::from_seed(1))), Run::Unplanned(Unplanned::Age(7))] {
            let mut text = Vec::new();
            run.write("a cause", &mut text).unwrap();
            let read = Run::parse(str::from_utf8(&text).unwrap()).unwrap();
            assert_eq!(format!("{read:?}"), format!("{run:?}"));
        }
    }
}
