//! What people see.

pub(crate) mod standing;
