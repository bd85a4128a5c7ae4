//! A member whose application hangs.

use std::sync::{Arc, Mutex};

use super::*;

/// A sum. `apply` and `load` hang while the test holds the gate.
#[derive(Default)]
struct Sum {
    sum: u64,
    gate: Arc<Mutex<()>>,
}

impl StateMachine for Sum {
    type Command = u64;
    type Output = ();

    fn apply(&mut self, step: u64) {
        drop(self.gate.lock());
        self.sum += step;
    }

    fn save(&self, to: &mut dyn Write) -> io::Result<()> {
        write!(to, "{}", self.sum)
    }

    fn load(from: &mut dyn Read) -> io::Result<Sum> {
        Ok(Sum { sum: io::read_to_string(from)?.parse().unwrap(), ..Sum::default() })
    }

    fn replace_with_saved(self, from: &mut dyn Read) -> io::Result<Sum> {
        drop(self.gate.lock());
        Ok(Sum { gate: self.gate, ..Sum::load(from)? })
    }
}

#[test]
fn the_others_go_on_beside_a_hung_apply_or_load_and_name_the_member() {
    let [ann, bob, cid, dan] = nodes();
    let gate = Arc::new(Mutex::new(()));
    let start = |node, gate| Replica::start(node, "sum", options(ABC), Sum { sum: 0, gate }).unwrap();
    let voters = [start(&ann, gate.clone()), start(&bob, Arc::default()), start(&cid, Arc::default())];
    for voter in &voters {
        voter.read(|_| ()).wait().unwrap();
    }
    let closed = gate.lock();
    let at_dan = start(&dan, gate.clone());
    for _ in 0..3_000 {
        voters[1].submit(&1).wait().unwrap();
    }
    until(&voters[1], |it| names(&it.info().unwrap().lagging) == ["ann", "dan"]);
    drop(closed);
    assert_eq!([&voters[0], &at_dan].map(|it| it.read(|state| state.sum).wait().unwrap()), [3_000; 2]);
    until(&voters[1], |it| it.info().unwrap().lagging.is_empty());
}

#[test]
fn every_call_with_a_time_limit_ends_while_apply_hangs() {
    let gate = Arc::new(Mutex::new(()));
    let options = ReplicaOptions::new(["ann"]).give_up_after(Duration::from_millis(200));
    let replica =
        Replica::start(&node("ann", &[]), "sum", options, Sum { sum: 0, gate: gate.clone() }).unwrap();
    let _closed = gate.lock();
    until(&replica, |it| matches!(it.submit(&1).wait(), Err(ReplicaError::Unknown)));
    until(&replica, |it| matches!(it.status(), Err(ReplicaError::NoQuorum(NoQuorum::Slow))));
    assert!(matches!(replica.submit(&1).wait(), Err(ReplicaError::NoQuorum(NoQuorum::Slow))));
    assert!(matches!(replica.read(|_| ()).wait(), Err(ReplicaError::NoQuorum(NoQuorum::Slow))));
    assert!(matches!(replica.read(|_| ()).within(Duration::ZERO), Err(ReplicaError::TimedOut(_))));
    assert_eq!(names(&replica.info().unwrap().lagging), ["ann"]);
    replica.shutdown().wait().unwrap();
}
