//! The numbers and bytes that stand for the variants of enums in the store's columns.

use std::fmt::Debug;

use decury_model::messages::rows::Receipt;
use decury_model::records::files::FileClass;
use decury_test_support::FixedBytes;

use super::copies::Worth;
use super::digests::Cut;
use super::offers::{STATES, class_column};

fn check<T: Copy + Debug>(fixed: &mut FixedBytes, name: &str, variants: &[T], column: impl Fn(T) -> i64) {
    let encode = |variant: &T| column(*variant).to_string();
    fixed.text(name, |number| variants.iter().copied().find(|variant| encode(variant) == number), encode);
}

#[test]
fn columns_have_their_fixed_bytes() {
    let mut fixed = FixedBytes::open("store-columns");
    check(&mut fixed, "FileState", &STATES, |state| {
        STATES.iter().position(|it| *it == state).unwrap() as i64
    });
    check(&mut fixed, "FileClass", &[FileClass::Small, FileClass::Own, FileClass::Large], class_column);
    let worths = [Worth::Nothing, Worth::Large, Worth::Small, Worth::Opened, Worth::Own, Worth::Stray];
    check(&mut fixed, "Worth", &worths, |worth| worth as i64);
    let receipts = [Receipt::Sent, Receipt::Failed, Receipt::Held, Receipt::Stored, Receipt::Delivered];
    check(&mut fixed, "Receipt", &receipts, |receipt| receipt as i64);
    fixed.postcard::<Cut<'_>>("Cut");
    fixed.finish();
}
