//! The fixed bytes of what a tracker exchanges with its clients, and of its stored accounts and letters.

use decury_test_support::FixedBytes;

use super::accounts::Account;
use super::mailbox::MailHead;
use crate::protocol::mail::MailContent;
use crate::protocol::messages::{
    Closing, TrackerAnswer, TrackerFrame, TrackerNotice, TrackerRefusal, TrackerRequest, TrackerRequestFrame,
};

#[test]
fn frames_and_stored_values_have_their_fixed_bytes() {
    let mut fixed = FixedBytes::open("tracker");
    fixed.postcard::<TrackerRequest>("TrackerRequest");
    fixed.postcard::<TrackerFrame>("TrackerFrame");
    fixed.postcard::<TrackerAnswer>("TrackerAnswer");
    fixed.postcard::<TrackerRefusal>("TrackerRefusal");
    fixed.postcard::<TrackerNotice>("TrackerNotice");
    fixed.postcard::<Closing>("Closing");
    fixed.postcard::<MailContent>("MailContent");
    fixed.postcard::<TrackerRequestFrame>("TrackerRequestFrame");
    fixed.postcard::<Account>("Account");
    fixed.postcard::<MailHead>("MailHead");
    fixed.finish();
}
