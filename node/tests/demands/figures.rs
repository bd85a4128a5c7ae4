//! Statistics: of a running node, in its last event, and in the tracker's reports after all nodes have ended.

use serde_json::Value;

use crate::harness::TestWorld;
use crate::process::program;

/// Checks the statistics of a node that has sent and received this number of messages.
fn assert_counts(figures: &Value, sent: u64, received: u64) {
    let counts = [&figures["sent"], &figures["received"], &figures["total"]].map(Value::as_u64);
    assert_eq!(counts, [sent, received, sent + received].map(Some), "{figures}");
    assert!(figures["messages_per_s"].is_f64() && figures["retransmitted"].is_u64(), "{figures}");
    let latency = &figures["latency_us"];
    let [p50, p99, error] = ["p50", "p99", "clock_error_us"].map(|field| latency[field].as_u64());
    assert!(received == 0 || (p50.is_some() && p50 <= p99 && error.is_some()), "{figures}");
    assert!(
        received > 0 || *latency == serde_json::json!({"p50": null, "p99": null, "clock_error_us": null})
    );
}

#[test]
fn statistics_count_all_messages_and_the_tracker_keeps_them() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let [mut ann, mut bob] = world.lobby(&tracker, "total", ["ann", "bob"]);
    let line = ann.types("!s");
    assert_eq!(ann.answer(line)["event"], "stats");
    assert_counts(&ann.answer(line), 0, 0);
    ann.counts(1..=20);
    bob.counts(1..=10);
    for node in [&ann, &bob] {
        node.messages("lobby", 30);
    }
    let line = bob.types("!p ann psst");
    ann.event("the secret", |event| event["event"] == "private");
    bob.answer(line);
    for (node, sent, received) in [(&mut ann, 20, 31), (&mut bob, 11, 30)] {
        let line = node.types("!stats");
        let stats = node.answer(line);
        assert_counts(&stats, sent, received);
        let groups: Vec<&String> = stats["per_group"].as_object().unwrap().keys().collect();
        assert_eq!(groups, ["lobby"]);
        assert_counts(&stats["per_group"]["lobby"], if sent == 20 { 20 } else { 10 }, 30);
        assert_counts(&stats["private"], sent - if sent == 20 { 20 } else { 10 }, received - 30);
        node.types("!q");
        let ended = node.ended();
        let bye = ended.said.lines.last().unwrap();
        assert_eq!((ended.code, &bye["event"]), (Some(0), &"bye".into()));
        assert_counts(bye, sent, received);
        assert_eq!(bye["per_group"]["lobby"]["latency_us"], stats["per_group"]["lobby"]["latency_us"]);
        assert!(bye["datagrams"].as_u64() > Some(0), "{bye}");
    }
    let asked =
        program("tracker").args(["reports", "--json", "--tracker", &tracker.address]).output().unwrap();
    assert_eq!(asked.status.code(), Some(0));
    let text = String::from_utf8(asked.stdout).unwrap();
    let runs: Vec<Value> = text.lines().map(|line| serde_json::from_str(line).unwrap()).collect();
    let whose: Vec<&Value> = runs.iter().map(|run| &run["user"]).collect();
    assert_eq!(whose, ["ann", "bob"]);
    assert_counts(&runs[0], 20, 31);
    for kind in ["data", "acknowledgements", "proposals", "decisions"] {
        let (all, lobby) = (&runs[0]["protocol"][kind], &runs[0]["per_group"]["lobby"]["protocol"][kind]);
        assert!(all.as_u64() >= lobby.as_u64() && lobby.as_u64() > Some(0), "{kind}: {}", runs[0]);
    }
    assert_counts(&runs[1]["per_group"]["lobby"], 10, 30);
}
