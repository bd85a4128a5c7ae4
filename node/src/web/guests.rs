//! Runs a session for each visitor, on a thread of its own, and keeps the visitors' data.

use std::collections::BTreeMap;
use std::io::{self, Write as _};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::thread::{self, JoinHandle};
use std::{fmt, fs};

use decury::base::id::{GroupName, UserName};
use decury::io::Driver;
use decury_cli::{private_file, small_text};

use super::connector::{self, Connector, Port};
use super::reception::{Register, Visitor};
use crate::model::{DisplayName, Invitation};
use crate::wake::LoopWaker;

/// The file with the [`Register`]. No visitor's name has a `%`.
const REGISTER: &str = "%register.json";
const REGISTER_MAX: u64 = 64 * 1024;

/// A session to run for a visitor.
#[derive(Debug)]
pub(crate) struct Guest {
    pub(crate) name: UserName,
    /// The name at the door. The visitor may have chosen another one since.
    pub(crate) display_name: DisplayName,
    pub(crate) invitation: Invitation,
    /// The visitor's own directory.
    pub(crate) home: PathBuf,
}

/// Runs a guest's session until its connector says that it must end.
pub(crate) type RunGuest = Arc<dyn Fn(Driver, Connector, Guest) + Send + Sync>;

/// The sessions of the visitors.
pub(crate) struct Guests {
    directory: PathBuf,
    run: RunGuest,
    /// The register as it is on the disk.
    saved: Register,
    /// The host's invitation to each of its groups.
    invitations: BTreeMap<GroupName, Invitation>,
    running: BTreeMap<UserName, Running>,
    /// Whether the program ends, so that no session starts any more.
    is_closing: bool,
}

struct Running {
    port: Port,
    thread: JoinHandle<()>,
    /// The group, and whether it was secret when the session began.
    began_in: (GroupName, bool),
    is_ending: bool,
}

impl fmt::Debug for Guests {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_set().entries(self.running.keys()).finish()
    }
}

impl Guests {
    /// Reads the register in this directory. If it is damaged, the second part says so, and no one may come in.
    pub(crate) fn open(directory: PathBuf, run: RunGuest) -> (Guests, Option<String>) {
        let path = directory.join(REGISTER);
        let text =
            path.exists().then(|| small_text::read(&path, REGISTER_MAX).map_err(|error| error.to_string()));
        let read = text.map(|text| serde_json::from_str(&text?).map_err(|error| error.to_string()));
        let (saved, warning) = match read.transpose() {
            Ok(saved) => (saved.unwrap_or_default(), None),
            Err(why) => (
                Register::default(),
                Some(format!("cannot read {} ({why}); visitors must ask again", path.display())),
            ),
        };
        let (invitations, running) = Default::default();
        (Guests { directory, run, saved, invitations, running, is_closing: false }, warning)
    }

    pub(super) fn register(&self) -> &Register {
        &self.saved
    }

    /// Returns the directory of a visitor. Its name cannot be `..`, or one that Windows reserves.
    pub(super) fn home(&self, name: UserName) -> PathBuf {
        self.directory.join(format!("@{name}"))
    }

    pub(super) fn invite(&mut self, group: GroupName, invitation: Invitation) {
        self.invitations.insert(group, invitation);
    }

    pub(super) fn ports(&self) -> impl Iterator<Item = (UserName, &Port)> {
        self.running.iter().map(|(name, running)| (*name, &running.port))
    }

    /// Saves the register if it has changed. A new visitor gets no data of a former one with that name.
    pub(super) fn save(&mut self, register: &Register) -> io::Result<()> {
        if *register == self.saved {
            return Ok(());
        }
        let before = std::mem::replace(&mut self.saved, register.clone());
        for visitor in register.visitors().iter().filter(|visitor| !before.visitors().contains(visitor)) {
            delete(&self.home(visitor.name));
        }
        private_file::create_dir_all(&self.directory)?;
        let text = serde_json::to_string_pretty(register)?;
        private_file::replace(&self.directory.join(REGISTER), |file, _| writeln!(file, "{text}"))
    }

    /// Starts and ends sessions until each admitted visitor has one.
    pub(super) fn update(&mut self, waker: &Arc<LoopWaker>) {
        let visitor = |name: UserName| self.saved.visitors().iter().find(|visitor| visitor.name == name);
        for (&name, running) in self.running.iter_mut().filter(|(_, running)| !running.is_ending) {
            // A session does not follow a group that becomes secret, but the next one is invited.
            let (group, was_secret) = running.began_in;
            let is_moved = self.invitations.get(&group).is_some_and(|it| it.key.is_some() != was_secret);
            running.is_ending = self.is_closing || is_moved || visitor(name).is_none();
            running.is_ending.then(|| running.port.end());
        }
        let is_gone = |running: &Running| running.is_ending && running.port.has_ended();
        let ended: Vec<UserName> =
            self.running.iter().filter(|(_, it)| is_gone(it)).map(|(name, _)| *name).collect();
        for name in ended {
            _ = self.running.remove(&name).map(|running| running.thread.join());
            if visitor(name).is_none() {
                delete(&self.home(name));
            }
        }
        for visitor in self.saved.visitors().iter().filter(|_| !self.is_closing) {
            if let Some(invitation) =
                self.invitations.get(&visitor.group).filter(|_| !self.running.contains_key(&visitor.name))
            {
                match self.start(visitor, invitation.clone(), waker.clone()) {
                    Ok(running) => _ = self.running.insert(visitor.name, running),
                    Err(error) => {
                        log::error!("cannot start the session of the visitor {}: {error}", visitor.name)
                    }
                }
            }
        }
    }

    fn start(&self, visitor: &Visitor, invitation: Invitation, waker: Arc<LoopWaker>) -> io::Result<Running> {
        let (driver, began_in) = (Driver::new()?, (visitor.group, invitation.key.is_some()));
        let ((connector, port), run) = (connector::pair(driver.waker(), waker), self.run.clone());
        let guest = Guest {
            name: visitor.name,
            display_name: visitor.display_name.clone(),
            invitation,
            home: self.home(visitor.name),
        };
        let thread =
            thread::Builder::new().name("visitor".to_owned()).spawn(move || run(driver, connector, guest))?;
        Ok(Running { port, thread, began_in, is_ending: false })
    }

    /// Ends all sessions, because the program ends.
    pub(super) fn close(&mut self) {
        self.is_closing = true;
    }

    pub(super) fn is_empty(&self) -> bool {
        self.running.is_empty()
    }
}

fn delete(home: &Path) {
    if let Err(error) = fs::remove_dir_all(home)
        && error.kind() != io::ErrorKind::NotFound
    {
        log::warn!("cannot delete the data of a former visitor: {error}");
    }
}
