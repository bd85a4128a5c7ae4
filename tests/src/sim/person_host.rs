//! A host with a session on the rig, a slow disk and screens, at which a person types lines.
//!
//! Each kind of run has its own [`Person`], who keeps the records that its checks need.

use std::collections::VecDeque;
use std::time::Duration;

use bytes::Bytes;
use decury::base::id::GroupName;
use decury::base::rng::Rng;
use decury::base::time::Instant;
use decury::endpoint::Endpoint;
use decury::machine::{Machine, Wakeup};
use decury_engine::rig::{NodeDisk, Rig};
use decury_engine::session::Session;
use decury_model::{Command, Notification, SessionEvent, StoreReply, StoreTask};
use decury_tracker::stream_machine::StreamMachine;

use super::limits::COMMIT_WITHIN;
use super::program::{Disk, HostContext, HostProgram, UserCommand};
use super::screens::Screens;

/// The user of a host, who sees all that passes between the session, its front end and its disk.
pub(super) trait Person: Clone + 'static {
    /// The longest time that the disk takes for a commit.
    const COMMIT_WITHIN: Duration = COMMIT_WITHIN;
    /// Whether the person may kill the program on seeing a task. The tasks are then taken before each of its steps.
    const MAY_KILL: bool = false;

    /// Reads an event.
    fn on_event(&mut self, event: SessionEvent, session: &Session, context: &mut HostContext<'_>);

    /// Sees a notification.
    fn on_notification(&mut self, _: &Notification, _: &mut HostContext<'_>) {}

    /// Notes a line that the session takes now.
    fn on_typed(&mut self, _line: &[u8], _: &HostContext<'_>) {}

    /// Sees a task as it leaves the session.
    fn on_task(&mut self, _: &StoreTask, _: &Session) {}

    /// Whether a task is committed at once, with all before it.
    fn is_urgent(_: &StoreTask) -> bool {
        false
    }

    /// Sees the tasks of a commit. The person lets go of the disk, because one that is shared would be copied.
    fn before_commit(&mut self, _: &[StoreTask], _: &mut HostContext<'_>) {}

    /// Sees the disk after a commit, and may forge its replies.
    fn after_commit(&mut self, _: &NodeDisk, _: &mut [StoreReply]) {}

    /// Notes that the program has reported an event, done a task with a file, or committed.
    fn on_step(&mut self) {}

    /// Notes that the program has ended, in whichever way.
    fn on_end(&self, _: &Session) {}

    /// Whether the person looks at the screens.
    fn is_looking(&self) -> bool {
        true
    }

    /// Whether the person has killed the program.
    fn has_killed(&self) -> bool {
        false
    }

    /// Describes the person's state for a failure report.
    fn status(&self) -> String;
}

#[derive(Clone)]
pub(super) struct PersonHost<P> {
    person: P,
    rig: Rig,
    screens: Screens,
    rng: Rng,
    /// The lines that the session has not taken yet.
    pub(super) typed: VecDeque<Bytes>,
    /// The difference between the host's clock and the times in its store.
    pub(super) epoch: Duration,
    commit_at: Option<Instant>,
    stalls_until: Instant,
}

impl<P: Person> PersonHost<P> {
    /// Creates a host. `rng` decides how long its commits take.
    pub(super) fn new(person: P, rig: Rig, screens: Screens, rng: Rng) -> PersonHost<P> {
        PersonHost {
            person,
            rig,
            screens,
            rng,
            typed: VecDeque::new(),
            epoch: Duration::ZERO,
            commit_at: None,
            stalls_until: Instant::ZERO,
        }
    }

    fn take_tasks(&mut self) {
        let known = self.rig.writing.len();
        while self.rig.take_task().is_some() {}
        for task in &self.rig.writing[known..] {
            self.screens.note_task(task);
            self.person.on_task(task, &self.rig.session);
        }
    }

    /// Whether the program still runs.
    fn is_alive(&mut self) -> bool {
        if P::MAY_KILL {
            self.take_tasks();
        }
        !self.person.has_killed()
    }

    /// Returns whether there was an event.
    fn read(&mut self, context: &mut HostContext<'_>) -> bool {
        let mut has_read = false;
        while self.is_alive()
            && let Some(event) = self.rig.poll_event(context.now)
        {
            trace(context, "REPORTS", &event);
            self.person.on_event(event, &self.rig.session, context);
            self.person.on_step();
            has_read = true;
        }
        self.rig.show();
        while let Some(notification) = self.rig.session.poll_notification() {
            trace(context, "NOTIFIES", &notification);
            self.person.on_notification(&notification, context);
        }
        has_read
    }

    /// Returns whether the session has taken a line.
    fn type_lines(&mut self, context: &mut HostContext<'_>) -> bool {
        let mut has_typed = false;
        while self.is_alive()
            && self.rig.session.wants_input()
            && let Some(line) = self.typed.pop_front()
        {
            trace(context, "TYPES", &line);
            self.person.on_typed(&line, context);
            self.rig.type_line(context.now, &line);
            has_typed = true;
        }
        has_typed
    }

    /// Returns whether the disk has answered.
    fn store(&mut self, context: &mut HostContext<'_>) -> bool {
        let mut has_answered = false;
        self.take_tasks();
        while self.is_alive()
            && let Some(urgent) = self.rig.writing.iter().position(P::is_urgent)
        {
            self.commit(urgent + 1, context);
            has_answered = true;
        }
        if self.rig.writing.is_empty() || self.person.has_killed() {
            return has_answered;
        }
        let delay = || context.now + self.rng.between(Duration::ZERO, P::COMMIT_WITHIN);
        if self.stalls_until.max(*self.commit_at.get_or_insert_with(delay)) > context.now {
            return has_answered;
        }
        self.commit(self.rig.writing.len(), context);
        true
    }

    /// Commits the first `count` tasks.
    fn commit(&mut self, count: usize, context: &mut HostContext<'_>) {
        self.commit_at = None;
        let tasks = &self.rig.writing[..count];
        tasks.iter().for_each(|task| trace(context, "STORES", task));
        context.history.mix_records(tasks);
        self.screens.note_commit(tasks);
        self.person.before_commit(tasks, context);
        let mut replies = self.rig.write(context.now + self.epoch, count);
        self.person.after_commit(&self.rig.store, &mut replies);
        self.rig.reply(context.now, replies);
        self.person.on_step();
    }

    /// Returns whether there was a task.
    fn work_on_files(&mut self, now: Instant) -> bool {
        let mut has_worked = false;
        while self.is_alive() && self.rig.work_on_file(now) {
            self.person.on_step();
            has_worked = true;
        }
        has_worked
    }
}

fn trace(context: &mut HostContext<'_>, verb: &str, what: &dyn std::fmt::Debug) {
    if let Some(trace) = &mut context.history.trace {
        trace.line(context.world_now, format_args!("{} {verb} {what:?}", context.host));
    }
}

impl<P: Person> HostProgram for PersonHost<P> {
    fn machine(&mut self) -> Option<&mut dyn Machine> {
        self.is_alive().then_some(&mut self.rig.session)
    }

    fn streams(&mut self) -> Option<&mut dyn StreamMachine> {
        self.is_alive().then_some(&mut self.rig.session)
    }

    fn endpoint(&self) -> Option<&Endpoint> {
        Some(self.rig.session.endpoint())
    }

    fn command(&mut self, command: UserCommand, context: &mut HostContext<'_>) {
        match command {
            UserCommand::Send { payloads, .. } => self.typed.extend(payloads),
            UserCommand::List => self.screens.compare_soon(),
            UserCommand::OpenFile { number } => {
                self.rig.submit(context.now, Command::OpenFile { number: Some(number) });
            }
            UserCommand::FillDisk { is_full } => self.rig.fill_disk(is_full),
            UserCommand::Quit => self.rig.session.quit(context.now),
            _ => {}
        }
    }

    fn attend(&mut self, context: &mut HostContext<'_>) -> bool {
        let has_read = self.read(context);
        let has_typed = self.type_lines(context);
        if self.is_alive() && self.person.is_looking() {
            self.screens.attend(&mut self.rig, context);
        }
        let has_used_files = self.work_on_files(context.now);
        self.store(context) || has_read || has_typed || has_used_files
    }

    fn has_ended(&self) -> bool {
        let session = &self.rig.session;
        let is_done = session.ended().is_some() && !session.has_events() && self.rig.writing.is_empty();
        is_done || self.person.has_killed()
    }

    fn stall_disk(&mut self, until: Instant) {
        self.stalls_until = until;
    }

    /// The world asks for the disk when the program has ended.
    fn disk(&self) -> Option<Disk> {
        self.person.on_end(&self.rig.session);
        Some(Disk::Node(self.rig.store.clone()))
    }

    fn wakeup(&self) -> Option<Wakeup> {
        Some(Wakeup { at: self.commit_at?.max(self.stalls_until), reason: "the disk commits" })
    }

    fn wants(&self, _: GroupName) -> bool {
        true
    }

    fn status(&self) -> String {
        format!("{}, typed {:?}", self.person.status(), self.typed)
    }

    fn boxed_clone(&self) -> Box<dyn HostProgram> {
        Box::new(self.clone())
    }
}
