//! Tests the checks that no mutation reaches, and the tools for a failed run, on endpoints that misbehave.

use std::cell::RefCell;
use std::collections::VecDeque;
use std::net::SocketAddr;
use std::rc::Rc;
use std::time::Duration;

use decury::base::id::GroupName;
use decury::base::time::Instant;
use decury::endpoint::MemberStatus;
use decury::machine::{Machine, Transmit, Wakeup};
use decury::order::Order;

use super::plan::{Plan, Step};
use super::program::{Gauge, HostContext, HostProgram, Starter, UserCommand};
use super::run::{run_hosts, starter};
use super::shrink::shrink_hosts;
use super::{HostId, report};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Bug {
    Spins,
    Storms,
    Oversized,
    Chatters,
    Grows,
    Panics,
}

/// A host's real program, with a bug around it.
#[derive(Clone)]
struct Saboteur {
    real: RefCell<Box<dyn HostProgram>>,
    bug: Bug,
    junk: VecDeque<Transmit>,
}

impl Machine for Saboteur {
    fn handle_datagram(&mut self, now: Instant, from: SocketAddr, bytes: &mut [u8]) {
        assert!(self.bug != Bug::Panics, "on purpose");
        self.real.get_mut().machine().unwrap().handle_datagram(now, from, bytes);
    }

    fn handle_timeout(&mut self, now: Instant) {
        let (count, len) = match self.bug {
            Bug::Storms => (1_000_000, 1),
            Bug::Oversized => (1, 2_000),
            Bug::Chatters => (50, 1),
            Bug::Spins | Bug::Grows | Bug::Panics => (0, 0),
        };
        let junk = |_| Transmit { to: HostId(0).address(), bytes: vec![9; len], segment: None };
        self.junk.extend((0..count).map(junk));
        self.real.get_mut().machine().unwrap().handle_timeout(now);
    }

    fn poll_transmit(&mut self, now: Instant) -> Option<Transmit> {
        self.junk.pop_front().or_else(|| self.real.get_mut().machine()?.poll_transmit(now))
    }

    fn poll_timeout(&self) -> Option<Wakeup> {
        let spin = (self.bug == Bug::Spins).then_some(Wakeup { at: Instant::ZERO, reason: "nothing" });
        spin.or_else(|| self.real.borrow_mut().machine()?.poll_timeout())
    }
}

impl HostProgram for Saboteur {
    fn machine(&mut self) -> Option<&mut dyn Machine> {
        Some(self)
    }

    fn command(&mut self, command: UserCommand, context: &mut HostContext<'_>) {
        self.real.get_mut().command(command, context);
    }

    fn attend(&mut self, context: &mut HostContext<'_>) -> bool {
        self.real.get_mut().attend(context)
    }

    fn wakeup(&self) -> Option<Wakeup> {
        self.real.borrow().wakeup()
    }

    fn wants(&self, group: GroupName) -> bool {
        self.real.borrow().wants(group)
    }

    fn status(&self) -> String {
        self.real.borrow().status()
    }

    fn members(&self, group: GroupName) -> Vec<MemberStatus> {
        self.real.borrow().members(group)
    }

    fn gauges(&self, _: usize) -> Vec<Gauge> {
        vec![Gauge { name: "leaks", value: usize::from(self.bug == Bug::Grows), limit: 0 }]
    }

    fn boxed_clone(&self) -> Box<dyn HostProgram> {
        Box::new(self.clone())
    }
}

/// Returns a plan in which two hosts join and talk, and the starter of their programs with this bug.
fn with_bug(bug: Bug) -> (Plan, Starter) {
    let mut plan = Plan::quiet(7, 2, Order::Fifo);
    plan.length = Duration::from_secs(2);
    for step in [Step::Start, |host| Step::Join(host, 0), |host| Step::Send(host, 0, 1, 50)] {
        (0..2).for_each(|host| plan.at(Duration::ZERO, step(HostId(host))));
    }
    let real = starter(&plan);
    (
        plan,
        Rc::new(move |boot| {
            Box::new(Saboteur { real: RefCell::new(real(boot)), bug, junk: VecDeque::new() })
        }),
    )
}

#[test]
fn each_bug_is_caught_by_its_check() {
    for (bug, promise) in [
        (Bug::Spins, "no spinning"),
        (Bug::Storms, "no storms"),
        (Bug::Oversized, "datagrams fit"),
        (Bug::Chatters, "idle traffic"),
        (Bug::Grows, "bounded state"),
        (Bug::Panics, "no panic"),
    ] {
        let (plan, starter) = with_bug(bug);
        let violation = run_hosts(&plan, &starter).violation;
        assert_eq!(violation.as_ref().map(|found| found.promise), Some(promise), "{bug:?}: {violation:?}");
    }
}

#[test]
fn a_failing_plan_shrinks_to_the_steps_that_matter() {
    let (plan, starter) = with_bug(Bug::Grows);
    let (smaller, ended) = shrink_hosts(&plan, &run_hosts(&plan, &starter), 50, &starter);
    assert_eq!(ended.violation.map(|violation| violation.promise), Some("bounded state"));
    assert!(matches!(smaller.steps[..], [(_, Step::Start(_))]), "{:?}", smaller.steps);
}

#[test]
fn a_report_has_the_plan_the_trace_and_the_broken_promise() {
    let (plan, starter) = with_bug(Bug::Chatters);
    let text = report::report_hosts(&plan, &run_hosts(&plan, &starter), &starter);
    for part in ["seed 7: 2 hosts", "n1 -> n0", "n1: ", "BROKEN: idle traffic: "] {
        assert!(text.contains(part), "{part} is missing in\n{text}");
    }
    assert!(!text.contains("NOT REPRODUCIBLE"));
}
