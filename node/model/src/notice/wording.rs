//! The notices as people read them.

use std::fmt;
use std::net::SocketAddr;
use std::time::Duration;

use decury::base::id::{GroupName, UserName};
use decury::base::version::OtherVersion;
use decury::membership::Exclusion;
use decury::wire::gossip::ANNOUNCEMENT_PORT;

use super::Notice;
use super::presentation::Lifetime::{Kept, Standing, Unseen, UntilDismissed};
use super::presentation::{Lifetime, Presentation, Severity, plain, quiet, warning};
use super::question::confirmation;
use crate::base::obstacle::in_tenths;
use crate::records::sync::SyncProgress;
use crate::size;
use crate::{Argument, Chat, HostName, Naming, Program, Replaced, Sentence, english, plural, sentence};

impl fmt::Display for Notice {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.sentence().fmt(f)
    }
}

impl Notice {
    /// Returns the notice for a person who types commands.
    pub fn sentence(&self) -> Sentence {
        self.presentation().sentence
    }

    /// Returns the notice for a person who has buttons.
    pub fn for_page(&self, names: &dyn Naming) -> String {
        let Presentation { sentence, clicks, .. } = self.presentation();
        let sentence = match clicks {
            Some(advice) => Sentence::advising(sentence.fact(), advice),
            None => sentence.fact(),
        };
        sentence.capitalised().with_full_stop().isolated(names)
    }

    /// Returns how serious the notice is.
    pub fn severity(&self) -> Severity {
        self.presentation().severity
    }

    /// Returns how long a screen shows the notice.
    pub fn lifetime(&self) -> Lifetime {
        self.presentation().lifetime
    }

    pub(super) fn presentation(&self) -> Presentation {
        match self {
            Notice::PeerSuspected { group, user } => plain(sentence!(
                "{user} is not responding in {group}; if that lasts, the group goes on without them"
            ))
            .lasts(Standing),
            Notice::PeerBack { group, user } => quiet(sentence!("{user} is responding again in {group}")),
            Notice::Alone { group } => plain(sentence!(
                "no other member of {group} is reachable; they rejoin when the connection is back"
            ))
            .lasts(Standing),
            Notice::Unreachable { group, user, obstacle } => {
                plain(sentence!("{user} is in {group}, but you are not connected: {obstacle}"))
                    .lasts(Standing)
            }
            Notice::WaitingFor { group, user } => {
                plain(sentence!("{group} is waiting for {user} to respond"))
            }
            Notice::NoTracker { trackers, why, program } => {
                no_tracker(trackers, why.as_deref(), *program).lasts(Standing)
            }
            Notice::TrackerLost => {
                plain(sentence!("lost the connection to the tracker; still trying. Your groups continue without it"))
                    .lasts(Standing)
            }
            Notice::TrackerBack { tracker, first: true } => quiet(sentence!("signed in at {tracker}")),
            Notice::TrackerBack { tracker, first: false } => quiet(sentence!("signed in again at {tracker}")),
            Notice::TrackerAwaited { group: Some(group) } => {
                quiet(sentence!("waiting for a tracker to join {group}"))
            }
            Notice::TrackerAwaited { group: None } => quiet(sentence!("waiting for a tracker to list the groups")),
            Notice::NotInYet { group } => {
                quiet(sentence!("not in {group} yet: waiting for a tracker; your line is queued"))
            }
            Notice::TrackerOutdated => {
                plain(sentence!("the tracker cannot reach its database at the moment, so this may be out of date:"))
            }
            Notice::TrackerFull { tracker } => plain(sentence!(
                "the tracker at {tracker} has too many connections, in total or from your network; still \
                 trying"
            ))
            .lasts(Standing),
            Notice::NameTaken { user } => {
                plain(sentence!("the tracker knows the name {user:#} under another key, perhaps one that you have lost. Your groups continue without the tracker"))
                    .typing(english!("restore your key with `identity import FILE`, ask the operator to run `tracker forget {user:#}`, or choose another --name"))
                    .clicking(sentence!("If the name is yours, ask whoever runs the tracker to run “tracker forget {user:#}”. Decury then signs in by itself"))
                    .lasts(Standing)
            }
            Notice::SignedInElsewhere => plain(
                sentence!("you have signed in with another program, so this one is not signed in any more; your \
                 groups continue here"),
            )
            .lasts(Standing),
            Notice::Account(account) => account.presentation(),
            Notice::OrderDiffers { group, order, wanted } => {
                plain(sentence!("{group} already exists and keeps its order: {order}, not {wanted}"))
            }
            Notice::OrderConflict { group, order } => plain(sentence!(
                "there is another {group} with a different order than yours ({order}); you can continue \
                 here, but new members join the other one"
            ))
            .lasts(Standing),
            Notice::NameConflict { group, user } => plain(sentence!(
                "two users in {group} are called {user}, and cannot be in it at the same time while a \
                 member is a program that uses the library"
            ))
            .lasts(Standing),
            Notice::MergeRefused { group } => plain(sentence!(
                "{group} is full: ten members are connected. You wait, and get in automatically when one of \
                 them disconnects; what you write until then reaches them afterwards"
            ))
            .lasts(Standing),
            Notice::PeerTried { host } => plain(sentence!("looking for a peer at {host}")),
            Notice::Firewall { address, ports: [theirs, mine] } => {
                let ports = if theirs == mine { mine.to_string() } else { format!("{theirs}, {mine}") };
                plain(sentence!(
                    "Decury runs at {address}, but has not answered so far; unless the connection is bad, a firewall \
                     there or here is likely. On both computers, allow incoming UDP at the ports {ports} and \
                     {ANNOUNCEMENT_PORT}"
                ))
            }
            Notice::InvitationPending { group, other_tracker: Some(tracker) } => plain(sentence!(
                "your invitation to {group} is pending: no member has answered directly, and you don't use their \
                 tracker; still trying. To move all your groups to it, quit, and start once with --tracker {tracker}"
            ))
            .lasts(Standing),
            Notice::InvitationPending { group, other_tracker: None } => plain(sentence!(
                "your invitation to {group} is pending: no member has answered yet; still trying. What you \
                 write reaches them when one does. Check that the inviter's program runs, in a network that \
                 reaches yours; after a removal from the group, only new invitations work"
            ))
            .lasts(Standing),
            Notice::Stranger { address, version: Some(version) } => plain(other_version(address, *version)),
            Notice::Stranger { address, version: None } => {
                plain(sentence!("ignoring data from {address}: it does not look like Decury's"))
            }
            Notice::Outdated { is_own: true, .. } => warning(sentence!(
                "another computer of yours has an older version of Decury; update it, so that the two can talk"
            ))
            .lasts(Standing),
            Notice::Outdated { user, .. } => warning(sentence!(
                "{user} has an older version of Decury, and must update it to talk to you"
            ))
            .lasts(Standing),
            Notice::NarrowPath { user } => plain(sentence!(
                "large packets to {user} were not confirmed in time, although small ones were, so you are \
                 connected only if someone else can relay. The link may be slow. Or a VPN or tunnel drops large \
                 packets: then set its MTU to 1280 or more"
            )),
            Notice::KeptOut { group, user, is_own, exclusion } => {
                plain(kept_out(*group, *user, *is_own, *exclusion)).lasts(Standing)
            }
            Notice::FaultTooSlow { delay, suspect_after, rests } => {
                plain(Sentence::words(fault_too_slow(*delay, *suspect_after, *rests)))
            }
            Notice::NotFound { name, why } => plain(sentence!(
                "cannot find the host {name} ({why}); still trying. Check the name and your network \
                 connection"
            )),
            Notice::AddressChanged { address } => quiet(sentence!("your address has changed to {address}")),
            Notice::AddressLost { lost, address: Some(address) } => {
                quiet(sentence!("your computer no longer has the address {lost}; using {address} now"))
            }
            Notice::AddressLost { lost, address: None } => {
                quiet(sentence!("your computer no longer has the address {lost}; waiting for another one"))
            }
            Notice::PeerMet { user, address } => quiet(sentence!("found {user} at {address}")),
            Notice::PeerSilent { address, from } => plain(silent(*address, *from)).lasts(Standing),
            Notice::NoLocalPeers { from } => {
                plain(match from {
                    Some(from) => sentence!(
                        "no one else was found in your network from {from}; still trying. Some networks hide \
                         computers from each other"
                    ),
                    None => sentence!(
                        "no one else was found in your network; still trying. Some networks hide computers from \
                         each other"
                    ),
                })
                .typing(english!("another `node` needs --discover too. Or use !invite in a group and send the invitation, or !peer ADDR"))
                .clicking(sentence!("an invitation may still work"))
                .lasts(Standing)
            }
            Notice::KeyChanged { user, candidates } => who_is(*user, candidates).lasts(Standing),
            Notice::KeySighted { user, candidates } => who_is(*user, candidates).lasts(Unseen),
            Notice::VerifyCode { user, code, replaces: None, is_revocable: true } => {
                second_thoughts(*user, code)
            }
            Notice::VerifyCode { user, code, replaces, .. } => comparison(*user, code, *replaces),
            Notice::Verified { user, former: None } => {
                plain(sentence!("{user} is verified")).typing(english!("!lm shows it"))
            }
            Notice::Verified { user, former: Some(_) } => plain(sentence!(
                "{user} now uses the new key; the old one gets nothing more of your conversation"
            )),
            Notice::LeftUnheard { group } => plain(sentence!(
                "left {group} before the others confirmed it; if you have just written there, they may lack \
                 that"
            ))
            .lasts(Kept),
            Notice::HistoryGap { group } => {
                plain(sentence!("some earlier messages of {group} may be missing")).lasts(Kept)
            }
            &Notice::Syncing(SyncProgress { chat, source, count, expected }) => {
                plain(fetching(chat, source, count, expected)).lasts(Standing)
            }
            &Notice::Synced(SyncProgress { chat, source, count, .. }) => quiet(fetched(chat, source, count)),
            Notice::Device(device) => device.presentation(),
            Notice::Upkeep(upkeep) => upkeep.presentation(),
            Notice::Carried { user, by } => plain(sentence!(
                "{by} keeps what you wrote to {user}, sealed, and hands it over when {user} is back"
            )),
            Notice::NoPrivateMessages { user } => plain(sentence!(
                "{user} is another kind of program, such as a bot; it gets only plain text, and only while you share a group"
            ))
            .lasts(UntilDismissed),
            Notice::OnlyHere { group } => plain(sentence!(
                "no other member has confirmed what you last wrote in {group}; they get it when you and one \
                 of them are both running again"
            )),
            Notice::FileOnlyHere { name } => {
                plain(sentence!("no one has fetched {name} yet; that only works while you are running"))
            }
            Notice::FileDamaged { name } => warning(sentence!(
                "your copy of {name} is damaged or gone; it is replaced once someone who has the file is in reach, or you send it again"
            ))
            .lasts(Standing),
            Notice::StrayFilesDeleted => quiet(sentence!("the files without a message are deleted")),
            Notice::StrangersWait => warning(sentence!(
                "private messages from strangers fill their 64 MiB, so further ones wait with their senders; answer or \
                 delete some of those conversations"
            ))
            .lasts(UntilDismissed),
            Notice::HistoryFull { chat, limit } => warning(sentence!(
                "the conversation {chat} has reached its limit of {size}, so its oldest messages are now deleted, with \
                 their files. If you have set that limit, a start with --history none lifts it",
                size = size(*limit)
            ))
            .lasts(UntilDismissed),
            Notice::LargestConversation { chat, bytes } => warning(sentence!(
                "the largest conversation is {chat}, with {size}; delete it or some of its files, or free other room \
                 on the disk",
                size = size(*bytes)
            )),
            Notice::MemberLeft { group, user } => {
                plain(sentence!("{user} has left {group} for good")).lasts(Kept)
            }
            Notice::ClockAhead { user, ahead } => plain(sentence!(
                "the clock of {user} is {duration} ahead of yours. Until both are right, times are wrong, \
                 and messages from people who are apart can be out of order",
                duration = in_words(*ahead)
            )),
            Notice::StoreTrouble { trouble } => {
                warning(sentence!("cannot save messages: {trouble}; still trying")).lasts(Standing)
            }
            Notice::StoreBack { lost: 0 } => plain(sentence!("messages are saved again; none are missing")),
            Notice::StoreBack { lost } => {
                plain(plural!("messages are saved again; {count} are missing from the history", count = lost))
            }
            Notice::Exported { count, missing: 0 } => {
                quiet(plural!("wrote {count} message", "wrote {count} messages"))
            }
            Notice::Exported { count, missing } => quiet(plural!(
                "wrote {count} message, without {missing} earlier ones that are no longer stored",
                "wrote {count} messages, without {missing} earlier ones that are no longer stored"
            )),
            Notice::HistoryExcess(excess) => warning(excess.to_sentence()),
            Notice::Outbox { user, count } => quiet(plural!(
                "sending {count} private message to {user} again; it was not confirmed in the last run",
                "sending {count} private messages to {user} again; they were not confirmed in the last run"
            )),
            Notice::People(people) => people.presentation(),
            Notice::Key(key) => key.presentation(),
            Notice::Membership(membership) => membership.presentation(),
            Notice::Pinning { .. } => plain(sentence!("everyone who joins later can read this message")),
            Notice::Progress { is_on: true } => {
                quiet(english!("json mode and the page now show the progress of messages"))
            }
            Notice::Progress { is_on: false } => quiet(english!("the progress of messages is no longer shown")),
            Notice::Alerts { of, chat: None } => plain(of.to_sentence()),
            Notice::Alerts { of, chat: Some(chat) } => {
                plain(sentence!("for {chat}, {rule}", rule = of))
            }
            Notice::AlertChoices(rules) => plain(Sentence::words(rules)),
            Notice::Away { slept } => plain(sentence!("you were away for {duration}", duration = in_words(*slept))),
            Notice::Settled => quiet(sentence!("up to date again after being away")),
        }
    }
}

fn no_tracker(trackers: &[HostName], why: Option<&str>, program: Program) -> Presentation {
    let places = Sentence::list(trackers, Sentence::COMMA);
    if let Some(why) = why.map(Sentence::words) {
        return plain(sentence!("you are not signed in at the tracker at {places}: {why}"));
    }
    let advice = match program {
        Program::Node if trackers.iter().all(is_on_this_computer) => {
            "Probably none runs there: start one with `tracker`, or run it in this program with `node --host`. To meet \
             `decury`, which needs no tracker, start with `node --discover`"
        }
        Program::Node => {
            "Perhaps none runs there, a firewall is in the way, or it listens only on its own computer: see \
             `tracker --listen`"
        }
        Program::Decury => {
            "If it has moved, start with `decury --tracker ADDR`; `decury --no-tracker` forgets it"
        }
    };
    plain(sentence!("no tracker answers at {places}; still trying")).typing(Sentence::words(advice)).clicking(
        sentence!(
            "Until one does, people in other networks may be out of reach. Ask its owner whether it has moved"
        ),
    )
}

fn is_on_this_computer(host: &HostName) -> bool {
    match host {
        HostName::Address(address) => address.ip().is_loopback(),
        HostName::Name(name) => name.starts_with("localhost:"),
    }
}

fn who_is(user: UserName, candidates: &[UserName]) -> Presentation {
    // Translators: this stands between the names of a list.
    let known = Sentence::list(candidates, Sentence::OR);
    let yes = |person| match candidates.len() {
        1 => english!("If it is {person}, compare codes with !verify {user:#}"),
        _ => english!("If it is {person}, compare codes with !verify {user:#} --as {person:#}"),
    };
    let answers = Sentence::list(candidates.iter().map(yes), ". ");
    warning(sentence!("is {user} your {known} with a new key, or someone else?"))
        .typing(english!("{answers}. If not, type !verify {user:#} --other"))
}

fn comparison(user: UserName, code: &str, replaces: Option<Replaced>) -> Presentation {
    let yes = confirmation(user, code, replaces);
    let mut advice = english!("your code with {user} is {code}; if it matches, type {yes}");
    let mut fact = sentence!("call {user}, who must see the same code");
    if let Some(Replaced { person, is_online, .. }) = replaces {
        advice = english!("{advice}. For someone else of that name, type !verify {user:#} --other");
        fact = match is_online {
            true => sentence!(
                "{person} is online right now with the old key, so this may be someone else. To be sure, call \
                 the {person} you know, who must see the same code. If it matches, this key gets your \
                 conversation with {person}, and the old one gets nothing more"
            ),
            false => sentence!(
                "call the {person} you know, who must see the same code. If it matches, this key gets your \
                 conversation with {person}, and the old one gets nothing more"
            ),
        };
    }
    quiet(fact).typing(advice).clicking(sentence!("They find the code under “Compare codes” at your name"))
}

fn second_thoughts(user: UserName, code: &str) -> Presentation {
    let yes = confirmation(user, code, None);
    quiet(sentence!(
        "call the {user} you know, who must see the same code. You have accepted this key in the place of an \
         earlier one; if {user} still uses that one, this is someone else"
    ))
    .typing(english!(
        "your code with {user} is {code}; if it matches, type {yes}. To take your answer back, type !verify \
         {user:#} --other"
    ))
    .clicking(sentence!("They find the code under “Compare codes” at your name"))
}

/// Formats a duration: in seconds up to two minutes, in minutes up to two hours, in hours up to two days.
fn in_words(duration: Duration) -> Sentence {
    match duration.as_secs() {
        count @ 0..120 => sentence!("{count} s"),
        seconds @ 120..7_200 => plural!("{count} minutes", count = seconds / 60),
        seconds @ 7_200..172_800 => plural!("{count} hours", count = seconds / 3_600),
        seconds => plural!("{count} days", count = seconds / 86_400),
    }
}

fn other_version(address: &SocketAddr, version: OtherVersion) -> Sentence {
    match version {
        OtherVersion::Older => {
            sentence!("{address} uses an older version of Decury; it must be updated to talk to this program")
        }
        OtherVersion::Newer => {
            sentence!("{address} uses a newer version of Decury; update this program to talk to it")
        }
    }
}

/// Says how far sync has come. Without a source, that is another computer of the user.
fn fetching(chat: Chat, source: Option<UserName>, done: u32, count: u32) -> Sentence {
    match (chat, source) {
        (Chat::Group(group), Some(user)) => plural!(
            "fetching earlier message of {group} from {user}: {done} of about {count}",
            "fetching earlier messages of {group} from {user}: {done} of about {count}"
        ),
        (Chat::Group(group), None) => plural!(
            "fetching earlier message of {group} from your other computer: {done} of about {count}",
            "fetching earlier messages of {group} from your other computer: {done} of about {count}"
        ),
        (Chat::User(_), Some(user)) => plural!(
            "fetching earlier private message from {user}: {done} of about {count}",
            "fetching earlier private messages from {user}: {done} of about {count}"
        ),
        (Chat::User(_), None) => plural!(
            "fetching earlier private message from your other computer: {done} of about {count}",
            "fetching earlier private messages from your other computer: {done} of about {count}"
        ),
    }
}

fn fetched(chat: Chat, source: Option<UserName>, count: u32) -> Sentence {
    match (chat, source) {
        (Chat::Group(group), Some(user)) => plural!(
            "fetched {count} earlier message of {group} from {user}",
            "fetched {count} earlier messages of {group} from {user}"
        ),
        (Chat::Group(group), None) => plural!(
            "fetched {count} earlier message of {group} from your other computer",
            "fetched {count} earlier messages of {group} from your other computer"
        ),
        (Chat::User(_), Some(user)) => plural!(
            "fetched {count} earlier private message from {user}",
            "fetched {count} earlier private messages from {user}"
        ),
        (Chat::User(_), None) => plural!(
            "fetched {count} earlier private message from your other computer",
            "fetched {count} earlier private messages from your other computer"
        ),
    }
}

fn silent(address: SocketAddr, from: Option<SocketAddr>) -> Sentence {
    let advice = match from.is_some_and(|from| from.ip().is_loopback()) && !address.ip().is_loopback() {
        true => sentence!("Probably this computer is in no network, or --bind names a loopback address"),
        false if cfg!(target_os = "macos") => sentence!(
            "Check that a node runs there, that its limits allow yours, that no firewall blocks UDP, and \
             that macOS allows this program the local network (System Settings, Privacy & Security)"
        ),
        false => sentence!(
            "Check that a node runs there, that its limits allow yours, and that no firewall blocks UDP"
        ),
    };
    let fact = match from {
        Some(from) => sentence!("no answer from {address} over UDP from {from}; still trying"),
        None => sentence!("no answer from {address} over UDP; still trying"),
    };
    Sentence::list([fact, advice], Sentence::FULL_STOP)
}

/// One who is kept out has bad links to all, so it would be wrong to name one of them.
fn kept_out(group: GroupName, user: UserName, is_own: bool, exclusion: Exclusion) -> Sentence {
    let fact = match (exclusion, is_own) {
        (Exclusion::Slow(trip), true) => sentence!(
            "you are kept out of {group}: an answer over your connection takes {seconds} s, and everyone would \
             have to wait that long",
            seconds = in_tenths(trip)
        ),
        (Exclusion::Slow(trip), false) => sentence!(
            "{user} is kept out of {group}: an answer over the connection to {user} takes {seconds} s, and \
             everyone would have to wait that long",
            seconds = in_tenths(trip)
        ),
        (Exclusion::Lossy(percent), true) => sentence!(
            "you are kept out of {group}: your connection has lost {percent}% of its packets, which would hold \
             everyone up"
        ),
        (Exclusion::Lossy(percent), false) => sentence!(
            "{user} is kept out of {group}: the connection to {user} has lost {percent}% of its packets, which \
             would hold everyone up"
        ),
        (Exclusion::Unsteady(_), true) => {
            sentence!(
                "you are kept out of {group}: your connection keeps failing, which would hold everyone up"
            )
        }
        (Exclusion::Unsteady(_), false) => sentence!(
            "{user} is kept out of {group}: the connection to {user} keeps failing, which would hold everyone up"
        ),
    };
    let way_back = match exclusion {
        Exclusion::Slow(trip) => sentence!(
            "To allow it, all members restart with --suspect-after {seconds}s",
            seconds = Exclusion::suspect_after_for(trip).as_secs()
        ),
        Exclusion::Lossy(_) => sentence!(
            "That ends by itself when the connection is good again; a cable or a place nearer to the Wi-Fi may help"
        ),
        Exclusion::Unsteady(wait) => {
            sentence!("That ends by itself when it has been good for {seconds} s", seconds = wait.as_secs())
        }
    };
    let messages = sentence!("Messages of the meantime are exchanged afterwards");
    Sentence::list([fact, way_back, messages], Sentence::FULL_STOP)
}

fn fault_too_slow(delay: Duration, suspect_after: Duration, rests: bool) -> String {
    let outcome = match rests {
        true => "or the group splits until it has adapted",
        false => "or members who reach each other quickly go on without the slow one",
    };
    format!(
        "a delay of {delay:?} is more than the suspicion time of {suspect_after:?} allows: messages take a \
         relay if there is one, {outcome}. To allow this delay in both directions, all members restart with \
         --suspect-after {}s",
        Exclusion::suspect_after_for(delay * 2).as_secs()
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_node_without_a_network_blames_no_firewall() {
        let of = |to: &str, from: &str| silent(to.parse().unwrap(), from.parse().ok()).to_string();
        assert!(of("192.0.2.1:7467", "127.0.0.1:7467").contains("in no network"));
        assert!(of("192.0.2.1:7467", "192.0.2.2:7467").contains("firewall"));
        assert!(of("127.0.0.1:7000", "127.0.0.1:7467").contains("a node runs there"));
    }

    #[test]
    fn the_advice_about_a_silent_tracker_fits_its_place_and_the_program() {
        for (tracker, program, advice) in [
            ("127.0.0.1:7400", Program::Node, "Probably none runs there"),
            ("192.0.2.7:7400", Program::Node, "Perhaps none runs there, a firewall"),
            ("192.0.2.7:7400", Program::Decury, "If it has moved"),
        ] {
            let trackers = vec![HostName::Address(tracker.parse().unwrap())];
            let text = Notice::NoTracker { trackers, why: None, program }.to_string();
            assert!(
                text.starts_with(&format!("no tracker answers at {tracker}; still trying. {advice}")),
                "{text}"
            );
        }
    }

    #[test]
    fn a_narrow_path_is_reported_as_measured_in_the_log_and_on_screens() {
        let link = decury::endpoint::BadLink::Narrow("bob".parse().unwrap());
        for text in [link.to_string(), Notice::from(link).to_string()] {
            assert!(text.contains("were not confirmed in time") && text.contains("may be slow"), "{text}");
        }
    }
}
