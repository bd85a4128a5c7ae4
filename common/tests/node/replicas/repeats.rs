//! Stamps, and commands that are submitted more than once.

use std::time::SystemTime;

use decury::CommandStamp;
use tempfile::tempdir;

use super::*;

/// The index and the time of each command. A command's output is its index.
#[derive(Default)]
struct Stamps(Vec<(u64, Duration)>);

impl StateMachine for Stamps {
    type Command = Vec<u8>;
    type Output = u64;

    fn before_apply(&mut self, stamp: CommandStamp) {
        self.0.push((stamp.index, stamp.time));
    }

    fn apply(&mut self, _: Vec<u8>) -> u64 {
        self.0.last().unwrap().0
    }

    fn save_output(&self, output: &u64) -> Option<Vec<u8>> {
        Some(output.to_le_bytes().into())
    }

    fn load_output(&self, saved: &[u8]) -> Option<u64> {
        Some(u64::from_le_bytes(saved.try_into().unwrap()))
    }

    fn save(&self, to: &mut dyn Write) -> io::Result<()> {
        Ok(serde_json::to_writer(to, &self.0)?)
    }

    fn load(from: &mut dyn Read) -> io::Result<Stamps> {
        Ok(Stamps(serde_json::from_reader(from)?))
    }
}

fn stamps(replica: &Replica<Stamps>) -> Vec<(u64, Duration)> {
    replica.read(|stamps| stamps.0.clone()).wait().unwrap()
}

#[test]
fn stamps_rise_and_they_and_first_results_are_equal_after_a_restart_and_at_a_new_member() {
    let place = tempdir().unwrap();
    let [ann, bob] = nodes();
    let start = |node, options| Replica::start(node, "stamps", options, Stamps::default()).unwrap();
    let at_ann = start(&ann, options(&["ann"]).directory(&place));
    let first = at_ann.submit_once("job", 1, &Vec::new()).wait().unwrap();
    // These share entries, and a snapshot replaces the first of them.
    for call in Vec::from_iter((0..200).map(|_| at_ann.submit(&vec![0; 7_000]))) {
        call.wait().unwrap();
    }
    let all = stamps(&at_ann);
    assert!(all.is_sorted_by(|former, later| former.0 < later.0 && former.1 <= later.1));
    assert!(all[0].1.abs_diff(SystemTime::UNIX_EPOCH.elapsed().unwrap()) < Duration::from_secs(600));
    at_ann.shutdown().wait().unwrap();

    for replica in &[start(&ann, options(&["ann"]).directory(&place)), start(&bob, options(&["ann"]))] {
        assert_eq!(replica.submit_once("job", 1, &Vec::new()).wait().unwrap(), first);
        assert_eq!(stamps(replica), all);
    }
}

#[test]
#[ignore = "slow: .ci/run"]
fn an_order_is_remembered_beyond_65_536_others_also_after_a_restart() {
    let place = tempdir().unwrap();
    let ann = node("ann", &[]);
    let order =
        |at: &Replica<Text>, number: u32| at.submit_once(&format!("order-{number}"), 1, &"x".to_owned());
    let at_ann = directories::open(&ann, &["ann"], &place).unwrap();
    for first in (0..70_000).step_by(10_000) {
        for call in Vec::from_iter((first..first + 10_000).map(|number| order(&at_ann, number))) {
            assert!(call.wait().unwrap().is_some());
        }
    }
    assert_eq!(order(&at_ann, 0).wait().unwrap(), None);
    at_ann.shutdown().wait().unwrap();
    let at_ann = directories::open(&ann, &["ann"], &place).unwrap();
    assert_eq!(order(&at_ann, 1).wait().unwrap(), None);
    assert_eq!(text(&at_ann).len(), 70_003);
}

#[test]
fn retrying_outlasts_a_missing_quorum_and_ends_with_the_replica() {
    let [ann, bob] = nodes();
    let hasty = ReplicaOptions::new(["ann", "bob"]).give_up_after(Duration::from_millis(200));
    let at_ann = Replica::start(&ann, "text", hasty, Text::default()).unwrap();
    let call = at_ann.submit_retrying("job", 1, &"!".to_owned());
    assert!(matches!(at_ann.read(|_| ()).wait(), Err(ReplicaError::NoQuorum(_))));
    let at_bob = start(&bob, &["ann", "bob"]);
    call.within(PATIENCE).unwrap();
    assert_eq!(text(&at_bob), "!");
    at_ann.shutdown().wait().unwrap();
    assert!(matches!(at_ann.submit_retrying("job", 2, &String::new()).wait(), Err(ReplicaError::Stopped(_))));
}
