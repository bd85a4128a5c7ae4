//! A process in the background: it keeps nothing of its caller, and others can find and end it (see daemon(7)).

pub use system::*;

/// How to end a process.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Force {
    /// It may save its data and say goodbye, even if it is suspended now.
    Ask,
    /// It ends at once.
    Kill,
}

#[cfg(unix)]
mod system {
    use std::fs::{self, File};
    use std::io;
    use std::os::fd::RawFd;
    use std::path::Path;
    use std::process::Command;

    use decury_files::platform::private;
    use nix::sys::signal::SigSet;
    use rustix::fs::{FlockOperation, fcntl_lock};
    use rustix::process::{Flock, FlockType, Pid, Signal, fcntl_getlk, kill_process, setsid};

    use super::Force;

    /// The first descriptor after the three standard streams.
    const FIRST_INHERITED: RawFd = 3;
    /// The descriptors that are closed if the system does not list the open ones.
    const USUAL_LIMIT: RawFd = 1_024;

    /// Lets a child outlive this terminal. The child itself must call [`leave_caller`].
    pub fn detach(_: &mut Command) -> io::Result<()> {
        Ok(())
    }

    /// Gives up the caller's terminal, blocked signals, locks and pipes. Call this before opening any file or starting a thread.
    pub fn leave_caller() {
        // This fails only for the leader of a process group, which a detached child is not.
        _ = setsid();
        _ = SigSet::empty().thread_set_mask();
        for descriptor in open_descriptors() {
            if descriptor >= FIRST_INHERITED {
                _ = nix::unistd::close(descriptor);
            }
        }
    }

    /// Continues as another command, with the same terminal and the same parent. Returns only if that fails.
    pub fn become_command(command: &mut Command) -> io::Error {
        std::os::unix::process::CommandExt::exec(command)
    }

    fn open_descriptors() -> Vec<RawFd> {
        match fs::read_dir("/dev/fd") {
            Ok(entries) => {
                entries.flatten().filter_map(|entry| entry.file_name().to_str()?.parse().ok()).collect()
            }
            Err(_) => (0..USUAL_LIMIT).collect(),
        }
    }

    /// Marks a file as this process's, until the result is closed. The process must not open the file otherwise.
    ///
    /// The mark is a POSIX lock, whose holder the system can name. Unlike a number in the file, it needs no room on the
    /// disk, and never names a process that has ended.
    pub fn mark(path: &Path) -> io::Result<File> {
        let file = private(File::options().create(true).write(true).truncate(false)).open(path)?;
        fcntl_lock(&file, FlockOperation::NonBlockingLockExclusive)?;
        Ok(file)
    }

    /// Returns the process that has marked a file. One in another container has no number here.
    pub fn marked_by(path: &Path) -> Option<u32> {
        let lock = fcntl_getlk(File::open(path).ok()?, &Flock::from(FlockType::WriteLock)).ok()??;
        u32::try_from(lock.pid?.as_raw_pid()).ok()
    }

    /// Ends a process, and does not wait for that.
    pub fn end(process: u32, force: Force) -> io::Result<()> {
        let pid = i32::try_from(process).ok().and_then(Pid::from_raw).ok_or(io::ErrorKind::InvalidInput)?;
        match force {
            Force::Ask => {
                kill_process(pid, Signal::TERM)?;
                // The process may have ended by now.
                _ = kill_process(pid, Signal::CONT);
            }
            Force::Kill => kill_process(pid, Signal::KILL)?,
        }
        Ok(())
    }
}

#[cfg(windows)]
mod system {
    use std::fs::File;
    use std::io;
    use std::os::windows::process::CommandExt as _;
    use std::path::Path;
    use std::process::Command;

    use filedescriptor::{FileDescriptor, StdioDescriptor};

    use super::Force;

    const DETACHED_PROCESS: u32 = 0x8;
    const CREATE_NEW_PROCESS_GROUP: u32 = 0x200;

    /// A child inherits this process's own streams too, and a shell that reads them would wait for its end. So they are
    /// replaced by copies that no child inherits.
    pub fn detach(command: &mut Command) -> io::Result<()> {
        command.creation_flags(DETACHED_PROCESS | CREATE_NEW_PROCESS_GROUP);
        let copies = [
            (FileDescriptor::dup(&io::stdin()), StdioDescriptor::Stdin),
            (FileDescriptor::dup(&io::stdout()), StdioDescriptor::Stdout),
            (FileDescriptor::dup(&io::stderr()), StdioDescriptor::Stderr),
        ];
        // Two streams may be one handle, so none is closed before all are replaced.
        let mut inheritable = Vec::new();
        for (copy, stream) in copies {
            let copy = copy.map_err(io::Error::other)?;
            inheritable.push(FileDescriptor::redirect_stdio(&copy, stream).map_err(io::Error::other)?);
        }
        Ok(())
    }

    pub fn leave_caller() {}

    /// A process cannot change its program here, so this one stands in for its child. It holds nothing that the child needs.
    pub fn become_command(command: &mut Command) -> io::Error {
        const CREATE_NO_WINDOW: u32 = 0x0800_0000;
        if crossterm_winapi::Handle::current_out_handle().is_err() {
            command.creation_flags(CREATE_NO_WINDOW);
        }
        match command.status() {
            Ok(status) => std::process::exit(status.code().unwrap_or(1)),
            Err(error) => error,
        }
    }

    /// A pipe cannot be deleted, so no one needs the number of the process.
    pub fn mark(path: &Path) -> io::Result<File> {
        File::create(path)
    }

    pub fn marked_by(_: &Path) -> Option<u32> {
        None
    }

    pub fn end(_: u32, _: Force) -> io::Result<()> {
        Err(io::ErrorKind::Unsupported.into())
    }
}
