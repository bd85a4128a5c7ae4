//! Does what screens ask of the program itself: backups, the restart with a backup, and the start at login.
//!
//! A restore unpacks and checks the backup while the node runs. The node then ends as usual, swaps the directories, and
//! replaces its own process. So nothing in a session ever changes its user or its store.

use std::io;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::thread::JoinHandle;

use crossbeam_channel::{Receiver, bounded};
use decury::base::id::UserName;
use decury::io::Waker;
use decury_cli::autostart::Autostart;
use decury_cli::platform::daemon;
use decury_cli::status::print_status;
use decury_files::data_dir::DataDir;
use decury_model::UPLOADS;
use decury_model::{ErrorCode, PassPhrase, Program, SessionEvent, Upkeep, UpkeepNotice};
use thiserror::Error;

use super::error::RunError;
use crate::backup::{BackupError, Unpacked, on_screen};
use crate::cli::repeated::{LaterStart, NotRepeatable, names_other_data};
use crate::cli::{NodeArgs, remembered};

/// The tasks of one run. One at a time works on the disk, in a thread.
pub(super) struct Caretaker {
    name: UserName,
    /// The data directory, unless nothing is stored.
    directory: Option<PathBuf>,
    /// Another start, if this program remembers its page.
    later: Option<LaterStart>,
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
    later: LaterStart,
    is_in_background: bool,
}

#[derive(Debug, Error)]
enum LoginError {
    #[error(transparent)]
    Start(#[from] NotRepeatable),
    #[error(transparent)]
    File(#[from] io::Error),
}

type Refusal = (ErrorCode, String);

impl Caretaker {
    pub(super) fn new(args: &NodeArgs, name: UserName, directory: Option<&Path>, waker: Waker) -> Caretaker {
        let directory = directory.map(decury_files::pipe::absolute);
        let later = match &directory {
            Some(directory) if args.program == Program::Decury => {
                Some(LaterStart::new(args, name, directory))
            }
            _ => None,
        };
        let is_in_background = args.background.is_some();
        Caretaker { name, directory, later, is_in_background, waker, job: None, restored: None }
    }

    /// Begins a task. Returns its answer, unless [`Caretaker::poll`] will.
    pub(super) fn begin(&mut self, re: Option<u64>, task: Upkeep) -> Option<SessionEvent> {
        let name = self.name;
        let outcome = match task {
            Upkeep::StartAtLogin(choice) => self.start_at_login(choice).map(Some),
            Upkeep::Backup(file, phrase) => self.spawn(re, move |directory| {
                on_screen::write(&file, name, directory, &phrase).map(|()| Done::BackedUp(file))
            }),
            Upkeep::Restore(file, phrase) => self.restore(re, file, phrase),
        };
        outcome.transpose().map(|outcome| answer(re, outcome))
    }

    fn restore(
        &mut self,
        re: Option<u64>,
        file: PathBuf,
        phrase: PassPhrase,
    ) -> Result<Option<UpkeepNotice>, Refusal> {
        let later = self.later.as_ref().ok_or_else(only_decury)?;
        if let Err(why) = later.in_place(self.is_in_background) {
            return Err((ErrorCode::NotAllowed, format!("nothing was restored, because {why}")));
        }
        let name = self.name;
        self.spawn(re, move |directory| {
            let (_, unpacked) = on_screen::unpack(&file, &phrase, Some(name), Some(directory))?;
            // A page's copy would stay among the data that is moved aside.
            if file.starts_with(directory.join(UPLOADS)) {
                _ = std::fs::remove_file(&file);
            }
            Ok(Done::Unpacked(unpacked))
        })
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
        let (later, directory) = self.later.as_ref().zip(self.directory.as_ref()).ok_or_else(only_decury)?;
        let apply = || -> Result<bool, LoginError> {
            let autostart = Autostart::new(&format!("decury-{}", self.name))?;
            match choice {
                Some(true) => autostart.turn_on(&later.at_login()?)?,
                Some(false) => autostart.turn_off()?,
                None => {}
            }
            Ok(autostart.command().is_some_and(|command| !names_other_data(&command, directory)))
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
        Some(Restart {
            unpacked: self.restored?,
            page,
            later: self.later?,
            is_in_background: self.is_in_background,
        })
    }
}

impl Restart {
    /// Puts the backup in place, and runs this program anew. Returns only if that fails.
    pub(super) fn run(self) -> RunError {
        let Restart { unpacked, page, later, is_in_background } = self;
        let install = || -> Result<Command, RunError> {
            let directory = unpacked.directory().to_owned();
            let _lock = DataDir::open(&directory)?;
            if let Some(aside) = unpacked.install()? {
                print_status(&format!("restored the backup; the former data is in {}", aside.display()));
            }
            // The backup has the page of its own time and computer.
            if let Some((address, secret)) = page {
                remembered::keep_page(&directory, address.port(), &secret)?;
            }
            Ok(later.in_place(is_in_background)?)
        };
        match install() {
            Ok(mut command) => daemon::become_command(&mut command).into(),
            Err(error) => error,
        }
    }
}

fn only_decury() -> Refusal {
    (ErrorCode::NotAllowed, "only the program decury can do this, and only with a data directory".to_owned())
}

fn answer(re: Option<u64>, outcome: Result<UpkeepNotice, Refusal>) -> SessionEvent {
    match outcome {
        Ok(notice) => SessionEvent::Notice { re, notice: notice.into() },
        Err((code, text)) => SessionEvent::Error { re, code, id: None, text: text.into() },
    }
}
