//! A bot for the people in the local network: `cargo run --example bot -- bot.key`. In `decury`, type `!j lobby`, and then
//! `ping` or `!p bot ping`.

use std::fs::{self, File};
use std::io::Write;

use decury::{GroupEvent, Node, Order, UserSecret, chat};

fn main() -> Result<(), Box<dyn std::error::Error>> {
    // People's programs remember the bot's key, and warn them if it changes. So it lives in a file.
    let path = std::env::args().nth(1).ok_or("usage: bot KEY_FILE")?;
    if let Ok(mut new) = File::create_new(&path) {
        new.write_all(&decury::random_bytes()?)?;
    }
    let user = UserSecret::from_bytes(fs::read(path)?.as_slice().try_into()?);

    let lobby = Node::builder("bot").user(user).discover().start()?.open("lobby", Order::Causal)?;
    loop {
        match lobby.next().wait()? {
            GroupEvent::Message(message)
                if chat::read(&message.payload).is_some_and(|line| line.text() == "ping") =>
            {
                lobby.send(chat::reply(message.id, format!("pong, {}", message.from))).wait()?;
            }
            // An error here must not end the bot: the person may have left since.
            GroupEvent::Direct(direct) if direct.text() == "ping" => {
                _ = lobby.send_to(direct.from, "pong").wait()
            }
            _ => {}
        }
    }
}
