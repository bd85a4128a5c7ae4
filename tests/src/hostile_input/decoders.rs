//! Arbitrary bytes for everything that decodes data from others, or from a file.
//!
//! A value that decodes must survive: encoded again, it gives the same one.

use std::fmt::{Debug, Display};
use std::io::Cursor;
use std::str::FromStr;
use std::time::Duration;

use bytes::Bytes;
use decury::base::id::{GroupName, Incarnation, MessageId, UserName};
use decury::base::payloads::Payloads;
use decury::base::time::Instant;
use decury::endpoint::{StoredMessage, Tag, VectorClock};
use decury::wire::Unpacker;
use decury::wire::gossip::LanAnnouncement;
use decury::wire::membership::BulkMessage;
use decury_model::DeviceCode;
use decury_model::groups::group_facts::StoredFacts;
use decury_model::input;
use decury_model::input::line_reader::LineReader;
use decury_model::messages::markup;
use decury_model::payload::device::DeviceNote;
use decury_model::payload::parcel::{CarrierNote, ParcelContent};
use decury_model::payload::sync::{Answer, SyncNote};
use decury_model::payload::{Payload, private_codec};
use decury_model::people::visit::{self, HostTag};
use decury_model::{FileNote, Invitation, Text, check_invitation_line};
use decury_node::identity::file::IdentityFile;
use decury_terminal::tui::keyboard::Keyboard;
use decury_tracker::protocol::frame_stream::{StreamItem, StreamProtection};
use decury_tracker::protocol::messages::{TrackerFrame, TrackerRequestFrame};
use decury_tracker::protocol::stream;

/// Decodes the frames of a datagram, and the message that several frames may have carried.
pub(super) fn frames(bytes: &[u8]) {
    decury::wire::check_by_hand(bytes);
    let mut frames = Unpacker::of(bytes);
    while let Ok(Some(_)) = frames.next_frame() {}
    if let Some((&len @ 2.., batch)) = bytes.split_first() {
        assert!(!Payloads::is_valid(batch, len.into()) || batch.len() >= 3 * usize::from(len));
    }
    if let Ok(message) = BulkMessage::decode(bytes) {
        assert_eq!(BulkMessage::decode(&message.encode()).ok(), Some(message));
    }
}

/// Decodes the content of a letter from a mailbox, and the messages of a group in it.
pub(super) fn letter(bytes: &[u8]) {
    let Some(letter) = private_codec::group_letter(bytes) else { return };
    let bytes = &letter.messages[..];
    if let Some(messages) = StoredMessage::decode_all(bytes) {
        let encoded: Vec<u8> = messages.iter().flat_map(StoredMessage::encode).collect();
        assert_eq!(StoredMessage::decode_all(&encoded), Some(messages));
    }
}

pub(super) fn replica_message(bytes: &[u8]) {
    if let Some(envelope) = decury::replica::Envelope::decode(bytes) {
        assert_eq!(decury::replica::Envelope::decode(&envelope.encode(&[])), Some(envelope));
    }
    if let Some(appendix) = decury::replica::Appendix::decode(bytes) {
        assert_eq!(decury::replica::Appendix::decode(&appendix.encode()), Some(appendix));
    }
}

/// Decodes a private message as a member of the open group that it names.
pub(super) fn direct(bytes: &[u8]) {
    let Some(group) = Tag::group_of(bytes) else { return };
    let tag = Tag::new(group, None, Incarnation(1));
    if let Some((kind, content)) = tag.decode(&Bytes::copy_from_slice(bytes)) {
        assert_eq!(tag.encode(kind, &content), bytes);
    }
}

pub(super) fn announcement(bytes: &[u8]) {
    if let Some(announcement) = LanAnnouncement::decode(bytes) {
        assert_eq!(LanAnnouncement::decode(&announcement.encode()), Some(announcement));
    }
}

/// Decodes what nodes and the tracker send each other.
pub(super) fn tracker_messages(bytes: &[u8]) {
    _ = stream::decode::<TrackerRequestFrame>(bytes);
    _ = stream::decode::<TrackerFrame>(bytes);
}

/// Reads a stream with and without protection, in parts whose length the first byte determines.
pub(super) fn tracker_stream(bytes: &[u8]) {
    let Some((&part, bytes)) = bytes.split_first() else { return };
    let keys = decury::identity::KeyPair::from_bytes([1; 32]);
    for mut protection in [StreamProtection::Plain, StreamProtection::sealed(keys, [2; 32])] {
        for mut frames in [protection.call(), protection.accept()] {
            'stream: for mut part in bytes.chunks(usize::from(part) + 1) {
                loop {
                    match frames.next_item(&mut part) {
                        Ok(Some(StreamItem::Open(_))) => unreachable!("nobody has proved a key"),
                        Ok(Some(_)) => _ = frames.take_answer(),
                        Ok(None) => break,
                        Err(_) => break 'stream,
                    }
                }
            }
        }
    }
}

/// Reads a browser's request. Nothing of it may break a line of the response's headers.
pub(super) fn http(bytes: &[u8]) {
    let response = decury_web::answer_request(bytes).unwrap_or_default();
    for line in response.split_inclusive(|byte| *byte == b'\n').take_while(|line| *line != b"\r\n") {
        assert!(line.strip_suffix(b"\r\n").is_some_and(|line| !line.contains(&b'\r')), "{line:?}");
    }
}

pub(super) fn invitation(bytes: &[u8]) {
    text::<Invitation>(bytes);
    text::<DeviceCode>(bytes);
    check_invitation_line(bytes);
}

pub(super) fn identity_file(bytes: &[u8]) {
    text::<IdentityFile>(bytes);
}

/// Reads a backup: sealed, packed, and unpacked.
pub(super) fn backup(bytes: &[u8]) {
    decury_node::backup::check(bytes);
}

/// Decodes the texts in a node's store, and those of messages.
pub(super) fn stored_text(bytes: &[u8]) {
    text::<UserName>(bytes);
    text::<GroupName>(bytes);
    text::<MessageId>(bytes);
    text::<VectorClock>(bytes);
    let shown = Text::new(Bytes::copy_from_slice(bytes));
    let is_unsafe = |c: char| c.is_control() && c != '\n' && c != '\t';
    assert!(!shown.safe().contains(is_unsafe), "a terminal would obey {:?}", shown.safe());
    if let Some(offer) = shown.offer() {
        assert!(!offer.name.contains(['/', '\\', '\n']) && !offer.name.starts_with('.'), "{:?}", offer.name);
        let note = |text: &Text| FileNote {
            reply_to: text.reply_to(),
            caption: text.caption(),
            shape: text.shape(),
            preview: text.picture(),
        };
        let again = Text::new(offer.encode(&note(&shown)));
        assert_eq!((again.offer(), note(&again)), (Some(offer), note(&shown)));
    }
}

/// Reads a script as a node reads its input, and looks for markup in each line.
pub(super) fn typed_lines(bytes: &[u8]) {
    keys(bytes);
    let Ok(mut reader) = LineReader::new(Cursor::new(bytes.to_vec())) else { return };
    while let Ok(Some((_, line))) = reader.next_line() {
        _ = input::parse(line);
    }
    let text = String::from_utf8_lossy(bytes);
    let parts = markup::parts(&text);
    assert!(parts.iter().all(|part| text.get(part.range.clone()).is_some()), "a part splits a character");
    assert!(parts.iter().flat_map(|part| [part.range.start, part.range.end]).is_sorted(), "parts overlap");
}

/// Reads bytes as the full screen does. Whatever they were, a key works again after a pause.
fn keys(bytes: &[u8]) {
    let mut keyboard = Keyboard::default();
    let mut now = Instant::ZERO;
    for read in bytes.chunks(bytes.first().map_or(1, |&first| usize::from(first) + 1)) {
        now += Duration::from_millis(u64::from(read[0] % 32));
        keyboard.handle_bytes(now, read);
    }
    now += Duration::from_secs(60);
    keyboard.handle_timeout(now);
    while keyboard.poll_event().is_some() {}
    keyboard.handle_bytes(now, b"a");
    assert!(keyboard.poll_event().is_some(), "the keyboard is dead");
}

fn text<T: FromStr + Display + PartialEq + Debug>(bytes: &[u8]) {
    if let Ok(text) = std::str::from_utf8(bytes)
        && let Ok(value) = text.parse::<T>()
    {
        assert_eq!(value.to_string().parse::<T>().ok().as_ref(), Some(&value));
    }
}

/// Decodes what nodes tell each other about people: amendments, cards, labels and notes.
pub(super) fn people(bytes: &[u8]) {
    use decury_model::payload::extra::Extra;
    use decury_model::payload::holding::Holding;
    use decury_model::payload::note::Note;
    use decury_model::payload::stamp::Stamp;
    if let Some(extra) = Extra::decode(&Bytes::copy_from_slice(bytes)) {
        assert_eq!(Extra::decode(&extra.encode()), Some(extra));
    }
    if let Some(stamp) = Stamp::decode(bytes) {
        assert!(stamp.encode().len() <= decury::base::limits::LABEL_MAX);
        assert!(stamp.name.as_ref().is_none_or(|name| name.login().is_some()));
        assert_eq!(Stamp::decode(&stamp.encode()), Some(stamp));
    }
    if let Some(holding) = Holding::decode(bytes) {
        assert!(holding.encode().len() <= decury::base::limits::APP_DATAGRAM_MAX);
        assert_eq!(Holding::decode(&holding.encode()), Some(holding));
    }
    if let Some(host) = HostTag::from_card(bytes) {
        assert_eq!(HostTag::from_card(&host.add_to_card(&[0; 8])), Some(host));
        if let Some(page) = visit::Page::from_card(bytes) {
            assert_eq!(visit::Page::from_card(&page.add_to_card(&host.add_to_card(&[0; 8]))), Some(page));
        }
    }
    if let Ok(facts) = StoredFacts::decode(bytes) {
        assert_eq!(StoredFacts::decode(&facts.encode()), Ok(facts));
    }
    if let Some(note) = Note::decode(bytes) {
        assert_eq!(Note::decode(&note.encode()).as_ref(), Some(&note));
        match &note {
            Note::KeyChange(statement) => assert!(!statement.is_genuine() || statement.old != statement.new),
            Note::Farewell(_, words, _) => _ = StoredMessage::decode_all(words),
            Note::Presence(_, presence) => _ = presence.is_genuine(),
            Note::Handover(handover) => {
                handover.charter.iter().for_each(|theirs| _ = theirs.blank().merge(theirs))
            }
            _ => {}
        }
        if let Note::Facts(_, facts) = note
            && let Some(theirs) = facts.charter
        {
            let mut charter = theirs.blank();
            charter.merge(&theirs);
            assert!(charter.key().is_none_or(|key| charter.fits(key)));
        }
    }
}

/// Decodes what stores, carriers and one user's computers tell each other.
pub(super) fn sync(bytes: &[u8]) {
    survives(bytes, SyncNote::decode, SyncNote::encode);
    survives(bytes, Answer::decode, Answer::encode);
    survives(bytes, CarrierNote::decode, CarrierNote::encode);
    survives(bytes, ParcelContent::decode, ParcelContent::encode);
    survives(bytes, DeviceNote::decode, DeviceNote::encode);
    if let Ok(Payload::Message(id, text)) = Payload::decode(Bytes::copy_from_slice(bytes)) {
        assert!(!text.is_empty() && bytes.ends_with(&[&id.to_bytes()[..], &text].concat()));
    }
}

fn survives<T: PartialEq + Debug>(bytes: &[u8], decode: fn(&[u8]) -> Option<T>, encode: fn(&T) -> Bytes) {
    if let Some(value) = decode(bytes) {
        assert_eq!(decode(&encode(&value)), Some(value));
    }
}
