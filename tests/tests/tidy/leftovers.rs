//! Checks that no file contains unfinished work or paths of one machine.

use crate::tree::SourceFile;
use crate::{tree, verdict};

/// Words that mark unfinished work. They are split, so that this file passes its own check.
const UNFINISHED: [(&str, &str); 4] = [("TO", "DO"), ("FIX", "ME"), ("X", "XX"), ("HA", "CK")];

/// Prefixes of paths that only exist on one developer's machine.
const ONE_MACHINE: [(&str, &str); 4] = [("/Us", "ers/"), ("/ro", "ot/"), ("/wo", "rk/"), ("C:\\", "Users")];

#[test]
fn no_file_is_unfinished_or_bound_to_one_machine() {
    let complaints = tree::text_files().iter().flat_map(unwanted).collect();
    verdict(
        complaints,
        "a clone must build anywhere, without loose ends: finish the work, or open an issue; give paths relative to \
         the project.",
    );
}

fn unwanted(file: &SourceFile) -> Vec<String> {
    let mut found = Vec::new();
    for (number, line) in file.text.lines().enumerate() {
        let words = UNFINISHED.iter().map(|(a, b)| format!("{a}{b}")).filter(|word| has_word(line, word));
        let paths = ONE_MACHINE.iter().map(|(a, b)| format!("{a}{b}"));
        let paths = paths.filter(|path| has_path(line, path));
        for what in words.chain(paths) {
            found.push(format!("{}:{}: {what}", file.path, number + 1));
        }
    }
    found
}

fn has_word(line: &str, word: &str) -> bool {
    line.match_indices(word).any(|(at, _)| {
        let is_part = |c: char| c.is_alphanumeric();
        !line[..at].ends_with(is_part) && !line[at + word.len()..].starts_with(is_part)
    })
}

/// Whether the line contains an absolute path with this prefix, not just a longer path that contains it.
fn has_path(line: &str, path: &str) -> bool {
    line.match_indices(path)
        .any(|(at, _)| !line[..at].ends_with(|c: char| c.is_alphanumeric() || ".~$}_-".contains(c)))
}

#[test]
fn unfinished_words_and_local_paths_are_found() {
    let of = |text: String| unwanted(&SourceFile { path: "x".to_owned(), text }).len();
    assert_eq!(of(format!("a {}{}: b\nin {}{}me", "TO", "DO", "/Us", "ers/")), 2);
    assert_eq!(of("tracker/wo".to_owned() + "rk/x and the method TO" + "DOs"), 0);
}
