//! Says what a script may rely on in an event, and finds what a later build has changed of that.

use serde_json::{Map, Value};

/// The events that one step has caused, each with the field `seen_by`. An exit code is the event `exit`.
pub(super) type Outcome = Vec<Value>;

/// The fields whose values depend on the clock, on chance or on the network. Only their presence counts.
const VOLATILE: [&str; 9] =
    ["at", "written_at", "view", "udp", "tracker", "rtt_us", "qr", "url", "last_seen"];
/// The fields that are for people, or that come and go with the machine's load.
const IGNORED: [&str; 7] =
    ["label", "why", "page_text", "typed_text", "loss_percent", "copies", "bytes_per_s"];
/// The events whose `text` is for people.
const WORDED: [&str; 3] = ["notice", "error", "help"];
/// The notices that say how long something takes, or what this computer's network is like.
const OF_THE_MACHINE: [&str; 5] = ["waiting_for", "away", "settled", "page_address", "peer_met"];
/// The length from which a word of letters and digits is random: a part of an id, a key, a hash or an invitation.
const RANDOM_FROM: usize = 16;

/// Returns what is the same in an event in each run, or `None` if even its occurrence is not.
pub(super) fn stable(mut event: Value) -> Option<Value> {
    let is_one_of = |field: &str, words: &[&str]| words.iter().any(|word| event[field] == *word);
    // A transfer reports each second, and a message can skip a state.
    let is_progress = event["event"] == "progress" || (event["state"] == "running" && event["re"].is_null());
    if is_one_of("kind", &OF_THE_MACHINE) || is_progress {
        return None;
    }
    if is_one_of("event", &WORDED) {
        event["text"] = "*".into();
    } else if is_one_of("event", &["stats", "bye"]) {
        mask_figures(&mut event);
    } else if event["event"] == "info" {
        // The last acknowledgement may still be on its way.
        event["members"].as_array_mut()?.iter_mut().for_each(|member| member["state"] = "*".into());
    }
    mask("", &mut event);
    Some(event)
}

fn mask(name: &str, value: &mut Value) {
    match value {
        _ if VOLATILE.contains(&name) => *value = "*".into(),
        Value::Object(fields) => {
            fields.retain(|name, _| !IGNORED.contains(&name.as_str()));
            fields.iter_mut().for_each(|(name, value)| mask(name, value));
        }
        Value::Array(items) => items.iter_mut().for_each(|item| mask(name, item)),
        // The command of a choice may have the code that two users compare.
        Value::String(text) if name == "command" => *text = text.replace(|c: char| c.is_ascii_digit(), "*"),
        // A join that is repeated counts towards the number between an id's node and its message.
        Value::String(id) if name == "id" || name == "reply_to" => {
            *id = without_random_words(id.rsplit_once('-').map_or(id, |(_, count)| count));
        }
        Value::String(text) => *text = without_random_words(text),
        _ => {}
    }
}

/// Keeps only the names of the figures. A latency is null until it has been sampled.
fn mask_figures(value: &mut Value) {
    let Value::Object(fields) = value else { return };
    for (name, value) in fields {
        if value.is_number() || name == "latency_us" {
            *value = "*".into();
        }
        mask_figures(value);
    }
}

fn without_random_words(text: &str) -> String {
    let masked = |piece: &str| {
        let end = piece.trim_start_matches(|c: char| c.is_ascii_alphanumeric());
        if piece.len() - end.len() < RANDOM_FROM { piece.to_owned() } else { format!("*{end}") }
    };
    text.split_inclusive(|c: char| !c.is_ascii_alphanumeric()).map(masked).collect()
}

/// Describes what a later build has lost or changed of an earlier one's outcome. It may add anything but an error.
pub(super) fn difference(later: &Outcome, earlier: &Outcome) -> Option<String> {
    let mut added = Vec::from_iter(later);
    let mut lost = Vec::new();
    for event in earlier {
        match added.iter().position(|new| covers(new, event)) {
            Some(place) => _ = added.remove(place),
            None => lost.push(event),
        }
    }
    if lost.is_empty() && added.iter().all(|event| event["event"] != "error") {
        return None;
    }
    let lost = lost.iter().map(|event| format!("- {event}"));
    Some(Vec::from_iter(lost.chain(added.iter().map(|event| format!("+ {event}")))).join("\n"))
}

/// Whether a later value has all that an earlier one has.
fn covers(later: &Value, earlier: &Value) -> bool {
    match (later, earlier) {
        (Value::Object(later), Value::Object(earlier)) => {
            earlier.iter().all(|(name, value)| has_field(later, name, value))
        }
        (Value::Array(later), Value::Array(earlier)) => {
            later.len() == earlier.len() && later.iter().zip(earlier).all(|(new, old)| covers(new, old))
        }
        _ => later == earlier,
    }
}

fn has_field(later: &Map<String, Value>, name: &str, earlier: &Value) -> bool {
    match (later.get(name), earlier) {
        // A notice may gain choices.
        (Some(Value::Array(later)), Value::Array(earlier)) if name == "choices" => {
            earlier.iter().all(|old| later.iter().any(|new| covers(new, old)))
        }
        (later, _) => later.is_some_and(|later| covers(later, earlier)),
    }
}

#[test]
fn only_additions_and_words_for_people_are_no_difference() {
    let differs = |later: &[&str], earlier: &[&str]| {
        let outcome = |events: &[&str]| events.iter().filter_map(|it| stable(it.parse().unwrap())).collect();
        difference(&outcome(later), &outcome(earlier)).is_some()
    };
    let sent = r#"{"event":"sent","at":1,"id":"8b676a6dbea567b6.0-1"}"#;
    let error = r#"{"event":"error","code":"bad_name","text":"no"}"#;
    assert!(!differs(&[r#"{"event":"sent","at":2,"id":"4f6941140baa961b.0-1","new":1}"#], &[sent]));
    assert!(!differs(&[r#"{"event":"new"}"#, sent], &[sent]));
    assert!(!differs(&[r#"{"event":"error","code":"bad_name","text":"sorry"}"#], &[error]));
    assert!(differs(&[r#"{"event":"error","code":"bad_command","text":"no"}"#], &[error]));
    assert!(differs(&[r#"{"event":"sent","id":"8b676a6dbea567b6.0-1"}"#], &[sent]));
    assert!(differs(&[r#"{"event":"sent","at":1,"id":"8b676a6dbea567b6.0-2"}"#], &[sent]));
    assert!(differs(&[sent, error], &[sent]));
    assert!(differs(&[sent], &[sent, sent]));
}
