//! What only the user who has started the program has: input and output, signals, trackers and visitors.

use std::collections::VecDeque;
use std::io;
use std::ops::ControlFlow;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use decury::base::id::UserName;
use decury::base::time::Instant;
use decury::identity::UserKey;
use decury::io::random_bytes;
use decury::machine::Wakeup;
use decury_engine::session::{Ending, FileFolders, Session};
use decury_files::private_file;
use decury_model::records::journal_record::StoreTrouble;
use decury_model::{Command, InputLine, KeyNotice, Notice, Program, SessionEvent, UpkeepNotice};
use decury_platform::signals::{INTERRUPT, Signals};
use decury_platform::status::{self, print_status};
use decury_platform::terminal;
use decury_terminal::threads::{InputThread, OutputEnd, OutputThread, Read};
use decury_terminal::tui::threads::FullScreen;
use decury_tracker::tcp::Streams;
use decury_web::{Connector, Pages};

use super::data_location::{DataLocation, Whereabouts};
use super::error::RunError;
use super::front_end::{self, TakenTerminal};
use super::guest;
use super::main_loop::{LINES_PER_TURN, MainLoop, User};
use super::notifier::Notifier;
use super::own_tracker::OwnTracker;
use super::script::ScriptMessages;
use super::upkeep::{Caretaker, Restart};
use crate::cli::remembered::Remembered;
use crate::local::{LocalServer, Wish};

/// Time for a stalled reader of the output to continue after the end of the input, while lines still wait.
const CONTINUE_WITHIN: Duration = Duration::from_millis(2_000);
/// Time for a tracker to appear after the end of the input, while lines wait for one.
const WAIT_FOR_TRACKER: Duration = Duration::from_millis(1_000);
/// Time for the first client of a node that was started for one.
const FIRST_CLIENT_WITHIN: Duration = Duration::from_secs(10);
/// The least time between two looks at the data directory. The loop wakes every two seconds anyway, for the network.
const CHECK_DATA_EVERY: Duration = Duration::from_secs(1);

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

/// Whether the doors may need the members' names anew. A request for a door may have started the server.
fn may_change_members(event: &SessionEvent) -> bool {
    use SessionEvent::{Door, Joined, Named, Notice, View};
    matches!(event, Door { .. } | Joined { .. } | Named { .. } | Notice { .. } | View { .. })
}

pub(super) struct Host {
    pub(super) program: Program,
    /// The user's key, which the sessions of visitors name as their host's.
    pub(super) key: Arc<Mutex<UserKey>>,
    /// The connections to trackers.
    pub(super) streams: Streams,
    pub(super) signals: Signals,
    pub(super) first: VecDeque<Command>,
    /// The input, or `None` once it has ended.
    pub(super) input: Option<InputThread>,
    pub(super) output: OutputThread,
    /// Whether the pipe behind the output is closed.
    pub(super) has_lost_reader: Arc<AtomicBool>,
    /// The terminal, if a person types at it.
    pub(super) taken_terminal: Option<TakenTerminal>,
    /// The pages in browsers.
    pub(super) pages: Pages,
    /// The user's other processes.
    pub(super) local: LocalServer,
    /// Until when a node that was started for a client waits for it, once it is ready.
    pub(super) awaits_client_until: Option<Instant>,
    /// Whether a person sits at the node's own terminal.
    pub(super) has_bell: bool,
    pub(super) notifier: Option<Notifier>,
    pub(super) caretaker: Caretaker,
    /// The settings, and the directory that remembers them.
    pub(super) settings: Option<(Remembered, PathBuf)>,
    /// The user, and the data directory.
    pub(super) recall: Option<(UserName, PathBuf)>,
    pub(super) own_tracker: OwnTracker,
    pub(super) stay: bool,
    /// Whether the user has asked for `--stay`. A node that an icon or a login starts in the background is a person's.
    pub(super) is_service: bool,
    /// Whether the user has asked to end. The next signal then ends the process at once.
    pub(super) quit: bool,
    /// The cause of the end, unless the user typed a command.
    pub(super) why: Option<String>,
    /// Why messages are not being saved, if that is so.
    pub(super) store_trouble: Option<StoreTrouble>,
    /// Whether to list the groups once a tracker answers, for a user who named no group.
    pub(super) offer_groups: bool,
    /// Whether the output is stalled. Input then waits.
    pub(super) stalled: bool,
    /// Since when the output is stalled although the program should end.
    pub(super) stuck_since: Option<Instant>,
    /// Since when lines have waited for a tracker although the program should end.
    pub(super) waiting_since: Option<Instant>,
    /// How many messages the session had dropped when the input ended. The end is to blame for all further ones.
    pub(super) dropped_before_end: Option<u64>,
    pub(super) script: ScriptMessages,
    /// Why the rest of a script cannot be read, if that has ended the run.
    pub(super) input_failure: Option<String>,
    /// The folders of files and the size of the cache, until the session has that.
    pub(super) unopened_cache: Option<(FileFolders, u64)>,
    pub(super) data_checked_at: Instant,
    /// It is the last field, so that the directory stays locked until all else has ended.
    pub(super) data: DataLocation,
}

impl User for Host {
    fn pages(&self) -> Option<&Connector> {
        self.pages.connector()
    }

    fn full_screen(&self) -> Option<&FullScreen> {
        match &self.taken_terminal {
            Some(TakenTerminal::Full(screen)) => Some(screen),
            _ => None,
        }
    }

    fn local_server(&self) -> Option<&LocalServer> {
        Some(&self.local)
    }

    fn poll_timeout(&self, node: &mut MainLoop) -> Option<Wakeup> {
        if self.local.has_lines() && node.session.wants_aside() {
            node.driver.stay_awake();
        }
        if node.session.wants_input()
            && (!self.first.is_empty() || self.input.as_ref().is_some_and(|input| !input.may_sleep()))
        {
            node.driver.stay_awake();
        }
        let stuck_until = self.stuck_since.map(|since| since + CONTINUE_WITHIN);
        let waits_until = self.waiting_since.map(|since| since + WAIT_FOR_TRACKER);
        let unneeded_at = if self.local.is_unneeded() { self.awaits_client_until } else { None };
        Wakeup::earliest(
            node.next_of([stuck_until, waits_until, unneeded_at]),
            self.streams.poll_timeout(&node.session),
        )
    }

    fn receive(&mut self, node: &mut MainLoop, now: Instant) -> ControlFlow<()> {
        self.handle_signals(node, now)?;
        node.session.handle_shown(self.output.shown());
        if self.output.has_failed() || self.has_lost_reader.load(Ordering::Relaxed) {
            self.quit(node, now);
        }
        self.streams.receive(&mut node.driver, &mut node.session);
        node.session.set_own_tracker(self.own_tracker.address());
        let now = node.driver.now();
        self.take_input(node, now);
        let answer = self.caretaker.poll();
        self.report(answer);
        self.check_data(node, now);
        self.serve_clients(node, now);
        self.watch_reader(node, now);
        ControlFlow::Continue(())
    }

    fn can_alert(&self) -> bool {
        self.notifier.is_some() || self.has_bell || self.local.has_clients()
    }

    fn notify_desktop(&self, title: &str, body: &str) {
        if let Some(notifier) = &self.notifier {
            notifier.show(title, body);
        }
    }

    fn quits_in_page(&mut self) {
        self.input = None;
        self.why.get_or_insert("ended from the page".to_owned());
    }

    fn transmit(&mut self, node: &mut MainLoop, now: Instant) {
        self.pages.follow(node.session.stays());
        if node.session.is_over() {
            self.pages.close();
            self.local.close();
        }
        node.network.transmit(now, &mut node.session);
        if let Some(why) = node.network.poll_denial() {
            self.notify_desktop("Decury cannot find the people in your network", &why);
        }
        self.streams.transmit(&mut node.driver, &mut node.session);
    }

    fn is_flushed(&self) -> bool {
        self.streams.is_idle()
    }

    fn has_room(&mut self, session: &Session) -> bool {
        if self.output.has_room() {
            self.stalled = false;
            return true;
        }
        if !session.wants_input() && !std::mem::replace(&mut self.stalled, true) {
            log::debug!("the output is not being read; pausing the input");
        }
        false
    }

    fn show(&mut self, node: &mut MainLoop, at: u64, mut event: SessionEvent) {
        self.pages.follow(node.session.stays());
        self.note(node, &mut event);
        let may_rename = may_change_members(&event);
        // The page's server answers a request to itself, and needs the number of the line for that.
        let own = match event {
            SessionEvent::Upkeep { re, task } => {
                let answer = self.caretaker.begin(re, task);
                self.report(answer);
                None
            }
            SessionEvent::Door { .. } => {
                self.pages.show(at, event).and_then(|event| self.local.show(at, event))
            }
            event => self.local.show(at, event).and_then(|event| self.pages.show(at, event)),
        };
        self.output.show(at, own);
        if may_rename && let Some(pages) = self.pages.connector() {
            pages.set_members(node.session.member_names());
        }
    }
}

impl Host {
    /// Handles signals. A second one ends the process without further waiting.
    fn handle_signals(&mut self, node: &mut MainLoop, now: Instant) -> ControlFlow<()> {
        while let Some(signal) = self.signals.poll() {
            // A user who pressed Ctrl-C knows the cause.
            if !(signal == INTERRUPT && terminal::is_interactive()) {
                self.why.get_or_insert(format!("ended by {signal}"));
            }
            if self.quit {
                return ControlFlow::Break(());
            }
            self.quit(node, now);
        }
        ControlFlow::Continue(())
    }

    /// Gives an event its place among those of the session.
    fn report(&mut self, event: Option<SessionEvent>) {
        self.first.extend(event.map(|event| Command::Report(Box::new(event))));
    }

    fn quit(&mut self, node: &mut MainLoop, now: Instant) {
        self.quit = true;
        node.session.quit(now);
    }

    fn take_input(&mut self, node: &mut MainLoop, now: Instant) {
        for _ in 0..LINES_PER_TURN {
            if !node.session.wants_input() || !node.pass_tasks(now) {
                return;
            }
            let request = match (self.first.pop_front(), &self.input) {
                (Some(command), _) => InputLine { re: None, command },
                (None, None) => return,
                (None, Some(input)) => match input.take(node.session.names()) {
                    Read::Request(request) => request,
                    Read::Message(request) => {
                        self.script.expect(request.re);
                        request
                    }
                    Read::Nothing => return,
                    Read::End(why) => {
                        self.input = None;
                        if !self.stay {
                            if terminal::is_interactive() {
                                self.why = why;
                            } else if why.is_some() {
                                self.input_failure = why;
                            } else {
                                self.why = Some(input_ended());
                            }
                            self.note_end_of_input(&node.session);
                            node.session.finish(now);
                            return;
                        }
                        if self.is_service {
                            node.session.set_unattended();
                        }
                        if let Some(why) = why {
                            print_status(&why);
                        }
                        return;
                    }
                },
            };
            if request.command == Command::Quit {
                self.input = None;
                self.note_end_of_input(&node.session);
            }
            node.session.submit(now, request);
        }
        node.driver.stay_awake();
    }

    fn note_end_of_input(&mut self, session: &Session) {
        self.dropped_before_end.get_or_insert(session.dropped_messages());
    }

    /// Gives the session its file cache, unless it has that already.
    fn open_cache(&mut self, session: &mut Session, now: Instant) {
        if let Some(cache) = self.unopened_cache.take() {
            session.set_file_folders(now, with_cache(cache));
        }
    }

    /// Stays within reach of the user's commands. Without its data directory, no command could find or stop the node.
    fn check_data(&mut self, node: &mut MainLoop, now: Instant) {
        if now < self.data_checked_at + CHECK_DATA_EVERY {
            return;
        }
        self.data_checked_at = now;
        match self.data.check() {
            Whereabouts::At(directory) => self.local.keep_socket(directory),
            Whereabouts::Deleted if self.stay && !self.quit => {
                self.why.get_or_insert("ended, because its data directory was deleted".to_owned());
                self.quit(node, now);
            }
            Whereabouts::Deleted | Whereabouts::Elsewhere => {}
        }
    }

    /// Takes what the clients of the local socket ask for.
    fn serve_clients(&mut self, node: &mut MainLoop, now: Instant) {
        let was_closed = self.local.is_closed();
        self.local.surroundings.notify_failure = self.notifier.as_ref().and_then(Notifier::failure);
        while let Some(wish) = self.local.poll_wish() {
            match wish {
                Wish::Timeline(screen, request) => node.session.handle_request(now, screen, request),
                Wish::Page(client) => {
                    let url = self.pages.own_url().map_err(|error| format!("cannot serve the page: {error}"));
                    self.local.show_page(client, url);
                    // A browser keeps its drafts by address.
                    if let Some(((settings, directory), (address, _))) =
                        self.settings.as_mut().zip(self.pages.own_place())
                    {
                        settings.web_port = Some(address.port());
                        settings.save(directory);
                    }
                }
                Wish::Stay(desktop) => {
                    self.open_cache(&mut node.session, now);
                    if let Some(notifier) = &mut self.notifier
                        && desktop.is_some()
                    {
                        notifier.session = desktop;
                    }
                }
                Wish::Stop => {
                    self.why.get_or_insert("ended by decury stop".to_owned());
                    self.local.close();
                    self.quit(node, now);
                }
            }
        }
        for _ in 0..LINES_PER_TURN {
            let has_room = node.session.wants_aside() && node.pass_tasks(now);
            let Some(line) = has_room.then(|| self.local.take_line()).flatten() else { break };
            node.session.submit_aside(now, line);
        }
        if self.local.is_unneeded() && self.awaits_client_until.is_some_and(|until| now >= until) {
            self.local.close();
        }
        if self.local.is_closed() && !was_closed && !self.quit {
            node.session.finish(now);
        }
    }

    /// Gives up a stalled reader of the output that holds up the last lines before the end.
    ///
    /// These lines are then processed, and the next start shows what the reader has missed.
    fn watch_reader(&mut self, node: &mut MainLoop, now: Instant) {
        let ends = self.input.as_ref().is_some_and(|input| input.ends_program(self.stay));
        // The script can no longer react to what becomes of its last lines.
        if ends {
            self.note_end_of_input(&node.session);
        }
        self.stuck_since = (ends && self.stalled).then(|| self.stuck_since.unwrap_or(now));
        if self.stuck_since.is_some_and(|since| now >= since + CONTINUE_WITHIN) {
            self.output.give_up();
        }
        let is_waiting = ends && !self.stalled && node.session.awaits_tracker();
        self.waiting_since = is_waiting.then(|| self.waiting_since.unwrap_or(now));
        if self.waiting_since.is_some_and(|since| now >= since + WAIT_FOR_TRACKER) {
            node.session.stop_waiting();
        }
    }

    /// Replaces the secrets of the page, which a thief of the former key may have too.
    fn replace_secrets(&mut self, re: Option<u64>) -> io::Result<()> {
        let secret = random_bytes().map_err(io::Error::other)?;
        self.pages.replace_secrets(re, secret)?;
        if self.pages.own_place().is_some() {
            print_status(&format!("your page has a new address: {}", self.pages.own_url()?));
        }
        Ok(())
    }

    /// Does what follows from an event outside of the session.
    fn note(&mut self, node: &mut MainLoop, event: &mut SessionEvent) {
        self.own_tracker.handle_event(event);
        self.script.handle_event(event);
        if self.offer_groups && knows_tracker(event) {
            self.offer_groups = false;
            self.first.push_back(Command::Groups);
        }
        match event {
            SessionEvent::Ready { .. } => {
                self.awaits_client_until = Some(node.driver.now() + FIRST_CLIENT_WITHIN);
                status::end_start();
            }
            SessionEvent::Notice { notice: Notice::Key(KeyNotice::KeyReplaced(key)), re } => {
                *self.key.lock().unwrap_or_else(PoisonError::into_inner) = *key;
                if let Err(error) = self.replace_secrets(*re) {
                    print_status(&format!("cannot replace the secrets of the page: {error}"));
                }
            }
            SessionEvent::Notice {
                notice: Notice::Upkeep(UpkeepNotice::Restoring | UpkeepNotice::Paired),
                ..
            } => {
                self.quit(node, node.driver.now());
            }
            SessionEvent::Notice { notice: Notice::StoreTrouble { trouble }, .. } => {
                self.store_trouble = Some(*trouble);
            }
            SessionEvent::Notice { notice: Notice::StoreBack { .. }, .. } => self.store_trouble = None,
            SessionEvent::Bye { why, .. } => {
                let loss = self
                    .store_trouble
                    .map(|trouble| format!("the latest messages are not saved, because {trouble}"));
                *why =
                    self.why.take().into_iter().chain(loss).reduce(|cause, loss| format!("{cause}; {loss}"));
            }
            SessionEvent::Joined { .. } | SessionEvent::Notice { notice: Notice::AddressLost { .. }, .. } => {
                for group in node.session.endpoint().groups() {
                    if let Some((invitation, conversation)) =
                        node.session.invitation(group).zip(node.session.conversation(group))
                    {
                        self.pages
                            .invite(guest::local_invitation(invitation, node.network.bound), conversation);
                    }
                }
            }
            SessionEvent::Notice { notice: Notice::Alerts { of, chat }, .. } => {
                if let Some((settings, directory)) = &mut self.settings {
                    settings.notify.set(*chat, *of);
                    settings.save(directory);
                }
            }
            _ => {}
        }
        if let Some((me, path)) = &self.recall
            && event.dropped().is_some_and(|texts| texts.may_be_typed_by(*me))
        {
            front_end::forget_typed(path);
        }
    }

    /// Runs the loop, and ends the program once all output is written or the time for that is over.
    pub(super) fn run(mut self, mut node: MainLoop) -> Result<Option<Restart>, RunError> {
        let show_until = node.run(&mut self)?;
        if let Some(taken_terminal) = &mut self.taken_terminal {
            taken_terminal.clear();
        }
        let ending = node.session.ended().cloned();
        let is_kept = self.recall.is_some();
        let has_more = node.session.has_events();
        let dropped = self.dropped_before_end.map_or(0, |before| node.session.dropped_messages() - before);
        let (output, shown) = self.output.close(show_until.since(node.driver.clock().now()));
        node.close(shown);
        if let Some(restart) = self.caretaker.finish(self.pages.own_place()) {
            return Ok(Some(restart));
        }
        if let Some(why) = self.input_failure {
            return Err(RunError::Input(why));
        }
        match (output, ending) {
            (OutputEnd::Failed(error), _) => return Err(RunError::Output(error)),
            (_, Some(Ending::Refused(why))) => return Err(RunError::Refused(why)),
            _ if dropped > 0 => return Err(RunError::Dropped(dropped)),
            (OutputEnd::Complete, _) if !has_more => {}
            _ if is_kept => return Err(RunError::Unread("; the next start shows the messages")),
            _ => return Err(RunError::Unread("")),
        }
        // A person has seen each refusal, and a signal is no verdict on a script.
        let has_script_ended = self.dropped_before_end.is_some() && !terminal::is_interactive();
        if has_script_ended && let Some(failure) = self.script.failure() {
            return Err(failure);
        }
        if let Some(why) = self.why {
            print_status(&format!("{}: {why}", self.program));
        }
        Ok(None)
    }
}

/// Gives the cache among these folders its size, or says why it cannot be used.
pub(super) fn with_cache((folders, limit): (FileFolders, u64)) -> FileFolders {
    if limit > 0
        && let Err(error) = private_file::create_dir_all(&folders.cache)
    {
        print_status(&format!("cannot use the file cache, so no files are kept for others: {error}"));
        return folders;
    }
    FileFolders { cache_limit: Some(limit), ..folders }
}
