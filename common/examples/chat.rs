//! A chat in the local network: `cargo run --example chat -- ann`.
//!
//! Every line from the keyboard goes to the group `lobby`. Nodes in the same network find each other. Across networks,
//! the address of one other node follows the name. The end of the input leaves the group.

use std::io::BufRead;
use std::thread;

use decury::{Event, Node, Order};

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let mut words = std::env::args().skip(1);
    let name = words.next().ok_or("usage: chat NAME [ADDRESS...]")?;
    let peers: Vec<String> = words.collect();
    let builder = Node::builder(&name);
    let node = match peers.is_empty() {
        true => builder.discover().start()?,
        false => peers.iter().fold(builder, |builder, peer| builder.peer(peer)).start()?,
    };
    println!("you are {name}, at {}", node.address());
    let lobby = node.join("lobby", Order::Causal)?;

    // A clone of the node reads events on its own thread, while this one reads the keyboard.
    let events = node.clone().into_channel(100)?;
    let printer = thread::spawn(move || {
        for event in events {
            match event {
                Event::Joined { view, .. } | Event::View { view, .. } => {
                    let names: Vec<&str> = view.members.iter().map(|member| member.name.as_str()).collect();
                    println!("here now: {}", names.join(", "));
                }
                Event::Message(message) => println!("{}: {}", message.from, message.text()),
                Event::Left { .. } => return,
                _ => {}
            }
        }
    });
    for line in std::io::stdin().lock().lines() {
        let line = line?;
        if !line.is_empty() {
            node.send(lobby, line)?;
        }
    }
    node.leave(lobby)?;
    printer.join().map_err(|_| "the printer has panicked")?;
    node.close();
    Ok(())
}
