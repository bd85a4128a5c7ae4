use super::*;
use crate::base::id::MessageId;
use crate::base::limits::STORE_MESSAGES;
use crate::base::list::List;
use crate::group::Former;

const SOURCE: Incarnation = Incarnation(1);
const MATE: Incarnation = Incarnation(2);
const NOW: Instant = Instant::ZERO;

fn speaker() -> MemberId {
    MemberId { incarnation: Incarnation(7), join: 0 }
}

fn view() -> ViewId {
    ViewId { number: 5, coordinator: speaker() }
}

fn check() -> HistoryCheck {
    HistoryCheck::new(vec![GroupId(1)], &View { id: view(), members: Vec::new() })
}

fn start(sources: Sources, known: Known, is_complete: bool) -> CatchUp {
    let former = Former { known, is_complete, ..Former::nothing(GroupId(1)) };
    let history = History::new(HistorySettings::new(HISTORY_MAX, STORE_MESSAGES), former.into());
    CatchUp::new(NOW, sources, &history)
}

/// Creates a member that knows the speaker's first message. It asks a source on the other side, and may ask
/// one on its own.
fn asking() -> CatchUp {
    let (others, mates) = (vec![VecDeque::from([SOURCE])], VecDeque::from([MATE]));
    let (known, members) = (Known::new(), BTreeMap::new());
    let newcomers = VecDeque::new();
    let sources =
        Sources { view: view(), is_new: false, others, newcomers, mates, known, members, check: check() };
    let mut catch_up = start(sources, Known::from([(speaker(), 1)]), true);
    catch_up.is_asked = true;
    catch_up
}

fn chunk(part: u32, known: u64, counts: &[u64], more: bool) -> HistoryChunk {
    let said = counts.iter().map(|&count| HistoryMessage {
        id: MessageId { sender: speaker(), count },
        from: "ann".parse().unwrap(),
        clock: List::new(),
        payload: List::new(),
        proof: None,
    });
    let known = [(speaker(), known)].into_iter().collect();
    HistoryChunk { view: view(), part, known: Some(known), said: said.collect(), more }
}

fn answers(catch_up: &mut CatchUp) -> Option<(Vec<u64>, bool)> {
    let answers = catch_up.poll_history()?;
    Some((answers.entries.iter().map(|entry| entry.id.count).collect(), answers.has_gap))
}

#[test]
fn only_requested_and_new_messages_are_accepted() {
    let mut catch_up = asking();
    catch_up.handle_history_chunk(NOW, MATE, chunk(1, 9, &[9], false));
    catch_up.handle_history_chunk(NOW, SOURCE, chunk(7, 9, &[9], false));
    catch_up.handle_history_chunk(
        NOW,
        SOURCE,
        HistoryChunk { view: ViewId { number: 4, ..view() }, ..chunk(1, 9, &[9], false) },
    );
    assert_eq!(answers(&mut catch_up), None);
    catch_up.handle_history_chunk(NOW, SOURCE, chunk(1, 3, &[1, 2, 2, 3, 1], false));
    assert_eq!(answers(&mut catch_up), Some((vec![2, 3], false)));
}

#[test]
fn messages_that_one_source_lacks_are_requested_from_others_or_reported_as_a_gap() {
    for (stored, gap) in [(&[2, 3][..], false), (&[], true)] {
        let mut catch_up = asking();
        catch_up.handle_history_chunk(NOW, SOURCE, chunk(1, 4, &[4], false));
        assert_eq!(answers(&mut catch_up), None, "the next source is asked");
        assert_eq!(*catch_up.digest, Known::from([(speaker(), 1)]), "for all missing messages");
        catch_up.is_asked = true;
        catch_up.handle_history_chunk(NOW, MATE, chunk(2, 4, stored, false));
        assert_eq!(answers(&mut catch_up), Some(([stored, &[4]].concat(), gap)));
    }
}

#[test]
fn a_member_without_messages_of_its_earlier_stay_learns_of_a_gap_if_it_missed_more_than_newcomers_get() {
    for (known, gap) in [(None, false), (Some(1), true), (Some(7), false), (Some(9), false)] {
        let (others, known) = (vec![VecDeque::from([SOURCE])], known.map(|count| (speaker(), count)));
        let (newcomers, mates, members) = Default::default();
        let sources = Sources {
            view: view(),
            is_new: true,
            others,
            newcomers,
            mates,
            known: Known::new(),
            members,
            check: check(),
        };
        let mut catch_up = start(sources, known.into_iter().collect(), false);
        catch_up.is_asked = true;
        catch_up.handle_history_chunk(NOW, SOURCE, chunk(1, 9, &[8, 9], false));
        assert_eq!(answers(&mut catch_up), Some((vec![8, 9], gap)));
    }
}

/// Creates a newcomer that may ask two sources.
fn newcomer() -> CatchUp {
    let (others, known) = (vec![VecDeque::from([SOURCE, MATE])], Known::new());
    let (newcomers, mates, members) = Default::default();
    let sources =
        Sources { view: view(), is_new: true, others, newcomers, mates, known, members, check: check() };
    let mut catch_up = start(sources, Known::new(), false);
    catch_up.is_asked = true;
    catch_up
}

#[test]
fn a_newcomer_gets_the_last_messages_of_one_source_only() {
    let mut catch_up = newcomer();
    catch_up.handle_history_chunk(NOW, SOURCE, chunk(1, 5, &[3, 4], true));
    catch_up.next_source(NOW, false);
    catch_up.is_asked = true;
    catch_up.handle_history_chunk(NOW, MATE, chunk(catch_up.part, 5, &[4, 5], false));
    assert_eq!(answers(&mut catch_up), Some((vec![4, 5], false)));
}

#[test]
fn a_newcomer_asks_no_second_source_if_the_first_has_sent_all_or_enough() {
    for (first, last) in [(1, 5), (101, 100 + HISTORY_MAX as u64)] {
        let (mut catch_up, counts) = (newcomer(), Vec::from_iter(first..=last));
        for part in counts.chunks(HISTORY_MAX / 2) {
            catch_up.is_asked = true;
            let more = part.last() != Some(&last);
            catch_up.handle_history_chunk(NOW, SOURCE, chunk(catch_up.part, last, part, more));
        }
        assert_eq!(answers(&mut catch_up), Some((counts, false)));
    }
}

#[test]
fn a_newcomer_whose_source_has_deleted_messages_takes_the_fullest_finished_answer() {
    let cases: [(&[u64], bool, &[u64]); 3] =
        [(&[2, 3, 4, 5], true, &[2, 3, 4, 5]), (&[5], true, &[4, 5]), (&[1, 2, 3], false, &[4, 5])];
    for (second, is_finished, expected) in cases {
        let mut catch_up = newcomer();
        catch_up.handle_history_chunk(NOW, SOURCE, chunk(1, 5, &[4, 5], false));
        assert_eq!(answers(&mut catch_up), None, "the next source is asked");
        catch_up.is_asked = true;
        catch_up.handle_history_chunk(NOW, MATE, chunk(catch_up.part, 5, second, !is_finished));
        if !is_finished {
            catch_up.give_up_source(NOW);
        }
        assert_eq!(answers(&mut catch_up), Some((expected.to_vec(), false)));
    }
}

#[test]
fn a_newcomer_takes_the_known_senders_from_its_first_source_only() {
    let mut catch_up = newcomer();
    catch_up.handle_history_chunk(NOW, SOURCE, chunk(1, 5, &[5], false));
    catch_up.is_asked = true;
    let mut second = chunk(catch_up.part, 5, &[4, 5], false);
    let ancient = MemberId { incarnation: Incarnation(9), join: 0 };
    second.known = Some([(ancient, 1), (speaker(), 5)].into_iter().collect());
    catch_up.handle_history_chunk(NOW, MATE, second);
    assert_eq!(*catch_up.poll_history().unwrap().claimed, Known::from([(speaker(), 5)]));
}

#[test]
fn messages_of_a_source_that_disappeared_do_not_count() {
    let mut catch_up = newcomer();
    let (half, all) = (HISTORY_MAX as u64 / 2, HISTORY_MAX as u64);
    let counts: Vec<u64> = (1..=all).collect();
    catch_up.handle_history_chunk(NOW, SOURCE, chunk(1, all, &counts[..half as usize], true));
    catch_up.next_source(NOW, false);
    for part in counts.chunks(half as usize) {
        catch_up.is_asked = true;
        let is_last = part.last() == Some(&all);
        catch_up.handle_history_chunk(NOW, MATE, chunk(catch_up.part, all, part, !is_last));
    }
    assert_eq!(answers(&mut catch_up), Some((counts, false)));
}

#[test]
fn a_member_that_returns_asks_for_all_it_has_missed_until_one_source_has_it() {
    let (others, known) = (vec![VecDeque::from([SOURCE, MATE])], Known::new());
    let (newcomers, mates, members) = Default::default();
    let sources =
        Sources { view: view(), is_new: true, others, newcomers, mates, known, members, check: check() };
    let mut catch_up = start(sources, Known::from([(speaker(), 2)]), true);
    assert_eq!(*catch_up.digest, Known::from([(speaker(), 2)]), "what it knows is not sent again");
    catch_up.is_asked = true;
    catch_up.handle_history_chunk(NOW, SOURCE, chunk(1, 9, &[7, 8, 9], false));
    assert_eq!(answers(&mut catch_up), None, "the first source came later, and lacks older messages");
    catch_up.is_asked = true;
    catch_up.handle_history_chunk(NOW, MATE, chunk(2, 9, &[3, 4, 5, 6, 7, 8, 9], false));
    assert_eq!(answers(&mut catch_up), Some(((3..=9).collect(), false)));
}

#[test]
fn an_unfinished_answer_counts_only_up_to_the_first_missing_message() {
    let mut catch_up = asking();
    catch_up.handle_history_chunk(NOW, SOURCE, chunk(1, 9, &[2, 5, 6], true));
    let mesh = Mesh::new(MATE, GONE_AFTER, 0);
    assert!(catch_up.advance(NOW, &mesh, &View { id: view(), members: Vec::new() }).is_none());
    assert_eq!(catch_up.answers.len(), 1, "the dropped ones leave room for other sources");
    assert_eq!(answers(&mut catch_up), Some((vec![2], true)));
}

#[test]
fn a_source_that_announces_more_but_sends_nothing_new_is_dropped() {
    let mut catch_up = asking();
    catch_up.handle_history_chunk(NOW, SOURCE, chunk(1, 9, &[2], true));
    assert_eq!(answers(&mut catch_up), None);
    catch_up.is_asked = true;
    catch_up.handle_history_chunk(NOW, SOURCE, chunk(2, 9, &[2], true));
    assert_eq!(answers(&mut catch_up), Some((vec![2], true)));
}

const THIRD: Incarnation = Incarnation(3);

fn message(sender: u64, count: u64) -> MessageId {
    MessageId { sender: MemberId { incarnation: Incarnation(sender), join: 0 }, count }
}

fn known(last: &[MessageId]) -> Known {
    last.iter().map(|id| (id.sender, id.count)).collect()
}

/// Creates a member that returns, or merges with one side. It has three sources, which know `wanted` between them.
fn with_three_sources(is_new: bool, wanted: &[MessageId]) -> CatchUp {
    let (others, known) = (vec![VecDeque::from([SOURCE, MATE, THIRD])], known(wanted));
    let (newcomers, mates, members) = Default::default();
    let sources = Sources { view: view(), is_new, others, newcomers, mates, known, members, check: check() };
    start(sources, Known::new(), true)
}

/// Answers as a source that knows `last`, and sends what was asked for of the messages in its `store`.
fn serve(catch_up: &mut CatchUp, source: Incarnation, last: &[MessageId], store: &[MessageId], more: bool) {
    let is_asked_for = |id: &MessageId| catch_up.digest.get(&id.sender).is_none_or(|&has| has < id.count);
    let news: Vec<MessageId> = store.iter().copied().filter(is_asked_for).collect();
    let mut parts = news.chunks(50).peekable();
    loop {
        let said = parts.next().unwrap_or_default().iter();
        let said = said.map(|&id| StoredMessage::direct(id, "ann".parse().unwrap(), "x".into()).to_wire());
        let (said, known) = (said.collect(), Some(known(last).into_iter().collect()));
        let (part, is_last) = (catch_up.part, parts.peek().is_none());
        catch_up.is_asked = true;
        let chunk = HistoryChunk { view: view(), part, known, said, more: more || !is_last };
        catch_up.handle_history_chunk(NOW, source, chunk);
        if is_last {
            return;
        }
    }
}

fn recovered(catch_up: &mut CatchUp) -> (Vec<MessageId>, bool) {
    let history = catch_up.poll_history().unwrap();
    (history.entries.iter().map(|entry| entry.id).collect(), history.has_gap)
}

#[test]
fn a_question_comes_before_its_answer_although_the_first_source_has_only_the_answer() {
    for is_new in [false, true] {
        let both @ [_, answer] = [message(8, 1), message(9, 1)];
        let mut catch_up = with_three_sources(is_new, &both);
        serve(&mut catch_up, SOURCE, &both, &[answer], false);
        serve(&mut catch_up, MATE, &both, &both, false);
        assert_eq!(recovered(&mut catch_up), (both.to_vec(), false));
    }
}

#[test]
fn older_messages_come_first_although_their_source_disappears() {
    let all @ [question, answer, thanks] = [message(8, 1), message(9, 1), message(9, 2)];
    let mut catch_up = with_three_sources(true, &all);
    serve(&mut catch_up, SOURCE, &all, &[answer, thanks], false);
    serve(&mut catch_up, MATE, &all, &[question], true);
    catch_up.give_up_source(NOW);
    assert_eq!(recovered(&mut catch_up), (all.to_vec(), false));
}

#[test]
fn a_member_that_returns_asks_for_messages_that_its_first_source_does_not_know() {
    let both @ [first, _] = [message(8, 1), message(9, 1)];
    let mut catch_up = with_three_sources(true, &both);
    serve(&mut catch_up, SOURCE, &[first], &[first], false);
    serve(&mut catch_up, MATE, &both, &both, false);
    assert_eq!(recovered(&mut catch_up), (both.to_vec(), false));
}

#[test]
fn sources_that_repeat_each_other_leave_room_for_one_with_older_messages() {
    // The first source fills half of the room, or nearly all of it.
    for (is_new, stored) in [(true, STORE_MESSAGES), (false, 2 * STORE_MESSAGES - 1)] {
        let newer: Vec<MessageId> = (1..=stored as u64).map(|count| message(9, count)).collect();
        let last @ [older, _] = [message(8, 1), newer[stored - 1]];
        let mut catch_up = with_three_sources(is_new, &last);
        serve(&mut catch_up, SOURCE, &last, &newer, false);
        serve(&mut catch_up, MATE, &last, &newer, false);
        serve(&mut catch_up, THIRD, &last, &[&newer[..1], &[older]].concat(), false);
        let (entries, has_gap) = recovered(&mut catch_up);
        assert!(entries.contains(&older) && !has_gap);
    }
}
