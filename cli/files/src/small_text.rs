//! The reader of small text files and of variables, as editors and shells of any system save them.

use std::io;
use std::path::Path;

use encoding_rs::{Encoding, UTF_8, UTF_16BE, UTF_16LE};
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
    /// The file is UTF-8 but for a zero byte in the line with this number.
    #[error(
        "it is not text, because line {0} has a zero byte; remove that, or save it as plain text in UTF-8"
    )]
    ZeroByte(usize),
    /// The file is binary, UTF-32, or damaged UTF-16.
    #[error("it is not text in UTF-8 or UTF-16; save it as plain text in UTF-8")]
    NoText,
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

/// Decodes UTF-8 or UTF-16. The text has no byte order mark, and its lines end in `\n`, with no blanks before that.
pub fn decode(bytes: &[u8]) -> Result<String, TextError> {
    let text = characters(bytes)?.replace("\r\n", "\n");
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

/// Decodes UTF-8 or UTF-16, and changes nothing else.
fn characters(bytes: &[u8]) -> Result<String, TextError> {
    let encoding = encoding_of(bytes);
    match encoding.decode_without_bom_handling_and_without_replacement(bytes) {
        Some(text) if !text.contains('\0') => Ok(text.into_owned()),
        None if encoding == UTF_8 && !bytes.contains(&0) => {
            let before = &bytes[..Encoding::utf8_valid_up_to(bytes)];
            Err(TextError::Encoding(before.split(|&byte| byte == b'\n').count()))
        }
        _ => Err(why_no_text(bytes)),
    }
}

/// Tells a stray zero in a text from binary data, and from other encodings.
fn why_no_text(bytes: &[u8]) -> TextError {
    match std::str::from_utf8(bytes).ok().and_then(|text| text.split_once('\0')) {
        Some((before, _)) => TextError::ZeroByte(before.split('\n').count()),
        None => TextError::NoText,
    }
}

/// Decodes UTF-8 or UTF-16, with U+FFFD for each byte that does not fit. Only binary data is refused.
pub fn characters_lossy(bytes: &[u8]) -> Result<String, TextError> {
    let (text, _) = encoding_of(bytes).decode_without_bom_handling(bytes);
    if text.contains('\0') { Err(why_no_text(bytes)) } else { Ok(text.into_owned()) }
}

fn encoding_of(bytes: &[u8]) -> &'static Encoding {
    // Read as UTF-16, a text with a stray zero near its start would turn into Chinese.
    let has_stray_zero =
        bytes.len() > 2 && std::str::from_utf8(bytes).is_ok_and(|text| text.matches('\0').count() == 1);
    Encoding::for_bom(bytes).map(|(encoding, _)| encoding).unwrap_or(match bytes {
        _ if has_stray_zero => UTF_8,
        // UTF-16 without a mark, if it begins with an ASCII character.
        [1..=127, 0, ..] => UTF_16LE,
        [0, 1..=127, ..] => UTF_16BE,
        _ => UTF_8,
    })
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
            for text in [text.to_owned(), format!("{BOM}{text}")] {
                let little: Vec<u8> = text.encode_utf16().flat_map(u16::to_le_bytes).collect();
                let big: Vec<u8> = text.encode_utf16().flat_map(u16::to_be_bytes).collect();
                for bytes in [text.into_bytes(), little, big] {
                    assert_eq!(text_of(&bytes).as_deref(), Ok(clean), "{bytes:?}");
                }
            }
        }
    }

    #[test]
    fn anything_else_is_refused_with_its_cause() {
        for (bytes, cause) in [
            (&b"a\nJos\xe9\n"[..], "line 2 is not valid UTF-8"),
            (b"\xff\xfe\0\0a\0\0\0", "not text in UTF-8 or UTF-16"),
            (b"\xff\xfea\0b", "not text in UTF-8 or UTF-16"),
            (b"PK\x03\x04\0\xff", "not text in UTF-8 or UTF-16"),
            (b"a = 1\nb = 2\0\n", "line 2 has a zero byte"),
            (b"a\0hello world\n", "line 1 has a zero byte"),
            (b"\0abc", "line 1 has a zero byte"),
            (&[b'a'; 101], "limit: 100 bytes"),
        ] {
            let error = text_of(bytes).unwrap_err();
            assert!(error.contains(cause), "{bytes:?}: {error}");
        }
        assert!(matches!(read(Path::new("/dev/zero"), 100), Err(TextError::TooLarge(100))), "it never ends");
    }
}
