//! `decury backup` and `decury restore`: all data of a user in one file.
//!
//! The file is a tar archive in gzip (`archive`), which a pass phrase may encrypt (`sealed`). `source` opens it again,
//! `extract` reads it, and `unpacked` and `leftovers` put it in place. `on_screen` has the same tasks for a user who gives no command.

mod archive;
mod extract;
mod interruption;
pub(crate) mod leftovers;
pub(crate) mod on_screen;
mod sealed;
mod source;
mod unpacked;

use std::fs;
use std::io::{self, BufWriter, IsTerminal as _, Write};
use std::path::{Path, PathBuf};

use clap::{Args, Subcommand};
use decury::base::id::UserName;
use decury::io::{NoEntropy, random_bytes};
use decury_engine::store::STORE_FILE;
use decury_engine::store::data_dir::lasting_path;
use decury_engine::store::scratch::unfinished_file;
use decury_engine::store::snapshot::SnapshotError;
use decury_files::data_dir::{self, DataDir, DataError};
use decury_files::owner;
use decury_files::pipe;
use decury_files::platform::{rename_to_new, sync_content, sync_name};
use decury_model::{Argument, BACKUP_MAX, RESTORE_BY_COMMAND, Sentence, left_out_of_backup, sentence};
use ring::aead::{AES_256_GCM, LessSafeKey, UnboundKey};
use thiserror::Error;

use crate::identity::file::cipher;
use crate::identity::pass_phrase::{Ask, PassPhraseArgs, PassPhraseError};
use extract::{Damage, ExtractError};
use interruption::Interruption;
use sealed::{Opener, Sealer};
use source::Source;
pub(crate) use unpacked::Unpacked;

/// A task with all data of the user.
#[derive(Clone, Debug, Subcommand)]
pub enum BackupCommand {
    /// Write your key, messages, settings and visitors to one file, also while your node runs
    Backup(BackupArgs),
    /// Bring back what `backup` has written
    Restore(RestoreArgs),
}

/// The arguments of `backup`.
#[derive(Clone, Debug, Args)]
pub struct BackupArgs {
    /// The file, which must not exist yet, or - for the output
    pub(crate) file: PathBuf,
    #[command(flatten)]
    phrase: PassPhraseArgs,
}

/// The arguments of `restore`.
#[derive(Clone, Debug, Args)]
pub struct RestoreArgs {
    /// A file that `backup` has written, or - for the input
    file: PathBuf,
    /// Restore it although you have data here already. That is moved aside, and kept
    #[arg(long)]
    replace: bool,
    #[command(flatten)]
    phrase: PassPhraseArgs,
}

#[derive(Debug, Error)]
pub(crate) enum BackupError {
    #[error("{}", self.to_sentence())]
    Memory,
    #[error("{0} has no data yet: {1} does not exist")]
    Missing(UserName, PathBuf),
    #[error("{}", self.to_sentence())]
    Exists(PathBuf),
    #[error("a backup is no text for a terminal; name a file, or use a pipe. A file that is called - is ./-")]
    Terminal,
    #[error(
        "cannot keep the content of the pipe in {0} while it is checked: {1}; TMPDIR names another place"
    )]
    Spool(PathBuf, io::Error),
    #[error("{}", self.to_sentence())]
    Write(PathBuf, io::Error),
    #[error("{}", self.to_sentence())]
    Read(PathBuf, io::Error),
    #[error("{}", self.to_sentence())]
    Damaged(PathBuf, Damage),
    #[error("{}", self.to_sentence())]
    Newer(PathBuf),
    #[error("{}", self.to_sentence())]
    NoRoom(PathBuf, PathBuf),
    #[error("{}", self.to_sentence())]
    TooLarge(PathBuf),
    #[error("{}", self.to_sentence())]
    NotYours(UserName),
    #[error("{}", self.to_sentence())]
    WrongPassPhrase(PathBuf),
    #[error("this is a backup of {0}; restore it without --name")]
    OtherUser(UserName),
    #[error("{0} is running; end it with decury stop first")]
    Running(UserName),
    #[error("{0} has data in {1} already, and nothing was changed; --replace moves that aside")]
    Occupied(UserName, PathBuf),
    #[error("interrupted; nothing was changed")]
    Interrupted,
    #[error(transparent)]
    Data(#[from] DataError),
    #[error(transparent)]
    Snapshot(#[from] SnapshotError),
    #[error(transparent)]
    PassPhrase(#[from] PassPhraseError),
    #[error(transparent)]
    Entropy(#[from] NoEntropy),
}

/// These are the errors that a page can meet.
impl Argument for BackupError {
    fn to_sentence(&self) -> Sentence {
        match self {
            Self::Memory => sentence!("--data :memory: has no data to save or restore"),
            Self::Exists(file) => {
                sentence!("{file} exists already; choose another name", file = file.display())
            }
            Self::Write(file, why) => sentence!("cannot write {file}: {why}", file = file.display()),
            Self::Read(file, why) => sentence!("cannot read {file}: {why}", file = file.display()),
            Self::Damaged(file, why) => sentence!(
                "{file} is damaged, or no backup of decury ({why}); nothing was changed",
                file = file.display(),
                why = Sentence::words(why)
            ),
            Self::Newer(file) => sentence!(
                "{file} is from a newer version of decury; nothing was changed. Restore it with that version",
                file = file.display()
            ),
            Self::NoRoom(file, place) => sentence!(
                "the disk of {place} has no room for the files in {file}; nothing was changed. Make room, and try again",
                file = file.display(),
                place = place.display()
            ),
            Self::TooLarge(file) => sentence!(
                "{file} holds more than 8 GiB, which only the command decury restore takes; nothing was changed",
                file = file.display()
            ),
            Self::NotYours(user) => {
                sentence!("this is a backup of another user, {user:#}; nothing was changed")
            }
            Self::WrongPassPhrase(file) => sentence!(
                "wrong pass phrase for {file}, or it is damaged; nothing was changed",
                file = file.display()
            ),
            other => Sentence::words(other),
        }
    }
}

impl BackupError {
    /// Explains why the backup `file` cannot be extracted into a data directory.
    fn of_extraction(error: ExtractError, file: &Path, directory: &Path) -> BackupError {
        match error {
            ExtractError::Damaged(damage) => BackupError::Damaged(file.to_owned(), damage),
            ExtractError::TooLarge => BackupError::NoRoom(file.to_owned(), directory.to_owned()),
            ExtractError::Write(error) => BackupError::Write(directory.to_owned(), error),
        }
    }
}

/// Writes a backup. Returns the words for the user.
pub(crate) fn write(
    args: &BackupArgs,
    name: UserName,
    data: Option<&Path>,
    ask: &Ask,
) -> Result<String, BackupError> {
    let (file, directory) = (&args.file, directory(data, name)?);
    if !directory.join(STORE_FILE).exists() {
        return Err(BackupError::Missing(name, directory.join(STORE_FILE)));
    }
    let shown = pipe::output_name(file);
    let unwritable = |error| BackupError::Write(shown.clone(), error);
    let pipe = pipe::open_to_write(file).map_err(unwritable)?;
    let beside = std::path::absolute(file).map_err(unwritable)?.with_file_name("");
    match &pipe {
        Some(pipe) if pipe.is_terminal() => return Err(BackupError::Terminal),
        Some(_) => {}
        None if file.symlink_metadata().is_ok() => return Err(BackupError::Exists(file.clone())),
        None => _ = fs::metadata(&beside).map_err(unwritable)?,
    }
    let phrase = args.phrase.for_export(&shown, ask)?;
    let interruption = Interruption::catch().map_err(unwritable)?;
    let pack = |out: &mut dyn Write| {
        let mut out = BufWriter::new(interruption.guard(out));
        let packed = pack(&directory, name, phrase.as_deref(), &mut out, &shown);
        interruption.overrule(packed.and_then(|left_out| out.flush().map(|()| left_out).map_err(unwritable)))
    };
    let left_out = match pipe {
        Some(mut pipe) => pack(&mut pipe)?,
        None => write_new(file, &beside, pack)?,
    };
    let advice = match phrase {
        Some(_) => "only the pass phrase opens it",
        None => "it has your secret key and no pass phrase, so keep it to yourself",
    };
    let mut words = format!("wrote the data of {name} to {}; {advice}", shown.display());
    if !left_out.is_empty() {
        words += &format!(". Note that {}", left_out_of_backup(&left_out));
    }
    if is_too_large_for_screens(&directory) {
        words += &format!(". {RESTORE_BY_COMMAND}");
    }
    Ok(words)
}

/// Whether only the command can restore a backup of this directory.
pub(crate) fn is_too_large_for_screens(directory: &Path) -> bool {
    archive::unpacked_size(directory) > BACKUP_MAX
}

/// Fills a temporary file in the directory `beside`, and gives it its name once it is whole.
fn write_new<T>(
    file: &Path,
    beside: &Path,
    fill: impl FnOnce(&mut dyn Write) -> Result<T, BackupError>,
) -> Result<T, BackupError> {
    let unwritable = |error| BackupError::Write(file.to_owned(), error);
    let mut part = unfinished_file(beside).map_err(|it| unwritable(it.kind().into()))?;
    let filled = fill(&mut part)?;
    sync_content(part.as_file()).map_err(unwritable)?;
    let part = part.into_temp_path();
    rename_to_new(&part, file).and_then(|()| sync_name(file)).map_err(unwritable)?;
    Ok(filled)
}

/// Writes a user's data to `out`, which goes to the file `shown`. Returns the paths that it has left out.
fn pack(
    directory: &Path,
    name: UserName,
    phrase: Option<&str>,
    mut out: impl Write,
    shown: &Path,
) -> Result<Vec<PathBuf>, BackupError> {
    let Some(phrase) = phrase else { return Ok(archive::pack(directory, name, out, shown)?.1) };
    let unwritable = |error| BackupError::Write(shown.to_owned(), error);
    let salt: [u8; sealed::SALT] = random_bytes()?;
    out.write_all(&[sealed::HEAD, &salt].concat()).map_err(unwritable)?;
    let sealer = Sealer::new(out, cipher(phrase, &salt));
    let (sealer, left_out) = archive::pack(directory, name, sealer, shown)?;
    sealer.finish().map_err(unwritable)?;
    Ok(left_out)
}

/// Restores a backup, which must be one of the user `given` if there is one. Returns its user, and the words for them.
pub(crate) fn restore(
    args: &RestoreArgs,
    given: Option<UserName>,
    data: Option<&Path>,
    ask: &Ask,
) -> Result<(UserName, String), BackupError> {
    let source =
        Source::open(&args.file, pipe::input_name(&args.file), |file| args.phrase.for_import(file, ask))?;
    let name = source.user()?;
    let directory = directory(data, name)?;
    source.check(&directory, u64::MAX)?;
    if given.is_some_and(|given| given != name) {
        return Err(BackupError::OtherUser(name));
    }
    if data_dir::is_taken(&directory) {
        return Err(BackupError::Running(name));
    }
    let handover = owner::handover(&directory);
    let _lock = DataDir::open(&directory)?;
    let unwritable = |error| BackupError::Write(directory.clone(), error);
    leftovers::tidy(&directory).map_err(unwritable)?;
    let former = archive::profile(&directory).map_err(unwritable)?;
    if !former.is_empty() && !args.replace {
        return Err(BackupError::Occupied(name, directory));
    }
    let interruption = Interruption::catch().map_err(unwritable)?;
    let content = interruption.guard(source.content()?);
    let unpacked = interruption.overrule(Unpacked::new(content, &source.name, &directory))?;

    let mut words = format!("restored the data of {name} in {}", directory.display());
    if let Some(aside) = unpacked.install()? {
        words += &format!("; the former data is in {}", aside.display());
    }
    if let Some(command) = handover {
        words += &format!("; only you can read it, so give it to the owner of that place with: {command}");
    }
    Ok((name, words))
}

/// Reads bytes in each way that `restore` does, for the fuzzer. Returns the user of a sound backup.
#[doc(hidden)]
pub fn check(bytes: &[u8]) -> Option<UserName> {
    let key = LessSafeKey::new(UnboundKey::new(&AES_256_GCM, &[0; 32]).ok()?);
    let opened = extract::all(Opener::new(bytes, key), u64::MAX, None);
    let opened = opened.or_else(|_| extract::all_of_tar(bytes, u64::MAX, None));
    opened.or_else(|_| extract::all(bytes, u64::MAX, None)).ok()
}

fn directory(data: Option<&Path>, name: UserName) -> Result<PathBuf, BackupError> {
    lasting_path(data, name)?.ok_or(BackupError::Memory)
}
