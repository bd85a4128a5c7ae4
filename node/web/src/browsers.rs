//! The browsers that get the secret of each new run by themselves, so that a bookmark and an open tab outlast a restart.
//!
//! Each has a key that it cannot export, and signs a fresh challenge with it (`page/owner.js`). A program that takes Decury's port
//! while Decury is off can have anything signed, but cannot know the challenge of a later run.

use std::io::{self, Write as _};
use std::path::Path;

use data_encoding::BASE64;
use decury_files::{private_file, small_text};
use ring::signature::{ECDSA_P256_SHA256_FIXED, UnparsedPublicKey};
use serde::{Deserialize, Serialize};

/// The number of browsers. The one that was added first makes room.
const KEYS_MAX: usize = 32;
/// The length of a public key of P-256.
const KEY_LEN: usize = 65;
const FILE_MAX: u64 = 16 * 1024;

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct KnownBrowsers {
    /// The port at which they know the page.
    port: u16,
    /// Their public keys, in base64.
    keys: Vec<String>,
}

impl KnownBrowsers {
    /// Reads the browsers that know the page at this port. If the file is missing or damaged, the user opens Decury once more.
    ///
    /// Whoever has taken a former port could pass a challenge on to their bookmarks, so those are forgotten.
    pub(super) fn read(path: Option<&Path>, port: u16) -> KnownBrowsers {
        let text = path.and_then(|path| small_text::read(path, FILE_MAX).ok());
        let stored = text.and_then(|text| serde_json::from_str::<KnownBrowsers>(&text).ok());
        stored.filter(|stored| stored.port == port).unwrap_or(KnownBrowsers { port, keys: Vec::new() })
    }

    pub(super) fn save(&self, path: &Path) -> io::Result<()> {
        let text = serde_json::to_string_pretty(self)?;
        private_file::replace(path, |file, _| writeln!(file, "{text}"))
    }

    /// Adds a browser's new key in the place of its `former` one.
    pub(super) fn add(&mut self, key: String, former: Option<&str>) {
        if BASE64.decode(key.as_bytes()).is_ok_and(|bytes| bytes.len() == KEY_LEN) {
            self.keys.retain(|known| *known != key && Some(known.as_str()) != former);
            self.keys.push(key);
            self.keys.drain(..self.keys.len().saturating_sub(KEYS_MAX));
        }
    }

    pub(super) fn clear(&mut self) {
        self.keys.clear();
    }

    pub(super) fn has(&self, key: &str) -> bool {
        self.keys.iter().any(|known| known == key)
    }

    /// Whether a known browser with this key has signed the challenge.
    pub(super) fn has_signed(&self, key: &str, challenge: &str, signature: &str) -> bool {
        let (Ok(public), Ok(signature)) =
            (BASE64.decode(key.as_bytes()), BASE64.decode(signature.as_bytes()))
        else {
            return false;
        };
        let public = UnparsedPublicKey::new(&ECDSA_P256_SHA256_FIXED, public);
        self.has(key) && public.verify(challenge.as_bytes(), &signature).is_ok()
    }
}

/// Forgets all browsers in a file.
pub fn forget_browsers(path: &Path) -> io::Result<()> {
    match std::fs::remove_file(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        result => result,
    }
}
