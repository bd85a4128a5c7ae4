//! Does what screens ask of the program itself: backups, the restart with a backup or another computer's key, and the start at login.
//!
//! A restore unpacks and checks the backup while the node runs. The node then ends as usual, swaps the directories, and
//! replaces its own process. So nothing in a session ever changes its user or its store.

use std::io;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::thread::JoinHandle;

use crossbeam_channel::{Receiver, unbounded};
use decury::base::id::UserName;
use decury::io::Waker;
use decury_desktop::autostart::Autostart;
use decury_desktop::daemon;
use decury_files::data_dir::DataDir;
use decury_model::UPLOADS;
use decury_model::payload::device::Welcome;
use decury_model::{
    Argument, DeviceCode, ErrorCode, PassPhrase, Program, Sentence, SessionEvent, Upkeep, UpkeepNotice,
    sentence,
};
use decury_platform::status::print_status;
use decury_tracker::protocol::token::TrackerToken;
use thiserror::Error;

use super::error::RunError;
use super::new_device;
use crate::backup::{BackupError, Unpacked, is_too_large_for_screens, leftovers, on_screen};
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
    /// The address of the node's socket.
    bind: SocketAddr,
    /// What the program starts again with.
    replacement: Option<Replacement>,
}

struct Job {
    re: Option<u64>,
    progress: Receiver<Progress>,
    /// The thread, if it writes to the disk. One that waits for another computer can be left behind.
    writer: Option<JoinHandle<()>>,
}

enum Progress {
    /// The answer follows.
    Interim(UpkeepNotice),
    Done(UpkeepNotice),
    Ready(Replacement),
    Failed(Refusal),
}

enum Replacement {
    Backup(Unpacked),
    Key(Box<DeviceCode>, Box<Welcome>),
}

/// What is left to do once the node has let go of its data.
pub(super) struct Restart {
    replacement: Replacement,
    directory: PathBuf,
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

type Refusal = (ErrorCode, Sentence);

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
        Caretaker {
            name,
            directory,
            later,
            is_in_background,
            waker,
            job: None,
            bind: args.bind,
            replacement: None,
        }
    }

    /// Begins a task. Returns its answer, unless [`Caretaker::poll`] will.
    pub(super) fn begin(&mut self, re: Option<u64>, task: Upkeep) -> Option<SessionEvent> {
        let name = self.name;
        let outcome = match task {
            Upkeep::StartAtLogin(choice) => self.start_at_login(choice).map(Some),
            Upkeep::Backup(file, phrase) => self.work_on_disk(re, move |directory, report| {
                let left_out = on_screen::write(&file, name, directory, &phrase)?;
                if !left_out.is_empty() {
                    report(Progress::Interim(UpkeepNotice::LeftOut(left_out)));
                }
                if is_too_large_for_screens(directory) {
                    report(Progress::Interim(UpkeepNotice::BackupTooLarge));
                }
                Ok(Progress::Done(UpkeepNotice::BackedUp(file)))
            }),
            Upkeep::Restore(file, phrase) => self.restore(re, file, phrase),
            Upkeep::Pair(code) => self.pair(re, code),
            Upkeep::MeasureReplaced => Ok(Some(UpkeepNotice::Replaced(
                self.directory.as_deref().map_or(0, leftovers::replaced_size),
            ))),
            Upkeep::DeleteReplaced => self.work_on_disk(re, |directory, _| {
                leftovers::delete_replaced(directory)
                    .map_err(|error| BackupError::Write(directory.to_owned(), error))?;
                Ok(Progress::Done(UpkeepNotice::Replaced(0)))
            }),
        };
        outcome.transpose().map(|outcome| answer(re, outcome))
    }

    fn check_restart(&self) -> Result<(), Refusal> {
        let command = self.later.as_ref().ok_or_else(only_decury)?.in_place(self.is_in_background, &[]);
        command.map(drop).map_err(|why| {
            (
                ErrorCode::NotAllowed,
                sentence!("nothing was changed, because {why}", why = Sentence::words(why)),
            )
        })
    }

    fn restore(
        &mut self,
        re: Option<u64>,
        file: PathBuf,
        phrase: PassPhrase,
    ) -> Result<Option<UpkeepNotice>, Refusal> {
        self.check_restart()?;
        let name = self.name;
        self.work_on_disk(re, move |directory, _| {
            let (_, unpacked) = on_screen::unpack(&file, &phrase, Some(name), Some(directory))?;
            // A page's copy would stay among the data that is moved aside.
            if file.starts_with(directory.join(UPLOADS)) {
                _ = std::fs::remove_file(&file);
            }
            Ok(Progress::Ready(Replacement::Backup(unpacked)))
        })
    }

    fn pair(&mut self, re: Option<u64>, code: Box<DeviceCode>) -> Result<Option<UpkeepNotice>, Refusal> {
        self.check_restart()?;
        if code.name != self.name {
            let text = sentence!(
                "this code adds a computer of {other:#}, and this one belongs to {me:#}",
                other = code.name,
                me = self.name
            );
            return Err((ErrorCode::NotAllowed, text));
        }
        let bind = self.bind;
        let (progress, _) = self.spawn(move |report| {
            match new_device::ask(bind, &code, |it| report(Progress::Interim(UpkeepNotice::Digits(it)))) {
                Ok(welcome) => Progress::Ready(Replacement::Key(code, Box::new(welcome))),
                Err(error) => Progress::Failed((ErrorCode::Unreachable, Sentence::words(error))),
            }
        })?;
        self.job = Some(Job { re, progress, writer: None });
        Ok(None)
    }

    fn work_on_disk(
        &mut self,
        re: Option<u64>,
        work: impl FnOnce(&Path, &dyn Fn(Progress)) -> Result<Progress, BackupError> + Send + 'static,
    ) -> Result<Option<UpkeepNotice>, Refusal> {
        let directory =
            self.directory.clone().ok_or((ErrorCode::NotAllowed, BackupError::Memory.to_sentence()))?;
        let failed =
            |error: BackupError| Progress::Failed((ErrorCode::StoreUnavailable, error.to_sentence()));
        let (progress, thread) = self.spawn(move |report| work(&directory, report).unwrap_or_else(failed))?;
        self.job = Some(Job { re, progress, writer: Some(thread) });
        Ok(None)
    }

    /// Starts a task's thread. It replaces a wait for another computer, which the user has then given up.
    fn spawn(
        &self,
        work: impl FnOnce(&dyn Fn(Progress)) -> Progress + Send + 'static,
    ) -> Result<(Receiver<Progress>, JoinHandle<()>), Refusal> {
        if self.job.as_ref().is_some_and(|job| job.writer.is_some()) || self.replacement.is_some() {
            let text = sentence!("another backup is being written or restored; try again afterwards");
            return Err((ErrorCode::Busy, text));
        }
        let ((sender, progress), waker) = (unbounded(), self.waker.clone());
        let report = move |progress| {
            _ = sender.send(progress);
            waker.wake();
        };
        let thread =
            std::thread::Builder::new().name("upkeep".to_owned()).spawn(move || report(work(&report)));
        Ok((
            progress,
            thread.map_err(|error| (ErrorCode::Busy, sentence!("cannot start a thread: {error}")))?,
        ))
    }

    /// Returns the next news of a task.
    pub(super) fn poll(&mut self) -> Option<SessionEvent> {
        let outcome = match self.job.as_ref()?.progress.try_recv().ok()? {
            Progress::Interim(notice) => return Some(answer(None, Ok(notice))),
            Progress::Done(notice) => Ok(notice),
            Progress::Ready(replacement) => Ok(match self.replacement.insert(replacement) {
                Replacement::Backup(_) => UpkeepNotice::Restoring,
                Replacement::Key(..) => UpkeepNotice::Paired,
            }),
            Progress::Failed(refusal) => Err(refusal),
        };
        Some(answer(self.job.take()?.re, outcome))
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
        let is_on = apply().map_err(|error| {
            (
                ErrorCode::NotAllowed,
                sentence!("cannot change the start at login: {why}", why = Sentence::words(error)),
            )
        })?;
        Ok(UpkeepNotice::StartsAtLogin(is_on))
    }

    /// Waits for a backup that is being written, since a part of it would stay. Returns the restart, if one is due.
    pub(super) fn finish(self, page: Option<(SocketAddr, [u8; 32])>) -> Option<Restart> {
        if let Some(writer) = self.job.and_then(|job| job.writer) {
            _ = writer.join();
        }
        Some(Restart {
            replacement: self.replacement?,
            directory: self.directory?,
            page,
            later: self.later?,
            is_in_background: self.is_in_background,
        })
    }
}

impl Restart {
    /// Puts the backup or the key in place, and runs this program anew. Returns only if that fails.
    pub(super) fn run(self) -> RunError {
        match self.install() {
            Ok(mut command) => daemon::become_command(&mut command).into(),
            Err(error) => error,
        }
    }

    fn install(self) -> Result<Command, RunError> {
        let peers = match &self.replacement {
            Replacement::Backup(_) => &[][..],
            Replacement::Key(code, _) => &code.addresses,
        };
        let command = self.later.in_place(self.is_in_background, peers)?;
        let directory = &self.directory;
        let _lock = DataDir::open(directory)?;
        match self.replacement {
            Replacement::Backup(unpacked) => {
                if let Some(aside) = unpacked.install()? {
                    print_status(&format!("restored the backup; the former data is in {}", aside.display()));
                }
            }
            Replacement::Key(code, welcome) => {
                new_device::keep_key(&code, &welcome, directory)?;
                remembered::keep_trackers(
                    directory,
                    &welcome.trackers,
                    welcome.token.map(TrackerToken::from_bytes),
                )?;
            }
        }
        // A backup has the page of its own time and computer.
        if let Some((address, secret)) = self.page {
            remembered::keep_page(directory, address.port(), &secret)?;
        }
        Ok(command)
    }
}

fn only_decury() -> Refusal {
    (ErrorCode::NotAllowed, sentence!("only the program decury can do this, and only with a data directory"))
}

fn answer(re: Option<u64>, outcome: Result<UpkeepNotice, Refusal>) -> SessionEvent {
    match outcome {
        Ok(notice) => SessionEvent::Notice { re, notice: notice.into() },
        Err((code, text)) => SessionEvent::Error { re, code, id: None, text },
    }
}
