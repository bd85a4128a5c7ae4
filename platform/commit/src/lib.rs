//! Tells a binary the commit that it is built from.
//!
//! A build script could do that too. But cargo would then build the package's library again after each commit, and all that
//! depends on it. A macro affects only the crate that calls it.

use std::path::{Path, PathBuf};
use std::process::Command;

use proc_macro::TokenStream;

/// Expands to the commit as a `&str`: that in the variable `DECURY_COMMIT`, or else that of git.
///
/// The caller's package must lie directly below the root of the repository.
#[proc_macro]
pub fn commit(_: TokenStream) -> TokenStream {
    let named = std::env::var("DECURY_COMMIT").ok().filter(|commit| !commit.is_empty());
    let (commit, files) = match named {
        Some(commit) => (commit, Vec::new()),
        None => checked_out().unwrap_or(("unknown".to_owned(), Vec::new())),
    };
    // Cargo compiles a crate again when a variable or a file changes that the compiler has read for it.
    let mut reads = String::from("const _: Option<&str> = option_env!(\"DECURY_COMMIT\");");
    for file in files.iter().filter_map(|file| file.to_str()) {
        reads += &format!("const _: &[u8] = include_bytes!({file:?});");
    }
    format!("{{ {reads} {commit:?} }}").parse().unwrap_or_default()
}

/// Returns the commit, and the files that change with it.
fn checked_out() -> Option<(String, Vec<PathBuf>)> {
    let package = PathBuf::from(std::env::var_os("CARGO_MANIFEST_DIR")?);
    // An unpacked copy may lie in the repository of another project.
    if rev_parse(&package, &["--show-cdup"])? != "../" {
        return None;
    }
    // The log of HEAD grows with each commit, and HEAD itself changes with each checkout.
    let paths = ["HEAD", "logs/HEAD"].map(|file| rev_parse(&package, &["--git-path", file]));
    let files = paths.iter().flatten().map(|path| package.join(path)).filter(|file| file.exists()).collect();
    Some((rev_parse(&package, &["--short=7", "HEAD"])?, files))
}

fn rev_parse(directory: &Path, arguments: &[&str]) -> Option<String> {
    let output = Command::new("git").arg("rev-parse").args(arguments).current_dir(directory).output().ok()?;
    output.status.success().then(|| String::from_utf8_lossy(&output.stdout).trim().to_owned())
}
