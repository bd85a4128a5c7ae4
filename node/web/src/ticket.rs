//! The ticket with which a browser is opened. All users of a computer can read a program's arguments, so the secret must not be there.
//!
//! Whoever has the printed address can make a ticket: it is the time, a random number, and their HMAC under the page's secret. The
//! server takes each once, for a short time.

use std::net::{Ipv4Addr, SocketAddr};
use std::time::Duration;

use data_encoding::BASE64URL_NOPAD;
use ring::hmac;

use super::public_url::WebOrigin;

/// A browser that starts for the first time on a slow computer needs long.
const VALID_FOR: Duration = Duration::from_secs(120);

/// The time in microseconds since 1970, and a random number.
pub(super) type TicketId = [u8; 16];

/// Returns the printed address with a ticket in the place of its secret. An address without a secret stays as it is.
///
/// With `is_on_loopback`, a page that listens at all addresses is opened where a browser asks about no certificate.
pub fn with_ticket(url: &str, is_on_loopback: bool, unix_us: u64, random: u64) -> String {
    let Some((page, secret)) = url.split_once('#') else { return url.to_owned() };
    let id = [unix_us.to_be_bytes(), random.to_be_bytes()].concat();
    let ticket = BASE64URL_NOPAD.encode(&[&id, hmac::sign(&key(secret), &id).as_ref()].concat());
    match WebOrigin::of_header(page.trim_end_matches('/')) {
        Some(origin) if origin.is_secure && is_on_loopback => {
            format!("http://{}/#{ticket}", SocketAddr::from((Ipv4Addr::LOCALHOST, origin.port)))
        }
        _ => format!("{page}#{ticket}"),
    }
}

/// Returns the id of a ticket that was made with this secret a short time ago.
pub(super) fn check(secret: &str, ticket: &str, unix_us: u64) -> Option<TicketId> {
    let bytes = BASE64URL_NOPAD.decode(ticket.as_bytes()).ok()?;
    let (id, tag): (&TicketId, _) = bytes.split_first_chunk()?;
    hmac::verify(&key(secret), id, tag).ok()?;
    let age = Duration::from_micros(u64::from_be_bytes(*id.first_chunk()?).abs_diff(unix_us));
    (age < VALID_FOR).then_some(*id)
}

fn key(secret: &str) -> hmac::Key {
    hmac::Key::new(hmac::HMAC_SHA256, secret.as_bytes())
}
