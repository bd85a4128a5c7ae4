//! Events, messages and views.

use super::*;

mod cause {
    use super::*;

    implements!(Cause: Clone + Copy + Debug + Eq + Ord + PartialEq + PartialOrd + Send + Sync);
    fn variants(it: Cause) {
        match it {
            Cause::Merge => {}
            Cause::Suspected => {}
            Cause::Leave => {}
            Cause::Join => {}
        }
    }
}

mod counters {
    use super::*;

    implements!(Counters: Clone + Copy + Debug + Default + Eq + PartialEq + Send + Sync);
    fn fields(it: Counters) {
        let Counters { sent, repeated, duplicates, refused } = it;
        is::<(u64, u64, u64, u64)>((sent, repeated, duplicates, refused))
    }
    fn plus(it: Counters, other: Counters) -> Counters {
        Counters::plus(it, other)
    }
}

mod event {
    use super::*;

    implements!(Event: Clone + Debug + Eq + PartialEq + Send + Sync);
    fn variants(it: Event) {
        match it {
            Event::Joined { group, view } => is::<(GroupName, ViewInfo)>((group, view)),
            Event::View { group, view, joined, left, cause } => {
                is::<(GroupName, ViewInfo, Vec<UserName>, Vec<UserName>, Cause)>((
                    group, view, joined, left, cause,
                ))
            }
            Event::Message(field0) => is::<Message>(field0),
            Event::Left { group, clean } => is::<(GroupName, bool)>((group, clean)),
            Event::Refused { group, reason } => is::<(GroupName, Refusal)>((group, reason)),
            Event::Suspected { group, member } => is::<(GroupName, UserName)>((group, member)),
            Event::Back { group, member } => is::<(GroupName, UserName)>((group, member)),
            Event::Alone { group } => is::<GroupName>(group),
            Event::WaitingFor { group, member } => is::<(GroupName, UserName)>((group, member)),
            Event::MergeRefused { group } => is::<GroupName>(group),
            Event::Writable { group } => is::<GroupName>(group),
            Event::HistoryGap { group } => is::<GroupName>(group),
            Event::HistoryKnown { group, last } => is::<(GroupName, Vec<MessageId>)>((group, last)),
            Event::Private { from, id, sent_at, payload } => {
                is::<(UserName, MessageId, Option<Instant>, Bytes)>((from, id, sent_at, payload))
            }
            Event::Confirmed { to, id } => is::<(UserName, MessageId)>((to, id)),
            Event::Unconfirmed { to, ids } => is::<(UserName, Vec<MessageId>)>((to, ids)),
            Event::PrivateWritable { to } => is::<UserName>(to),
        }
    }
}

mod former {
    use super::*;

    implements!(Former: Clone + Debug + Eq + PartialEq + Send + Sync);
    fn fields(it: Former) {
        let Former { group, is_complete, known, messages } = it;
        is::<(GroupId, bool, Known, Vec<StoredMessage>)>((group, is_complete, known, messages))
    }
    fn nothing(group: GroupId) -> Former {
        Former::nothing(group)
    }
}

mod held_message {
    use super::*;

    implements!(HeldMessage: Clone + Copy + Debug + Eq + PartialEq + Send + Sync);
    fn fields(it: HeldMessage) {
        let HeldMessage { id, from, waits_for } = it;
        is::<(MessageId, UserName, WaitsFor)>((id, from, waits_for))
    }
}

mod latency {
    use super::*;

    implements!(Latency: Clone + Copy + Debug + Eq + PartialEq + Send + Sync);
    fn fields(it: Latency) {
        let Latency { time, clock_error } = it;
        is::<(Duration, Duration)>((time, clock_error))
    }
}

mod member_status {
    use super::*;

    implements!(MemberStatus: Clone + Copy + Debug + Eq + PartialEq + Send + Sync);
    fn fields(it: MemberStatus) {
        let MemberStatus { id, name, reached, rtt } = it;
        is::<(MemberId, UserName, Reached, Option<Duration>)>((id, name, reached, rtt))
    }
}

mod message {
    use super::*;

    implements!(Message: Clone + Debug + Eq + PartialEq + Send + Sync);
    fn fields(it: Message) {
        let Message {
            group,
            view,
            from,
            id,
            clock,
            position,
            uniform,
            placed,
            caught_up,
            sent_at,
            proven,
            proof,
            payload,
        } = it;
        is::<GroupName>(group);
        is::<ViewId>(view);
        is::<UserName>(from);
        is::<MessageId>(id);
        is::<VectorClock>(clock);
        is::<Option<u64>>(position);
        is::<Option<bool>>(uniform);
        is::<Option<Placed>>(placed);
        is::<bool>(caught_up);
        is::<Option<Instant>>(sent_at);
        is::<bool>(proven);
        is::<Option<Arc<AuthorProof>>>(proof);
        is::<Bytes>(payload);
    }
    fn text(it: &Message) -> Cow<'_, str> {
        Message::text(it)
    }
}

mod missing_number {
    use super::*;

    implements!(MissingNumber: Clone + Copy + Debug + Eq + PartialEq + Send + Sync);
    fn variants(it: MissingNumber) {
        match it {
            MissingNumber::Count(field0) => is::<u64>(field0),
            MissingNumber::InView(field0) => is::<u64>(field0),
        }
    }
}

mod order {
    use super::*;

    implements!(Order: Clone + Copy + Debug + Default + DeserializeOwned + Display + Eq + FromStr + Ord + PartialEq + PartialOrd + Send + Serialize + Sync);
    fn variants(it: Order) {
        match it {
            Order::Fifo => {}
            Order::Causal => {}
            Order::Total => {}
            Order::Safe => {}
        }
    }
    fn as_str(it: Order) -> &'static str {
        Order::as_str(it)
    }
}

mod placed {
    use super::*;

    implements!(Placed: Clone + Copy + Debug + Eq + PartialEq + Send + Sync);
    fn variants(it: Placed) {
        match it {
            Placed::BySender => {}
            Placed::AtTheEnd => {}
            Placed::ByTheChange => {}
        }
    }
}

mod reached {
    use super::*;

    implements!(Reached: Clone + Copy + Debug + Eq + PartialEq + Send + Sync);
    fn variants(it: Reached) {
        match it {
            Reached::Me => {}
            Reached::Direct => {}
            Reached::Via(field0) => is::<UserName>(field0),
            Reached::Relay => {}
            Reached::No => {}
        }
    }
}

mod refusal {
    use super::*;

    implements!(Refusal: Clone + Copy + Debug + DeserializeOwned + Eq + PartialEq + Send + Serialize + Sync);
    fn variants(it: Refusal) {
        match it {
            Refusal::Full => {}
            Refusal::NameTaken => {}
            Refusal::NotHere => {}
        }
    }
}

mod send_error {
    use super::*;

    implements!(SendError: Clone + Copy + Debug + Display + Eq + PartialEq + Send + Sync + std::error::Error);
    fn variants(it: SendError) {
        match it {
            SendError::NotAMember => {}
            SendError::Busy => {}
            SendError::Size => {}
        }
    }
}

mod spread {
    use super::*;

    implements!(Spread: Clone + Copy + Debug + Eq + PartialEq + Send + Sync);
    fn variants(it: Spread) {
        match it {
            Spread::Sent => {}
            Spread::Stored => {}
            Spread::Held => {}
            Spread::Delivered => {}
        }
    }
}

mod stored_message {
    use super::*;

    implements!(StoredMessage: Clone + Debug + Eq + PartialEq + Send + Sync);
    fn fields(it: StoredMessage) {
        let StoredMessage { id, from, clock, payload, proven, proof } = it;
        is::<MessageId>(id);
        is::<UserName>(from);
        is::<VectorClock>(clock);
        is::<Bytes>(payload);
        is::<bool>(proven);
        is::<Option<Arc<AuthorProof>>>(proof);
    }
    fn direct(id: MessageId, from: UserName, payload: Bytes) -> StoredMessage {
        StoredMessage::direct(id, from, payload)
    }
    fn of(message: &Message) -> StoredMessage {
        StoredMessage::of(message)
    }
    fn caught_up(it: StoredMessage, group: GroupName, view: ViewId) -> Message {
        StoredMessage::caught_up(it, group, view)
    }
    fn encode(it: &StoredMessage) -> Vec<u8> {
        StoredMessage::encode(it)
    }
    fn decode_all(bytes: &[u8]) -> Option<Vec<StoredMessage>> {
        StoredMessage::decode_all(bytes)
    }
}

mod vector_clock {
    use super::*;

    implements!(VectorClock: Clone + Debug + Default + Display + Eq + FromIterator<(UserName, u64)> + FromStr + PartialEq + Send + Sync);
    fn is_empty(it: &VectorClock) -> bool {
        VectorClock::is_empty(it)
    }
    fn iter(it: &VectorClock) -> impl Iterator<Item = (UserName, u64)> + '_ {
        VectorClock::iter(it)
    }
}

mod view_info {
    use super::*;

    implements!(ViewInfo: Clone + Debug + Eq + PartialEq + Send + Sync);
    fn fields(it: ViewInfo) {
        let ViewInfo { id, order, members } = it;
        is::<(ViewId, Order, Vec<ViewMember>)>((id, order, members))
    }
    fn names(it: &ViewInfo) -> impl Iterator<Item = UserName> {
        ViewInfo::names(it)
    }
}

mod view_member {
    use super::*;

    implements!(ViewMember: Clone + Copy + Debug + Eq + PartialEq + Send + Sync);
    fn fields(it: ViewMember) {
        let ViewMember { id, name, key } = it;
        is::<(MemberId, UserName, Option<UserKey>)>((id, name, key))
    }
}

mod waits_for {
    use super::*;

    implements!(WaitsFor: Clone + Copy + Debug + Display + Eq + PartialEq + Send + Sync);
    fn variants(it: WaitsFor) {
        match it {
            WaitsFor::Message(field0, field1) => is::<(UserName, MissingNumber)>((field0, field1)),
            WaitsFor::Proposal(field0) => is::<UserName>(field0),
            WaitsFor::Decision(field0) => is::<UserName>(field0),
            WaitsFor::Acknowledgement(field0) => is::<UserName>(field0),
            WaitsFor::View => {}
            WaitsFor::Past => {}
        }
    }
}
