//! A bot for the people in the local network: `cargo run --example bot`. In `decury`, type `!j lobby` and `ping`.

use decury::{GroupEvent, Node, Order, chat};

fn main() -> Result<(), decury::Error> {
    let node = Node::builder("bot").discover().start()?;
    let lobby = node.open("lobby", Order::Causal)?;
    loop {
        if let GroupEvent::Message(message) = lobby.next().wait()?
            && chat::read(&message.payload).is_some_and(|line| line.text() == "ping")
        {
            lobby.send(chat::reply(message.id, format!("pong, {}", message.from))).wait()?;
        }
    }
}
