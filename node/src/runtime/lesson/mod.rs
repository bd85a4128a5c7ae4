//! `decury lesson`: one page on which three nodes show how messages find their order.
//!
//! `steps` has what is taught, `network` runs the nodes, and `trace` records what they do.

mod network;
mod steps;
mod trace;

use std::net::Ipv4Addr;

use decury::io::{Driver, random_bytes};
use decury_cli::platform::signals::Signals;
use decury_tracker::tcp::Streams;

use super::error::RunError;
use super::start::show;
use crate::status::print_status;
use crate::web::lesson::{LessonServer, Request};
use steps::Lesson;

/// The largest number of connections. A browser opens one for each file, and one for the socket.
const CONNECTIONS_MAX: usize = 64;

/// Serves the lesson until a signal ends it. With `stay`, it opens no browser.
pub(crate) fn run(stay: bool) -> Result<(), RunError> {
    let mut driver = Driver::new()?;
    let waker = driver.waker();
    let signals = Signals::catch(move || waker.wake())?;
    let mut streams = Streams::new(&driver)?;
    streams.set_accepted_max(CONNECTIONS_MAX);
    let bound = streams.listen((Ipv4Addr::LOCALHOST, 0).into())?;
    let mut lesson = Lesson::begin(0)?;
    let mut server = LessonServer::new(bound, &random_bytes()?, lesson.state().to_string());
    print_status(&format!("open {} in your browser", server.url()));
    print_status("Ctrl-C ends the lesson");
    if !stay {
        show(&server.url());
    }
    while signals.poll().is_none() {
        let now = driver.wait(streams.poll_timeout(&server))?;
        server.set_time(driver.clock().unix_micros(now));
        streams.receive(&mut driver, &mut server);
        while let Some(request) = server.poll_request() {
            match request {
                Request::Step(index) => lesson = Lesson::begin(index)?,
                Request::Release => lesson.release(),
                Request::Write { node, text } => lesson.write(node, &text),
            }
            server.show(lesson.state().to_string());
        }
        streams.transmit(&mut driver, &mut server);
    }
    Ok(())
}
