//! The mio event loop of a node, which joins a session to its socket, store, files and screens.
//!
//! Each turn of [`MainLoop::run`] sleeps in mio's `Poll` until a datagram arrives or the next deadline comes. It hands what has
//! arrived to the session, and then sends and shows what that has to say. The host and each visitor run one loop.

use std::ops::ControlFlow;
use std::time::Duration;

use decury::base::time::Instant;
use decury::io::Driver;
use decury::machine::{Machine as _, Wakeup};
use decury_engine::session::Session;
use decury_engine::store::Store;
use decury_engine::user_files::UserFiles;
use decury_model::base::line_number::LOCAL_CLIENTS;
use decury_model::timeline::ScreenId;
use decury_model::{Command, SessionEvent, sentence};
use decury_terminal::tui::threads::FullScreen;
use decury_web::Connector;

use super::error::RunError;
use super::network::MachineNetwork;
use crate::local::LocalServer;

/// Input lines to process in one turn of the loop, so that a flood of input cannot block the network.
pub(super) const LINES_PER_TURN: usize = 256;
/// Events to show in one turn of the loop.
const EVENTS_PER_TURN: usize = 1_024;
/// Time for the remaining datagrams after the session has ended, and for the output after a second signal.
const FLUSH_WITHIN: Duration = Duration::from_millis(300);
/// Time for the remaining records to reach the store after the session has ended.
const STORE_WITHIN: Duration = Duration::from_millis(400);
const TERMINAL: ScreenId = 0;

/// The person for whom a loop runs. The defaults suit one who has only pages.
pub(super) trait User {
    fn pages(&self) -> Option<&Connector>;

    fn full_screen(&self) -> Option<&FullScreen> {
        None
    }

    fn local_server(&self) -> Option<&LocalServer> {
        None
    }

    /// Returns when the loop must wake for this user.
    fn poll_timeout(&self, _node: &mut MainLoop) -> Option<Wakeup> {
        None
    }

    /// Passes on all input that does not come from a page. `Break` ends the loop at once.
    fn receive(&mut self, node: &mut MainLoop, now: Instant) -> ControlFlow<()>;

    /// Whether this computer has a desktop for the notifications that no page shows there, or a terminal with a bell.
    fn can_alert(&self) -> bool {
        false
    }

    fn notify_desktop(&self, _title: &str, _body: &str) {}

    fn quits_in_page(&mut self) {}

    /// Sends what does not go through the UDP socket.
    fn transmit(&mut self, _node: &mut MainLoop, _now: Instant) {}

    /// Whether all of that has left.
    fn is_flushed(&self) -> bool {
        true
    }

    /// Whether another event can be shown. If not, the loop is woken once it can.
    fn has_room(&mut self, _session: &Session) -> bool {
        true
    }

    /// Shows an event that has happened at this time of day.
    fn show(&mut self, node: &mut MainLoop, at: u64, event: SessionEvent);
}

pub(super) struct MainLoop {
    pub(super) driver: Driver,
    pub(super) network: MachineNetwork,
    pub(super) session: Session,
    pub(super) store: Store,
    /// The files that users offer each other.
    pub(super) files: UserFiles,
    /// The time of day at which the driver's clock was zero. Each turn reads it anew, since the system may have been set.
    pub(super) epoch: u64,
}

impl MainLoop {
    /// Runs until the session has ended. Returns until when its last events may be shown.
    pub(super) fn run(&mut self, user: &mut impl User) -> Result<Instant, RunError> {
        self.session.set_receive_buffer(self.driver.usable_receive_buffer());
        self.driver.stay_awake();
        let mut flushed_by = None;
        loop {
            let now = self.wait(user, flushed_by)?;
            if self.store.has_failed() {
                return Err(RunError::StoreEnded);
            }
            self.epoch = super::config::epoch(&self.driver);
            self.session.set_epoch(now, self.epoch);
            self.session.set_notifying(user.can_alert() || user.pages().is_some_and(Connector::notifies));
            self.driver.receive(&mut self.session);
            self.network.receive(&mut self.driver, &mut self.session);
            let now = self.driver.now();
            self.exchange_with_store(now);
            if user.receive(self, now).is_break() {
                return Ok(now + FLUSH_WITHIN);
            }
            let now = self.driver.now();
            self.take_requests(user, now);
            self.take_lines_of_pages(user, now);
            self.exchange_files(now);
            let has_more = self.send_and_show(user, now);
            self.update_screens(user);
            self.pass_tasks(now);
            // The last events wait for the last records, and whoever has ended the program waits for those.
            if self.session.is_over() {
                self.store.hurry();
            }
            if let Some(show_until) = self.session.show_until() {
                let by = *flushed_by.get_or_insert(now + FLUSH_WITHIN);
                let is_flushed = now >= by || user.is_flushed();
                if now >= show_until || (is_flushed && !has_more) {
                    return Ok(show_until);
                }
            }
        }
    }

    /// Notes how many events were shown, and waits a moment for the last records.
    pub(super) fn close(mut self, shown: u64) {
        self.session.handle_shown(shown);
        self.pass_tasks(self.driver.now());
        if !self.store.close(STORE_WITHIN) {
            log::warn!("the disk is slow; the last messages may not be saved");
        }
    }

    /// Sleeps until there is something to do.
    fn wait(&mut self, user: &impl User, flushed_by: Option<Instant>) -> Result<Instant, RunError> {
        let has_lines = user.pages().is_some_and(|pages| !pages.may_sleep()) && self.session.wants_aside();
        if has_lines || !self.store.may_sleep() || !self.files.may_sleep() {
            self.driver.stay_awake();
        }
        let end = self.next_of([flushed_by, self.session.show_until()]);
        let wakeups =
            [end, user.poll_timeout(self), self.session.poll_timeout(), Some(self.network.poll_timeout())];
        Ok(self.driver.wait(wakeups.into_iter().fold(None, Wakeup::earliest))?)
    }

    /// Returns the first of these deadlines that has not passed.
    pub(super) fn next_of<const N: usize>(&self, deadlines: [Option<Instant>; N]) -> Option<Wakeup> {
        let at = deadlines.into_iter().flatten().filter(|at| *at > self.driver.now()).min()?;
        Some(Wakeup { at, reason: "runtime: stop waiting for the output" })
    }

    /// Passes tasks to the store. Returns whether it accepted all of them.
    pub(super) fn pass_tasks(&mut self, now: Instant) -> bool {
        let at = self.epoch + now.as_micros();
        while self.store.has_room() {
            let Some(task) = self.session.poll_task() else { return true };
            self.store.put(at, task);
        }
        false
    }

    /// Passes tasks to the store and processes its answers. Returns whether there were any.
    fn exchange_with_store(&mut self, now: Instant) -> bool {
        self.pass_tasks(now);
        let mut has_answered = false;
        while let Some(reply) = self.store.poll() {
            self.session.handle_store_reply(now, reply);
            has_answered = true;
        }
        has_answered
    }

    fn exchange_files(&mut self, now: Instant) {
        while let Some(reply) = self.files.poll() {
            self.session.handle_file_reply(now, reply);
        }
        while let Some(task) = self.session.poll_file_task() {
            self.files.put(task);
        }
    }

    pub(super) fn take_lines_of_pages(&mut self, user: &mut impl User, now: Instant) {
        for _ in 0..LINES_PER_TURN {
            if !self.session.wants_aside() || !self.pass_tasks(now) {
                return;
            }
            let Some(line) = user.pages().and_then(Connector::take) else { return };
            if line.command == Command::Quit {
                user.quits_in_page();
            }
            self.session.submit_aside(now, line);
        }
        self.driver.stay_awake();
    }

    fn take_requests(&mut self, user: &impl User, now: Instant) {
        while let Some(request) = user.full_screen().and_then(FullScreen::take_request) {
            self.session.handle_request(now, TERMINAL, request);
        }
        for _ in 0..LINES_PER_TURN {
            let Some((screen, request)) = user.pages().and_then(Connector::take_request) else { return };
            self.session.handle_request(now, screen, request);
        }
        self.driver.stay_awake();
    }

    fn update_screens(&mut self, user: &impl User) {
        let language = || user.pages().map(Connector::language).unwrap_or_default();
        while let Some(notification) = self.session.poll_notification() {
            let is_shown_here = user.pages().is_some_and(|pages| pages.notify(&notification));
            if !is_shown_here {
                let (title, body) = notification.worded(language());
                user.notify_desktop(&title, &body);
            }
        }
        // A page finds the question in its scene, and has its own words for it.
        if let Some(question) = self.session.poll_question()
            && !user.pages().is_some_and(Connector::notifies_here)
        {
            let advice = sentence!("Open Decury to answer.");
            user.notify_desktop(&question.isolated(&language()), &advice.worded(&language()));
        }
        while let Some((screen, update)) = self.session.poll_update() {
            if screen == TERMINAL
                && let Some(terminal) = user.full_screen()
            {
                terminal.update(update);
            } else if LOCAL_CLIENTS.contains(&screen)
                && let Some(local) = user.local_server()
            {
                local.update(screen, update);
            } else if let Some(pages) = user.pages() {
                pages.update(screen, update);
            }
        }
    }

    /// Sends datagrams and shows events while the user has room. Returns whether any events are left.
    ///
    /// Repeats both, because a shown event may free room or cause new datagrams.
    fn send_and_show(&mut self, user: &mut impl User, now: Instant) -> bool {
        let at = self.epoch + now.as_micros();
        let mut left = EVENTS_PER_TURN;
        loop {
            self.driver.transmit(&mut self.session);
            user.transmit(self, now);
            let before = left;
            while left > 0 {
                if !user.has_room(&self.session) || !self.pass_tasks(now) {
                    return true;
                }
                let Some(event) = self.session.poll_event(now) else {
                    // Records that have just become durable may release events.
                    if self.exchange_with_store(now) {
                        self.driver.stay_awake();
                        continue;
                    }
                    break;
                };
                if matches!(event, SessionEvent::Notice { .. } | SessionEvent::Error { .. })
                    && let Some(pages) = user.pages()
                {
                    pages.set_names(self.session.screen_names());
                }
                user.show(self, at, event);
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
}
