//! Checks that the simulator tolerates only what the promises say.

use crate::{tree, verdict};

/// The promises, and the page to which they leave what a user's computers exchange.
const PROMISES: [&str; 2] = ["docs/promises.md", "docs/guide/computers.md"];

#[test]
fn each_excuse_of_a_check_quotes_the_promises() {
    let files = tree::text_files();
    let promises = PROMISES.map(|path| plain(&files.iter().find(|file| file.path == path).unwrap().text));
    let mut quotes = Vec::new();
    for file in files.iter().filter(|file| file.path.starts_with("tests/src/")) {
        quotes.extend(quoted(&file.text).into_iter().map(|quote| (&file.path, quote)));
    }
    assert!(!quotes.is_empty());
    quotes.retain(|(_, quote)| !promises.iter().any(|page| page.contains(quote)));
    verdict(
        quotes.iter().map(|(path, quote)| format!("{path}: none of {PROMISES:?} says \"{quote}\"")).collect(),
        "users rely on the promises, so a check may tolerate nothing else: fix the product, and remove the excuse.",
    );
}

/// Returns Markdown as one line, without emphasis and the targets of links.
fn plain(markdown: &str) -> String {
    let mut parts = markdown.split("](");
    let mut text = parts.next().unwrap().to_owned();
    text.extend(parts.map(|part| part.split_once(')').unwrap().1));
    text.replace(['[', '*'], "").split_whitespace().collect::<Vec<_>>().join(" ")
}

/// Returns the quotes that follow the word "Promised:" in comments. They may go on in the next line.
fn quoted(source: &str) -> Vec<String> {
    let comments = source.lines().filter_map(|line| line.trim_start().strip_prefix("//"));
    let comments =
        Vec::from_iter(comments.map(|comment| comment.trim_start_matches(['/', '!', ' ']))).join(" ");
    comments.split("Promised: \"").skip(1).map(|rest| rest.split('"').next().unwrap().to_owned()).collect()
}

#[test]
fn quotes_and_promises_are_read_across_lines() {
    assert_eq!(quoted("/// Promised: \"one\n  /// two\" and more\nlet a = 1;"), ["one two"]);
    assert_eq!(plain("- **One**\n  [two](a.md#b) (three)"), "- One two (three)");
}
