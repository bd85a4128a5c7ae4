//! Seeded tests of the decoders for sync, parcels and a user's computers.

use std::fmt::Debug;

use bytes::Bytes;
use decury::base::id::{GroupId, Incarnation, MessageId, UserName};
use decury::base::rng::Rng;
use decury::identity::UserKey;

use super::device::{DeviceNote, Status, Welcome};
use super::parcel::{CarrierNote, Parcel, ParcelContent};
use super::sync::{Answer, Listed, News, Query, Run, RunRow, Scope, SyncNote, Wish};
use crate::choice::{Choice, DatedChoice};
use crate::{BadInvitation, INVITATION_MAX, Invitation};
use crate::{DeviceCode, PairingSecret};

const KEY: UserKey = UserKey([7; 32]);

fn id() -> MessageId {
    "0123456789abcdef.7-99".parse().unwrap()
}

fn bob() -> UserName {
    "bob".parse().unwrap()
}

/// Checks that values survive, that no part of one decodes, and that whatever a damaged one decodes to survives too.
fn check<T: PartialEq + Debug>(values: &[T], encode: fn(&T) -> Bytes, decode: fn(&[u8]) -> Option<T>) {
    let mut rng = Rng::from_seed(1);
    for value in values {
        let whole = encode(value);
        assert_eq!(decode(&whole).as_ref(), Some(value));
        assert!((0..whole.len()).all(|len| decode(&whole[..len]).is_none()), "{value:?}");
        for _ in 0..1_000 {
            let mut bytes = whole.to_vec();
            bytes[rng.below(whole.len() as u64) as usize] = rng.bits() as u8;
            assert!(decode(&bytes).is_none_or(|damaged| decode(&encode(&damaged)) == Some(damaged)));
        }
    }
}

#[test]
fn notes_and_answers_of_sync_survive() {
    let query = Query::Messages { ids: [id()].into_iter().collect(), bytes: 9, wish: Wish::Proofs };
    let notes = [
        SyncNote::Ask(1, Scope::OwnPrivate(bob(), KEY), query),
        SyncNote::Piece(1, "bytes".into(), true),
        SyncNote::Changed(Scope::Private, News::since(5)),
    ];
    check(&notes, SyncNote::encode, SyncNote::decode);
    let row = RunRow {
        sort_time: 5,
        written: Some(4),
        clock: [(bob(), 1)].into_iter().collect(),
        payload: "text".into(),
    };
    let run = Run { rows: [row].into_iter().collect(), key: Some(KEY), ..Run::new(id().sender, 1, bob()) };
    let listed = [Listed { id: id(), sort_time: 5, written: None }].into_iter().collect();
    let answers = [
        Answer::List { listed, has_more: true },
        Answer::Messages { done: 1, runs: [run].into_iter().collect() },
    ];
    check(&answers, Answer::encode, Answer::decode);
}

#[test]
fn parcels_survive() {
    let parcel = Parcel { from: KEY, name: bob(), to: KEY, sealed: vec![1; 120].into() };
    check(
        &[CarrierNote::Held(parcel.id(), true), CarrierNote::Hold(parcel)],
        CarrierNote::encode,
        CarrierNote::decode,
    );
    let contents = [
        ParcelContent::Message { after: Some(id()), id: id(), text: "text".into() },
        ParcelContent::Removed([GroupId(1)].into_iter().collect()),
    ];
    check(&contents, ParcelContent::encode, ParcelContent::decode);
}

#[test]
fn notes_between_computers_survive_and_hide_their_secrets_from_logs() {
    let choices = [Choice::Nick("José".parse().ok()), Choice::Block(bob(), KEY, true)];
    let groups = [(GroupId(1), [KEY].into_iter().collect())].into_iter().collect();
    let welcome =
        Welcome { secret: [99; 32], trackers: ["x:1".to_owned()].into_iter().collect(), token: None };
    let notes = [
        DeviceNote::Pair(PairingSecret([99; 16]), 123_456),
        DeviceNote::Asked,
        DeviceNote::Welcome(Box::new(welcome)),
        DeviceNote::Status(Status { started: 1, groups }),
        DeviceNote::Choices(choices.into_iter().map(|choice| DatedChoice { at: 1, choice }).collect()),
    ];
    check(&notes, DeviceNote::encode, DeviceNote::decode);
    assert!(!format!("{notes:?}").contains("99"));
}

#[test]
fn the_longest_device_code_fits_is_found_in_a_mail_and_is_no_invitation() {
    let addresses = [1, 2, 3].map(|host| format!("[2001:db8::{host}]:60000").parse().unwrap());
    let code = DeviceCode::new(
        Incarnation(u64::MAX),
        "x".repeat(50).parse().unwrap(),
        &addresses,
        PairingSecret([1; 16]),
    );
    let text = code.to_string();
    assert!(text.len() <= INVITATION_MAX && !code.addresses.is_empty());
    for written in [
        format!("decury '{text}'"),
        format!("> {}\r\n> {}", &text[..70], &text[70..]),
        text[7..].to_lowercase(),
    ] {
        assert_eq!(written.parse(), Ok(code.clone()));
    }
    assert!(matches!(text.parse::<Invitation>(), Err(BadInvitation::Device(_))));
}
