//! One simulated computer. All tests, simulations, fuzz targets and benchmarks run their sessions on it.
//!
//! The rig joins a session to the program's own parser, store and files, as the main loop does, but without threads. Its
//! caller has the network and the time, and decides when the user reads and when the disk commits.

mod disk;

use decury::base::time::Instant;
use decury_files::room::Room;
use decury_model::input::line_reader::InputText;
use decury_model::input::{self, naming};
use decury_model::{Command, InputLine, Names, Restored, SessionEvent, StoreReply, StoreTask};

use crate::session::{Session, SessionConfig};
use crate::user_files::{Gauge, UserFileDisk};
pub use disk::NodeDisk;

/// One run of the program. Dropping it is a crash, after which only a clone of [`Rig::store`] remains.
pub struct Rig {
    /// The session, to which the caller passes datagrams and the time.
    pub session: Session,
    /// What is committed.
    pub store: NodeDisk,
    /// The tasks that have left the session, and are not committed yet.
    pub writing: Vec<StoreTask>,
    files: UserFileDisk,
    gauge: Gauge,
    /// The names that the parser knows.
    names: Names,
    lines: u64,
    reported: u64,
}

impl Clone for Rig {
    /// Copies the computer, so that a check can try something without disturbing the run. The copy has no open files.
    fn clone(&self) -> Rig {
        Rig {
            session: self.session.clone(),
            store: self.store.clone(),
            writing: self.writing.clone(),
            files: UserFileDisk::default(),
            gauge: self.gauge,
            names: self.names.clone(),
            lines: self.lines,
            reported: self.reported,
        }
    }
}

impl Rig {
    /// Starts the program with the data on a disk.
    pub fn start(config: SessionConfig, mut store: NodeDisk, now: Instant) -> Rig {
        let restored = store.restart();
        Rig::start_from(config, store, restored, now)
    }

    /// Starts the program with what [`NodeDisk::restart`] has returned, which the caller may have changed.
    pub fn start_from(config: SessionConfig, store: NodeDisk, restored: Restored, now: Instant) -> Rig {
        Rig {
            names: naming::restore(&restored),
            session: Session::new(config, restored, now),
            store,
            writing: Vec::new(),
            files: UserFileDisk::default(),
            gauge: Room::at,
            lines: 0,
            reported: 0,
        }
    }

    /// Enters a line as a script does. Returns the number that its answers carry, or `None` if the line is empty.
    pub fn type_line(&mut self, now: Instant, line: &[u8]) -> Option<u64> {
        let command = input::parse_script(InputText::Whole(line), &self.names)?;
        Some(self.submit(now, command))
    }

    /// Gives a command, as a screen does at a click. Returns the number that its answers carry.
    pub fn submit(&mut self, now: Instant, command: Command) -> u64 {
        self.lines += 1;
        self.session.submit(now, InputLine { re: Some(self.lines), command });
        self.lines
    }

    /// Returns the session's next event. It counts as unseen until [`Rig::show`].
    pub fn poll_event(&mut self, now: Instant) -> Option<SessionEvent> {
        let event = self.session.poll_event(now)?;
        self.reported += 1;
        naming::learn(&mut self.names, &event);
        Some(event)
    }

    /// Tells the session that its user has seen all events so far.
    pub fn show(&mut self) {
        self.session.handle_shown(self.reported);
    }

    /// Adds the session's next task to [`Rig::writing`], and returns it.
    pub fn take_task(&mut self) -> Option<&StoreTask> {
        self.writing.push(self.session.poll_task()?);
        self.writing.last()
    }

    /// Commits the first `count` tasks at this time of day. Returns the store's replies, for [`Rig::reply`].
    pub fn write(&mut self, time_of_day: Instant, count: usize) -> Vec<StoreReply> {
        self.store.run(time_of_day, self.writing.drain(..count))
    }

    /// Passes the store's replies to the session.
    pub fn reply(&mut self, now: Instant, replies: Vec<StoreReply>) {
        for reply in replies {
            self.session.handle_store_reply(now, reply);
        }
    }

    /// Commits all that the session has for the store, as an instant disk would. Returns whether there was anything.
    pub fn commit(&mut self, now: Instant) -> bool {
        while self.take_task().is_some() {}
        if self.writing.is_empty() {
            return false;
        }
        let replies = self.write(now, self.writing.len());
        self.reply(now, replies);
        true
    }

    /// Reads or writes a real file for the session. Returns whether it had a task.
    pub fn work_on_file(&mut self, now: Instant) -> bool {
        let Some(task) = self.session.poll_file_task() else { return false };
        if let Some(reply) = self.files.handle(task, self.gauge) {
            self.session.handle_file_reply(now, reply);
        }
        true
    }

    /// Does all such tasks. Returns whether there was any.
    pub fn work_on_files(&mut self, now: Instant) -> bool {
        let has_worked = self.work_on_file(now);
        while self.work_on_file(now) {}
        has_worked
    }

    /// Leaves no room for files, or gives the room of the real disk back.
    pub fn fill_disk(&mut self, is_full: bool) {
        self.gauge = if is_full { |_| Some(Room { free: 0, spare: 1 << 30 }) } else { Room::at };
    }
}
