//! The messages for which the terminal's bell rings, and a page or the desktop shows a notification.

use std::collections::BTreeMap;
use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};
use strum::AsRefStr;
use thiserror::Error;

use crate::base::chat::Chat;
use crate::{Argument, Sentence, sentence};

/// The messages of others for which the bell rings.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, AsRefStr)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub enum Alerts {
    /// None.
    Off,
    /// Private messages, and those that name the user.
    #[default]
    Mentions,
    All,
}

/// The user's choices for all conversations.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct AlertRules {
    usual: Alerts,
    /// The conversations that differ from that.
    exceptions: BTreeMap<Chat, Alerts>,
}

impl AlertRules {
    /// Returns the choice for the conversations that have none of their own.
    pub fn usual(&self) -> Alerts {
        self.usual
    }

    /// Returns the choice for a conversation.
    pub fn of(&self, chat: Chat) -> Alerts {
        self.exceptions.get(&chat).copied().unwrap_or(self.usual)
    }

    /// Changes the choice for one conversation, or for all that have none of their own.
    pub fn set(&mut self, chat: Option<Chat>, alerts: Alerts) {
        match chat {
            None => self.usual = alerts,
            Some(chat) if alerts == self.usual => _ = self.exceptions.remove(&chat),
            Some(chat) => _ = self.exceptions.insert(chat, alerts),
        }
    }
}

impl fmt::Display for AlertRules {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "notifications: {}", self.usual.as_ref())?;
        for (chat, alerts) in &self.exceptions {
            write!(f, "; {}: {}", String::from(*chat), alerts.as_ref())?;
        }
        f.write_str(". To change that, type !notify off|mentions|all [GROUP|@USER]")
    }
}

/// A word that is not one of [`Alerts`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
#[error("expected off, mentions or all")]
pub struct BadAlerts;

impl FromStr for Alerts {
    type Err = BadAlerts;

    fn from_str(word: &str) -> Result<Alerts, BadAlerts> {
        let mut all = [Alerts::Off, Alerts::Mentions, Alerts::All].into_iter();
        all.find(|alerts| word.eq_ignore_ascii_case(alerts.as_ref())).ok_or(BadAlerts)
    }
}

impl Argument for Alerts {
    fn to_sentence(&self) -> Sentence {
        match self {
            Alerts::Off => sentence!("the bell is off"),
            Alerts::Mentions => {
                sentence!("the bell rings for private messages, mentions, replies to you and pinned messages")
            }
            Alerts::All => sentence!("the bell rings for all messages"),
        }
    }
}
