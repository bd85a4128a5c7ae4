//! The command line of `tracker`.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::path::PathBuf;
use std::time::Duration;

use clap::{Args, Parser, Subcommand};
use decury::base::duration::parse_duration;
use decury::base::id::{BadName, UserName};
use decury_platform::address::{is_address, look_up};
use decury_platform::options::{self, Advice, refused};

use crate::data::DataPlace;
use crate::host::TrackerOptions;
use crate::protocol::token::TrackerToken;
use crate::token_file;

/// Helps Decury users find each other, and keeps sealed messages for those who are away.
#[derive(Debug, Parser)]
#[command(name = "tracker", version, long_version = version(), after_help = AFTER_HELP)]
pub struct Cli {
    /// Address to listen on. Use 0.0.0.0 to let other computers connect. The default port is 7400, and port 0 picks a
    /// free one
    #[arg(long, value_name = "ADDR", env = "DECURY_TRACKER_LISTEN", default_value = "127.0.0.1:7400", value_parser = address(PORT))]
    listen: SocketAddr,

    /// Interval at which each node must send something
    #[arg(long, value_name = "DUR", env = "DECURY_TRACKER_HEARTBEAT", default_value = "5s", value_parser = parse_duration)]
    heartbeat: Duration,

    /// Time without data after which a node is considered gone
    #[arg(long, value_name = "DUR", env = "DECURY_TRACKER_LEASE", default_value = "15s", value_parser = parse_duration)]
    lease: Duration,

    /// Directory for accounts and for the key by which nodes recognise the tracker; ':memory:' keeps nothing
    /// [default: ~/.local/state/decury-tracker/PORT]
    #[arg(long, value_name = "DIR", env = "DECURY_TRACKER_DATA", global = true)]
    data: Option<PathBuf>,

    /// File with a secret line of text, the token. Only those who have it can sign in, or read the status, the groups
    /// and the reports [default: the tracker is open to everyone]
    #[arg(long, value_name = "FILE", env = "DECURY_TRACKER_TOKEN_FILE", global = true)]
    token_file: Option<PathBuf>,

    /// Address at which to serve the tracker's status for Prometheus, at /metrics; the default port is 9464. Everyone
    /// who reaches it can read it
    #[arg(long, value_name = "ADDR", env = "DECURY_TRACKER_METRICS", value_parser = address(METRICS_PORT))]
    metrics: Option<SocketAddr>,

    /// Configuration file to use instead of ~/.config/decury/tracker.toml
    #[arg(long, value_name = "FILE", env = "DECURY_TRACKER_CONFIG", global = true)]
    config: Option<PathBuf>,

    #[command(flatten)]
    limits: crate::limit_args::LimitArgs,

    #[command(flatten)]
    etcd: crate::etcd_args::EtcdArgs,

    #[command(subcommand)]
    command: Option<TrackerCommand>,
}

/// A command for a running tracker.
#[derive(Debug, Subcommand)]
enum TrackerCommand {
    /// Show the statistics of the nodes that have ended since the tracker started, the oldest first
    Reports(QuestionArgs),
    /// Show the status of a running tracker: users, accounts, groups, waiting messages
    Status(QuestionArgs),
    /// List the open groups of a running tracker, with their orders and members
    Groups(QuestionArgs),
    /// Copy the accounts and mailboxes of a running tracker to a file
    Backup {
        /// The file, which is replaced if it exists. The tracker writes it, so it is on the tracker's machine. - is the
        /// standard output
        #[arg(value_name = "FILE")]
        file: PathBuf,
        #[command(flatten)]
        tracker: OperatorArgs,
    },
    /// Remove a user's account from a running tracker, so that the name is free
    Forget {
        /// The user's name
        #[arg(value_name = "NAME", value_parser = user_name)]
        user: UserName,
        #[command(flatten)]
        tracker: OperatorArgs,
    },
    /// List the users of a running tracker: who has an account, is signed in, or is banned
    Users(OperatorArgs),
    /// Disconnect a user from a running tracker, and refuse the user's key from now on
    Ban {
        /// The user's name
        #[arg(value_name = "NAME", value_parser = user_name)]
        user: UserName,
        #[command(flatten)]
        tracker: OperatorArgs,
    },
    /// Let a banned user sign in again
    Unban {
        /// The user's name
        #[arg(value_name = "NAME", value_parser = user_name)]
        user: UserName,
        #[command(flatten)]
        tracker: OperatorArgs,
    },
    #[command(external_subcommand)]
    Other(Vec<String>),
}

/// The options of every query to a running tracker.
#[derive(Debug, Args)]
struct QuestionArgs {
    /// Address of the tracker to query; several, separated by commas, are tried in turn [default: the one that
    /// --listen is configured for, or 127.0.0.1:7400]
    #[arg(long, value_name = "ADDR", env = "DECURY_TRACKER", value_delimiter = ',', value_parser = ResolvedAddresses::parse)]
    tracker: Vec<ResolvedAddresses>,

    /// Print one JSON object per line
    #[arg(long)]
    json: bool,
}

/// The options of every command that only a tracker's operator may give.
#[derive(Debug, Args)]
struct OperatorArgs {
    /// Address of the tracker [default: the one that --listen is configured for, or 127.0.0.1:7400]
    #[arg(long, value_name = "ADDR", env = "DECURY_TRACKER", value_parser = ResolvedAddresses::parse)]
    tracker: Option<ResolvedAddresses>,

    /// Print the result as a JSON object
    #[arg(long)]
    json: bool,
}

/// The addresses of a host name.
#[derive(Clone, Debug)]
struct ResolvedAddresses(Vec<SocketAddr>);

/// The task of this process.
#[derive(Clone, Debug)]
pub enum TrackerTask {
    /// Run a tracker.
    Serve(Box<TrackerOptions>),
    /// Ask what everyone who may sign in may know.
    Ask {
        question: Question,
        /// The trackers to ask, in this order, until one answers.
        trackers: Vec<SocketAddr>,
        /// The token of a closed tracker.
        token: Option<TrackerToken>,
        /// Whether to print one JSON object per line instead of a table.
        json: bool,
    },
    /// Do something that only a tracker's operator may do.
    Operate {
        operation: OperatorTask,
        trackers: Vec<SocketAddr>,
        /// The place of the tracker's key.
        data: DataPlace,
        /// Whether to print a JSON object instead of a sentence.
        json: bool,
    },
}

/// What a subcommand wants to know.
#[derive(Clone, Copy, Debug)]
pub enum Question {
    /// The runs that nodes have reported.
    Reports,
    Status,
    Groups,
}

/// An operation that needs the tracker's own key.
#[derive(Clone, Debug)]
pub enum OperatorTask {
    /// Copy the tracker's data to this file.
    Backup(PathBuf),
    /// Remove this user's account.
    Forget(UserName),
    Users,
    /// Ban this user's key.
    Ban(UserName),
    /// End this user's ban.
    Unban(UserName),
}

/// The answer to `-h`, which fits one screen.
const SHORT_HELP: &str = "\
Helps nodes find each other: they join, leave and list groups here, over TCP.

  tracker                    run a tracker for the nodes on this computer
  tracker --listen 0.0.0.0   run one for other computers too

  tracker status             count its users, groups and waiting messages
  tracker reports            show the figures that nodes reported as they ended
  tracker groups | users     list the open groups with members, or the users
  tracker ban | unban NAME   shut a user out, or let them in again
  tracker forget NAME        remove an account, so that the name is free
  tracker backup FILE        save the accounts and mailboxes

Options:
  --listen ADDR              where to listen (127.0.0.1:7400)
  --heartbeat DUR            how often each node sends a heartbeat (5s)
  --lease DUR                the silence after which a node is gone (15s)
  --data DIR                 where to keep accounts; :memory: keeps nothing
  --token-file FILE          admit only those who have the token in this file

tracker --help has all options, and tracker COMMAND -h those of a command.
";

const AFTER_HELP: &str = "A duration is a number and a unit: us, ms or s, as in 500ms.\n\
    The tracker keeps its key and the accounts. After a restart, the nodes sign in again and report their groups.\n\n\
    Each option can also be set in the environment or in the configuration file. The command line overrides the \
    environment, and the environment overrides the file. In the file, use the long names:\n  \
    listen = \"0.0.0.0:7400\"\n\n\
    Configuration file: ~/.config/decury/tracker.toml (or decury/tracker.toml in $XDG_CONFIG_HOME)\n\
    At a terminal, stderr shows who signs in, joins and leaves. Elsewhere, set RUST_LOG=info for that.";

/// Name of the configuration file, in the directory `decury` of the XDG configuration directory.
const CONFIG_FILE: &str = "tracker.toml";

/// Default port of trackers.
const PORT: u16 = 7400;
/// Default port of the metrics. It is the one that OpenTelemetry's exporters for Prometheus use.
const METRICS_PORT: u16 = 9464;

const ADVICE: &[Advice] = &[("--port", "the port goes in --listen IP:PORT")];

impl Cli {
    /// Reads these arguments, and this process's environment and configuration file.
    ///
    /// Ends the process after `--help` and `--version` with exit code 0, and after an error with 2 and a
    /// line on stderr.
    pub fn read(arguments: Vec<std::ffi::OsString>) -> TrackerTask {
        options::answer_short_help::<Cli>(&arguments, SHORT_HELP);
        Cli::task(options::parse(arguments, CONFIG_FILE, ADVICE)).unwrap_or_else(|error| options::end(&error))
    }

    fn task(mut self) -> Result<TrackerTask, clap::Error> {
        let operate = |operation, OperatorArgs { tracker, json }| TrackerTask::Operate {
            operation,
            trackers: to_ask(tracker, self.listen),
            data: DataPlace::of_option(self.data.clone()),
            json,
        };
        match self.command.take() {
            None => self.options().map(Box::new).map(TrackerTask::Serve),
            Some(TrackerCommand::Reports(args)) => self.ask(Question::Reports, args),
            Some(TrackerCommand::Status(args)) => self.ask(Question::Status, args),
            Some(TrackerCommand::Groups(args)) => self.ask(Question::Groups, args),
            Some(TrackerCommand::Backup { file, tracker }) => {
                Ok(operate(OperatorTask::Backup(file), tracker))
            }
            Some(TrackerCommand::Forget { user, tracker }) => {
                Ok(operate(OperatorTask::Forget(user), tracker))
            }
            Some(TrackerCommand::Users(tracker)) => Ok(operate(OperatorTask::Users, tracker)),
            Some(TrackerCommand::Ban { user, tracker }) => Ok(operate(OperatorTask::Ban(user), tracker)),
            Some(TrackerCommand::Unban { user, tracker }) => Ok(operate(OperatorTask::Unban(user), tracker)),
            Some(TrackerCommand::Other(words)) => Err(unknown(words.first().map_or("", String::as_str))),
        }
    }

    fn ask(
        &self,
        question: Question,
        QuestionArgs { tracker, json }: QuestionArgs,
    ) -> Result<TrackerTask, clap::Error> {
        Ok(TrackerTask::Ask { question, trackers: to_ask(tracker, self.listen), token: self.token()?, json })
    }

    fn token(&self) -> Result<Option<TrackerToken>, clap::Error> {
        self.token_file.as_deref().map(token_file::read).transpose().map_err(refused)
    }

    fn options(self) -> Result<TrackerOptions, clap::Error> {
        let token = self.token()?;
        let Cli { listen, heartbeat, lease, data, metrics, .. } = self;
        let limits = self.limits.limits();
        let data = DataPlace::of_option(data);
        if heartbeat < Duration::from_millis(10) {
            return Err(refused("--heartbeat must be at least 10ms"));
        }
        if lease < 2 * heartbeat {
            return Err(refused("--lease must be at least twice as long as --heartbeat"));
        }
        if limits.connections == 0 {
            return Err(refused("--connections must be at least 1"));
        }
        let etcd = self.etcd.options();
        Ok(TrackerOptions { listen, heartbeat, lease, limits, data, metrics, etcd, token })
    }
}

fn unknown(command: &str) -> clap::Error {
    if is_address(command) {
        return refused(format_args!(
            "unexpected argument '{command}': the address to listen on goes in --listen"
        ));
    }
    refused(format_args!(
        "unknown command `{command}`; the commands are reports, status, groups, users, ban, unban, backup and forget"
    ))
}

impl ResolvedAddresses {
    /// Looks up the address that the user has typed. The default port is that of trackers.
    fn parse(text: &str) -> Result<ResolvedAddresses, String> {
        look_up(text, PORT).map(ResolvedAddresses)
    }
}

/// Returns the addresses of the `named` trackers, or else those of the one that is configured to `listen` here.
fn to_ask(named: impl IntoIterator<Item = ResolvedAddresses>, listen: SocketAddr) -> Vec<SocketAddr> {
    let named: Vec<SocketAddr> =
        named.into_iter().flat_map(|ResolvedAddresses(addresses)| addresses).collect();
    let port = listen.port();
    match listen.ip() {
        _ if !named.is_empty() => named,
        _ if port == 0 => vec![(Ipv4Addr::LOCALHOST, PORT).into()],
        IpAddr::V4(Ipv4Addr::UNSPECIFIED) => vec![(Ipv4Addr::LOCALHOST, port).into()],
        IpAddr::V6(Ipv6Addr::UNSPECIFIED) => {
            vec![(Ipv4Addr::LOCALHOST, port).into(), (Ipv6Addr::LOCALHOST, port).into()]
        }
        _ => vec![listen],
    }
}

/// Returns the parser of an address to listen on. A host name stands for its first address.
fn address(default_port: u16) -> impl Fn(&str) -> Result<SocketAddr, String> + Clone {
    move |text| look_up(text, default_port).map(|found| found[0])
}

fn user_name(text: &str) -> Result<UserName, String> {
    text.parse().map_err(|bad: BadName| bad.explain(text))
}

fn version() -> String {
    decury_platform::version::describe(&[
        ("tracker protocol", crate::protocol::stream::VERSION.into()),
        ("tracker.db", crate::store::sqlite::FORMAT.number()),
        ("etcd keys", crate::store::etcd::ETCD_FORMAT.into()),
    ])
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::limits::{HEARTBEAT, LEASE, TrackerLimits};

    fn task(arguments: &[&str]) -> Result<TrackerTask, String> {
        let arguments = std::iter::once("tracker").chain(arguments.iter().copied());
        Cli::try_parse_from(arguments).and_then(Cli::task).map_err(|error| {
            assert_eq!(error.exit_code(), 2);
            error.to_string()
        })
    }

    #[test]
    fn the_defaults_are_those_of_the_manual() {
        let Ok(TrackerTask::Serve(options)) = task(&[]) else { panic!() };
        assert_eq!(options.listen, "127.0.0.1:7400".parse().unwrap());
        assert_eq!(
            (options.heartbeat, options.lease, options.limits),
            (HEARTBEAT, LEASE, TrackerLimits::default())
        );
    }

    #[test]
    fn an_address_without_a_port_has_the_default_one() {
        let arguments = ["--listen", "192.0.2.7", "--metrics", "::1"];
        let Ok(TrackerTask::Serve(options)) = task(&arguments) else { panic!() };
        assert_eq!(options.listen, "192.0.2.7:7400".parse().unwrap());
        assert_eq!(options.metrics, "[::1]:9464".parse().ok());
    }

    #[test]
    fn invalid_arguments_are_refused_by_name() {
        for (arguments, expected) in [
            (&["--frobnicate"][..], "--frobnicate"),
            (&["--listen", "non sense"], "HOST:PORT"),
            (&["--listen", "7400"], "the host is missing"),
            (&["--lease", "15"], "a number and a unit"),
            (&["--lease", "5s"], "twice as long"),
            (&["--heartbeat", "1us"], "10ms"),
            (&["--request-rate", "0"], "--request-rate"),
            (&["--relay-rate", "65"], "1..=64"),
            (&["--etcd", "http://root:secret@10.0.0.1:2379"], "use --etcd-user"),
            (&["dance"], "unknown command `dance`"),
            (&["127.0.0.1"], "goes in --listen"),
            (&["reports", "--tracker", "nonsense"], "HOST:PORT"),
            (&["reports", "ann"], "unexpected argument 'ann'"),
            (&["forget", "a/b"], "a name has 1 to 50"),
            (&["forget", "José"], "'é' is not allowed"),
            (&["--listen", "127.0.0.1:99999"], "up to 65535"),
            (&["--mail-budget", "1G"], "a whole number of MiB"),
        ] {
            let error = task(arguments).unwrap_err();
            assert!(error.contains(expected), "{arguments:?}: {error}");
        }
        for (data, place) in [(":memory:", DataPlace::Memory), ("/tmp", DataPlace::Directory("/tmp".into()))]
        {
            let Ok(TrackerTask::Serve(options)) = task(&["--data", data]) else { panic!() };
            assert_eq!(options.data, place);
        }
    }

    #[test]
    fn a_query_goes_to_the_given_trackers() {
        for (arguments, trackers, as_json) in [
            (&["reports"][..], &["127.0.0.1:7400"][..], false),
            (&["--listen", "0.0.0.0:7401", "reports"], &["127.0.0.1:7401"], false),
            (&["--listen", "[::]:1", "reports"], &["127.0.0.1:1", "[::1]:1"], false),
            (&["reports", "--json", "--tracker", "10.0.0.1:1,[::1]:2"], &["10.0.0.1:1", "[::1]:2"], true),
        ] {
            let Ok(TrackerTask::Ask { trackers: asked, json, .. }) = task(arguments) else { panic!() };
            assert_eq!(asked.iter().map(SocketAddr::to_string).collect::<Vec<_>>(), trackers);
            assert_eq!(json, as_json);
        }
    }
}
