//! History passes on the labels that an application gives to the messages that it reads.

use crate::net::{EndpointNet, ms, texts};

#[test]
fn history_waits_for_the_label_of_the_first_message_in_a_group() {
    let (mut net, lobby) = (EndpointNet::new(), "lobby".parse().unwrap());
    net.card = Some("a card".into());
    net.start(1, &[]);
    net.run_until(ms(1000), |net| net.members(1).len() == 1);
    net.lazy = vec![1];
    let now = net.now;
    let id = net.node(1).send(now, lobby, "hello".into()).unwrap();
    net.start(2, &[1]);
    net.run_until(ms(1000), |net| (1..=2).all(|n| net.members(n).len() == 2));
    // The newcomer's request arrives while the message is unread.
    net.run_for(ms(10));

    net.lazy.clear();
    net.node(1).set_label(lobby, id, "at noon".into());
    net.run_until(ms(1000), |net| !texts(net.events(2)).is_empty());
    assert_eq!(net.node(2).label(lobby, id), Some(&"at noon".into()));
}
