//! The parsers of the options' values. Each error names the cause.

use std::ffi::{OsStr, OsString};
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use clap::builder::TypedValueParser;
use decury::base::address::canonical;
use decury::base::duration::parse_duration;
use decury_model::DeviceCode;
use decury_model::{BadInvitation, HostName, Invitation, TRACKER_PORT};
use decury_platform::address::{is_address, look_up, split};
use decury_platform::options;
use decury_tracker::protocol::token::{EmptyToken, TrackerToken};

/// The range of accepted suspicion times.
const SUSPECT_AFTER: std::ops::RangeInclusive<Duration> =
    Duration::from_millis(10)..=Duration::from_secs(3600);

/// Sizes that lack their unit if they have none: so few bytes hold hardly a message.
const NEEDS_UNIT: std::ops::RangeInclusive<u64> = 1..=1024;

/// Parses an invitation. Unlike other parsers, it keeps the value out of its error, since that may hold a group's key.
#[derive(Clone, Copy, Debug)]
pub(super) struct InvitationParser;

impl TypedValueParser for InvitationParser {
    type Value = Invitation;

    fn parse_ref(
        &self,
        _: &clap::Command,
        _: Option<&clap::Arg>,
        value: &OsStr,
    ) -> Result<Invitation, clap::Error> {
        let text = value.to_string_lossy();
        let is_word = text.len() <= decury::base::limits::NAME_MAX && !text.contains(':');
        text.parse().map_err(|bad| {
            let advice = match bad {
                BadInvitation::Other if is_address(&text) => {
                    "a tracker's address goes in --tracker or --host=ADDR, another user's in --peer, and your own in --bind"
                }
                BadInvitation::Other if is_word => {
                    "your name goes in --name; to join a group, use --join GROUP, or give an invitation (decury:...)"
                }
                _ if is_word => return options::refused(format_args!("unexpected argument '{text}': {bad}")),
                _ => return options::refused(bad),
            };
            options::refused(format_args!("unexpected argument '{text}': {advice}"))
        })
    }
}

/// Wraps the parser of an option that people may mistake for the place of an invitation.
#[derive(Clone, Copy, Debug)]
pub(super) struct NoInvitation<P>(pub(super) P);

impl<P: TypedValueParser> TypedValueParser for NoInvitation<P> {
    type Value = P::Value;

    fn parse_ref(
        &self,
        command: &clap::Command,
        option: Option<&clap::Arg>,
        value: &OsStr,
    ) -> Result<P::Value, clap::Error> {
        self.0.parse_ref(command, option, value).map_err(|error| match option.and_then(clap::Arg::get_long) {
            Some(option) if begins_invitation(value) => options::refused(format_args!(
                "this looks like an invitation; give it without --{option}, as in {} 'decury:...'",
                command.get_name()
            )),
            _ => error,
        })
    }
}

fn begins_invitation(argument: &OsStr) -> bool {
    let text = argument.to_string_lossy().to_ascii_lowercase();
    text.trim_start_matches(|c: char| !c.is_alphanumeric()).starts_with("decury:")
}

/// Makes one argument of a wrapped invitation that a shell has split at its line ends.
pub(super) fn with_whole_invitation(mut arguments: Vec<OsString>) -> Vec<OsString> {
    let is_option = |argument: &OsString| argument.as_encoded_bytes().starts_with(b"-");
    if let Some(first) = arguments.iter().position(|word| !is_option(word) && begins_invitation(word)) {
        let words = first..first + arguments[first..].iter().take_while(|word| !is_option(word)).count();
        let whole = arguments[words.clone()].join(OsStr::new("\n"));
        arguments.splice(words, [whole]);
    }
    arguments
}

/// Takes the code of `!device` out of the arguments, where it stands in the place of an invitation.
pub(super) fn take_device_code(arguments: &mut Vec<OsString>) -> Option<DeviceCode> {
    let code = |argument: &OsString| argument.to_str()?.parse::<DeviceCode>().ok();
    let place = arguments.iter().position(|argument| code(argument).is_some())?;
    code(&arguments.remove(place))
}

/// Parses a token as the tracker reads it from its file.
pub(super) fn token(text: &str) -> Result<TrackerToken, EmptyToken> {
    decury_files::small_text::trim(text).parse()
}

/// Parses an IP address with an optional port, which defaults to 0.
pub(super) fn address(text: &str) -> Result<SocketAddr, String> {
    const EXPECTED: &str = "expected an IP address, as in 192.0.2.7 or 192.0.2.7:40715";
    if let Ok(address) = text.parse() {
        return Ok(canonical(address));
    }
    let (host, port) = split(text).map_err(|why| format!("{why}; {EXPECTED}"))?;
    let ip: IpAddr = host.parse().map_err(|_| EXPECTED)?;
    Ok(canonical(SocketAddr::new(ip, port.unwrap_or(0))))
}

/// Parses the address of this program's own tracker. A host name resolves to its first address.
pub(super) fn hosted_tracker(text: &str) -> Result<SocketAddr, String> {
    look_up(text, TRACKER_PORT).map(|found| found[0])
}

pub(super) fn tracker(text: &str) -> Result<HostName, String> {
    const EXPECTED: &str = "expected HOST or HOST:PORT, as in 192.0.2.7 or tracker.example:7401";
    split(text).map_err(|why| format!("{why}; {EXPECTED}"))?;
    HostName::parse(text, TRACKER_PORT).map_err(|_| explain_host(text, EXPECTED))
}

pub(super) fn peer(text: &str) -> Result<HostName, String> {
    text.parse::<HostName>().map_err(|bad| explain_host(text, &bad.to_string()))
}

fn explain_host(text: &str, expected: &str) -> String {
    match split(text) {
        Err(why) => format!("{why}; {expected}"),
        Ok((_, Some(0))) => format!("port 0 cannot be reached; {expected}"),
        Ok(_) => expected.to_owned(),
    }
}

/// The room for the messages of one conversation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum HistorySize {
    Unlimited,
    Bytes(u64),
}

impl HistorySize {
    pub(crate) fn bytes(self) -> Option<u64> {
        match self {
            HistorySize::Unlimited => None,
            HistorySize::Bytes(bytes) => Some(bytes),
        }
    }
}

pub(super) fn history(text: &str) -> Result<HistorySize, String> {
    if text.eq_ignore_ascii_case("none") {
        return Ok(HistorySize::Unlimited);
    }
    match size(text, "delete the history") {
        Ok(bytes) => Ok(HistorySize::Bytes(bytes)),
        Err(why) => Err(format!("{why}; none means no limit")),
    }
}

pub(super) fn file_cache(text: &str) -> Result<u64, String> {
    if text.eq_ignore_ascii_case("off") { Ok(0) } else { size(text, "hold no file") }
}

/// Parses a number of bytes, with units in powers of 1024. `harm` is what a forgotten unit would do.
fn size(text: &str, harm: &str) -> Result<u64, String> {
    const EXPECTED: &str = "expected a number with one of the units B, K, M or G, as in 500K, 64M or 1.5G";
    let (number, unit) =
        text.split_at(text.find(|c: char| !c.is_ascii_digit() && c != '.').unwrap_or(text.len()));
    let shift = match unit.trim().to_ascii_lowercase().as_str() {
        "" | "b" => 0,
        "k" | "kb" | "kib" => 10,
        "m" | "mb" | "mib" => 20,
        "g" | "gb" | "gib" => 30,
        _ => return Err(EXPECTED.to_owned()),
    };
    // In 1.000K, the point may separate thousands.
    if number.split_once('.').is_some_and(|(_, decimals)| shift == 0 || decimals.len() > 2) {
        return Err("a fraction needs K, M or G, and has at most two decimals, as in 1.5G".to_owned());
    }
    let bytes = (number.parse::<f64>().map_err(|_| EXPECTED)? * f64::from(1 << shift)) as u64;
    if unit.is_empty() && NEEDS_UNIT.contains(&bytes) {
        return Err(format!(
            "without a unit this is {bytes} bytes, which would {harm}; write {bytes}M for megabytes, or \
             {bytes}B if you mean bytes"
        ));
    }
    Ok(bytes)
}

pub(super) fn suspect_after(text: &str) -> Result<Duration, String> {
    let duration = parse_duration(text).map_err(|bad| bad.to_string())?;
    if SUSPECT_AFTER.contains(&duration) {
        return Ok(duration);
    }
    Err("expected a time from 10ms to 3600s".to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_size_is_read_in_every_usual_spelling() {
        for text in ["64M", "64m", "64 MB", "64MiB", "65536K", "67108864"] {
            assert_eq!(history(text), Ok(HistorySize::Bytes(64 << 20)), "{text}");
        }
        for (text, bytes) in [("1.5G", 3 << 29), ("5000000000", 5_000_000_000), ("64B", 64), ("0", 0)] {
            assert_eq!(history(text), Ok(HistorySize::Bytes(bytes)), "{text}");
        }
        for bad in ["", "M", "-1M", "1KM", "1,5G", "1.000K", "64.000", "1.5", "1e6", "64 messages"] {
            assert!(history(bad).is_err(), "{bad}");
        }
    }

    #[test]
    fn a_size_with_a_forgotten_unit_is_refused() {
        for text in ["1", "64", "500", "1024"] {
            assert!(history(text).unwrap_err().contains(&format!("write {text}M")));
        }
    }
}
