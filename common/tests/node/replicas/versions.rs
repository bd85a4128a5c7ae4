//! Members that run different builds of their program.

use super::*;

/// A build whose command has one more field.
struct Newer(String);

impl StateMachine for Newer {
    type Command = (String, usize);
    type Output = ();

    fn apply(&mut self, (more, times): (String, usize)) {
        self.0 += &more.repeat(times);
    }

    fn save(&self, to: &mut dyn Write) -> io::Result<()> {
        to.write_all(self.0.as_bytes())
    }

    fn load(from: &mut dyn Read) -> io::Result<Newer> {
        io::read_to_string(from).map(Newer)
    }
}

#[test]
fn a_command_with_a_further_field_stops_a_member_which_still_gives_out_its_state() {
    let [ann, bob] = nodes();
    let at_ann = start(&ann, &["ann"]);
    write(&at_ann, " 42");
    let at_bob = Replica::start(&bob, "text", options(&["ann"]), Newer(String::new())).unwrap();
    drop(at_bob.submit(&("!".to_owned(), 100)));
    until(
        &at_ann,
        |it| matches!(it.status(), Err(ReplicaError::Stopped(why)) if why.contains("does not decode")),
    );
    assert_eq!(at_ann.peek(|text| text.0.clone()).unwrap(), "ann 42");
}

#[test]
fn a_new_version_writes_once_all_have_it_and_then_an_old_one_stays_out() {
    let [ann, bob, cid] = nodes();
    let start = |node, version| {
        Replica::start(node, "text", options(&["ann", "bob"]).version(version), Text::default()).unwrap()
    };
    let [at_ann, at_bob] = [start(&ann, 1), start(&bob, 1)];
    write(&at_bob, "a");
    at_bob.shutdown().wait().unwrap();
    let at_bob = start(&bob, 2);
    let refused = at_bob.submit(&"x".to_owned()).wait();
    assert!(matches!(refused, Err(ReplicaError::NoQuorum(NoQuorum::OtherVersion))), "{refused:?}");
    write(&at_ann, "b");
    assert_eq!(text(&at_bob), "ab");

    at_ann.shutdown().wait().unwrap();
    let at_ann = start(&ann, 2);
    write(&at_ann, "c");
    let at_cid = start(&cid, 1);
    until_refused(&at_cid, |reason| reason == NoQuorum::OtherVersion);
    write(&at_bob, "d");
    assert_eq!((text(&at_ann), at_ann.info().unwrap().version), ("abcd".to_owned(), 2));
}

#[test]
fn a_panic_in_save_stops_only_the_member_that_needs_the_state() {
    let [ann, bob, cid] = nodes();
    let voters = [&ann, &bob].map(|node| start(node, &["ann", "bob"]));
    write(&voters[1], " poison");
    let error = start(&cid, &["ann", "bob"]).read(|_| ()).wait().unwrap_err();
    assert!(error.to_string().ends_with("cannot save the state: `save` has panicked"), "{error}");
    assert_eq!(voters.each_ref().map(text), ["ann poison"; 2]);
}
