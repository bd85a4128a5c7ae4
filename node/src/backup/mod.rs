//! `decury backup` and `decury restore`: all data of a user in one file.
//!
//! The file is a tar archive in gzip (`archive`), which a pass phrase may encrypt (`sealed`). `snapshot` copies the stores
//! of a running node.

mod archive;
mod interruption;
mod sealed;
mod snapshot;

use std::fs::{self, File};
use std::io::{self, BufReader, Read, Seek as _, Write as _};
use std::path::{Path, PathBuf};

use clap::{Args, Subcommand};
use decury::base::id::UserName;
use decury::io::{NoEntropy, random_bytes};
use decury_cli::data_dir::{self, DataDir, DataError};
use decury_cli::database::DatabaseError;
use decury_cli::platform::files::{rename_to_new, sync_name};
use decury_cli::private_file;
use ring::aead::{AES_256_GCM, LessSafeKey, UnboundKey};
use tempfile::{NamedTempFile, TempDir};
use thiserror::Error;

use crate::identity::file::cipher;
use crate::identity::pass_phrase::{Ask, PassPhraseArgs, PassPhraseError};
use crate::store::data_dir::default_path;
use crate::store::{FORMAT, STORE_FILE};
use interruption::Interruption;
use sealed::{Opener, Sealer};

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
    /// The file, which must not exist yet
    file: PathBuf,
    #[command(flatten)]
    phrase: PassPhraseArgs,
}

/// The arguments of `restore`.
#[derive(Clone, Debug, Args)]
pub struct RestoreArgs {
    /// A file that `backup` has written
    file: PathBuf,
    /// Restore it although you have data here already. That is moved aside, and kept
    #[arg(long)]
    replace: bool,
    #[command(flatten)]
    phrase: PassPhraseArgs,
}

#[derive(Debug, Error)]
pub(crate) enum BackupError {
    #[error("--data :memory: has no data to save or restore")]
    Memory,
    #[error("{0} has no data yet: {1} does not exist")]
    Missing(UserName, PathBuf),
    #[error("{0} exists already; choose another name")]
    Exists(PathBuf),
    #[error("cannot write {0}: {1}")]
    Write(PathBuf, io::Error),
    #[error("cannot read {0}: {1}")]
    Read(PathBuf, io::Error),
    #[error("{0} is damaged, or no backup of decury ({1}); nothing was changed")]
    Damaged(PathBuf, io::Error),
    #[error("wrong pass phrase for {0}, or it is damaged; nothing was changed")]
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
    Store(#[from] DatabaseError),
    #[error(transparent)]
    PassPhrase(#[from] PassPhraseError),
    #[error(transparent)]
    Entropy(#[from] NoEntropy),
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
    if file.symlink_metadata().is_ok() {
        return Err(BackupError::Exists(file.clone()));
    }
    let unwritable = |error| BackupError::Write(file.clone(), error);
    let beside = std::path::absolute(file).map_err(unwritable)?.with_file_name("");
    fs::metadata(&beside).map_err(unwritable)?;
    let phrase = args.phrase.for_export(file, ask)?;
    let interruption = Interruption::catch().map_err(unwritable)?;
    let mut part =
        NamedTempFile::with_prefix_in(".decury-", &beside).map_err(|it| unwritable(it.kind().into()))?;
    let mut out = interruption.guard(&mut part);
    let pack = || match phrase {
        Some(phrase) => {
            let salt: [u8; sealed::SALT] = random_bytes()?;
            out.write_all(&[sealed::HEAD, &salt].concat()).map_err(unwritable)?;
            let sealer = Sealer::new(out, cipher(&phrase, &salt));
            archive::pack(&directory, name, sealer, file)?.finish().map_err(unwritable)?;
            Ok("only the pass phrase opens it")
        }
        None => {
            archive::pack(&directory, name, out, file)?;
            Ok("it has your secret key and no pass phrase, so keep it to yourself")
        }
    };
    let advice = interruption.overrule(pack())?;
    part.as_file().sync_all().map_err(unwritable)?;
    let part = part.into_temp_path();
    rename_to_new(&part, file).and_then(|()| sync_name(file)).map_err(unwritable)?;
    Ok(format!("wrote the data of {name} to {}; {advice}", file.display()))
}

/// Restores a backup, which must be one of the user `given` if there is one. Returns its user, and the words for them.
pub(crate) fn restore(
    args: &RestoreArgs,
    given: Option<UserName>,
    data: Option<&Path>,
    ask: &Ask,
) -> Result<(UserName, String), BackupError> {
    let source = Source::open(args, ask)?;
    let name = archive::unpack(source.content()?, None)
        .map_err(|error| BackupError::Damaged(args.file.clone(), error))?;
    if given.is_some_and(|given| given != name) {
        return Err(BackupError::OtherUser(name));
    }
    let directory = directory(data, name)?;
    if data_dir::is_taken(&directory) {
        return Err(BackupError::Running(name));
    }
    let _lock = DataDir::open(&directory)?;
    let unwritable = |error| BackupError::Write(directory.clone(), error);
    let former = archive::profile(&directory).map_err(unwritable)?;
    if !former.is_empty() && !args.replace {
        return Err(BackupError::Occupied(name, directory));
    }
    let interruption = Interruption::catch().map_err(unwritable)?;
    let unpacked = TempDir::with_prefix_in(".restore-", &directory).map_err(unwritable)?;
    let content = interruption.guard(source.content()?);
    interruption.overrule(archive::unpack(content, Some(unpacked.path())).map_err(unwritable))?;
    FORMAT.open(&unpacked.path().join(STORE_FILE), |_| Ok(()))?;

    let mut words = format!("restored the data of {name} in {}", directory.display());
    if !former.is_empty() {
        let aside = TempDir::with_prefix_in("replaced-", &directory).map_err(unwritable)?.keep();
        private_file::repair(&aside);
        move_profile(&directory, &aside).map_err(unwritable)?;
        words += &format!("; the former data is in {}", aside.display());
    }
    move_profile(unpacked.path(), &directory).map_err(unwritable)?;
    Ok((name, words))
}

/// Reads bytes in each way that `restore` does, for the fuzzer. Returns the user of a sound backup.
#[doc(hidden)]
pub fn check(bytes: &[u8]) -> Option<UserName> {
    let key = LessSafeKey::new(UnboundKey::new(&AES_256_GCM, &[0; 32]).ok()?);
    let opened = archive::unpack(Opener::new(bytes, key), None);
    opened.or_else(|_| archive::read_entries(bytes, None)).or_else(|_| archive::unpack(bytes, None)).ok()
}

fn move_profile(from: &Path, to: &Path) -> io::Result<()> {
    for name in archive::profile(from)? {
        fs::rename(from.join(&name), to.join(&name))?;
    }
    sync_name(&to.join(STORE_FILE))
}

fn directory(data: Option<&Path>, name: UserName) -> Result<PathBuf, BackupError> {
    match data {
        Some(path) if data_dir::is_memory(path) => Err(BackupError::Memory),
        Some(path) => Ok(path.to_owned()),
        None => Ok(default_path(name)?),
    }
}

/// A backup that can be read several times.
struct Source<'a> {
    path: &'a Path,
    file: File,
    key: Option<LessSafeKey>,
}

impl<'a> Source<'a> {
    fn open(args: &'a RestoreArgs, ask: &Ask) -> Result<Source<'a>, BackupError> {
        let path = &args.file;
        let unreadable = |error| BackupError::Read(path.clone(), error);
        let file = File::open(path).map_err(unreadable)?;
        let mut head = Vec::new();
        (&file)
            .take((sealed::HEAD.len() + sealed::SALT) as u64)
            .read_to_end(&mut head)
            .map_err(unreadable)?;
        let mut source = Source { path, file, key: None };
        let Some(salt) = head.strip_prefix(sealed::HEAD) else { return Ok(source) };
        for phrase in args.phrase.for_import(path, ask)? {
            source.key = Some(cipher(&phrase, salt));
            if source.content()?.read(&mut [0]).is_ok() {
                return Ok(source);
            }
        }
        Err(BackupError::WrongPassPhrase(path.clone()))
    }

    fn content(&self) -> Result<Box<dyn Read + '_>, BackupError> {
        let start = self.key.as_ref().map_or(0, |_| sealed::HEAD.len() + sealed::SALT);
        let unreadable = |error| BackupError::Read(self.path.to_owned(), error);
        (&self.file).seek(io::SeekFrom::Start(start as u64)).map_err(unreadable)?;
        let file = BufReader::new(&self.file);
        Ok(match &self.key {
            Some(key) => Box::new(Opener::new(file, key.clone())),
            None => Box::new(file),
        })
    }
}
