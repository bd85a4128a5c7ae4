//! Reads lines of bounded length from a script, however an editor has saved it.
//!
//! The reader never waits for more than the line that it returns, since a program may wait for the answer to that line.

use std::io::{self, BufRead, BufReader, Cursor, Read};

use decury::base::limits::MESSAGE_MAX;
use encoding_rs_io::DecodeReaderBytesBuilder;

use crate::Invitation;

/// The longest line in bytes: the longest message, and room for a command before it.
const LINE_MAX: usize = MESSAGE_MAX + 256;
/// The bytes that one read can take.
const BUFFER: usize = 64 * 1024;
/// The bytes on each side of a line's end in which a wrapped invitation is looked for.
const WRAPPED_MAX: usize = 512;
/// The length from which a last word may be the first piece of an invitation.
const PIECE_MIN: usize = 16;
/// The reason why no line of an input is read.
const ZERO_BYTES: &str = "it has zero bytes, as in UTF-16 without a byte order mark; save it as UTF-8";

/// An input line, without its line feed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum InputText<'a> {
    /// The complete line.
    Whole(&'a [u8]),
    /// The beginning of a line that was too long.
    TooLong(&'a [u8]),
}

pub struct LineReader {
    input: BufReader<Box<dyn Read>>,
    line: Vec<u8>,
    /// The byte that ends lines.
    end: u8,
    /// The number of lines that have been read.
    count: u64,
}

impl LineReader {
    /// Creates a reader of UTF-8, or of UTF-16 with its byte order mark. Waits for the first byte.
    pub fn new(mut input: impl Read + 'static) -> io::Result<LineReader> {
        let mut start = Vec::new();
        input.by_ref().take(1).read_to_end(&mut start)?;
        let first = start.first().copied();
        let all = Cursor::new(start).chain(input);
        let input: Box<dyn Read> = match first {
            // A terminal reports its end only once.
            None => Box::new(io::empty()),
            // The decoder waits for three bytes, which a short line lacks. So it gets only what may begin with a mark.
            Some(0xef | 0xfe | 0xff) => {
                Box::new(DecodeReaderBytesBuilder::new().utf8_passthru(true).strip_bom(true).build(all))
            }
            Some(_) => Box::new(all),
        };
        let input = BufReader::with_capacity(BUFFER, input);
        Ok(LineReader { input, line: Vec::new(), end: b'\n', count: 0 })
    }

    /// Returns the next line with its number, or `None` at the end of the input. The last line needs no line feed.
    ///
    /// The lines of a wrapped invitation are returned as one, if they have arrived together.
    pub fn next_line(&mut self) -> io::Result<Option<(u64, InputText<'_>)>> {
        self.line.clear();
        let number = self.count + 1;
        let Some((is_cut, is_ended)) = self.read_line()? else { return Ok(None) };
        // UTF-16 without its mark has a zero before its first letter, or after each line feed.
        if number == 1 && (self.line.starts_with(&[0]) || self.input.buffer().starts_with(&[0])) {
            return Err(io::Error::new(io::ErrorKind::InvalidData, ZERO_BYTES));
        }
        if is_cut {
            return Ok(Some((number, InputText::TooLong(&self.line))));
        }
        // An input without any line feed may end its lines with carriage returns.
        if number == 1 && !is_ended && self.end == b'\n' && self.line.contains(&b'\r') {
            self.input = BufReader::with_capacity(BUFFER, Box::new(Cursor::new(self.line.clone())));
            (self.end, self.count) = (b'\r', 0);
            return self.next_line();
        }
        for _ in 0..self.wrapped_lines() {
            self.line.push(b'\n');
            self.read_line()?;
        }
        Ok(Some((number, InputText::Whole(&self.line))))
    }

    /// Appends the next line, as far as there is room. Returns whether it is cut, and whether it has reached a line break.
    fn read_line(&mut self) -> io::Result<Option<(bool, bool)>> {
        let room = LINE_MAX.saturating_sub(self.line.len());
        let read = self.input.by_ref().take(room as u64 + 1).read_until(self.end, &mut self.line)?;
        if read == 0 {
            return Ok(None);
        }
        let is_ended = self.line.pop_if(|byte| *byte == self.end).is_some();
        let is_cut = !is_ended && read > room;
        if is_cut {
            self.line.pop();
            self.input.skip_until(self.end)?;
        }
        self.count += 1;
        Ok(Some((is_cut, is_ended)))
    }

    /// Returns how many of the next lines continue an invitation that begins in the last one.
    fn wrapped_lines(&self) -> usize {
        let tail = String::from_utf8_lossy(&self.line[self.line.len().saturating_sub(WRAPPED_MAX)..]);
        // Without its prefix, only the checksum shows that a long last word begins an invitation.
        let last_word = tail.trim_end().bytes().rev().take_while(u8::is_ascii_alphanumeric).count();
        if Invitation::find_all(&tail).last().map_or(last_word < PIECE_MIN, |(_, found)| found.is_ok()) {
            return 0;
        }
        let ahead = self.input.buffer();
        let ahead = String::from_utf8_lossy(&ahead[..ahead.len().min(WRAPPED_MAX)]);
        let both = format!("{tail}{}{ahead}", char::from(self.end));
        let wrapped =
            Invitation::find_all(&both).find(|(range, found)| found.is_ok() && range.contains(&tail.len()));
        wrapped.map_or(0, |(range, _)| both[tail.len()..range.end].matches(char::from(self.end)).count())
    }
}

#[cfg(test)]
mod tests {
    use decury::base::id::Incarnation;
    use decury::order::Order;
    use decury_test_support::seeded;
    use proptest::prelude::*;

    use super::*;

    /// Gives out its bytes in pieces of this size.
    struct Pieces(Cursor<Vec<u8>>, usize);

    impl Read for Pieces {
        fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
            let size = self.1.min(buffer.len());
            self.0.read(&mut buffer[..size])
        }
    }

    fn lines(input: &[u8], piece: usize) -> Vec<String> {
        let mut reader = LineReader::new(Pieces(Cursor::new(input.to_vec()), piece)).unwrap();
        let mut lines = Vec::new();
        while let Some((number, line)) = reader.next_line().unwrap() {
            lines.push(match line {
                InputText::Whole(line) => format!("{number} {}", String::from_utf8_lossy(line)),
                InputText::TooLong(start) => {
                    format!("{number} long {}", String::from_utf8_lossy(&start[..2]))
                }
            });
        }
        lines
    }

    #[test]
    fn lines_are_cut_alike_however_the_bytes_come() {
        for piece in [1, 2, 3, 100] {
            assert_eq!(lines(b"one\n\ntwo\r\nlast", piece), ["1 one", "2 ", "3 two\r", "4 last"]);
            assert_eq!(lines(b"one\r\r!q\r", piece), ["1 one", "2 ", "3 !q"]);
            assert_eq!(lines(b"10%\r20%\n", piece), ["1 10%\r20%"]);
            assert_eq!(lines("\u{feff}hi".as_bytes(), piece), ["1 hi"]);
            assert!(lines(b"", piece).is_empty());
            assert_eq!(lines(b"\n", piece), ["1 "]);
            assert_eq!(lines(b"\xff\xfe!\0q\0\n\0", piece), ["1 !q"]);
            assert!(lines(b"\xff\xfe", piece).is_empty());
        }
    }

    #[test]
    fn utf16_without_a_mark_is_refused_before_its_first_line() {
        for text in ["!j ops\nhello\n", "你好\r\n!p bob psst\r\n", "Привет\n!p bob psst\n"] {
            for unit in [u16::to_le_bytes, u16::to_be_bytes] {
                let saved: Vec<u8> = text.encode_utf16().flat_map(unit).collect();
                let error = LineReader::new(Cursor::new(saved)).unwrap().next_line().unwrap_err();
                assert_eq!(error.to_string(), ZERO_BYTES);
            }
        }
    }

    #[test]
    fn a_stray_zero_does_not_make_a_script_utf16() {
        assert_eq!(lines(b"hi\0\n!q\n", BUFFER), ["1 hi\0", "2 !q"]);
    }

    #[test]
    fn a_line_is_returned_without_waiting_for_the_next() {
        struct Silent;
        impl Read for Silent {
            fn read(&mut self, _: &mut [u8]) -> io::Result<usize> {
                panic!("the writer waits for an answer");
            }
        }
        for first in [&b"\n"[..], b"a\n", b"!j decury:AIAB\n", b"\xef\xbb\xbf\n", b"\xff\xfea\0\n\0"] {
            assert!(LineReader::new(first.chain(Silent)).unwrap().next_line().unwrap().is_some());
        }
    }

    #[test]
    fn a_wrapped_invitation_is_one_line_and_later_lines_keep_their_numbers() {
        let group = ("lobby".parse().unwrap(), Order::Total, None);
        let text = Invitation::new(Incarnation(u64::MAX), group, &[], None).to_string();
        let wrapped = format!("!j {}\r\n> {}\r\n> {}\r", &text[..12], &text[12..20], &text[20..]);
        let script = format!("{wrapped}\nhello\n!j {}\nbye\n", &text[..20]);
        let expected =
            [format!("1 {wrapped}"), "4 hello".into(), format!("5 !j {}", &text[..20]), "6 bye".into()];
        assert_eq!(lines(script.as_bytes(), BUFFER), expected);
        let bare = format!("{}\n{}", &text["decury:".len()..30], &text[30..]);
        assert_eq!(lines(format!("{bare}\nbye").as_bytes(), BUFFER), [format!("1 {bare}"), "3 bye".into()]);
    }

    #[test]
    fn a_line_beyond_the_bound_is_refused_whole_and_the_next_one_is_read() {
        let input = format!("!j {}\nnext\n", "x".repeat(70 * 1024));
        assert_eq!(lines(input.as_bytes(), 8192), ["1 long !j", "2 next"]);
        assert_eq!(lines(&[b'x'; LINE_MAX], 8192), [format!("1 {}", "x".repeat(LINE_MAX))]);
        assert_eq!(lines(&[b'x'; LINE_MAX + 1], 8192), ["1 long xx"]);
    }

    #[test]
    fn ten_megabytes_without_a_line_feed_take_no_more_memory_than_a_line() {
        let mut reader = LineReader::new(io::repeat(b'x').take(10_000_000)).unwrap();
        assert!(matches!(reader.next_line().unwrap(), Some((1, InputText::TooLong(_)))));
        assert!(reader.line.capacity() <= 2 * LINE_MAX);
        assert_eq!(reader.next_line().unwrap(), None);
    }

    proptest! {
        #![proptest_config(seeded(128))]

        #[test]
        fn utf16_gives_the_same_lines_as_utf8(text in "(\\PC{0,20}\r?\n){1,5}", is_big: bool, piece in 4..40_usize) {
            let unit = |unit: u16| if is_big { unit.to_be_bytes() } else { unit.to_le_bytes() };
            let saved: Vec<u8> = format!("\u{feff}{text}").encode_utf16().flat_map(unit).collect();
            prop_assert_eq!(lines(&saved, piece), lines(text.as_bytes(), BUFFER));
        }
    }
}
