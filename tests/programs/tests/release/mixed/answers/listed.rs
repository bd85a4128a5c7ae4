//! The intended differences from the release. Each counts only while the changelog has its upgrade step.

use serde_json::{Value, json};

use super::comparison::Outcome;
use super::stage::Step;

const CHANGELOG: &str = include_str!("../../../../../../CHANGELOG.md");

struct Listed {
    /// A sentence under "Upgrading", in the changelog's first entry.
    upgrade_step: &'static str,
    /// Whether a difference is this one.
    applies: fn(&Case<'_>) -> bool,
}

/// A step and its outcomes, which differ.
pub(super) struct Case<'a> {
    pub(super) step: &'a Step,
    pub(super) released: &'a Outcome,
    pub(super) today: &'a Outcome,
}

const LISTED: &[Listed] = &[
    Listed { upgrade_step: "`send` founds no group.", applies: is_refused_founding },
    Listed { upgrade_step: "`!pin` is a command.", applies: is_pin },
    Listed { upgrade_step: "and `--all` as an option.", applies: is_search_for_all },
    Listed { upgrade_step: "no longer rings in the middle of a sentence.", applies: is_bare_name },
];

/// Returns the words of a line, from the name of its command on.
fn command<'a>(case: &Case<'a>) -> Vec<&'a str> {
    let Step::Line(line) = case.step else { return Vec::new() };
    line.strip_prefix(['!', '/']).unwrap_or_default().split(' ').collect()
}

fn is_pin(case: &Case<'_>) -> bool {
    command(case).first() == Some(&"pin") && case.released.iter().all(|event| event["code"] == "bad_command")
}

fn is_search_for_all(case: &Case<'_>) -> bool {
    matches!(&command(case)[..], ["find", words @ ..] if words.contains(&"--all"))
}

/// Whether a text has Bob's name only in small letters and after other words, and is the same but for the call.
fn is_bare_name(case: &Case<'_>) -> bool {
    let Step::Notifying(text) = case.step else { return false };
    let is_call = |word: &str| word == "@bob" || word.starts_with("Miller");
    if text.starts_with("bob,") || text.starts_with("bob@") || text.split(' ').any(is_call) {
        return false;
    }
    let mut silent = case.released.clone();
    silent.retain(|event| event["event"] != "notification");
    for event in silent.iter_mut().filter(|event| event["mention"] == true) {
        event["mention"] = json!(false);
    }
    silent == *case.today
}

/// Whether the release has founded a group for `send`, and today's build has refused and done nothing.
fn is_refused_founding(case: &Case<'_>) -> bool {
    let is_founding = |event: &Value| event["event"] == "joined" && event["members"] == json!(["ann"]);
    let is_refusal = |event: &Value| event["event"] == "exit" && event["code"] == 1;
    let is_effect = |event: &Value| ["joined", "sent", "message"].iter().any(|kind| event["event"] == *kind);
    matches!(case.step, Step::JoinAndSend(_))
        && case.released.iter().any(is_founding)
        && case.today.iter().any(is_refusal)
        && !case.today.iter().any(is_effect)
}

impl Case<'_> {
    pub(super) fn is_listed(&self) -> bool {
        let steps = upgrade_steps(CHANGELOG);
        LISTED.iter().any(|listed| steps.contains(listed.upgrade_step) && (listed.applies)(self))
    }
}

/// Returns the section "Upgrading" of a changelog's first entry, as one line.
fn upgrade_steps(changelog: &str) -> String {
    let entry = changelog.split("\n## ").nth(1).unwrap();
    let section = entry.split("\n### ").find_map(|section| section.strip_prefix("Upgrading"));
    Vec::from_iter(section.unwrap_or_default().split_whitespace()).join(" ")
}

#[test]
fn only_the_upgrade_steps_of_the_first_entry_count() {
    let earlier = "## 1\n### Upgrading\n- Earlier.\n";
    let first = "## 2\n### Added\n- A.\n### Upgrading\n- Do\n  this.\n### Fixed\n- B.\n";
    assert_eq!(upgrade_steps(&format!("# Changelog\n{first}{earlier}")), "- Do this.");
    assert_eq!(upgrade_steps(&format!("# Changelog\n## 2\n{earlier}")), "");
}

#[test]
fn only_the_refusal_to_found_a_group_is_excused() {
    let joined = |members: &[&str]| json!({ "event": "joined", "members": members });
    let exit = |code: u8| json!({ "event": "exit", "code": code });
    let is_listed = |step: &Step, released: &[Value], today: &[Value]| {
        Case { step, released: &released.to_vec(), today: &today.to_vec() }.is_listed()
    };
    let (step, founded) = (Step::JoinAndSend("camp".to_owned()), [joined(&["ann"]), exit(3)]);
    assert!(is_listed(&step, &founded, &[exit(1)]));
    assert!(!is_listed(&step, &[joined(&["ann", "bob"]), exit(0)], &[exit(1)]), "the group has a member");
    assert!(!is_listed(&step, &[exit(0)], &[exit(1)]), "Ann is in it already");
    assert!(!is_listed(&step, &founded, &[joined(&["ann"]), exit(1)]), "it is founded all the same");
    assert!(!is_listed(&step, &founded, &[exit(0)]));
    assert!(!is_listed(&Step::Start("camp".to_owned()), &founded, &[exit(1)]));
}

#[test]
fn only_the_new_command_the_new_option_and_the_silent_name_are_excused() {
    let is_listed = |step: Step, released: &[Value], today: &[Value]| {
        Case { step: &step, released: &released.to_vec(), today: &today.to_vec() }.is_listed()
    };
    let line = |line: &str| Step::Line(line.to_owned());
    let unknown = [json!({ "event": "error", "code": "bad_command" })];
    let sent = [json!({ "event": "sent" })];
    assert!(is_listed(line("!pin last"), &unknown, &sent));
    assert!(!is_listed(line("!pin last"), &sent, &unknown), "the release has sent it");
    assert!(!is_listed(line("!ping"), &unknown, &sent));

    assert!(is_listed(line("!find --all train"), &sent, &unknown));
    assert!(!is_listed(line("!find all trains"), &sent, &unknown));

    let message = |is_call: bool| json!({ "event": "message", "mention": is_call });
    let rung = [message(true), json!({ "event": "notification" })];
    let text = |text: &str| Step::Notifying(text.to_owned());
    assert!(is_listed(text("ask bob first"), &rung, &[message(false)]));
    assert!(!is_listed(text("ask @bob first"), &rung, &[message(false)]));
    assert!(!is_listed(text("ask bob first"), &rung, &[]), "the message is missing");
}
