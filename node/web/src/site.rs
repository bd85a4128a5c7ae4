//! A page's own files, prepared for slow links: compressed, and at addresses that a browser may cache for ever.
//!
//! Each language has its own edition, with the translations in the place of the English. A table to download would cost a thin
//! link 15 kB more.
//!
//! A service worker could cache them only over HTTPS, and a bundle would need a build step.

use std::io::Write as _;
use std::sync::OnceLock;

use brotli::CompressorWriter;
use data_encoding::{BASE64, HEXLOWER};
use decury_model::Language;
use ring::digest::{Context, SHA256, digest};

use super::texts;

pub(super) const INDEX: &str = "index.html";
/// Part of the page itself, because it must run when no other file arrives.
const LOADER: &str = include_str!("page/loader.js");
/// Only the highest qualities save more, and they would hold up the server.
const QUALITY: u32 = 5;
const WINDOW_BITS: u32 = 16;

/// Files, each by its name and content.
type Sources = &'static [(&'static str, &'static [u8])];

/// The files of one page.
#[derive(Debug)]
pub(super) struct Site {
    sources: Sources,
    /// A hash of all files and catalogues.
    hash: String,
    /// Each is made when its first reader comes. The first one is English.
    editions: Vec<(Language, OnceLock<Edition>)>,
}

/// Those files in one language.
#[derive(Debug)]
pub(super) struct Edition {
    files: Vec<SiteFile>,
    /// Each file is also in a directory of this name.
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
    pub(super) fn new(sources: Sources, languages: impl Iterator<Item = Language>) -> Site {
        let editions = Vec::from_iter(languages.map(|language| (language, OnceLock::new())));
        let mut hash = Context::new(&SHA256);
        hash.update(LOADER.as_bytes());
        sources.iter().for_each(|(_, content)| hash.update(content));
        editions.iter().for_each(|(language, _)| hash.update(language.source().as_bytes()));
        Site { sources, hash: HEXLOWER.encode(&hash.finish().as_ref()[..6]), editions }
    }

    pub(super) fn version(&self, language: Language) -> String {
        match language == Language::ENGLISH {
            true => self.hash.clone(),
            false => format!("{}-{}", self.hash, language.tag()),
        }
    }

    /// Returns the file at a path, and whether the path names the version. That decides its language, and else the reader's does.
    pub(super) fn find(&self, path: &str, wanted: Language) -> Option<(&Edition, &SiteFile, bool)> {
        let (directory, name) = match path.rsplit_once('/')? {
            ("", "") => ("", INDEX),
            (_, INDEX) => return None,
            parts => parts,
        };
        let mut editions = self.editions.iter();
        let (language, edition) = match directory.strip_prefix('/') {
            Some(version) => editions.find(|(its, _)| self.version(*its) == version)?,
            None if directory.is_empty() => {
                editions.find(|(its, _)| *its == wanted).or(self.editions.first())?
            }
            None => return None,
        };
        let edition = edition.get_or_init(|| self.edition(*language));
        Some((edition, edition.files.iter().find(|file| file.name == name)?, !directory.is_empty()))
    }

    fn edition(&self, language: Language) -> Edition {
        let version = self.version(language);
        let loader = texts::in_script(&minified("loader.js", LOADER), language);
        let mut files = Vec::new();
        for &(name, source) in self.sources {
            let text = || String::from_utf8_lossy(source);
            let content = match name {
                INDEX => index(texts::in_page(&text(), language), self.sources, &version, &loader),
                _ if is_code(name) => texts::in_script(&minified(name, &text()), language).into_bytes(),
                _ => source.to_vec(),
            };
            files.push(SiteFile { name, content, compressed: OnceLock::new() });
        }
        Edition { files, version, loader_hash: BASE64.encode(digest(&SHA256, loader.as_bytes()).as_ref()) }
    }
}

/// Whether a file is a script or a style sheet.
pub(super) fn is_code(name: &str) -> bool {
    name.ends_with(".js") || name.ends_with(".css")
}

/// Removes comments and blanks. For the true line numbers of an error, run the browser tests with `LIVE=1`.
fn minified(name: &str, code: &str) -> String {
    let result = if name.ends_with(".css") {
        minifier::css::minify(code).map(|it| it.to_string())
    } else {
        minifier::js::minify(code).map(|it| it.to_string())
    };
    // The source is only longer, which a test of the page's size notices.
    result.unwrap_or_else(|_| code.to_owned())
}

/// Returns the page with its loader, and with the version in the addresses of scripts and styles.
fn index(mut page: String, sources: Sources, version: &str, loader: &str) -> Vec<u8> {
    for (name, _) in sources {
        if is_code(name) {
            page = page.replace(&format!("=\"{name}\""), &format!("=\"{version}/{name}\""));
        }
    }
    page = page.replacen("<title>", &format!("<script>{loader}</script>\n<title>"), 1);
    page.push_str("<!-- complete -->\n");
    page.into_bytes()
}

impl SiteFile {
    pub(super) fn media_type(&self) -> &'static str {
        match self.name.rsplit('.').next() {
            Some("html") => "text/html; charset=utf-8",
            // These take the encoding of the page.
            Some("css") => "text/css",
            Some("js") => "text/javascript",
            Some("json") => "application/manifest+json",
            Some("svg") => "image/svg+xml",
            Some("png") => "image/png",
            _ => "application/octet-stream",
        }
    }

    /// Returns the content in Brotli, which browsers take over HTTPS. Its dictionary makes up for the small size of the files.
    pub(super) fn compressed(&self) -> &[u8] {
        self.compressed.get_or_init(|| {
            let mut encoder = CompressorWriter::new(Vec::new(), 0, QUALITY, WINDOW_BITS);
            // Writing into memory cannot fail.
            _ = encoder.write_all(&self.content);
            encoder.into_inner()
        })
    }
}
