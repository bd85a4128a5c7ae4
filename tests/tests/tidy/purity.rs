//! Checks that engines get time, bytes and seeds as arguments, so that a simulated run can be replayed exactly.

use crate::tree::SourceFile;
use crate::{tree, verdict};

/// Names that an engine must not use, and the alternatives.
const FORBIDDEN: [(&str, &str); 12] = [
    ("HashMap", "its order differs between runs; use BTreeMap"),
    ("HashSet", "its order differs between runs; use BTreeSet"),
    ("std::time::Instant", "the time is an argument; use base::time::Instant"),
    ("SystemTime", "the time is an argument; use base::time::Instant"),
    ("std::thread", "an engine runs on the thread that calls it"),
    ("std::sync::mpsc", "an engine runs on the thread that calls it"),
    ("std::fs", "files belong to the program around the engine"),
    ("std::env", "the environment belongs to the program around the engine"),
    ("std::process", "processes belong to the program around the engine"),
    ("UdpSocket", "an engine returns Transmit"),
    ("TcpStream", "an engine returns StreamAction"),
    ("TcpListener", "an engine returns StreamAction"),
];

/// Modules of the standard library that may hide in a braced import, such as `use std::{fs, thread}`.
const FORBIDDEN_IN_BRACES: [(&str, &[&str]); 2] =
    [("use std::{", &["thread", "fs", "env", "process"]), ("use std::time::{", &["Instant", "SystemTime"])];

#[test]
fn engines_touch_no_clock_thread_socket_file_or_unordered_map() {
    let files = tree::rust_files();
    let complaints =
        files.iter().filter(|file| tree::is_engine(&file.path, &files)).flat_map(impurities).collect();
    verdict(
        complaints,
        "the simulator drives the engines in virtual time and replays a failure from its seed. That only works while \
         they are functions of their arguments. I/O belongs behind the feature `io`.",
    );
}

#[test]
fn the_library_never_calls_the_applications_logger_itself() {
    let mut complaints = Vec::new();
    for file in tree::rust_files() {
        if !file.path.starts_with("common/src/") || file.path == "common/src/base/logging.rs" {
            continue;
        }
        let code = file.code();
        for name in ["log::error", "log::warn", "log::info", "log::debug", "log::trace", "log::log"] {
            if has_word(&code, name) {
                complaints.push(format!("{}: {name}", file.path));
            }
        }
    }
    verdict(complaints, "a logger that blocks would stop a node. Use the macros of `base::logging`.");
}

fn impurities(file: &SourceFile) -> Vec<String> {
    let code = file.code();
    let mut found = Vec::new();
    for (number, line) in code.lines().enumerate() {
        for (name, instead) in FORBIDDEN {
            if has_word(line, name) {
                found.push(format!("{}:{}: {name}: {instead}", file.path, number + 1));
            }
        }
    }
    for (import, names) in FORBIDDEN_IN_BRACES {
        for (at, _) in code.match_indices(import) {
            let braces = &code[at + import.len()..];
            let braces = &braces[..braces.find(';').unwrap_or(braces.len())];
            for name in names.iter().filter(|name| has_word(braces, name)) {
                let line = 1 + code[..at].matches('\n').count();
                found.push(format!("{}:{line}: {import}{name}", file.path));
            }
        }
    }
    found
}

fn has_word(text: &str, word: &str) -> bool {
    let is_part = |c: char| c.is_alphanumeric() || c == '_';
    text.match_indices(word)
        .any(|(at, _)| !text[..at].ends_with(is_part) && !text[at + word.len()..].starts_with(is_part))
}

#[test]
fn an_impure_name_is_found_in_every_kind_of_import() {
    let of = |text: &str| impurities(&SourceFile { path: "x.rs".to_owned(), text: text.to_owned() }).len();
    assert_eq!(of("use std::time::Instant;\nlet a = std::thread::spawn;"), 2);
    assert_eq!(of("use std::{fmt, thread};"), 1);
    assert_eq!(of("use std::time::{Duration, Instant};"), 1);
    assert_eq!(of("use crate::base::time::Instant; // std::time::Instant\nuse std::net::SocketAddr;"), 0);
    assert_eq!(of("use std::time::{Duration}; struct MyHashMapper;"), 0);
}
