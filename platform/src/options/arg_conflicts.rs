//! Decides between settings of the same option, and of options that cannot be used together.
//!
//! The more specific source wins. Two from the same source are an error.

use std::mem::discriminant;

use clap::Command;

use super::setting::Setting;

/// Returns the settings that count. `settings` begin with the most specific source.
pub(crate) fn winners<'a>(
    program: &Command,
    settings: Vec<Setting<'a>>,
) -> Result<Vec<Setting<'a>>, clap::Error> {
    let mut winners: Vec<Setting<'a>> = Vec::new();
    for setting in settings {
        let is_rival = |winner: &&Setting<'_>| {
            winner.option == setting.option
                || excludes(program, winner, &setting)
                || excludes(program, &setting, winner)
        };
        match winners.iter().find(is_rival) {
            None => winners.push(setting),
            Some(rival) if discriminant(&rival.source) != discriminant(&setting.source) => {}
            Some(rival) if rival.option == setting.option => {
                return Err(setting.refuse(&format!("{} cannot be used multiple times", setting.name())));
            }
            Some(rival) => {
                return Err(setting.refuse(&format!(
                    "{} cannot be used with {}",
                    setting.name(),
                    rival.name()
                )));
            }
        }
    }
    Ok(winners)
}

fn excludes(program: &Command, a: &Setting<'_>, b: &Setting<'_>) -> bool {
    !a.is_off() && !b.is_off() && program.get_arg_conflicts_with(a.option).contains(&b.option)
}
