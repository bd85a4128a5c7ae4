//! Seeded tests of the decoders for notes, sync, parcels and a user's computers.

use std::fmt::Debug;

use bytes::Bytes;
use decury::base::id::{GroupId, Incarnation, MessageId, UserName};
use decury::base::rng::Rng;
use decury::identity::{KeyChange, UserKey, UserSecret};

use super::device::{DeviceNote, Status, Welcome};
use super::holding::Holding;
use super::note::{GroupIds, Note};
use super::parcel::{CarrierNote, Parcel, ParcelContent};
use super::sync::{Answer, Listed, News, Query, Run, RunRow, Scope, Span, SyncNote, Wish};
use crate::groups::conversation::{Continuation, GroupIdentity};
use crate::groups::handover::Handover;
use crate::groups::presence::Presence;
use crate::groups::roster::RosterEntry;
use crate::messages::erasure::{ErasedRun, ErasureDates};
use crate::messages::rows::MessageRange;
use crate::people::choice::{Choice, DatedChoice};
use crate::people::person::{KnownUser, Person, PersonFact};
use crate::people::retirement::Retirement;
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
    for value in values {
        let whole = encode(value);
        assert!((0..whole.len()).all(|len| decode(&whole[..len]).is_none()), "{value:?}");
    }
    check_damage(values, encode, decode);
}

fn check_damage<T: PartialEq + Debug>(values: &[T], encode: fn(&T) -> Bytes, decode: fn(&[u8]) -> Option<T>) {
    let mut rng = Rng::from_seed(1);
    for value in values {
        let whole = encode(value);
        assert_eq!(decode(&whole).as_ref(), Some(value));
        for _ in 0..1_000 {
            let mut bytes = whole.to_vec();
            bytes[rng.below(whole.len() as u64) as usize] = rng.bits() as u8;
            assert!(decode(&bytes).is_none_or(|damaged| decode(&encode(&damaged)) == Some(damaged)));
        }
    }
}

fn group_ids() -> GroupIds {
    [GroupId(1)].into_iter().collect()
}

fn departure() -> Box<Presence> {
    Box::new(Presence::signed(&UserSecret::from_bytes(&[1; 32]), GroupId(1), 5, false))
}

#[test]
fn notes_about_people_survive() {
    let members = [(KEY, RosterEntry::new(bob().into(), 5))].into_iter().collect();
    let ranges = [MessageRange::of(id())].into_iter().collect();
    let notes = [
        Note::Accepted(bob().into(), KEY, UserKey([8; 32])),
        Note::Handover(Box::new(Handover { offer: GroupId(2), id: GroupId(1), charter: None, members })),
        Note::Presence(group_ids(), departure()),
        Note::NameTaken(GroupId(1)),
        Note::Holding(Box::new(Holding { group: "camp".parse().unwrap(), is_echo: false, ranges })),
        Note::Receipt(id()),
    ];
    check(&notes, Note::encode, Note::decode);
}

#[test]
fn a_note_with_a_tail_begins_with_the_note_of_earlier_releases() {
    let onward = Continuation { id: GroupId(2), key: None };
    let invited = [(KEY, bob().into())].into_iter().collect();
    let farewell = |presence| Note::Farewell(group_ids(), "last words".into(), presence);
    let moved = |invited| Note::Moved(group_ids(), onward, invited);
    for (earlier, present) in
        [(farewell(None), farewell(Some(departure()))), (moved(None), moved(Some(invited)))]
    {
        assert!(present.encode().starts_with(&earlier.encode()));
        check_damage(&[earlier, present], Note::encode, Note::decode);
    }
}

#[test]
fn facts_about_people_survive() {
    let [old, new] = [1, 2].map(|byte| UserSecret::from_bytes(&[byte; 32]));
    let facts = [
        PersonFact::Known(KnownUser::new(bob(), KEY)),
        Retirement::of(KeyChange::signed(bob(), &old, &new, 5)).into(),
        PersonFact::Profile(Person { display_name: "José".parse().ok(), ..Person::new(bob(), KEY) }),
    ];
    check(&[DeviceNote::People(facts.into_iter().collect())], DeviceNote::encode, DeviceNote::decode);
}

#[test]
fn notes_and_answers_of_sync_survive() {
    let query = Query::Messages { ids: [id()].into_iter().collect(), bytes: 9, wish: Wish::Proofs };
    let notes = [
        SyncNote::Ask(1, Scope::OwnPrivate(bob().into(), KEY), query),
        SyncNote::Ask(2, Scope::Private, Query::Withdrawn { span: Span { from: 0, to: 5 }, limit: 9 }),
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
    let exchange = super::sync::Exchange { correspondent: Some(KEY), is_unconfirmed: true };
    let answers = [
        Answer::List { listed, has_more: true },
        Answer::KeyedMessages { done: 1, runs: [(run.clone(), exchange)].into_iter().collect() },
        Answer::Messages { done: 1, runs: [run].into_iter().collect() },
    ];
    check(&answers, Answer::encode, Answer::decode);
}

#[test]
fn parcels_survive() {
    let parcel = Parcel { from: KEY, name: bob().into(), to: KEY, sealed: vec![1; 120].into() };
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
    let choices = [Choice::Nick("José".parse().ok()), Choice::Block(bob().into(), KEY, true)];
    let groups = [(GroupId(1), [KEY].into_iter().collect())].into_iter().collect();
    let welcome =
        Welcome { secret: [99; 32], trackers: ["x:1".to_owned()].into_iter().collect(), token: None };
    let notes = [
        DeviceNote::Pair(PairingSecret([99; 16]), 123_456),
        DeviceNote::Asked,
        DeviceNote::StatusWanted,
        DeviceNote::ErasedPrivate(
            "bob".parse().unwrap(),
            UserKey([2; 32]),
            ErasureDates { sort_time: 1, at: u64::MAX, heard: MessageId::from_bytes(&[2; MessageId::BYTES]) },
        ),
        DeviceNote::Erased(
            super::device::SharedChat::Private("bob".parse().unwrap(), UserKey([3; 32])),
            ErasureDates::default(),
            MessageId::from_bytes(&[2; MessageId::BYTES])
                .map(|last| ErasedRun { last, rank: 9 })
                .into_iter()
                .collect(),
        ),
        DeviceNote::ErasedGroup(
            Box::new(GroupIdentity::new("camp".parse().unwrap(), None)),
            ErasureDates::default(),
        ),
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
