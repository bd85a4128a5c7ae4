//! A program around the library's `Node`. The tests start their own executable as this program at a host.

use std::env;
use std::process::Command;

use decury::{Event, Node, Order};

use crate::process::Process;

const ARGUMENT: &str = "--library-node";

/// Returns the command for a node that prints the size of each of its views, and its private messages.
pub(crate) fn command(name: &str, bind: &str, peer: Option<&str>) -> Command {
    let mut command = Command::new(env::current_exe().unwrap());
    command.args([ARGUMENT, name, bind]).args(peer);
    command
}

/// Waits until the node has had a view of this many members.
pub(crate) fn sees(node: &Process, members: usize) {
    let line = format!("{members} members");
    node.until(&line, |said| said.lines.iter().any(|said| *said == line).then_some(()));
}

/// Runs the node for ever, if this process was started by [`command`].
pub(crate) fn run_if_asked() {
    let mut arguments = env::args().skip(1);
    if arguments.next().as_deref() != Some(ARGUMENT) {
        return;
    }
    let builder = Node::builder(&arguments.next().unwrap()).bind(&arguments.next().unwrap());
    let node = match arguments.next() {
        Some(peer) => builder.peer(&peer),
        None => builder.discover(),
    };
    let node = node.start().unwrap();
    node.join("lobby", Order::Causal).unwrap();
    loop {
        match node.next_event().unwrap() {
            Event::Joined { view, .. } | Event::View { view, .. } => {
                println!("{} members", view.members.len())
            }
            Event::Private { from, payload, .. } => println!("{from}: {}", String::from_utf8_lossy(&payload)),
            _ => {}
        }
    }
}
