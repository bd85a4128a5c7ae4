//! The licences of the libraries in the program, which ask to be passed on with it.
//!
//! `pip install` runs this on a user's computer, which has Cargo, but no `cargo-about`.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::{fs, io};

use serde_json::Value;

use super::tool::run;

/// Lists the libraries with their licences, and then each licence's text once, with the libraries that have it.
pub(super) fn of_dependencies(packages: &[&str], triple: &str) -> io::Result<String> {
    let cargo = |arguments: &str| run(Command::new("cargo").args(arguments.split(' ')).arg(triple));
    let packages = packages.join(" -p ");
    let tree =
        cargo(&format!("tree --locked -p {packages} --edges normal,no-proc-macro --prefix none --target"))?;
    let linked: BTreeSet<&str> = tree.lines().map(|line| line.trim_end_matches(" (*)")).collect();
    let metadata: Value =
        serde_json::from_str(&cargo("metadata --locked --format-version 1 --filter-platform")?)?;
    let has_sqlite = linked.iter().any(|name| name.starts_with("libsqlite3-sys "));
    let sqlite = if has_sqlite { " SQLite (public domain)," } else { "" };
    let mut all = format!("Decury contains Rust's standard library (MIT OR Apache-2.0),{sqlite} and:\n\n");
    let mut texts = BTreeMap::<String, Vec<String>>::new();
    for package in metadata["packages"].as_array().into_iter().flatten() {
        let field = |name: &str| package[name].as_str().unwrap_or_default();
        let name = format!("{} v{}", field("name"), field("version"));
        // The tree names our own packages with their paths.
        if !linked.contains(name.as_str()) {
            continue;
        }
        all.extend([format!("{name}: {} {}", field("license"), field("repository")).trim_end(), "\n"]);
        for file in licence_files(&Path::new(field("manifest_path")).with_file_name(""))? {
            texts
                .entry(String::from_utf8_lossy(&fs::read(file)?).trim().to_owned())
                .or_default()
                .push(name.clone());
        }
    }
    all.extend(texts.iter().map(|(text, names)| format!("\n---- {}\n\n{text}\n", names.join(",\n     "))));
    Ok(all)
}

fn licence_files(directory: &Path) -> io::Result<Vec<PathBuf>> {
    let mut files = Vec::new();
    for entry in fs::read_dir(directory)? {
        let path = entry?.path();
        let name = path.file_name().unwrap_or_default().to_string_lossy().to_uppercase();
        if path.is_file()
            && ["LICEN", "COPYING", "COPYRIGHT", "NOTICE"].iter().any(|start| name.starts_with(start))
        {
            files.push(path);
        }
    }
    Ok(files)
}
