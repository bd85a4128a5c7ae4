//! Writes a conversation's messages to a new file, one by one. The file gets its name only when it is complete.
//!
//! A history can exceed the memory. So the export for ShiViz remembers only each author's latest clock, and 4 MiB of
//! earlier ones. If an author lags by more, about 35,000 messages in a group of ten, the log lacks that arrow.

use std::io::{self, BufWriter, ErrorKind};
use std::path::Path;

use decury_files::platform::{rename_to_new, sync_content};
use decury_files::typed_path;
use decury_model::StoreReply;
use decury_model::records::journal_record::{ExportFormat, ExportRequest, Exported, HistoryEntry};

use super::scratch::unfinished_file;
use super::shiviz::ShivizLog;
use super::transcript::Transcript;

/// A piece of a conversation.
#[derive(Clone, Copy)]
pub(super) enum Exportable<'a> {
    Message(&'a HistoryEntry),
    Gap,
}

/// Takes the next piece of an export.
type Add<'a> = &'a mut dyn FnMut(Exportable<'_>) -> io::Result<()>;

/// Exports the messages that `read` passes on. The store has dropped `missing` earlier ones.
pub(super) fn export(
    request: &ExportRequest,
    missing: u64,
    read: impl FnOnce(Add<'_>) -> io::Result<()>,
) -> StoreReply {
    let written = typed_path::absolute(&request.path).map_err(|error| error.to_string()).and_then(|path| {
        write(&path, request, read).map_err(|error| match error.kind() {
            ErrorKind::AlreadyExists if path.is_dir() => {
                format!("{} is a directory; name a new file", path.display())
            }
            ErrorKind::AlreadyExists => format!("{} exists already", path.display()),
            ErrorKind::NotFound => format!("the directory of {} does not exist", path.display()),
            _ => format!("{}: {error}", path.display()),
        })
    });
    StoreReply::Exported(written.map(|count| Exported { count, missing }))
}

fn write(
    path: &Path,
    request: &ExportRequest,
    read: impl FnOnce(Add<'_>) -> io::Result<()>,
) -> io::Result<usize> {
    if path.symlink_metadata().is_ok() {
        return Err(ErrorKind::AlreadyExists.into());
    }
    let directory = path.parent().unwrap_or(path);
    let draft = unfinished_file(directory)?;
    let (file, draft) = draft.into_parts();
    let (output, count) = if request.format == ExportFormat::Shiviz {
        let mut log = ShivizLog::new(BufWriter::new(file))?;
        read(&mut |piece| match piece {
            Exportable::Message(message) => log.add(message),
            Exportable::Gap => Ok(()),
        })?;
        log.finish()
    } else {
        let mut transcript = Transcript::new(BufWriter::new(file), request)?;
        read(&mut |piece| match piece {
            Exportable::Message(message) => transcript.add(message),
            Exportable::Gap => transcript.add_gap(),
        })?;
        transcript.finish()?
    };
    sync_content(&output.into_inner()?)?;
    rename_to_new(&draft, path)?;
    Ok(count)
}

#[cfg(test)]
mod tests {
    use std::fs;

    use decury_test_support::ScratchDir;

    use super::*;

    #[test]
    fn a_failed_export_leaves_nothing_and_replaces_nothing() {
        let scratch = ScratchDir::new();
        let old = scratch.write("old.log", 3);
        let (chat, format) = (decury_model::Chat::Group("g".parse().unwrap()), ExportFormat::Shiviz);
        let request = |path: &Path| ExportRequest {
            screen_names: Box::default(),
            chat,
            format,
            names: [].into(),
            hidden: Vec::new(),
            path: path.into(),
        };
        let failure = |path: &Path, read: Vec<io::Result<()>>| match export(&request(path), 0, |_| {
            read.into_iter().collect()
        }) {
            StoreReply::Exported(Err(why)) => why,
            reply => panic!("{reply:?}"),
        };
        assert!(
            failure(&scratch.join("new.log"), vec![Err(io::Error::other("damaged"))]).ends_with("damaged")
        );
        assert!(failure(&old, Vec::new()).ends_with("exists already"));
        assert!(failure(&scratch.join("no/new.log"), Vec::new()).ends_with("does not exist"));
        assert_eq!(fs::read_dir(old.parent().unwrap()).unwrap().count(), 1);
        assert_eq!(fs::read(old).unwrap().len(), 3);
    }
}
