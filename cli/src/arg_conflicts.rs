//! Resolves conflicts between options that cannot be used together.
//!
//! If the options come from different sources, the more specific source wins, as it does for a single option. Two
//! from the same source are an error.

use std::mem::discriminant;

use clap::Command;

use crate::setting::{Setting, find};

/// Returns the settings that count. `settings` begin with the most specific source.
pub(crate) fn winners<'a>(
    command: &Command,
    settings: &'a [Setting],
) -> Result<Vec<&'a Setting>, clap::Error> {
    let mut winners: Vec<&Setting> = Vec::new();
    for setting in settings {
        if let Some(winner) = winners.iter().find(|winner| winner.key == setting.key) {
            if discriminant(&winner.source) == discriminant(&setting.source) {
                return Err(setting.refuse(&format!("{} cannot be used multiple times", setting.name())));
            }
            continue;
        }
        // The first rival is from the most specific source.
        match winners.iter().find(|winner| are_rivals(command, winner, setting)) {
            Some(rival) if discriminant(&rival.source) == discriminant(&setting.source) => {
                let place =
                    |key: &str| command.get_arguments().position(|option| option.get_long() == Some(key));
                let mut pair = [*rival, setting];
                pair.sort_by_key(|setting| place(&setting.key));
                let [first, second] = pair;
                return Err(second.refuse(&format!(
                    "{} cannot be used with {}",
                    second.name(),
                    first.name()
                )));
            }
            Some(_) => {}
            None => winners.push(setting),
        }
    }
    Ok(winners)
}

fn are_rivals(command: &Command, a: &Setting, b: &Setting) -> bool {
    let excludes = |a: &Setting, b: &Setting| {
        let rivals = find(command, &a.key).map(|option| command.get_arg_conflicts_with(option));
        rivals.into_iter().flatten().any(|rival| rival.get_long() == Some(&b.key))
    };
    !a.is_off() && !b.is_off() && (excludes(a, b) || excludes(b, a))
}
