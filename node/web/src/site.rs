//! A page's own files, prepared for slow links: compressed, and at addresses that a browser may cache for ever.
//!
//! A service worker could cache them only over HTTPS, and a bundle would need a build step.

use std::io::Write as _;
use std::sync::OnceLock;

use data_encoding::{BASE64, HEXLOWER};
use flate2::Compression;
use flate2::write::GzEncoder;
use ring::digest::{Context, SHA256, digest};

pub(super) const INDEX: &str = "index.html";
/// Part of the page itself, because it must run when no other file arrives.
const LOADER: &str = include_str!("page/loader.js");

/// The files of one page.
#[derive(Debug)]
pub(super) struct Site {
    files: Vec<SiteFile>,
    /// A hash of all files. Each is also in a directory of this name.
    pub(super) version: String,
    /// The loader's SHA-256, by which the browser allows it.
    pub(super) loader_hash: String,
}

#[derive(Debug)]
pub(super) struct SiteFile {
    pub(super) name: &'static str,
    pub(super) content: Vec<u8>,
    compressed: OnceLock<Vec<u8>>,
}

impl Site {
    /// Prepares files, each given by its name and content.
    pub(super) fn new(sources: &[(&'static str, &[u8])]) -> Site {
        let mut hash = Context::new(&SHA256);
        hash.update(LOADER.as_bytes());
        for (_, content) in sources {
            hash.update(content);
        }
        let version = HEXLOWER.encode(&hash.finish().as_ref()[..6]);
        let mut files = Vec::new();
        for &(name, source) in sources {
            let content = match name {
                INDEX => index(source, sources, &version),
                _ if is_code(name) => without_comments(&String::from_utf8_lossy(source)).into_bytes(),
                _ => source.to_vec(),
            };
            files.push(SiteFile { name, content, compressed: OnceLock::new() });
        }
        Site { files, version, loader_hash: BASE64.encode(digest(&SHA256, LOADER.as_bytes()).as_ref()) }
    }

    /// Returns the file at a path, and whether the path names the version.
    pub(super) fn find(&self, path: &str) -> Option<(&SiteFile, bool)> {
        let (directory, name) = match path.rsplit_once('/')? {
            ("", "") => ("", INDEX),
            (_, INDEX) => return None,
            parts => parts,
        };
        let is_versioned = directory.strip_prefix('/') == Some(&self.version);
        let file = self.files.iter().find(|file| file.name == name)?;
        (is_versioned || directory.is_empty()).then_some((file, is_versioned))
    }
}

/// Whether a file is a script or a style sheet.
pub(super) fn is_code(name: &str) -> bool {
    name.ends_with(".js") || name.ends_with(".css")
}

/// Returns the page with its loader, and with the version in the addresses of scripts and styles.
fn index(source: &[u8], sources: &[(&str, &[u8])], version: &str) -> Vec<u8> {
    let mut page = String::from_utf8_lossy(source).into_owned();
    for (name, _) in sources {
        if is_code(name) {
            page = page.replace(&format!("=\"{name}\""), &format!("=\"{version}/{name}\""));
        }
    }
    page = page.replacen("<title>", &format!("<script>{LOADER}</script>\n<title>"), 1);
    page.push_str("<!-- complete -->\n");
    page.into_bytes()
}

/// Removes indentation, and empties the lines that are only a comment. That saves a quarter of the compressed size, and line
/// numbers stay true.
///
/// A minifier would need a build step. This needs no parser, because no string of our scripts spans lines.
fn without_comments(script: &str) -> String {
    let mut code = String::new();
    let mut is_in_comment = false;
    for mut line in script.lines() {
        if is_in_comment || line.trim_start().starts_with("/*") {
            let rest = line.split_once("*/").map(|(_, rest)| rest);
            is_in_comment = rest.is_none();
            line = rest.unwrap_or_default();
        }
        if !line.trim_start().starts_with("//") {
            debug_assert!(line.matches('`').count() % 2 == 0, "a template literal spans lines: {line}");
            code.push_str(line.trim_start());
        }
        code.push('\n');
    }
    code
}

impl SiteFile {
    pub(super) fn media_type(&self) -> &'static str {
        match self.name.rsplit('.').next() {
            Some("html") => "text/html; charset=utf-8",
            Some("css") => "text/css; charset=utf-8",
            Some("js") => "text/javascript; charset=utf-8",
            Some("json") => "application/manifest+json",
            Some("svg") => "image/svg+xml",
            Some("png") => "image/png",
            _ => "application/octet-stream",
        }
    }

    pub(super) fn compressed(&self) -> &[u8] {
        self.compressed.get_or_init(|| gzip(&self.content))
    }
}

pub(super) fn gzip(bytes: &[u8]) -> Vec<u8> {
    let mut encoder = GzEncoder::new(Vec::new(), Compression::default());
    // Writing into memory cannot fail.
    encoder.write_all(bytes).and_then(|()| encoder.finish()).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_script_loses_its_comments_and_keeps_its_code_and_lines() {
        let script = "// a\n/**\n * b\n */\nf('//', '/*');\n  /** @type {T} */ (x).y = 2\n  * 3;\n";
        assert_eq!(without_comments(script), "\n\n\n\nf('//', '/*');\n(x).y = 2\n* 3;\n");
    }
}
