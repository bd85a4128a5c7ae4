//! A bot for the people in the local network: `cargo run --example bot -- bot.key`. In `decury`, type `!j lobby`, and then
//! `ping` or `!p bot ping`.

use decury::{GroupEvent, Node, Order, chat};

fn main() -> Result<(), decury::Error> {
    // People's programs remember the bot's key, and warn them if it changes. So it lives in a file.
    let key_file = std::env::args().nth(1).unwrap_or_else(|| "bot.key".to_owned());
    let lobby = Node::builder("bot").key_file(key_file).discover().start()?.open("lobby", Order::Causal)?;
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
            GroupEvent::Request(request) => _ = lobby.decline(&request, "this bot only talks").wait(),
            _ => {}
        }
    }
}
