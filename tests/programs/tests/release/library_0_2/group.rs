//! `Node`, and `Group` with its options, events and errors.

use super::*;

implements!(Error: From<GroupError>);
const _: fn(&Node) -> UserName = Node::name;
const _: fn(&Node) -> Vec<SocketAddr> = Node::addresses;
const _: fn(&Node, &str) -> Result<(), Error> = Node::add_peer;
const _: fn(&Node) -> Stats = Node::stats;
const _: fn(Node) -> Result<Vec<GivenUp>, Error> = Node::shutdown;
fn open(node: &Node, name: &str, options: impl Into<GroupOptions>) -> Result<Group, Error> {
    node.open(name, options)
}

implements!(GroupOptions: Clone + Debug + From<Order>);
const _: fn(Order) -> GroupOptions = GroupOptions::new;
const _: fn(GroupOptions, GroupKey) -> GroupOptions = GroupOptions::key;
const _: fn(GroupOptions, usize) -> GroupOptions = GroupOptions::history;
const _: fn(GroupOptions) -> GroupOptions = GroupOptions::never_found;
const _: fn(GroupOptions, Duration) -> GroupOptions = GroupOptions::leave_if_stuck;
fn voters(options: GroupOptions, names: impl IntoIterator<Item: AsRef<str>>) -> GroupOptions {
    options.voters(names)
}

implements!(TimedOut: Copy + Eq + StdError);
const _: fn(TimedOut) -> Duration = |timed_out| timed_out.0;
fn blocking<T, E: From<TimedOut>, F: Future<Output = Result<T, E>>>(call: fn() -> Call<F>) {
    is::<Result<T, E>>(call().wait());
    is::<Result<T, E>>(call().within(Duration::ZERO));
}
async fn awaited<F: Future + Unpin>(call: Call<F>) -> F::Output {
    call.await
}

implements!(Group: Clone + Debug + Stream<Item = GroupEvent>);
const _: fn(&Group) -> GroupName = Group::name;
const _: fn(&Group) -> Option<ViewInfo> = Group::view;
fn calls<M: AsRef<[u8]>, U: AsRef<[u8]> + Unpin>(
    group: &Group,
    to: UserName,
    any: fn() -> M,
    unpin: fn() -> U,
) {
    gives::<MessageId, GroupError>(group.send::<U>(unpin()));
    gives::<MessageId, GroupError>(group.send_all::<M>([any()].as_slice()));
    is::<Result<MessageId, TrySendError<M>>>(group.try_send::<M>(any()));
    gives::<(), GroupError>(group.send_to::<U>(to, unpin()));
    gives::<(), GroupError>(group.flush());
    gives::<GroupEvent, GroupError>(group.next());
    gives::<GroupEvent, GroupError>(group.next_batch());
    gives::<GivenUp, GroupError>(group.shutdown());
}
fn calls_in_tasks(group: &Group, to: UserName) {
    is_send(group.send("text"));
    is_send(group.send_all(&["text"]));
    is_send(group.send_to(to, "text"));
    is_send(group.flush());
    is_send(group.next());
    is_send(group.next_batch());
    is_send(group.shutdown());
}

implements!(GivenUp: Clone + Debug + Display + Eq);
const _: fn(&GivenUp) -> bool = GivenUp::is_empty;
fn given_up(it: GivenUp) -> (GroupName, Vec<Bytes>, usize) {
    (it.group, it.unsent, it.unconfirmed)
}

implements!(GroupError: Clone + Eq + From<TimedOut> + StdError);
fn errors(
    group: GroupName,
    member: UserName,
    time: Duration,
    reason: Refusal,
    late: TimedOut,
) -> [GroupError; 10] {
    [
        GroupError::Size(0_usize),
        GroupError::NoSuchMember { group, member },
        GroupError::Unread(group),
        GroupError::Stuck { group, time },
        GroupError::TimedOut(late),
        GroupError::Refused { group, reason },
        GroupError::Left(group),
        GroupError::Removed { group, time },
        GroupError::Closed,
        GroupError::Failed(String::new()),
    ]
}

implements!(TrySendError<String>: Clone + Eq + StdError);
fn try_send_errors<M>(message: M, error: GroupError) -> impl StdError {
    TrySendError::<M>::Failed(TrySendError::Full(message).into_message(), error)
}

implements!(GroupEvent: Clone + Debug + Eq);
fn events(event: GroupEvent) {
    match event {
        GroupEvent::View(view) => is::<ViewChange>(view),
        GroupEvent::Message(message) | GroupEvent::History(message) => is::<Message>(message),
        GroupEvent::Batch(batch) => is::<Batch>(batch),
        GroupEvent::Direct(direct) => is::<Direct>(direct),
        GroupEvent::HistoryGap | GroupEvent::MergeRefused => {}
        GroupEvent::Transitional(members) => is::<Vec<UserName>>(members),
        GroupEvent::Suspected(name) | GroupEvent::Back(name) | GroupEvent::WaitingFor(name) => {
            is::<UserName>(name)
        }
        GroupEvent::Undelivered { to, messages, .. } => is::<(UserName, usize)>((to, messages)),
        GroupEvent::OrderConflict(order) => is::<Order>(order),
        _ => {}
    }
}

implements!(ViewChange: Clone + Debug + Eq);
fn view(view: ViewChange) {
    is::<Option<UserName>>(ViewChange::names(&view).next());
    is::<ViewId>(view.id);
    is::<Vec<ViewMember>>(view.members);
    is::<Vec<UserName>>(view.joined);
    is::<Vec<UserName>>(view.left);
    is::<Cause>(view.cause);
    is::<Vec<Vec<UserName>>>(view.sides);
    is::<bool>(view.is_primary);
}

implements!(Direct: Clone + Debug + Eq);
const _: fn(&Direct) -> Cow<'_, str> = Direct::text;
fn direct(it: Direct) -> (UserName, Bytes) {
    (it.from, it.payload)
}

implements!(Batch: Clone + Debug + Eq + ExactSizeIterator<Item = Message>);
const _: fn(&Batch) -> UserName = Batch::sender;
const _: fn(&Batch) -> MessageId = Batch::id;
const _: fn(&Batch) -> Option<u64> = Batch::first_position;
const _: fn(&Batch) -> &VectorClock = Batch::clock;
const _: fn(&Batch) -> Option<bool> = Batch::uniform;
fn payloads(batch: &Batch) -> impl ExactSizeIterator<Item = &[u8]> {
    batch.payloads()
}
