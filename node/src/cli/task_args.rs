//! The subcommands for a node that runs, or that they start in the background.

use std::ffi::{OsStr, OsString};
use std::path::PathBuf;
use std::time::Duration;

use clap::{CommandFactory as _, Subcommand, ValueEnum};
use decury::base::duration::parse_duration;

use super::NodeArgs;

/// A task for the running node.
#[derive(Clone, Debug, Subcommand)]
pub enum TaskCommand {
    /// Open Decury in your browser, and start it in the background if necessary. It needs no terminal, and takes the options
    /// of a usual start
    Open,
    /// Keep your node running in the background. It takes the options of a usual start
    Start,
    /// End your running node
    Stop,
    /// Show whether your node runs, who is here, and what is unread. The exit code is 3 if it does not run
    Status {
        /// Print one object in JSON
        #[arg(long)]
        json: bool,
    },
    /// Post a text or offer a file. The exit code is 0 once another member or a mailbox has it, 3 if it is kept and sent
    /// later, and 1 if it is refused
    Send {
        /// A group that you are in, by its name or its title, or a user
        #[arg(value_name = "GROUP|@USER")]
        to: String,
        /// The message, which is never a command. With -, or with neither TEXT nor --file, the input is the message. A text
        /// that begins with a hyphen needs two hyphens before it, as a word of their own
        #[arg(value_name = "TEXT|-")]
        text: Option<OsString>,
        /// A file to offer. With -, the input is the file
        #[arg(long, value_name = "PATH|-")]
        file: Option<PathBuf>,
        /// The name under which to offer the content of a pipe [default: input]
        #[arg(long, value_name = "NAME")]
        file_name: Option<String>,
        /// Offer a photo or video even if it tells where it was taken
        #[arg(long, requires = "file")]
        original: bool,
        /// Post each line of the input as a message of its own, as soon as it comes
        #[arg(long, conflicts_with_all = ["file", "file_name", "text"])]
        lines: bool,
        /// Time to wait until someone has the message, as in 500ms or 60s
        #[arg(long, value_name = "DURATION", default_value = "10s", value_parser = parse_duration)]
        wait: Duration,
    },
    /// Print the end of a conversation
    Tail {
        /// The conversation [default: the one that was open last]
        #[arg(value_name = "GROUP|@USER")]
        chat: Option<String>,
        /// The number of messages
        #[arg(short = 'n', long, value_name = "N", default_value_t = 10)]
        lines: usize,
        /// Continue with new messages
        #[arg(short, long)]
        follow: bool,
        /// Print each message as an object in JSON
        #[arg(long)]
        json: bool,
    },
}

/// How long a node in the background runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Background {
    /// Until it is stopped.
    Lasting,
    /// The same, for a user who opens its page.
    Page,
    /// While it has clients.
    Transient,
    /// Until it is stopped, but first its page asks who the user is.
    Welcome,
}

/// The parts of a command line.
#[derive(Debug)]
pub(super) struct Parts {
    /// The program's name and the node's options.
    pub(super) options: Vec<OsString>,
    /// The subcommand with its arguments, unless it is `start` or `open`.
    pub(super) subcommand: Vec<OsString>,
    /// One of these two, which may stand anywhere among the options.
    pub(super) start: Option<TaskCommand>,
}

/// Returns the subcommand of which a word is a misspelling.
pub(super) fn meant_subcommand(word: &OsStr) -> Option<String> {
    let (word, defined) = (word.to_str()?, NodeArgs::command());
    let mut names = defined.get_subcommands().map(|command| command.get_name());
    names.find(|name| strsim::osa_distance(name, word) == 1).map(str::to_owned)
}

/// Whether `send` has a text such as "-5 degrees", which would be read as an unknown option.
pub(super) fn has_text_with_hyphen(subcommand: &[OsString]) -> bool {
    let is_text = |word: &OsString| {
        let word = word.to_string_lossy();
        let name = word.split('=').next().unwrap_or_default();
        let is_long =
            |name: &str| name.starts_with(char::is_alphabetic) && !name.contains(char::is_whitespace);
        word.starts_with('-') && !matches!(name, "-" | "-h") && !name.strip_prefix("--").is_some_and(is_long)
    };
    let mut words = subcommand.iter().take_while(|word| *word != "--");
    words.next().is_some_and(|name| name == "send") && words.any(is_text)
}

impl Parts {
    pub(super) fn of(mut options: Vec<OsString>) -> Parts {
        let defined = NodeArgs::command();
        let needs_value = |word: &OsString| {
            let long = word.to_str().and_then(|word| word.strip_prefix("--"));
            defined.get_arguments().filter(|option| long.is_some() && option.get_long() == long).any(
                |option| {
                    option.get_action().takes_values()
                        && option.get_num_args().is_none_or(|range| range.min_values() > 0)
                },
            )
        };
        let is_subcommand =
            |at: &usize| defined.find_subcommand(&options[*at]).is_some() && !needs_value(&options[at - 1]);
        let place = (1..options.len()).find(is_subcommand).unwrap_or(options.len());
        let mut subcommand = options.split_off(place);
        let wants_help = subcommand.iter().any(|word| word == "-h" || word == "--help");
        let start = match subcommand.first().and_then(|word| word.to_str()) {
            Some("start") if !wants_help => Some(TaskCommand::Start),
            Some("open") if !wants_help => Some(TaskCommand::Open),
            _ => None,
        };
        if start.is_some() {
            options.extend(subcommand.drain(..).skip(1));
        }
        Parts { options, subcommand, start }
    }
}
