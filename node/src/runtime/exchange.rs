//! What the loops of the user and of visitors both do for their sessions.

use decury::base::time::Instant;
use decury::io::Driver;

use crate::session::Session;
use crate::store::Store;
use crate::user_files::UserFiles;

/// Tells a session the time of day, which the system may have set since.
pub(super) fn tell_time(driver: &Driver, session: &mut Session) {
    let now = driver.now();
    session.set_epoch(now, driver.clock().unix_micros(now).saturating_sub(now.as_micros()));
}

/// Passes records to the store, at this time of day. Returns whether it accepted all of them.
pub(super) fn pass_records(session: &mut Session, store: &mut Store, at: u64) -> bool {
    while store.has_room() {
        match session.poll_task() {
            Some(task) => store.put(at, task),
            None => return true,
        }
    }
    false
}

/// Passes tasks to the disk, and processes its answers.
pub(super) fn exchange_files(session: &mut Session, files: &UserFiles, now: Instant) {
    while let Some(reply) = files.poll() {
        session.handle_file_reply(now, reply);
    }
    while let Some(task) = session.poll_file_task() {
        files.put(task);
    }
}
