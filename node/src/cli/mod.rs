//! The command line and the environment, parsed and checked.

mod decury_args;
pub mod limit_args;
mod own_name;
pub(crate) mod remembered;
pub(crate) mod repeated;
mod task_args;
mod values;
mod version;

use std::ffi::OsString;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::str::FromStr;
use std::time::Duration;

use clap::Parser;
use decury::base::id::GroupName;
use decury::order::Order;
use decury_engine::session::TrackerChoice;
use decury_files::data_dir;
use decury_model::DeviceCode;
use decury_model::{Alerts, BadGroupTitle, FaultRule, HostName, Invitation, Program, Restored, Title};
use decury_platform::options::given::GivenOption;
use decury_platform::options::{self, Advice};
use decury_tracker::protocol::token::TrackerToken;
use decury_tracker::protocol::tracker_key::TrackerKey;
use decury_web::PublicUrl;

use crate::backup::BackupCommand;
use crate::identity::IdentityCommand;
pub use decury_args::DecuryArgs;
use limit_args::PeerLimitArgs;
pub use own_name::{OwnName, ask_name};
use task_args::Parts;
pub use task_args::{Background, TaskCommand};
use values::{
    HistorySize, InvitationParser, NoInvitation, address, history, hosted_tracker, peer, suspect_after,
    tracker,
};

/// A history below this size cannot hold one long message.
const HISTORY_SMALL: u64 = 64 * 1024;

/// The size of the file cache of `decury`, unless an option names one.
const FILE_CACHE: u64 = 256 << 20;

/// The path of the configuration file, below the XDG configuration directory's `decury`.
const CONFIG_FILE: &str = "node.toml";

/// The tracker's address if `--host` names none.
pub const HOSTED_AT: &str = "127.0.0.1:7400";

/// The page's address if `--web` names none: any free port of this computer.
const PAGE_AT: &str = "127.0.0.1:0";

/// The answer to `-h`, which fits one screen.
const SHORT_HELP: &str = "\
Chat in groups of up to ten people, who meet at a tracker and talk over UDP.

Usage: node [OPTIONS]
  --name USER            your name
  --tracker ADDR         the tracker's address (127.0.0.1:7400)
  --host                 run the tracker in this program
  --join GROUP[:ORDER]   join a group at the start
  --fault SPEC           simulate a bad network, as in loss=0.1,delay=200ms
  --ui json              print events for a program
  --data DIR             where to keep messages; :memory: keeps nothing

While it runs, each line goes to your group, unless it is a command:
  !j GROUP [ORDER]       join a group; ORDER is fifo, causal, total or safe
  !w GROUP               write to another of your groups
  !g, !lm                list the groups, or the members
  !p USER TEXT           send a private message
  !s                     show throughput, latency and the protocol's messages
  !e, !q                 leave the group, or quit

node --help has all options, and !help has all commands.
";

const ADVICE: &[Advice] = &[
    ("--port", "your own port goes in --bind IP:PORT, and a tracker's in --tracker HOST:PORT"),
    ("--order", "each group has its own order, as in --join vote:total"),
    ("--join", "put it before the command, as in decury --join camp send camp hello"),
];

const AFTER_HELP: &str = "\
Examples:
  node --web                            talk in your browser
  node --name ann --host --join lobby   start a tracker, and talk in the group lobby
  node --name bob --join lobby          join her on the same computer
  node 'decury:...'                     join with an invitation, which !invite shows

While the program runs, type !help for its commands.

Each option can also be set in the environment or in the configuration file. The command line overrides the \
environment, and the environment overrides the file. In the file, use the long names:
  name = \"ann\"
  join = [\"lobby\", \"ops:total\"]

Configuration file: ~/.config/decury/node.toml (or decury/node.toml in $XDG_CONFIG_HOME)
Set RUST_LOG=info or debug to see a log on stderr, and NO_COLOR=1 to turn colours off.";

/// Chat in groups of up to ten people, from computer to computer.
#[derive(Clone, Debug, Parser)]
#[command(
    name = "node",
    version,
    long_version = version::describe(),
    after_help = AFTER_HELP
)]
pub struct NodeArgs {
    /// The name under which the program runs.
    #[arg(skip)]
    pub program: Program,

    /// Whether `tracker` comes from a former start.
    #[arg(skip)]
    pub is_tracker_remembered: bool,

    /// Whether the page gets a new secret in place of the remembered one.
    #[arg(skip)]
    pub web_renew: bool,

    /// Whether `host` comes from a former start.
    #[arg(skip)]
    pub is_host_remembered: bool,

    /// The options of the command line and the environment, for a node that this process starts.
    #[arg(skip)]
    pub given: Vec<GivenOption>,

    /// How long this node runs, if another process has started it.
    #[arg(long, hide = true)]
    pub background: Option<Background>,

    /// The code with which this computer becomes another one of its user.
    #[arg(skip)]
    pub device: Option<DeviceCode>,

    /// Invitation to a group, as !invite shows it. Nothing else is needed to join: no --join, --tracker or --peer. With the
    /// code that !device shows, this computer becomes another one of yours
    #[arg(value_name = "INVITATION", value_parser = InvitationParser)]
    pub invitation: Option<Invitation>,

    /// Your user name: 1 to 50 letters (a to z), digits, '.', '_' or '-'. With other letters, as in José, it is the name that
    /// others see, and a user name is derived [default: the program asks for it]
    #[arg(long, env = "DECURY_NAME", value_name = "USER", global = true, value_parser = OwnName::of_option)]
    pub name: Option<OwnName>,

    /// Address of the tracker, as in 192.0.2.7 or tracker.example:7401; the default port is 7400. Several, separated by
    /// commas, are tried in turn [default: that of the invitation, or 127.0.0.1:7400]
    #[arg(long, env = "DECURY_TRACKER", value_name = "ADDR", value_delimiter = ',', value_parser = NoInvitation(tracker))]
    pub tracker: Vec<HostName>,

    /// The only tracker's key to accept: the 64 digits that the tracker prints at its start [default: the key that this
    /// node has met first at the tracker's address]
    #[arg(long, env = "DECURY_TRACKER_KEY", value_name = "KEY")]
    pub tracker_key: Option<TrackerKey>,

    /// The token of a closed tracker, or of the one that --host runs. Others on this computer can see the arguments of a
    /// program, so prefer the environment or the configuration file [default: that of the invitation]
    #[arg(long, env = "DECURY_TRACKER_TOKEN", value_name = "TOKEN", hide_env_values = true, value_parser = values::token)]
    pub tracker_token: Option<TrackerToken>,

    /// Also run a tracker in this program, and use it instead of --tracker [default ADDR: 127.0.0.1:7400]
    #[arg(long, env = "DECURY_HOST", value_name = "ADDR", num_args = 0..=1, require_equals = true,
        default_missing_value = HOSTED_AT, value_parser = hosted_tracker)]
    pub host: Option<SocketAddr>,

    /// Run no tracker in this program
    #[arg(long, env = "DECURY_NO_HOST", conflicts_with = "host")]
    pub no_host: bool,

    /// Use no tracker; find peers with --peer, !peer or --discover instead
    #[arg(long, env = "DECURY_NO_TRACKER", conflicts_with_all = ["tracker", "host"])]
    pub no_tracker: bool,

    /// Address of a peer, as in 192.0.2.7:40715 or ann.example:40715. One is enough, because it introduces the peers
    /// that it knows. Can be repeated
    #[arg(long, env = "DECURY_PEER", value_name = "ADDR", value_delimiter = ',', value_parser = NoInvitation(peer))]
    pub peer: Vec<HostName>,

    /// Find peers in the local network, and let them find this node (multicast and broadcast, port 7468)
    #[arg(long, env = "DECURY_DISCOVER")]
    pub discover: bool,

    /// Do not look for others in the local network, send no announcements there, and let peers introduce you only to the
    /// members of your groups. Later starts forget this option
    #[arg(long, env = "DECURY_NO_DISCOVER", conflicts_with = "discover")]
    pub no_discover: bool,

    /// Whether `decury` has got `--discover`, which it does by default too.
    #[arg(skip)]
    pub(crate) asks_to_discover: bool,

    /// Local UDP address. `[::]` means all addresses, IPv4 included. Port 0 means the port of the last run, or any free
    /// one
    #[arg(long, env = "DECURY_BIND", value_name = "ADDR", default_value = "[::]:0",
        value_parser = address)]
    pub bind: SocketAddr,

    /// Address at which others can reach this node, as in 192.0.2.7, with a port if it differs from the one in --bind.
    /// Codes for phones name it too [default: the addresses of this computer]
    #[arg(long, env = "DECURY_ADVERTISE", value_name = "ADDR", value_delimiter = ',', value_parser = address)]
    pub advertise: Vec<SocketAddr>,

    /// Directory for messages and other data, used by one running node at a time; ':memory:' stores nothing
    /// [default: ~/.local/state/decury/USER]
    #[arg(long, env = "DECURY_DATA", value_name = "DIR", global = true)]
    pub data: Option<PathBuf>,

    /// Size limit of the stored messages, for each group and each private conversation, as in 500K, 64M or 2G.
    /// Beyond it, the oldest messages are deleted with their files, your own too. none means no limit [default: none]
    #[arg(long, env = "DECURY_HISTORY", value_name = "SIZE", value_parser = history)]
    pub history: Option<HistorySize>,

    /// Room for members' files, which are fetched unasked so that they are there after their authors have quit. Those
    /// above 8 MB come only if that is quick, so a fast metered link pays for them. 0 turns it off and empties it [default: fetch none, and delete none]
    #[arg(long, env = "DECURY_FILE_CACHE", value_name = "SIZE", value_parser = values::file_cache)]
    pub file_cache: Option<u64>,

    /// Group to join at the start, as in lobby, or as in ops:total to create it with that order (fifo, causal, total or
    /// safe). Can be repeated; typed text goes to the last group
    #[arg(long, env = "DECURY_JOIN", value_name = "GROUP[:ORDER]", value_delimiter = ',',
        value_parser = NoInvitation(JoinArg::from_str))]
    pub join: Vec<JoinArg>,

    /// Front end: tui for the full screen, line for one stream of lines, json for programs; auto means line
    #[arg(long, env = "DECURY_UI", value_name = "auto|line|tui|json", default_value = "auto")]
    pub ui: Ui,

    /// Messages for which the terminal's bell rings: none, those that are for you, or all [default: mentions]
    #[arg(long, env = "DECURY_NOTIFY", value_name = "off|mentions|all")]
    pub notify: Option<Alerts>,

    /// Time without a response after which a member is considered gone: a number with us, ms or s, as in 500ms [default: 2s]
    #[arg(long, env = "DECURY_SUSPECT_AFTER", value_name = "DURATION", value_parser = suspect_after)]
    pub suspect_after: Option<Duration>,

    /// Whether heartbeats go only to members that owe an answer.
    #[arg(skip)]
    pub rests: bool,

    /// Send each message once, by IP multicast (UDP port 7469), to the members in the local network who use this option
    /// too. It pays in wired networks
    #[arg(long, env = "DECURY_MULTICAST")]
    pub multicast: bool,

    /// Simulate a bad network: delay, lose, duplicate or cut incoming data, as in from=ann,delay=500ms,loss=0.1. The
    /// parts are from=NAME|ADDR, delay=, jitter=, loss=, dup= and cut. Can be repeated (in the environment, separated
    /// by ';')
    #[arg(long, env = "DECURY_FAULT", value_name = "SPEC", value_delimiter = ';')]
    pub fault: Vec<FaultRule>,

    /// Keep running after the end of the input, and then answer the group's questions without a person
    #[arg(long, env = "DECURY_STAY")]
    pub stay: bool,

    /// Configuration file to use instead of ~/.config/decury/node.toml
    #[arg(long, env = "DECURY_CONFIG", value_name = "FILE", global = true)]
    pub config: Option<PathBuf>,

    /// Also serve a page for your browser, and print its address. Only this computer can open it, unless ADDR says
    /// otherwise or you let phones in. If you name no tracker or peer, this also runs a tracker when one is needed
    /// [default ADDR: 127.0.0.1:0]
    #[arg(long, env = "DECURY_WEB", value_name = "ADDR", num_args = 0..=1,
        default_missing_value = PAGE_AT, value_parser = address)]
    pub web: Option<SocketAddr>,

    /// The page's public address behind a proxy.
    #[arg(
        long,
        env = "DECURY_WEB_URL",
        value_name = "URL",
        requires = "web",
        help = "The page's public address, if browsers open it through a proxy, as in https://chat.example.org/"
    )]
    pub web_url: Option<PublicUrl>,

    /// Serve the page over HTTPS, with the chain of certificates in this PEM file
    #[arg(long, env = "DECURY_WEB_CERT", value_name = "FILE", requires = "web_key")]
    pub web_cert: Option<PathBuf>,

    /// The PEM file with the private key for --web-cert
    #[arg(long, env = "DECURY_WEB_KEY", value_name = "FILE", requires = "web_cert")]
    pub web_key: Option<PathBuf>,

    /// The limits for other nodes.
    #[command(flatten)]
    pub limits: PeerLimitArgs,

    /// Another task than talking.
    #[command(subcommand)]
    pub command: Option<NodeCommand>,
}

/// Another task than talking.
#[derive(Clone, Debug, clap::Subcommand)]
pub enum NodeCommand {
    /// A task for the running node.
    #[command(flatten)]
    Task(TaskCommand),
    /// A task with all data of the user.
    #[command(flatten)]
    Backup(BackupCommand),
    /// Show your key, or take it to another computer
    #[command(arg_required_else_help = false)]
    Identity {
        /// The task.
        #[command(subcommand)]
        command: IdentityCommand,
    },
    /// See in your browser how messages are put in order, and try to break that order
    Lesson {
        /// Only print the page's address, and open no browser
        #[arg(long)]
        stay: bool,
    },
}

/// How to show things.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Ui {
    /// The program's own choice.
    Auto,
    /// The full screen at a terminal.
    Tui,
    /// One stream of lines, for people and for pipes.
    Line,
    /// For programs.
    Json,
}

/// A group to join at the start.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct JoinArg {
    pub group: GroupName,
    /// The order to create it with.
    pub order: Option<Order>,
    /// The name as the user has written it, if the group's is derived from that.
    pub title: Option<Title>,
}

impl FromStr for Ui {
    type Err = String;

    fn from_str(text: &str) -> Result<Ui, String> {
        match text.to_ascii_lowercase().as_str() {
            "auto" => Ok(Ui::Auto),
            "line" => Ok(Ui::Line),
            "json" => Ok(Ui::Json),
            "tui" => Ok(Ui::Tui),
            _ => Err("expected auto, line, tui or json".to_owned()),
        }
    }
}

impl FromStr for JoinArg {
    type Err = String;

    fn from_str(text: &str) -> Result<JoinArg, String> {
        let (group, order) = match text.split_once(':') {
            Some((group, order)) => (group, Some(order.parse::<Order>().map_err(|bad| bad.to_string())?)),
            None => (text, None),
        };
        let group = group.strip_prefix('#').unwrap_or(group);
        match (group.parse::<GroupName>(), Title::as_name(group)) {
            (Ok(group), _) => Ok(JoinArg { group, order, title: None }),
            (_, Ok((group, title))) => Ok(JoinArg { group, order, title: Some(title) }),
            (Err(bad), Err(BadGroupTitle::Word)) => Err(bad.explain(group)),
            (Err(_), Err(bad)) => Err(bad.to_string()),
        }
    }
}

impl NodeArgs {
    /// Reads these arguments, and this process's environment and configuration file.
    ///
    /// Ends the process after `--help` and `--version` with exit code 0, and after an error with 2 and a line on stderr.
    pub fn read(program: Program, arguments: Vec<OsString>) -> NodeArgs {
        let Parts { options, subcommand, start } = Parts::of(arguments);
        let summary = if program == Program::Decury { decury_args::SHORT_HELP } else { SHORT_HELP };
        options::answer_short_help::<NodeArgs>(&options, summary);
        if let Some(meant) = options.get(1).and_then(|word| task_args::meant_subcommand(word)) {
            options::end(&options::refused(format!("there is no such command; did you mean {meant}?")));
        }
        if task_args::has_text_with_hyphen(&subcommand) {
            let why =
                "a text that begins with a hyphen needs -- before it, as in: send GROUP -- '-5 degrees'";
            options::end(&options::refused(why));
        }
        let mut arguments = values::with_whole_invitation(options);
        let device = values::take_device_code(&mut arguments);
        arguments.extend(subcommand);
        let (mut args, given): (NodeArgs, _) = match program {
            Program::Node => options::parse_with_given(arguments, CONFIG_FILE, ADVICE),
            Program::Decury => {
                let (args, given) = options::parse_with_given::<DecuryArgs>(arguments, CONFIG_FILE, ADVICE);
                (args.into(), given)
            }
        };
        if args.data.as_deref().is_some_and(data_dir::is_memory) {
            args.data = Some(":memory:".into());
        }
        if let Some(start) = start {
            args.command.get_or_insert(NodeCommand::Task(start));
        }
        args.stay |= args.background.is_some();
        NodeArgs { device, given, ..args }
    }

    /// Whether the node runs only for commands that send or read.
    pub(crate) fn is_transient(&self) -> bool {
        self.background == Some(Background::Transient)
    }

    /// Whether the node serves the user's own page.
    pub(crate) fn has_page(&self) -> bool {
        self.web.is_some() || self.background == Some(Background::Page)
    }

    /// Whether a browser on this computer reaches the page with plain HTTP. The first page has no certificate and no proxy.
    pub(crate) fn has_page_on_loopback(&self) -> bool {
        let is_reached = |addr: SocketAddr| addr.ip().is_loopback() || addr.ip().is_unspecified();
        self.web.is_none_or(is_reached) && self.web_cert.is_none() && self.web_url.is_none()
    }

    /// Returns the size of the file cache, if this run uses that.
    pub(crate) fn file_cache(&self) -> Option<u64> {
        self.file_cache.or((self.program == Program::Decury).then_some(FILE_CACHE))
    }

    /// Returns a warning about an option that is valid, but probably not meant.
    pub fn warning(&self) -> Option<String> {
        let bytes = self.history?.bytes().filter(|bytes| self.command.is_none() && *bytes < HISTORY_SMALL)?;
        Some(format!(
            "--history is only {bytes} bytes, so few or no messages are kept; --history none lifts the limit"
        ))
    }

    /// Returns the only tracker key to accept, if an option or the invitation names one.
    ///
    /// An invitation replaces none of the `known` keys.
    pub fn only_tracker_key(&self, known: &[(HostName, TrackerKey)]) -> Option<TrackerKey> {
        let is_known = |tracker: SocketAddr| known.iter().any(|(host, _)| *host == tracker.into());
        let is_new = |invitation: &&Invitation| !invitation.tracker.is_some_and(is_known);
        let invitation =
            self.invitation.as_ref().filter(is_new).filter(|_| self.tracker_choice() == TrackerChoice::Open);
        self.tracker_key.or_else(|| invitation?.tracker_key)
    }

    /// Returns the trackers to use.
    ///
    /// With `--no-tracker` there are none, nor with an invitation without one: the inviter's address is enough.
    pub fn trackers(&self) -> Vec<HostName> {
        match &self.invitation {
            _ if self.no_tracker => Vec::new(),
            _ if !self.tracker.is_empty() => self.tracker.clone(),
            Some(invitation) => invitation.tracker.into_iter().map(HostName::from).collect(),
            None if self.program == Program::Decury => Vec::new(),
            None => tracker(HOSTED_AT).into_iter().collect(),
        }
    }

    /// Returns these options without the invitation's tracker if the user has groups, since it would list them all.
    ///
    /// The session decides about that one when it accepts the invitation.
    pub(crate) fn with_tracker_of_first_group(&self, restored: &Restored) -> NodeArgs {
        let mut args = self.clone();
        let usual = NodeArgs { invitation: None, ..self.clone() }.trackers();
        if let Some(invitation) = &mut args.invitation
            && !restored.groups.is_empty()
            && invitation.tracker.is_some_and(|tracker| !usual.contains(&tracker.into()))
        {
            invitation.tracker = None;
            invitation.tracker_key = None;
        }
        args
    }

    /// Returns how the options choose the tracker.
    pub(crate) fn tracker_choice(&self) -> TrackerChoice {
        match self.host {
            Some(listen) if listen.ip().is_unspecified() => TrackerChoice::Shared,
            None if !self.no_tracker && self.tracker.is_empty() && self.tracker_key.is_none() => {
                TrackerChoice::Open
            }
            None if self.is_tracker_remembered => TrackerChoice::Remembered,
            _ => TrackerChoice::Fixed,
        }
    }

    /// Whether to run a tracker if this computer has none: with a page, unless an option says how to find others.
    pub(crate) fn hosts_if_needed(&self) -> bool {
        let names_peers = self.invitation.is_some() || !self.peer.is_empty() || self.discover;
        let has_page = self.program == Program::Node && self.web.is_some();
        has_page && self.tracker_choice() == TrackerChoice::Open && !names_peers && !self.no_host
    }

    /// Returns the groups to join at the start. Typed text goes to the last one.
    pub fn groups(&self) -> impl DoubleEndedIterator<Item = GroupName> {
        self.join
            .iter()
            .map(|join| join.group)
            .chain(self.invitation.as_ref().map(|invitation| invitation.group))
    }
}

#[cfg(test)]
mod tests {
    use decury::base::id::Incarnation;

    use super::*;

    fn parse(arguments: &[&str]) -> Result<NodeArgs, String> {
        let all = std::iter::once(&"node").chain(arguments);
        NodeArgs::try_parse_from(all).map_err(|error| error.to_string())
    }

    #[test]
    fn the_definition_is_consistent() {
        use clap::CommandFactory as _;
        NodeArgs::command().debug_assert();
    }

    #[test]
    fn every_option_has_a_default() {
        let args = parse(&[]).unwrap();
        assert_eq!(args.trackers(), ["127.0.0.1:7400".parse().unwrap()]);
        assert_eq!(args.bind, "[::]:0".parse().unwrap());
        assert_eq!((args.host, args.ui, args.stay), (None, Ui::Auto, false));
        assert_eq!((args.suspect_after, args.rests), (None, false));
    }

    #[test]
    fn each_limit_can_be_set_alone_but_not_to_zero() {
        let expected = decury::PeerLimits { user_nodes: 3, ..Default::default() };
        assert_eq!(expected, parse(&["--user-nodes", "3"]).unwrap().limits.into());
        assert!(parse(&["--network-nodes", "0"]).is_err());
    }

    #[test]
    fn every_option_can_be_set() {
        let args = parse(&[
            "--name",
            "ann",
            "--tracker",
            "10.0.0.1:1,10.0.0.2:2",
            "--host=0.0.0.0:7",
            "--bind",
            "127.0.0.1",
            "--advertise",
            "192.0.2.1",
            "--join",
            "a",
            "--join",
            "#b:fifo",
            "--ui",
            "json",
            "--suspect-after",
            "1.5s",
            "--history",
            "3M",
            "--stay",
            "--fault",
            "from=ann,delay=5s",
            "--fault",
            "loss=0.1;cut",
        ])
        .unwrap();
        assert_eq!(args.name.unwrap().login.as_str(), "ann");
        assert_eq!(args.tracker, ["10.0.0.1:1", "10.0.0.2:2"].map(|a| a.parse().unwrap()));
        assert_eq!(args.host, Some("0.0.0.0:7".parse().unwrap()));
        assert_eq!(args.bind, "127.0.0.1:0".parse().unwrap());
        assert_eq!(args.advertise, ["192.0.2.1:0".parse().unwrap()]);
        let joins: Vec<_> = args.join.iter().map(|join| (join.group.as_str(), join.order)).collect();
        assert_eq!(joins, [("a", None), ("b", Some(Order::Fifo))]);
        assert_eq!((args.ui, args.stay, args.history), (Ui::Json, true, Some(HistorySize::Bytes(3 << 20))));
        assert_eq!(args.suspect_after, Some(Duration::from_millis(1500)));
        let faults: Vec<String> = args.fault.iter().map(FaultRule::to_string).collect();
        assert_eq!(faults, ["from=ann,delay=5s", "loss=0.1", "cut"]);
        let args = parse(&["--no-tracker", "--peer", "192.0.2.7:4000,[::1]:5", "--discover"]).unwrap();
        assert_eq!(args.trackers(), []);
        assert_eq!(args.peer, ["192.0.2.7:4000", "[::1]:5"].map(|a| a.parse().unwrap()));
        assert!(args.discover);
        assert_eq!(parse(&["--host"]).unwrap().host, Some("127.0.0.1:7400".parse().unwrap()));
        assert_eq!(parse(&["--host=0.0.0.0"]).unwrap().host, Some("0.0.0.0:7400".parse().unwrap()));
        // Other computers reach the page only if the user says so.
        assert_eq!(parse(&["--web"]).unwrap().web, Some("127.0.0.1:0".parse().unwrap()));
        assert_eq!(parse(&["--web", "[::]:80"]).unwrap().web, Some("[::]:80".parse().unwrap()));
    }

    #[test]
    fn an_invitation_names_the_tracker_unless_an_option_does() {
        let key = Some(TrackerKey([7; 32]));
        let invitation = |tracker: Option<&str>| {
            let (group, order) = ("lobby".parse().unwrap(), Order::Causal);
            let tracker = tracker.map(|tracker| tracker.parse().unwrap());
            Invitation::new(Incarnation(1), (group, order, None), &[], tracker)
                .with_tracker_key(key)
                .to_string()
        };
        let (with, without) = (invitation(Some("192.0.2.1:7400")), invitation(None));
        let trackers = |arguments: &[&str]| {
            let args = parse(arguments).unwrap();
            assert_eq!(args.groups().next_back(), Some("lobby".parse().unwrap()));
            args.trackers().iter().map(HostName::to_string).collect::<Vec<_>>()
        };
        assert_eq!(trackers(&[&with]), ["192.0.2.1:7400"]);
        assert_eq!(trackers(&["--join", "attic", &without]), [""; 0]);
        assert_eq!(trackers(&["--tracker", "x:1", &with]), ["x:1"]);
        assert_eq!(trackers(&["--no-tracker", &with]), [""; 0]);
        let only_key = |arguments: &[&str]| parse(arguments).unwrap().only_tracker_key(&[]);
        let known = [("192.0.2.1:7400".parse().unwrap(), TrackerKey([8; 32]))];
        assert_eq!(parse(&[&with]).unwrap().only_tracker_key(&known), None);
        assert_eq!(only_key(&[&with]), key);
        assert_eq!((only_key(&[&without]), only_key(&["--tracker", "x:1", &with])), (None, None));
    }

    #[test]
    fn invalid_options_get_a_helpful_error() {
        for (arguments, words) in [
            (&["--nmae", "ann"][..], "--name"),
            (&["--name", "a b"], "1 to 50 letters"),
            (&["--tracker", "local host"], "HOST:PORT"),
            (&["--tracker", "x:0"], "HOST:PORT"),
            (&["--bind", "here"], "IP address"),
            (&["--host=not here"], "HOST:PORT"),
            (&["--host=7400"], "the host is missing"),
            (&["--tracker", "7400"], "the host is missing"),
            (&["--join", ""], "1 to 50 letters"),
            (&["--join=- -"], "cannot begin with '-'"),
            (&["--join", "a:sorted"], "fifo, causal"),
            (&["--ui", "web"], "auto, line, tui or json"),
            (&["--history", "64"], "write 64M"),
            (&["--name", "a/b"], "'/' is not allowed"),
            (&["--name", "José:"], "cannot have"),
            (&["--tracker", "x:70000"], "up to 65535"),
            (&["--peer", "x:0"], "port 0 cannot be reached"),
            (&["--bind", "127.0.0.1:70000"], "up to 65535"),
            (&["--user-nodes", "5000000000"], "from 1 to 4294967295"),
            (&["--history", "1KM"], "64M"),
            (&["--suspect-after", "2"], "500ms"),
            (&["--suspect-after=-2s"], "500ms"),
            (&["--suspect-after", "1us"], "10ms to 3600s"),
            (&["--web-url", "https://chat.example.org/"], "--web "),
            (&["--web", "8000"], "IP address"),
            (&["--no-tracker", "--tracker", "x:1"], "cannot be used with"),
            (&["--no-tracker", "--host"], "cannot be used with"),
            (&["--peer", "192.0.2.7"], "a peer's port has no default"),
            (&["--fault", "loss=2"], "loss= takes a fraction from 0 to 1"),
            (&["--fault", "late"], "consists of from=NAME|ADDR, delay="),
            (&["--fault", "from=ann,delay=5"], "500ms"),
            (&["--tracker-key", "k"], "64 hexadecimal digits"),
            (&["lobby"], "use --join GROUP"),
            (&["decury:MFRGG"], "copy all of it once more"),
        ] {
            let error = parse(arguments).unwrap_err();
            assert!(error.contains(words), "{arguments:?}: {error}");
        }
    }

    #[test]
    fn keywords_ignore_case() {
        let args = parse(&["--ui", "JSON", "--join", "Ops:Total", "--history", "2g"]).unwrap();
        assert_eq!(
            (args.ui, args.join[0].order, args.history),
            (Ui::Json, Some(Order::Total), Some(HistorySize::Bytes(2 << 30)))
        );
    }

    #[test]
    fn an_invitation_that_a_shell_has_split_is_read_whole_and_never_repeated() {
        let group = ("lobby".parse().unwrap(), Order::Causal, None);
        let whole = Invitation::new(Incarnation(1), group, &[], "192.0.2.1:7400".parse().ok()).to_string();
        let (first, second) = whole.split_at(20);
        let read = |arguments: &[&str]| {
            let arguments = values::with_whole_invitation(arguments.iter().map(Into::into).collect());
            NodeArgs::try_parse_from(arguments).map_err(|error| error.to_string())
        };
        let args = read(&["node", "--stay", first, second, "--name", "ann"]).unwrap();
        assert_eq!(
            (args.invitation.unwrap().to_string(), args.name.map(|name| name.login)),
            (whole.clone(), "ann".parse().ok())
        );
        let error = read(&["node", first, &second[1..]]).unwrap_err();
        assert!(!error.contains(&second[1..]) && !error.contains(first), "{error}");
    }

    #[test]
    fn an_invitation_behind_an_option_is_explained_and_never_repeated() {
        let group = ("lobby".parse().unwrap(), Order::Causal, None);
        let whole = Invitation::new(Incarnation(1), group, &[], "192.0.2.1:7400".parse().ok()).to_string();
        for option in ["--join", "--peer", "--tracker"] {
            let error = parse(&[option, &whole]).unwrap_err();
            assert!(error.contains(&format!("invitation; give it without {option}")), "{error}");
            assert!(!error.contains(&whole), "{error}");
        }
        assert!(parse(&["--join", "decury:total", "--tracker", "decury:7400"]).is_ok());
    }
}
