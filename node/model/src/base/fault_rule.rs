//! One fault rule, as users write it: `from=ann,delay=5s,loss=0.1`.

use std::fmt;
use std::net::{IpAddr, SocketAddr};
use std::str::FromStr;
use std::time::Duration;

use decury::base::address::canonical;
use decury::base::duration::parse_duration;
use decury::base::id::UserName;
use decury::fault::{Fault, Ratio};
use thiserror::Error;

/// Longest time between a datagram and its copy.
const COPY_WITHIN: Duration = Duration::from_millis(10);
/// Denominator of fractions, which have up to six digits.
const MILLION: u32 = 1_000_000;

/// The reason why a text is not a valid rule.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum BadFaultRule {
    /// An unknown part.
    #[error(
        "unknown part {0:?}; a fault consists of from=NAME|ADDR, delay=, jitter=, loss=, dup= and cut, as in \
         from=ann,delay=5s"
    )]
    Part(String),
    /// A part that appears twice.
    #[error("{0} is given twice; to combine faults, add them one by one")]
    Twice(String),
    /// Neither a name nor an address.
    #[error("from= takes a user name or an IP address, perhaps with a port")]
    From,
    #[error("{0}= takes a number and a unit: us, ms or s, as in 500ms or 1.5s, at most a day")]
    Duration(&'static str),
    #[error("{0}= takes a fraction from 0 to 1, as in 0.1, with at most six decimal places")]
    Fraction(&'static str),
    #[error("this fault has no effect; add delay=, jitter=, loss=, dup= or cut")]
    Nothing,
}

/// The sender of the datagrams that a rule applies to.
#[derive(Clone, Copy, Debug, PartialEq, Eq, strum::Display)]
pub enum FaultSource {
    /// The node of this user.
    #[strum(transparent)]
    User(UserName),
    /// All programs on this host.
    #[strum(transparent)]
    Host(IpAddr),
    #[strum(transparent)]
    Address(SocketAddr),
}

/// A rule: the faults that apply to certain arriving datagrams.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FaultRule {
    /// The sender, or `None` for all senders.
    from: Option<FaultSource>,
    cut: bool,
    loss: Fraction,
    delay: Duration,
    jitter: Duration,
    dup: Fraction,
}

/// A number of millionths.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct Fraction(u32);

impl FaultRule {
    /// Returns the sender that the rule applies to, or `None` for all senders.
    pub fn from(&self) -> Option<FaultSource> {
        self.from
    }

    /// Returns the longest time by which the rule delays a datagram.
    pub fn longest_delay(&self) -> Duration {
        self.delay + self.jitter
    }

    /// Returns the faults except duplication, which must apply after the delays of all rules.
    pub fn faults(&self) -> impl Iterator<Item = Fault> + use<> {
        let FaultRule { cut, loss, delay, jitter, .. } = *self;
        let cut = cut.then_some(Fault::Cut);
        let delayed = !(delay + jitter).is_zero();
        let delay = delayed.then_some(Fault::Delay(delay, delay + jitter));
        [cut, loss.of(Fault::Loss), delay].into_iter().flatten()
    }

    pub fn duplication(&self) -> Option<Fault> {
        self.dup.of(|ratio| Fault::Duplicate(ratio, COPY_WITHIN))
    }

    /// Describes the effect in words.
    pub fn words(&self) -> String {
        let source = self.from.map_or_else(|| "all senders".to_owned(), |source| source.to_string());
        let mut parts = Vec::new();
        match (self.delay.is_zero(), self.jitter.is_zero()) {
            (true, true) => {}
            (false, true) => parts.push(format!("delayed by {}", short(self.delay))),
            (true, false) => parts.push(format!("delayed by up to {}", short(self.jitter))),
            (false, false) => {
                parts.push(format!(
                    "delayed by {} to {}",
                    short(self.delay),
                    short(self.delay + self.jitter)
                ));
            }
        }
        for (fraction, what) in [(self.loss, "lost"), (self.dup, "duplicated")] {
            if fraction.0 > 0 {
                parts.push(format!("{}% {what}", f64::from(fraction.0) / 10_000.0));
            }
        }
        if self.cut {
            parts = vec!["everything lost".to_owned()];
        }
        format!("from {source}: {}", parts.join(", "))
    }
}

impl FromStr for FaultRule {
    type Err = BadFaultRule;

    fn from_str(text: &str) -> Result<FaultRule, BadFaultRule> {
        let text = text.to_ascii_lowercase();
        let mut seen = Vec::new();
        let zero = Duration::ZERO;
        let (loss, dup) = (Fraction::default(), Fraction::default());
        let mut spec = FaultRule { from: None, cut: false, loss, delay: zero, jitter: zero, dup };
        for part in text.split(',') {
            match part.split_once('=') {
                Some(("from", value)) => spec.from = Some(value.parse()?),
                Some(("delay", value)) => spec.delay = duration("delay", value)?,
                Some(("jitter", value)) => spec.jitter = duration("jitter", value)?,
                Some(("loss", value)) => {
                    spec.loss = Fraction::parse(value).ok_or(BadFaultRule::Fraction("loss"))?
                }
                Some(("dup", value)) => {
                    spec.dup = Fraction::parse(value).ok_or(BadFaultRule::Fraction("dup"))?
                }
                None if part == "cut" => spec.cut = true,
                _ => return Err(BadFaultRule::Part(part.chars().take(24).collect())),
            }
            let key = part.split_once('=').map_or(part, |(key, _)| key);
            if seen.contains(&key) {
                return Err(BadFaultRule::Twice(key.to_owned()));
            }
            seen.push(key);
        }
        let changes = spec.faults().next().is_some() || spec.duplication().is_some();
        changes.then_some(spec).ok_or(BadFaultRule::Nothing)
    }
}

/// Parses a duration and rounds it to whole microseconds, the resolution of clocks here.
fn duration(part: &'static str, text: &str) -> Result<Duration, BadFaultRule> {
    let duration = parse_duration(text).map_err(|_| BadFaultRule::Duration(part))?;
    Ok(Duration::from_micros(u64::try_from(duration.as_micros()).unwrap_or(u64::MAX)))
}

impl FromStr for FaultSource {
    type Err = BadFaultRule;

    /// Parses an address if possible, otherwise a name. Some texts could be both.
    fn from_str(text: &str) -> Result<FaultSource, BadFaultRule> {
        let address = text.parse().map(|address| FaultSource::Address(canonical(address)));
        let host = address.or_else(|_| text.parse().map(|ip: IpAddr| FaultSource::Host(ip.to_canonical())));
        host.or_else(|_| text.parse().map(FaultSource::User)).map_err(|_| BadFaultRule::From)
    }
}

impl Fraction {
    fn parse(text: &str) -> Option<Fraction> {
        let (whole, rest) = text.split_once('.').unwrap_or((text, ""));
        let digits = |part: &str| part.bytes().all(|b| b.is_ascii_digit());
        if text.is_empty() || text == "." || !digits(whole) || !digits(rest) || rest.len() > 6 {
            return None;
        }
        let whole: u32 = if whole.is_empty() { 0 } else { whole.parse().ok()? };
        let rest: u32 = format!("{rest:0<6}").parse().ok()?;
        let millionths = whole.checked_mul(MILLION)?.checked_add(rest)?;
        (millionths <= MILLION).then_some(Fraction(millionths))
    }

    fn of(self, fault: impl Fn(Ratio) -> Fault) -> Option<Fault> {
        (self.0 > 0).then(|| fault(Ratio(self.0, MILLION)))
    }
}

/// Writes a duration in the largest unit that gives a whole number.
fn short(duration: Duration) -> String {
    match duration.as_micros() {
        us if us % 1_000_000 == 0 => format!("{}s", us / 1_000_000),
        us if us % 1_000 == 0 => format!("{}ms", us / 1_000),
        us => format!("{us}us"),
    }
}

/// Displays the rule as it can be typed.
impl fmt::Display for FaultRule {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut parts = Vec::new();
        parts.extend(self.from.map(|source| format!("from={source}")));
        for (name, duration) in [("delay", self.delay), ("jitter", self.jitter)] {
            if !duration.is_zero() {
                parts.push(format!("{name}={}", short(duration)));
            }
        }
        for (name, fraction) in [("loss", self.loss), ("dup", self.dup)] {
            if fraction.0 > 0 {
                parts.push(format!("{name}={}", f64::from(fraction.0) / f64::from(MILLION)));
            }
        }
        if self.cut {
            parts.push("cut".to_owned());
        }
        f.write_str(&parts.join(","))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn spec(text: &str) -> FaultRule {
        text.parse().unwrap()
    }

    #[test]
    fn a_rule_is_displayed_as_it_can_be_typed() {
        for (typed, shown) in [
            ("from=ann,delay=5s", "from=ann,delay=5s"),
            ("loss=.1", "loss=0.1"),
            ("loss=1.000", "loss=1"),
            ("dup=0.000001,jitter=1.5s", "jitter=1500ms,dup=0.000001"),
            ("cut,from=10.0.0.7", "from=10.0.0.7,cut"),
            ("from=10.0.0.7:80,delay=200us", "from=10.0.0.7:80,delay=200us"),
            ("from=[::1]:80,delay=1000ms", "from=[::1]:80,delay=1s"),
            ("from=::1,jitter=2ms,delay=0s", "from=::1,jitter=2ms"),
        ] {
            assert_eq!(spec(typed).to_string(), shown, "{typed}");
            assert_eq!(spec(shown), spec(typed), "{shown}");
        }
    }

    #[test]
    fn text_that_looks_like_an_address_is_one() {
        let from = |text| spec(&format!("from={text},cut")).from().unwrap();
        assert_eq!(from("ann"), FaultSource::User("ann".parse().unwrap()));
        assert_eq!(from("1.2.3"), FaultSource::User("1.2.3".parse().unwrap()));
        assert_eq!(from("1.2.3.4"), FaultSource::Host("1.2.3.4".parse().unwrap()));
        assert_eq!(from("1.2.3.4:5"), FaultSource::Address("1.2.3.4:5".parse().unwrap()));
        assert_eq!(from("::ffff:1.2.3.4"), from("1.2.3.4"));
        assert_eq!(from("[::ffff:1.2.3.4]:5"), from("1.2.3.4:5"));
    }

    #[test]
    fn every_invalid_rule_gets_an_error_in_one_line() {
        for (text, words) in [
            ("", "consists of from="),
            ("late=5s", "unknown part \"late=5s\""),
            ("delay", "unknown part \"delay\""),
            ("cut=1", "unknown part"),
            ("from=ann, delay=5s", "unknown part"),
            ("loss=0.1,", "unknown part"),
            ("delay=5", "delay= takes a number and a unit"),
            ("jitter=-1s", "jitter= takes"),
            ("delay=90000s", "a day"),
            ("loss=10%", "loss= takes a fraction"),
            ("loss=1.1", "fraction from 0 to 1"),
            ("loss=", "fraction"),
            ("dup=.", "fraction"),
            ("dup=4294967296", "fraction"),
            ("dup=0.0000001", "six decimal places"),
            ("from=a b,cut", "a user name or an IP address"),
            ("from=ann", "has no effect"),
            ("delay=0s,loss=0", "has no effect"),
            ("delay=1s,delay=2s", "delay is given twice"),
            ("cut,cut", "cut is given twice"),
        ] {
            let error = text.parse::<FaultRule>().unwrap_err().to_string();
            assert!(error.contains(words) && error.lines().count() == 1, "{text}: {error}");
        }
    }

    #[test]
    fn a_rule_is_described_in_words() {
        for (text, words) in [
            ("from=ann,delay=5s", "from ann: delayed by 5s"),
            ("delay=10ms,jitter=5ms,loss=0.1", "from all senders: delayed by 10ms to 15ms, 10% lost"),
            ("from=10.0.0.7,jitter=1s,dup=0.005", "from 10.0.0.7: delayed by up to 1s, 0.5% duplicated"),
            ("from=bob,cut,loss=1", "from bob: everything lost"),
        ] {
            assert_eq!(spec(text).words(), words);
        }
    }
}
