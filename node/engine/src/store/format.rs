//! The format of the node's file, with the steps from earlier ones.

use decury_files::database::FileFormat;

/// The format of `node.db`, with the migrations from each earlier one.
pub const FORMAT: FileFormat = FileFormat {
    schema: include_str!("formats/schema.sql"),
    steps: &[
        include_str!("formats/to-2.sql"),
        include_str!("formats/to-3.sql"),
        include_str!("formats/to-4.sql"),
        include_str!("formats/to-5.sql"),
        include_str!("formats/to-6.sql"),
        include_str!("formats/to-7.sql"),
        include_str!("formats/to-8.sql"),
        include_str!("formats/to-9.sql"),
        include_str!("formats/to-10.sql"),
        include_str!("formats/to-11.sql"),
        include_str!("formats/to-12.sql"),
        include_str!("formats/to-13.sql"),
        include_str!("formats/to-14.sql"),
        include_str!("formats/to-15.sql"),
        include_str!("formats/to-16.sql"),
        include_str!("formats/to-17.sql"),
        include_str!("formats/to-18.sql"),
        include_str!("formats/to-19.sql"),
        include_str!("formats/to-20.sql"),
        include_str!("formats/to-21.sql"),
        include_str!("formats/to-22.sql"),
        include_str!("formats/to-23.sql"),
        include_str!("formats/to-24.sql"),
        include_str!("formats/to-25.sql"),
        include_str!("formats/to-26.sql"),
    ],
};

/// Notes that the user has had another computer.
pub(super) const NOTE_OTHER_COMPUTER: &str = "INSERT OR REPLACE INTO facts VALUES ('other_computer', 1)";

/// Tests with files of earlier versions.
///
/// `format-2.db` belongs to a node called ann at commit `5dee51e`, vacuumed. The node was killed while it was in the
/// groups `ops`, `lobby` and `Lobby`, after it had left `gone`, with private messages to `bob` and `Bob` under way.
#[cfg(test)]
mod tests {
    use std::fs;
    use std::path::Path;

    use decury::base::id::{GroupId, GroupName};
    use decury::order::Order;
    use decury_files::database::DatabaseError;
    use decury_model::{Chat, Restored};
    use rusqlite::{Connection, Transaction};

    use super::*;
    use crate::store::tests::{PLENTY, StoreDir, history, id, name, texts};

    const FORMAT_1: &str = include_str!("formats/format-1.sql");
    const FORMAT_2: &[u8] = include_bytes!("formats/format-2.db");

    fn version(path: &Path) -> i64 {
        let connection = Connection::open(path).unwrap();
        connection.query_row("PRAGMA user_version", [], |row| row.get(0)).unwrap()
    }

    fn places(restored: &Restored) -> Vec<(&str, Order)> {
        restored.groups.iter().map(|place| (place.group.as_str(), place.order)).collect()
    }

    #[test]
    fn a_data_directory_of_an_earlier_version_opens_with_all_that_was_in_it() {
        let scratch = StoreDir::new();
        fs::write(scratch.file(), FORMAT_2).unwrap();
        let mut database = scratch.open(PLENTY);
        let restored = database.restored().unwrap();
        assert_eq!(places(&restored), [("ops", Order::Total), ("lobby", Order::Causal)]);
        assert_eq!((restored.current, restored.port), (Some(name("lobby")), Some(54_279)));
        let met: Vec<_> =
            restored.known_peers.iter().map(|met| (met.user.as_str(), met.address.port())).collect();
        assert_eq!(met, [("bob", 54_040)]);
        let unsettled: Vec<_> =
            restored.outbox.iter().map(|message_id| (message_id.to.as_str(), &message_id.text[..])).collect();
        let expected: [&[u8]; 3] = [b"first unconfirmed", b"second unconfirmed", b"third unconfirmed"];
        assert_eq!(unsettled, expected.map(|text| ("bob", text)));
        assert_eq!(restored.last_private.len(), 2);
        let lobby: GroupName = name("lobby");
        let delivered = ["one", "two", "three", "four", "five", "six"];
        assert_eq!(texts(&history(&mut database, Chat::Group(lobby), 20)), delivered);
        let private = history(&mut database, Chat::User(name("bob")), 20);
        assert_eq!((private.len(), private[1].text.safe().as_ref()), (7, "hi bob here"));
        assert_eq!(texts(&history(&mut database, Chat::Group(name("gone")), 20)), ["farewell"]);
        let former = &restored.former[&lobby];
        assert_eq!(former.group, GroupId::of(lobby, Order::Causal));
        assert_eq!((former.known.len(), former.messages.len()), (5, 6));
        drop(database);
        assert_eq!(version(&scratch.file()), FORMAT.number());
    }

    #[test]
    fn a_file_of_the_first_version_opens() {
        for key in ["(name, incarnation)", "(name, incarnation, joined)"] {
            let scratch = StoreDir::new();
            let sql = FORMAT_1.replace("PRIMARY KEY (name, incarnation)", &format!("PRIMARY KEY {key}"));
            Connection::open(scratch.file()).unwrap().execute_batch(&sql).unwrap();
            let mut database = scratch.open(PLENTY);
            let restored = database.restored().unwrap();
            assert_eq!(places(&restored), [("lobby", Order::Causal)]);
            assert_eq!(restored.last_private, [(name("bob"), id(9, 1, 4))]);
            assert_eq!(restored.outbox.len(), 1);
            assert_eq!(texts(&history(&mut database, Chat::Group(name("lobby")), 20)), ["one", "two"]);
        }
    }

    #[test]
    fn senders_that_format_12_has_forgotten_are_known_again_in_their_order() {
        let scratch = StoreDir::new();
        drop(scratch.open(PLENTY));
        let aged = "DROP TRIGGER digest_loses; DROP TRIGGER digest_changes; DROP TABLE digests;
            DROP TABLE unsent; DROP TABLE lines; DROP TABLE receipts; DROP TABLE roster; DROP TABLE gaps;
            DROP INDEX reading_order; DROP INDEX unproven; DROP TABLE choices; DROP TABLE parcels;
            ALTER TABLE talks DROP COLUMN read_time; CREATE TABLE subscriptions (talk TEXT, user TEXT, subscription BLOB);
            ALTER TABLE talks DROP COLUMN horizon; ALTER TABLE messages DROP COLUMN sort_time;
            DROP TABLE decisions; ALTER TABLE users DROP COLUMN is_distinct; ALTER TABLE people DROP COLUMN host;
            ALTER TABLE people DROP COLUMN is_unattended; ALTER TABLE people DROP COLUMN typed_at;
            DROP TABLE replacements; DROP TABLE recantations; DROP TABLE namesakes;
            ALTER TABLE users DROP COLUMN verified_under;
            DROP TABLE erased; DROP TABLE sweeps; DROP TABLE passed; ALTER TABLE talks DROP COLUMN dated;
            ALTER TABLE talks DROP COLUMN dated_at; ALTER TABLE talks DROP COLUMN dated_heard;
            ALTER TABLE talks DROP COLUMN erased; ALTER TABLE talks DROP COLUMN erased_at;
            ALTER TABLE talks DROP COLUMN erased_heard; ALTER TABLE people DROP COLUMN page_seen_at;
            DROP TABLE mail_recalls; ALTER TABLE talks DROP COLUMN moved; ALTER TABLE talks DROP COLUMN unreported_erasure;
            ALTER TABLE messages DROP COLUMN correspondent; ALTER TABLE outbox DROP COLUMN correspondent;
            ALTER TABLE outbox DROP COLUMN is_elsewhere; DROP TRIGGER offer_goes; DROP TRIGGER offer_moves;
            DROP TABLE files; DROP TABLE copies; DROP TABLE room; DROP TABLE deleted_files;
            CREATE TABLE files (number INTEGER PRIMARY KEY, sender, kind, recipient, name, bytes, hash, state, path, modified);
            ALTER TABLE talks DROP COLUMN read_ranges; ALTER TABLE talks DROP COLUMN removed;
            DROP TABLE retirements; ALTER TABLE talks DROP COLUMN public_name;
            ALTER TABLE messages DROP COLUMN placement; PRAGMA user_version = 12;
            INSERT INTO talks (number, kind, name, joined, group_order, last) VALUES (1, 0, 'old', 1, 'causal', 1100);
            WITH RECURSIVE stays(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM stays WHERE n < 1100)
            INSERT INTO messages (number, incarnation, joined, count, sender, at, caught_up, text)
            SELECT (1 << 40) + n, 2000 - n, 0, iif(n = 1, 2, 1), 'bob', n, 0, x'0061' FROM stays;
            INSERT INTO known SELECT 1, incarnation, joined, count, at FROM messages WHERE at > 76;";
        Connection::open(scratch.file()).unwrap().execute_batch(aged).unwrap();
        let restored = scratch.open(PLENTY).restored().unwrap();
        let senders = restored.senders[&name::<GroupName>("old")].iter();
        assert!(senders.map(|sender| 2_000 - sender.incarnation.0).eq(2..=1_100), "the first has a hole");
    }

    /// Returns every table with its columns, and every index.
    fn shape(connection: &Connection) -> Vec<String> {
        let sql = "SELECT s.type, s.name, c.name, c.type, c.[notnull], c.dflt_value, c.pk
                   FROM sqlite_schema AS s LEFT JOIN pragma_table_info(s.name) AS c ORDER BY s.name, c.name";
        let mut select = connection.prepare(sql).unwrap();
        let rows = select.query_map([], |row| {
            Ok((0..7).map(|n| format!("{:?} ", row.get_ref(n).unwrap())).collect::<String>())
        });
        rows.unwrap().map(Result::unwrap).collect()
    }

    #[test]
    fn a_converted_file_has_the_form_of_a_new_one() {
        let (old, new) = (StoreDir::new(), StoreDir::new());
        Connection::open(old.file()).unwrap().execute_batch(FORMAT_1).unwrap();
        let shapes = [old, new].map(|scratch| {
            drop(scratch.open(PLENTY));
            shape(&Connection::open(scratch.file()).unwrap())
        });
        assert_eq!(shapes[0], shapes[1]);
    }

    #[test]
    fn groups_of_one_name_and_different_orders_have_separate_messages() {
        let scratch = StoreDir::new();
        fs::write(scratch.file(), FORMAT_2).unwrap();
        let total = "UPDATE talks SET group_order = 'total' WHERE name = 'Lobby'";
        Connection::open(scratch.file()).unwrap().execute(total, []).unwrap();
        let mut database = scratch.open(PLENTY);
        let former = &database.restored().unwrap().former[&name::<GroupName>("lobby")];
        assert_eq!(former.group, GroupId::of(name("lobby"), Order::Total));
        assert_eq!((former.known.len(), former.messages.len()), (5, 0));
        assert_eq!(history(&mut database, Chat::Group(name("lobby")), 20).len(), 6);
    }

    #[test]
    fn a_full_disk_leaves_the_file_as_it_was() {
        let scratch = StoreDir::new();
        fs::write(scratch.file(), FORMAT_2).unwrap();
        let fill = |start: &Transaction<'_>| {
            start.query_row("PRAGMA max_page_count = 20", [], |_| Ok(()))?;
            start.execute("CREATE TABLE large AS SELECT zeroblob(1000000)", [])
        };
        let error = FORMAT.open(&scratch.file(), fill).unwrap_err();
        assert!(matches!(&error, DatabaseError::Outdated(_, why) if why.contains("full")), "{error}");
        assert!(fs::read(scratch.file()).unwrap() == FORMAT_2);
        assert_eq!(scratch.open(PLENTY).restored().unwrap().groups.len(), 2);
    }

    #[test]
    fn a_crash_amid_the_conversion_leaves_the_file_as_it_was() {
        let (scratch, crashed) = (StoreDir::new(), StoreDir::new());
        fs::write(scratch.file(), FORMAT_2).unwrap();
        let connection = Connection::open(scratch.file()).unwrap();
        // The small cache forces uncommitted changes onto the disk.
        connection.execute_batch("PRAGMA cache_size = 1; BEGIN").unwrap();
        connection.execute_batch(FORMAT.steps[1]).unwrap();
        for file in fs::read_dir(&*scratch.0).unwrap().map(Result::unwrap) {
            fs::copy(file.path(), crashed.0.join(file.file_name())).unwrap();
        }
        assert!(crashed.0.join("node.db-wal").metadata().unwrap().len() > 0, "nothing was written");
        assert_eq!(version(&crashed.file()), 2);
        assert_eq!(crashed.open(PLENTY).restored().unwrap().groups.len(), 2);
    }
}
