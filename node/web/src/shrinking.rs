//! Shrinks a script or a style sheet by a third of its compressed size.
//!
//! A minifier would need a build step. This needs no parser, because no string of our scripts spans lines, and it leaves alone
//! what it cannot be sure of. For the true line numbers of an error, run the browser tests with `LIVE=1`.

/// In a script, a blank beside one of these signs never matters. `+` and `-` are missing because of `a - -b`.
const SCRIPT_SIGNS: &str = "=(){}[],:;?|&<>";
/// In a selector, blanks matter beside most other signs.
const STYLE_SIGNS: &str = "{},;";

/// Removes comments, empty lines and blanks.
pub(super) fn shrunk(name: &str, source: &str) -> String {
    let signs = if name.ends_with(".css") { STYLE_SIGNS } else { SCRIPT_SIGNS };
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
            push_tight(&mut code, line, signs);
            // A line break may end a statement or a comment.
            if !line.ends_with(['{', ',', ';']) || line.contains("//") {
                code.push('\n');
            }
        }
    }
    code
}

/// Appends a line without the blanks beside these signs.
fn push_tight(code: &mut String, line: &str, signs: &str) {
    let is_sign = |it: char| signs.contains(it);
    let mut rest = line;
    while let Some(first) = rest.chars().next() {
        let (length, is_kept) = match first {
            ' ' => (1, !code.ends_with(is_sign) && !rest[1..].starts_with(is_sign)),
            '/' if rest.starts_with("/** @") => (rest.find("*/").map_or(rest.len(), |end| end + 2), false),
            '\'' if !rest.contains('\\') => (rest[1..].find('\'').map_or(rest.len(), |end| end + 2), true),
            // Only a parser knows where a pattern, a template or a string with escapes ends.
            '/' | '`' | '"' | '\'' => (rest.len(), true),
            _ => (first.len_utf8(), true),
        };
        if is_kept {
            code.push_str(&rest[..length]);
        }
        rest = &rest[length..];
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_script_loses_comments_and_blanks_but_keeps_strings_patterns_and_templates() {
        for (script, wanted) in [
            ("// a\n/**\n * b\n */\nf('//', '/*');\n\n", "f('//','/*');\n"),
            ("  /** @type {T} */ (x).y = 2\n  * 3;", "(x).y=2\n* 3;"),
            ("return /** @type {T} */ (a) - -b;", "return (a)- -b;"),
            ("f('a, b', /[, '] /, 'c, d');", "f('a, b',/[, '] /, 'c, d');"),
            ("f(a, `${b}, c`);\ng(a, 'it\\'s, so');", "f(a,`${b}, c`);g(a,'it\\'s, so');"),
        ] {
            assert_eq!(shrunk("a.js", script), wanted);
        }
        assert_eq!(
            shrunk("a.css", "a :is(b, c) { top: calc(1px + 2px); content: ', ' }"),
            "a :is(b,c){top: calc(1px + 2px);content: ', '}\n"
        );
    }
}
