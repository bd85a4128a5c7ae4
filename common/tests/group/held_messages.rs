//! Tests that a node can say why a message is not delivered yet.

use bytes::Bytes;

use crate::net::{EndpointNet, ms, texts};

fn together(members: u64) -> EndpointNet {
    let mut net = EndpointNet::new();
    net.start(1, &[]);
    for n in 2..=members {
        net.start(n, &[1]);
        net.run_until(ms(1000), |net| (1..=n).all(|m| net.members(m).len() == n as usize));
    }
    net
}

fn say(net: &mut EndpointNet, n: u64, text: &'static str) -> String {
    let now = net.now;
    let id = net.node(n).send(now, "lobby".parse().unwrap(), Bytes::from_static(text.as_bytes())).unwrap();
    id.to_string()
}

/// Returns the messages that a node holds, and what each waits for.
fn held(net: &EndpointNet, n: u64) -> Vec<(String, String)> {
    let held = net.nodes[&crate::net::address(n)].held("lobby".parse().unwrap());
    held.into_iter().map(|held| (held.id.to_string(), held.waits_for.to_string())).collect()
}

fn until_held(net: &mut EndpointNet, n: u64) -> Vec<(String, String)> {
    net.run_until(ms(20), |net| !held(net, n).is_empty());
    held(net, n)
}

/// Lets the first node ask a question and the second one answer it.
///
/// Nothing passes from the first node to those `cut_off`. Returns the answer's id.
fn question_and_answer(net: &mut EndpointNet, cut_off: &[u64]) -> String {
    net.run_for(ms(200));
    net.dead = cut_off.iter().map(|&n| (1, n)).collect();
    let before = texts(net.events(2)).len();
    say(net, 1, "question");
    net.run_until(ms(20), |net| texts(net.events(2)).len() > before);
    say(net, 2, "answer")
}

#[test]
fn an_answer_waits_for_its_question_and_names_it_by_its_number_in_the_group() {
    let mut net = together(3);
    for text in ["one", "two", "three"] {
        say(&mut net, 1, text);
    }
    net.run_until(ms(100), |net| texts(net.events(3)).len() == 3);
    let answer = question_and_answer(&mut net, &[3]);
    assert_eq!(until_held(&mut net, 3), [(answer, "user1-4".to_owned())]);
    assert_eq!(held(&net, 2), []);
    // The second node has the question, and repairs the loss.
    net.run_until(ms(1000), |net| texts(net.events(3)).len() == 5);
    assert_eq!(held(&net, 3), []);
}

#[test]
fn the_number_in_the_group_is_known_across_views_and_to_newcomers() {
    let mut net = together(3);
    say(&mut net, 1, "one");
    net.run_until(ms(100), |net| texts(net.events(3)).len() == 1);
    net.start(4, &[1]);
    net.run_until(ms(1000), |net| (1..=4).all(|n| net.members(n).len() == 4));
    net.run_until(ms(100), |net| texts(net.events(4)).len() == 1);
    let answer = question_and_answer(&mut net, &[3, 4]);
    for n in [3, 4] {
        assert_eq!(until_held(&mut net, n), [(answer.clone(), "user1-2".to_owned())]);
    }
}

#[test]
fn the_number_in_the_view_names_the_first_message_of_a_member_to_later_joiners() {
    let mut net = together(4);
    let answer = question_and_answer(&mut net, &[3, 4]);
    for n in [3, 4] {
        assert_eq!(until_held(&mut net, n), [(answer.clone(), "user1's message 1 in this view".to_owned())]);
    }
    let mut net = together(3);
    net.start(4, &[1]);
    net.run_until(ms(1000), |net| (1..=4).all(|n| net.members(n).len() == 4));
    net.run_for(ms(200));
    net.dead = vec![(4, 1)];
    say(&mut net, 4, "question");
    net.run_until(ms(20), |net| texts(net.events(2)).len() == 1);
    let answer = say(&mut net, 2, "answer");
    assert_eq!(until_held(&mut net, 1), [(answer, "user4-1".to_owned())]);
}

#[test]
fn messages_wait_for_a_lost_one_of_the_same_sender() {
    let mut net = together(3);
    say(&mut net, 1, "one");
    net.run_for(ms(200));
    net.dead = vec![(1, 3)];
    say(&mut net, 1, "two");
    net.step();
    net.step();
    net.dead.clear();
    let third = say(&mut net, 1, "three");
    assert_eq!(until_held(&mut net, 3), [(third, "user1-2".to_owned())]);
}

#[test]
fn messages_that_arrive_during_a_view_change_wait_for_its_end() {
    let mut net = together(3);
    net.run_for(ms(200));
    // The second member receives nothing of the change, and continues to send.
    net.dead = vec![(1, 2), (2, 4)];
    net.start(4, &[1]);
    net.run_for(ms(50));
    let id = say(&mut net, 2, "hello");
    assert_eq!(until_held(&mut net, 3), [(id, "the change of view".to_owned())]);
}

#[test]
fn new_messages_wait_until_a_newcomer_has_the_history() {
    let mut net = together(2);
    say(&mut net, 1, "before");
    net.run_for(ms(200));
    net.start(3, &[1]);
    net.run_until(ms(1000), |net| (1..=3).all(|n| net.members(n).len() == 3));
    let id = say(&mut net, 3, "hello");
    assert_eq!(until_held(&mut net, 3), [(id, "what was said before".to_owned())]);
    net.run_until(ms(100), |net| texts(net.events(3)).len() == 2);
    assert_eq!(held(&net, 3), []);
}

#[test]
fn a_node_knows_how_far_a_message_has_come_at_each_member() {
    use decury::endpoint::Spread::{Delivered, Sent};
    let mut net = together(3);
    let spread = |net: &EndpointNet, id: &str| {
        let found = net.nodes[&crate::net::address(1)].spread("lobby".parse().unwrap(), id.parse().unwrap());
        found.into_iter().map(|(name, spread)| (name.to_string(), spread)).collect::<Vec<_>>()
    };
    let at = |two, three| vec![("user2".to_owned(), two), ("user3".to_owned(), three)];

    // Nothing from the first node reaches the third, so the second one has to pass the message on.
    net.run_for(ms(200));
    net.dead = [(1, 3)].into_iter().collect();
    let id = say(&mut net, 1, "hello");
    net.run_until(ms(50), |net| spread(net, &id) == at(Delivered, Sent));
    net.run_until(ms(1000), |net| spread(net, &id) == at(Delivered, Delivered));
    assert_eq!(spread(&net, "0123456789abcdef.0-1"), []);
}

#[test]
fn a_member_confirms_no_message_before_its_application_has_read_the_view() {
    use decury::endpoint::Spread::{Delivered, Held};
    let mut net = together(1);
    let spread = |net: &EndpointNet, id: &str| {
        net.nodes[&crate::net::address(1)].spread("lobby".parse().unwrap(), id.parse().unwrap())[0].1
    };
    net.lazy = vec![2];
    net.start(2, &[1]);
    net.run_until(ms(1000), |net| (1..=2).all(|n| net.members(n).len() == 2));
    let mut ids = Vec::new();
    for text in ["one", "two", "three"] {
        ids.push(say(&mut net, 1, text));
        net.run_for(ms(300));
    }
    for id in &ids {
        assert_eq!(spread(&net, id), Held, "{id}");
    }

    net.lazy.clear();
    net.run_until(ms(1000), |net| ids.iter().all(|id| spread(net, id) == Delivered));
    assert_eq!(texts(net.events(2)).len(), 3);
}
