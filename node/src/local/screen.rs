//! The full screen of a client's terminal.

use std::time::{Duration, Instant};

use decury::io::SystemClock;
use decury_model::{Command, SessionEvent};
use decury_terminal::line_editor::line_history::LineHistory;
use decury_terminal::tui::App;
use decury_terminal::tui::attached::{AttachedScreen, Effect};
use decury_terminal::tui::threads::{FRAME, TICK, unix_micros};

use super::connection::{Arrival, Connection, Stop};
use super::frames::{Exit, Input, Reply};

pub(super) fn run(
    connection: &mut Connection<'_>,
    size: (u16, u16),
    colours: bool,
    note: Option<String>,
    joins: Vec<Command>,
) -> Result<Exit, Stop> {
    let surroundings = &connection.surroundings;
    let mut settings = surroundings.screen.clone();
    settings.lines.colours = colours;
    settings.directory.clone_from(&connection.directory);
    let (mut recall, typed) =
        surroundings.recall.clone().map_or_else(LineHistory::nowhere, LineHistory::open);
    let mut screen = AttachedScreen::new(App::new(settings, surroundings.usual_chat(), typed), size);
    screen.catch_up(&surroundings.model, &surroundings.join_links);
    screen.begin(unix_micros(), joins, note);

    let clock = SystemClock::start();
    let mut drawn = Instant::now();
    let mut draw_at = drawn;
    loop {
        let keys_due = screen.keyboard.poll_timeout().map(|due| Instant::now() + due.since(clock.now()));
        let pause = match connection.next(Some(keys_due.map_or(draw_at, |due| due.min(draw_at)))) {
            Ok(Arrival::Deadline) => None,
            Ok(Arrival::Input(Input::Keys(bytes))) => {
                screen.keyboard.handle_bytes(clock.now(), &bytes);
                Some(Duration::ZERO)
            }
            Ok(Arrival::Input(Input::Size(columns, rows))) => {
                screen.handle_size((columns, rows));
                Some(Duration::ZERO)
            }
            Ok(Arrival::Input(Input::Line(..) | Input::End)) => return Err(Stop::ClientGone),
            Ok(Arrival::Update(update)) => {
                screen.handle_update(*update);
                Some(FRAME)
            }
            Ok(Arrival::Event(at, event)) => {
                screen.handle_event(at, &event);
                if matches!(*event, SessionEvent::Bye { .. }) {
                    return Ok(leave(&mut screen, &mut recall, connection, "has stopped"));
                }
                Some(FRAME)
            }
            Ok(Arrival::Gap | Arrival::Page(_)) => {
                screen.catch_up(&connection.surroundings.model, &connection.surroundings.join_links);
                Some(FRAME)
            }
            Err(Stop::NodeEnded) => return Ok(leave(&mut screen, &mut recall, connection, "has stopped")),
            Err(stop) => {
                leave(&mut screen, &mut recall, connection, "");
                return Err(stop);
            }
        };
        if let Some(pause) = pause {
            draw_at = draw_at.min(drawn + pause);
            continue;
        }
        screen.keyboard.handle_timeout(clock.now());
        for effect in screen.draw(unix_micros())? {
            match effect {
                Effect::Line(line) => connection.submit(line.re.unwrap_or_default(), line.command),
                Effect::Timeline(request) => connection.subscribe(request),
                Effect::Typed(line) => recall.add(&line),
                Effect::Write(bytes) => connection.print(&bytes)?,
                Effect::Suspend => connection.reply(&Reply::Suspend)?,
                Effect::Leave => {
                    let state = "is still running; decury opens it again, and decury stop ends it";
                    return Ok(leave(&mut screen, &mut recall, connection, state));
                }
            }
        }
        drawn = Instant::now();
        draw_at = drawn + TICK;
    }
}

/// Saves the drafts, and says what has become of the node.
fn leave(
    screen: &mut AttachedScreen,
    recall: &mut LineHistory,
    connection: &Connection<'_>,
    state: &str,
) -> Exit {
    let (drafts, mut words) = screen.end();
    for draft in drafts {
        recall.add(&draft);
    }
    words.push(format!("{} {state}", connection.surroundings.user()));
    Exit::saying(0, words.join("\n"))
}
