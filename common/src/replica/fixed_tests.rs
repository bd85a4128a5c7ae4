//! The fixed bytes of what replicas send and store.

use decury_test_support::FixedBytes;

use super::entry::Content;
use super::message::{Envelope, Message, Stance};
use super::packed::{Packed, unpack};
use super::requests::Proposed;
use super::snapshot::{Appendix, Head};
use super::storage::Header;
use super::voters::Change;

fn pack(request: &Packed<'_>) -> Vec<u8> {
    let mut packed = Vec::new();
    request.append_to(&mut packed);
    packed
}

#[test]
fn messages_and_stored_content_have_their_fixed_bytes() {
    let mut fixed = FixedBytes::open("replica");
    fixed.postcard::<Message>("Message");
    fixed.postcard::<Stance>("Stance");
    fixed.postcard::<Proposed>("Proposed");
    fixed.postcard::<Change>("Change");
    fixed.postcard::<Content>("Content");
    fixed.binary("Packed", |bytes| unpack(bytes).next(), pack);
    fixed.binary("Envelope", Envelope::decode, |envelope| envelope.encode(&[]));
    fixed.postcard::<Header>("Header");
    fixed.postcard::<Head>("Head");
    fixed.binary("Appendix", Appendix::decode, Appendix::encode);
    fixed.finish();
}
