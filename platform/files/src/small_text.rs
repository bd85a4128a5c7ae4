//! The reader of small text files and of variables, as editors and shells of any system save them.

use std::io;
use std::path::Path;

use encoding_rs::UTF_8;
use thiserror::Error;

/// The reason why a file gives no text. The message follows the file's name and a colon.
#[derive(Debug, Error)]
pub enum TextError {
    /// The system cannot read the file.
    #[error(transparent)]
    Unreadable(#[from] io::Error),
    /// The file has more than this number of bytes.
    #[error("it is too large (limit: {0} bytes)")]
    TooLarge(u64),
    /// The line with this number is in an old encoding such as Latin-1, which cannot be told from others.
    #[error("line {0} is not valid UTF-8; save the file as UTF-8")]
    Encoding(usize),
    /// The line with this number has a zero byte.
    #[error(
        "it is not text, because line {0} has a zero byte, as in UTF-16 without a byte order mark; save it as UTF-8"
    )]
    ZeroByte(usize),
}

/// Reads the text of a file with at most `limit` bytes, in the form that [`decode`] gives it. The file may be a pipe.
pub fn read(path: &Path, limit: u64) -> Result<String, TextError> {
    decode(&read_bytes(path, limit)?)
}

/// Reads a file with at most `limit` bytes as it is.
pub fn read_bytes(path: &Path, limit: u64) -> Result<Vec<u8>, TextError> {
    let bytes = crate::pipe::read(path, limit.saturating_add(1))?;
    if bytes.len() as u64 > limit { Err(TextError::TooLarge(limit)) } else { Ok(bytes) }
}

/// Decodes UTF-8, or UTF-16 with its byte order mark. The text has no mark, and its lines end in `\n`, with no blanks
/// before that.
pub fn decode(bytes: &[u8]) -> Result<String, TextError> {
    let (text, _, is_malformed) = UTF_8.decode(bytes);
    refuse_zeros(&text)?;
    if is_malformed && let Some(line) = line_with(char::REPLACEMENT_CHARACTER, &text) {
        return Err(TextError::Encoding(line));
    }
    let text = text.replace("\r\n", "\n");
    // A mark is also found within a file that was put together from several.
    let lines = text.split(['\n', '\r']).map(|line| line.trim_start_matches(BOM).trim_end_matches(is_blank));
    Ok(lines.collect::<Vec<_>>().join("\n"))
}

/// Removes what no one sees around a value: spaces, line ends and byte order marks.
pub fn trim(text: &str) -> &str {
    text.trim_matches(is_blank)
}

/// Removes one pair of quotes around a value, straight or typographic.
pub fn in_quotes(text: &str) -> Option<&str> {
    let pairs = [('"', '"'), ('\'', '\''), ('“', '”'), ('‘', '’'), ('„', '“')];
    pairs.into_iter().find_map(|(open, close)| {
        text.strip_prefix(open)?.strip_suffix(close).filter(|inner| !inner.contains([open, close]))
    })
}

/// The byte order mark.
pub const BOM: char = '\u{feff}';

/// Whether a character is invisible. That includes the zero-width space, and the Ctrl-Z with which DOS ends a file.
fn is_blank(c: char) -> bool {
    c.is_whitespace() || matches!(c, BOM | '\u{200b}' | '\u{1a}')
}

/// Decodes UTF-8, or UTF-16 with its byte order mark, with U+FFFD for each byte that does not fit.
pub fn characters_lossy(bytes: &[u8]) -> Result<String, TextError> {
    let (text, _, _) = UTF_8.decode(bytes);
    refuse_zeros(&text)?;
    Ok(text.into_owned())
}

fn refuse_zeros(text: &str) -> Result<(), TextError> {
    line_with('\0', text).map_or(Ok(()), |line| Err(TextError::ZeroByte(line)))
}

/// Returns the number of the first line that has this character.
fn line_with(character: char, text: &str) -> Option<usize> {
    text.lines().position(|line| line.contains(character)).map(|index| index + 1)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn text_of(bytes: impl AsRef<[u8]>) -> Result<String, String> {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, bytes).unwrap();
        read(file.path(), 100).map_err(|error| error.to_string())
    }

    #[test]
    fn every_way_to_save_a_text_gives_the_same() {
        let clean = "a = 'é'\n  b\n";
        for text in [clean, "a = 'é'\r\n  b\r\n", "a = 'é'\r  b\r", "a = 'é' \t\n\u{feff}  b\u{a0}\n\u{1a}"]
        {
            let marked = format!("{BOM}{text}");
            let little: Vec<u8> = marked.encode_utf16().flat_map(u16::to_le_bytes).collect();
            let big: Vec<u8> = marked.encode_utf16().flat_map(u16::to_be_bytes).collect();
            for bytes in [text.into(), marked.into_bytes(), little, big] {
                assert_eq!(text_of(&bytes).as_deref(), Ok(clean), "{bytes:?}");
            }
        }
    }

    #[test]
    fn anything_else_is_refused_with_its_cause() {
        for (bytes, cause) in [
            (&b"a\nJos\xe9\n"[..], "line 2 is not valid UTF-8"),
            (b"a\0\n\0", "UTF-16 without a byte order mark"),
            (b"\0a\0\xe9", "UTF-16 without a byte order mark"),
            (b"\xff\xfe\0\0a\0\0\0", "line 1 has a zero byte"),
            (b"\xff\xfea\0b", "save the file as UTF-8"),
            (b"PK\x03\x04\0\xff", "not text"),
            (b"a = 1\nb = 2\0\n", "line 2 has a zero byte"),
            (&[b'a'; 101], "limit: 100 bytes"),
        ] {
            let error = text_of(bytes).unwrap_err();
            assert!(error.contains(cause), "{bytes:?}: {error}");
        }
        assert!(matches!(read(Path::new("/dev/zero"), 100), Err(TextError::TooLarge(100))), "it never ends");
    }
}
