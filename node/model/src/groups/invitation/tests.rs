use decury::base::limits::NAME_MAX;
use decury::base::rng::Rng;
use decury_test_support::seeded;
use proptest::prelude::*;

use super::*;

const INVITER: Incarnation = Incarnation(u64::MAX);

fn addresses(texts: &[&str]) -> Vec<SocketAddr> {
    texts.iter().map(|text| text.parse().unwrap()).collect()
}

fn to_lobby(own: &[&str], tracker: Option<&str>) -> Invitation {
    let tracker = tracker.map(|tracker| tracker.parse().unwrap());
    Invitation::new(INVITER, ("lobby".parse().unwrap(), Order::Total, None), &addresses(own), tracker)
}

#[test]
fn an_invitation_survives_other_case_and_broken_lines() {
    let invitation = to_lobby(&["192.0.2.7:40715", "[2001:db8::7]:40715"], Some("192.0.2.1:7400"));
    let text = invitation.to_string();
    assert!(text.starts_with("decury:"));
    for text in [
        text.clone(),
        text.to_lowercase(),
        text.to_uppercase(),
        format!("{}\n {}\n", &text[..30], &text[30..]),
    ] {
        assert_eq!(text.parse(), Ok(invitation.clone()), "{text}");
    }
}

#[test]
fn the_longest_name_leaves_room_for_at_least_one_address() {
    let own =
        ["[2001:db8:ffff:ffff:ffff:ffff:ffff:ffff]:65535", "[2001:db8:1::1]:65535", "[2001:db8:2::1]:65535"];
    let tracker = Some("[2001:db8:ffff:ffff:ffff:ffff:ffff:fffe]:65535".parse().unwrap());
    let group = "x".repeat(NAME_MAX).parse().unwrap();
    let longest = Invitation::new(INVITER, (group, Order::Safe, None), &addresses(&own), tracker);
    let text = longest.to_string();
    assert!(text.len() <= INVITATION_MAX, "{} characters", text.len());
    assert_eq!(longest.addresses[..], addresses(&own[..1]));
    assert_eq!(text.parse(), Ok(longest.with_tracker_key(Some(TrackerKey([7; 32])))), "no room for it");
    assert_eq!(to_lobby(&own, None).addresses.len(), 3);
    let (group, key) = ("x".repeat(SECRET_NAME_MAX).parse().unwrap(), GroupKey::from_bytes([255; 32]));
    let secret = Invitation::new(INVITER, (group, Order::Safe, Some(key)), &addresses(&own), tracker);
    assert!(secret.to_string().len() <= INVITATION_MAX);
    assert_eq!((secret.tracker, secret.addresses.len()), (None, 1), "the address counts more");
    assert_eq!(secret.to_string().parse(), Ok(secret));
}

#[test]
fn addresses_that_others_can_reach_come_first_and_loopback_only_alone() {
    for (own, chosen) in [
        (&["127.0.0.1:5"][..], &["127.0.0.1:5"][..]),
        (&["127.0.0.1:5", "10.0.0.1:5"], &["10.0.0.1:5"]),
        (
            &["192.168.0.7:5", "[fd00::1]:5", "172.17.0.1:5", "[2001:db8::7]:5", "203.0.113.9:5"],
            &["[2001:db8::7]:5", "192.168.0.7:5", "203.0.113.9:5"],
        ),
        (&["100.64.0.1:5", "[fe80::1%3]:5", "198.51.100.7:5"], &["198.51.100.7:5", "100.64.0.1:5"]),
    ] {
        assert_eq!(to_lobby(own, None).addresses[..], addresses(chosen), "{own:?}");
    }
    assert_eq!(to_lobby(&[], Some("127.0.0.1:7400")).tracker, None);
    assert_eq!(to_lobby(&[], Some("10.0.0.1:7400")).tracker, Some("10.0.0.1:7400".parse().unwrap()));
}

#[test]
fn every_wrong_missing_or_swapped_character_is_noticed() {
    let text = to_lobby(&["192.0.2.7:40715"], None).to_string();
    for at in PREFIX.len()..text.len() {
        let other = if &text[at..=at] == "A" { "B" } else { "A" };
        let mut swapped = text.clone().into_bytes();
        swapped.swap(at - 1, at);
        let swapped = String::from_utf8(swapped).unwrap();
        let wrong = [format!("{}{other}{}", &text[..at], &text[at + 1..]), text[..at].to_owned()];
        for wrong in wrong.into_iter().chain((at > PREFIX.len() && swapped != text).then_some(swapped)) {
            assert_eq!(wrong.parse::<Invitation>(), Err(BadInvitation::Damaged), "{wrong}");
        }
    }
    assert_eq!("lobby".parse::<Invitation>(), Err(BadInvitation::Other));
}

/// Returns the text with these bytes and a valid checksum.
fn sealed(mut bytes: Vec<u8>) -> String {
    bytes.extend(checksum(&bytes));
    format!("{PREFIX}{}", BASE32_NOPAD.encode(&bytes))
}

#[test]
fn other_versions_and_useless_addresses_are_refused() {
    assert_eq!(sealed(vec![VERSION + 1, 7, 7]).parse::<Invitation>(), Err(BadInvitation::Version));
    for useless in ["224.0.0.1:9", "0.0.0.0:9", "10.0.0.1:0", "[ff02::1]:9"] {
        let invitation =
            Invitation { addresses: addresses(&[useless]).into_iter().collect(), ..to_lobby(&[], None) };
        assert_eq!(invitation.to_string().parse::<Invitation>(), Err(BadInvitation::Damaged), "{useless}");
    }
}

#[test]
fn random_bytes_never_panic() {
    let mut rng = Rng::from_seed(1);
    let fields = postcard::to_stdvec(&to_lobby(&["192.0.2.7:40715"], Some("192.0.2.1:7400"))).unwrap();
    let valid = [[&[WITHOUT_TOKEN], &fields[..]].concat(), [&[VERSION], &fields[..], &[7; 16]].concat()];
    for round in 0..decury_test_support::rounds(20_000) as usize {
        let length = rng.bits() as usize % 120;
        let noise: Vec<u8> = (0..length).map(|_| rng.bits() as u8).collect();
        let mut changed = valid[round % 2].clone();
        let at = rng.bits() as usize % changed.len();
        changed[at] = rng.bits() as u8;
        for text in [String::from_utf8_lossy(&noise).into_owned(), sealed(noise), sealed(changed)] {
            if let Ok(invitation) = text.parse::<Invitation>() {
                assert!(invitation.to_string().parse::<Invitation>().is_ok());
            }
            _ = format!("{PREFIX}{text}").parse::<Invitation>();
        }
    }
}

#[test]
fn an_invitation_is_found_as_mail_and_chat_deliver_it() {
    let invitation = to_lobby(&["192.0.2.7:40715", "[2001:db8::7]:40715"], Some("192.0.2.1:7400"));
    let text = invitation.to_string();
    let (head, tail) = text.split_at(72);
    for delivered in [
        format!("\"{text}\""),
        format!("\u{201c}{text}\u{201d}."),
        format!("\u{feff}<{text}>\r\n"),
        format!("node '{text}'"),
        format!("!j `{text}`"),
        format!("Hi Bob,\n\njoin with decury:... like this:\n{head}\n{tail}\nAnn"),
        format!("> > {head}\r\n> > {tail} see you"),
        format!("{head}=\r\n{tail}"),
        format!("{head}\u{ad}\u{200b}{tail}"),
        format!("[{text}]({text})"),
        text.replace(':', "%3A"),
        text.replace(':', "://"),
        text[PREFIX.len()..].to_owned(),
    ] {
        assert_eq!(delivered.parse(), Ok(invitation.clone()), "{delivered}");
    }
    let other = to_lobby(&["192.0.2.8:40715"], None);
    assert_eq!(format!("{text} or {other}").parse::<Invitation>(), Err(BadInvitation::Several));
    assert_eq!(format!("'{head}' see you").parse::<Invitation>(), Err(BadInvitation::Damaged));
}

#[test]
fn only_an_invitation_with_a_token_has_the_new_version() {
    let (token, tracker) = (Some(TrackerToken::from_bytes([7; 16])), Some("192.0.2.1:7400"));
    let released =
        [&[2][..], &[255; 9], b"\x01\x05lobby\x02\0", &[1, 0, 192, 0, 2, 1, 0xe8, 0x39], &[0, 0]].concat();
    assert_eq!(to_lobby(&[], tracker).with_tracker_token(None).to_string(), sealed(released.clone()));
    assert_eq!(to_lobby(&[], None).with_tracker_token(token), to_lobby(&[], None));
    let closed = to_lobby(&[], tracker).with_tracker_token(token);
    assert_eq!(closed.to_string(), sealed([&[3], &released[1..], &[7; 16]].concat()));
    assert_eq!(closed.to_string()[PREFIX.len()..].parse(), Ok(closed.clone()));
    assert_eq!(
        Invitation { tracker: None, ..closed }.to_string().parse::<Invitation>(),
        Err(BadInvitation::Damaged)
    );
}

#[test]
fn a_token_displaces_all_addresses_but_one_and_then_goes_with_its_tracker() {
    let own = addresses(&["192.0.2.7:40715", "192.0.2.8:40715", "192.0.2.9:40715"]);
    for (length, count, is_closed) in [(18, 3, true), (34, 1, true), (35, 3, false)] {
        let group = ("x".repeat(length).parse().unwrap(), Order::Safe, Some(GroupKey::from_bytes([1; 32])));
        let invitation = Invitation::new(INVITER, group, &own, "192.0.2.1:40000".parse().ok());
        let count = invitation.addresses.len().min(count);
        let invitation = invitation.with_tracker_token(Some(TrackerToken::from_bytes([7; 16])));
        assert_eq!(
            (invitation.addresses.len(), invitation.tracker.is_some()),
            (count, is_closed),
            "{length}"
        );
        assert_eq!(invitation.to_string().parse(), Ok(invitation));
    }
}

fn invitations() -> impl Strategy<Value = Invitation> {
    let addresses = prop::collection::vec((1..224_u8, any::<[u8; 3]>(), 1..u16::MAX), 0..4);
    let secrets = any::<(Option<[u8; 32]>, Option<[u8; 16]>)>();
    (any::<u64>(), "[a-z0-9._-]{1,40}", secrets, addresses).prop_map(|(node, name, (key, token), own)| {
        let own: Vec<_> =
            own.into_iter().map(|(a, [b, c, d], port)| SocketAddr::from(([a, b, c, d], port))).collect();
        let group = (name.parse().unwrap(), Order::Safe, key.map(GroupKey::from_bytes));
        Invitation::new(Incarnation(node), group, &own, token.and("192.0.2.1:7400".parse().ok()))
            .with_tracker_token(token.map(TrackerToken::from_bytes))
    })
}

proptest! {
    #![proptest_config(seeded(256))]

    #[test]
    fn an_invitation_is_found_in_any_text_and_at_any_width(
        invitation in invitations(),
        (before, after) in ("\\PC{0,30}", "([^a-zA-Z0-9]\\PC{0,30})?"),
        width in 20..100_usize,
        gap in "=?\r?\n(> ){0,3}| |\u{200b}|-\n",
    ) {
        let text = invitation.to_string();
        let rows: Vec<_> = text.as_bytes().chunks(width).map(String::from_utf8_lossy).collect();
        prop_assert_eq!(format!("{before}{}{after}", rows.join(&gap)).parse(), Ok(invitation));
    }

    #[test]
    fn a_changed_character_gives_no_invitation(invitation in invitations(), at: prop::sample::Index, other in "[A-Z0-9]") {
        let (text, mut changed) = (invitation.to_string(), invitation.to_string());
        let at = PREFIX.len() + at.index(text.len() - PREFIX.len());
        changed.replace_range(at..=at, &other);
        prop_assert_eq!(changed.parse::<Invitation>().is_ok(), changed == text);
    }
}
