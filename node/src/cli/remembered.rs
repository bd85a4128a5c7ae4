//! The settings that `decury` remembers from one start to the next. Options still win.
//!
//! They are small files beside the store, because the name leads to the store, and a second start cannot open that.
//!
//! `node` never reads them, and no program writes the user's configuration file.

use std::io::{self, Write as _};
use std::net::SocketAddr;
use std::path::{Path, PathBuf};

use data_encoding::HEXLOWER;
use decury::base::id::UserName;
use decury_engine::store::STORE_FILE;
use decury_engine::store::data_dir::{SETTINGS, default_path};
use decury_files::data_dir::{DataError, is_memory};
use decury_files::platform::state_dir;
use decury_files::private_file;
use decury_files::small_text::{self, TextError, trim};
use decury_model::{AlertRules, HostName, Program, TRACKER_PORT};
use decury_platform::status::print_status;
use decury_tracker::protocol::token::TrackerToken;
use serde::{Deserialize, Serialize};

use crate::cli::{HistorySize, NodeArgs};

/// The file with the name that a start without `--name` takes. It may lie among the users' directories, and no user's name has a `%`.
const NAME: &str = "%name";
/// The largest of these files, in bytes.
const FILE_MAX: u64 = 64 * 1024;

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Remembered {
    trackers: Vec<String>,
    /// The token of these trackers.
    tracker_token: Option<String>,
    /// The address of `--host`.
    host: Option<SocketAddr>,
    /// The token that closes that tracker.
    host_token: Option<String>,
    /// The size limits. A start that forgot a raised one would delete data.
    #[serde(skip_serializing_if = "Option::is_none")]
    history: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    file_cache: Option<u64>,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    no_discover: bool,
    pub(crate) web_port: Option<u16>,
    /// The secret of a page that is open while the program starts anew. Only the next run has it.
    #[serde(skip_serializing_if = "Option::is_none")]
    handed_secret: Option<String>,
    pub(crate) notify: AlertRules,
}

impl Remembered {
    /// Reads the settings in a data directory. A damaged file gets a line, and counts as empty.
    ///
    /// A file that cannot be read may be sound, so that is an error.
    pub(crate) fn read(directory: &Path) -> Result<Remembered, DataError> {
        let path = directory.join(SETTINGS);
        let why = match small_text::read(&path, FILE_MAX) {
            Ok(text) => match serde_json::from_str(&text) {
                Ok(settings) => return Ok(settings),
                Err(error) => error.to_string(),
            },
            Err(TextError::Unreadable(error)) if error.kind() == io::ErrorKind::NotFound => {
                return Ok(Remembered::default());
            }
            Err(TextError::Unreadable(error)) if path.is_file() => return Err(DataError::of(error, &path)),
            Err(error) => error.to_string(),
        };
        let aside = path.with_extension("damaged");
        let moved = match std::fs::rename(&path, &aside) {
            Ok(()) => format!(", and kept it as {}", aside.display()),
            Err(_) => String::new(),
        };
        print_status(&format!("cannot read {} ({why}); continuing without it{moved}", path.display()));
        Ok(Remembered::default())
    }

    /// Adds the remembered settings to options that say nothing about them, and takes over what the options change.
    pub(crate) fn exchange(&mut self, args: &mut NodeArgs) {
        self.handed_secret.take_if(|_| args.web_renew);
        args.history = args.history.or(self.history.map(HistorySize::Bytes));
        args.file_cache = args.file_cache.or(self.file_cache);
        // A script's lower limit would make the next start delete data.
        if !args.is_transient() {
            self.history = args.history.and_then(HistorySize::bytes);
            self.file_cache = args.file_cache;
        }
        self.no_discover = args.no_discover || (self.no_discover && !args.asks_to_discover);
        args.no_discover = self.no_discover;
        args.discover &= !self.no_discover;
        self.exchange_host(args);
        if args.no_tracker || !args.tracker.is_empty() {
            let trackers: Vec<String> = args.tracker.iter().map(HostName::to_string).collect();
            self.tracker_token.take_if(|_| !trackers.iter().all(|host| self.trackers.contains(host)));
            self.trackers = trackers;
        } else if args.host.is_none() {
            args.tracker =
                self.trackers.iter().filter_map(|host| HostName::parse(host, TRACKER_PORT).ok()).collect();
            args.is_tracker_remembered = !args.tracker.is_empty();
        }
        if args.host.is_none() {
            self.exchange_token(args);
        }
    }

    /// Does the same for `--host`. Its token is kept too, so that a later start does not open a closed tracker.
    fn exchange_host(&mut self, args: &mut NodeArgs) {
        let is_ended = args.no_host || args.no_tracker || !args.tracker.is_empty();
        if args.host.is_none() && !is_ended {
            args.host = self.host;
            args.is_host_remembered = self.host.is_some();
        }
        self.host = args.host;
        let known = self.host_token.take();
        if self.host.is_some() {
            self.host_token = complete_token(args, known);
        }
    }

    /// Does the same for the token, which is remembered only together with its trackers.
    fn exchange_token(&mut self, args: &mut NodeArgs) {
        let known = self.tracker_token.take();
        if !self.trackers.is_empty() {
            self.tracker_token = complete_token(args, known);
        }
    }

    /// Returns the page's secret, if the last process has handed one over.
    pub(crate) fn take_web_secret(&mut self) -> Option<[u8; 32]> {
        HEXLOWER.decode(self.handed_secret.take()?.as_bytes()).ok()?.try_into().ok()
    }

    /// Saves what has changed.
    pub(crate) fn save(&self, directory: &Path) {
        write(&directory.join(SETTINGS), &serde_json::to_string_pretty(self).unwrap_or_default());
    }
}

/// Lets the start that follows at once serve the page where a browser has it open now.
pub(crate) fn keep_page(directory: &Path, port: u16, secret: &[u8; 32]) -> Result<(), DataError> {
    let mut settings = Remembered::read(directory)?;
    settings.web_port = Some(port);
    settings.handed_secret = Some(HEXLOWER.encode(secret));
    settings.save(directory);
    Ok(())
}

/// Lets the next start use the trackers of the user's other computer, unless this one has its own.
pub(crate) fn keep_trackers(
    directory: &Path,
    trackers: &[String],
    token: Option<TrackerToken>,
) -> Result<(), DataError> {
    let mut settings = Remembered::read(directory)?;
    if settings.trackers.is_empty() && settings.host.is_none() {
        settings.trackers = trackers.to_vec();
        settings.tracker_token = token.map(|token| HEXLOWER.encode(&token.to_bytes()));
        settings.save(directory);
    }
    Ok(())
}

/// Gives the `known` token to options that have none. Returns the one to remember.
fn complete_token(args: &mut NodeArgs, known: Option<String>) -> Option<String> {
    let known = known.and_then(|token| HEXLOWER.decode(token.as_bytes()).ok()?.try_into().ok());
    args.tracker_token = args.tracker_token.or(known.map(TrackerToken::from_bytes));
    args.tracker_token.map(|token| HEXLOWER.encode(&token.to_bytes()))
}

/// Returns the name that `decury` remembers, or that of the user whose usual directory `--data` names.
pub(crate) fn name(args: &NodeArgs) -> Option<UserName> {
    let file = remembered_name_file(args)?;
    match read(&file) {
        Some(name) => UserName::unmarked_from(&name).ok(),
        None => usual_user(args.data.as_deref()?),
    }
}

fn usual_user(directory: &Path) -> Option<UserName> {
    let directory = directory.canonicalize().ok()?;
    let user = UserName::unmarked_from(directory.file_name()?.to_str()?).ok()?;
    (default_path(user).ok()?.canonicalize().ok()? == directory).then_some(user)
}

/// Returns an error if there is a remembered name that this user may not read. Asking for a name would hide the data.
pub(crate) fn check_name(args: &NodeArgs) -> Result<(), DataError> {
    let Some(path) = remembered_name_file(args) else { return Ok(()) };
    match std::fs::File::open(&path) {
        Err(error) if error.kind() == io::ErrorKind::PermissionDenied => Err(DataError::of(error, &path)),
        _ => Ok(()),
    }
}

/// Remembers the name for the next start, unless that has a user whose data is still there.
///
/// Otherwise a second user, or a script's, would post and be backed up in the place of the first.
pub(crate) fn keep_name(args: &NodeArgs, user: UserName) {
    let Some(path) = name_file(args) else { return };
    let has_data = |first: UserName| default_path(first).is_ok_and(|it| it.join(STORE_FILE).exists());
    // A directory of `--data` has the store of one user, and that is this one.
    let is_shared = args.data.as_deref().is_none_or(is_memory);
    let first = read(&path).and_then(|name| UserName::unmarked_from(&name).ok());
    if !(is_shared && first.is_some_and(has_data)) {
        write(&path, user.as_str());
    }
}

/// Returns the file from which this program takes its name. `node` remembers none.
fn remembered_name_file(args: &NodeArgs) -> Option<PathBuf> {
    if args.program == Program::Decury { name_file(args) } else { None }
}

fn name_file(args: &NodeArgs) -> Option<PathBuf> {
    Some(home(args)?.join(NAME))
}

/// Returns the directory for what belongs to no user.
pub(crate) fn home(args: &NodeArgs) -> Option<PathBuf> {
    let own = args.data.clone().filter(|directory| !is_memory(directory));
    own.or_else(|| Some(state_dir().ok()?.join("decury")))
}

fn read(path: &Path) -> Option<String> {
    small_text::read(path, FILE_MAX).ok().map(|text| trim(&text).to_owned())
}

/// A failure gets a line: the node works without these files.
fn write(path: &Path, text: &str) {
    if read(path).as_deref() != Some(text)
        && let Err(error) = private_file::replace(path, |file, _| writeln!(file, "{text}"))
    {
        print_status(&format!("cannot save {}: {error}; the next start may differ", path.display()));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cli::DecuryArgs;

    #[test]
    fn no_discover_lasts_until_discover_and_never_turns_it_on_for_node() {
        let mut settings = Remembered::default();
        let mut discovers = |program, option: Option<&str>| {
            let arguments = ["program"].into_iter().chain(option).map(Into::into).collect();
            let mut args: NodeArgs = match program {
                Program::Decury => {
                    decury_platform::options::parse_from::<DecuryArgs>(arguments, None).unwrap().into()
                }
                Program::Node => decury_platform::options::parse_from(arguments, None).unwrap(),
            };
            settings.exchange(&mut args);
            args.discover
        };
        assert!(!discovers(Program::Node, None));
        let options = [None, Some("--no-discover"), None, Some("--discover"), None];
        assert_eq!(
            options.map(|option| discovers(Program::Decury, option)),
            [true, false, false, true, true]
        );
    }
}
