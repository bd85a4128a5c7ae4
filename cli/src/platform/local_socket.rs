//! A socket that only its user can open: one of Unix in a private directory, or a named pipe of Windows.

use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

use interprocess::local_socket::traits::{Listener as _, Stream as _};
use interprocess::local_socket::{GenericFilePath, ListenerOptions, ToFsName as _};

/// A connection. A shared reference reads and writes, so two threads can do that at once.
pub type Stream = interprocess::local_socket::Stream;

/// A socket that accepts connections.
#[derive(Debug)]
pub struct Listener(interprocess::local_socket::Listener);

impl Listener {
    /// Waits for the next connection.
    pub fn accept(&self) -> io::Result<Stream> {
        self.0.accept()
    }
}

/// Connects to an address that [`listen`] has returned.
pub fn connect(address: &Path) -> io::Result<Stream> {
    Stream::connect(address.to_fs_name::<GenericFilePath>()?)
}

/// Limits the time for which a read waits, where the system can do that. It then fails with `WouldBlock`.
pub fn set_read_timeout(socket: &Stream, timeout: Option<Duration>) {
    _ = socket.set_recv_timeout(timeout);
}

fn options(address: &Path) -> io::Result<ListenerOptions<'_>> {
    Ok(ListenerOptions::new().name(address.to_fs_name::<GenericFilePath>()?).reclaim_name(false))
}

/// Listens in `home`, and returns the address. `unique` is a word that no other user can guess.
///
/// A socket's path has about 100 bytes at most, and some file systems have no sockets. It then lies in `/tmp`.
#[cfg(unix)]
pub fn listen(home: &Path, unique: &str) -> io::Result<(Listener, PathBuf)> {
    use std::os::unix::fs::{DirBuilderExt as _, PermissionsExt as _};

    let listen_in = |directory: PathBuf| {
        let address = directory.join("socket");
        remove(&address);
        std::fs::DirBuilder::new().mode(0o700).create(&directory)?;
        let listener = options(&address).and_then(ListenerOptions::create_sync);
        let listener = listener.inspect_err(|_| remove(&address))?;
        std::fs::set_permissions(&address, std::fs::Permissions::from_mode(0o600))?;
        Ok((Listener(listener), address))
    };
    std::path::absolute(home.join("%socket"))
        .and_then(listen_in)
        .or_else(|_: io::Error| listen_in(format!("/tmp/decury-{unique}").into()))
}

/// Removes a socket with its directory.
#[cfg(unix)]
pub fn remove(address: &Path) {
    _ = std::fs::remove_file(address);
    _ = address.parent().map(std::fs::remove_dir);
}

/// Listens at a pipe, and returns its address. `unique` is a word that no other user can guess.
#[cfg(windows)]
pub fn listen(_home: &Path, unique: &str) -> io::Result<(Listener, PathBuf)> {
    use interprocess::os::windows::local_socket::ListenerOptionsExt as _;
    use interprocess::os::windows::security_descriptor::SecurityDescriptor;

    let address = PathBuf::from(format!(r"\\.\pipe\decury-{unique}"));
    let only_its_owner = SecurityDescriptor::deserialize(widestring::u16cstr!("D:P(A;;GA;;;OW)"))?;
    let listener = options(&address)?.security_descriptor(only_its_owner).create_sync()?;
    Ok((Listener(listener), address))
}

/// A pipe ends with its process.
#[cfg(windows)]
pub fn remove(_address: &Path) {}
