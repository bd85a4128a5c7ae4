//! `tracker users`: queries a tracker for its users, and prints them.

use std::io::{self, Write};
use std::net::SocketAddr;

use decury::base::time::Instant;
use decury::io::SystemClock;
use serde_json::json;

use crate::ask::{AskError, operate};
use crate::data::DataPlace;
use crate::protocol::messages::{TrackerAnswer, TrackerRequest};
use crate::protocol::roster::RosterEntry;
use crate::reports::roughly;

/// Writes the users to `out`: one JSON object per line, or a table.
pub(crate) fn show(
    trackers: &[SocketAddr],
    data: &DataPlace,
    json: bool,
    out: &mut impl Write,
) -> Result<(), AskError> {
    let answers = operate(trackers, data, TrackerRequest::Roster { after: None })?;
    let users = answers.into_iter().filter_map(|answer| match answer {
        TrackerAnswer::Roster { users, .. } => Some(users),
        _ => None,
    });
    let users: Vec<RosterEntry> = users.flatten().collect();
    let now_us = SystemClock::start().unix_micros(Instant::ZERO);
    let written = if json { lines(&users, out) } else { table(&users, now_us, out) };
    written.and_then(|()| out.flush()).map_err(AskError::Output)
}

fn lines(users: &[RosterEntry], out: &mut impl Write) -> io::Result<()> {
    users.iter().try_for_each(|user| {
        let line = json!({
            "user": user.name.as_str(),
            "account": user.seen_us.is_some(),
            "online": user.is_online,
            "seen": user.seen_us.filter(|_| !user.is_online),
            "banned": user.is_banned,
        });
        writeln!(out, "{line}")
    })
}

fn table(users: &[RosterEntry], now_us: u64, out: &mut impl Write) -> io::Result<()> {
    let Some(width) = users.iter().map(|user| user.name.as_str().len()).max() else {
        return writeln!(out, "no users yet");
    };
    users.iter().try_for_each(|user| {
        let presence = match user.seen_us {
            _ if user.is_online => "online".to_owned(),
            Some(seen_us) => format!("seen {} ago", roughly(now_us.saturating_sub(seen_us))),
            None => "away".to_owned(),
        };
        let account = if user.seen_us.is_some() { "account" } else { "guest" };
        let ban = if user.is_banned { ", banned" } else { "" };
        writeln!(out, "{:<width$}  {account:<7}  {presence}{ban}", user.name.as_str())
    })
}

#[cfg(test)]
mod tests {
    use decury::identity::UserKey;

    use super::*;

    #[test]
    fn the_table_has_a_line_for_each_user() {
        let user = |name: &str, is_online, seen_us, is_banned| RosterEntry {
            name: name.parse().unwrap(),
            key: UserKey([1; 32]),
            is_online,
            seen_us,
            is_banned,
        };
        let users = [
            user("ann", true, Some(0), false),
            user("bert", false, Some(0), true),
            user("cid", true, None, false),
        ];
        let mut out = Vec::new();
        table(&users, 180_000_000, &mut out).unwrap();
        let expected =
            "ann   account  online\nbert  account  seen 3 min ago, banned\ncid   guest    online\n";
        assert_eq!(String::from_utf8(out).unwrap(), expected);
    }
}
