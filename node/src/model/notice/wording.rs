//! The notices as people read them.

use std::fmt;
use std::net::SocketAddr;
use std::time::Duration;

use decury::wire::gossip::ANNOUNCEMENT_PORT;

use super::Notice;
use crate::model::account_notice::name_taken;
use crate::model::person::Names;

fn progress(is_on: bool) -> &'static str {
    match is_on {
        true => "json mode and the page now show the progress of messages",
        false => "the progress of messages is no longer shown",
    }
}

/// A notice with the names that people see.
struct Worded<'a>(&'a Notice, &'a Names);

impl fmt::Display for Worded<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.write(f, self.1)
    }
}

impl fmt::Display for Notice {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.write(f, &Names::default())
    }
}

impl Notice {
    /// Returns the notice with display names. The commands in it keep the login names.
    pub fn worded(&self, names: &Names) -> String {
        Worded(self, names).to_string()
    }

    fn write(&self, f: &mut fmt::Formatter<'_>, names: &Names) -> fmt::Result {
        match self {
            Notice::PeerSuspected { group, user } => {
                write!(
                    f,
                    "{who} is not responding in #{group} and will be removed soon",
                    who = names.of(*user)
                )
            }
            Notice::PeerBack { group, user } => {
                write!(f, "{who} is responding again in #{group}", who = names.of(*user))
            }
            Notice::Alone { group } => {
                write!(f, "no other member of #{group} is reachable; they rejoin when the connection is back")
            }
            Notice::Unreachable { group, user, obstacle } => {
                write!(
                    f,
                    "{who} is in #{group}, but your computers cannot connect: {obstacle}",
                    who = names.of(*user)
                )
            }
            Notice::WaitingFor { group, user } => {
                write!(f, "#{group} is waiting for {who} to respond", who = names.of(*user))
            }
            Notice::TrackerLost
            | Notice::TrackerBack { .. }
            | Notice::TrackerFull { .. }
            | Notice::TrackerOutdated
            | Notice::TrackerAwaited { .. }
            | Notice::NotInYet { .. }
            | Notice::NameTaken { .. }
            | Notice::SignedInElsewhere => self.fmt_tracker(f),
            Notice::Account(account) => account.write(f, names),
            Notice::OrderDiffers { group, order, wanted } => {
                write!(f, "#{group} already exists and keeps its order: {order}, not {wanted}")
            }
            Notice::OrderConflict { .. } | Notice::NameConflict { .. } | Notice::MergeRefused { .. } => {
                self.fmt_apart(f)
            }
            Notice::PeerTried { .. }
            | Notice::NotFound { .. }
            | Notice::Firewall { .. }
            | Notice::InvitationPending { .. }
            | Notice::AddressChanged { .. }
            | Notice::AddressLost { .. }
            | Notice::Stranger { .. } => self.fmt_network(f),
            Notice::PeerMet { user, address } => write!(f, "found {who} at {address}", who = names.of(*user)),
            Notice::PeerSilent { address, from } => f.write_str(&silent(*address, *from)),
            Notice::NoLocalPeers { from } => f.write_str(&no_local_peers(*from)),
            Notice::KeyChanged { .. } | Notice::VerifyCode { .. } | Notice::Verified { .. } => {
                self.fmt_keys(f, names)
            }
            Notice::LeftUnheard { group } => {
                write!(f, "left #{group} before the others confirmed your last messages; some may be lost")
            }
            Notice::HistoryGap { group } => write!(f, "some earlier messages of #{group} are missing"),
            Notice::StoreTrouble { .. }
            | Notice::StoreBack { .. }
            | Notice::Exported { .. }
            | Notice::HistoryExcess(_)
            | Notice::Outbox { .. } => self.fmt_store(f, names),
            Notice::People(people) => people.write(f, names),
            Notice::Progress { is_on } => f.write_str(progress(*is_on)),
            Notice::Alerts { of } => write!(f, "{of}"),
            Notice::Away { slept } => write!(f, "you were away for {}", in_words(*slept)),
            Notice::Settled => f.write_str("up to date again after being away"),
        }
    }

    /// Formats notices about the tracker.
    fn fmt_tracker(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Notice::TrackerLost => {
                write!(f, "lost the connection to the tracker; still trying. Your groups continue without it")
            }
            Notice::TrackerBack { tracker, first: true } => write!(f, "signed in at {tracker}"),
            Notice::TrackerBack { tracker, first: false } => write!(f, "signed in again at {tracker}"),
            Notice::TrackerAwaited { group: Some(group) } => {
                write!(f, "waiting for a tracker to join #{group}")
            }
            Notice::TrackerAwaited { group: None } => f.write_str("waiting for a tracker to list the groups"),
            Notice::NotInYet { group } => {
                write!(f, "not in #{group} yet: waiting for a tracker; your line is queued")
            }
            Notice::TrackerOutdated => {
                f.write_str("the tracker cannot reach its database at the moment, so this may be out of date:")
            }
            Notice::TrackerFull { tracker } => f.write_str(&too_many_connections(*tracker)),
            Notice::NameTaken { user } => write!(f, "{}. Your groups continue without the tracker", name_taken(*user)),
            Notice::SignedInElsewhere => f.write_str(
                "you have signed in with another program, so this one is not signed in any more; your groups continue here",
            ),
            _ => Ok(()),
        }
    }

    /// Formats notices about users' keys.
    fn fmt_keys(&self, f: &mut fmt::Formatter<'_>, names: &Names) -> fmt::Result {
        match self {
            Notice::KeyChanged { user } => {
                let known = user.unmarked();
                write!(
                    f,
                    "{user} has a different key from the {known} you know: this may be someone else, or {known} has \
                     lost the data directory. Compare codes with !verify {user}"
                )
            }
            Notice::VerifyCode { user, code } => write!(
                f,
                "your code with {who} is {code}; if {who} reads the same to you, for example by phone, type \
                 !verify {user} {code}",
                who = names.of(*user)
            ),
            Notice::Verified { user } => write!(f, "{who} is verified; !lm shows it", who = names.of(*user)),
            _ => Ok(()),
        }
    }

    /// Formats notices about the store.
    fn fmt_store(&self, f: &mut fmt::Formatter<'_>, names: &Names) -> fmt::Result {
        match self {
            Notice::StoreTrouble { trouble } => {
                write!(f, "cannot save messages: {trouble}; still trying")
            }
            Notice::StoreBack { lost: 0 } => write!(f, "messages are saved again; none are missing"),
            Notice::StoreBack { lost } => {
                write!(f, "messages are saved again; {lost} are missing from the history")
            }
            Notice::Exported { count, missing } => {
                write!(f, "wrote {count} message{}", if *count == 1 { "" } else { "s" })?;
                if *missing > 0 {
                    write!(f, ", without {missing} earlier ones that are no longer stored")?;
                }
                Ok(())
            }
            Notice::HistoryExcess(excess) => write!(f, "{excess}"),
            Notice::Outbox { user, count: 1 } => {
                write!(
                    f,
                    "sending 1 private message to {who} again; it was not confirmed before you quit",
                    who = names.of(*user)
                )
            }
            Notice::Outbox { user, count } => write!(
                f,
                "sending {count} private messages to {who} again; they were not confirmed before you quit",
                who = names.of(*user)
            ),
            _ => Ok(()),
        }
    }

    /// Explains why two groups of one name stay apart.
    fn fmt_apart(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Notice::OrderConflict { group, order } => write!(
                f,
                "there is another #{group} with a different order than yours ({order}); you can continue here, but new \
                 members join the other one"
            ),
            Notice::NameConflict { group, user } => write!(
                f,
                "#{group} is split in two parts, and each has a member called {user}; they merge when one of these two \
                 leaves"
            ),
            Notice::MergeRefused { group } => write!(
                f,
                "#{group} is split in two parts, and the other one is full; you can continue here, and they merge when \
                 there is room"
            ),
            _ => Ok(()),
        }
    }

    /// Formats notices about the network and host names.
    fn fmt_network(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Notice::PeerTried { host } => write!(f, "looking for a peer at {host}"),
            Notice::Firewall { address, ports: [theirs, mine] } => {
                let ports = if theirs == mine { mine.to_string() } else { format!("{theirs}, {mine}") };
                write!(
                    f,
                    "Decury runs at {address}, but does not answer; a firewall there or here is likely. On both \
                     computers, allow incoming UDP at the ports {ports} and {ANNOUNCEMENT_PORT}"
                )
            }
            Notice::InvitationPending { group } => write!(
                f,
                "your invitation to #{group} is pending: no member has answered yet; still trying. What you write \
                 reaches them when one does. Check that the inviter's program runs, in a network that reaches yours; \
                 after a removal from the group, only new invitations work"
            ),
            Notice::Stranger { address, version: Some(version) } => write!(f, "{address} {version}"),
            Notice::Stranger { address, version: None } => {
                write!(f, "ignoring data from {address}: not Decury")
            }
            Notice::NotFound { name, why } => {
                write!(
                    f,
                    "cannot find the host {name} ({why}); still trying. Check the name and your network connection"
                )
            }
            Notice::AddressChanged { address } => {
                write!(f, "your address has changed to {address}")
            }
            Notice::AddressLost { lost, address: Some(address) } => {
                write!(f, "your computer no longer has the address {lost}; using {address} now")
            }
            Notice::AddressLost { lost, address: None } => {
                write!(f, "your computer no longer has the address {lost}; waiting for another one")
            }
            _ => Ok(()),
        }
    }
}

/// Formats a duration: in seconds up to two minutes, in minutes up to two hours.
fn in_words(duration: Duration) -> String {
    match duration.as_secs() {
        seconds @ 0..120 => format!("{seconds} s"),
        seconds @ 120..7_200 => format!("{} minutes", seconds / 60),
        seconds => format!("{} hours", seconds / 3_600),
    }
}

fn too_many_connections(tracker: SocketAddr) -> String {
    format!("the tracker at {tracker} has too many connections, in total or from your network; still trying")
}

fn silent(address: SocketAddr, from: Option<SocketAddr>) -> String {
    let advice = match from.is_some_and(|from| from.ip().is_loopback()) && !address.ip().is_loopback() {
        true => "This computer is in no network, or --bind names a loopback address",
        false => "Check that a node runs there, that its limits allow yours, and that no firewall blocks UDP",
    };
    format!("no answer from {address} over UDP{}; still trying. {advice}", origin(from))
}

fn no_local_peers(from: Option<SocketAddr>) -> String {
    let from = origin(from);
    format!(
        "no peers found in the local network{from}; still trying. Some networks hide computers from each \
         other: use !invite in a group and send the invitation, or !peer ADDR"
    )
}

/// Formats the address that a request came from.
fn origin(address: Option<SocketAddr>) -> String {
    address.map(|address| format!(" from {address}")).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_node_without_a_network_blames_no_firewall() {
        let of = |to: &str, from: &str| silent(to.parse().unwrap(), from.parse().ok());
        assert!(of("192.0.2.1:7467", "127.0.0.1:7467").contains("in no network"));
        assert!(of("192.0.2.1:7467", "192.0.2.2:7467").contains("firewall"));
        assert!(of("127.0.0.1:7000", "127.0.0.1:7467").contains("a node runs there"));
    }
}
