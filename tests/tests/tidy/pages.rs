//! Checks that the files and headings that pages refer to exist.

use crate::tree::SourceFile;
use crate::{tree, verdict};

#[test]
fn every_source_file_named_in_a_page_or_comment_exists() {
    let files = tree::text_files();
    let exists = |name: &str| {
        files
            .iter()
            .any(|file| file.path.strip_suffix(name).is_some_and(|at| at.is_empty() || at.ends_with('/')))
    };
    let mut missing = Vec::new();
    for file in &files {
        for name in file.text.lines().flat_map(|line| line.split('`').skip(1).step_by(2)) {
            if name.ends_with(".rs") && !name.contains(' ') && !exists(name) {
                missing.push(format!("{}: {name}", file.path));
            }
        }
    }
    verdict(missing, "a reader looks for the file: name the one that has its content now.");
}

#[test]
fn every_link_between_pages_leads_somewhere() {
    let files = tree::text_files();
    let pages: Vec<&SourceFile> = files.iter().filter(|file| file.path.ends_with(".md")).collect();
    let mut broken = Vec::new();
    for page in &pages {
        for link in links(&page.text) {
            let (file, heading) = link.split_once('#').unwrap_or((link, ""));
            let target = if file.is_empty() { page.path.clone() } else { resolved(&page.path, file) };
            let has_heading =
                |page: &&SourceFile| page.path == target && anchors(&page.text).any(|name| name == heading);
            if !tree::exists(&target) || !(heading.is_empty() || pages.iter().any(has_heading)) {
                broken.push(format!("{}: {link}", page.path));
            }
        }
    }
    verdict(
        broken,
        "a reader who follows a link must not end up nowhere: correct the file name or the heading.",
    );
}

#[test]
fn every_page_named_in_a_comment_or_message_exists() {
    let files = tree::text_files();
    let mut missing = Vec::new();
    // The pages in this file's own examples are made up.
    for file in files.iter().filter(|file| file.path != "tests/tests/tidy/pages.rs") {
        for name in named_pages(&file.text).filter(|name| !tree::exists(name)) {
            missing.push(format!("{}: {name}", file.path));
        }
    }
    verdict(missing, "a reader looks for the page: name the one that has its content now.");
}

/// Returns the targets of a page's links and pictures, without those on other sites.
fn links(text: &str) -> impl Iterator<Item = &str> {
    let in_markdown = text.split("](").skip(1).filter_map(|rest| rest.split_once(')'));
    let in_html = text.split(" src=\"").skip(1).filter_map(|rest| rest.split_once('"'));
    in_markdown.chain(in_html).map(|(target, _)| target).filter(|target| !target.contains("://"))
}

/// Returns the paths of the manual's pages that a text mentions.
fn named_pages(text: &str) -> impl Iterator<Item = &str> {
    text.match_indices("docs/").filter_map(move |(at, _)| {
        let word = text[at..].split(|c: char| !c.is_ascii_alphanumeric() && !"/-_.".contains(c)).next()?;
        let path = word.trim_end_matches('.');
        path.ends_with(".md").then_some(path)
    })
}

/// Returns the names of a page's headings. A comment in a block of code is no heading.
fn anchors(text: &str) -> impl Iterator<Item = String> {
    text.split("```").step_by(2).flat_map(str::lines).filter_map(anchor)
}

/// Returns the path of a link's target, relative to the project's root.
fn resolved(page: &str, link: &str) -> String {
    let mut parts: Vec<&str> = page.split('/').collect();
    parts.pop();
    for part in link.split('/').filter(|part| !part.is_empty()) {
        if part == ".." { _ = parts.pop() } else { parts.push(part) }
    }
    parts.join("/")
}

/// Returns the name under which a link finds a heading, if the line is one.
fn anchor(line: &str) -> Option<String> {
    let heading = line.strip_prefix('#')?.trim_start_matches('#').trim().to_lowercase();
    let kept = heading.chars().filter(|&c| c.is_alphanumeric() || " -_".contains(c));
    Some(kept.map(|c| if c == ' ' { '-' } else { c }).collect())
}

#[test]
fn links_and_headings_match_like_on_the_web() {
    assert_eq!(links("[a](b.md#c), [d](https://e), ![f](g.svg)").collect::<Vec<_>>(), ["b.md#c", "g.svg"]);
    assert_eq!(resolved("docs/decisions/x.md", "../mesh.md"), "docs/mesh.md");
    assert_eq!(resolved("README.md", "docs/"), "docs");
    assert_eq!(anchor("## Why is it waiting?").as_deref(), Some("why-is-it-waiting"));
    assert_eq!(anchor("no heading"), None);
    assert_eq!(links("<img src=\"a.png\" alt=\"b\">").collect::<Vec<_>>(), ["a.png"]);
    assert_eq!(anchors("# A\n```sh\n# b\n```\n## C").collect::<Vec<_>>(), ["a", "c"]);
    assert_eq!(
        named_pages("`docs/a/b.md`, docs/c.svg, docs/d.md.").collect::<Vec<_>>(),
        ["docs/a/b.md", "docs/d.md"]
    );
}
