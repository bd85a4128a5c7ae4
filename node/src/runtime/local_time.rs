//! Formats times for people, in the local time zone.

use jiff::Timestamp;
use jiff::tz::TimeZone;

/// Formats a time in microseconds since 1970, to the second.
pub(crate) fn shown(at: u64) -> String {
    format(at, "%Y-%m-%d %H:%M:%S")
}

/// The same with only the hour and the minute.
pub(crate) fn clock(at: u64) -> String {
    format(at, "%H:%M")
}

/// The same with only the day.
pub(crate) fn date(at: u64) -> String {
    format(at, "%A, %Y-%m-%d")
}

/// A time outside the calendar's range stays a number.
fn format(at: u64, pattern: &str) -> String {
    let time = i64::try_from(at).ok().and_then(|micros| Timestamp::from_microsecond(micros).ok());
    time.map_or_else(
        || at.to_string(),
        |time| time.to_zoned(TimeZone::system()).strftime(pattern).to_string(),
    )
}
