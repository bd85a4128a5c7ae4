//! A socket that only its user can open: one of Unix in a private directory, or a named pipe of Windows.

use std::io;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use interprocess::local_socket::traits::{Listener as _, Stream as _};
use interprocess::local_socket::{ListenerOptions, Name};

pub use system::*;

/// A connection. A shared reference reads and writes, so two threads can do that at once.
pub type Stream = interprocess::local_socket::Stream;

/// A socket that accepts connections.
#[derive(Debug)]
pub struct Listener {
    socket: interprocess::local_socket::Listener,
    is_closed: AtomicBool,
}

impl Listener {
    fn create(options: ListenerOptions<'_>) -> io::Result<Listener> {
        Ok(Listener { socket: options.create_sync()?, is_closed: AtomicBool::new(false) })
    }

    /// Waits for the next connection. Returns `None` once the listener is closed.
    pub fn accept(&self) -> Option<io::Result<Stream>> {
        loop {
            match self.socket.accept() {
                Err(_) if self.is_closed.load(Ordering::Acquire) => return None,
                Ok(stream) if !is_own_client(&stream) => log::warn!("refusing a client of another user"),
                accepted => return Some(accepted),
            }
        }
    }

    /// Ends [`Listener::accept`]. Only Linux wakes a thread that waits in it.
    pub fn close(&self) {
        self.is_closed.store(true, Ordering::Release);
        #[cfg(unix)]
        {
            let interprocess::local_socket::Listener::UdSocket(socket) = &self.socket;
            _ = rustix::net::shutdown(socket, rustix::net::Shutdown::Both);
        }
    }
}

/// Limits the time for which a read waits, where the system can do that. It then fails with `WouldBlock`.
pub fn set_read_timeout(socket: &Stream, timeout: Option<Duration>) {
    _ = socket.set_recv_timeout(timeout);
}

fn options(name: Name<'_>) -> ListenerOptions<'_> {
    ListenerOptions::new().name(name).reclaim_name(false)
}

#[cfg(unix)]
mod system {
    use std::fs::{self, DirBuilder, File, Permissions};
    use std::io;
    use std::os::fd::AsRawFd as _;
    use std::os::unix::fs::{DirBuilderExt as _, MetadataExt as _, PermissionsExt as _};
    use std::path::{Path, PathBuf};

    use interprocess::local_socket::traits::{Stream as _, StreamCommon as _};
    use interprocess::local_socket::{
        GenericFilePath, GenericNamespaced, Name, ToFsName as _, ToNsName as _,
    };
    use rustix::process::geteuid;

    use super::{Listener, Stream, options};

    /// The socket's place in a data directory.
    const SOCKET: &str = "%socket/socket";
    /// The bytes that the path of a socket may have on every system.
    const PATH_MAX: usize = 100;
    const IS_LINUX: bool = cfg!(target_os = "linux");

    /// Listens in the data directory `home`, and returns the socket's path if it has one. `unique` is a word that no other
    /// user can guess.
    ///
    /// A disk may be full, and some file systems have no sockets. Linux then has sockets without a file, and other systems
    /// use `/tmp`.
    pub fn listen(home: &Path, unique: &str) -> io::Result<(Listener, Option<PathBuf>)> {
        let path = std::path::absolute(home.join(SOCKET))?;
        match listen_at(&path) {
            Ok(listener) => return Ok((listener, Some(path))),
            Err(error) => log::info!("the data directory cannot have a socket: {error}"),
        }
        if IS_LINUX {
            return Ok((Listener::create(options(abstract_name(home)?))?, None));
        }
        let path = PathBuf::from(format!("/tmp/decury-{unique}/socket"));
        Ok((listen_at(&path)?, Some(path)))
    }

    fn listen_at(path: &Path) -> io::Result<Listener> {
        remove(path);
        DirBuilder::new().mode(0o700).create(path.parent().unwrap_or(path))?;
        let listener =
            by_short_name(path, |name| Listener::create(options(name))).inspect_err(|_| remove(path))?;
        fs::set_permissions(path, Permissions::from_mode(0o600))?;
        Ok(listener)
    }

    /// Connects to the socket of the data directory `home`. `elsewhere` is the path that [`listen`] has returned, if known.
    pub fn connect(home: &Path, elsewhere: Option<&Path>) -> io::Result<Stream> {
        let at_path = by_short_name(elsewhere.unwrap_or(&home.join(SOCKET)), Stream::connect);
        if at_path.is_ok() || !IS_LINUX {
            return at_path;
        }
        let Ok(stream) = Stream::connect(abstract_name(home)?) else { return at_path };
        // Any user can take a name that is no file.
        let server = user_of(&stream);
        if server == Some(geteuid().as_raw()) || server == Some(home.metadata()?.uid()) {
            Ok(stream)
        } else {
            at_path
        }
    }

    /// Whether the socket's file is still there.
    pub fn exists(path: &Path) -> bool {
        path.exists()
    }

    /// Removes a socket with its directory.
    pub fn remove(path: &Path) {
        _ = fs::remove_file(path);
        _ = path.parent().map(fs::remove_dir);
    }

    pub(super) fn is_own_client(stream: &Stream) -> bool {
        user_of(stream).is_some_and(|client| client == geteuid().as_raw() || client == 0)
    }

    fn user_of(stream: &Stream) -> Option<u32> {
        stream.peer_creds().ok()?.euid()
    }

    /// Uses a socket at any path. Linux has a short path to each open directory.
    fn by_short_name<T>(path: &Path, open: impl FnOnce(Name<'_>) -> io::Result<T>) -> io::Result<T> {
        match (path.parent(), path.file_name()) {
            (Some(directory), Some(name)) if IS_LINUX && path.as_os_str().len() > PATH_MAX => {
                let directory = File::open(directory)?;
                let short = Path::new("/proc/self/fd").join(directory.as_raw_fd().to_string()).join(name);
                open(short.to_fs_name::<GenericFilePath>()?)
            }
            _ => open(path.to_fs_name::<GenericFilePath>()?),
        }
    }

    /// Returns a name that clients can work out, because a full disk has no room to note one.
    fn abstract_name(home: &Path) -> io::Result<Name<'static>> {
        let about = home.metadata()?;
        format!("decury-{:x}-{:x}", about.dev(), about.ino()).to_ns_name::<GenericNamespaced>()
    }
}

#[cfg(windows)]
mod system {
    use std::io;
    use std::path::{Path, PathBuf};

    use interprocess::local_socket::traits::Stream as _;
    use interprocess::local_socket::{GenericFilePath, ToFsName as _};
    use interprocess::os::windows::local_socket::ListenerOptionsExt as _;
    use interprocess::os::windows::security_descriptor::SecurityDescriptor;

    use super::{Listener, Stream, options};

    pub fn listen(_home: &Path, unique: &str) -> io::Result<(Listener, Option<PathBuf>)> {
        let path = PathBuf::from(format!(r"\\.\pipe\decury-{unique}"));
        let only_its_owner = SecurityDescriptor::deserialize(widestring::u16cstr!("D:P(A;;GA;;;OW)"))?;
        let name = path.as_path().to_fs_name::<GenericFilePath>()?;
        let listener = Listener::create(options(name).security_descriptor(only_its_owner))?;
        Ok((listener, Some(path)))
    }

    pub fn connect(_home: &Path, elsewhere: Option<&Path>) -> io::Result<Stream> {
        Stream::connect(elsewhere.ok_or(io::ErrorKind::NotFound)?.to_fs_name::<GenericFilePath>()?)
    }

    /// A pipe ends with its process, and no sooner.
    pub fn exists(_: &Path) -> bool {
        true
    }

    pub fn remove(_: &Path) {}

    /// The pipe's permissions keep others out.
    pub(super) fn is_own_client(_: &Stream) -> bool {
        true
    }
}
