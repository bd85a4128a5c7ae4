//! A key that lasts.

use std::fs;

use decury::{Node, Order, UserKey};

use crate::groups::sees;

fn key_of(node: Node) -> UserKey {
    sees(&node.open("lobby", Order::Fifo).unwrap(), 1).members[0].key.unwrap()
}

#[test]
fn the_first_start_creates_a_private_file_and_the_next_one_has_the_same_key() {
    let folder = tempfile::tempdir().unwrap();
    let start = |file| Node::builder("bot").bind("127.0.0.1:0").key_file(folder.path().join(file)).start();
    let [first, second, other] =
        ["bot.key", "bot.key", "other.key"].map(|file| start(file).unwrap()).map(key_of);
    assert!(first == second && first != other);
    assert_eq!(fs::read_dir(&folder).unwrap().count(), 2);
    #[cfg(unix)]
    {
        use std::os::unix::fs::PermissionsExt as _;
        assert_eq!(fs::metadata(folder.path().join("bot.key")).unwrap().permissions().mode() & 0o777, 0o600);
    }

    fs::write(folder.path().join("notes.txt"), "my notes").unwrap();
    for file in ["notes.txt", "missing/bot.key", "."] {
        let error = start(file).unwrap_err().to_string();
        assert!(error.starts_with("cannot use the key file") && error.contains(file), "{error}");
    }
    assert_eq!(fs::read_to_string(folder.path().join("notes.txt")).unwrap(), "my notes");
}
