//! The command line of `decury`: that of `node`, with other defaults.

use clap::{Arg, Command, Parser};
use decury_model::Program;

use super::NodeArgs;

/// The answer to `-h`, which fits one screen.
pub(super) const SHORT_HELP: &str = "\
Chat in groups of up to ten people, from computer to computer.

  decury                   talk with the people in your local network
  decury open              the same in your browser, without this terminal
  decury 'decury:...'      join with an invitation, or add a computer

  decury start | stop      keep it running in the background, or end it
  decury status            see whether it runs, who is here and what is unread
  decury send GROUP TEXT   post from a script; also to @USER, or with --file
  decury tail -f GROUP     print a conversation, and follow it
  decury backup FILE       save your key, messages and settings
  decury restore FILE      bring them back
  decury identity          show your key, or export it
  decury tracker           help people in different networks to meet
  decury lesson            see how messages find their order

Options, which stand before a command:
  --name USER              your name; it is remembered
  --join GROUP             join a group, or create it
  --tracker ADDR           meet people in other networks there

decury --help has all options. While it runs, F1 or !help shows the commands.
";

const AFTER_HELP: &str = "\
Examples:
  decury                talk with the people in your local network
  decury open           the same in your browser, without this terminal
  decury 'decury:...'   join with an invitation (!invite), or add a computer (!device)
  decury start          keep it running in the background; decury then opens its screen
  decury send ops hi    post a line from a script
  decury tracker        help people in different networks to meet
  decury lesson         see how messages find their order

While the program runs, F1 or !help shows its keys and commands. It remembers your name, the tracker, the page's address and the size limits.

Each option can also be set in the environment, or by its long name in ~/.config/decury/node.toml.
Set RUST_LOG=info or debug to see a log on stderr, and NO_COLOR=1 to turn colours off.";

/// The options whose defaults differ from those of `node`, with their help.
const HELP: [(&str, &str); 14] = [
    (
        "history",
        "Size limit of the stored messages, for each group and each private conversation, as in 500K, 64M or 2G. Beyond it, the \
         oldest messages are deleted with their files, your own too. none means no limit [default: that of the last start, or none]",
    ),
    (
        "notify",
        "Messages for which the bell rings and the desktop notifies: none, those that are for you, or all \
         [default: your last choice with !notify, else mentions, or all if you began in the browser]",
    ),
    (
        "name",
        "Your user name: 1 to 50 letters (a to z), digits, '.', '_' or '-'. With other letters, as in José, it is the name \
         that others see, and a user name is derived [default: that of the first start. Another name replaces it only if that \
         user's data is gone]",
    ),
    (
        "tracker",
        "Address of a tracker, as in 192.0.2.7 or tracker.example:7401; the default port is 7400. Several, separated by \
         commas, are tried in turn [default: those of the last start, or that of the invitation]",
    ),
    (
        "ui",
        "Front end: tui for the full screen, line for screen readers and pipes, json for programs; auto means tui at a terminal",
    ),
    (
        "host",
        "Also run a tracker in this program, and use it instead of --tracker, at every start until --no-host \
         [default ADDR: 127.0.0.1:7400]",
    ),
    (
        "no_discover",
        "Do not look for others in the local network, send no announcements there, and let peers introduce you only to the \
         members of your groups. Later starts keep that until --discover",
    ),
    ("no_host", "Run no tracker in this program, and forget --host"),
    ("no_tracker", "Use no tracker, and forget the remembered one"),
    (
        "discover",
        "Find others in the local network, and let them find you (the default; multicast and broadcast, port 7468)",
    ),
    (
        "file_cache",
        "Room for members' files, which are fetched unasked so that they are there after their authors have quit. Those \
         above 8 MB come only if that is quick, so a fast metered link pays for them. 0 turns it off [default: that of the last start, or 256M]",
    ),
    (
        "bind",
        "Local UDP address. `[::]` means all addresses, IPv4 included. Port 0 means 7467, or another if that is in use",
    ),
    (
        "suspect_after",
        "Check all members all the time, and consider one gone after this time without a response, as in 500ms. That costs \
         traffic even in a silent group [default: 2s once someone writes, more on slow links, and under a minute in silence]",
    ),
    (
        "web",
        "Also talk in your browser, and open it unless --stay is given. Only this computer can open the page, unless \
         ADDR says otherwise or you let phones in [default ADDR: 127.0.0.1, with the port of the last start]",
    ),
];

/// Chat in groups of up to ten people, from computer to computer.
#[derive(Debug, Parser)]
#[command(name = "decury", after_help = AFTER_HELP, mut_args(with_own_help), subcommands([tracker()]))]
pub struct DecuryArgs {
    #[command(flatten)]
    node: NodeArgs,

    /// Forget the browsers that open the page by themselves, so that their bookmarks and tabs no longer work
    #[arg(long, env = "DECURY_WEB_RENEW", help_heading = None::<&str>)]
    web_renew: bool,
}

fn with_own_help(option: Arg) -> Arg {
    match HELP.iter().find(|(id, _)| option.get_id() == id) {
        Some((_, help)) => option.help(help),
        None => option,
    }
}

/// The tracker reads its own arguments, so this only appears in the help.
fn tracker() -> Command {
    Command::new("tracker").about("Run a tracker, or ask one; see decury tracker --help")
}

impl From<DecuryArgs> for NodeArgs {
    fn from(DecuryArgs { node, web_renew }: DecuryArgs) -> NodeArgs {
        let rests = node.suspect_after.is_none();
        NodeArgs {
            program: Program::Decury,
            discover: !node.no_discover,
            asks_to_discover: node.discover,
            rests,
            web_renew,
            ..node
        }
    }
}
