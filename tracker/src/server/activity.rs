//! The lines of the log that say what users do.

use decury::base::id::{GroupName, UserName};

use crate::directory::{Directory, DirectoryChange, DirectoryCommand, DirectoryOutcome};
use crate::protocol::messages::Closing;

/// The target of these lines.
pub(crate) const ACTIVITY: &str = module_path!();

/// Applies a command, and logs it if its user thereby joins or leaves a group.
pub(super) fn apply(directory: &mut Directory, command: DirectoryCommand) -> DirectoryOutcome {
    let group = match &command.action {
        DirectoryChange::Join { group, .. } | DirectoryChange::Leave { group } => *group,
        DirectoryChange::Report(report) => report.group,
        _ => return directory.apply(command),
    };
    let session = command.session;
    let before = directory.user_in(group, session);
    let outcome = directory.apply(command);
    match (before, directory.user_in(group, session)) {
        (None, Some(name)) => log::info!("{name} has joined {}", shown(group)),
        (Some(name), None) => log::info!("{name} has left {}", shown(group)),
        _ => {}
    }
    outcome
}

fn shown(group: GroupName) -> String {
    if group.is_alias() { "a secret group".to_owned() } else { format!("#{group}") }
}

/// Logs why the tracker closes a user's connection.
pub(super) fn log_closing(name: UserName, why: Closing) {
    match why {
        Closing::Silent => log::info!("{name} has missed the heartbeats, and is signed out"),
        Closing::SignedOut => log::info!("{name} has signed out"),
        why => log::info!("{name} is disconnected: {why}"),
    }
}
