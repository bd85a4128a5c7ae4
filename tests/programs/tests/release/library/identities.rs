//! Names, ids, keys and time.

use super::*;

fn addresses(it: Addresses) -> arrayvec::ArrayVec<SocketAddr, 8> {
    it
}

fn known(it: Known) -> BTreeMap<MemberId, u64> {
    it
}

mod author_proof {
    use super::*;

    implements!(AuthorProof: Clone + Copy + Debug + DeserializeOwned + Eq + PartialEq + Send + Serialize + Sync);
    fn fields(it: AuthorProof) {
        is::<UserKey>(it.author);
        is::<u16>(it.messages);
    }
}

mod bad_name {
    use super::*;

    implements!(BadName: Clone + Copy + Debug + Display + Eq + PartialEq + Send + Sync + std::error::Error);
    const _: BadName = BadName;
}

mod certificate {
    use super::*;

    implements!(Certificate: Clone + Copy + Debug + DeserializeOwned + Eq + PartialEq + Send + Serialize + Sync);
    fn fields(it: Certificate) {
        is::<UserKey>(it.user);
        is::<UserName>(it.name);
    }
    fn is_for(it: &Certificate, node: PublicNodeKey) -> bool {
        Certificate::is_for(it, node)
    }
}

mod group_id {
    use super::*;

    implements!(GroupId: Clone + Copy + Debug + DeserializeOwned + Display + Eq + Hash + Ord + PartialEq + PartialOrd + Send + Serialize + Sync);
    fn fields(GroupId(field0): GroupId) {
        is::<u64>(field0)
    }
    fn of(name: GroupName, order: Order) -> GroupId {
        GroupId::of(name, order)
    }
}

mod group_key {
    use super::*;

    implements!(GroupKey: Clone + Copy + Debug + DeserializeOwned + Eq + Ord + PartialEq + PartialOrd + Send + Serialize + Sync);
    fn from_bytes(bytes: [u8; 32]) -> GroupKey {
        GroupKey::from_bytes(bytes)
    }
    fn to_bytes(it: GroupKey) -> [u8; 32] {
        GroupKey::to_bytes(it)
    }
    fn alias(it: &GroupKey) -> GroupName {
        GroupKey::alias(it)
    }
    fn group(it: &GroupKey, order: Order) -> GroupId {
        GroupKey::group(it, order)
    }
    fn prove(it: &GroupKey, node: Incarnation) -> KeyProof {
        GroupKey::prove(it, node)
    }
    fn accepts(it: &GroupKey, node: Incarnation, proof: &KeyProof) -> bool {
        GroupKey::accepts(it, node, proof)
    }
}

mod group_name {
    use super::*;

    implements!(GroupName: Clone + Copy + Debug + DeserializeOwned + Display + Eq + FromStr + Hash + Ord + PartialEq + PartialOrd + Send + Serialize + Sync);
    fn as_str(it: &GroupName) -> &str {
        GroupName::as_str(it)
    }
    fn alias(number: u128) -> GroupName {
        GroupName::alias(number)
    }
    fn is_alias(it: &GroupName) -> bool {
        GroupName::is_alias(it)
    }
}

mod incarnation {
    use super::*;

    implements!(Incarnation: Clone + Copy + Debug + DeserializeOwned + Display + Eq + Hash + Ord + PartialEq + PartialOrd + Send + Serialize + Sync);
    fn fields(Incarnation(field0): Incarnation) {
        is::<u64>(field0)
    }
}

mod instant {
    use super::*;

    implements!(Instant: Clone + Copy + Debug + Default + DeserializeOwned + Display + Eq + Hash + Ord + PartialEq + PartialOrd + Send + Serialize + Sync + std::ops::Add<Duration> + std::ops::AddAssign<Duration> + std::ops::Sub);
    const _: Instant = Instant::ZERO;
    const fn from_micros(micros: u64) -> Instant {
        Instant::from_micros(micros)
    }
    const fn as_micros(it: Instant) -> u64 {
        Instant::as_micros(it)
    }
    fn since(it: Instant, earlier: Instant) -> Duration {
        Instant::since(it, earlier)
    }
}

mod key_pair {
    use super::*;

    implements!(KeyPair: Clone + Debug + Send + Sync);
    fn from_bytes(bytes: [u8; 32]) -> KeyPair {
        KeyPair::from_bytes(bytes)
    }
    fn to_bytes(it: &KeyPair) -> [u8; 32] {
        KeyPair::to_bytes(it)
    }
    fn public(it: &KeyPair) -> [u8; 32] {
        KeyPair::public(it)
    }
}

mod key_proof {
    use super::*;

    implements!(KeyProof: Clone + Copy + Debug + DeserializeOwned + Eq + PartialEq + Send + Serialize + Sync);
}

mod member_id {
    use super::*;

    implements!(MemberId: Clone + Copy + Debug + DeserializeOwned + Display + Eq + Hash + Ord + PartialEq + PartialOrd + Send + Serialize + Sync);
    fn fields(it: MemberId) {
        let MemberId { incarnation, join } = it;
        is::<(Incarnation, u32)>((incarnation, join))
    }
}

mod message_id {
    use super::*;

    implements!(MessageId: Clone + Copy + Debug + DeserializeOwned + Display + Eq + FromStr + Hash + Ord + PartialEq + PartialOrd + Send + Serialize + Sync);
    fn fields(it: MessageId) {
        let MessageId { sender, count } = it;
        is::<(MemberId, u64)>((sender, count))
    }
}

mod node_contact {
    use super::*;

    implements!(NodeContact: Clone + Debug + Eq + PartialEq + Send + Sync);
    fn fields(it: NodeContact) {
        let NodeContact { incarnation, addresses } = it;
        is::<(Incarnation, Addresses)>((incarnation, addresses))
    }
}

mod node_keys {
    use super::*;

    implements!(NodeKeys: Clone + Debug + Send + Sync);
    fn new(user: &UserSecret, name: UserName, random: [u8; 32]) -> NodeKeys {
        NodeKeys::new(user, name, random)
    }
    fn public(it: &NodeKeys) -> PublicNodeKey {
        NodeKeys::public(it)
    }
    fn incarnation(it: &NodeKeys) -> Incarnation {
        NodeKeys::incarnation(it)
    }
    fn certificate(it: &NodeKeys) -> Certificate {
        NodeKeys::certificate(it)
    }
    fn proof(it: &NodeKeys) -> NodeProof {
        NodeKeys::proof(it)
    }
    fn user(it: &NodeKeys) -> &UserSecret {
        NodeKeys::user(it)
    }
    fn pair(it: &NodeKeys) -> &KeyPair {
        NodeKeys::pair(it)
    }
    fn rng(it: &NodeKeys, purpose: &str) -> SecretRng {
        NodeKeys::rng(it, purpose)
    }
}

mod node_proof {
    use super::*;

    implements!(NodeProof: Clone + Copy + Debug + DeserializeOwned + Eq + PartialEq + Send + Serialize + Sync);
    fn fields(it: NodeProof) {
        let NodeProof { key, certificate } = it;
        is::<(PublicNodeKey, Certificate)>((key, certificate))
    }
}

mod peer_limits {
    use super::*;

    implements!(PeerLimits: Clone + Copy + Debug + Default + Eq + PartialEq + Send + Sync);
    fn fields(it: PeerLimits) {
        let PeerLimits { network_nodes, user_nodes, handshakes, network_handshakes } = it;
        is::<(u32, u32, u32, u32)>((network_nodes, user_nodes, handshakes, network_handshakes))
    }
}

mod public_node_key {
    use super::*;

    implements!(PublicNodeKey: Clone + Copy + Debug + DeserializeOwned + Eq + PartialEq + Send + Serialize + Sync);
    fn fields(PublicNodeKey(field0): PublicNodeKey) {
        is::<[u8; 32]>(field0)
    }
    fn incarnation(it: &PublicNodeKey) -> Incarnation {
        PublicNodeKey::incarnation(it)
    }
}

mod secret_rng {
    use super::*;

    implements!(SecretRng: Clone + Debug + Send + Sync);
    fn from_seed(seed: [u8; 32]) -> SecretRng {
        SecretRng::from_seed(seed)
    }
    fn fill(it: &mut SecretRng, bytes: &mut [u8]) {
        SecretRng::fill(it, bytes)
    }
    fn bytes<const N: usize>(it: &mut SecretRng) -> [u8; N] {
        SecretRng::bytes(it)
    }
    fn fork(it: &mut SecretRng) -> SecretRng {
        SecretRng::fork(it)
    }
}

mod signature {
    use super::*;

    implements!(Signature: Clone + Copy + Debug + DeserializeOwned + Eq + PartialEq + Send + Serialize + Sync);
}

mod user_key {
    use super::*;

    implements!(UserKey: Clone + Copy + Debug + DeserializeOwned + Display + Eq + FromStr + Hash + Ord + PartialEq + PartialOrd + Send + Serialize + Sync);
    fn fields(UserKey(field0): UserKey) {
        is::<[u8; 32]>(field0)
    }
    fn exchange_key(it: &UserKey) -> Option<[u8; 32]> {
        UserKey::exchange_key(it)
    }
    fn verifies(it: &UserKey, purpose: &str, message: &[u8], signature: &Signature) -> bool {
        UserKey::verifies(it, purpose, message, signature)
    }
    fn mark(it: &UserKey) -> u32 {
        UserKey::mark(it)
    }
    fn short(it: &UserKey) -> String {
        UserKey::short(it)
    }
    fn safety_code(it: &UserKey, other: &UserKey) -> String {
        UserKey::safety_code(it, other)
    }
}

mod user_name {
    use super::*;

    implements!(UserName: Clone + Copy + Debug + DeserializeOwned + Display + Eq + FromStr + Hash + Ord + PartialEq + PartialOrd + Send + Serialize + Sync);
    fn unmarked_from(text: &str) -> Result<UserName, BadName> {
        UserName::unmarked_from(text)
    }
    fn as_str(it: &UserName) -> &str {
        UserName::as_str(it)
    }
    fn is_marked(it: &UserName) -> bool {
        UserName::is_marked(it)
    }
    fn unmarked(it: UserName) -> UserName {
        UserName::unmarked(it)
    }
    fn marked(it: UserName, mark: u32) -> UserName {
        UserName::marked(it, mark)
    }
}

mod user_secret {
    use super::*;

    implements!(UserSecret: Clone + Debug + Eq + PartialEq + Send + Sync);
    fn from_bytes(bytes: &[u8; 32]) -> UserSecret {
        UserSecret::from_bytes(bytes)
    }
    fn to_bytes(it: &UserSecret) -> [u8; 32] {
        UserSecret::to_bytes(it)
    }
    fn key(it: &UserSecret) -> UserKey {
        UserSecret::key(it)
    }
    fn exchange_keys(it: &UserSecret) -> KeyPair {
        UserSecret::exchange_keys(it)
    }
    fn sign(it: &UserSecret, purpose: &str, message: &[u8]) -> Signature {
        UserSecret::sign(it, purpose, message)
    }
    fn derive(it: &UserSecret, purpose: &str, message: &[u8]) -> [u8; 32] {
        UserSecret::derive(it, purpose, message)
    }
}

mod view_id {
    use super::*;

    implements!(ViewId: Clone + Copy + Debug + DeserializeOwned + Display + Eq + Hash + Ord + PartialEq + PartialOrd + Send + Serialize + Sync);
    fn fields(it: ViewId) {
        let ViewId { number, coordinator } = it;
        is::<(u64, MemberId)>((number, coordinator))
    }
}
