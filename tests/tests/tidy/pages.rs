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
            let has_heading = |page: &&SourceFile| {
                page.path == target && page.text.lines().any(|line| anchor(line).as_deref() == Some(heading))
            };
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

/// Returns the targets of a page's links, without those to other sites.
fn links(text: &str) -> impl Iterator<Item = &str> {
    let targets = text.split("](").skip(1).filter_map(|rest| rest.split_once(')'));
    targets.map(|(target, _)| target).filter(|target| !target.contains("://"))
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
}
