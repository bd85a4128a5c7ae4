//! The store ends with the same lines in whatever order a message and its amendments arrive.

use decury::base::rng::Rng;
use decury::endpoint::StoredMessage;

use super::tests::{PLENTY, StoreDir, history, id, name, write};
use crate::model::payload::extra::Extra;
use crate::model::payload::group_codec;
use crate::model::{Amendment, Change, Chat, JournalRecord};

#[test]
fn the_order_of_arrival_makes_no_difference() {
    let (scratch, mut rng) = (StoreDir::new(), Rng::from_seed(1));
    let mut database = scratch.open(PLENTY);
    let amend = |target, version, change| {
        group_codec::encode_extra(&Extra::Amendment(Amendment { target: id(1, 0, target), version, change }))
    };
    let mut messages = vec![("ann", group_codec::encode(b"first")), ("ann", group_codec::encode(b"second"))];
    messages.extend([
        ("ann", amend(1, 1, Change::Edit("old".into()))),
        ("ann", amend(1, 2, Change::Edit("new".into()))),
    ]);
    messages
        .extend([("eve", amend(1, 9, Change::Edit("forged".into()))), ("eve", amend(1, 9, Change::Unsend))]);
    messages.extend([1, 2].map(|target| ("bob", amend(target, 1, Change::React(Some(name("👍")))))));
    messages
        .extend([("ann", amend(2, 5, Change::Edit("secret".into()))), ("ann", amend(2, 1, Change::Unsend))]);
    for round in 0..30 {
        let (group, mut left) = (name(&format!("g{round}")), Vec::from_iter((1..).zip(messages.clone())));
        while !left.is_empty() {
            let (count, (from, payload)) = left.swap_remove(rng.below(left.len() as u64) as usize);
            let message = Box::new(StoredMessage::direct(id(1, 0, count), name(from), payload));
            let record = JournalRecord::Delivered {
                placement: Default::default(),
                group,
                message,
                caught_up: false,
                written_at: Some(count),
            };
            write(&mut database, [record]);
        }
        let mut lines = history(&mut database, Chat::Group(group), 20);
        lines.sort_by_key(|line| line.text.written_at);
        let shown = Vec::from_iter(
            lines.iter().map(|line| (line.text.safe().into_owned(), line.text.reactions().len())),
        );
        assert_eq!(shown, [("new".to_owned(), 1), ("(withdrawn)".to_owned(), 0)]);
    }
}
