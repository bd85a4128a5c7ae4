//! The place of a node's socket, which a file in its data directory names.

use std::io::{self, Write as _};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use decury::io::random_u64;
use decury_desktop::local_socket::{self, Listener, Stream};
use decury_files::private_file;

/// The data directory may be one with other files, and few of those begin with `%`.
const FILE: &str = "%address";
/// The file by which the system knows the process of the running node.
pub(crate) const PROCESS_FILE: &str = "%process";

/// The socket of this process's node. Dropping this closes it, and removes the files that lead to it.
#[derive(Debug)]
pub(crate) struct Socket {
    pub(super) listener: Arc<Listener>,
    path: Option<PathBuf>,
    /// The file that names the path, if the disk had room for it.
    file: Option<PathBuf>,
}

impl Socket {
    /// Listens in a data directory that this process has locked.
    pub(crate) fn open(directory: &Path) -> io::Result<Socket> {
        let file = directory.join(FILE);
        _ = std::fs::remove_file(&file);
        let unique = format!("{:016x}", random_u64().map_err(io::Error::other)?);
        let (listener, path) = local_socket::listen(directory, &unique)?;
        let mut socket = Socket { listener: Arc::new(listener), path: path.clone(), file: None };
        let Some(path) = path else { return Ok(socket) };
        // The directory may move, or have a name that is no text.
        let relative = path.strip_prefix(std::path::absolute(directory)?).ok();
        let line = format!("{}\n", relative.unwrap_or(&path).display());
        match private_file::create_new(&file).and_then(|mut file| file.write_all(line.as_bytes())) {
            Ok(()) => socket.file = Some(file),
            // Clients find the usual place without it.
            Err(error) if relative.is_some() => log::info!("cannot write {FILE}: {error}"),
            Err(error) => return Err(error),
        }
        Ok(socket)
    }

    /// Whether clients can still find it.
    pub(super) fn is_intact(&self) -> bool {
        self.path.as_deref().is_none_or(local_socket::exists) && self.file.as_deref().is_none_or(Path::exists)
    }
}

impl Drop for Socket {
    fn drop(&mut self) {
        self.listener.close();
        if let Some(file) = &self.file {
            _ = std::fs::remove_file(file);
        }
        if let Some(path) = &self.path {
            local_socket::remove(path);
        }
    }
}

/// Connects to the node that has locked this directory.
pub(super) fn connect(directory: &Path) -> io::Result<Stream> {
    let line = std::fs::read_to_string(directory.join(FILE)).unwrap_or_default();
    let named = line.strip_suffix('\n').map(|address| directory.join(address));
    local_socket::connect(directory, named.as_deref())
}

#[cfg(test)]
mod tests {
    use decury_test_support::ScratchDir;

    use super::*;

    #[test]
    fn the_loss_of_any_file_that_leads_to_the_socket_is_noticed() {
        let scratch = ScratchDir::new();
        let directory = scratch.join("long".repeat(50));
        std::fs::create_dir(&directory).unwrap();
        let lost_files: [fn(&Socket) -> &Option<PathBuf>; 2] = [|socket| &socket.path, |socket| &socket.file];
        for lost in lost_files {
            let socket = Socket::open(&directory).unwrap();
            assert!(socket.is_intact() && connect(&directory).is_ok());
            std::fs::remove_file(lost(&socket).as_ref().unwrap()).unwrap();
            assert!(!socket.is_intact());
        }
        assert!(connect(&directory).is_err());
    }
}
