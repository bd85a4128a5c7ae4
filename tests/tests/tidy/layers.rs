//! Checks that imports between the layers of one crate only go downward.

use crate::rust::{split, word};
use crate::tree::SourceFile;
use crate::{tree, verdict};

/// The modules of a crate, lowest first. Those in one row must not import each other.
struct Layers {
    krate: &'static str,
    rows: &'static [&'static [&'static str]],
    /// Whether a module that is in no row is an error. Otherwise it is above all rows.
    complete: bool,
}

const LAYERS: [Layers; 2] = [
    Layers {
        krate: "common",
        rows: &[
            &["base"],
            &["identity"],
            &["noise", "machine", "fault"],
            &["wire"],
            &["channel"],
            &["mesh"],
            &["gossip", "multicast"],
            &["order"],
            &["membership"],
            &["group"],
            &["endpoint"],
            &["io", "replica", "chat"],
            &["node"],
        ],
        complete: true,
    },
    Layers {
        krate: "tracker",
        rows: &[&["protocol", "store"], &["directory"], &["server"], &["client"], &["meeting"]],
        complete: false,
    },
];

/// The folders of a session, each with those that it may import. The `router` may import all, and none imports it.
const SESSION: [(&str, &[&str]); 17] = [
    ("people", &[]),
    ("context", &["people"]),
    ("account", &["context"]),
    ("carrier", &["context", "mail"]),
    ("keys", &["context"]),
    ("devices", &["context"]),
    ("files", &["context"]),
    ("groups", &["context"]),
    ("mail", &["context"]),
    ("network", &["context"]),
    ("notifications", &["context"]),
    ("private", &["context", "mail"]),
    ("facts", &["context", "mail"]),
    ("keeper", &["context", "mail"]),
    ("receipts", &["context", "keeper"]),
    ("sync", &["context"]),
    ("queries", &["context", "keeper"]),
];

#[test]
fn parts_of_the_session_import_only_what_their_rule_allows() {
    verdict(
        tree::rust_files().iter().flat_map(forbidden).collect(),
        "each part can be read and changed alone. Push an effect for the other part, or let the router pass what this \
         one needs.",
    );
}

fn forbidden(file: &SourceFile) -> Vec<String> {
    let Some(path) = file.path.strip_prefix("node/engine/src/") else { return Vec::new() };
    let (code, parts) = (file.code(), path.split('/').collect::<Vec<_>>());
    let of_root = imports(&code, depth(path));
    let of_session =
        of_root.iter().filter_map(|(line, target)| Some((*line, target.strip_prefix("session::")?)));
    let mut used: Vec<(usize, String)> = of_session.map(|(line, target)| (line, target.to_owned())).collect();
    let (own, allowed): (&str, &[&str]) = match parts[..] {
        ["session", "mod.rs" | "router" | "tests", ..] => return Vec::new(),
        ["session", folder, ..] => match SESSION.iter().find(|(name, _)| *name == folder) {
            Some(rule) => *rule,
            None => return vec![format!("{}: `{folder}` has no rule; add it to SESSION", file.path)],
        },
        _ => return Vec::new(),
    };
    // A path of `super`s can end at the session too.
    let relative = imports(&code.replace("crate::", ""), depth(path) - 1).into_iter();
    used.extend(relative.map(|(line, target)| (line, word(&target).to_owned())));
    let changed = [("groups", "Groups"), ("keeper", "Keeper")]
        .into_iter()
        .filter(|(folder, state)| own != *folder && code.contains(&format!("&mut {state}")));
    let imported = used.iter().filter(|(_, target)| target != own && !allowed.contains(&target.as_str()));
    let imported =
        imported.map(|(line, target)| format!("{}:{line}: `{own}` uses session::{target}", file.path));
    imported
        .chain(changed.map(|(_, state)| format!("{}: `{own}` may only read {state}", file.path)))
        .collect()
}

#[test]
fn a_forbidden_import_of_a_part_is_found() {
    let of = |path: &str, text: &str| {
        forbidden(&SourceFile { path: format!("node/engine/src/{path}"), text: text.to_owned() }).len()
    };
    assert_eq!(of("session/private/mod.rs", "use crate::session::{context::Core, mail::Outbox};"), 0);
    assert_eq!(of("session/mail/inbox.rs", "use crate::session::private::Queue; use super::pass::Pass;"), 1);
    assert_eq!(of("session/mail/inbox.rs", "use super::super::keeper::Keeper;"), 1);
    assert_eq!(of("session/groups/mod.rs", "use crate::session::Session; use super::router;"), 2);
    assert_eq!(of("session/keeper/mod.rs", "fn f(groups: &mut Groups) {}"), 1);
    assert_eq!(of("session/novelty.rs", ""), 1);
}

#[test]
fn imports_between_layers_go_downward() {
    let mut complaints = Vec::new();
    for file in tree::rust_files() {
        for layers in &LAYERS {
            complaints.extend(upward(layers, &file));
        }
    }
    verdict(
        complaints,
        "a layer only uses the interface of those below it, so that each can be read, tested and \
         replaced alone. Move shared types below both layers, and return what a higher layer must act on.",
    );
}

fn upward(layers: &Layers, file: &SourceFile) -> Vec<String> {
    let prefix = format!("{}/src/", layers.krate);
    let Some(path) = file.path.strip_prefix(&prefix).filter(|path| !is_root(path)) else { return Vec::new() };
    let module = path.trim_end_matches(".rs").split('/').next().unwrap_or_default();
    let Some(own) = layers.row(module) else {
        let text =
            format!("{}: module `{module}` has no place among the layers; add it to LAYERS", file.path);
        return if layers.complete { vec![text] } else { Vec::new() };
    };
    let mut found = Vec::new();
    for (line, target) in imports(&file.code(), depth(path)) {
        let name = target.split("::").next().unwrap_or_default();
        let is_below = name == module || layers.row(name).is_some_and(|row| row < own);
        // Macros and items of the crate's root belong to no layer.
        let is_module = layers.row(name).is_some() || (layers.complete && is_lowercase(name));
        if is_module && !is_below {
            found.push(format!("{}:{line}: `{module}` uses crate::{target}", file.path));
        }
    }
    found
}

impl Layers {
    fn row(&self, module: &str) -> Option<usize> {
        self.rows.iter().position(|row| row.contains(&module))
    }
}

fn is_root(path: &str) -> bool {
    matches!(path, "lib.rs" | "main.rs") || path.starts_with("bin/")
}

fn is_lowercase(name: &str) -> bool {
    name.chars().all(|c| c.is_ascii_lowercase() || c == '_')
}

/// Returns how many `super::` lead from the file's own items to the crate's root.
fn depth(path: &str) -> usize {
    path.trim_end_matches(".rs").trim_end_matches("/mod").split('/').count()
}

/// Returns what the code imports from the crate's root, as `module::Item`, each with its line.
///
/// An import with braces counts once for each name.
fn imports(code: &str, depth: usize) -> Vec<(usize, String)> {
    let mut found = Vec::new();
    let root = "super::".repeat(depth);
    let inner = code.find("mod tests {").unwrap_or(code.len());
    for (at, _) in code.match_indices("crate::").filter(|(at, _)| is_start(code, *at)) {
        collect(code, at, &code[at + "crate::".len()..], &mut found);
    }
    for (at, _) in code.match_indices("super::").filter(|(at, _)| is_start(code, *at)) {
        let chain = if at > inner { format!("super::{root}") } else { root.clone() };
        if let Some(rest) = code[at..].strip_prefix(&chain) {
            collect(code, at, rest, &mut found);
        }
    }
    found
}

fn is_start(code: &str, at: usize) -> bool {
    !code[..at].ends_with(|c: char| c.is_alphanumeric() || matches!(c, '_' | ':' | '$'))
}

fn collect(code: &str, at: usize, rest: &str, found: &mut Vec<(usize, String)>) {
    let line = 1 + code[..at].matches('\n').count();
    found.extend(names(rest).into_iter().map(|name| (line, name)));
}

/// Returns the paths that a `use` tree or a path begins with, each cut to two parts.
fn names(tree: &str) -> Vec<String> {
    if let Some(inner) = tree.strip_prefix('{') {
        let inner = &inner[..crate::rust::block(tree).saturating_sub(2)];
        return split(inner).into_iter().flat_map(names).collect();
    }
    let first = word(tree);
    let Some(rest) = tree[first.len()..].strip_prefix("::") else { return vec![first.to_owned()] };
    if let Some(inner) = rest.strip_prefix('{') {
        let inner = &inner[..crate::rust::block(rest).saturating_sub(2)];
        return split(inner).into_iter().map(|item| format!("{first}::{}", word(item))).collect();
    }
    vec![format!("{first}::{}", word(rest))]
}

#[test]
fn an_upward_import_is_found_in_every_notation() {
    let of = |path: &str, text: &str| {
        upward(&LAYERS[0], &SourceFile { path: path.to_owned(), text: text.to_owned() }).len()
    };
    assert_eq!(
        of("common/src/mesh/mod.rs", "use crate::wire::Frame; use crate::base::id; use super::wire;"),
        0
    );
    assert_eq!(of("common/src/mesh/mod.rs", "use crate::group::Group;"), 1);
    assert_eq!(of("common/src/mesh/mod.rs", "use super::group;"), 1);
    assert_eq!(of("common/src/mesh/link_state.rs", "use super::group;\nuse super::super::group;"), 1);
    assert_eq!(of("common/src/mesh/mod.rs", "mod tests {\n use super::group; use super::super::group; }"), 1);
    assert_eq!(of("common/src/mesh/mod.rs", "use crate::{base::id, group::{A, B}, endpoint};"), 3);
    assert_eq!(of("common/src/order/mod.rs", "let x = crate::membership::View;"), 1);
    assert_eq!(of("common/src/wire/x.rs", "use crate::order::{Order, Causal};"), 2);
    assert_eq!(of("common/src/group/mod.rs", "use crate::io::Driver;"), 1);
    assert_eq!(of("common/src/io/udp.rs", "use crate::endpoint::Endpoint;"), 0);
    assert_eq!(of("common/src/novelty.rs", ""), 1);
}
