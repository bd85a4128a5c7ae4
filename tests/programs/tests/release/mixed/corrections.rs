//! A wrong yes about a key that is taken back, between the release and today.

use super::household::{Household, accept_line};
use super::people::{address, enter_as};
use super::{BOTH_WAYS, quit};
use crate::people::ask;
use crate::release::hearing::{gets, never_got};

#[test]
#[ignore = "needs the release's programs: scripts/release-check"]
fn a_correction_reaches_the_users_computer_of_the_other_build() {
    for (at_desk, on_laptop) in BOTH_WAYS {
        let household = Household::new(at_desk);
        let [mut desk, bob, cid] = household.camp([at_desk, at_desk, on_laptop]);
        let mut laptop = household.add_computer(&mut desk, on_laptop, "laptop");
        gets(&laptop, "hello");
        quit(bob);
        quit(cid);
        let (mut namesake, marked) = enter_as(&household, at_desk, "bob", &mut desk);
        assert_eq!(ask(&mut desk, &format!("!trust {marked}"))["kind"], "verified");
        desk.notice("rekeyed");
        assert_eq!(laptop.notice("verified")["user"], "bob");
        namesake.types("!p ann a secret of the second");
        assert_eq!(gets(&laptop, "a secret of the second")["from"], "bob");

        assert_eq!(ask(&mut desk, "!verify bob --other")["user"], marked);
        assert_eq!(laptop.notice("other_person")["user"], marked);
        let mut bob = household.start_with(at_desk, "bob", &["--name", "bob", "--peer", &address(&desk)]);
        bob.types("!p #camp I am the first");
        namesake.types("!p #camp I am the second");
        assert_eq!(gets(&laptop, "I am the first")["from"], "bob");
        assert_eq!(gets(&laptop, "I am the second")["from"], marked);

        quit(desk);
        laptop.sees("camp", &["ann", "bob", &marked]);
        laptop.types("!p bob only for the first");
        laptop.types(&format!("!p {marked} another secret of the second"));
        gets(&bob, "only for the first");
        gets(&namesake, "another secret of the second");
        never_got(bob, "secret of the second");
        never_got(namesake, "only for the first");
    }
}

#[test]
#[ignore = "needs the release's programs: scripts/release-check"]
fn a_correction_reaches_an_unattended_member_and_the_first_bob_of_the_other_build() {
    for (admin, other) in BOTH_WAYS {
        let household = Household::new(admin);
        let [mut ann, bob, cid] = household.camp([admin, other, other]);
        let mut pi = household.start_with(other, "pi", &["--name", "pi", "--stay"]);
        assert_eq!(ask(&mut pi, &accept_line(&mut ann))["event"], "joined");
        pi.close_input();
        quit(bob);
        quit(cid);
        let (mut namesake, marked) = enter_as(&household, other, "bob", &mut ann);
        assert_eq!(ask(&mut ann, &format!("!trust {marked}"))["kind"], "verified");
        ann.notice("rekeyed");
        assert_eq!(pi.notice("verified")["user"], "bob");
        let mut bob = household.start_with(other, "bob", &["--name", "bob", "--peer", &address(&ann)]);
        bob.event("the refusal", |event| event["kind"] == "own_key_refused" && event["user"] == "ann");

        assert_eq!(ask(&mut ann, "!verify bob --other")["user"], marked);
        bob.event("the correction", |event| event["kind"] == "own_key_restored" && event["user"] == "ann");
        pi.sees("camp", &["ann", "bob", &marked, "pi"]);
        bob.types("!p #camp I am the first");
        namesake.types("!p #camp I am the second");
        for node in [&ann, &pi] {
            assert_eq!(gets(node, "I am the first")["from"], "bob");
            assert_eq!(gets(node, "I am the second")["from"], marked);
        }
        bob.types("!p ann without a restart");
        assert_eq!(gets(&ann, "without a restart")["from"], "bob");
    }
}
