//! The fixed bytes of what messengers send each other, of stored records, and of invitations.

use std::fmt::Debug;

use bytes::Bytes;
use decury_test_support::FixedBytes;
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::groups::charter::Decision;
use crate::groups::group_facts::StoredFacts;
use crate::messages::rows::{GroupChange, SystemLine};
use crate::payload::device::{DeviceNote, SharedChat, Yields};
use crate::payload::extra::Extra;
use crate::payload::note::Note;
use crate::payload::parcel::{CarrierNote, ParcelContent};
use crate::payload::sync::{Answer, Query, Scope, SyncNote, Wish};
use crate::payload::{Payload, private_codec};
use crate::people::choice::Choice;
use crate::people::person::PersonFact;
use crate::records::private::MailRecall;
use crate::{Alerts, Amendment, Change, Chat, DeviceCode, Invitation};

fn encode_payload(payload: &Payload) -> Bytes {
    match payload {
        Payload::Message(id, text) => private_codec::encode(*id, text),
        Payload::GroupMail(mail) => {
            private_codec::encode_group_letter(mail.ticket, &mail.before, &mail.messages).into()
        }
        Payload::Note(note) => note.encode(),
        Payload::Sync(note) => note.encode(),
        Payload::Carrier(note) => note.encode(),
        Payload::Device(note) => note.encode(),
    }
}

fn decode_change(bytes: &'static [u8]) -> Option<Change> {
    match Extra::decode(&bytes.into())? {
        Extra::Amendment(amendment) => Some(amendment.change),
        _ => None,
    }
}

fn encode_change(change: &Change) -> Bytes {
    let target = "0000000000000001.2-3".parse().unwrap();
    Extra::Amendment(Amendment { target, version: 4, change: change.clone(), file: None }).encode()
}

fn check_json<T: Debug + Serialize + DeserializeOwned>(fixed: &mut FixedBytes, name: &str) {
    fixed.text(name, |text| serde_json::from_str::<T>(text).ok(), |it| serde_json::to_string(it).unwrap());
}

#[test]
fn payloads_records_and_invitations_have_their_fixed_bytes() {
    let mut fixed = FixedBytes::open("model");
    fixed.binary("Payload", |bytes| Payload::decode(bytes.into()).ok(), encode_payload);
    fixed.binary("Note", Note::decode, Note::encode);
    fixed.binary("DeviceNote", DeviceNote::decode, DeviceNote::encode);
    fixed.postcard::<SharedChat>("SharedChat");
    fixed.postcard::<Yields>("Yields");
    fixed.postcard::<Choice>("Choice");
    fixed.postcard::<PersonFact>("PersonFact");
    fixed.postcard::<Decision>("Decision");
    fixed.binary("CarrierNote", CarrierNote::decode, CarrierNote::encode);
    fixed.binary("ParcelContent", ParcelContent::decode, ParcelContent::encode);
    fixed.binary("SyncNote", SyncNote::decode, SyncNote::encode);
    fixed.postcard::<Scope>("Scope");
    fixed.postcard::<Query>("Query");
    fixed.postcard::<Wish>("Wish");
    fixed.postcard::<Answer>("Answer");
    fixed.postcard::<MailRecall>("MailRecall");
    fixed.binary("Extra", |bytes| Extra::decode(&bytes.into()), Extra::encode);
    fixed.binary("Change", decode_change, encode_change);
    fixed.binary("StoredFacts", |bytes| StoredFacts::decode(bytes).ok(), StoredFacts::encode);
    check_json::<SystemLine>(&mut fixed, "SystemLine");
    check_json::<GroupChange>(&mut fixed, "GroupChange");
    check_json::<Alerts>(&mut fixed, "Alerts");
    check_json::<Chat>(&mut fixed, "Chat");
    fixed.text("Invitation", |text| text.parse().ok(), Invitation::to_string);
    fixed.text("DeviceCode", |text| text.parse().ok(), DeviceCode::to_string);
    fixed.finish();
}
