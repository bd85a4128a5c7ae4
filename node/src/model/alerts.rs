//! Which messages the terminal's bell rings for.

use std::fmt;
use std::str::FromStr;

use thiserror::Error;

/// The messages of others for which the bell rings.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Alerts {
    /// None.
    Off,
    /// Private messages, and those that name the user.
    #[default]
    Mentions,
    /// All messages.
    All,
}

/// A word that is not one of [`Alerts`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
#[error("expected off, mentions or all")]
pub struct BadAlerts;

impl FromStr for Alerts {
    type Err = BadAlerts;

    fn from_str(word: &str) -> Result<Alerts, BadAlerts> {
        match word.to_ascii_lowercase().as_str() {
            "off" => Ok(Alerts::Off),
            "mentions" => Ok(Alerts::Mentions),
            "all" => Ok(Alerts::All),
            _ => Err(BadAlerts),
        }
    }
}

impl fmt::Display for Alerts {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Alerts::Off => "the bell is off",
            Alerts::Mentions => "the bell rings for private messages, and for those that name you",
            Alerts::All => "the bell rings for all messages",
        })
    }
}
