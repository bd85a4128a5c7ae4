//! Detects duplicates of private messages, so that each is shown only once.

use decury::base::id::{MemberId, MessageId, UserName};
use decury::base::recent::Recent;
use decury_model::records::journal_record::SENDERS_MAX;

/// A user and one of the user's nodes.
type SenderRun = (UserName, MemberId);

/// The last message of a sender.
#[derive(Clone, Copy, Debug)]
struct Last {
    count: u64,
    /// The highest number below it that may have come. Those in between have not.
    before: u64,
    /// The conversation it came in, if that was in this run.
    conversation: Option<MemberId>,
}

/// The last message from each sender. If there are too many senders, the one whose last message is oldest is forgotten.
///
/// A sender's messages come in the order of their numbers, and what is sent again comes before what is new. So a
/// message is a duplicate if its number is not above the last one.
///
/// Within one conversation numbers only rise. A lower one there shows that the last one was forged, and replaces it:
/// otherwise one forged number would make duplicates of all that follows. In a later conversation, a number that the last
/// one has skipped is new too.
#[derive(Clone, Debug)]
pub(crate) struct DuplicateFilter {
    last: Recent<SenderRun, Last>,
}

impl DuplicateFilter {
    /// Creates a filter that knows these messages, the oldest first.
    pub(crate) fn new(last_private: &[(UserName, MessageId)]) -> DuplicateFilter {
        let mut last = Recent::new(SENDERS_MAX);
        for &(from, MessageId { sender, count }) in last_private {
            last.insert((from, sender), Last { count, before: count, conversation: None });
        }
        DuplicateFilter { last }
    }

    pub(crate) fn set_limit(&mut self, senders: usize) {
        self.last.set_limit(senders);
    }

    /// Whether a message has come before.
    pub(crate) fn contains(&self, from: UserName, id: MessageId) -> bool {
        self.last.get(&(from, id.sender)).is_some_and(|last| id.count <= last.count)
    }

    /// Returns the number of a sender's last message, or 0.
    pub(crate) fn last_count(&self, from: UserName, sender: MemberId) -> u64 {
        self.last.get(&(from, sender)).map_or(0, |last| last.count)
    }

    /// Takes in a message that came in this conversation; false if it is a duplicate.
    pub(crate) fn insert(&mut self, from: UserName, id: MessageId, conversation: Option<MemberId>) -> bool {
        let sender = (from, id.sender);
        let last = self.last.get(&sender).copied();
        let is_forged = |last: Last| {
            id.count < last.count && last.conversation.is_some_and(|its| Some(its) == conversation)
        };
        if let Some(last) = last.filter(|&last| id.count <= last.count && !is_forged(last)) {
            // A letter does not count, because a tracker could change the order of letters.
            let is_skipped = conversation.is_some() && last.before < id.count && id.count < last.count;
            if is_skipped {
                self.last.insert(sender, Last { before: id.count, ..last });
            }
            return is_skipped;
        }
        let before = last.map_or(0, |last| last.count.min(id.count));
        self.last.insert(sender, Last { count: id.count, before, conversation });
        true
    }
}

#[cfg(test)]
mod tests {
    use decury::base::id::Incarnation;

    use super::*;

    fn id(run: u64, count: u64) -> MessageId {
        MessageId { sender: MemberId { incarnation: Incarnation(run), join: 0 }, count }
    }

    #[test]
    fn a_message_is_new_once() {
        let mut filter = DuplicateFilter::new(&[]);
        let ann = "ann".parse().unwrap();
        let counts = [1, 1, 3, 2, 3, 4];
        assert_eq!(
            counts.map(|count| filter.insert(ann, id(1, count), None)),
            [true, false, true, false, false, true]
        );
        assert!(filter.insert(ann, id(2, 1), None), "another run");
        assert!(filter.insert("bob".parse().unwrap(), id(1, 1), None), "another user");
    }

    #[test]
    fn a_forged_number_counts_until_the_next_message_of_its_conversation() {
        let mut filter = DuplicateFilter::new(&[]);
        let ann = "ann".parse().unwrap();
        let [one, other] = [1, 2].map(|join| Some(MemberId { join, ..id(1, 0).sender }));
        assert!(filter.insert(ann, id(1, 1), one) && filter.insert(ann, id(1, u64::MAX), one));
        assert!(!filter.insert(ann, id(1, u64::MAX), one), "the same once more");
        assert!(filter.insert(ann, id(1, 2), one) && filter.insert(ann, id(1, 3), one));
        let again = [2, 3, 4].map(|count| filter.insert(ann, id(1, count), other));
        assert_eq!(again, [false, false, true], "what is sent again in a later conversation is a duplicate");
    }

    #[test]
    fn a_skipped_number_is_new_once_unless_it_is_from_before_a_restart() {
        let ann = "ann".parse().unwrap();
        let mut filter = DuplicateFilter::new(&[(ann, id(1, 2))]);
        let [one, other] = [1, 2].map(|join| Some(MemberId { join, ..id(1, 0).sender }));
        assert!(!filter.insert(ann, id(1, 1), one));
        assert!(filter.insert(ann, id(1, 9), one));
        let later = [2, 3, 3, 4, 9].map(|count| filter.insert(ann, id(1, count), other));
        assert_eq!(later, [false, true, false, true, false]);
    }

    #[test]
    fn the_sender_whose_last_message_is_oldest_is_forgotten_whatever_its_name() {
        let mut filter = DuplicateFilter::new(&[]);
        let [ann, zoe] = ["ann", "zoe"].map(|name| name.parse().unwrap());
        assert!(filter.insert(zoe, id(0, 1), None) && filter.insert(zoe, id(1, 1), None));
        for run in 2..SENDERS_MAX as u64 {
            assert!(filter.insert(zoe, id(run, 1), None));
        }
        assert!(filter.insert(zoe, id(0, 2), None), "heard again: not the oldest any more");
        assert!(filter.insert(ann, id(7, 1), None));
        assert!(
            !filter.insert(ann, id(7, 1), None)
                && !filter.insert(zoe, id(0, 2), None)
                && !filter.insert(zoe, id(2, 1), None)
        );
        assert_eq!(filter.last.iter().count(), SENDERS_MAX);
        assert!(filter.insert(zoe, id(1, 1), None), "the oldest is forgotten");
    }
}
