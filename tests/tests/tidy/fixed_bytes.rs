//! Checks that each variant of an enum that is sent or stored has a line in `tests/fixed-bytes/`.

use crate::rust::{block, word};
use crate::{tree, verdict};

/// Source folders, each with the files that have the encodings of its enums. The first match counts.
const AREAS: [(&str, &[&str]); 6] = [
    ("common/src/replica/", &["replica"]),
    ("common/src/", &["wire"]),
    ("tracker/src/", &["tracker"]),
    ("node/model/src/", &["model", "store-columns"]),
    ("node/engine/src/", &["file-packets", "store-columns"]),
    ("node/src/", &["local-socket"]),
];

/// Source files whose enums derive an encoding, and need no fixed bytes.
const EXEMPT: [&str; 2] = [
    // Only the simulator writes faults.
    "common/src/fault.rs",
    // This format is etcd's.
    "tracker/src/store/etcd/messages.rs",
];

#[test]
fn each_variant_that_is_sent_or_stored_has_fixed_bytes() {
    let files = tree::text_files();
    let text_of = |name: &&str| {
        let path = format!("tests/fixed-bytes/{name}.txt");
        files.iter().find(|file| file.path == path).unwrap().text.as_str()
    };
    let mut complaints = Vec::new();
    for source in &tree::rust_files() {
        let Some((_, names)) = AREAS.iter().find(|(folder, _)| source.path.starts_with(folder)) else {
            continue;
        };
        if EXEMPT.iter().any(|path| source.path.starts_with(path)) {
            continue;
        }
        let fixed: String = names.iter().map(text_of).collect();
        for label in missing(&source.code(), &fixed) {
            complaints.push(format!("{}: {}.txt has no line for {label}", source.path, names[0]));
        }
    }
    verdict(
        complaints,
        "postcard numbers variants by position, so a change to an enum can garble stored data and the messages of other \
         releases without any error. `tests/fixed-bytes/README.md` says how to add a line.",
    );
}

/// Returns the variants in this code that need a line in `fixed`, and have none.
fn missing(code: &str, fixed: &str) -> Vec<String> {
    let has_line = |start: &str| fixed.lines().any(|line| line.starts_with(start));
    let mut labels = Vec::new();
    for (at, keyword) in code.match_indices("enum ") {
        let name = word(&code[at + keyword.len()..]);
        let attributes = code[..at].rsplit(['}', ';']).next().unwrap();
        let is_derived = attributes.contains("Serialize") || attributes.contains("Deserialize");
        // An enum with attributes for serde is written as JSON, where names count. It needs lines only if it has some.
        let is_numbered = is_derived && !attributes.contains("#[serde(");
        if is_numbered || has_line(&format!("{name}::")) {
            labels.extend(variants(&code[at..]).map(|variant| format!("{name}::{variant}")));
        }
    }
    labels.retain(|label| !has_line(&format!("{label} ")));
    labels
}

/// Returns the variants of the enum at the start of this code. rustfmt gives each a line with one indentation.
fn variants(code: &str) -> impl Iterator<Item = &str> {
    let body = &code[code.find('{').unwrap()..];
    let names = body[..block(body)].lines().filter_map(|line| line.strip_prefix("    ")).map(word);
    names.filter(|name| !name.is_empty())
}

#[test]
fn a_variant_or_an_enum_without_bytes_is_found() {
    let body = "enum Note {\n    Name(u8),\n    #[serde(borrow)]\n    Named {\n        by: u8,\n    },\n}";
    let derived = format!("#[derive(Serialize)]\n{body}");
    assert_eq!(missing(&derived, ""), ["Note::Name", "Note::Named"]);
    assert_eq!(missing(&derived, "Note::Named 0107"), ["Note::Name"]);
    assert_eq!(missing(body, "Note::Name 0007"), ["Note::Named"]);
    assert!(missing(body, "").is_empty());
}
