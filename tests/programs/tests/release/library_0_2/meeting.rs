//! `Meeting`, its options and its errors.

use super::*;

implements!(Meeting: Debug);
const _: fn(&Meeting) -> Result<SocketAddr, MeetingError> = Meeting::status;
fn start(node: &Node, options: impl Into<MeetingOptions>) -> Result<Meeting, MeetingError> {
    Meeting::start(node, options)
}

implements!(MeetingOptions: Clone + Debug + for<'a> From<&'a str>);
fn options(trackers: impl IntoIterator<Item: Into<String>>, token: TrackerToken) -> MeetingOptions {
    MeetingOptions::new(trackers).key(TrackerKey([0_u8; 32])).token(token)
}

implements!(MeetingError: Clone + Eq + From<Error> + From<io::Error> + StdError);
const _: MeetingError = MeetingError::Connecting;
const _: [fn(String) -> MeetingError; 3] =
    [MeetingError::Address, MeetingError::Trouble, MeetingError::Stopped];

implements!(TrackerKey: Copy + Debug + Display + Ord + FromStr<Err: StdError> + Serialize + DeserializeOwned);
implements!(TrackerToken: Copy + Debug + Eq + FromStr<Err = EmptyToken>);
implements!(EmptyToken: Copy + Eq + StdError);
const _: fn([u8; 16]) -> TrackerToken = TrackerToken::from_bytes;
const _: fn(TrackerToken) -> [u8; 16] = TrackerToken::to_bytes;

#[test]
fn a_bot_meets_a_person_at_a_tracker_and_answers() -> Result<(), Box<dyn StdError>> {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let [mut ann] = world.lobby(&tracker, "causal", ["ann"]);
    let node = Node::builder("bot").bind("127.0.0.1:0").start()?;
    let _meeting = Meeting::start(&node, tracker.address.as_str())?;
    let lobby = node.open("lobby", GroupOptions::new(Order::Causal).never_found())?;
    ann.sees("lobby", &["ann", "bot"]);
    ann.types("ping");
    let ping = loop {
        if let GroupEvent::Message(message) | GroupEvent::History(message) = lobby.next().within(PATIENCE)?
            && chat::read(&message.payload).is_some_and(|line| line.text() == "ping")
        {
            break message.id;
        }
    };
    lobby.send(chat::reply(ping, "pong")).within(PATIENCE)?;
    assert_eq!(ann.hears("lobby", "bot", "pong")["reply_to"], ping.to_string());
    assert!(lobby.shutdown().within(PATIENCE)?.is_empty());
    Ok(())
}
