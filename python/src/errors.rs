//! Turns the library's errors into the exceptions of `decury.errors`.

use std::fmt::Display;

use decury::{DirectoryProblem, Error, GroupError, NoQuorum, ReplicaError};
use pyo3::prelude::*;

pub(crate) fn raise(class: &str, error: impl Display) -> PyErr {
    Python::attach(|py| {
        let exception =
            py.import("decury.errors").and_then(|errors| errors.call_method1(class, (error.to_string(),)));
        exception.map_or_else(|error| error, PyErr::from_value)
    })
}

pub(crate) fn invalid(error: impl Display) -> PyErr {
    raise("InvalidArgument", error)
}

pub(crate) fn of_node(error: Error) -> PyErr {
    let class = match error {
        Error::Name { .. } | Error::Address { .. } | Error::Join { .. } | Error::Size(_) => "InvalidArgument",
        Error::System(ref error) if error.kind() == std::io::ErrorKind::AlreadyExists => "InvalidArgument",
        Error::Bind { .. } => "BindError",
        Error::NotAMember(_) | Error::Stopped(_) => "Closed",
        Error::System(_) | Error::Entropy(_) => "Failed",
    };
    raise(class, error)
}

pub(crate) fn of_group(error: GroupError) -> PyErr {
    let class = match error {
        GroupError::Declined { ref reason, .. } => return with_reason(raise("Declined", &error), reason),
        GroupError::Size(_) => "InvalidArgument",
        GroupError::TimedOut(_) => "Timeout",
        GroupError::NoSuchMember { .. } | GroupError::Unanswered { .. } => "NoSuchMember",
        GroupError::Unread(_) | GroupError::Stuck { .. } => "Stuck",
        GroupError::Refused { .. } | GroupError::Removed { .. } => "Refused",
        GroupError::Left(_) | GroupError::Closed => "Closed",
        _ => "Failed",
    };
    raise(class, error)
}

pub(crate) fn of_replica(error: ReplicaError) -> PyErr {
    let (class, reason) = match error {
        ReplicaError::Node(error) => return of_node(error),
        ReplicaError::NoQuorum(reason) => ("NoQuorum", Some(name_of_lack(reason))),
        ReplicaError::Directory(ref error) => ("DirectoryError", Some(name_of_problem(&error.problem))),
        ReplicaError::Unknown => ("Unknown", None),
        ReplicaError::Busy => ("Busy", None),
        ReplicaError::Change(_) => ("Refused", None),
        ReplicaError::Stopped(_) => ("Stopped", None),
        ReplicaError::Size(_)
        | ReplicaError::NoKey(_)
        | ReplicaError::Voters(_)
        | ReplicaError::Reentered => ("InvalidArgument", None),
        _ => ("Failed", None),
    };
    let exception = raise(class, error);
    reason.into_iter().fold(exception, with_reason)
}

fn with_reason(exception: PyErr, reason: &str) -> PyErr {
    Python::attach(|py| exception.value(py).setattr("reason", reason)).err().unwrap_or(exception)
}

fn name_of_lack(reason: NoQuorum) -> &'static str {
    match reason {
        NoQuorum::Forming => "forming",
        NoQuorum::Minority { .. } => "minority",
        NoQuorum::OtherVoters => "other_voters",
        NoQuorum::FirstStart => "first_start",
        NoQuorum::Forgotten => "forgotten",
        NoQuorum::CatchingUp => "catching_up",
        NoQuorum::OtherVersion => "other_version",
        NoQuorum::OtherState => "other_state",
        NoQuorum::NothingToJoin => "nothing_to_join",
        _ => "slow",
    }
}

fn name_of_problem(problem: &DirectoryProblem) -> &'static str {
    match problem {
        DirectoryProblem::Full => "full",
        DirectoryProblem::Damaged => "damaged",
        DirectoryProblem::Locked => "locked",
        DirectoryProblem::Foreign { .. } => "foreign",
        DirectoryProblem::Newer => "newer",
        DirectoryProblem::Diverged => "diverged",
        _ => "system",
    }
}
