//! Runs a session for each visitor, on a thread of its own, and keeps the visitors' data.

use std::collections::BTreeMap;
use std::fs;
use std::io::{self, Write as _};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::thread::{self, JoinHandle};
use std::time::Duration;

use decury::base::id::UserName;
use decury::base::time::Instant;
use decury::io::{Driver, random_u64};
use decury_files::{private_file, small_text};
use decury_model::InputLine;
use decury_model::base::wake::LoopWaker;
use decury_platform::status::print_status;

use super::connector::{self, Connector, Port};
use super::reception::Register;
use super::routing::OWN_LINE;
use super::server::SeatId;
use super::visits::{Guest, Steering, Visits};

/// The file with the [`Register`]. No visitor's name has a `%`.
const REGISTER: &str = "%register.json";
/// A file in a visitor's directory which says that the visit has ended. Only this lets a start delete the directory.
const ENDED: &str = "%ended";
const REGISTER_MAX: u64 = 64 * 1024;
/// Time after which a visitor's session that has failed starts again.
const RETRY_AFTER: Duration = Duration::from_secs(30);

/// Runs a guest's session, with its own directory, until its connector says that it must end.
pub(crate) type RunGuest = Arc<dyn Fn(Driver, Connector, Guest, PathBuf) + Send + Sync>;

/// The sessions of the visitors.
pub struct Guests {
    directory: PathBuf,
    run: RunGuest,
    /// The register as it is on the disk.
    saved: Register,
    pub(super) visits: Visits,
    running: BTreeMap<UserName, Running>,
    /// When each session that has failed may start again.
    retries: BTreeMap<UserName, Instant>,
    /// Whether the program ends, so that no session starts any more.
    is_closing: bool,
}

struct Running {
    port: Port,
    thread: JoinHandle<()>,
    /// What the session has been told.
    guest: Guest,
    is_ending: bool,
}

impl Running {
    fn follow(&mut self, Steering { commands, mut must_end }: Steering) {
        for command in commands {
            // A new session begins with what this one has missed.
            must_end |= self.port.lines.try_send(InputLine { re: Some(OWN_LINE), command }).is_err();
            self.port.loop_waker.wake();
        }
        if must_end {
            self.is_ending = true;
            self.port.end();
        }
    }
}

impl Guests {
    /// Reads the register in this directory. If it is damaged, the user is told, and no one may come in.
    pub fn open(directory: PathBuf, run: RunGuest) -> Guests {
        let path = directory.join(REGISTER);
        let mut guests = Guests {
            directory,
            run,
            saved: Register::default(),
            visits: Visits::default(),
            running: BTreeMap::new(),
            retries: BTreeMap::new(),
            is_closing: false,
        };
        match read_register(&path) {
            Ok(saved) => {
                guests.saved = saved;
                guests.delete_former();
            }
            Err(why) => {
                print_status(&format!("cannot read {} ({why}); visitors must ask again", path.display()))
            }
        }
        guests
    }

    /// Deletes the data of former visitors, which a crash can leave behind.
    fn delete_former(&self) {
        let homes = Vec::from_iter(self.saved.names().into_iter().map(|name| self.home(name)));
        for entry in fs::read_dir(&self.directory).into_iter().flatten().flatten() {
            let home = entry.path();
            if homes.contains(&home) {
                // The register was not saved after the mark, so the visit goes on.
                _ = fs::remove_file(home.join(ENDED));
            } else if home.join(ENDED).exists() {
                delete(&home);
            }
        }
    }

    pub(super) fn directory(&self) -> &Path {
        &self.directory
    }

    pub(super) fn register(&self) -> &Register {
        &self.saved
    }

    /// Returns the directory of a visitor. Its name cannot be `..`, or one that Windows reserves.
    pub(super) fn home(&self, name: UserName) -> PathBuf {
        self.directory.join(format!("@{name}"))
    }

    pub(super) fn ports(&self) -> impl Iterator<Item = (SeatId, &Port)> {
        self.running.iter().map(|(name, running)| (Some(*name), &running.port))
    }

    /// Saves the register if it has changed. A new visitor gets no data of a former one with that name.
    pub(super) fn save(&mut self, register: &Register) -> io::Result<()> {
        if *register == self.saved {
            return Ok(());
        }
        let before = std::mem::replace(&mut self.saved, register.clone());
        private_file::create_dir_all(&self.directory)?;
        for name in &register.names() - &before.names() {
            self.clear_home(name)?;
        }
        for name in &before.names() - &register.names() {
            if self.running.contains_key(&name) {
                // Its session still has to leave the groups, and `update` deletes the data after that.
                _ = fs::write(self.home(name).join(ENDED), "");
            } else {
                delete(&self.home(name));
            }
        }
        let text = serde_json::to_string_pretty(register)?;
        private_file::replace(&self.directory.join(REGISTER), |file, _| writeln!(file, "{text}"))
    }

    /// Empties the place of a new visitor's directory. Data that no one has deleted, such as after a lost register, moves aside.
    fn clear_home(&self, name: UserName) -> io::Result<()> {
        let home = self.home(name);
        if home.join(ENDED).exists() {
            delete(&home);
        } else if home.exists() {
            let random = random_u64().map_err(io::Error::other)?;
            fs::rename(&home, self.directory.join(format!("%former-{name}-{random:x}")))?;
        }
        Ok(())
    }

    /// Starts and ends sessions until each admitted visitor has one.
    pub(super) fn update(&mut self, now: Instant, waker: &Arc<LoopWaker>) {
        for (name, mut running) in std::mem::take(&mut self.running) {
            let is_admitted = !self.saved.groups_of(name).is_empty();
            if running.port.has_ended() {
                _ = running.thread.join();
                if !is_admitted {
                    delete(&self.home(name));
                } else if !running.is_ending {
                    self.retries.insert(name, now + RETRY_AFTER);
                }
                continue;
            }
            if !running.is_ending {
                let steering = match self.is_closing {
                    true => Steering { commands: Vec::new(), must_end: true },
                    false => self.visits.steer(&self.saved, &mut running.guest),
                };
                running.follow(steering);
            }
            self.running.insert(name, running);
        }
        self.retries.retain(|_, at| *at > now);
        for name in self.saved.names() {
            if self.is_closing || self.running.contains_key(&name) || self.retries.contains_key(&name) {
                continue;
            }
            let Some(guest) = self.visits.guest(&self.saved, name) else { continue };
            match self.start(guest, waker.clone()) {
                Ok(running) => _ = self.running.insert(name, running),
                Err(error) => {
                    log::error!("cannot start the session of the visitor {name}: {error}");
                    self.retries.insert(name, now + RETRY_AFTER);
                }
            }
        }
    }

    fn start(&self, guest: Guest, waker: Arc<LoopWaker>) -> io::Result<Running> {
        let driver = Driver::new()?;
        let (connector, port) = connector::pair(driver.waker(), waker);
        let (run, told, home) = (self.run.clone(), guest.clone(), self.home(guest.name));
        let thread = thread::Builder::new()
            .name("visitor".to_owned())
            .spawn(move || run(driver, connector, told, home))?;
        Ok(Running { port, thread, guest, is_ending: false })
    }

    /// Ends all sessions, because the program ends.
    pub(super) fn close(&mut self) {
        self.is_closing = true;
    }

    pub(super) fn is_empty(&self) -> bool {
        self.running.is_empty()
    }
}

fn read_register(path: &Path) -> io::Result<Register> {
    if !path.exists() {
        return Ok(Register::default());
    }
    let text = small_text::read(path, REGISTER_MAX).map_err(io::Error::other)?;
    Ok(serde_json::from_str(&text)?)
}

fn delete(home: &Path) {
    if let Err(error) = fs::remove_dir_all(home)
        && error.kind() != io::ErrorKind::NotFound
    {
        log::warn!("cannot delete the data of a former visitor: {error}");
    }
}

#[cfg(test)]
mod tests {
    use decury::base::address::Addresses;
    use decury::base::id::Incarnation;
    use decury::order::Order;
    use decury_model::Invitation;
    use decury_model::groups::conversation::{Conversation, GroupIdentity};
    use decury_model::groups::stay::Stay;
    use decury_test_support::ScratchDir;

    use super::*;

    /// Opens a register with Pia, whose session fails at once.
    fn open(scratch: &ScratchDir) -> Guests {
        let register = r#"{"visitors":[{"name":"pia","display_name":"Pia","group":"camp","secret":"s"}]}"#;
        fs::write(scratch.join(REGISTER), register).unwrap();
        Guests::open(scratch.join(""), Arc::new(|_, _, _, _| {}))
    }

    #[test]
    fn the_data_of_a_visitor_goes_once_her_visit_has_ended_and_not_for_a_missing_record() {
        let scratch = ScratchDir::new();
        for home in ["@pia", "@gone", "@unlisted"] {
            fs::create_dir(scratch.join(home)).unwrap();
        }
        fs::write(scratch.join("@gone").join(ENDED), "").unwrap();
        let mut guests = open(&scratch);
        assert!(scratch.join("@pia").exists() && !scratch.join("@gone").exists());
        assert!(scratch.join("@unlisted").exists());
        guests.save(&Register::default()).unwrap();
        assert!(!scratch.join("@pia").exists());
    }

    #[test]
    fn a_session_that_fails_starts_again() {
        let scratch = ScratchDir::new();
        let mut guests = open(&scratch);
        let camp = "camp".parse().unwrap();
        guests.visits.set_stays([(camp, Stay::Lasting(0))].into());
        guests.visits.invite(
            Invitation::new(Incarnation(1), (camp, Order::Causal, None), &Addresses::new(), None),
            Conversation { identity: GroupIdentity::new(camp, None), predecessor: None },
        );
        let mut driver = Driver::new().unwrap();
        let of_driver = driver.waker();
        let waker = LoopWaker::new(move || of_driver.wake());
        guests.update(Instant::ZERO, &waker);
        while guests.ports().any(|(_, port)| !port.has_ended()) {
            driver.wait(None).unwrap();
        }
        guests.update(Instant::ZERO, &waker);
        assert!(guests.is_empty());
        guests.update(Instant::ZERO + RETRY_AFTER, &waker);
        assert!(!guests.is_empty());
    }
}
