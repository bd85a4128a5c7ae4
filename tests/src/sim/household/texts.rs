//! The texts and the names of files in a run. Each has a number.

use decury_model::Text;

/// Returns a text that can be found in any encoding of a message.
pub(super) fn marker(serial: u64) -> String {
    format!("text{serial}end")
}

/// Returns the number of the marker with which a text, a file or a file's name begins.
pub(super) fn number_in(text: &str) -> Option<u64> {
    text.strip_prefix("text")?.split_once("end")?.0.parse().ok()
}

/// Returns the number of a message's text or file.
pub(super) fn serial(text: &Text) -> Option<u64> {
    match text.offer() {
        Some(offer) => number_in(&offer.name),
        None => number_in(&text.safe()),
    }
}
