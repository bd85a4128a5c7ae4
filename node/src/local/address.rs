//! The place of a node's socket, which a file in its data directory names.

use std::io::{self, Write as _};
use std::path::{Path, PathBuf};

use decury::io::random_u64;
use decury_cli::platform::local_socket::{self, Listener, Stream};
use decury_cli::private_file;

/// The data directory may be one with other files, and few of those begin with `%`.
const FILE: &str = "%address";

/// The socket of this process's node.
#[derive(Debug)]
pub(crate) struct Socket {
    pub(super) listener: Listener,
    pub(super) address: Address,
}

/// The files that lead to a socket. Dropping this removes them.
#[derive(Debug)]
pub(super) struct Address {
    socket: PathBuf,
    file: PathBuf,
}

impl Socket {
    /// Listens in a data directory that this process has locked.
    pub(crate) fn open(directory: &Path) -> io::Result<Socket> {
        let file = directory.join(FILE);
        _ = std::fs::remove_file(&file);
        let unique = format!("{:016x}", random_u64().map_err(io::Error::other)?);
        let (listener, socket) = local_socket::listen(directory, &unique)?;
        // The directory may have moved, or have a name that is no text.
        let relative = std::path::absolute(directory).ok().and_then(|it| socket.strip_prefix(it).ok());
        let line = format!("{}\n", relative.unwrap_or(&socket).display());
        let address = Address { socket, file };
        private_file::create_new(&address.file)?.write_all(line.as_bytes())?;
        Ok(Socket { listener, address })
    }
}

impl Drop for Address {
    fn drop(&mut self) {
        _ = std::fs::remove_file(&self.file);
        local_socket::remove(&self.socket);
    }
}

/// Connects to the node that has locked this directory.
pub(super) fn connect(directory: &Path) -> io::Result<Stream> {
    let line = std::fs::read_to_string(directory.join(FILE))?;
    let address = line.strip_suffix('\n').ok_or(io::ErrorKind::NotFound)?;
    local_socket::connect(&directory.join(address))
}
