//! The project's files.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::rust;

/// The directories with crates.
const CRATES: [&str; 7] = ["common", "node", "platform", "playground", "tracker", "tests", "xtask"];

/// The directories with state machines.
const ENGINES: [&str; 6] = [
    "common/src/",
    "node/model/src/",
    "node/engine/src/session/",
    "playground/src/",
    "tests/src/",
    "tracker/src/",
];

/// A text file of the project.
pub(crate) struct SourceFile {
    /// The path relative to the project's root, with `/`.
    pub(crate) path: String,
    pub(crate) text: String,
}

impl SourceFile {
    /// Returns the text without comments and the contents of literals. Line numbers stay the same.
    pub(crate) fn code(&self) -> String {
        rust::code(&self.text)
    }
}

/// Returns every Rust file of every crate, including tests.
pub(crate) fn rust_files() -> Vec<SourceFile> {
    let mut paths = files();
    paths.retain(|path| CRATES.iter().any(|name| path.starts_with(root().join(name))));
    read(paths, &["rs"])
}

/// Returns every text file that the project's authors have written.
pub(crate) fn text_files() -> Vec<SourceFile> {
    read(files(), &["rs", "md", "toml", "sh", "yml", "yaml", "html", "css", "js", "txt", ""])
}

/// Whether a file belongs to a state machine.
///
/// This is the case in [`ENGINES`], if it can be reached from its crate's `lib.rs` without a module that needs the feature `io`.
/// Binaries, tests and everything behind that feature do not count.
pub(crate) fn is_engine(path: &str, files: &[SourceFile]) -> bool {
    let Some((krate, module)) = path.split_once("/src/") else { return false };
    let has_engines = ENGINES.iter().any(|directory| path.starts_with(directory));
    if !has_engines || module.starts_with("bin/") || module == "main.rs" {
        return false;
    }
    let mut at = format!("{krate}/src/");
    let mut parent = format!("{at}lib.rs");
    for part in module.trim_end_matches(".rs").split('/').filter(|part| !matches!(*part, "mod" | "lib")) {
        // Parsing takes long, and few files hide anything.
        let hiding = files.iter().find(|file| file.path == parent && file.text.contains("#[cfg(feature"));
        if hiding.is_some_and(|file| is_behind_edge(&file.code(), part)) {
            return false;
        }
        at.push_str(part);
        at.push('/');
        parent = format!("{at}mod.rs");
    }
    true
}

fn is_behind_edge(code: &str, module: &str) -> bool {
    let lines: Vec<&str> = code.lines().map(str::trim).collect();
    let declaration = lines.iter().position(|line| {
        line.strip_suffix(';').is_some_and(|line| {
            line.split_whitespace().rev().collect::<Vec<_>>().starts_with(&[module, "mod"])
        })
    });
    // Literals are emptied, so any `cfg(feature)` counts. All features that hide modules add I/O.
    declaration.is_some_and(|line| line > 0 && lines[line - 1].starts_with("#[cfg(feature"))
}

/// Whether the project has a file or directory at this path.
pub(crate) fn exists(path: &str) -> bool {
    root().join(path).exists()
}

fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).parent().unwrap().to_path_buf()
}

/// Returns the files that git tracks, so that a contributor's own do not count. A copy without git is walked.
fn files() -> Vec<PathBuf> {
    let listed = Command::new("git").args(["ls-files", "-z", ":!fuzz/corpus"]).current_dir(root()).output();
    let listed = listed.map(|output| output.stdout).unwrap_or_default();
    let mut paths: Vec<PathBuf> =
        String::from_utf8_lossy(&listed).split_terminator('\0').map(|path| root().join(path)).collect();
    if paths.is_empty() {
        walk(&root(), &mut paths);
    }
    paths
}

fn walk(directory: &Path, paths: &mut Vec<PathBuf>) {
    for entry in fs::read_dir(directory).unwrap() {
        let path = entry.unwrap().path();
        let name = path.file_name().unwrap().to_string_lossy().into_owned();
        let is_ours =
            !name.starts_with('.') && !matches!(name.as_str(), "target" | "corpus" | "node_modules");
        if path.is_dir() && is_ours {
            walk(&path, paths);
        } else if path.is_file() && is_ours {
            paths.push(path);
        }
    }
}

fn read(mut paths: Vec<PathBuf>, extensions: &[&str]) -> Vec<SourceFile> {
    paths.sort();
    let wanted = |path: &PathBuf| {
        let extension = path.extension().unwrap_or_default();
        extensions.iter().any(|wanted| extension == *wanted)
    };
    let files: Vec<SourceFile> = paths
        .into_iter()
        .filter(wanted)
        .filter_map(|path| {
            let text = fs::read_to_string(&path).ok()?;
            let path = path.strip_prefix(root()).unwrap().to_string_lossy().replace('\\', "/");
            Some(SourceFile { path, text })
        })
        .collect();
    assert!(files.len() > 10, "the source tree was not found");
    files
}

#[test]
fn modules_behind_the_feature_io_are_no_engines() {
    let file = |path: &str, text: &str| SourceFile { path: path.to_owned(), text: text.to_owned() };
    let files = [
        file("common/src/lib.rs", "pub mod core;\n#[cfg(feature = \"io\")]\npub mod wires;\nmod other;\n"),
        file("common/src/core/mod.rs", "mod deep;\n#[cfg(feature = \"io\")]\nmod outside;\n"),
    ];
    for engine in
        ["common/src/lib.rs", "common/src/core/mod.rs", "common/src/core/deep.rs", "common/src/other.rs"]
    {
        assert!(is_engine(engine, &files), "{engine}");
    }
    let others = [
        "common/src/wires/x.rs",
        "common/src/wires.rs",
        "common/src/core/outside.rs",
        "common/src/main.rs",
        "common/tests/t.rs",
    ];
    for other in others.into_iter().chain(["common/src/bin/swarm.rs"]) {
        assert!(!is_engine(other, &files), "{other}");
    }
}
