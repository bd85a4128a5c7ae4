//! Additions to the types of 0.1.0, the module `details`, and `chat`.

use super::*;

const _: fn(Bytes) -> bytes::Bytes = |bytes| bytes;
const _: fn(BadName, &str) -> String = BadName::explain;
const _: fn(&Driver) -> usize = Driver::usable_receive_buffer;
const _: fn(&mut Endpoint) = Endpoint::expect_peers;
const _: fn(&mut Endpoint, Instant, SocketAddr) = Endpoint::release_peer;
const _: fn(&mut Endpoint, usize) = Endpoint::set_receive_buffer;

implements!(BadClock: Copy + Eq + StdError);
implements!(BadMessageId: Copy + Eq + StdError);
implements!(BadOrder: Copy + Eq + StdError);
implements!(BadUserKey: Copy + Eq + StdError);
const _: <VectorClock as FromStr>::Err = BadClock;
const _: <MessageId as FromStr>::Err = BadMessageId;
const _: <Order as FromStr>::Err = BadOrder;
const _: <UserKey as FromStr>::Err = BadUserKey;

implements!(List<u8, 2>: Clone + Debug + Default + Ord + Serialize + DeserializeOwned);
implements!(List<u8, 2>: DerefMut<Target = [u8]> + FromIterator<u8> + IntoIterator<Item = u8>);
implements!(&'static List<u8, 2>: IntoIterator<Item = &'static u8>);
fn list<T, const N: usize>(item: T) {
    let mut list = const { List::<T, N>::new() };
    is::<Result<(), T>>(list.try_push(item));
    is::<bool>(List::is_full(&list));
}

implements!(chat::Line<'static>: Copy + Debug + Eq);
const _: fn(&[u8]) -> Option<chat::Line<'_>> = chat::read;
fn line<'a>(line: chat::Line<'a>) -> (&'a [u8], Option<MessageId>, Cow<'a, str>) {
    (line.bytes, line.reply_to, line.text())
}
fn write<T: AsRef<[u8]>>(to: MessageId, text: fn() -> T) {
    is::<Vec<u8>>(chat::text(text()));
    is::<Vec<u8>>(chat::reply(to, text()));
}
