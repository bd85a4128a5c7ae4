//! Asks all members for their uptime at each new view: `cargo run --example ask -- ann 0.0.0.0:7401`.
//!
//! On another machine: `cargo run --example ask -- bob 0.0.0.0:7401 192.0.2.2:7401`.

use std::thread;
use std::time::{Duration, Instant};

use decury::{Group, GroupEvent, Node, Order};

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let arguments = Vec::from_iter(std::env::args().skip(1));
    let [name, address, peers @ ..] = &arguments[..] else {
        return Err("usage: ask NAME ADDRESS [PEER]".into());
    };
    let node = peers.iter().fold(Node::builder(name).bind(address), |node, peer| node.peer(peer));
    let group = node.start()?.open("servers", Order::Fifo)?;
    let started = Instant::now();
    loop {
        match group.next().wait()? {
            GroupEvent::Request(request) if request.text() == "uptime?" => {
                group.answer(&request, format!("{} s", started.elapsed().as_secs())).wait()?;
            }
            GroupEvent::Request(request) => group.decline(&request, "only `uptime?` has an answer").wait()?,
            // This loop must go on answering, because the others ask at the same moment.
            GroupEvent::View(_) => {
                let group = group.clone();
                thread::spawn(move || print_uptimes(&group));
            }
            _ => {}
        }
    }
}

fn print_uptimes(group: &Group) {
    // An error means that the stay in the group is over, which the main loop reports.
    let Ok(answers) = group.ask_all("uptime?", Duration::from_secs(30)).wait() else { return };
    for (member, answer) in answers {
        match answer {
            Some(uptime) => println!("{member} is up for {}", String::from_utf8_lossy(&uptime)),
            None => println!("{member} has not answered"),
        }
    }
}
