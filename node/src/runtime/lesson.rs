//! `decury lesson`: serves the lesson, the exercises and the playground until a signal comes.

use std::net::Ipv4Addr;

use decury::io::Driver;
use decury_platform::signals::Signals;
use decury_platform::status::print_status;
use decury_tracker::tcp::Streams;
use decury_web::lesson;

use super::browser;
use super::error::RunError;

/// The port is the same on all computers, so that a link to a run works on each of them.
const USUAL_PORT: u16 = 7466;
/// The largest number of connections. A browser opens six for files, and one for the socket.
const CONNECTIONS_MAX: usize = 64;

/// With `stay`, it opens no browser.
pub(crate) fn run(stay: bool) -> Result<(), RunError> {
    let mut driver = Driver::new()?;
    let waker = driver.waker();
    let signals = Signals::catch(move || waker.wake())?;
    let mut streams = Streams::new(&driver)?;
    streams.set_accepted_max(CONNECTIONS_MAX);
    let bound = streams.listen((Ipv4Addr::LOCALHOST, USUAL_PORT).into()).or_else(|error| {
        log::info!("the lesson takes another port than {USUAL_PORT}: {error}");
        streams.listen((Ipv4Addr::LOCALHOST, 0).into())
    })?;
    let (mut server, url) = (lesson::server(bound), format!("http://{bound}/"));
    print_status(&format!("open {url} in your browser"));
    print_status("Ctrl-C ends the lesson");
    if !stay {
        browser::open_aside(&url, true);
    }
    while signals.poll().is_none() {
        let now = driver.wait(streams.poll_timeout(&server))?;
        server.set_time(driver.clock().unix_micros(now));
        streams.receive(&mut driver, &mut server);
        streams.transmit(&mut driver, &mut server);
    }
    Ok(())
}
