//! The reasons why a node ends with an error.

use std::io;
use std::net::SocketAddr;
use std::path::PathBuf;

use decury::base::id::UserName;
use decury::io::NoEntropy;
use decury_files::data_dir::DataError;
use decury_files::database::DatabaseError;
use decury_tracker::host::StartError;
use thiserror::Error;

/// The reason why a node could not start or continue. Each message is one sentence for the user.
#[derive(Debug, Error)]
pub(crate) enum RunError {
    #[error(transparent)]
    Certificate(#[from] decury_web::BadCertificate),
    /// Another node uses the data directory.
    #[error(
        "another running node uses the data directory {0}; end it with decury stop, or choose another name with \
         --name or another directory with --data"
    )]
    DataTaken(PathBuf),
    /// `decury` runs already, and the options ask for more than a screen.
    #[error(
        "{0} is running already on this computer, and cannot take these options; use decury's full \
         screen, decury --web, decury send or decury tail, or end it with decury stop"
    )]
    Running(UserName),
    /// The data directory cannot be used.
    #[error(transparent)]
    Data(#[from] DataError),
    /// The store cannot be opened.
    #[error(transparent)]
    Store(#[from] DatabaseError),
    /// The other computer has not given the user's key.
    #[error(transparent)]
    KeyRequest(#[from] decury_engine::session::KeyRequestFailure),
    /// That key cannot be stored.
    #[error(transparent)]
    Identity(#[from] crate::identity::IdentityError),
    /// A backup cannot be put in place.
    #[error(transparent)]
    Backup(#[from] crate::backup::BackupError),
    /// A backup is in place, but the program cannot start with it.
    #[error("the backup is restored, but {0}")]
    Restart(#[from] crate::cli::repeated::NotRepeatable),
    /// The store's thread has ended, so no more records can be saved.
    #[error("internal error: the storage thread has ended, so messages cannot be saved")]
    StoreEnded,
    /// The tracker inside this process could not start.
    #[error("--host: {0}")]
    Host(#[from] StartError),
    /// The page cannot be served at its address.
    #[error("--web: cannot listen on {0}: {1}")]
    Web(SocketAddr, io::Error),
    /// The UDP socket could not be bound.
    #[error("cannot bind the UDP address {0}: {1}")]
    Bind(SocketAddr, io::Error),
    /// The system provides no random numbers.
    #[error(transparent)]
    Entropy(#[from] NoEntropy),
    /// The tracker refused the sign-in.
    #[error("{0}")]
    Refused(String),
    /// The end of the input has cancelled this number of messages.
    #[error(
        "the input ended before {0} {messages} could be sent, and no later start will send {them}",
        messages = if *.0 == 1 { "message" } else { "messages" },
        them = if *.0 == 1 { "it" } else { "them" }
    )]
    Dropped(u64),
    /// Messages or files of a script were refused.
    #[error("line {first} was not sent{}", nor(*.count - 1))]
    NotSent { first: u64, count: u64 },
    /// The rest of a script cannot be read.
    #[error("{0}")]
    Input(String),
    #[error("cannot write to the output: {0}")]
    Output(io::Error),
    #[error("the output was not read in time, so its last lines are missing{0}")]
    Unread(&'static str),
    /// A system call failed that usually succeeds.
    #[error("system error: {0}")]
    System(#[from] io::Error),
}

fn nor(others: u64) -> String {
    match others {
        0 => String::new(),
        1 => ", nor was 1 more".to_owned(),
        _ => format!(", nor were {others} more"),
    }
}
