//! Turns the library's errors into the exceptions of `decury.errors`.

use std::fmt::Display;

use decury::{Error, GroupError};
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
        GroupError::Size(_) => "InvalidArgument",
        GroupError::NoSuchMember { .. } => "NoSuchMember",
        GroupError::Unread(_) | GroupError::Stuck { .. } => "Stuck",
        GroupError::Refused { .. } | GroupError::Removed { .. } => "Refused",
        GroupError::Left(_) | GroupError::Closed => "Closed",
        _ => "Failed",
    };
    raise(class, error)
}
