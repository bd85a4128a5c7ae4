//! Tests of the facts about people, without a session.

use decury::base::rng::Rng;
use decury::identity::{KeyChange, UserSecret};
use decury_model::{Notice, Person};

use super::*;

const NOW: u64 = 1_000_000;

fn secret(number: u8) -> UserSecret {
    UserSecret::from_bytes(&[number; 32])
}

fn key(number: u8) -> UserKey {
    secret(number).key()
}

fn bob() -> UserName {
    "bob".parse().unwrap()
}

fn ann_with(facts: impl IntoIterator<Item = PersonFact>) -> People {
    People::new("ann".parse().unwrap(), key(0), facts)
}

/// Returns Ann's state after she has met a Bob with key 1.
fn ann() -> People {
    ann_with([PersonFact::Known(KnownUser::new(bob(), key(1)))])
}

fn statement(old: u8, new: u8, at: u64) -> KeyChange {
    KeyChange::signed(bob(), &secret(old), &secret(new), at)
}

fn take(people: &mut People, statement: KeyChange) -> Result<(), BadStatement> {
    people.take_statement(statement, None, NOW)
}

fn trust(people: &mut People, number: u8) {
    people.answer(people.name_of(bob(), key(number)), Reply::Trust(None), None, NOW).unwrap();
}

/// Returns the notices that screens show.
fn notices(people: &mut People) -> Vec<Notice> {
    let notice = |output| match output {
        Output::Event(SessionEvent::Notice { notice, .. }) => Some(notice),
        _ => None,
    };
    let is_shown = |notice: &Notice| notice.lifetime() != decury_model::Lifetime::Unseen;
    std::iter::from_fn(|| people.poll_output()).filter_map(notice).filter(is_shown).collect()
}

/// Returns all that the rest of a session can learn about these keys.
fn state(people: &People, keys: &[UserKey]) -> Vec<String> {
    let of_key = |&key: &UserKey| {
        let (user, keys) = (people.name_of(bob(), key), &people.keys);
        let standing = (
            keys.cutoff(key),
            keys.is_accepted(key),
            people.is_claim(bob(), key),
            people.is_distinct(bob(), key),
        );
        format!(
            "{user} {:?} {} {standing:?} {:?}",
            people.key(user),
            people.is_verified(user),
            people.get(key)
        )
    };
    keys.iter().map(of_key).collect()
}

/// Draws any facts about six keys under one name, also contradictory ones, as several computers of a user could have them.
fn draw_facts(rng: &mut Rng, keys: &[UserKey], signed: KeyChange) -> Vec<PersonFact> {
    let mut facts = Vec::new();
    for (place, &key) in keys.iter().enumerate() {
        let user = if place == 0 { bob() } else { bob().marked(key.mark()) };
        for _ in 0..=rng.below(2) {
            let (is_verified, is_distinct) = (rng.chance(1, 4), rng.chance(1, 6));
            facts.push(PersonFact::Known(KnownUser {
                user,
                key,
                is_verified,
                is_distinct,
                verified_under: None,
            }));
            let display_name = format!("Bob {}", rng.below(3)).parse().ok();
            let said = Person {
                display_name,
                named_at: rng.below(3),
                is_unattended: rng.chance(1, 2),
                ..Person::new(bob(), key)
            };
            facts.push(PersonFact::Profile(Person {
                has_card: rng.chance(1, 2),
                typed_at: rng.below(9),
                ..said
            }));
        }
    }
    for _ in 0..rng.below(8) {
        let [old, new] = [0; 2].map(|_| keys[rng.below(keys.len() as u64) as usize]);
        let statement = Some(signed).filter(|_| rng.chance(1, 2));
        facts.extend((old != new).then_some(PersonFact::from(Retirement {
            name: bob().into(),
            old,
            new,
            cutoff: rng.below(5),
            statement,
            is_handled: true,
        })));
    }
    facts
}

#[test]
fn the_same_facts_in_any_order_give_the_same_state() {
    let (keys, signed) = ([1, 2, 3, 4, 5, 6].map(key), statement(1, 2, 0));
    let nobody = ann_with([]);
    for seed in 0..200 {
        let mut rng = Rng::from_seed(seed);
        let mut facts = draw_facts(&mut rng, &keys, signed);
        let mut learn_all = || {
            facts.sort_by_cached_key(|_| rng.bits());
            let mut people = nobody.clone();
            facts.iter().for_each(|fact| people.learn(fact.clone()));
            people
        };
        let [first, second, third] = [learn_all(), learn_all(), learn_all()];
        assert_eq!(state(&first, &keys), state(&second, &keys), "seed {seed}");
        assert_eq!(state(&first, &keys), state(&third, &keys), "seed {seed}");
        let mut restarted = nobody.clone();
        first.facts().into_iter().for_each(|fact| restarted.learn(fact));
        assert_eq!(state(&first, &keys), state(&restarted, &keys), "seed {seed}");
    }
}

#[test]
fn computers_that_have_met_two_namesakes_in_turn_keep_their_handles_and_ask_once() {
    let (mut desktop, mut laptop) = (ann(), ann_with([]));
    desktop.meet(bob(), key(2));
    laptop.meet(bob(), key(2));
    laptop.meet(bob(), key(1));
    laptop.ask_about_strangers(|_| true);
    assert_eq!(notices(&mut laptop).len(), 1);
    desktop.answer(desktop.name_of(bob(), key(2)), Reply::Other(None), None, NOW).unwrap();
    for fact in desktop.facts() {
        laptop.adopt(postcard::from_bytes(&postcard::to_stdvec(&fact).unwrap()).unwrap());
    }
    assert_eq!([&desktop, &laptop].map(|it| it.key(bob())), [Some(key(1)), Some(key(2))]);
    assert_eq!(Vec::from_iter(notices(&mut laptop).iter().map(Notice::kind)), ["other_person"]);
}

#[test]
fn forged_repeated_foreign_and_surplus_statements_change_nothing() {
    let mut people = ann();
    let mut forged = statement(100, 101, NOW);
    forged.old = key(1);
    assert_eq!(take(&mut people, forged), Err(BadStatement::Forged));
    assert_eq!(take(&mut people, statement(100, 101, NOW)), Err(BadStatement::Stranger));
    let under_other_name = KeyChange::signed("cid".parse().unwrap(), &secret(1), &secret(101), NOW);
    assert_eq!(take(&mut people, under_other_name), Err(BadStatement::Stranger));
    assert_eq!(people.facts(), ann().facts());
    let results = [101, 101, 102, 103].map(|new| take(&mut people, statement(1, new, NOW)));
    assert_eq!(results, [Ok(()), Err(BadStatement::Repeated), Ok(()), Err(BadStatement::TooMany)]);
    assert_eq!(
        (102..200).take_while(|&old| take(&mut people, statement(old, old + 1, NOW)).is_ok()).count(),
        14
    );
}

#[test]
fn a_thiefs_statements_neither_crowd_out_the_owner_nor_move_the_cutoff() {
    let mut people = ann();
    for thiefs in [statement(1, 8, 0), statement(1, 9, NOW)] {
        take(&mut people, thiefs).unwrap();
    }
    people.sight(bob(), key(2));
    assert_eq!(take(&mut people, statement(1, 2, 500)), Err(BadStatement::TooMany));
    people.ask_about_strangers(|_| false);
    assert!(notices(&mut people).iter().any(|notice| notice.kind() == "key_changed"));
    trust(&mut people, 2);
    assert_eq!(people.cutoff(key(1)), Some(500));
    assert_eq!(people.key(bob()), Some(key(2)));
    assert!(
        [8, 9]
            .into_iter()
            .all(|number| people.is_unaccepted(bob(), key(number)) && !people.is_claim(bob(), key(number)))
    );

    for thiefs_time in [0, NOW] {
        let mut people = ann();
        take(&mut people, statement(1, 2, 500)).unwrap();
        take(&mut people, statement(1, 9, thiefs_time)).unwrap();
        assert!(people.keys.cutoff(key(1)) <= Some(500));
        trust(&mut people, 2);
        assert_eq!(people.keys.cutoff(key(1)), Some(500));
    }
}

#[test]
fn a_thiefs_own_keys_before_or_around_the_stolen_one_get_no_later_cutoff() {
    let mut people = ann();
    take(&mut people, statement(1, 2, 500)).unwrap();
    trust(&mut people, 2);
    for thiefs in [statement(8, 1, NOW), statement(1, 9, 0), statement(9, 1, NOW)] {
        take(&mut people, thiefs).unwrap();
    }
    assert_eq!(people.keys.cutoff(key(1)), Some(500));
    assert!([8, 9].into_iter().all(|number| people.keys.cutoff(key(number)) <= Some(500)));
}

#[test]
fn a_stolen_key_that_names_an_accepted_one_makes_that_no_heir() {
    let mut people = ann();
    take(&mut people, statement(1, 2, NOW)).unwrap();
    trust(&mut people, 2);
    take(&mut people, statement(7, 2, NOW)).unwrap();
    assert_eq!([1, 7].map(|old| people.keys.has_replaced(key(2), key(old))), [true, false]);
}

#[test]
fn a_code_names_the_whole_key_although_a_thief_has_the_owners_mark() {
    let mut thiefs = key(2);
    thiefs.0[31] ^= 1;
    let claim = |new| Retirement { new, ..Retirement::of(statement(1, 2, NOW)) };
    let mut people = ann();
    people.retire(claim(thiefs));
    people.retire(claim(key(2)));
    let [conflict] = &notices(&mut people)[..] else { panic!() };
    let (choices, code) = (conflict.choices(people.names()), key(0).safety_code(&key(2)));
    let owners = people.name_of(bob(), key(2));
    assert_ne!(owners, people.name_of(bob(), thiefs));
    assert!(choices.iter().any(|choice| choice.command == format!("!trust {owners} {code}")), "{choices:?}");
    assert!(people.answer(bob().marked(key(2).mark()), Reply::Trust(Some(&code)), None, NOW).is_err());
    people.answer(bob(), Reply::Trust(Some(&code)), None, NOW).unwrap();
    assert_eq!(people.key(bob()), Some(key(2)));
}

#[test]
fn the_new_key_of_a_second_bob_continues_his_conversation_however_often_it_is_accepted() {
    let mut people = ann();
    people.meet(bob(), key(2));
    let second = people.name_of(bob(), key(2));
    people.answer(second, Reply::Other(None), None, NOW).unwrap();
    take(&mut people, statement(2, 3, NOW)).unwrap();
    for _ in 0..2 {
        people.answer(second, Reply::Trust(None), None, NOW).unwrap();
        assert_eq!([bob(), second].map(|user| people.key(user)), [Some(key(1)), Some(key(3))]);
    }
}

#[test]
fn another_computer_cannot_retire_this_ones_key_or_forge_a_statement() {
    let mut people = ann();
    let decision = Retirement {
        name: people.name.into(),
        old: key(0),
        new: key(9),
        cutoff: 0,
        statement: None,
        is_handled: true,
    };
    for retirement in [
        decision,
        Retirement { name: bob().into(), ..decision },
        Retirement { old: key(0), ..Retirement::of(statement(1, 2, 0)) },
    ] {
        people.adopt(PersonFact::from(retirement));
    }
    assert!(people.retired().is_empty());
}

#[test]
fn a_flood_of_namesakes_fills_no_table() {
    let mut people = ann();
    for number in 0..KNOWN_USERS_MAX as u32 + 100 {
        let mut key = UserKey([7; 32]);
        key.0[..4].copy_from_slice(&number.to_be_bytes());
        if number < 100 { people.meet(bob(), key) } else { people.sight(bob(), key) }
    }
    assert_eq!(people.known.len(), NAMESAKES_MAX);
    assert_eq!([0, 99].map(|mark| people.key(bob().marked(mark)).is_some()), [true, false]);
    assert_eq!(people.key(bob()), Some(key(1)));
}

#[test]
fn a_statement_voids_nothing_from_before_the_last_meeting_unless_its_key_is_accepted() {
    let mut people = ann();
    for (new, at) in [(9, 0), (2, 500)] {
        people.take_statement(statement(1, new, at), Some(700), NOW).unwrap();
    }
    assert_eq!(people.cutoff(key(1)), Some(700));
    trust(&mut people, 2);
    assert_eq!(people.cutoff(key(1)), Some(500));
}

/// Release 0.6.0 has let each Bob's new key displace the other's.
#[test]
fn someone_else_parts_two_people_who_have_displaced_each_other() {
    let mut people = ann();
    for (old, new) in [(1, 3), (2, 4)] {
        people.meet(bob(), key(old));
        take(&mut people, statement(old, new, NOW)).unwrap();
    }
    for (cutoff, (old, new)) in (NOW..).zip([(1, 2), (2, 3), (3, 4)]) {
        let (name, old, new) = (bob().into(), key(old), key(new));
        people.retire(Retirement { name, old, new, cutoff, statement: None, is_handled: true });
    }
    assert_eq!(people.key(bob()), Some(key(4)));
    people.answer(bob(), Reply::Other(None), None, NOW + 9).unwrap();
    let second = people.name_of(bob(), key(2));
    for person in [bob(), second] {
        assert!(people.awaits_trust(person));
        people.answer(person, Reply::Trust(None), None, NOW + 9).unwrap();
    }
    let mut laptop = ann_with([]);
    for fact in people.facts() {
        laptop.adopt(fact);
    }
    for computer in [&people, &laptop] {
        assert_eq!([bob(), second].map(|person| computer.key(person)), [3, 4].map(|n| Some(key(n))));
    }
}
