//! The fixed bytes of datagrams and their frames.

use decury_test_support::FixedBytes;

use super::membership::{BulkKind, BulkMessage, HistoryScope, Page, Refusal};
use super::order_report::{OrderReport, OrderTable};
use super::{Frame, Header};
use crate::base::id::Incarnation;
use crate::base::order::Order;

#[test]
fn datagrams_have_their_fixed_bytes() {
    let mut fixed = FixedBytes::open("wire");
    let header = Header { from: Incarnation(1), to: Some(Incarnation(2)), hops: 2 };
    fixed.binary("DatagramKind", |bytes| Some(Header::decode(bytes).ok()?.0), |kind| header.encode(*kind));
    fixed.postcard::<Frame<'_>>("Frame");
    fixed.postcard::<Refusal>("Refusal");
    fixed.postcard::<BulkKind>("BulkKind");
    fixed.binary("BulkMessage", |bytes| BulkMessage::decode(bytes).ok(), BulkMessage::encode);
    fixed.postcard::<Page>("Page");
    fixed.postcard::<HistoryScope>("HistoryScope");
    fixed.postcard::<OrderReport>("OrderReport");
    fixed.postcard::<OrderTable>("OrderTable");
    fixed.postcard::<Order>("Order");
    fixed.finish();
}
