//! Plans in files. A seed stands for another plan whenever the drawing changes; a file stays the same.
//!
//! A file has JSON values, one a line: the cause of the failure that the plan once showed, the plan without its steps, and
//! then the steps.

use std::io::{self, Write};

use serde::Deserialize as _;
use serde_json::Deserializer;
use thiserror::Error;

use super::Plan;

/// A plan that once broke a promise.
#[derive(Clone, Debug)]
pub struct PinnedPlan {
    /// The reason why it did.
    pub cause: String,
    /// The plan.
    pub plan: Plan,
}

/// The reason why a plan cannot be read or written.
#[derive(Debug, Error)]
pub enum PinError {
    /// The text is no plan, or the plan has a part that no text can describe.
    #[error(transparent)]
    Format(#[from] serde_json::Error),
    /// The file cannot be used.
    #[error(transparent)]
    File(#[from] io::Error),
}

impl PinnedPlan {
    /// Reads a file's text.
    pub fn parse(text: &str) -> Result<PinnedPlan, PinError> {
        let mut values = Deserializer::from_str(text);
        let cause = String::deserialize(&mut values)?;
        let plan = Plan::deserialize(&mut values)?;
        let steps = values.into_iter().collect::<Result<_, _>>()?;
        Ok(PinnedPlan { cause, plan: Plan { steps, ..plan } })
    }

    /// Writes a file's text.
    pub fn write(&self, mut out: impl Write) -> Result<(), PinError> {
        writeln!(out, "{}", serde_json::to_string(&self.cause)?)?;
        writeln!(out, "{}", serde_json::to_string(&self.plan)?)?;
        for step in &self.plan.steps {
            writeln!(out, "{}", serde_json::to_string(step)?)?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_drawn_plan_comes_back_from_its_text() {
        for seed in 0..100 {
            let pinned = PinnedPlan { cause: "two\nlines".to_owned(), plan: Plan::from_seed(seed) };
            let mut text = Vec::new();
            pinned.write(&mut text).unwrap();
            let read = PinnedPlan::parse(str::from_utf8(&text).unwrap()).unwrap();
            assert_eq!(format!("{read:?}"), format!("{pinned:?}"));
        }
    }
}
