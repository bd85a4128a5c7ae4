//! An endpoint's vector clock and hold-back queue.

use super::*;

const _: fn(&Endpoint, GroupName) -> Option<OrderState> = Endpoint::order_state;

implements!(OrderState: Clone + Debug + Default + Eq);
fn order_state(it: OrderState) {
    is::<VectorClock>(it.clock);
    is::<Vec<QueuedMessage>>(it.queue);
}

implements!(QueuedMessage: Clone + Debug + Eq);
fn queued_message(it: QueuedMessage) {
    is::<MessageId>(it.id);
    is::<VectorClock>(it.clock);
    is::<VectorClock>(it.needs);
    is::<Option<Priority>>(it.proposed);
    is::<Option<Priority>>(it.agreed);
    is::<Vec<Priority>>(it.proposals);
}

implements!(Priority: Copy + Debug + Display + Eq);
fn priority(it: Priority) {
    is::<u64>(it.counter);
    is::<UserName>(it.by);
}

#[test]
fn the_vector_clock_counts_what_an_endpoint_has_delivered() -> Result<(), Box<dyn StdError>> {
    let ann: UserName = "ann".parse()?;
    let lobby: GroupName = "lobby".parse()?;
    let mut now = Instant::ZERO;
    let mut endpoint = Endpoint::new(Config::new(ann, [7; 32]), now);
    assert_eq!(endpoint.order_state(lobby), None);

    endpoint.join(now, lobby, Order::Causal)?;
    while endpoint.view(lobby).is_none() {
        now = endpoint.poll_timeout().expect("a search ends").at;
        endpoint.handle_timeout(now);
    }
    endpoint.send(now, lobby, Bytes::from("hello"))?;
    while endpoint.poll_transmit(now).is_some() {}
    while endpoint.poll_event().is_some() {}

    let state = endpoint.order_state(lobby).expect("it has a view");
    assert_eq!(Vec::from_iter(state.clock.iter()), [(ann, 1)]);
    assert_eq!(state.queue, []);
    Ok(())
}
