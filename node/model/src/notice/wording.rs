//! The notices as people read them.

use std::fmt;
use std::net::SocketAddr;
use std::time::Duration;

use decury::base::id::{GroupName, UserName};
use decury::membership::Exclusion;
use decury::wire::gossip::ANNOUNCEMENT_PORT;

use super::Notice;
use crate::Chat;
use crate::notice::account_notice::name_taken;
use crate::people::person::Names;
use crate::records::sync::SyncProgress;

impl fmt::Display for Notice {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.worded(&Names::default()))
    }
}

impl Notice {
    /// Returns the notice with display names. The commands in it keep the login names.
    pub fn worded(&self, names: &Names) -> String {
        match self {
            Notice::PeerSuspected { group, user } => {
                format!(
                    "{} is not responding in #{group}; if that lasts, the group goes on without them",
                    names.of(*user)
                )
            }
            Notice::PeerBack { group, user } => {
                format!("{} is responding again in #{group}", names.of(*user))
            }
            Notice::Alone { group } => {
                format!("no other member of #{group} is reachable; they rejoin when the connection is back")
            }
            Notice::Unreachable { group, user, obstacle } => {
                format!("{} is in #{group}, but your computers cannot connect: {obstacle}", names.of(*user))
            }
            Notice::WaitingFor { group, user } => {
                format!("#{group} is waiting for {} to respond", names.of(*user))
            }
            Notice::TrackerLost => {
                "lost the connection to the tracker; still trying. Your groups continue without it".to_owned()
            }
            Notice::TrackerBack { tracker, first: true } => format!("signed in at {tracker}"),
            Notice::TrackerBack { tracker, first: false } => format!("signed in again at {tracker}"),
            Notice::TrackerAwaited { group: Some(group) } => {
                format!("waiting for a tracker to join #{group}")
            }
            Notice::TrackerAwaited { group: None } => "waiting for a tracker to list the groups".to_owned(),
            Notice::NotInYet { group } => {
                format!("not in #{group} yet: waiting for a tracker; your line is queued")
            }
            Notice::TrackerOutdated => {
                "the tracker cannot reach its database at the moment, so this may be out of date:".to_owned()
            }
            Notice::TrackerFull { tracker } => format!(
                "the tracker at {tracker} has too many connections, in total or from your network; still \
                 trying"
            ),
            Notice::NameTaken { user } => {
                format!("{}. Your groups continue without the tracker", name_taken(*user))
            }
            Notice::SignedInElsewhere => {
                "you have signed in with another program, so this one is not signed in any more; your \
                 groups continue here"
                    .to_owned()
            }
            Notice::Account(account) => account.worded(names),
            Notice::OrderDiffers { group, order, wanted } => {
                format!("#{group} already exists and keeps its order: {order}, not {wanted}")
            }
            Notice::OrderConflict { group, order } => format!(
                "there is another #{group} with a different order than yours ({order}); you can continue \
                 here, but new members join the other one"
            ),
            Notice::NameConflict { group, user } => format!(
                "two users in #{group} are called {user}, and cannot be in it at the same time while a member has an older \
                 version of Decury or uses the library"
            ),
            Notice::MergeRefused { group } => format!(
                "#{group} is full: ten members are connected. You wait, and get in automatically when one of them \
                 disconnects; what you write until then reaches them afterwards"
            ),
            Notice::PeerTried { host } => format!("looking for a peer at {host}"),
            Notice::Firewall { address, ports: [theirs, mine] } => {
                let ports = if theirs == mine { mine.to_string() } else { format!("{theirs}, {mine}") };
                format!(
                    "Decury runs at {address}, but does not answer; a firewall there or here is likely. On \
                     both computers, allow incoming UDP at the ports {ports} and {ANNOUNCEMENT_PORT}"
                )
            }
            Notice::InvitationPending { group } => format!(
                "your invitation to #{group} is pending: no member has answered yet; still trying. What \
                 you write reaches them when one does. Check that the inviter's program runs, in a network \
                 that reaches yours; after a removal from the group, only new invitations work"
            ),
            Notice::Stranger { address, version: Some(version) } => format!("{address} {version}"),
            Notice::Stranger { address, version: None } => {
                format!("ignoring data from {address}: it does not look like Decury's")
            }
            Notice::NarrowPath { user } => format!(
                "the network drops large packets on the way to {}, so you are connected only if someone else can relay. \
                 A VPN or tunnel is the usual cause: set its MTU to 1280 or more",
                names.of(*user)
            ),
            Notice::KeptOut { group, user, is_own, exclusion } => {
                kept_out(*group, &names.of(*user).to_string(), *is_own, *exclusion)
            }
            Notice::FaultTooSlow { delay, suspect_after, rests } => {
                fault_too_slow(*delay, *suspect_after, *rests)
            }
            Notice::NotFound { name, why } => format!(
                "cannot find the host {name} ({why}); still trying. Check the name and your network \
                 connection"
            ),
            Notice::AddressChanged { address } => format!("your address has changed to {address}"),
            Notice::AddressLost { lost, address: Some(address) } => {
                format!("your computer no longer has the address {lost}; using {address} now")
            }
            Notice::AddressLost { lost, address: None } => {
                format!("your computer no longer has the address {lost}; waiting for another one")
            }
            Notice::PeerMet { user, address } => format!("found {} at {address}", names.of(*user)),
            Notice::PeerSilent { address, from } => silent(*address, *from),
            Notice::NoLocalPeers { from } => format!(
                "no peers found in the local network{}; still trying. Some networks hide computers from \
                 each other: use !invite in a group and send the invitation, or !peer ADDR",
                origin(*from)
            ),
            Notice::KeyChanged { user } => format!(
                "is {user} your {who} with a new key, or someone else? If it is {who}, compare codes with !verify {user}. If not, \
                 type !verify {user} --other",
                who = names.of(user.unmarked())
            ),
            Notice::VerifyCode { user, code, replaces: None } => format!(
                "your code with {who} is {code}; if {who} reads the same to you, for example by phone, \
                 type !verify {user} {code}",
                who = names.of(*user)
            ),
            Notice::VerifyCode { user, code, replaces: Some(known) } => format!(
                "your code with {user} is {code}. Call the {who} you know. If they read the same to you, type !verify {user} \
                 {code}: this key then gets your conversation with {who}, and the old one gets nothing more. For someone else of \
                 that name, type !verify {user} --other",
                who = names.of(*known)
            ),
            Notice::Verified { user, former: None } => {
                format!("{} is verified; !lm shows it", names.of(*user))
            }
            Notice::Verified { user, former: Some(_) } => {
                format!("{} goes on with the new key; the old one gets nothing more", names.of(*user))
            }
            Notice::LeftUnheard { group } => {
                format!(
                    "left #{group} before the others confirmed it; if you have just written there, they may lack that"
                )
            }
            Notice::HistoryGap { group } => format!("some earlier messages of #{group} are missing"),
            &Notice::Syncing(SyncProgress { chat, source, count, expected }) => {
                format!(
                    "fetching {} from {}: {count} of about {expected}",
                    earlier(chat, expected),
                    source_of(source, names)
                )
            }
            &Notice::Synced(SyncProgress { chat, source, count, .. }) => {
                format!("fetched {count} {} from {}", earlier(chat, count), source_of(source, names))
            }
            Notice::Device(device) => device.worded(names),
            Notice::Upkeep(upkeep) => upkeep.worded(),
            Notice::Carried { user, by } => format!(
                "{} keeps what you wrote to {who}, sealed, and hands it over when {who} is back",
                names.of(*by),
                who = names.of(*user)
            ),
            Notice::OnlyHere { group } => format!(
                "no other member has confirmed what you last wrote in #{group}; they get it when you and one of them are both running \
                 again"
            ),
            Notice::FileOnlyHere { name } => {
                format!("no one has fetched {name} yet; that only works while you are running")
            }
            Notice::MemberLeft { group, user } => format!("{} has left #{group} for good", names.of(*user)),
            Notice::ClockAhead { user, ahead } => format!(
                "the clock of {} is {} ahead of yours. Until both are right, times are wrong, and messages from people \
                 who are apart can be out of order",
                names.of(*user),
                in_words(*ahead)
            ),
            Notice::StoreTrouble { trouble } => format!("cannot save messages: {trouble}; still trying"),
            Notice::StoreBack { lost: 0 } => "messages are saved again; none are missing".to_owned(),
            Notice::StoreBack { lost } => {
                format!("messages are saved again; {lost} are missing from the history")
            }
            Notice::Exported { count, missing } => {
                let wrote = format!("wrote {count} message{}", if *count == 1 { "" } else { "s" });
                match missing {
                    0 => wrote,
                    _ => format!("{wrote}, without {missing} earlier ones that are no longer stored"),
                }
            }
            Notice::HistoryExcess(excess) => excess.to_string(),
            Notice::Outbox { user, count: 1 } => format!(
                "sending 1 private message to {} again; it was not confirmed in the last run",
                names.of(*user)
            ),
            Notice::Outbox { user, count } => format!(
                "sending {count} private messages to {} again; they were not confirmed in the last run",
                names.of(*user)
            ),
            Notice::People(people) => people.worded(names),
            Notice::Key(key) => key.worded(names),
            Notice::Membership(membership) => membership.worded(names),
            Notice::Progress { is_on: true } => {
                "json mode and the page now show the progress of messages".to_owned()
            }
            Notice::Progress { is_on: false } => "the progress of messages is no longer shown".to_owned(),
            Notice::Alerts { of, chat: None } => of.to_string(),
            Notice::Alerts { of, chat: Some(chat) } => format!("for {}, {of}", String::from(*chat)),
            Notice::AlertChoices(rules) => rules.to_string(),
            Notice::Away { slept } => format!("you were away for {}", in_words(*slept)),
            Notice::Settled => "up to date again after being away".to_owned(),
        }
    }
}

/// Formats a duration: in seconds up to two minutes, in minutes up to two hours, in hours up to two days.
fn in_words(duration: Duration) -> String {
    match duration.as_secs() {
        seconds @ 0..120 => format!("{seconds} s"),
        seconds @ 120..7_200 => format!("{} minutes", seconds / 60),
        seconds @ 7_200..172_800 => format!("{} hours", seconds / 3_600),
        seconds => format!("{} days", seconds / 86_400),
    }
}

/// Names so many messages that sync brings.
fn earlier(chat: Chat, count: u32) -> String {
    let messages = if count == 1 { "message" } else { "messages" };
    match chat {
        Chat::Group(group) => format!("earlier {messages} of #{group}"),
        Chat::User(_) => format!("earlier private {messages}"),
    }
}

fn silent(address: SocketAddr, from: Option<SocketAddr>) -> String {
    let advice = match from.is_some_and(|from| from.ip().is_loopback()) && !address.ip().is_loopback() {
        true => "Probably this computer is in no network, or --bind names a loopback address",
        false if cfg!(target_os = "macos") => {
            "Check that a node runs there, that its limits allow yours, that no firewall blocks UDP, and that macOS \
             allows this program the local network (System Settings, Privacy & Security)"
        }
        false => "Check that a node runs there, that its limits allow yours, and that no firewall blocks UDP",
    };
    format!("no answer from {address} over UDP{}; still trying. {advice}", origin(from))
}

/// Formats the address that a request came from.
fn origin(address: Option<SocketAddr>) -> String {
    address.map(|address| format!(" from {address}")).unwrap_or_default()
}

fn source_of(source: Option<UserName>, names: &Names) -> String {
    source.map_or("your other computer".to_owned(), |user| names.of(user))
}

fn kept_out(group: GroupName, user: &str, is_own: bool, exclusion: Exclusion) -> String {
    let who = if is_own { "you are".to_owned() } else { format!("{user} is") };
    // One who is kept out has bad links to all, so it would be wrong to name one of them.
    let connection = if is_own { "your connection".to_owned() } else { format!("the connection to {user}") };
    let why = match exclusion {
        Exclusion::Slow(trip) => format!(
            "an answer over {connection} takes {:.1} s, and everyone would have to wait that long. To allow it, all \
             members restart with --suspect-after {}s",
            trip.as_secs_f64(),
            Exclusion::suspect_after_for(trip).as_secs()
        ),
        Exclusion::Lossy(percent) => format!(
            "{connection} loses {percent}% of its packets, which would hold everyone up. That ends by \
             itself when the connection is good again; a cable or a place nearer to the Wi-Fi may help"
        ),
        Exclusion::Unsteady(wait) => format!(
            "{connection} keeps failing, which would hold everyone up. That ends by itself when it has \
             been good for {} s",
            wait.as_secs()
        ),
    };
    format!("{who} kept out of #{group}: {why}. Messages of the meantime are exchanged afterwards")
}

fn fault_too_slow(delay: Duration, suspect_after: Duration, rests: bool) -> String {
    let outcome = match rests {
        true => "or the group splits until it has adapted",
        false => "or members who reach each other quickly go on without the slow one",
    };
    format!(
        "a delay of {delay:?} is more than the suspicion time of {suspect_after:?} allows: messages take a relay \
         if there is one, {outcome}. To allow this delay in both directions, all members restart with --suspect-after {}s",
        Exclusion::suspect_after_for(delay * 2).as_secs()
    )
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
