//! The options with which this program starts again: in the background, after a restore, and at the next login.
//!
//! They come from the parsed options, whatever their source and spelling. No secret is among those for the login, which
//! stand in a file.

use std::ffi::OsString;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::Command;

use decury::base::id::UserName;
use decury_desktop::program::{self, ProgramError};
use decury_files::pipe;
use decury_platform::arguments::pass_privately;
use decury_platform::options;
use decury_platform::options::given::{GivenOption, argument};
use thiserror::Error;

use super::{CONFIG_FILE, NodeArgs, PAGE_AT};

/// The options that each start sets by itself.
const REPLACED: [&str; 3] = ["background", "name", "data"];
/// The options that have done their work after one start.
const ONCE: [&str; 2] = ["join", "web-renew"];

/// A later start of a running node, which serves the page.
#[derive(Debug)]
pub(crate) struct LaterStart {
    options: Vec<OsString>,
    /// The options that are left out of these.
    omitted: Vec<GivenOption>,
    /// An option that names a pipe.
    piped: Option<&'static str>,
}

/// The reason why a running node cannot start again.
#[derive(Debug, Error)]
pub(crate) enum NotRepeatable {
    #[error(transparent)]
    Program(#[from] ProgramError),
    #[error("--{0} names a pipe, which a later start cannot read; quit Decury, and start it with a file")]
    Pipe(&'static str),
}

/// Returns the arguments of a node that a command starts in the background.
pub(crate) fn background_arguments(args: &NodeArgs, directory: Option<&Path>) -> Vec<OsString> {
    let passed_on = args.given.iter().filter(|option| !REPLACED.contains(&option.key.as_str()));
    let mut arguments = Vec::from_iter(passed_on.flat_map(GivenOption::arguments));
    if let Some(name) = &args.name {
        arguments.push(argument("name", name.display.as_ref().map_or(name.login.as_str(), |it| it.as_str())));
    }
    arguments.extend(directory.map(|directory| argument("data", pipe::absolute(directory))));
    arguments.extend(args.invitation.iter().map(|invitation| invitation.to_string().into()));
    arguments
}

impl LaterStart {
    pub(crate) fn new(args: &NodeArgs, name: UserName, directory: &Path) -> LaterStart {
        let (mut options, mut omitted) = (Vec::new(), Vec::new());
        for option in &args.given {
            let key = option.key.as_str();
            if option.is_secret || key == "web" || REPLACED.contains(&key) || ONCE.contains(&key) {
                omitted.push(option.clone());
            } else {
                options.extend(option.arguments());
            }
        }
        if args.config.is_none() {
            options.extend(file_unknown_at_login().map(|file| argument("config", file)));
        }
        let page = args.web.map_or(PAGE_AT.to_owned(), |address| address.to_string());
        options.extend([argument("name", name.as_str()), argument("data", directory), argument("web", page)]);

        let files = [("config", &args.config), ("web-cert", &args.web_cert), ("web-key", &args.web_key)];
        let piped = files.into_iter().find(|(_, path)| path.as_deref().is_some_and(is_readable_once));
        LaterStart { options, omitted, piped: piped.map(|(key, _)| key) }
    }

    /// Returns the program and its arguments for the next login. The data directory remembers the tracker's token.
    pub(crate) fn at_login(&self) -> Result<Vec<OsString>, NotRepeatable> {
        Ok([&[self.program()?.into(), "start".into()], &self.options[..]].concat())
    }

    /// Returns the command that takes the place of this process, and also looks for these peers. It takes no further arguments.
    pub(crate) fn in_place(
        &self,
        is_in_background: bool,
        peers: &[SocketAddr],
    ) -> Result<Command, NotRepeatable> {
        let mut command = Command::new(self.program()?);
        if is_in_background {
            command.args(["--background", "lasting"]);
        }
        let mut options = self.options.clone();
        options.extend(peers.iter().map(|peer| argument("peer", peer.to_string())));
        pass_privately(&mut command, &options);
        for option in &self.omitted {
            let Some(variable) = &option.variable else { continue };
            if !option.is_secret {
                command.env_remove(variable);
            } else if option.is_typed {
                // A restored data directory may remember another token, or none.
                command.envs(option.values.first().map(|value| (variable, value)));
            }
        }
        Ok(command)
    }

    fn program(&self) -> Result<&'static Path, NotRepeatable> {
        match self.piped {
            Some(key) => Err(NotRepeatable::Pipe(key)),
            None => Ok(program::path()?),
        }
    }
}

/// Whether a command line names another data directory than this one.
pub(crate) fn names_other_data(command: &[String], directory: &Path) -> bool {
    let mut words = command.iter().map(String::as_str);
    while let Some(word) = words.next() {
        let named = if word == "--data" { words.next() } else { word.strip_prefix("--data=") };
        if let Some(named) = named.map(Path::new) {
            return named.canonicalize().ok() != directory.canonicalize().ok();
        }
    }
    false
}

fn is_readable_once(path: &Path) -> bool {
    pipe::is_of_this_process(path) || (pipe::is_pipe(path) && !pipe::is_device(path))
}

/// Returns the default configuration file if a shell's variable has moved it. launchd knows no such variables.
fn file_unknown_at_login() -> Option<PathBuf> {
    let is_moved = cfg!(target_os = "macos") && std::env::var_os("XDG_CONFIG_HOME").is_some();
    options::default_file(CONFIG_FILE).filter(|file| is_moved && file.is_file())
}
