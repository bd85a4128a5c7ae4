//! The text of `--version`.

/// Returns what follows a program's name: the version, the commit, and a line for each format with its number.
pub fn describe(formats: &[(&str, i64)]) -> String {
    let formats: String = formats.iter().map(|(format, number)| format!("\n{format} {number}")).collect();
    format!("{}\ncommit {}{formats}", env!("CARGO_PKG_VERSION"), env!("BUILT_FROM"))
}
