//! The program around the session: sockets, signals, front end, and the main loop.

mod config;
mod data_location;
mod error;
mod exchange;
mod front_end;
mod guest;
pub(crate) mod lesson;
mod local_time;
mod network;
mod own_tracker;
pub mod program;
mod start;

use std::collections::{BTreeSet, VecDeque};
use std::io;
use std::net::{Ipv6Addr, SocketAddr};
use std::path::PathBuf;
use std::time::Duration;

use decury::base::id::{GroupName, UserName};
use decury::base::time::Instant;
use decury::io::Driver;
use decury::machine::{Machine as _, Wakeup};
use decury_cli::platform::signals::{INTERRUPT, Signals};
use decury_cli::platform::terminal;
use decury_tracker::tcp::Streams;

use crate::model::{Change, Command, InputLine, Notice, Program, SessionEvent};
use crate::session::{Ending, Session};
use crate::status::print_status;
use crate::store::Store;
use crate::ui::threads::{InputThread, OutputEnd, OutputThread, Read};
use crate::user_files::UserFiles;
use crate::web::Pages;
use error::RunError;
use front_end::TakenTerminal;
use network::MachineNetwork;
use own_tracker::OwnTracker;
pub(crate) use start::run;

/// Input lines to process in one turn of the loop, so that a flood of input cannot block the network.
const LINES_PER_TURN: usize = 256;
/// Events to show in one turn of the loop.
const EVENTS_PER_TURN: usize = 1_024;
/// Time for the remaining datagrams after the session has ended, and for the output after a second signal.
const FLUSH_WITHIN: Duration = Duration::from_millis(300);
/// Time for a stalled reader of the output to continue after the end of the input, while lines still wait.
const CONTINUE_WITHIN: Duration = Duration::from_millis(2_000);
/// Time for a tracker to appear after the end of the input, while lines wait for one.
const WAIT_FOR_TRACKER: Duration = Duration::from_millis(1_000);
/// Time for the remaining records to reach the store after the session has ended.
const STORE_WITHIN: Duration = Duration::from_millis(400);

fn input_ended() -> String {
    "end of input (use --stay to keep running)".to_owned()
}

fn knows_tracker(event: &SessionEvent) -> bool {
    match event {
        SessionEvent::Ready { tracker, .. } => tracker.is_some(),
        SessionEvent::Notice { notice, .. } => matches!(notice, Notice::TrackerBack { .. }),
        _ => false,
    }
}

struct Runtime {
    program: Program,
    driver: Driver,
    /// The connections to trackers.
    streams: Streams,
    signals: Signals,
    network: MachineNetwork,
    session: Session,
    store: Store,
    /// The files that users offer each other.
    files: UserFiles,
    first: VecDeque<InputLine>,
    /// The input, or `None` once it has ended.
    input: Option<InputThread>,
    output: OutputThread,
    /// The terminal, if a person types at it.
    taken_terminal: Option<TakenTerminal>,
    /// The pages in browsers.
    pages: Pages,
    /// The address of the UDP socket, at which visitors reach this node.
    bound: SocketAddr,
    /// The groups to which visitors have invitations.
    groups: BTreeSet<GroupName>,
    /// The user, and the data directory.
    recall: Option<(UserName, PathBuf)>,
    own_tracker: OwnTracker,
    stay: bool,
    /// Whether the user has asked to end. The next signal then ends the process at once.
    quit: bool,
    /// The cause of the end, unless the user typed a command.
    why: Option<String>,
    /// Whether to list the groups once a tracker answers, for a user who named no group.
    offer_groups: bool,
    /// Whether the output is stalled. Input then waits.
    stalled: bool,
    /// Since when the output is stalled although the program should end.
    stuck_since: Option<Instant>,
    /// Since when lines have waited for a tracker although the program should end.
    waiting_since: Option<Instant>,
}

impl Runtime {
    fn run(mut self) -> Result<(), RunError> {
        let mut flushed_by = None;
        loop {
            let now = self.wait(flushed_by)?;
            if self.handle_signals(now) {
                return self.end(now + FLUSH_WITHIN);
            }
            self.session.handle_shown(self.output.shown());
            if self.output.has_failed() {
                self.quit(now);
            }
            if self.store.has_failed() {
                return Err(RunError::StoreEnded);
            }
            exchange::tell_time(&self.driver, &mut self.session);
            self.driver.receive(&mut self.session);
            self.network.receive(&mut self.driver, &mut self.session);
            self.streams.receive(&mut self.driver, &mut self.session);
            let now = self.driver.now();
            self.exchange_with_store(now);
            self.session.set_own_tracker(self.own_tracker.address());
            self.take_input(now);
            self.take_lines_of_pages(now);
            exchange::exchange_files(&mut self.session, &self.files, now);
            self.watch_reader(now);
            if self.session.is_over() {
                self.pages.close();
            }
            let more = self.send_and_show(now);
            if let Some(show_until) = self.session.show_until() {
                let by = *flushed_by.get_or_insert(now + FLUSH_WITHIN);
                let is_flushed = now >= by || self.streams.is_idle();
                if now >= show_until || (is_flushed && !more) {
                    return self.end(show_until);
                }
            }
        }
    }

    /// Sleeps until there is something to do.
    fn wait(&mut self, flushed_by: Option<Instant>) -> io::Result<Instant> {
        let stuck_until = self.stuck_since.map(|since| since + CONTINUE_WITHIN);
        let waits_until = self.waiting_since.map(|since| since + WAIT_FOR_TRACKER);
        let ends = [flushed_by, self.session.show_until(), stuck_until, waits_until].into_iter().flatten();
        let own = ends
            .filter(|at| *at > self.driver.now())
            .min()
            .map(|at| Wakeup { at, reason: "runtime: stop waiting for the output" });
        let machines =
            Wakeup::earliest(self.session.poll_timeout(), self.streams.poll_timeout(&self.session));
        if self.session.wants_input()
            && (!self.first.is_empty() || self.input.as_ref().is_some_and(|input| !input.may_sleep()))
        {
            self.driver.stay_awake();
        }
        if !self.pages.may_sleep() && self.session.wants_aside() {
            self.driver.stay_awake();
        }
        if !self.store.may_sleep() || !self.files.may_sleep() {
            self.driver.stay_awake();
        }
        let own = Wakeup::earliest(own, Some(self.network.poll_timeout()));
        self.driver.wait(Wakeup::earliest(own, machines))
    }

    /// Handles signals. Returns true on a second one, which ends the process without further waiting.
    fn handle_signals(&mut self, now: Instant) -> bool {
        while let Some(signal) = self.signals.poll() {
            // A user who pressed Ctrl-C knows the cause.
            if !(signal == INTERRUPT && terminal::is_interactive()) {
                self.why.get_or_insert(format!("ended by {signal}"));
            }
            if self.quit {
                return true;
            }
            self.quit(now);
        }
        false
    }

    fn quit(&mut self, now: Instant) {
        self.quit = true;
        self.session.quit(now);
    }

    /// Passes records to the store and processes its answers. Returns whether there were any.
    fn exchange_with_store(&mut self, now: Instant) -> bool {
        self.pass_records(now);
        let mut some = false;
        while let Some(reply) = self.store.poll() {
            self.session.handle_store_reply(now, reply);
            some = true;
        }
        some
    }

    /// Passes records to the store. Returns whether it accepted all of them.
    fn pass_records(&mut self, now: Instant) -> bool {
        let at = self.driver.clock().unix_micros(now);
        exchange::pass_records(&mut self.session, &mut self.store, at)
    }

    fn take_input(&mut self, now: Instant) {
        for _ in 0..LINES_PER_TURN {
            if !self.session.wants_input() || !self.pass_records(now) {
                return;
            }
            let request = match (self.first.pop_front(), &self.input) {
                (Some(request), _) => request,
                (None, None) => return,
                (None, Some(input)) => match input.take(self.session.names()) {
                    Read::Request(request) => request,
                    Read::Nothing => return,
                    Read::End(why) => {
                        self.input = None;
                        if !self.stay {
                            self.why = why.or_else(|| (!terminal::is_interactive()).then(input_ended));
                            self.session.finish(now);
                        } else if let Some(why) = why {
                            print_status(&why);
                        }
                        return;
                    }
                },
            };
            if request.command == Command::Quit {
                self.input = None;
            }
            self.session.submit(now, request);
        }
        self.driver.stay_awake();
    }

    fn take_lines_of_pages(&mut self, now: Instant) {
        for _ in 0..LINES_PER_TURN {
            if !self.session.wants_aside() || !self.pass_records(now) {
                return;
            }
            let Some(line) = self.pages.take() else { return };
            if line.command == Command::Quit {
                self.input = None;
                self.why.get_or_insert("ended from the page".to_owned());
            }
            self.session.submit_aside(now, line);
        }
        self.driver.stay_awake();
    }

    /// Gives up a stalled reader of the output that holds up the last lines before the end.
    ///
    /// These lines are then processed, and the next start shows what the reader has missed.
    fn watch_reader(&mut self, now: Instant) {
        let ends = self.input.as_ref().is_some_and(|input| input.ends_program(self.stay));
        self.stuck_since = (ends && self.stalled).then(|| self.stuck_since.unwrap_or(now));
        if self.stuck_since.is_some_and(|since| now >= since + CONTINUE_WITHIN) {
            self.output.give_up();
        }
        let is_waiting = ends && !self.stalled && self.session.awaits_tracker();
        self.waiting_since = is_waiting.then(|| self.waiting_since.unwrap_or(now));
        if self.waiting_since.is_some_and(|since| now >= since + WAIT_FOR_TRACKER) {
            self.session.stop_waiting();
        }
    }

    /// Sends datagrams and shows events while the output has room. Returns whether any events are left.
    ///
    /// Repeats both, because a shown event may free room or cause new datagrams.
    fn send_and_show(&mut self, now: Instant) -> bool {
        let at = self.driver.clock().unix_micros(now);
        let mut left = EVENTS_PER_TURN;
        loop {
            self.network.transmit(now, &mut self.session);
            self.driver.transmit(&mut self.session);
            self.streams.transmit(&mut self.driver, &mut self.session);
            let before = left;
            while left > 0 {
                if !self.output.has_room() {
                    if !self.session.wants_input() && !std::mem::replace(&mut self.stalled, true) {
                        log::debug!("the output is not being read; pausing the input");
                    }
                    return true;
                }
                self.stalled = false;
                if !self.pass_records(now) {
                    return true;
                }
                let Some(mut event) = self.session.poll_event(now) else {
                    // Records that have just become durable may release events.
                    if self.exchange_with_store(now) {
                        continue;
                    }
                    break;
                };
                self.note(&mut event);
                let own = self.pages.show(at, event);
                self.output.show(at, own);
                left -= 1;
            }
            if left == 0 {
                self.driver.stay_awake();
                return true;
            }
            if left == before {
                return self.session.has_events();
            }
        }
    }

    /// Does what follows from an event outside of the session.
    fn note(&mut self, event: &mut SessionEvent) {
        self.own_tracker.handle_event(event);
        if self.offer_groups && knows_tracker(event) {
            self.offer_groups = false;
            self.first.push_back(InputLine { re: None, command: Command::Groups });
        }
        match event {
            SessionEvent::Bye { why, .. } => *why = self.why.take(),
            SessionEvent::Joined { group, .. } => {
                self.groups.insert(*group);
                self.invite_visitors();
            }
            SessionEvent::Left { group, .. } => _ = self.groups.remove(group),
            SessionEvent::Notice { notice: Notice::AddressLost { .. }, .. } => {
                self.bound = SocketAddr::new(Ipv6Addr::UNSPECIFIED.into(), self.network.port());
                self.invite_visitors();
            }
            SessionEvent::Amended { from, change: Change::Unsend, .. } => {
                self.recall
                    .iter()
                    .filter(|(me, _)| me == from)
                    .for_each(|(_, path)| front_end::forget_typed(path));
            }
            _ => {}
        }
    }

    fn invite_visitors(&mut self) {
        for invitation in self.groups.iter().filter_map(|&group| self.session.invitation(group)) {
            self.pages.invite(guest::local_invitation(invitation, self.bound));
        }
    }

    /// Ends the program once all output is written, and at this time at the latest.
    fn end(mut self, show_until: Instant) -> Result<(), RunError> {
        if let Some(taken_terminal) = &mut self.taken_terminal {
            taken_terminal.clear();
        }
        let refused = match self.session.ended() {
            Some(Ending::Refused(why)) => Some(why.clone()),
            Some(Ending::Asked) | None => None,
        };
        let is_kept = self.recall.is_some();
        let has_more = self.session.has_events();
        let (output, shown) = self.output.close(show_until.since(self.driver.clock().now()));
        self.session.handle_shown(shown);
        let at = self.driver.clock().unix_micros(self.driver.now());
        exchange::pass_records(&mut self.session, &mut self.store, at);
        if !self.store.close(STORE_WITHIN) {
            log::warn!("the disk is slow; the last messages may not be saved");
        }
        match (output, refused) {
            (OutputEnd::Failed(error), _) => return Err(RunError::Output(error)),
            (_, Some(why)) => return Err(RunError::Refused(why)),
            (OutputEnd::Complete, None) if !has_more => {}
            _ if is_kept => return Err(RunError::Unread("; the next start shows the messages")),
            _ => return Err(RunError::Unread("")),
        }
        if let Some(why) = self.why {
            print_status(&format!("{}: {why}", self.program));
        }
        Ok(())
    }
}
