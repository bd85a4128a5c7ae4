//! The encryption of a backup: [`HEAD`], a salt for the pass phrase, and then pieces in AES-256-GCM.
//!
//! Each nonce is the number of its piece. Only the last piece is shorter than the others, even if that leaves it empty.
//! So no piece can be changed, moved or dropped unnoticed.

use std::io::{self, Cursor, ErrorKind, Read, Write};

use ring::aead::{Aad, LessSafeKey, Nonce};

/// The first line of the file.
pub(super) const HEAD: &[u8] = b"decury sealed backup 1\n";
pub(super) const SALT: usize = 32;
/// The bytes of content in a piece.
const PIECE: usize = 64 * 1024;
const TAG: usize = 16;

fn nonce(piece: u64) -> Nonce {
    let mut nonce = [0; 12];
    nonce[4..].copy_from_slice(&piece.to_be_bytes());
    Nonce::assume_unique_for_key(nonce)
}

/// Encrypts what is written to it. A key must seal only one file.
#[derive(Debug)]
pub(super) struct Sealer<W> {
    out: W,
    key: LessSafeKey,
    piece: Vec<u8>,
    count: u64,
}

impl<W: Write> Sealer<W> {
    /// Begins to write pieces to `out`.
    pub(super) fn new(out: W, key: LessSafeKey) -> Sealer<W> {
        Sealer { out, key, piece: Vec::new(), count: 0 }
    }

    /// Writes the last piece.
    pub(super) fn finish(mut self) -> io::Result<()> {
        self.seal()
    }

    fn seal(&mut self) -> io::Result<()> {
        let mut piece = std::mem::take(&mut self.piece);
        let sealed = self.key.seal_in_place_append_tag(nonce(self.count), Aad::from(HEAD), &mut piece);
        sealed.map_err(|_| ErrorKind::InvalidInput)?;
        self.count += 1;
        self.out.write_all(&piece)
    }
}

impl<W: Write> Write for Sealer<W> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let taken = bytes.len().min(PIECE - self.piece.len());
        self.piece.extend(&bytes[..taken]);
        if self.piece.len() == PIECE {
            self.seal()?;
        }
        Ok(taken)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.out.flush()
    }
}

/// Decrypts what a [`Sealer`] has written. It gives out only checked bytes.
#[derive(Debug)]
pub(super) struct Opener<R> {
    source: R,
    key: LessSafeKey,
    piece: Cursor<Vec<u8>>,
    count: u64,
    is_last: bool,
}

impl<R: Read> Opener<R> {
    /// Begins to read pieces from `source`.
    pub(super) fn new(source: R, key: LessSafeKey) -> Opener<R> {
        Opener { source, key, piece: Cursor::default(), count: 0, is_last: false }
    }

    fn open(&mut self) -> io::Result<()> {
        let mut piece = Vec::new();
        self.source.by_ref().take((PIECE + TAG) as u64).read_to_end(&mut piece)?;
        let opened = self.key.open_in_place(nonce(self.count), Aad::from(HEAD), &mut piece);
        let length = opened.map_err(|_| ErrorKind::InvalidData)?.len();
        piece.truncate(length);
        self.piece = Cursor::new(piece);
        self.count += 1;
        self.is_last = length < PIECE;
        Ok(())
    }
}

impl<R: Read> Read for Opener<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if self.piece.position() == self.piece.get_ref().len() as u64 && !self.is_last {
            self.open()?;
        }
        self.piece.read(buffer)
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use ring::aead::{AES_256_GCM, UnboundKey};

    use super::*;

    fn key() -> LessSafeKey {
        LessSafeKey::new(UnboundKey::new(&AES_256_GCM, &[7; 32]).unwrap())
    }

    fn opened(sealed: &[u8]) -> Option<Vec<u8>> {
        let mut content = Vec::new();
        Opener::new(sealed, key()).read_to_end(&mut content).ok().map(|_| content)
    }

    proptest! {
        #![proptest_config(ProptestConfig { cases: 64, rng_seed: prop::test_runner::RngSeed::Fixed(1), ..ProptestConfig::default() })]

        #[test]
        fn only_the_whole_file_opens(pieces in 0..3usize, rest in prop_oneof![0..2usize, 0..PIECE], place: prop::sample::Index) {
            let content = Vec::from_iter((0..pieces * PIECE + rest).map(|at| at as u8));
            let mut sealed = Vec::new();
            let mut sealer = Sealer::new(&mut sealed, key());
            sealer.write_all(&content).unwrap();
            sealer.finish().unwrap();
            assert_eq!(opened(&sealed), Some(content));

            let place = place.index(sealed.len());
            assert_eq!(opened(&sealed[..place]), None);
            assert_eq!(opened(&sealed[..pieces * (PIECE + TAG)]), None);
            assert_eq!(opened(&[&sealed[..], b"x"].concat()), None);
            if pieces > 0 {
                assert_eq!(opened(&sealed[PIECE + TAG..]), None);
            }
            sealed[place] ^= 1;
            assert_eq!(opened(&sealed), None);
        }
    }
}
