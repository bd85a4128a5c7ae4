//! The clients' requests about mailboxes, and their checks.
//!
//! No acknowledged letter is lost, no mailbox shows a letter twice, and a request is applied once. A removed letter comes
//! back only if its sender has lost an answer; the receiver's node then recognises it.

use decury::base::id::{MemberId, MessageId};

use super::*;
use crate::limits::MAIL_PAGE_MAX;
use crate::protocol::mail::{LetterPart, MailContent, MailItem};

/// The clients' knowledge about a letter.
#[derive(Clone, Debug, Default)]
pub(super) struct LetterFate {
    to: u64,
    /// Whether the sender has lost the answer to a request.
    is_repeated: bool,
    is_acknowledged: bool,
    /// Whether the receiver has read it, or has asked to delete the account.
    may_be_gone: bool,
    /// Whether a tracker has acknowledged its removal.
    is_removed: bool,
}

/// A request that a client repeats until it has an answer.
#[derive(Clone, Debug)]
pub(super) enum MailRequest {
    Post(usize),
    Take(Vec<MailItem>),
}

/// Returns the places of these letters among all.
fn places(mail: &[MailItem]) -> impl Iterator<Item = usize> {
    mail.iter().filter_map(|item| match &item.content {
        MailContent::Letter { part, .. } => Some(part.id.count as usize),
        MailContent::Receipt { .. } => None,
    })
}

impl ClusterWorld {
    pub(super) fn post(&mut self, from: u64, to: u64) {
        self.users.get_mut(&from).unwrap().unanswered = Some(MailRequest::Post(self.letters.len()));
        self.letters.push(LetterFate { to, ..LetterFate::default() });
        self.send_mail_request(from);
    }

    /// Reads a mailbox. The user's next step takes these items, so new ones can come in between.
    pub(super) fn take_mail(&mut self, user: u64) {
        let Some(mut mail) = self.read_mail(user) else { return };
        mail.truncate(MAIL_PAGE_MAX);
        self.users.get_mut(&user).unwrap().unanswered = Some(MailRequest::Take(mail));
    }

    pub(super) fn delete_account(&mut self, user: u64) {
        let answer = self.ask_as(user, TrackerRequest::DeleteAccount);
        if matches!(answer, Some(Err(_))) {
            return;
        }
        self.users.get_mut(&user).unwrap().at = None;
        for letter in self.letters.iter_mut().filter(|letter| letter.to == user) {
            letter.may_be_gone = true;
            letter.is_removed |= answer.is_some();
        }
    }

    /// Sends a user's unanswered request. If the connection ends before the answer, the user may move on at once.
    pub(super) fn send_mail_request(&mut self, user: u64) {
        let User { at: Some((at, stream)), unanswered: Some(request), .. } = self.users[&user].clone() else {
            return;
        };
        let body = self.body(user, &request);
        let answer = if self.rng.chance(1, 3) {
            self.trackers[at].handle_bytes(self.now, StreamId(stream), &asked(7, body));
            None
        } else {
            self.ask(at, stream, body)
        };
        match (request, &answer) {
            (MailRequest::Post(place), None) => self.letters[place].is_repeated = true,
            (MailRequest::Post(place), Some(Ok(_))) => self.letters[place].is_acknowledged = true,
            (MailRequest::Take(mail), Some(Ok(_))) => {
                places(&mail).for_each(|place| self.letters[place].is_removed = true);
            }
            _ => {}
        }
        if answer.is_some() {
            self.users.get_mut(&user).unwrap().unanswered = None;
            return;
        }
        self.users.get_mut(&user).unwrap().at = None;
        if self.rng.chance(1, 2) {
            self.now += Duration::from_millis(1);
            self.sign_in(user, (at + 1) % TRACKERS);
            self.send_mail_request(user);
        }
    }

    fn body(&self, user: u64, request: &MailRequest) -> TrackerRequest {
        match request {
            MailRequest::Post(place) => {
                let sender = MemberId { incarnation: Incarnation(user), join: 0 };
                let id = MessageId { sender, count: *place as u64 };
                let part =
                    LetterPart { id, part: 0, parts: 1, sealed: place.to_le_bytes().into_iter().collect() };
                TrackerRequest::Post { to: name(self.letters[*place].to).parse().unwrap(), part }
            }
            MailRequest::Take(mail) => {
                TrackerRequest::TakeMail { numbers: mail.iter().map(|item| item.number).collect() }
            }
        }
    }

    /// Reads and checks a user's mailbox. Returns `None` if that fails.
    pub(super) fn read_mail(&mut self, user: u64) -> Option<Vec<MailItem>> {
        let (mut mail, mut has_more) = (Vec::<MailItem>::new(), true);
        while has_more {
            let after = mail.last().map_or(0, |item| item.number);
            let answer = self.ask_as(user, TrackerRequest::Mail { after })?.ok()?;
            let TrackerAnswer::Mail { items, more } = answer else { panic!("{answer:?}") };
            mail.extend(items);
            has_more = more;
        }
        let mut shown = BTreeSet::new();
        for place in places(&mail) {
            let letter = &mut self.letters[place];
            assert_eq!(letter.to, user);
            assert!(shown.insert(place), "letter {place} is there twice");
            assert!(!letter.is_removed || letter.is_repeated, "letter {place} is back");
            letter.may_be_gone = true;
        }
        Some(mail)
    }

    /// Checks all letters, once every user has read the mailbox.
    pub(super) fn check_letters(&self) {
        let written = &self.cluster.borrow().sealed;
        for (place, letter) in self.letters.iter().enumerate() {
            assert!(!letter.is_acknowledged || letter.may_be_gone, "letter {place} is lost");
            let times = written.iter().filter(|sealed| **sealed == place.to_le_bytes()).count();
            assert!(times <= 1 || letter.is_repeated, "letter {place} was written {times} times");
        }
    }
}

#[test]
fn a_client_is_reminded_of_its_mail_when_the_store_is_back() {
    let mut world = ClusterWorld::new(0);
    (1..=2).for_each(|user| world.sign_in(user, 0));
    world.post(1, 2);
    world.work(true);
    let tracker = &mut world.trackers[0];
    world
        .cluster
        .borrow_mut()
        .events
        .insert(tracker.store().me, [false, true].map(StoreEvent::Reached).into());
    let stream = StreamId(world.users[&2].at.unwrap().1);
    let bytes = stream::encode(&TrackerFrame::Notice(TrackerNotice::MailWaiting { messages: 0 }));
    assert_eq!(tracker.poll_stream(world.now), Some(StreamAction::Write { stream, bytes }));
    assert_eq!(tracker.poll_stream(world.now), None);
}

#[test]
fn letters_that_two_trackers_give_the_same_number_both_arrive() {
    let mut world = ClusterWorld::new(0);
    (1..=3).for_each(|user| world.sign_in(user, user as usize % TRACKERS));
    world.work(true);
    for (place, user) in [(0, 1), (1, 2)] {
        world.letters.push(LetterFate { to: 3, ..LetterFate::default() });
        let request = asked(7, world.body(user, &MailRequest::Post(place)));
        let (at, stream) = world.users[&user].at.unwrap();
        world.trackers[at].handle_bytes(world.now, StreamId(stream), &request);
    }
    world.work(true);
    assert_eq!(world.read_mail(3).unwrap().len(), 2);
}
