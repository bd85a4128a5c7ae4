//! Behaviour at the limits of connections and file descriptors.

use std::io::Read;
use std::net::{SocketAddr, TcpStream};
use std::time::Duration;

use decury::machine::Wakeup;
use decury_tracker::stream_machine::StreamAction;
use decury_tracker::tcp::limits;

use crate::alone::ran_alone;
use crate::support::{EchoServer, Loop, loopback, turn, turns_until};

/// More than one turn accepts, and few enough for a process with 1,024 descriptors.
const ACCEPTED_MAX: usize = limits::ACCEPTS_PER_TURN + 6;

fn limited() -> (Loop, SocketAddr) {
    let mut tcp = Loop::new();
    tcp.streams.set_accepted_max(ACCEPTED_MAX);
    let at = tcp.streams.listen(loopback()).unwrap();
    (tcp, at)
}

#[test]
fn without_descriptors_accepting_pauses_and_then_goes_on() {
    if ran_alone("descriptors::without_descriptors_accepting_pauses_and_then_goes_on", "ulimit -n 64") {
        return;
    }
    let (mut tcp, at) = Loop::listening();
    let mut echo = EchoServer::default();
    let _client = TcpStream::connect(at).unwrap();
    let mut held = Vec::new();
    while let Ok(file) = std::fs::File::open("/dev/null") {
        held.push(file);
    }
    let until = tcp.driver.clock().now() + Duration::from_millis(500);
    while tcp.driver.clock().now() < until {
        tcp.driver.wait(Some(Wakeup { at: until, reason: "test" })).unwrap();
        turn(&mut tcp, &mut echo);
    }
    assert_eq!(echo.opened, 0);
    assert!(tcp.driver.turns() < 20, "{} turns in half a second", tcp.driver.turns());
    drop(held);
    turns_until(&mut tcp, |tcp| {
        turn(tcp, &mut echo);
        echo.opened == 1
    });
}

#[test]
fn connections_beyond_the_limit_are_closed_at_once() {
    let (mut tcp, at) = limited();
    let mut echo = EchoServer::default();
    let mut clients = Vec::new();
    for _ in 0..ACCEPTED_MAX + 3 {
        clients.push(TcpStream::connect(at).unwrap());
        if clients.len().is_multiple_of(limits::ACCEPTS_PER_TURN) {
            tcp.driver.stay_awake();
            tcp.driver.wait(None).unwrap();
            turn(&mut tcp, &mut echo);
        }
    }
    let last = clients.last_mut().unwrap();
    last.set_nonblocking(true).unwrap();
    turns_until(&mut tcp, |tcp| {
        turn(tcp, &mut echo);
        matches!(last.read(&mut [0; 1]), Ok(0))
    });
    assert_eq!(echo.opened, ACCEPTED_MAX);
    // Closed connections make room for new ones.
    drop(clients);
    turns_until(&mut tcp, |tcp| {
        turn(tcp, &mut echo);
        echo.closed == ACCEPTED_MAX
    });
    let _next = TcpStream::connect(at).unwrap();
    turns_until(&mut tcp, |tcp| {
        turn(tcp, &mut echo);
        echo.opened == ACCEPTED_MAX + 1
    });
}

#[test]
fn closing_connections_make_room_for_new_ones() {
    let (mut tcp, at) = limited();
    let mut echo = EchoServer::default();
    let mut clients = Vec::new();
    for count in 1..=ACCEPTED_MAX {
        clients.push(TcpStream::connect(at).unwrap());
        if count.is_multiple_of(limits::ACCEPTS_PER_TURN) || count == ACCEPTED_MAX {
            turns_until(&mut tcp, |tcp| {
                turn(tcp, &mut echo);
                echo.opened == count
            });
        }
    }
    // The clients keep their sides open.
    let all = std::mem::take(&mut echo.open);
    echo.actions.extend(all.into_iter().map(|stream| StreamAction::Close { stream }));
    turn(&mut tcp, &mut echo);
    let _newcomer = TcpStream::connect(at).unwrap();
    turns_until(&mut tcp, |tcp| {
        turn(tcp, &mut echo);
        echo.opened == ACCEPTED_MAX + 1
    });
}
