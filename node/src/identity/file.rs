//! The text of an exported identity: a user's secret key, open or sealed with a pass phrase.
//!
//! A sealed key is encrypted with AES-256-GCM. Its key comes from the pass phrase by Argon2id, which needs 64 MiB of
//! memory for each attempt to guess it.
//!
//! The format's version fixes these costs, so no file can demand more memory. The crate `age` would add about 80 packages
//! for 48 bytes.

use std::fmt;
use std::str::FromStr;

use argon2::{Algorithm, Argon2, Params, Version};
use data_encoding::HEXLOWER;
use decury::identity::{UserKey, UserSecret};
use ring::aead::{AES_256_GCM, Aad, LessSafeKey, Nonce, UnboundKey};
use thiserror::Error;

/// The number of the format, with which both kinds of first lines end.
pub const VERSION: u8 = 1;
/// First line of an open key.
const OPEN: &str = "decury identity 1\n";
/// First line of a sealed key.
const SEALED: &str = "decury sealed identity 1\n";
/// Memory for Argon2id in KiB, and its passes over that.
const COST: (u32, u32) = (64 * 1024, 3);
const SALT: usize = 32;
/// Length of an encrypted key with its tag.
const KEY: usize = 32 + 16;

/// The content of an identity file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum IdentityFile {
    /// The key itself.
    Open(UserSecret),
    /// The key behind a pass phrase.
    Sealed(SealedIdentity),
}

/// A secret key behind a pass phrase.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SealedIdentity {
    salt: [u8; SALT],
    key: [u8; KEY],
}

/// The reason why a text is no exported identity. The message follows the file's name.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum BadIdentityFile {
    /// The first line is missing.
    #[error("contains no identity; expected a file that `node identity export` has written")]
    Missing,
    /// The first line has an unknown version.
    #[error("is in a format that this version does not know; update the program")]
    Version,
    #[error("is damaged: its key has {0} hexadecimal digits in place of {1}; copy the whole file again")]
    Length(usize, usize),
    /// There are several first lines.
    #[error("contains several identities; keep one in each file")]
    Several,
}

impl SealedIdentity {
    /// Seals a key with a pass phrase. `salt` must be random.
    pub fn new(secret: &UserSecret, phrase: &str, salt: [u8; SALT]) -> SealedIdentity {
        let mut key = [0; KEY];
        key[..32].copy_from_slice(&secret.to_bytes());
        let (plain, tag) = key.split_at_mut(32);
        let sealed = cipher(phrase, &salt).seal_in_place_separate_tag(nonce(), Aad::from(SEALED), plain);
        match sealed {
            Ok(made) => tag.copy_from_slice(made.as_ref()),
            Err(_) => unreachable!("32 bytes are not too long"),
        }
        SealedIdentity { salt, key }
    }

    /// Returns the key, if the pass phrase is right.
    pub fn open(&self, phrase: &str) -> Option<UserSecret> {
        let mut key = self.key;
        let opened = cipher(phrase, &self.salt).open_in_place(nonce(), Aad::from(SEALED), &mut key).ok()?;
        opened.first_chunk().map(UserSecret::from_bytes)
    }
}

/// Returns the cipher that belongs to a pass phrase and a salt.
pub(crate) fn cipher(phrase: &str, salt: &[u8]) -> LessSafeKey {
    let mut key = [0; 32];
    let made = Params::new(COST.0, COST.1, 1, Some(key.len())).and_then(|cost| {
        Argon2::new(Algorithm::Argon2id, Version::V0x13, cost).hash_password_into(
            phrase.as_bytes(),
            salt,
            &mut key,
        )
    });
    match (made, UnboundKey::new(&AES_256_GCM, &key)) {
        (Ok(()), Ok(key)) => LessSafeKey::new(key),
        _ => unreachable!("all lengths and costs are valid"),
    }
}

/// Returns the nonce. It may be constant, because each salt has a key of its own, and this encrypts once.
fn nonce() -> Nonce {
    Nonce::assume_unique_for_key([0; 12])
}

impl fmt::Display for IdentityFile {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            // The secret has the same form as a public key.
            IdentityFile::Open(secret) => writeln!(f, "{OPEN}{}", UserKey(secret.to_bytes())),
            IdentityFile::Sealed(SealedIdentity { salt, key }) => {
                writeln!(f, "{SEALED}{}{}", HEXLOWER.encode(salt), HEXLOWER.encode(key))
            }
        }
    }
}

impl FromStr for IdentityFile {
    type Err = BadIdentityFile;

    /// Finds the identity in a text, which a mail program may have wrapped, indented, quoted or surrounded.
    fn from_str(text: &str) -> Result<IdentityFile, BadIdentityFile> {
        let text = text.to_ascii_lowercase();
        let words: Vec<&str> =
            text.split(|c: char| !c.is_alphanumeric()).filter(|word| !word.is_empty()).collect();
        let is_number = |word: &str| word.bytes().all(|byte| byte.is_ascii_digit());
        let mut found = (0..words.len()).filter_map(|at| match &words[at..] {
            ["decury", "identity", version, rest @ ..] if is_number(version) => Some((false, *version, rest)),
            ["decury", "sealed", "identity", version, rest @ ..] if is_number(version) => {
                Some((true, *version, rest))
            }
            _ => None,
        });
        match (found.next().ok_or(BadIdentityFile::Missing)?, found.next()) {
            (_, Some(_)) => Err(BadIdentityFile::Several),
            ((false, "1", rest), None) => Ok(IdentityFile::Open(UserSecret::from_bytes(&from_hex(rest)?))),
            ((true, "1", rest), None) => {
                let bytes: [u8; SALT + KEY] = from_hex(rest)?;
                let (salt, key) =
                    (std::array::from_fn(|n| bytes[n]), std::array::from_fn(|n| bytes[SALT + n]));
                Ok(IdentityFile::Sealed(SealedIdentity { salt, key }))
            }
            _ => Err(BadIdentityFile::Version),
        }
    }
}

/// Decodes the first words, which must have exactly the digits of `N` bytes.
fn from_hex<const N: usize>(words: &[&str]) -> Result<[u8; N], BadIdentityFile> {
    let is_hex = |word: &&str| word.bytes().all(|byte| byte.is_ascii_hexdigit());
    let digits: String = words.iter().copied().take_while(is_hex).collect();
    let bytes = HEXLOWER.decode(digits.as_bytes()).ok().and_then(|bytes| bytes.try_into().ok());
    bytes.ok_or(BadIdentityFile::Length(digits.len(), 2 * N))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_pass_phrase_opens_a_sealed_key() {
        let secret = UserSecret::from_bytes(&[7; 32]);
        let sealed = SealedIdentity::new(&secret, "correct horse", [1; SALT]);
        let text = IdentityFile::Sealed(sealed).to_string();
        assert!(!text.contains("070707"));
        let Ok(IdentityFile::Sealed(read)) = text.parse() else { panic!("{text}") };
        assert_eq!(read.open("correct horse"), Some(secret));
        assert_eq!(read.open("Correct horse"), None);
        let mut changed = read.clone();
        changed.key[0] ^= 1;
        assert_eq!(changed.open("correct horse"), None);
    }

    #[test]
    fn an_open_key_survives_and_other_texts_are_refused() {
        let open = IdentityFile::Open(UserSecret::from_bytes(&[7; 32]));
        let text = open.to_string();
        assert_eq!(text.parse(), Ok(open.clone()));
        let (first, second) = text.split_at(50);
        for copied in [
            text.replace('\n', "\r\n"),
            text.replace('\n', " "),
            text.to_uppercase(),
            format!("\u{feff}\n  {text}"),
            format!("Here it is:\n\n> {}\n> {second}\nRegards", first.replace('\n', "\n> ")),
        ] {
            assert_eq!(copied.parse(), Ok(open.clone()), "{copied}");
        }
        for (bad, cause) in [
            ("", BadIdentityFile::Missing),
            (&text[1..], BadIdentityFile::Missing),
            (OPEN, BadIdentityFile::Length(0, 64)),
            (&text[..40], BadIdentityFile::Length(22, 64)),
            (&format!("{text}00"), BadIdentityFile::Length(66, 64)),
            (&format!("{SEALED}00"), BadIdentityFile::Length(2, 160)),
            (&text.replace("identity 1", "identity 2"), BadIdentityFile::Version),
            (&text.repeat(2), BadIdentityFile::Several),
        ] {
            assert_eq!(bad.parse::<IdentityFile>(), Err(cause), "{bad:?}");
        }
    }
}
