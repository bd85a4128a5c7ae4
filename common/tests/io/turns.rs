//! Tests when the event loop sleeps and what wakes it.

use std::thread;
use std::time::{Duration, Instant as StdInstant};

use decury::base::time::Instant;
use decury::io::Driver;
use decury::io::limits::OVERDUE_SLEEP;
use decury::machine::{Machine, Wakeup};

use crate::support::{PATIENCE, Post, udp_driver};

#[test]
fn an_idle_loop_sleeps() {
    let (mut driver, _) = udp_driver();
    let until = driver.now() + Duration::from_secs(1);
    while driver.now() < until {
        driver.wait(Some(Wakeup { at: until, reason: "test" })).unwrap();
        driver.receive(&mut Post::default());
    }
    assert!(driver.turns() < 10, "{} turns in an idle second", driver.turns());
}

#[test]
fn a_machine_that_never_moves_its_deadline_does_not_burn_the_processor() {
    let (mut driver, _) = udp_driver();
    let mut stuck = Post { wakeup: Some(Wakeup { at: Instant::ZERO, reason: "stuck" }), ..Post::default() };
    let began = StdInstant::now();
    while stuck.timeouts < 200 {
        assert!(began.elapsed() < PATIENCE, "it is not served");
        driver.wait(stuck.poll_timeout()).unwrap();
        driver.receive(&mut stuck);
        driver.transmit(&mut stuck);
    }
    // A busy machine only adds to this time.
    assert!(began.elapsed() >= 190 * OVERDUE_SLEEP, "it has not slept between its turns");
}

#[test]
fn a_wakeup_comes_when_it_is_due() {
    let (mut driver, _) = udp_driver();
    driver.wait(Some(Wakeup { at: Instant::ZERO, reason: "first" })).unwrap();
    let due = driver.now() + Duration::from_millis(30);
    let mut post = Post { wakeup: Some(Wakeup { at: due, reason: "test" }), ..Post::default() };
    while driver.wait(post.poll_timeout()).unwrap() < due {}
    driver.receive(&mut post);
    assert_eq!(post.timeouts, 1);
}

#[test]
fn a_wakeup_is_not_rounded_to_milliseconds() {
    let mut driver = Driver::new().unwrap();
    let began = StdInstant::now();
    // A busy machine may delay any number of waits. With rounding, not a single one is short.
    loop {
        let before = driver.clock().now();
        let at = before + Duration::from_micros(300);
        while driver.wait(Some(Wakeup { at, reason: "test" })).unwrap() < at {}
        if driver.now() - before < Duration::from_micros(900) {
            break;
        }
        assert!(began.elapsed() < PATIENCE, "every wait takes a millisecond");
    }
}

#[test]
fn a_deadline_survives_turns_before_it() {
    let mut driver = Driver::new().unwrap();
    let start = driver.clock().now();
    let wakeup = |millis| Some(Wakeup { at: start + Duration::from_millis(millis), reason: "test" });
    for millis in [15, 15, 1, 1_000, 15] {
        driver.waker().wake();
        driver.wait(wakeup(millis)).unwrap();
    }
    let (done, ended) = std::sync::mpsc::channel();
    let last = wakeup(15).unwrap();
    thread::spawn(move || {
        while driver.wait(Some(last)).unwrap() < last.at {}
        done.send(())
    });
    ended.recv_timeout(PATIENCE).unwrap();
}

#[test]
fn a_waker_ends_a_wait_without_deadline() {
    let mut driver = Driver::new().unwrap();
    let waker = driver.waker();
    let other = thread::spawn(move || waker.wake());
    driver.wait(None).unwrap();
    other.join().unwrap();
}
