//! Tests of `node identity` with configuration, files and pass phrases as people have them.

use std::ffi::OsStr;
use std::fs::{self, File};
use std::os::unix::ffi::OsStrExt as _;

use decury::identity::UserSecret;
use decury_node::identity::file::{IdentityFile, SealedIdentity};

use crate::node_program::settings::{UserHome, result};

const PHRASE: &str = "DECURY_PASS_PHRASE";

fn secret() -> UserSecret {
    UserSecret::from_bytes(&[7; 32])
}

fn has_the_key(said: Result<String, String>) -> bool {
    said.unwrap().contains(&secret().key().to_string())
}

/// Returns the home of a user who has the key, and the file `key` with it.
fn home_with_key() -> UserHome {
    let home = UserHome::new();
    fs::write(home.join("key"), IdentityFile::Open(secret()).to_string()).unwrap();
    assert!(has_the_key(result(&mut home.node(&["identity", "import", "key"]))));
    home
}

#[test]
fn a_key_is_imported_where_the_configuration_has_the_data() {
    let home = home_with_key();
    home.configure("data = 'chat'");
    result(&mut home.node(&[])).unwrap();
    result(&mut home.node(&["identity", "import", "'~/key'"])).unwrap();
    assert!(has_the_key(result(&mut home.node(&["identity", "show", "--data", "chat"]))));
    fs::write(home.join("other.toml"), "name = 'bob'\nweb-url = 'https://chat.example.org/'").unwrap();
    let error = result(&mut home.node(&["identity", "show", "--config", "other.toml"])).unwrap_err();
    assert!(error.contains("bob has no identity yet"), "{error}");
}

#[test]
fn an_identity_file_is_read_as_windows_saves_it_and_within_a_bound() {
    let home = UserHome::new();
    let text = format!("\u{feff}{}", IdentityFile::Open(secret())).replace('\n', "\r\n");
    for bytes in [text.encode_utf16().flat_map(u16::to_le_bytes).collect(), text.into_bytes()] {
        fs::write(home.join("key"), bytes).unwrap();
        assert!(has_the_key(result(&mut home.node(&["identity", "import", "key"]))));
    }
    File::create(home.join("key")).unwrap().set_len(1 << 30).unwrap();
    let error = result(&mut home.node(&["identity", "import", "key"])).unwrap_err();
    assert!(error.contains("too large"), "{error}");
}

#[test]
fn a_pass_phrase_that_cannot_be_read_exports_nothing() {
    let home = home_with_key();
    let export = |more: &[&str]| home.node(&[&["identity", "export", "out"], more].concat());
    for (phrase, cause) in [(&b"caf\xe9"[..], "not valid UTF-8"), (b" \r", "only blanks"), (b"", "is empty")]
    {
        let error = result(export(&[]).env(PHRASE, OsStr::from_bytes(phrase))).unwrap_err();
        assert!(error.contains(cause), "{error}");
    }
    for (phrase, cause) in [(&b"caf\xe9"[..], "not valid UTF-8"), (b"\xef\xbb\xbf\r\n", "is empty")] {
        fs::write(home.join("phrase"), phrase).unwrap();
        let error = result(&mut export(&["--pass-phrase-file", "phrase"])).unwrap_err();
        assert!(error.contains(cause), "{error}");
    }
    assert!(!home.join("out").exists());
    assert!(result(&mut export(&[])).unwrap().contains("it has no pass phrase"));
}

#[test]
fn the_marks_of_an_editor_are_no_part_of_a_pass_phrase() {
    let home = home_with_key();
    fs::write(home.join("phrase"), "\u{feff}correct\u{a0}horse \r\n").unwrap();
    result(&mut home.node(&["identity", "export", "out", "--pass-phrase-file", "phrase"])).unwrap();
    let Ok(IdentityFile::Sealed(sealed)) = fs::read_to_string(home.join("out")).unwrap().parse() else {
        panic!()
    };
    assert_eq!(sealed.open("correct horse"), Some(secret()));
}

#[test]
fn a_file_that_was_sealed_with_such_marks_still_opens() {
    let home = UserHome::new();
    let seal = |phrase| {
        let sealed = IdentityFile::Sealed(SealedIdentity::new(&secret(), phrase, [1; 32]));
        fs::write(home.join("key"), sealed.to_string()).unwrap();
    };
    seal("\u{feff}horse ");
    fs::write(home.join("phrase"), "\u{feff}horse \r\n").unwrap();
    assert!(has_the_key(result(&mut home.node(&[
        "identity",
        "import",
        "key",
        "--pass-phrase-file",
        "phrase"
    ]))));
    for (sealed_with, given) in [("\u{feff}horse", "horse"), ("cafe\u{301}", "café")] {
        seal(sealed_with);
        assert!(has_the_key(result(home.node(&["identity", "import", "key"]).env(PHRASE, given))));
    }
}
