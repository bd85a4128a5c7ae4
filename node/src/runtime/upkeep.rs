//! Does what screens ask of the program itself: backups, the restart with a backup, and the start at login.

use std::ffi::OsString;
use std::io;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::thread::JoinHandle;

use crossbeam_channel::{Receiver, bounded};
use decury::base::id::UserName;
use decury::io::Waker;
use decury_cli::autostart::Autostart;
use decury_cli::data_dir::DataDir;
use decury_cli::platform::daemon;

use super::error::RunError;
use crate::backup::{BackupError, Unpacked, on_screen};
use crate::cli::{NodeArgs, remembered, repeated};
use crate::model::{ErrorCode, Program, SessionEvent, Upkeep, UpkeepNotice};
use crate::status::print_status;
use crate::user_files::UPLOADS;

/// The tasks of one run. One at a time works on the disk, in a thread.
pub(super) struct Caretaker {
    name: UserName,
    /// The data directory, unless nothing is stored.
    directory: Option<PathBuf>,
    /// The options for another start, if this program remembers its page.
    options: Option<Vec<OsString>>,
    is_in_background: bool,
    waker: Waker,
    job: Option<Job>,
    /// The backup with which the program starts again.
    restored: Option<Unpacked>,
}

struct Job {
    re: Option<u64>,
    outcome: Receiver<Result<Done, BackupError>>,
    thread: JoinHandle<()>,
}

enum Done {
    BackedUp(PathBuf),
    Unpacked(Unpacked),
}

/// What is left to do once the node has let go of its data.
pub(super) struct Restart {
    unpacked: Unpacked,
    page: Option<(SocketAddr, [u8; 32])>,
    options: Vec<OsString>,
}

type Refusal = (ErrorCode, String);

impl Caretaker {
    pub(super) fn new(args: &NodeArgs, name: UserName, directory: Option<&Path>, waker: Waker) -> Caretaker {
        let directory = directory.map(decury_cli::pipe::absolute);
        let options = match &directory {
            Some(directory) if args.program == Program::Decury => {
                Some(repeated::options(args, name, directory))
            }
            _ => None,
        };
        let is_in_background = args.background.is_some();
        Caretaker { name, directory, options, is_in_background, waker, job: None, restored: None }
    }

    /// Begins a task. Returns its answer, unless [`Caretaker::poll`] will.
    pub(super) fn begin(&mut self, re: Option<u64>, task: Upkeep) -> Option<SessionEvent> {
        let name = self.name;
        let outcome = match task {
            Upkeep::StartAtLogin(choice) => self.start_at_login(choice).map(Some),
            Upkeep::Backup(file, phrase) => self.spawn(re, move |directory| {
                on_screen::write(&file, name, directory, &phrase).map(|()| Done::BackedUp(file))
            }),
            Upkeep::Restore(..) if self.options.is_none() => Err(only_decury()),
            Upkeep::Restore(file, phrase) => self.spawn(re, move |directory| {
                let (_, unpacked) = on_screen::unpack(&file, &phrase, Some(name), Some(directory))?;
                // A page's copy would stay among the data that is moved aside.
                if file.starts_with(directory.join(UPLOADS)) {
                    _ = std::fs::remove_file(&file);
                }
                Ok(Done::Unpacked(unpacked))
            }),
        };
        outcome.transpose().map(|outcome| answer(re, outcome))
    }

    fn spawn(
        &mut self,
        re: Option<u64>,
        work: impl FnOnce(&Path) -> Result<Done, BackupError> + Send + 'static,
    ) -> Result<Option<UpkeepNotice>, Refusal> {
        let directory =
            self.directory.clone().ok_or((ErrorCode::NotAllowed, BackupError::Memory.to_string()))?;
        if self.job.is_some() || self.restored.is_some() {
            return Err((
                ErrorCode::Busy,
                "another backup is being written or restored; try again afterwards".to_owned(),
            ));
        }
        let (sender, outcome) = bounded(1);
        let waker = self.waker.clone();
        let thread = std::thread::Builder::new().name("backup".to_owned()).spawn(move || {
            _ = sender.send(work(&directory));
            waker.wake();
        });
        let thread = thread.map_err(|error| (ErrorCode::Busy, format!("cannot start a thread: {error}")))?;
        self.job = Some(Job { re, outcome, thread });
        Ok(None)
    }

    /// Returns the answer to a task that has ended.
    pub(super) fn poll(&mut self) -> Option<SessionEvent> {
        let outcome = self.job.as_ref()?.outcome.try_recv().ok()?;
        let Job { re, .. } = self.job.take()?;
        let outcome = match outcome {
            Ok(Done::BackedUp(file)) => Ok(UpkeepNotice::BackedUp(file)),
            Ok(Done::Unpacked(unpacked)) => {
                self.restored = Some(unpacked);
                Ok(UpkeepNotice::Restoring)
            }
            Err(error) => Err((ErrorCode::StoreUnavailable, error.to_string())),
        };
        Some(answer(re, outcome))
    }

    fn start_at_login(&self, choice: Option<bool>) -> Result<UpkeepNotice, Refusal> {
        let options = self.options.as_ref().ok_or_else(only_decury)?;
        let apply = || -> io::Result<bool> {
            let autostart = Autostart::new(&format!("decury-{}", self.name))?;
            match choice {
                Some(true) => autostart.turn_on(&start_command(options)?)?,
                Some(false) => autostart.turn_off()?,
                None => {}
            }
            Ok(autostart.is_on())
        };
        let is_on = apply()
            .map_err(|error| (ErrorCode::NotAllowed, format!("cannot change the start at login: {error}")))?;
        Ok(UpkeepNotice::StartsAtLogin(is_on))
    }

    /// Waits for a backup that is being written, since a part of it would stay. Returns the restart, if one is due.
    pub(super) fn finish(self, page: Option<(SocketAddr, [u8; 32])>) -> Option<Restart> {
        if let Some(job) = self.job {
            _ = job.thread.join();
        }
        let mut options = self.options?;
        if self.is_in_background {
            options.splice(..0, ["--background", "lasting"].map(OsString::from));
        }
        Some(Restart { unpacked: self.restored?, page, options })
    }
}

impl Restart {
    /// Puts the backup in place, and runs this program anew. Returns only if that fails.
    pub(super) fn run(self) -> RunError {
        let Restart { unpacked, page, options } = self;
        let install = || -> Result<PathBuf, RunError> {
            let directory = unpacked.directory().to_owned();
            let _lock = DataDir::open(&directory)?;
            if let Some(aside) = unpacked.install()? {
                print_status(&format!("restored the backup; the former data is in {}", aside.display()));
            }
            // The backup has the page of its own time and computer.
            if let Some((address, secret)) = page {
                remembered::keep_page(&directory, address.port(), &secret)?;
            }
            Ok(std::env::current_exe()?)
        };
        match install() {
            Ok(program) => daemon::become_command(Command::new(program).args(options)).into(),
            Err(error) => error,
        }
    }
}

fn start_command(options: &[OsString]) -> io::Result<Vec<String>> {
    let mut words = vec![std::env::current_exe()?.into_os_string(), "start".into()];
    words.extend_from_slice(options);
    let as_text = |word: OsString| word.into_string().map_err(|_| io::Error::other("a path is not UTF-8"));
    words.into_iter().map(as_text).collect()
}

fn only_decury() -> Refusal {
    (ErrorCode::NotAllowed, "only the program decury can do this, and only with a data directory".to_owned())
}

fn answer(re: Option<u64>, outcome: Result<UpkeepNotice, Refusal>) -> SessionEvent {
    match outcome {
        Ok(notice) => SessionEvent::Notice { re, notice: notice.into() },
        Err((code, text)) => SessionEvent::Error { re, code, id: None, text },
    }
}
