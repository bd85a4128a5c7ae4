//! What an endpoint shows of its group's order.

use decury::{Bytes, Config, Endpoint, GroupName, Instant, Machine, Order, UserName};

#[test]
fn the_vector_clock_counts_what_an_endpoint_has_delivered() {
    let ann: UserName = "ann".parse().unwrap();
    let lobby: GroupName = "lobby".parse().unwrap();
    let mut now = Instant::ZERO;
    let mut endpoint = Endpoint::new(Config::new(ann, [7; 32]), now);
    assert_eq!(endpoint.order_state(lobby), None);

    endpoint.join(now, lobby, Order::Causal).unwrap();
    while endpoint.view(lobby).is_none() {
        now = endpoint.poll_timeout().unwrap().at;
        endpoint.handle_timeout(now);
    }
    endpoint.send(now, lobby, Bytes::from("hello")).unwrap();
    while endpoint.poll_transmit(now).is_some() {}
    while endpoint.poll_event().is_some() {}

    let state = endpoint.order_state(lobby).unwrap();
    assert_eq!(Vec::from_iter(state.clock.iter()), [(ann, 1)]);
    assert_eq!(state.queue, []);
}
