//! `Endpoint`, and the types of its settings and answers.

use super::*;

mod config {
    use super::*;

    implements!(Config: Clone + Debug + Send + Sync);
    fn fields(it: Config) {
        let Config { protection, name, addresses, suspect_after, history, store, deliveries, limits, seed } =
            it;
        is::<Protection>(protection);
        is::<UserName>(name);
        is::<Addresses>(addresses);
        is::<Duration>(suspect_after);
        is::<usize>(history);
        is::<usize>(store);
        is::<usize>(deliveries);
        is::<PeerLimits>(limits);
        is::<u64>(seed);
    }
    fn new(name: UserName, random: [u8; 32]) -> Config {
        Config::new(name, random)
    }
    fn for_user(user: &UserSecret, name: UserName, random: [u8; 32]) -> Config {
        Config::for_user(user, name, random)
    }
}

mod correspondent {
    use super::*;

    implements!(Correspondent: Clone + Debug + Eq + PartialEq + Send + Sync);
    fn fields(it: Correspondent) {
        let Correspondent { name, incarnation, addresses } = it;
        is::<(UserName, Incarnation, Addresses)>((name, incarnation, addresses))
    }
}

mod endpoint {
    use super::*;

    implements!(Endpoint: Clone + Debug + Machine + Send + Sync);
    fn send_datagram(it: &mut Endpoint, now: Instant, to: &NodeContact, payload: Bytes) -> bool {
        Endpoint::send_datagram(it, now, to, payload)
    }
    fn poll_datagram(it: &mut Endpoint) -> Option<ReceivedDatagram> {
        Endpoint::poll_datagram(it)
    }
    fn add_peer(it: &mut Endpoint, now: Instant, address: SocketAddr) -> bool {
        Endpoint::add_peer(it, now, address)
    }
    fn remember_peer(it: &mut Endpoint, now: Instant, address: SocketAddr) {
        Endpoint::remember_peer(it, now, address)
    }
    fn look_for(it: &mut Endpoint, now: Instant, node: Incarnation, addresses: &Addresses) {
        Endpoint::look_for(it, now, node, addresses)
    }
    fn peer_addresses(it: &Endpoint) -> BTreeMap<UserName, SocketAddr> {
        Endpoint::peer_addresses(it)
    }
    fn name_conflicts(it: &Endpoint) -> BTreeSet<(GroupName, UserName)> {
        Endpoint::name_conflicts(it)
    }
    fn start_announcing(it: &mut Endpoint, now: Instant) {
        Endpoint::start_announcing(it, now)
    }
    fn poll_announcement(it: &mut Endpoint, now: Instant) -> Option<Vec<u8>> {
        Endpoint::poll_announcement(it, now)
    }
    fn handle_announcement(it: &mut Endpoint, now: Instant, from: SocketAddr, bytes: &[u8]) {
        Endpoint::handle_announcement(it, now, from, bytes)
    }
    fn take_peers_changed(it: &mut Endpoint) -> bool {
        Endpoint::take_peers_changed(it)
    }
    fn is_searching(it: &Endpoint) -> bool {
        Endpoint::is_searching(it)
    }
    fn has_peers(it: &Endpoint) -> bool {
        Endpoint::has_peers(it)
    }
    fn users_in_reach(it: &Endpoint) -> BTreeSet<UserName> {
        Endpoint::users_in_reach(it)
    }
    fn user_at(it: &Endpoint, address: SocketAddr) -> Option<UserName> {
        Endpoint::user_at(it, address)
    }
    fn known_groups(it: &Endpoint) -> Vec<KnownGroup> {
        Endpoint::known_groups(it)
    }
    fn find_group(it: &Endpoint, name: GroupName, former: Option<Order>) -> Option<FoundGroup> {
        Endpoint::find_group(it, name, former)
    }
    fn doubt_groups(it: &mut Endpoint, now: Instant, name: GroupName) {
        Endpoint::doubt_groups(it, now, name)
    }
    fn conflicting_order(it: &Endpoint, name: GroupName) -> Option<Order> {
        Endpoint::conflicting_order(it, name)
    }
    fn has_delivered(it: &Endpoint, group: GroupName, id: MessageId) -> bool {
        Endpoint::has_delivered(it, group, id)
    }
    fn add_history(
        it: &mut Endpoint,
        now: Instant,
        group: GroupName,
        messages: Vec<StoredMessage>,
        before: &[MessageId],
    ) -> bool {
        Endpoint::add_history(it, now, group, messages, before)
    }
    fn join(it: &mut Endpoint, now: Instant, name: GroupName, order: Order) -> Result<(), JoinError> {
        Endpoint::join(it, now, name, order)
    }
    fn reserve_id(it: &mut Endpoint) -> MemberId {
        Endpoint::reserve_id(it)
    }
    fn send_private(
        it: &mut Endpoint,
        now: Instant,
        to: &Correspondent,
        payload: Bytes,
    ) -> Result<MessageId, SendError> {
        Endpoint::send_private(it, now, to, payload)
    }
    fn accept_private(it: &mut Endpoint, now: Instant, id: MessageId) {
        Endpoint::accept_private(it, now, id)
    }
    fn find(it: &Endpoint, name: UserName) -> Option<Correspondent> {
        Endpoint::find(it, name)
    }
    fn has_unconfirmed(it: &Endpoint) -> bool {
        Endpoint::has_unconfirmed(it)
    }
    fn close_conversations(it: &mut Endpoint) {
        Endpoint::close_conversations(it)
    }
    fn members(it: &Endpoint, group: GroupName) -> Vec<MemberStatus> {
        Endpoint::members(it, group)
    }
    fn reaches(it: &Endpoint, now: Instant, node: Incarnation) -> bool {
        Endpoint::reaches(it, now, node)
    }
    fn allow_outside_relay(it: &mut Endpoint, now: Instant, node: Incarnation) {
        Endpoint::allow_outside_relay(it, now, node)
    }
    fn set_outside_relay_down(it: &mut Endpoint, now: Instant, is_down: bool) {
        Endpoint::set_outside_relay_down(it, now, is_down)
    }
    fn reached_over_outside_relay(it: &Endpoint, now: Instant) -> impl Iterator<Item = Incarnation> + '_ {
        Endpoint::reached_over_outside_relay(it, now)
    }
    fn reached(it: &Endpoint, name: UserName) -> (Reached, Option<Duration>) {
        Endpoint::reached(it, name)
    }
    fn join_secret(
        it: &mut Endpoint,
        now: Instant,
        join: JoinGroup,
        key: GroupKey,
    ) -> Result<MemberId, JoinError> {
        Endpoint::join_secret(it, now, join, key)
    }
    fn certificate(it: &Endpoint, node: Incarnation) -> Option<&Certificate> {
        Endpoint::certificate(it, node)
    }
    fn certificates(it: &Endpoint) -> impl Iterator<Item = &Certificate> {
        Endpoint::certificates(it)
    }
    fn expect_user(it: &mut Endpoint, name: UserName, key: UserKey) {
        Endpoint::expect_user(it, name, key)
    }
    fn held(it: &Endpoint, group: GroupName) -> Vec<HeldMessage> {
        Endpoint::held(it, group)
    }
    fn view(it: &Endpoint, group: GroupName) -> Option<ViewInfo> {
        Endpoint::view(it, group)
    }
    fn new(config: Config, now: Instant) -> Endpoint {
        Endpoint::new(config, now)
    }
    fn incarnation(it: &Endpoint) -> Incarnation {
        Endpoint::incarnation(it)
    }
    fn join_through(it: &mut Endpoint, now: Instant, join: JoinGroup) -> Result<MemberId, JoinError> {
        Endpoint::join_through(it, now, join)
    }
    fn require_members(it: &mut Endpoint, group: GroupName) {
        Endpoint::require_members(it, group)
    }
    fn add_contacts(it: &mut Endpoint, now: Instant, group: GroupName, contacts: &[NodeContact]) {
        Endpoint::add_contacts(it, now, group, contacts)
    }
    fn probe(it: &mut Endpoint, now: Instant, node: Incarnation) {
        Endpoint::probe(it, now, node)
    }
    fn set_addresses(it: &mut Endpoint, addresses: Addresses) {
        Endpoint::set_addresses(it, addresses)
    }
    fn send(
        it: &mut Endpoint,
        now: Instant,
        group: GroupName,
        payload: Bytes,
    ) -> Result<MessageId, SendError> {
        Endpoint::send(it, now, group, payload)
    }
    fn remember(it: &mut Endpoint, group: GroupName, former: Former) {
        Endpoint::remember(it, group, former)
    }
    fn leave(it: &mut Endpoint, now: Instant, group: GroupName) -> Result<(), SendError> {
        Endpoint::leave(it, now, group)
    }
    fn is_in(it: &Endpoint, group: GroupName) -> bool {
        Endpoint::is_in(it, group)
    }
    fn groups(it: &Endpoint) -> Vec<GroupName> {
        Endpoint::groups(it)
    }
    fn latency(it: &Endpoint, now: Instant, sender: Incarnation, sent_at: Instant) -> Option<Latency> {
        Endpoint::latency(it, now, sender, sent_at)
    }
    fn nodes_at(it: &Endpoint, address: SocketAddr) -> impl Iterator<Item = Incarnation> + '_ {
        Endpoint::nodes_at(it, address)
    }
    fn name_of(it: &Endpoint, node: Incarnation) -> Option<UserName> {
        Endpoint::name_of(it, node)
    }
    fn spread(it: &Endpoint, group: GroupName, id: MessageId) -> Vec<(UserName, Spread)> {
        Endpoint::spread(it, group, id)
    }
    fn unread(it: &Endpoint, group: GroupName) -> usize {
        Endpoint::unread(it, group)
    }
    fn stats(it: &Endpoint) -> Stats {
        Endpoint::stats(it)
    }
    fn take_unreadable(it: &mut Endpoint) -> Option<UnreadableDatagram> {
        Endpoint::take_unreadable(it)
    }
    fn counters(it: &Endpoint, group: GroupName) -> Counters {
        Endpoint::counters(it, group)
    }
    fn private_counters(it: &Endpoint) -> Counters {
        Endpoint::private_counters(it)
    }
    fn poll_event(it: &mut Endpoint) -> Option<Event> {
        Endpoint::poll_event(it)
    }
}

mod found_group {
    use super::*;

    implements!(FoundGroup: Clone + Debug + Eq + PartialEq + Send + Sync);
    fn fields(it: FoundGroup) {
        let FoundGroup { order, contacts } = it;
        is::<(Order, Vec<NodeContact>)>((order, contacts))
    }
}

mod join_error {
    use super::*;

    implements!(JoinError: Clone + Copy + Debug + Display + Eq + PartialEq + Send + Sync + std::error::Error);
    fn variants(it: JoinError) {
        match it {
            JoinError::Already => {}
            JoinError::TooManyGroups => {}
        }
    }
}

mod join_group {
    use super::*;

    implements!(JoinGroup: Clone + Debug + Send + Sync);
    fn fields(it: JoinGroup) {
        let JoinGroup { name, id, order, contacts } = it;
        is::<(GroupName, GroupId, Order, Vec<NodeContact>)>((name, id, order, contacts))
    }
}

mod known_group {
    use super::*;

    implements!(KnownGroup: Clone + Debug + Eq + PartialEq + Send + Sync);
    fn fields(it: KnownGroup) {
        let KnownGroup { name, order, members } = it;
        is::<(GroupName, Order, BTreeSet<UserName>)>((name, order, members))
    }
}

mod protection {
    use super::*;

    implements!(Protection: Clone + Debug + Send + Sync);
    fn variants(it: Protection) {
        match it {
            Protection::Sealed(field0) => is::<Box<NodeKeys>>(field0),
            Protection::Plain(field0) => is::<Incarnation>(field0),
        }
    }
    fn incarnation(it: &Protection) -> Incarnation {
        Protection::incarnation(it)
    }
    fn proof(it: &Protection) -> Option<Box<NodeProof>> {
        Protection::proof(it)
    }
}

mod received_datagram {
    use super::*;

    implements!(ReceivedDatagram: Clone + Debug + Eq + PartialEq + Send + Sync);
    fn fields(it: ReceivedDatagram) {
        let ReceivedDatagram { from, payload } = it;
        is::<(Incarnation, Bytes)>((from, payload))
    }
}

mod stats {
    use super::*;

    implements!(Stats: Clone + Copy + Debug + Default + Eq + PartialEq + Send + Sync);
    fn fields(it: Stats) {
        let Stats {
            datagrams_sent,
            datagrams_received,
            datagrams_refused,
            datagrams_relayed,
            data_sent,
            data_repeated,
        } = it;
        is::<u64>(datagrams_sent);
        is::<u64>(datagrams_received);
        is::<u64>(datagrams_refused);
        is::<u64>(datagrams_relayed);
        is::<u64>(data_sent);
        is::<u64>(data_repeated);
    }
}

mod transmit {
    use super::*;

    implements!(Transmit: Clone + Debug + Eq + PartialEq + Send + Sync);
    fn fields(it: Transmit) {
        let Transmit { to, bytes, segment } = it;
        is::<(SocketAddr, Vec<u8>, Option<usize>)>((to, bytes, segment))
    }
    fn datagrams(it: &Transmit) -> impl Iterator<Item = &[u8]> {
        Transmit::datagrams(it)
    }
    fn datagrams_mut(it: &mut Transmit) -> impl Iterator<Item = &mut [u8]> {
        Transmit::datagrams_mut(it)
    }
}

mod unreadable_datagram {
    use super::*;

    implements!(UnreadableDatagram: Clone + Copy + Debug + Eq + PartialEq + Send + Sync);
    fn fields(it: UnreadableDatagram) {
        let UnreadableDatagram { from, is_newer } = it;
        is::<(SocketAddr, bool)>((from, is_newer))
    }
}

mod wakeup {
    use super::*;

    implements!(Wakeup: Clone + Copy + Debug + Eq + PartialEq + Send + Sync);
    fn fields(it: Wakeup) {
        let Wakeup { at, reason } = it;
        is::<(Instant, &'static str)>((at, reason))
    }
    fn earliest(a: Option<Wakeup>, b: Option<Wakeup>) -> Option<Wakeup> {
        Wakeup::earliest(a, b)
    }
}
