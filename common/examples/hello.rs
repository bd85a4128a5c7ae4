//! Joins a group, says hello, and prints what arrives: `cargo run --example hello -- ann 0.0.0.0:7401`.
//!
//! On another machine: `cargo run --example hello -- bob 0.0.0.0:7401 192.0.2.2:7401`.

use decury::{GroupEvent, Node, Order};

fn main() -> Result<(), decury::Error> {
    let mut words = std::env::args().skip(1);
    let name = words.next().unwrap_or_else(|| "ann".to_owned());
    let mut node = Node::builder(&name).bind(&words.next().unwrap_or_else(|| "0.0.0.0:0".to_owned()));
    for peer in words {
        node = node.peer(&peer);
    }

    let lobby = node.start()?.open("lobby", Order::Total)?;
    lobby.send("hello").wait()?; // queued until the group is joined
    loop {
        if let GroupEvent::Message(message) | GroupEvent::History(message) = lobby.next().wait()? {
            println!("{}: {}", message.from, message.text());
        }
    }
}
