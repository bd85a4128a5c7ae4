//! What a screen asks of the program around the session: backups, another computer's key, and the start at login.

use std::fmt;
use std::path::PathBuf;

use serde::Deserialize;

use super::presentation::Lifetime::UntilDismissed;
use super::presentation::{Presentation, plain, quiet, warning};
use crate::{DeviceCode, Sentence, sentence, size};

/// The size of a backup that a screen restores, both as a file and unpacked.
pub const BACKUP_MAX: u64 = 8 << 30;
/// What the user reads about a larger one.
pub const RESTORE_BY_COMMAND: &str =
    "It has more than 8 GiB, so only the command `decury restore` can restore it";

/// A task for the program.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Upkeep {
    /// Write a backup to this new file.
    Backup(PathBuf, PassPhrase),
    /// Check this backup, end, put it in the place of the user's data, and start again.
    Restore(PathBuf, PassPhrase),
    /// Ask the user's other computer for its key, end, and start again with that key.
    Pair(Box<DeviceCode>),
    /// Start Decury when the user logs in, or no longer. `None` only asks.
    StartAtLogin(Option<bool>),
    /// Say how much room the data takes that restores have moved aside.
    MeasureReplaced,
    /// Delete that data.
    DeleteReplaced,
}

/// A pass phrase as it was typed. An empty one means none.
#[derive(Clone, Default, PartialEq, Eq, Deserialize)]
pub struct PassPhrase(pub String);

impl fmt::Debug for PassPhrase {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("PassPhrase")
    }
}

/// The answer to an [`Upkeep`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum UpkeepNotice {
    /// The backup is in this file.
    BackedUp(PathBuf),
    /// The backup that has just been made is too large for a screen to restore.
    BackupTooLarge,
    /// The backup is sound, and the program restarts with it.
    Restoring,
    /// The user must type these digits on the other computer. The answer follows.
    Digits(String),
    /// The other computer has given its key, and the program restarts with it.
    Paired,
    /// Whether Decury starts when the user logs in.
    StartsAtLogin(bool),
    /// The backup that has just been made lacks these paths.
    LeftOut(Vec<PathBuf>),
    /// The data that restores have moved aside has so many bytes.
    Replaced(u64),
}

/// Says which paths a backup lacks.
pub fn left_out_of_backup(paths: &[PathBuf]) -> Sentence {
    let paths = Vec::from_iter(paths.iter().map(|path| path.display().to_string())).join(", ");
    sentence!("the backup lacks these, which are links or no ordinary files: {paths}")
}

impl UpkeepNotice {
    pub(super) fn kind(&self) -> &'static str {
        match self {
            UpkeepNotice::BackedUp(_) => "backed_up",
            UpkeepNotice::BackupTooLarge => "backup_too_large",
            UpkeepNotice::Restoring => "restoring",
            UpkeepNotice::Digits(_) => "pairing_digits",
            UpkeepNotice::Paired => "paired",
            UpkeepNotice::StartsAtLogin(true) => "starts_at_login",
            UpkeepNotice::StartsAtLogin(false) => "starts_by_hand",
            UpkeepNotice::LeftOut(_) => "backup_incomplete",
            UpkeepNotice::Replaced(_) => "replaced_data",
        }
    }

    pub(super) fn presentation(&self) -> Presentation {
        match self {
            UpkeepNotice::BackedUp(file) => {
                quiet(sentence!("your backup is in {file}; keep a copy away from this computer", file = file.display()))
            }
            UpkeepNotice::BackupTooLarge => {
                warning(sentence!(
                    "your backup is large. It has more than 8 GiB, so only the command `decury restore` can restore it"
                )).lasts(UntilDismissed)
            }
            UpkeepNotice::Restoring => quiet(sentence!("Decury restarts with the data of the backup")),
            UpkeepNotice::Digits(digits) => {
                plain(sentence!("on your other computer, type these digits: {digits}"))
            }
            UpkeepNotice::Paired => quiet(sentence!("Decury restarts with the key of your other computer")),
            UpkeepNotice::StartsAtLogin(true) => quiet(sentence!("Decury starts in the background when you log in")),
            UpkeepNotice::StartsAtLogin(false) => quiet(sentence!("Decury does not start when you log in")),
            UpkeepNotice::LeftOut(paths) => warning(left_out_of_backup(paths)).lasts(UntilDismissed),
            UpkeepNotice::Replaced(bytes) => {
                quiet(sentence!("your data from before a restore takes {size}", size = size(*bytes)))
            }
        }
    }
}
