//! The offer of a file: an ordinary message with the file's name, size and hash.
//!
//! A caption and the id of an answered message stand before the name, as `\x1e{id} {caption}/{name}`.
//! A [`Shape`] follows the slash, as `{width},{height},{millis}\{name}`.

use std::fmt;

use bytes::Bytes;
use decury::base::id::MessageId;
use serde::{Deserialize, Serialize, Serializer};

use crate::base::sanitise::sanitise;
use crate::messages::preview::Preview;

/// The folder in a data directory in which files arrive from a browser or a pipe.
pub const UPLOADS: &str = "uploads";
/// The folder within that one with the user's own files, and with those that the user has opened.
pub const KEPT: &str = "kept";
/// The beginning of the name of each folder there with files that are not offered yet, or with exports.
pub const INCOMING: &str = "incoming-";
/// The first byte of an offer. No typed text can begin with it.
pub(crate) const FILE: u8 = 0x1c;
/// The first character of a [`FileNote`]. No file's name has it.
const NOTE: char = '\x1e';
/// Bytes of a caption.
pub const CAPTION_MAX: usize = 8 * 1024;
/// Bytes of a file's name.
const NAME_MAX: usize = 200;

/// The SHA-256 hash of a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct FileHash(pub [u8; 32]);

impl FileHash {
    /// Returns the name of the file in its pieces.
    pub fn short(self) -> u64 {
        self.0.iter().take(8).fold(0, |name, &byte| name << 8 | u64::from(byte))
    }
}

impl fmt::Display for FileHash {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.iter().try_for_each(|byte| write!(f, "{byte:02x}"))
    }
}

impl Serialize for FileHash {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

/// A file that a user offers.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FileOffer {
    /// The file's name, without a directory.
    pub name: String,
    pub bytes: u64,
    pub hash: FileHash,
}

/// What the author's browser has measured of a photo, a video or a sound. What does not apply is 0, and nothing is checked.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(default)]
pub struct Shape {
    /// The width in pixels, as it is shown.
    pub width: u32,
    pub height: u32,
    /// The duration in milliseconds.
    pub millis: u32,
}

impl Shape {
    /// An unreadable number stays absurd, so that a screen offers a plain download. A later version may add fields.
    fn decode(text: &str) -> Option<Shape> {
        let mut numbers = text.split(',').map(|number| number.parse().unwrap_or(u32::MAX));
        Some(Shape { width: numbers.next()?, height: numbers.next()?, millis: numbers.next()? })
    }
}

/// What a user sends together with a file.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct FileNote {
    /// The message that the file answers.
    pub reply_to: Option<MessageId>,
    /// The user's words: sanitised, and at most [`CAPTION_MAX`] bytes.
    pub caption: String,
    /// The room that the file needs on a screen, which is known this way before the file arrives.
    pub shape: Option<Shape>,
    /// A small picture of it. It travels only with a shape.
    pub preview: Option<Preview>,
}

impl FileNote {
    fn encode(&self) -> String {
        if *self == FileNote::default() {
            return String::new();
        }
        let id = self.reply_to.map(|id| id.to_string()).unwrap_or_default();
        let preview = self.preview.as_ref().map(|it| format!(",{}", it.as_str())).unwrap_or_default();
        let shape =
            self.shape.map(|Shape { width, height, millis }| format!("{width},{height},{millis}{preview}\\"));
        format!("{NOTE}{id} {}/{}", self.caption, shape.unwrap_or_default())
    }

    fn decode(path: &str) -> Option<FileNote> {
        let (note, rest) = path.strip_prefix(NOTE)?.rsplit_once('/')?;
        let (id, caption) = note.split_once(' ')?;
        let fields = rest.split_once('\\').map_or("", |(fields, _name)| fields);
        let (shape, preview) = (Shape::decode(fields), fields.split(',').nth(3).and_then(Preview::parse));
        Some(FileNote { reply_to: id.parse().ok(), caption: caption.to_owned(), shape, preview })
    }
}

impl FileOffer {
    /// Encodes the offer as a message.
    pub fn encode(&self, note: &FileNote) -> Bytes {
        let path = note.encode() + &self.name;
        [&[FILE][..], &self.hash.0, &self.bytes.to_le_bytes(), path.as_bytes()].concat().into()
    }

    /// Decodes a message, if it is an offer.
    pub(crate) fn decode(message: &[u8]) -> Option<(FileOffer, FileNote)> {
        let [FILE, rest @ ..] = message else { return None };
        let (&hash, rest) = rest.split_first_chunk()?;
        let (&bytes, path) = rest.split_first_chunk()?;
        let path = String::from_utf8_lossy(path);
        let offer =
            FileOffer { name: file_name(&path), bytes: u64::from_le_bytes(bytes), hash: FileHash(hash) };
        Some((offer, FileNote::decode(&path).unwrap_or_default()))
    }

    /// Returns the name for a further file of this name in one directory, as in `photos (2).tar.gz`.
    pub fn numbered_name(&self, number: u32) -> String {
        let (stem, ending) = split_ending(&self.name);
        format!("{stem} ({number}){ending}")
    }

    /// Describes the file, as in `report.pdf (2.1 MB)`.
    pub fn title(&self) -> String {
        format!("{} ({})", self.name, size(self.bytes))
    }
}

/// Returns a name without anything that could lead to another directory, hide the file or harm a terminal.
///
/// Others choose the names of their files, so this decides what a node writes.
pub fn file_name(name: &str) -> String {
    let last = name.rsplit(['/', '\\']).next().unwrap_or_default();
    let is_safe = |c: &char| !matches!(c, '\0' | ':' | '*' | '?' | '"' | '<' | '>' | '|' | '\t');
    let name: String = sanitise(last).chars().filter(is_safe).collect();
    match name.trim_start_matches(|c: char| matches!(c, '.' | '-') || c.is_whitespace()).trim_end() {
        "" => "file".to_owned(),
        name => {
            // The beginning says what the file is, and the ending has its type.
            let (stem, ending) = split_ending(name);
            let fits = |&len: &usize| stem.is_char_boundary(len) && len + ending.len() <= NAME_MAX;
            match (0..=stem.len()).rev().find(fits).unwrap_or_default() {
                len if len == stem.len() => name.to_owned(),
                len => format!("{}{ending}", stem[..len].trim_end()),
            }
        }
    }
}

/// Splits a name before the ending that has the file's type, as in `.pdf`, `.tar.gz` or `.7z.001`.
///
/// The end of a version or a date, as in `notes 1.2`, is none.
fn split_ending(name: &str) -> (&str, &str) {
    /// Endings that follow the ending of the file within.
    const WRAPPERS: [&str; 13] =
        ["gz", "bz2", "xz", "zst", "lz", "lz4", "lzma", "br", "z", "gpg", "asc", "sig", "age"];
    const PARTS_MAX: usize = 4;
    const PART_MAX: usize = 12;
    let (mut stem, mut rest) = (name, name);
    for _ in 0..PARTS_MAX {
        let Some((before, part)) = rest.rsplit_once('.').filter(|(before, _)| !before.is_empty()) else {
            break;
        };
        let is_volume = part.len() == 3 && part.bytes().all(|byte| byte.is_ascii_digit());
        let is_type = part.len() <= PART_MAX
            && part.bytes().all(|byte| byte.is_ascii_alphanumeric())
            && part.bytes().any(|byte| byte.is_ascii_alphabetic());
        if is_type {
            stem = before;
        }
        if !is_volume && !WRAPPERS.iter().any(|wrapper| wrapper.eq_ignore_ascii_case(part)) {
            break;
        }
        rest = before;
    }
    name.split_at(stem.len())
}

/// Formats a size, as in `2.1 MB`.
pub fn size(bytes: u64) -> String {
    let units = ["kB", "MB", "GB", "TB"];
    let (mut value, mut unit) = (bytes as f64 / 1000.0, 0);
    while value >= 999.95 && unit + 1 < units.len() {
        (value, unit) = (value / 1000.0, unit + 1);
    }
    if bytes < 1000 { format!("{bytes} bytes") } else { format!("{value:.1} {}", units[unit]) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_offer_survives_and_texts_are_none() {
        let offer = FileOffer { name: "grüße.pdf".to_owned(), bytes: 2_100_000, hash: FileHash([7; 32]) };
        let plain = offer.encode(&FileNote::default());
        assert_eq!(FileOffer::decode(&plain), Some((offer.clone(), FileNote::default())));
        assert_eq!(offer.title(), "grüße.pdf (2.1 MB)");
        for other in [&b""[..], b"hello", b"\x1cshort", &plain[1..]] {
            assert_eq!(FileOffer::decode(other), None);
        }
    }

    proptest::proptest! {
        #![proptest_config(proptest::test_runner::Config {
            rng_seed: proptest::test_runner::RngSeed::Fixed(1),
            ..Default::default()
        })]

        #[test]
        fn no_note_changes_the_name(caption in "[a-z/\\\\ .\n日]{0,40}", is_reply: bool, numbers: Option<[u32; 3]>, bytes in 0..7_000_usize) {
            let shape = numbers.map(|[width, height, millis]| Shape { width, height, millis });
            let offer = FileOffer { name: "cat.png".to_owned(), bytes: 5, hash: FileHash([7; 32]) };
            let preview = shape.and(Preview::parse(&crate::messages::preview::tests::jpeg(160, 90, bytes)));
            let reply_to = is_reply.then(|| "0123456789abcdef.7-99".parse().unwrap());
            let note = FileNote { reply_to, caption, shape, preview };
            assert_eq!(FileOffer::decode(&offer.encode(&note)), Some((offer, note)));
        }
    }

    #[test]
    fn a_name_that_begins_with_many_blanks_is_not_cut_down_to_nothing() {
        assert_eq!(file_name(&format!("{}x", "\u{202f}".repeat(NAME_MAX))), "x");
    }

    #[test]
    fn an_unreadable_shape_is_absurd_and_leaves_the_caption_whole() {
        let note = FileNote::decode("\x1e a/b\\c/99999999999,-1,5,new\\cat.png").unwrap();
        assert_eq!(note.shape, Some(Shape { width: u32::MAX, height: u32::MAX, millis: 5 }));
        assert_eq!((&*note.caption, note.preview), ("a/b\\c", None));
    }

    #[test]
    fn no_name_leaves_the_directory_or_hides_the_file() {
        for (sent, kept) in [
            ("report.pdf", "report.pdf"),
            ("../../.ssh/authorized_keys", "authorized_keys"),
            ("C:\\Windows\\system.ini", "system.ini"),
            (".bashrc", "bashrc"),
            ("..", "file"),
            ("-rf", "rf"),
            ("a/", "file"),
            ("a\n\u{202e}b", "a\u{fffd}\u{fffd}b"),
            ("x\0y", "x\u{fffd}y"),
        ] {
            assert_eq!(file_name(sent), kept);
        }
        let long = file_name(&format!("{}.pdf", "ü".repeat(300)));
        assert!(long.len() <= NAME_MAX && long.ends_with("ü.pdf"));
    }

    #[test]
    fn a_name_keeps_its_telling_parts() {
        for (name, second) in [
            ("a.png", "a (2).png"),
            ("x.tar.gz", "x (2).tar.gz"),
            ("decury-0.1.0.TAR.XZ", "decury-0.1.0 (2).TAR.XZ"),
            ("dump.sql.gz.gpg", "dump (2).sql.gz.gpg"),
            ("log.1.gz", "log.1 (2).gz"),
            ("big.7z.001", "big (2).7z.001"),
            ("v1.2.final.pdf", "v1.2.final (2).pdf"),
            ("notes 1.2", "notes 1.2 (2)"),
            ("Dr. Who", "Dr. Who (2)"),
            ("README", "README (2)"),
        ] {
            let offer = FileOffer { name: name.to_owned(), bytes: 1, hash: FileHash([0; 32]) };
            assert_eq!(offer.numbered_name(2), second);
        }
        let long = file_name(&format!("invoice {}.tar.gz", "日".repeat(80)));
        assert!(
            long.len() <= NAME_MAX && long.starts_with("invoice 日") && long.ends_with("日.tar.gz"),
            "{long}"
        );
        assert_eq!(file_name(&long), long, "the receiver applies the rules again");
    }

    #[test]
    fn sizes_are_short() {
        for (bytes, text) in
            [(0, "0 bytes"), (999, "999 bytes"), (1_000, "1.0 kB"), (999_999, "1.0 MB"), (5 << 40, "5.5 TB")]
        {
            assert_eq!(size(bytes), text);
        }
    }
}
