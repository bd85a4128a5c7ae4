//! `Node`, its builder and its errors.

use super::*;

mod error {
    use super::*;

    implements!(Error: Debug + Display + From<NoEntropy> + From<io::Error> + Send + Sync + std::error::Error);
    fn variants(it: Error) {
        match it {
            Error::Name { name, reason } => is::<(String, BadName)>((name, reason)),
            Error::Address { address, reason } => is::<(String, io::Error)>((address, reason)),
            Error::Bind { address, reason } => is::<(SocketAddr, io::Error)>((address, reason)),
            Error::Join { group, reason } => is::<(GroupName, JoinError)>((group, reason)),
            Error::NotAMember(field0) => is::<GroupName>(field0),
            Error::Size(field0) => is::<usize>(field0),
            Error::Stopped(field0) => is::<String>(field0),
            Error::System(field0) => is::<io::Error>(field0),
            Error::Entropy(field0) => is::<NoEntropy>(field0),
        }
    }
}

mod node {
    use super::*;

    implements!(Node: Clone + Debug + Send + Sync);
    fn builder(name: &str) -> NodeBuilder {
        Node::builder(name)
    }
    fn address(it: &Node) -> SocketAddr {
        Node::address(it)
    }
    fn join(it: &Node, group: &str, order: Order) -> Result<GroupName, Error> {
        Node::join(it, group, order)
    }
    fn leave(it: &Node, group: GroupName) -> Result<(), Error> {
        Node::leave(it, group)
    }
    fn send(it: &Node, group: GroupName, message: impl Into<Bytes>) -> Result<(), Error> {
        Node::send(it, group, message)
    }
    fn members(it: &Node, group: GroupName) -> Vec<UserName> {
        Node::members(it, group)
    }
    fn next_event(it: &Node) -> Result<Event, Error> {
        Node::next_event(it)
    }
    fn next_event_within(it: &Node, time: Duration) -> Result<Option<Event>, Error> {
        Node::next_event_within(it, time)
    }
    fn into_channel(it: Node, capacity: usize) -> Result<Receiver<Event>, Error> {
        Node::into_channel(it, capacity)
    }
    fn close(it: Node) {
        Node::close(it)
    }
}

mod node_builder {
    use super::*;

    implements!(NodeBuilder: Clone + Debug + Send + Sync);
    fn bind(it: NodeBuilder, address: &str) -> NodeBuilder {
        NodeBuilder::bind(it, address)
    }
    fn user(it: NodeBuilder, secret: UserSecret) -> NodeBuilder {
        NodeBuilder::user(it, secret)
    }
    fn peer(it: NodeBuilder, address: &str) -> NodeBuilder {
        NodeBuilder::peer(it, address)
    }
    fn discover(it: NodeBuilder) -> NodeBuilder {
        NodeBuilder::discover(it)
    }
    fn suspect_after(it: NodeBuilder, time: Duration) -> NodeBuilder {
        NodeBuilder::suspect_after(it, time)
    }
    fn limits(it: NodeBuilder, limits: PeerLimits) -> NodeBuilder {
        NodeBuilder::limits(it, limits)
    }
    fn start(it: NodeBuilder) -> Result<Node, Error> {
        NodeBuilder::start(it)
    }
}
