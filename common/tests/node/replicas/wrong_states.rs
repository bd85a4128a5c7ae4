//! Old directories, second first starts, and an `apply` that is not deterministic.

use std::fs;
use std::path::Path;
use std::sync::mpsc::{self, Receiver};

use decury::DirectoryProblem;
use tempfile::tempdir;

use super::directories::{open, problem};
use super::*;

fn copy(from: &Path, to: &Path) {
    fs::create_dir_all(to).unwrap();
    for file in fs::read_dir(from).unwrap().flatten() {
        fs::copy(file.path(), to.join(file.file_name())).unwrap();
    }
}

/// It loads only once the sender of its channel is gone.
struct SlowToLoad(Text, Receiver<()>);

impl StateMachine for SlowToLoad {
    type Command = String;
    type Output = usize;

    fn apply(&mut self, more: String) -> usize {
        self.0.apply(more)
    }

    fn save(&self, to: &mut dyn Write) -> io::Result<()> {
        self.0.save(to)
    }

    fn load(_: &mut dyn Read) -> io::Result<SlowToLoad> {
        Err(io::ErrorKind::Unsupported.into())
    }

    fn replace_with_saved(self, from: &mut dyn Read) -> io::Result<SlowToLoad> {
        _ = self.1.recv();
        Ok(SlowToLoad(Text::load(from)?, self.1))
    }
}

#[test]
fn the_member_with_the_newest_backup_stops_and_keeps_it_if_the_others_have_gone_on_from_older_ones() {
    let place = tempdir().unwrap();
    let path = |set: &str, node: &Node| place.path().join(format!("{set}-{}", node.name()));
    let nodes = nodes::<3>();
    for more in [" early", " late"] {
        let replicas = nodes.each_ref().map(|node| open(node, ABC, path("live", node)).unwrap());
        write(&replicas[0], more);
        assert!(replicas.iter().all(|replica| text(replica).ends_with(more)));
        for (replica, node) in replicas.iter().zip(&nodes) {
            replica.shutdown().wait().unwrap();
            copy(&path("live", node), &path(more, node));
        }
    }
    let [ann, bob, cid] = &nodes;
    let [at_bob, _at_cid] = [bob, cid].map(|node| open(node, ABC, path(" early", node)).unwrap());
    write(&at_bob, " other");
    for _ in 0..2 {
        let (gate, opened) = mpsc::channel();
        let late = options(ABC).directory(path(" late", ann));
        let at_ann = Replica::start(ann, "text", late, SlowToLoad(Text::default(), opened)).unwrap();
        assert_eq!(problem(at_ann.read(|_| ()).wait()), DirectoryProblem::Diverged);
        drop(gate);
        assert_eq!(at_ann.peek(|state| state.0.0.clone()).unwrap(), "ann early late");
        at_ann.shutdown().wait().unwrap();
    }
    assert_eq!(text(&open(ann, ABC, path("empty", ann)).unwrap()), "ann early other");
}

#[test]
fn a_founder_with_a_new_disk_waits_with_join_only_and_clashes_without_it() {
    let [ann, bob, cid] = nodes();
    let [at_ann, at_bob, _at_cid] = [&ann, &bob, &cid].map(|node| start(node, &["ann"]));
    write(&at_ann, " 42");
    for name in ["bob", "cid"] {
        at_ann.add_voter(name).wait().unwrap();
    }
    ann.close();

    let ann = node("ann", &[]);
    let at_ann = Replica::start(&ann, "text", options(&["ann"]).join_only(), Text::default()).unwrap();
    until_refused(&at_ann, |reason| reason == NoQuorum::NothingToJoin);
    ann.add_peer(&bob.address().to_string()).unwrap();
    assert_eq!(text(&at_ann), "ann 42");
    ann.close();

    let ann = node("ann", &[]);
    let at_ann = start(&ann, &["ann"]);
    write(&at_ann, " anew");
    ann.add_peer(&bob.address().to_string()).unwrap();
    for replica in [&at_ann, &at_bob] {
        until_refused(replica, |reason| reason == NoQuorum::OtherState);
    }
    ann.close();
    assert_eq!(text(&at_bob), "ann 42");
}

/// Its `apply` depends on something outside of the state.
struct Careless(Text, &'static str);

impl StateMachine for Careless {
    type Command = String;
    type Output = usize;

    fn apply(&mut self, more: String) -> usize {
        self.0.apply(more.replace('?', self.1))
    }

    fn save(&self, to: &mut dyn Write) -> io::Result<()> {
        self.0.save(to)
    }

    fn load(from: &mut dyn Read) -> io::Result<Careless> {
        Ok(Careless(Text::load(from)?, ""))
    }

    fn replace_with_saved(self, from: &mut dyn Read) -> io::Result<Careless> {
        Ok(Careless(Text::load(from)?, self.1))
    }
}

#[test]
fn a_comparison_names_the_member_whose_state_differs_and_those_that_do_not_answer() {
    let [ann, bob, cid] = nodes();
    let replicas = [(&ann, "a"), (&bob, "b"), (&cid, "b")].map(|(node, own)| {
        Replica::start(node, "text", options(ABC), Careless(Text::default(), own)).unwrap()
    });
    let compare_after = |more: &str| {
        replicas[1].submit(&more.to_owned()).wait().unwrap();
        let comparison = replicas[1].compare_states().wait().unwrap();
        let groups = Vec::from_iter(comparison.groups.iter().map(|group| names(group).join(" ")));
        (groups.join(", "), names(&comparison.unanswered).join(" "))
    };
    until(&replicas[1], |it| it.info().unwrap().holders.len() == 3);
    assert_eq!(compare_after("same"), ("ann bob cid".into(), "".into()));
    assert_eq!(compare_after("?"), ("bob cid, ann".into(), "".into()));
    assert_eq!(compare_after("secret"), ("".into(), "ann bob cid".into()));
}

#[test]
fn all_say_that_join_only_at_one_voter_rules_out_a_first_start() {
    let [ann, bob, cid] = nodes();
    let at_ann = Replica::start(&ann, "text", options(ABC).join_only(), Text::default()).unwrap();
    let [at_bob, at_cid] = [&bob, &cid].map(|node| start(node, ABC));
    for replica in [&at_ann, &at_bob, &at_cid] {
        until_refused(replica, |reason| reason == NoQuorum::NothingToJoin);
    }
    at_cid.recover().wait().unwrap();
    assert_eq!(text(&at_ann), "bob");
}
