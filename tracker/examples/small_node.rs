//! A whole node in one file: `small_node NAME [TRACKER]`. It talks with other small nodes, and with `node`.
//!
//! ```sh
//! cargo run -p decury-tracker --no-default-features --features meeting --example small_node -- kim
//! ```
//!
//! This is how a line that Ann types reaches Bob:
//!
//! 1. At the start, [`Meeting`] signs in at the tracker, over TCP. Its thread lists every group there that the node opens.
//! 2. `!j lobby` opens a [`Group`], in the order that the tracker lists. The tracker names its members, and they agree on a new *view* that includes Ann.
//! 3. [`Chat::say`] queues her line with [`Group::send`]. The library sends each member a copy over UDP, and repeats it until
//!    they acknowledge it. The tracker never sees it.
//! 4. Bob's library holds the message back until its turn has come: in `causal` order by vector clocks, and in `total`
//!    order by the priority that all members agree on (ISIS).
//! 5. It then comes out of [`Group::next`], and [`Chat::show`] prints it. Ann gets her own line in the same way.
//!
//! `!p` reaches anyone who shares a group with this node, through [`Group::send_to`].
//! Nothing is stored on disk. A newcomer gets the recent lines from the other members' memory. Each start makes a new key, so
//! after a restart `node` asks whether this is the same person, or reports two of one name. `NodeBuilder::user` takes a saved key.

use std::collections::BTreeMap;
use std::error::Error;
use std::io::{self, BufRead};
use std::process::ExitCode;
use std::sync::mpsc::{SyncSender, sync_channel};
use std::thread;
use std::time::Duration;

use decury::{Group, GroupError, GroupEvent, GroupName, Message, Node, Order, UserName, chat};
use decury_tracker::meeting::{Meeting, MeetingError};

const USAGE: &str = "usage: small_node NAME [TRACKER]";
const COMMANDS: &str = "!g, !j GROUP [ORDER], !w GROUP, !p NAME TEXT, !lm, !e [GROUP] and !q";
const NO_GROUP: &str = "you are talking to no group; join one with !j GROUP, or choose one with !w GROUP";
/// A time limit on each wait lets this program look at the tracker while nothing else happens.
const LOOK_EVERY: Duration = Duration::from_millis(200);

type Outcome<T = ()> = Result<T, Box<dyn Error>>;

/// An input of the main thread. The keyboard and each group have a thread that passes it on.
enum Input {
    Line(String),
    /// The keyboard has no more lines.
    End,
    Event(GroupName, GroupEvent),
    /// A group has no more events, for this reason.
    Closed(GroupName, GroupError),
}

fn main() -> ExitCode {
    let arguments = Vec::from_iter(std::env::args_os().skip(1).map(|it| it.to_string_lossy().into_owned()));
    let outcome = match &arguments[..] {
        [option, ..] if option.starts_with('-') => Err(USAGE.into()),
        [name] => run(name, "127.0.0.1:7400"),
        [name, tracker] => run(name, tracker),
        _ => Err(USAGE.into()),
    };
    let Err(error) = outcome else { return ExitCode::SUCCESS };
    eprintln!("{error}");
    ExitCode::FAILURE
}

fn run(name: &str, tracker: &str) -> Outcome {
    let node = Node::builder(name).start()?;
    let meeting = Meeting::start(&node, tracker)?;
    // The first answer shows whether the tracker takes this name.
    if let Some(refusal) = meeting.groups().err().and(meeting.refusal()) {
        return Err(refusal.into());
    }
    let (sender, inputs) = sync_channel(64);
    read_keyboard(sender.clone());
    let mut chat =
        Chat { node, meeting, groups: BTreeMap::new(), current: None, has_lost_lines: false, sender };
    println!("you are {name}; the commands are {COMMANDS}");

    let mut has_trouble = false;
    while chat.meeting.refusal().is_none() {
        has_trouble = watch_tracker(&chat.meeting, has_trouble)?;
        let outcome = match inputs.recv_timeout(LOOK_EVERY) {
            Ok(Input::Line(line)) if matches!(line.trim(), "!q" | "/q") => break,
            Ok(Input::End) => break,
            Ok(Input::Line(line)) => chat.obey(line.trim_end_matches('\r')),
            Ok(Input::Event(group, event)) => chat.show(group, event),
            Ok(Input::Closed(group, reason)) => chat.close(group, reason),
            Err(_) => Ok(()),
        };
        if let Err(error) = outcome {
            println!("{error}");
        }
    }

    for name in Vec::from_iter(chat.groups.keys().copied()) {
        chat.leave(name)?;
    }
    chat.node.close();
    match chat.meeting.refusal() {
        Some(refusal) => Err(refusal.into()),
        None if chat.has_lost_lines => Err("some of your lines may have reached no one".into()),
        None => Ok(()),
    }
}

/// Says so if trouble with the tracker has begun or ended. Returns whether there is any.
fn watch_tracker(meeting: &Meeting, had_trouble: bool) -> Outcome<bool> {
    match meeting.status() {
        Ok(address) if had_trouble => println!("the tracker at {address} answers now"),
        Err(trouble @ MeetingError::Trouble(_)) if !had_trouble => println!("{trouble}"),
        Err(stopped @ MeetingError::Stopped(_)) => return Err(stopped.into()),
        _ => return Ok(had_trouble),
    }
    Ok(!had_trouble)
}

fn read_keyboard(sender: SyncSender<Input>) {
    thread::spawn(move || {
        for line in io::stdin().lock().split(b'\n').map_while(Result::ok) {
            _ = sender.send(Input::Line(String::from_utf8_lossy(&line).into_owned()));
        }
        _ = sender.send(Input::End);
    });
}

struct Chat {
    node: Node,
    meeting: Meeting,
    groups: BTreeMap<GroupName, Group>,
    /// The group that plain lines go to.
    current: Option<GroupName>,
    /// The exit code tells a script so.
    has_lost_lines: bool,
    sender: SyncSender<Input>,
}

impl Chat {
    /// Handles a typed line. As in `node`, a command begins with `!` or `/`, and two of them begin a text with one.
    fn obey(&mut self, line: &str) -> Outcome {
        let trimmed = line.trim();
        let text = match trimmed.strip_prefix(['!', '/']) {
            _ if trimmed.is_empty() => return Ok(()),
            Some(command) if !command.starts_with(&trimmed[..1]) => return self.command(command),
            // A text keeps its indentation.
            _ => line.strip_prefix(['!', '/']).unwrap_or(line),
        };
        self.say(text).inspect_err(|_| self.has_lost_lines = true)
    }

    /// A new command needs an arm here, and a place in [`COMMANDS`].
    fn command(&mut self, line: &str) -> Outcome {
        // The next lines are meant for another group, also if this one fails.
        if line.trim_start().starts_with(['j', 'J', 'w', 'W']) {
            self.current = None;
        }
        match Vec::from_iter(line.split_whitespace())[..] {
            ["g"] => self.list_groups(),
            ["j", group] => self.join(parse_group(group)?, None),
            ["j", group, order] => self.join(parse_group(group)?, Some(order.parse()?)),
            ["w", group] => self.switch(parse_group(group)?),
            ["p", name, _, ..] => {
                let text = skip_word(skip_word(line.trim_start()).trim_start());
                self.whisper(name, text).inspect_err(|_| self.has_lost_lines = true)
            }
            ["lm"] => self.list_members(),
            ["e"] => self.leave(self.current.ok_or(NO_GROUP)?),
            ["e", group] => self.leave(parse_group(group)?),
            _ => Err(format!("not sent; the commands are {COMMANDS}. !! and // begin a text").into()),
        }
    }

    fn list_groups(&self) -> Outcome {
        let groups = self.meeting.groups()?;
        if groups.is_empty() {
            println!("there are no groups yet; !j GROUP founds one");
        }
        for group in groups {
            println!("#{} ({}): {} of 10 members", group.name, group.order, group.members);
        }
        Ok(())
    }

    /// Joins a group, or founds it if no one is there.
    fn join(&mut self, name: GroupName, wanted: Option<Order>) -> Outcome {
        if self.groups.contains_key(&name) {
            return self.switch(name);
        }
        // With another order, it would be another group.
        let listed = self.meeting.groups()?.into_iter().find(|group| group.name == name);
        let order = listed.map(|group| group.order).or(wanted).unwrap_or(Order::Causal);
        if wanted.is_some_and(|wanted| wanted != order) {
            println!("#{name} exists already, and keeps its {order} order");
        }
        let group = self.node.open(name.as_str(), order)?;
        // No line may leave before it is known that the group has room.
        while group.view().is_none() || self.meeting.is_full(name) {
            let event = group.next().within(LOOK_EVERY);
            if self.meeting.is_full(name) {
                group.shutdown().wait()?;
                return Err(
                    format!("#{name} is full (limit: ten members); try again when one has left").into()
                );
            }
            match event {
                Ok(event) => self.show(name, event)?,
                Err(GroupError::TimedOut(_)) => {}
                Err(refusal) => return Err(refusal.into()),
            }
        }
        // The library would go on alone, and merge later. But a script may have ended by then.
        if listed.is_some_and(|it| it.members > 0) && group.view().is_some_and(|it| it.members.len() == 1) {
            group.shutdown().wait()?;
            return Err(format!("no answer from the members of #{name}; group not joined").into());
        }
        self.groups.insert(name, group.clone());
        let sender = self.sender.clone();
        thread::spawn(move || {
            let reason = loop {
                match group.next().wait() {
                    Ok(event) => _ = sender.send(Input::Event(name, event)),
                    Err(reason) => break reason,
                }
            };
            _ = sender.send(Input::Closed(name, reason));
        });
        self.switch(name)
    }

    fn switch(&mut self, name: GroupName) -> Outcome {
        self.group(name)?;
        self.current = Some(name);
        println!("you are talking to #{name}");
        Ok(())
    }

    /// Sends a line to all members, in the format that `node` reads.
    fn say(&self, text: &str) -> Outcome {
        let group = self.group(self.current.ok_or(NO_GROUP)?)?;
        group.send(chat::text(text)).wait()?;
        // This ends when each member has the line, or is out of the view.
        group.flush().wait()?;
        let has_readers = group.view().is_some_and(|view| view.members.len() > 1);
        if has_readers {
            Ok(())
        } else {
            Err(format!("no one else is in #{} to get your line", group.name()).into())
        }
    }

    /// Sends a line to one member of any group.
    fn whisper(&self, to: &str, text: &str) -> Outcome {
        let to: UserName = to.trim_start_matches('@').parse()?;
        let is_there = |group: &&Group| group.view().is_some_and(|view| view.names().any(|name| name == to));
        let group = self.groups.values().find(is_there).ok_or(format!("{to} is in none of your groups"))?;
        group.send_to(to, text).wait()?;
        println!("sent to {to}");
        Ok(())
    }

    fn list_members(&self) -> Outcome {
        let name = self.current.ok_or(NO_GROUP)?;
        let view = self.group(name)?.view().ok_or(NO_GROUP)?;
        println!("#{name} ({}): {}", view.order, listed(view.names()));
        Ok(())
    }

    /// Leaves a group, once the others hold all that was sent to it.
    fn leave(&mut self, name: GroupName) -> Outcome {
        let given_up = self.group(name)?.shutdown().wait()?;
        self.forget(name);
        println!("you have left #{name}");
        if !given_up.is_empty() {
            self.has_lost_lines = true;
            println!("some of your lines may not have reached #{name}");
        }
        Ok(())
    }

    /// Handles the end of a group's events.
    fn close(&mut self, name: GroupName, reason: GroupError) -> Outcome {
        // After `!e`, the name may already belong to a new stay in the group.
        if matches!(reason, GroupError::Left(_)) {
            return Ok(());
        }
        self.forget(name);
        Err(reason.into())
    }

    fn forget(&mut self, name: GroupName) {
        self.groups.remove(&name);
        if self.current == Some(name) {
            self.current = None;
        }
    }

    fn group(&self, name: GroupName) -> Outcome<&Group> {
        Ok(self.groups.get(&name).ok_or(format!("you are not in #{name}; !j {name} joins it"))?)
    }

    /// Prints an event of a group.
    fn show(&mut self, name: GroupName, event: GroupEvent) -> Outcome {
        match event {
            GroupEvent::Message(message) => print_line(name, "", &message),
            GroupEvent::History(message) => print_line(name, " (earlier)", &message),
            GroupEvent::Direct(direct) => {
                println!("[private] {}: {}", direct.from, printable(&direct.text()))
            }
            GroupEvent::View(view) => println!("#{name} now has {}", listed(view.names())),
            GroupEvent::HistoryGap => println!("#{name} has earlier lines that you did not get"),
            GroupEvent::Undelivered { to, .. } => {
                self.has_lost_lines = true;
                return Err(format!("{to} may have missed your last private lines").into());
            }
            GroupEvent::OrderConflict(order) => {
                println!("there is another #{name}, in {order} order; its members don't see your lines")
            }
            _ => {}
        }
        Ok(())
    }
}

fn print_line(group: GroupName, remark: &str, message: &Message) {
    // `node` also sends files and reactions, which are no text.
    if let Some(line) = chat::read(&message.payload) {
        println!("#{group} {}{remark}: {}", message.from, printable(&line.text()));
    }
}

fn parse_group(word: &str) -> Outcome<GroupName> {
    Ok(word.trim_start_matches('#').parse()?)
}

/// Returns what follows the first word and one space.
fn skip_word(text: &str) -> &str {
    text.split_once(char::is_whitespace).map_or("", |(_, rest)| rest)
}

fn listed(names: impl Iterator<Item = UserName>) -> String {
    Vec::from_iter(names.map(|name| name.to_string())).join(", ")
}

/// Replaces control characters, with which another member could command this terminal, or forge a line. Tabs stay.
fn printable(text: &str) -> String {
    text.replace(|c: char| c.is_control() && c != '\t', " ")
}
