//! A client's terminal while the node draws on it.

use std::io;
use std::sync::Arc;
use std::thread;

use crossbeam_channel::{Receiver, Sender, bounded};
use decury_desktop::local_socket::Stream;
use decury_platform::signals::Signals;
use decury_platform::terminal;
use decury_terminal::tui::display::{self, Display};
use decury_terminal::tui::threads::{READ_BYTES, STOPS_WITHIN};

use super::frames::{self, Input, REFUSED};

/// The number of reads that wait for the socket.
const READS_MAX: usize = 256;

/// The terminal, with the threads that pass on its keys and its size. Dropping this restores it.
pub(super) struct AttachedTerminal {
    display: Arc<Display>,
    input: Sender<Input>,
    resumptions: Receiver<()>,
}

impl AttachedTerminal {
    pub(super) fn take(socket: Arc<Stream>) -> io::Result<AttachedTerminal> {
        let (input, inputs) = bounded(READS_MAX);
        let (resumed, resumptions) = bounded(1);
        let (signalled, signals) = bounded(1);
        let caught = Signals::catch(move || _ = signalled.try_send(()))?;
        let taken = AttachedTerminal { display: Display::take()?, input: input.clone(), resumptions };

        let (display, sizes) = (taken.display.clone(), input.clone());
        terminal::after_stops(move || {
            _ = resumed.try_send(());
            _ = display.enter();
            _ = sizes.send(size());
        })?;
        let sizes = input.clone();
        terminal::after_resizes(move || _ = sizes.send(size()))?;
        let display = taken.display.clone();
        spawn("end", move || {
            _ = signals.recv();
            drop(caught);
            end(&display);
        })?;
        let display = taken.display.clone();
        spawn("terminal", move || {
            let mut buffer = [0; READ_BYTES];
            while let Ok(length @ 1..) = terminal::read_keys(&mut buffer) {
                _ = input.send(Input::Keys(buffer[..length].to_vec()));
            }
            end(&display);
        })?;
        spawn("socket", move || _ = inputs.iter().try_for_each(|input| frames::write(&*socket, &input)))?;
        Ok(taken)
    }

    pub(super) fn write(&self, bytes: &[u8]) -> io::Result<()> {
        self.display.write(bytes)
    }

    /// Stops this process until the shell continues it.
    pub(super) fn suspend(&self) -> io::Result<()> {
        _ = self.resumptions.try_recv();
        self.display.leave();
        terminal::stop();
        if self.resumptions.recv_timeout(STOPS_WITHIN).is_err() {
            self.display.enter()?;
            _ = self.input.send(size());
        }
        Ok(())
    }
}

impl Drop for AttachedTerminal {
    fn drop(&mut self) {
        self.display.end();
    }
}

fn size() -> Input {
    let (columns, rows) = display::size();
    Input::Size(columns, rows)
}

fn spawn(name: &str, run: impl FnOnce() + Send + 'static) -> io::Result<()> {
    thread::Builder::new().name(name.to_owned()).spawn(run).map(drop)
}

/// Ends the client, whose main thread waits for the node. The node saves the drafts.
fn end(display: &Display) {
    display.end();
    std::process::exit(REFUSED.into());
}
