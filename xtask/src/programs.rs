//! The programs, with the texts for their man pages.

use clap::{Arg, Command, CommandFactory as _};

/// A term and its description.
pub(crate) type ManualEntry = (String, String);

/// A program, as its man page describes it.
pub(crate) struct DocumentedProgram {
    /// The program's command line, without hidden options.
    pub(crate) command: Command,
    pub(crate) exit_status: Vec<ManualEntry>,
    pub(crate) environment: Vec<ManualEntry>,
    pub(crate) files: Vec<ManualEntry>,
    pub(crate) examples: Vec<ManualEntry>,
    pub(crate) see_also: &'static str,
}

/// Returns all programs.
pub(crate) fn all() -> [DocumentedProgram; 3] {
    [decury(), node(), tracker()]
}

const WRONG_USAGE: (&str, &str) = (
    "2",
    "The command line, the environment or the configuration file is invalid; a line on stderr says why.",
);
const LOG: (&str, &str) = (
    "RUST_LOG",
    "The log level on stderr: error, warn, info, debug or trace, for everything or for one module.",
);
const NO_COLOR: (&str, &str) = ("NO_COLOR", "If not empty: no colours.");
const TERM: (&str, &str) = ("TERM", "If dumb or empty: no colours and no line editing.");

/// Returns the program of the packages.
pub(crate) fn decury() -> DocumentedProgram {
    let tracker = tracker().command;
    let command = shown(&decury_node::cli::DecuryArgs::command()).mut_subcommand("tracker", |_| tracker);
    let node = node();
    let remembered = entries(&[
        ("~/.local/state/decury/%name", "The name of the last start by a person."),
        ("~/.local/state/decury/USER/%log", "The errors of the latest node in the background."),
        (
            "~/.local/state/decury/USER/settings.json",
            "The remembered trackers and notifications, and the page's port and secret.",
        ),
    ]);
    DocumentedProgram {
        environment: environment(
            &command,
            &[LOG, NO_COLOR, TERM, ("BROWSER", "The program that open and --web start.")],
        ),
        files: [node.files, remembered].concat(),
        examples: entries(&[
            ("decury", "Talk with the people in the local network."),
            ("decury open", "The same in the browser, without a terminal."),
            ("decury 'decury:...'", "Join the group of an invitation, which the command !invite shows."),
            ("decury start", "Keep running in the background; decury then opens the screen."),
            ("df -h | decury send ops", "Post the output of a command in the group ops."),
            ("decury tracker --listen 0.0.0.0:7400", "Help people in different networks to meet."),
            ("decury lesson", "See in the browser how messages find their order."),
        ]),
        see_also: "decury-open(1), decury-start(1), decury-stop(1), decury-status(1), decury-send(1), decury-tail(1), \
                   decury-backup(1), decury-restore(1), decury-identity(1), decury-lesson(1), decury-tracker(1)",
        command,
        ..node
    }
}

fn node() -> DocumentedProgram {
    let command = shown(&decury_node::cli::NodeArgs::command());
    DocumentedProgram {
        exit_status: entries(&[
            (
                "0",
                "Ended on request: !q, end of the input, SIGINT, SIGTERM or SIGHUP. The node has left its groups.",
            ),
            ("1", "Could not start or continue; a line on stderr says why."),
            WRONG_USAGE,
            ("3", "For send: no one has the message yet, and it is sent later. For status: no node runs."),
        ]),
        environment: environment(&command, &[LOG, NO_COLOR, TERM]),
        files: entries(&[
            (
                "~/.config/decury/node.toml",
                "The configuration: long options with their values, as in name = \"ann\" or join = [\"lobby\", \
                 \"ops:total\"]; true for an option without a value. The command line and the environment take \
                 precedence. (Below $XDG_CONFIG_HOME if that is set.)",
            ),
            (
                "~/.local/state/decury/USER/",
                "The data of USER's node, accessible only to its owner. (Below $XDG_STATE_HOME if that is set.)",
            ),
            ("~/.local/state/decury/USER/input-history", "The last thousand lines typed at a terminal."),
        ]),
        examples: entries(&[
            (
                "node --name ann --host --join lobby",
                "Run a tracker inside the process, and join the group lobby.",
            ),
            ("node --name bob --join lobby", "Join the group from the same machine."),
            (
                "node --name ann --host=0.0.0.0:7400 --join lobby",
                "Serve other machines too; the node prints the address that they pass to --tracker.",
            ),
            ("node 'decury:...'", "Join the group of an invitation, which the command !invite shows."),
            (
                "printf '!j lobby\\nhello\\n' | node --name bot --ui json",
                "Let a program send hello and leave.",
            ),
        ]),
        see_also: "tracker(1)",
        command,
    }
}

fn tracker() -> DocumentedProgram {
    let command = shown(&decury_tracker::cli::Cli::command());
    DocumentedProgram {
        exit_status: entries(&[
            ("0", "Ended on request: SIGINT, SIGTERM or SIGHUP."),
            ("1", "Could not start or continue; a line on stderr says why."),
            WRONG_USAGE,
        ]),
        environment: environment(&command, &[LOG]),
        files: entries(&[
            (
                "~/.config/decury/tracker.toml",
                "The configuration: long options with their values, as in listen = \"0.0.0.0:7400\". The command line and \
             the environment take precedence. (Below $XDG_CONFIG_HOME if that is set.)",
            ),
            (
                "~/.local/state/decury-tracker/PORT/key",
                "The tracker's secret key, accessible only to its owner. (Below $XDG_STATE_HOME if that is set.)",
            ),
        ]),
        examples: entries(&[
            ("tracker", "Serve the nodes on this machine."),
            (
                "tracker --listen 0.0.0.0:7400",
                "Serve other machines too; the tracker prints the addresses at which they can reach it.",
            ),
        ]),
        see_also: "node(1)",
        command,
    }
}

/// Returns the command without its hidden options and subcommands.
///
/// Man pages and completions would otherwise show them.
fn shown(command: &Command) -> Command {
    let mut shown = Command::new(command.get_name().to_owned())
        .disable_help_subcommand(true)
        .args(command.get_arguments().filter(|option| !option.is_hide_set()).cloned())
        .subcommands(command.get_subcommands().filter(|command| !command.is_hide_set()).map(self::shown));
    if let Some(about) = command.get_about() {
        shown = shown.about(about.clone());
    }
    if let Some(version) = command.get_version() {
        shown = shown.version(version.to_owned());
    }
    shown
}

/// Lists the environment variables of the options, followed by `further` ones.
fn environment(command: &Command, further: &[(&str, &str)]) -> Vec<ManualEntry> {
    let of_option = |option: &Arg| {
        let variable = option.get_env()?.to_str()?.to_owned();
        Some((variable, format!("The same as --{}.", option.get_long()?)))
    };
    command.get_arguments().filter_map(of_option).chain(entries(further)).collect()
}

fn entries(entries: &[(&str, &str)]) -> Vec<ManualEntry> {
    entries.iter().map(|&(term, about)| (term.to_owned(), about.to_owned())).collect()
}
