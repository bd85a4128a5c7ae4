//! The files of Decury's programs: paths as people type them, private files, data directories and databases.

pub mod data_dir;
pub mod database;
mod download_dir;
pub mod owner;
pub mod pipe;
pub mod platform;
pub mod private_file;
pub mod small_text;
pub mod typed_path;

use std::io;

pub use download_dir::download_dir;

/// Explains an error in the words that other programs use.
pub fn explain(error: &io::Error) -> String {
    match error.kind() {
        io::ErrorKind::NotFound => "no such file or directory".to_owned(),
        io::ErrorKind::PermissionDenied => "permission denied".to_owned(),
        io::ErrorKind::StorageFull => "the disk is full".to_owned(),
        _ => error.to_string(),
    }
}
