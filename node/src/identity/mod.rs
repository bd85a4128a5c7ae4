//! `node identity`: shows the user's key, and takes it to another computer.

pub mod file;
pub mod pass_phrase;

use std::io::{self, Write};
use std::path::{Path, PathBuf};

use clap::Subcommand;
use decury::base::id::UserName;
use decury::identity::UserSecret;
use decury::io::{NoEntropy, random_bytes};
use decury_engine::store::data_dir::lasting_path;
use decury_engine::store::snapshot::{self, SnapshotError};
use decury_engine::store::{STORE_FILE, exchange_user};
use decury_files::data_dir::{self, DataDir, DataError};
use decury_files::database::DatabaseError;
use decury_files::small_text::{self, TextError};
use decury_files::{pipe, private_file};
use decury_platform::status::print_status;
use thiserror::Error;

use file::{BadIdentityFile, IdentityFile, SealedIdentity};
use pass_phrase::{Ask, PassPhraseArgs, PassPhraseError};

/// Largest identity file in bytes. It leaves room for a mail around the key.
const FILE_MAX: u64 = 64 * 1024;

/// A task with the user's key.
#[derive(Clone, Debug, Subcommand)]
pub enum IdentityCommand {
    /// Print your name and your public key
    Show,
    /// Write your secret key to a file, for another computer or as a backup. Anyone who has it can act as you
    Export {
        /// The file, which must not exist yet, or - for the output
        file: PathBuf,
        /// Its pass phrase
        #[command(flatten)]
        phrase: PassPhraseArgs,
    },
    /// Use the key in a file from now on
    Import {
        /// A file that `export` has written, or - for the input
        file: PathBuf,
        /// Its pass phrase
        #[command(flatten)]
        phrase: PassPhraseArgs,
    },
}

/// The reason why a task failed.
#[derive(Debug, Error)]
pub enum IdentityError {
    #[error("{0} is running; end it with decury stop or !q first")]
    Running(UserName),
    /// The data directory cannot be used.
    #[error(transparent)]
    Data(#[from] DataError),
    /// The store cannot be opened.
    #[error(transparent)]
    Store(#[from] DatabaseError),
    /// The store of the running node cannot be copied.
    #[error(transparent)]
    Snapshot(#[from] SnapshotError),
    /// Nothing is kept in memory.
    #[error("a node with --data :memory: has no lasting identity")]
    Memory,
    /// There is no data of this user.
    #[error(
        "{0} has no identity yet: {1} does not exist. It is created when {0} starts to talk for the first time"
    )]
    Missing(UserName, PathBuf),
    /// The file cannot be written.
    #[error("cannot write {0}: {1}")]
    Write(PathBuf, io::Error),
    /// The file cannot be read, or is no short text.
    #[error("cannot read an identity from {0}: {1}")]
    Read(PathBuf, TextError),
    /// The file does not contain an exported key.
    #[error("{0} {1}")]
    NoIdentity(PathBuf, BadIdentityFile),
    /// The pass phrase does not open the file.
    #[error("wrong pass phrase for {0}")]
    WrongPassPhrase(PathBuf),
    /// There is no usable pass phrase.
    #[error(transparent)]
    PassPhrase(#[from] PassPhraseError),
    /// The system provides no random numbers.
    #[error(transparent)]
    Entropy(#[from] NoEntropy),
    #[error("cannot write to the output: {0}")]
    Output(io::Error),
}

/// Carries out a task for the user `name`, whose data is in `data` or at the default place.
///
/// `ask` asks for a pass phrase at the terminal, if there is one.
pub fn run(
    command: &IdentityCommand,
    name: UserName,
    data: Option<&Path>,
    ask: &Ask,
    out: &mut impl Write,
) -> Result<(), IdentityError> {
    let path = lasting_path(data, name)?.ok_or(IdentityError::Memory)?;
    let store = path.join(STORE_FILE);
    if !matches!(command, IdentityCommand::Import { .. }) && !store.exists() {
        return Err(IdentityError::Missing(name, store));
    }
    let lock = || {
        DataDir::open(&path).map_err(|error| match error {
            DataError::Taken(_) => IdentityError::Running(name),
            other => IdentityError::Data(other),
        })
    };
    let fresh = UserSecret::from_bytes(&random_bytes()?);
    let current = || -> Result<UserSecret, IdentityError> {
        if data_dir::is_taken(&path) {
            let copy = snapshot::take(&store, &path)?;
            return Ok(exchange_user(&copy.path().join(STORE_FILE), name, &fresh, None)?);
        }
        let _lock = lock()?;
        Ok(exchange_user(&store, name, &fresh, None)?)
    };
    let report = match command {
        IdentityCommand::Show => format!("{name}\n{}\n", current()?.key()),
        IdentityCommand::Export { file, phrase } => {
            let secret = current()?;
            let shown = pipe::output_name(file);
            let identity = match phrase.for_export(&shown, ask)? {
                Some(phrase) => IdentityFile::Sealed(SealedIdentity::new(&secret, &phrase, random_bytes()?)),
                None => IdentityFile::Open(secret),
            };
            let advice = match identity {
                IdentityFile::Open(_) => "it has no pass phrase, so keep it to yourself",
                IdentityFile::Sealed(_) => "only the pass phrase opens it",
            };
            let unwritable = |error| IdentityError::Write(shown.clone(), error);
            match pipe::open_to_write(file).map_err(unwritable)? {
                Some(mut pipe) => pipe.write_all(identity.to_string().as_bytes()).map_err(unwritable)?,
                None => write(file, &identity)?,
            }
            let words = format!("wrote the secret key of {name} to {}; {advice}", shown.display());
            if pipe::is_standard_output(file) {
                print_status(&words);
                return Ok(());
            }
            words + "\n"
        }
        IdentityCommand::Import { file, phrase } => {
            let directory = lock()?;
            let secret = read(file, phrase, ask)?;
            let mut report = format!("{name} has the key {} now\n", secret.key());
            // An empty directory begins with this key, and so has no former one.
            if let Some(kept) = replace(directory.path(), name, &secret, &secret)? {
                report += &format!("the former one is in {}\n", kept.display());
            }
            report
        }
    };
    out.write_all(report.as_bytes()).and_then(|()| out.flush()).map_err(IdentityError::Output)
}

/// Gives a locked data directory another key. Returns the file that has the former one, if that differs.
///
/// A directory without a key counts as having had `fresh`.
pub(crate) fn replace(
    directory: &Path,
    name: UserName,
    fresh: &UserSecret,
    secret: &UserSecret,
) -> Result<Option<PathBuf>, IdentityError> {
    let store = directory.join(STORE_FILE);
    let former = exchange_user(&store, name, fresh, None)?;
    if former == *secret {
        return Ok(None);
    }
    let kept = directory.join(format!("identity-{}", former.key().short()));
    // The file exists if this key was replaced before.
    if !kept.exists() {
        write(&kept, &IdentityFile::Open(former))?;
    }
    exchange_user(&store, name, secret, Some(secret))?;
    Ok(Some(kept))
}

/// Writes a key to a new file that only its owner can read.
fn write(path: &Path, identity: &IdentityFile) -> Result<(), IdentityError> {
    private_file::write_new(path, identity.to_string().as_bytes())
        .map_err(|error| IdentityError::Write(path.to_owned(), error))
}

/// Reads a key. If the file is protected, `phrases` must have its pass phrase.
fn read(path: &Path, phrases: &PassPhraseArgs, ask: &Ask) -> Result<UserSecret, IdentityError> {
    let shown = pipe::input_name(path);
    let text = small_text::read(path, FILE_MAX).map_err(|error| IdentityError::Read(shown.clone(), error))?;
    match text.parse().map_err(|bad| IdentityError::NoIdentity(shown.clone(), bad))? {
        IdentityFile::Open(secret) => Ok(secret),
        IdentityFile::Sealed(sealed) => {
            let secret = phrases.for_import(&shown, ask)?.iter().find_map(|phrase| sealed.open(phrase));
            secret.ok_or(IdentityError::WrongPassPhrase(shown))
        }
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[test]
    fn a_key_goes_to_another_computer_and_the_one_there_is_kept() {
        let scratch = tempfile::tempdir().unwrap();
        let [here, there, file] = ["here", "there", "key"].map(|name| scratch.path().join(name));
        let name = "ann".parse().unwrap();
        let run = |command, data: &Path| {
            let mut out = Vec::new();
            run(&command, name, Some(data), &|_| Ok(None), &mut out).map(|()| String::from_utf8(out).unwrap())
        };
        assert!(matches!(run(IdentityCommand::Show, &here), Err(IdentityError::Missing(..))));
        for (data, byte) in [(&here, 1), (&there, 2)] {
            fs::create_dir_all(data).unwrap();
            exchange_user(&data.join(STORE_FILE), name, &UserSecret::from_bytes(&[byte; 32]), None).unwrap();
        }
        let (mine, other) = (run(IdentityCommand::Show, &here), run(IdentityCommand::Show, &there).unwrap());
        let mine = mine.unwrap();
        assert_ne!(mine, other);
        run(IdentityCommand::Export { file: file.clone(), phrase: PassPhraseArgs::default() }, &here)
            .unwrap();
        assert!(
            run(IdentityCommand::Export { file: file.clone(), phrase: PassPhraseArgs::default() }, &here)
                .is_err(),
            "it exists"
        );
        run(IdentityCommand::Import { file: file.clone(), phrase: PassPhraseArgs::default() }, &there)
            .unwrap();
        assert_eq!(run(IdentityCommand::Show, &there).unwrap(), mine);
        let former = there.join(format!("identity-{}", UserSecret::from_bytes(&[2; 32]).key().short()));
        run(IdentityCommand::Import { file: former, phrase: PassPhraseArgs::default() }, &there).unwrap();
        assert_eq!(run(IdentityCommand::Show, &there).unwrap(), other);
        fs::write(&file, "hello").unwrap();
        assert!(matches!(
            run(IdentityCommand::Import { file, phrase: PassPhraseArgs::default() }, &there),
            Err(IdentityError::NoIdentity(..))
        ));
    }

    #[test]
    fn an_exported_key_can_have_a_pass_phrase() {
        let scratch = tempfile::tempdir().unwrap();
        let (data, file) = (scratch.path().join("data"), scratch.path().join("key"));
        let (name, secret) = ("ann".parse().unwrap(), UserSecret::from_bytes(&[1; 32]));
        fs::create_dir_all(&data).unwrap();
        exchange_user(&data.join(STORE_FILE), name, &secret, None).unwrap();
        let phrase = PassPhraseArgs::default;
        let run = |command, typed: Option<&'static str>| {
            run(&command, name, Some(&data), &move |_| Ok(typed.map(str::to_owned)), &mut Vec::new())
        };
        run(IdentityCommand::Export { file: file.clone(), phrase: phrase() }, Some("horse")).unwrap();
        let import = || IdentityCommand::Import { file: file.clone(), phrase: phrase() };
        let said = |typed| run(import(), typed).map_err(|error| error.to_string());
        assert_eq!(said(Some("house")), Err(format!("wrong pass phrase for {}", file.display())));
        assert!(said(None).unwrap_err().contains("--pass-phrase-file"));
        assert_eq!(said(Some("horse")), Ok(()));
    }
}
