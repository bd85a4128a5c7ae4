//! Removes the comment lines of a script or a style sheet. The rest is left to the compression.
//!
//! This needs no parser, because no string of our scripts spans lines. For the true line numbers of an error, run the browser
//! tests with `LIVE=1`.

/// Removes comment lines, empty lines and indentation.
pub(super) fn shrunk(source: &str) -> String {
    let mut code = String::new();
    let mut is_in_comment = false;
    for mut line in source.lines().map(str::trim_start) {
        if is_in_comment || line.starts_with("/*") {
            let rest = line.split_once("*/").map(|(_, rest)| rest);
            is_in_comment = rest.is_none();
            line = rest.unwrap_or_default().trim_start();
        }
        if !line.is_empty() && !line.starts_with("//") {
            debug_assert!(line.matches('`').count() % 2 == 0, "a template literal spans lines: {line}");
            code.push_str(line);
            code.push('\n');
        }
    }
    code
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_script_loses_its_comment_lines_and_keeps_all_code() {
        for (script, wanted) in [
            ("// a\n/**\n * b\n */\nf('//', '/*');\n\n", "f('//', '/*');\n"),
            ("  /** @type {T} */ (x).y = 2\n  * 3;", "(x).y = 2\n* 3;\n"),
            ("f(a, // b\n  c);", "f(a, // b\nc);\n"),
        ] {
            assert_eq!(shrunk(script), wanted);
        }
    }
}
