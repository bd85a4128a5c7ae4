//! `tracker groups`: queries a tracker for its open groups, and prints them with their members.

use std::io::{self, Write};
use std::net::SocketAddr;

use decury::base::id::UserName;
use decury::identity::KeyPair;
use decury::io::random_bytes;
use serde_json::json;

use crate::ask::{AskError, ask};
use crate::protocol::messages::{OpenGroup, TrackerAnswer, TrackerRequest};
use crate::protocol::token::TrackerToken;

/// Writes the groups to `out`: one JSON object per line, or a table.
pub(crate) fn show(
    trackers: &[SocketAddr],
    token: Option<TrackerToken>,
    json: bool,
    out: &mut impl Write,
) -> Result<(), AskError> {
    let keys = KeyPair::from_bytes(random_bytes()?);
    let mut groups = Vec::new();
    for answer in ask(trackers, keys, token, TrackerRequest::OpenGroups { after: None })? {
        if let TrackerAnswer::OpenGroups { groups: page, .. } = answer {
            groups.extend(page);
        }
    }
    let written = if json { lines(&groups, out) } else { table(&groups, out) };
    written.and_then(|()| out.flush()).map_err(AskError::Output)
}

fn members(group: &OpenGroup) -> Vec<&str> {
    group.members.iter().map(UserName::as_str).collect()
}

fn lines(groups: &[OpenGroup], out: &mut impl Write) -> io::Result<()> {
    for group in groups {
        let line =
            json!({ "group": group.name.as_str(), "order": group.order.as_str(), "members": members(group) });
        writeln!(out, "{line}")?;
    }
    Ok(())
}

fn table(groups: &[OpenGroup], out: &mut impl Write) -> io::Result<()> {
    let Some(width) = groups.iter().map(|group| group.name.as_str().len()).max() else {
        return writeln!(out, "no open groups");
    };
    for group in groups {
        writeln!(
            out,
            "{:<width$}  {:<6}  {}",
            group.name.as_str(),
            group.order.as_str(),
            members(group).join(", ")
        )?;
    }
    Ok(())
}
