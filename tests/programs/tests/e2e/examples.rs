//! Runs the examples as programs that talk to each other over real sockets.

use std::io::{BufRead, BufReader, Write};
use std::process::Stdio;
use std::sync::atomic::{AtomicU16, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use crate::example::{Example, PATIENCE};
use crate::harness::TestWorld;

/// An address where no node answers. With it, an example does not look for others in the local network, where it would
/// find those of other tests.
const NOBODY: &str = "127.0.0.1:9";

/// Returns an address that stays free: each process has its own host, and the system assigns no port this low.
fn free_address() -> String {
    static PORT: AtomicU16 = AtomicU16::new(20_000);
    let [_, high, middle, low] = std::process::id().to_be_bytes();
    format!("127.{}.{middle}.{low}:{}", 128 | high, PORT.fetch_add(1, Ordering::Relaxed))
}

#[test]
fn the_hello_example_prints_its_greeting() {
    let at = free_address();
    let mut ann = Example::start("hello", &["ann", &at]);
    ann.until("ann: hello");
    let mut bob = Example::start("hello", &["bob", "127.0.0.1:0", &at]);
    ann.until("bob: hello");
    // If bob finds ann late, he greets alone, and gets her greeting afterwards.
    for greeting in ["ann: hello", "bob: hello"] {
        if !bob.seen.iter().any(|line| line.contains(greeting)) {
            bob.until(greeting);
        }
    }
}

#[test]
fn the_ask_examples_learn_each_others_uptime() {
    let at = free_address();
    let mut ann = Example::start("ask", &["ann", &at]);
    let mut bob = Example::start("ask", &["bob", "127.0.0.1:0", &at]);
    ann.until("bob is up for ");
    bob.until("ann is up for ");
}

#[test]
fn chat_carries_lines_both_ways_and_ends_with_its_input() {
    let mut ann = Example::start("chat", &["ann", NOBODY]);
    ann.until("you are ann, at ");
    let at = ann.seen.last().unwrap().rsplit(':').next().unwrap().to_owned();
    let mut bob = Example::start("chat", &["bob", &format!("127.0.0.1:{at}")]);
    for member in [&mut ann, &mut bob] {
        member.until_line(|line| {
            line.starts_with("here now: ") && line.contains("ann") && line.contains("bob")
        });
    }
    ann.type_line("anyone here?");
    bob.until("ann: anyone here?");
    bob.type_line("me");
    ann.until("bob: me");
    bob.finish();
    ann.until_line(|line| line == "here now: ann");
}

/// Pipes a script into a small node. Returns its exit code, and all that it has printed.
fn small_script(name: &str, tracker: &str, script: &str) -> (i32, String) {
    let mut node = Example::start_with("small_node", |it| it.args([name, tracker]).stderr(Stdio::piped()));
    // It may have ended already.
    _ = node.child.stdin.take().unwrap().write_all(script.as_bytes());
    let errors = BufReader::new(node.child.stderr.take().unwrap()).lines().map(Result::unwrap);
    let printed = Vec::from_iter(node.lines.iter().chain(errors)).join("\n");
    (node.child.wait().unwrap().code().unwrap(), printed)
}

#[test]
fn a_piped_small_node_takes_the_trackers_order_and_sends_to_no_wrong_group() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let mut ann = world.node("ann", &["--tracker", &tracker.address]);
    for (line, group) in [("!j vote total", "vote"), ("!j family", "family")] {
        ann.types(line);
        ann.sees(group, &["ann"]);
    }
    let (code, printed) = small_script("bob", &tracker.address, "!g\n!j vote\nyes\n");
    assert!(code == 0 && printed.contains("#vote (total): 1 of 10 members"), "{printed}");
    ann.hears("vote", "bob", "yes");

    let script = "!j family\n!j vote fifo\n!w famliy\nsecret\n!w vote\n!j family\n!!hello\n/w vote\nlast\n";
    let (code, printed) = small_script("cid", &tracker.address, script);
    assert!(code == 1 && printed.contains("keeps its total order"), "{printed}");
    ann.hears("family", "cid", "!hello");
    ann.hears("vote", "cid", "last");
    let (code, printed) = small_script("eve", &tracker.address, "!j vot\nunheard\n");
    assert!(code == 1 && printed.contains("no one else is in #vot"), "{printed}");
    let mut fay = Example::start("small_node", &["fay", &tracker.address]);
    fay.type_line("!j family");
    fay.until("you are talking to #family");
    ann.signal("STOP");
    fay.type_line("unheard");
    let (code, printed) = small_script("dee", &tracker.address, "!j vote\nunheard\n");
    assert!(code == 1 && printed.contains("no answer from the members of #vote"), "{printed}");
    fay.until("no one else is in #family");
    ann.signal("CONT");
    ann.types("!q");
    let events = ann.ended().said.lines;
    assert!(events.iter().all(|event| event["text"] != "secret" && event["kind"] != "order_conflict"));
}

#[test]
fn a_small_node_says_that_its_group_is_full_or_its_name_taken() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let mut members =
        Vec::from_iter((0..10).map(|n| Example::start("small_node", &[&format!("m{n}"), &tracker.address])));
    for member in &mut members {
        member.type_line("!j lobby");
        member.until("you are talking to #lobby");
    }
    let (code, printed) = small_script("kim", &tracker.address, "!j lobby\nhello\n");
    assert!(code == 1 && printed.contains("#lobby is full") && !printed.contains("now has"), "{printed}");
    let refusal = "the tracker refuses m0: the name belongs to another user".to_owned();
    assert_eq!(small_script("m0", &tracker.address, "!j lobby\nhello\n"), (1, refusal));
}

#[test]
fn a_small_node_says_in_one_line_what_is_wrong() {
    let mut ann = Example::start("small_node", &["ann", NOBODY]);
    ann.until("cannot use the tracker at 127.0.0.1:9");
    for (line, answer) in [
        ("!x", "the commands are"),
        ("!j", "the commands are"),
        ("!j vote isis", "total"),
        ("!w lobby", "you are not in #lobby"),
        ("!j lobby", "cannot use the tracker"),
        ("/g", "cannot use the tracker"),
    ] {
        ann.type_line(line);
        ann.until("");
        assert!(ann.seen.last().unwrap().contains(answer), "{:?}", ann.seen);
    }
    ann.finish();
}

/// Returns a function that starts the voter with a number, which knows the addresses of all three.
fn voters(example: &str, has_map_directory: bool) -> impl Fn(usize) -> Example {
    let at = [(); 3].map(|()| free_address());
    let place = tempfile::tempdir().unwrap();
    move |n| {
        let name = ["ann", "bob", "cid"][n];
        Example::start_with(example, |command| {
            command.current_dir(&place).envs(has_map_directory.then_some(("MAP_DIRECTORY", name)));
            command.args([name, &at[n], &at[(n + 1) % 3], &at[(n + 2) % 3]])
        })
    }
}

#[test]
fn a_durable_map_loses_no_acknowledged_write_when_all_are_killed_under_load() {
    let start = voters("replicated_map", true);
    let mut acknowledged = Vec::new();
    for round in 0..3 {
        let mut members = [0, 1, 2].map(&start);
        // Together, these cause a snapshot.
        for _ in 0..10 {
            members[0].ask(&format!("large={}", "x".repeat(50_000)), " replaces ");
        }
        for (n, member) in members.iter_mut().enumerate() {
            member.ask("large", "large is xxx");
            member.seen.clear();
            for count in 0..1_000 {
                member.type_line(&format!("{round}.{n}.{count}=yes"));
            }
        }
        members[round].until(".30=yes");
        for member in &mut members {
            member.child.kill().unwrap();
        }
        for member in &mut members {
            let lines = member.seen.drain(..).chain(&member.lines);
            acknowledged
                .extend(lines.filter_map(|line| Some(line.split_once("=yes replaces")?.0.to_owned())));
        }
    }
    assert!(acknowledged.len() >= 90);
    let mut majority = [1, 2].map(&start);
    for key in acknowledged {
        majority[0].ask(&key, " is yes");
    }
}

#[test]
fn a_large_map_outlasts_a_crash_and_restart_of_each_member() {
    let start = voters("replicated_map", false);
    let mut members = Vec::from([0, 1, 2].map(&start));
    for key in 0..10 {
        members[0].ask(&format!("{key}={}", "x".repeat(50_000)), " replaces ");
    }
    members.iter_mut().for_each(|member| member.ask("0", "0 is xxx"));
    for n in 0..3 {
        members[n].kill();
        members[(n + 1) % 3].ask(&format!("crashed={n}"), " replaces ");
        members[n] = start(n);
        members[n].ask("crashed", &format!("crashed is {n}"));
        members[n].ask("9", "9 is xxx");
    }
    members.into_iter().for_each(Example::finish);
}

#[test]
fn a_lock_passes_on_with_a_larger_token_when_its_holder_is_paused_or_killed_or_all_restart() {
    let start = voters("lock", false);
    let mut members = Vec::from([0, 1, 2].map(&start));
    // Returns the member that works with a larger token than the former one, and that token.
    let holder = |members: &[Example], former: u64| {
        let deadline = Instant::now() + 2 * PATIENCE;
        let token = |line: String| line.split_once("works with token ")?.1.parse().ok();
        loop {
            for (holder, member) in members.iter().enumerate() {
                if let Some(token) =
                    member.lines.try_iter().filter_map(token).find(|&token: &u64| token > former)
                {
                    return (holder, token);
                }
            }
            assert!(Instant::now() < deadline, "no one has a larger token than {former}");
            thread::sleep(Duration::from_millis(20));
        }
    };
    let (first, token) = holder(&members, 0);
    members[first].signal("STOP");
    let (second, token) = holder(&members, token);
    members[first].signal("CONT");
    members[first].until("has lost the lock");
    drop(members.remove(second));
    let (_, token) = holder(&members, token);
    assert_ne!(first, second);

    members.clear();
    holder(&[0, 1, 2].map(&start), token);
}

#[test]
fn a_loop_of_ones_own_needs_only_a_socket() {
    let (here, there) = (free_address(), free_address());
    let mut ann = Example::start("own_loop", &["ann", &here]);
    ann.until("ann: hello");
    let mut bob = Example::start("own_loop", &["bob", &there, &here]);
    bob.until("bob: hello");
    ann.until("bob: hello");
}

#[test]
fn a_service_under_tokio_answers_every_question_although_a_member_is_killed() {
    let mut ann = Example::start("with_tokio", &["ann"]);
    ann.until("you are ann, at ");
    let at = ann.seen.last().unwrap().rsplit(':').next().unwrap().to_owned();
    let mut bob = Example::start("with_tokio", &["bob", &format!("127.0.0.1:{at}")]);
    bob.until("says ann");
    ann.until("says bob");
    bob.kill();
    for number in 1..ann.seen.len() + 30 {
        let answer = format!("{number} squared is {},", number * number);
        if !ann.seen.iter().any(|line| line.starts_with(&answer)) {
            ann.until_line(|line| line.starts_with(&answer));
        }
    }
}
