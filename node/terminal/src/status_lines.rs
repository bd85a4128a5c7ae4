//! Puts all that is no message into words, for line mode and for the full screen.

use std::collections::{BTreeMap, BTreeSet};

use decury::base::id::{GroupName, UserName};
use decury::endpoint::{Cause, Reached, ViewInfo, ViewMember};
use decury::order::Order;
use decury_model::base::qr_code;
use decury_model::groups::roster::AwayMember;
use decury_model::messages::rows::GroupChange;
use decury_model::records::journal_record::SEARCH_MAX;
use decury_model::timeline::lines;
use decury_model::timeline::standing::StandingNotices;
use decury_model::{
    Arrival, Chat, DeviceNotice, HistoryPart, Invitation, Lifetime, MemberSummary, MembershipNotice, Notice,
    Origin, PeopleNotice, Program, Sentence, SessionEvent, UserSummary, sentence,
};
use decury_tracker::protocol::figures::Figures;

use super::figures;
use super::file_lines::{self, FileLines};
use super::lists::{faults_listed, groups_listed, held_listed, members_listed, spread_listed};
use super::model::Model;
use super::nearby_lines::NearbyLines;
use super::sleep_summary::AbsenceSummary;
use super::turns::Turns;

/// The settings of a front end for people.
#[derive(Clone, Debug)]
pub struct LineSettings {
    /// The name of the program.
    pub program: Program,
    /// Whether a user types at a terminal. The typed text is then already on the screen, and errors need no line
    /// number.
    pub interactive: bool,
    /// Whether messages may have colours.
    pub colours: bool,
    /// Whether to dim lines about members that come and go, so that messages stand out.
    pub dims: bool,
    /// Whether a tracker is set. Without one, peers find each other.
    pub has_trackers: bool,
    /// Whether the command line names peers or enables local discovery.
    pub seeks_peers: bool,
    /// Formats a time in microseconds since 1970.
    pub time: fn(u64) -> String,
    /// The same with only the hour and the minute.
    pub clock: fn(u64) -> String,
    /// The same with only the day.
    pub date: fn(u64) -> String,
}

/// What the words depend on.
#[derive(Debug)]
pub(super) struct StatusLines {
    pub(super) settings: LineSettings,
    files: FileLines,
    nearby: NearbyLines,
    /// The members that are missing since this node has entered a group anew, with its new key or to avoid a retired one.
    following: BTreeMap<GroupName, Vec<ViewMember>>,
    /// The members of each group's last view. A name can pass to another key, whose user has not been here yet.
    members: BTreeMap<GroupName, Vec<ViewMember>>,
    /// The members that have said that they leave for good, and are still in the view.
    leaving: BTreeSet<(GroupName, UserName)>,
    /// The members who have quit, of which no line has told.
    quit: BTreeSet<(GroupName, UserName)>,
    turns: Turns,
    /// The summary of a pause of this node, while its consequences are not complete.
    absence: Option<AbsenceSummary>,
    standing: StandingNotices,
}

impl StatusLines {
    pub(super) fn new(settings: LineSettings) -> StatusLines {
        StatusLines {
            settings,
            files: FileLines::default(),
            nearby: NearbyLines::default(),
            following: BTreeMap::new(),
            members: BTreeMap::new(),
            leaving: BTreeSet::new(),
            quit: BTreeSet::new(),
            turns: Turns::default(),
            absence: None,
            standing: StandingNotices::default(),
        }
    }

    /// Updates the model. Returns the summary of a pause that ends with this event, and the event's own words.
    pub(super) fn apply(
        &mut self,
        model: &mut Model,
        at: u64,
        event: &SessionEvent,
    ) -> (Option<Sentence>, Option<Sentence>) {
        if self.absence.is_none() {
            self.absence = AbsenceSummary::begin(event, model);
        }
        let is_turn = self.turns.covers(event, |group| self.members.contains_key(&group));
        self.follow_members(event);
        if let SessionEvent::Notice { notice: Notice::MemberLeft { group, user }, .. } = *event {
            self.leaving.insert((group, user));
        }
        if let SessionEvent::Notice { notice: Notice::Membership(notice), .. } = event
            && let MembershipNotice::SuccessorAsked { group, .. } = notice
        {
            self.leaving.extend(model.me().map(|me| (*group, me)));
        }
        let is_in_view = |&(group, user): &(GroupName, UserName)| {
            model.group(group).is_some_and(|group| group.members.contains(&user))
        };
        self.leaving.retain(is_in_view);
        model.apply(event);
        self.standing.apply(at, event, event.re().is_some());
        if self.absence.as_mut().is_some_and(|absence| absence.covers(event)) || is_turn {
            return (None, None);
        }
        let is_awake = matches!(
            event,
            SessionEvent::Notice { notice: Notice::Settled, .. }
                | SessionEvent::Message(Arrival { origin: Origin::CaughtUp, .. })
                | SessionEvent::Bye { .. }
        );
        let summary = self.absence.take_if(|_| is_awake).and_then(|it| it.summary(model));
        (summary, self.words(model, at, event))
    }

    fn follow_members(&mut self, event: &SessionEvent) {
        match event {
            SessionEvent::Joined { group, view, .. } => {
                let mut missing = self.members.insert(*group, view.members.to_vec()).unwrap_or_default();
                missing.retain(|member| !is_in(view, member));
                self.following.insert(*group, missing);
            }
            SessionEvent::View { group, view, .. } => _ = self.members.insert(*group, view.members.to_vec()),
            SessionEvent::Left { group, .. } => {
                self.members.remove(group);
                self.following.remove(group);
                self.quit.retain(|(its, _)| its != group);
            }
            SessionEvent::Notice { notice: Notice::MemberLeft { group, user }, .. } => {
                self.quit.remove(&(*group, *user));
            }
            // They are not missing, but with the user's other computer.
            SessionEvent::Notice {
                notice: Notice::Device(DeviceNotice::Following(group, users)), ..
            } => {
                if let Some(missing) = self.following.get_mut(group) {
                    missing.retain(|member| !users.contains(&member.name));
                }
            }
            // One who is invited again joins like a newcomer.
            SessionEvent::Notice { notice: Notice::People(PeopleNotice::Removed(group, user)), .. } => {
                self.quit.remove(&(*group, *user));
                for members in
                    [self.members.get_mut(group), self.following.get_mut(group)].into_iter().flatten()
                {
                    members.retain(|member| member.name != *user);
                }
            }
            _ => {}
        }
    }

    /// Whether an event, which is not applied yet, shows that members have followed a group to its new key.
    pub(super) fn is_about_new_key(&self, event: &SessionEvent) -> bool {
        let SessionEvent::View { group, view, .. } = event else { return false };
        self.following.get(group).is_some_and(|members| members.iter().any(|member| is_in(view, member)))
    }

    fn farewell(&self, figures: &Figures, why: Option<&str>) -> String {
        match self.settings.program {
            Program::Node => figures::farewell(figures, why),
            Program::Decury => why.map_or("bye".to_owned(), |why| format!("bye; {why}")),
        }
    }

    /// Says how a node that has no tracker finds others.
    fn without_tracker(&self) -> &'static str {
        match (self.settings.program, self.settings.seeks_peers) {
            (Program::Decury, _) => "!j NAME joins or starts a group - !help",
            (Program::Node, true) => "looking for peers without a tracker",
            (Program::Node, false) => {
                "no tracker and no peers yet; connect with !peer ADDR, or start with --discover"
            }
        }
    }

    /// Formats an event that is not a message.
    fn words(&mut self, model: &Model, at: u64, event: &SessionEvent) -> Option<Sentence> {
        Some(match event {
            SessionEvent::Ready { user, udp, tracker, .. } => match tracker {
                Some(tracker) => {
                    sentence!("you are {user}, at {udp}, signed in at {tracker}")
                }
                // A notice follows.
                None if self.settings.has_trackers => sentence!("you are {user}, at {udp}"),
                None => sentence!("you are {user}, at {udp}; {advice}", advice = self.without_tracker()),
            },
            SessionEvent::Current { group: Some(group), .. } if here(model, *group) == 0 => {
                sentence!("joining {group}; what you type is sent when you are in")
            }
            SessionEvent::Current { group: Some(group), .. } => talking_to(model, *group),
            SessionEvent::Joined { group, view, current, is_open, .. } => {
                joined(model, *group, view.order, *current, *is_open)
            }
            SessionEvent::View { group, view, joined, left, away, cause } => {
                let (told_joined, told_left) = self.without_quiet(*group, (joined, left), away, *cause);
                let is_quiet =
                    told_joined.is_empty() && told_left.is_empty() && joined.len() + left.len() > 0;
                if is_quiet {
                    return None;
                }
                self.changes(model, (*group, view), &told_joined, &told_left, *cause)?
            }
            // Only a command leaves a group for good, perhaps after the question about a successor.
            SessionEvent::Left { re: None, group }
                if !model.me().is_some_and(|me| self.leaving.contains(&(*group, me))) =>
            {
                sentence!("you are no longer connected to {group}")
            }
            SessionEvent::Left { group, .. } => sentence!("you have left {group}"),
            SessionEvent::Current { group: None, .. } => {
                Sentence::words("no current group; use !j GROUP to join one, or !w GROUP to switch")
            }
            SessionEvent::Files { files, .. } => {
                Sentence::words(file_lines::listed(model.me(), model.names(), files))
            }
            SessionEvent::Groups { groups, .. } => Sentence::words(groups_listed(groups)),
            SessionEvent::Users { users, more_after, .. } => {
                Sentence::words(self.users(model, users, *more_after))
            }
            SessionEvent::Members { group, members, away, .. } => {
                Sentence::words(self.members(model, *group, members, away))
            }
            SessionEvent::Held { group, waiting, state, .. } => held_listed(*group, waiting, state, model),
            SessionEvent::Info { members, at_host, reactions, .. } => {
                Sentence::words(spread_listed(members, at_host, reactions, model))
            }
            SessionEvent::Invite { group, text, .. } => {
                self.with_code(text, sentence!("{words}\n{text}", words = self.invitation(*group, text)))
            }
            SessionEvent::History { chat, part: HistoryPart::Pinned, messages, .. }
                if messages.is_empty() =>
            {
                sentence!("{place}: no message is pinned", place = place(*chat))
            }
            SessionEvent::History { re: Some(_), chat, messages, .. } if messages.is_empty() => {
                sentence!("{place}: no earlier messages", place = place(*chat))
            }
            SessionEvent::Found { messages, .. } if messages.is_empty() => {
                Sentence::words("no stored message contains that")
            }
            SessionEvent::Found { messages, has_more: true, .. } => {
                let advice = match messages.len() > SEARCH_MAX {
                    true => "add a word to find earlier ones",
                    false => "!find --all WORDS shows more",
                };
                Sentence::words(format!("these are the latest {}; {advice}", messages.len()))
            }
            SessionEvent::Figures { figures, traffic, .. } => {
                Sentence::words(format!("{}\n{}", figures::table(figures), figures::traffic(*traffic)))
            }
            SessionEvent::Faults { rules, .. } => Sentence::words(faults_listed(rules)),
            SessionEvent::Help { text, .. } => Sentence::words(text.as_str()),
            SessionEvent::Notice { notice, .. } => notice_line(notice, model)?,
            // An error names the input line, unless a user has just typed that.
            SessionEvent::Error { re: Some(re), text, .. } if !self.settings.interactive => {
                sentence!("line {re}: {text}")
            }
            SessionEvent::Error { text, .. } => text.clone(),
            SessionEvent::Bye { figures, why } => {
                Sentence::words(model.me().map(|_| self.farewell(figures, why.as_deref()))?)
            }
            // A refusal ends the program, which reports it itself.
            SessionEvent::Refused { .. } => return None,
            SessionEvent::Stored { to, text, carrier: None, .. } => {
                sentence!("{to} is away, and will receive {text} when back", text = text.excerpt())
            }
            SessionEvent::Receipt { by, late: Some(text), .. } => {
                sentence!("{by} has received {text}", text = text.excerpt())
            }
            SessionEvent::Sent { .. }
            | SessionEvent::Progress { .. }
            | SessionEvent::PrivateSent { .. }
            | SessionEvent::Stored { .. }
            | SessionEvent::Receipt { late: None, .. } => return None,
            SessionEvent::Talking { user, .. } => {
                sentence!("you are talking to {user} in private - !help", user = Sentence::in_full(*user))
            }
            SessionEvent::Titled { group, from: None, title: Some(title) } => {
                sentence!("the title of {group} is: {title}")
            }
            SessionEvent::Titled { group, from: Some(from), title: Some(title) } => {
                sentence!("{from} has set the title of {group}: {title}", from = Sentence::in_full(*from))
            }
            SessionEvent::Titled { group, title: None, .. } => sentence!("{group} has no title"),
            SessionEvent::Entrance { group: Some(group), url: None, .. } => {
                sentence!(
                    "no one new can ask to join {group} from a browser; !deny NAME sends a visitor away"
                )
            }
            SessionEvent::Entrance { group: None, url: None, .. } => {
                Sentence::words("the link to your page no longer works")
            }
            SessionEvent::Entrance { group, url: Some(url), .. } => {
                self.with_code(url, entrance(*group, url))
            }
            SessionEvent::PersonalCode { user, url, .. } => self.with_code(url, personal_code(*user, url)),
            SessionEvent::Message(_)
            | SessionEvent::History { .. }
            | SessionEvent::Found { .. }
            | SessionEvent::Read { .. }
            | SessionEvent::Amended { .. }
            | SessionEvent::Pinned { .. }
            | SessionEvent::Bell
            | SessionEvent::Named { .. }
            | SessionEvent::Over(_)
            | SessionEvent::Copies(_)
            | SessionEvent::Upkeep { .. }
            | SessionEvent::Door { .. } => return None,
            SessionEvent::File { file, .. } => self.files.line(at, model.me(), file)?,
            SessionEvent::Nearby { users, groups } => self.nearby.line(model, users, groups)?,
        })
    }

    /// Returns who has joined and left, except members who have quit and those who are back from that.
    ///
    /// They miss nothing, and a cron job comes and goes with each of its posts.
    fn without_quiet(
        &mut self,
        group: GroupName,
        (joined, left): (&[UserName], &[UserName]),
        away: &[UserName],
        cause: Cause,
    ) -> (Vec<UserName>, Vec<UserName>) {
        let (mut joined, mut left) = (joined.to_vec(), left.to_vec());
        if cause > Cause::Suspected {
            for user in left.extract_if(.., |user| away.contains(user)) {
                self.quit.insert((group, user));
            }
        }
        joined.retain(|&user| !self.quit.remove(&(group, user)));
        (joined, left)
    }

    /// Formats a new view, unless it only repeats that members have left for good.
    fn changes(
        &mut self,
        model: &Model,
        (group, view): (GroupName, &ViewInfo),
        joined: &[UserName],
        left: &[UserName],
        cause: Cause,
    ) -> Option<Sentence> {
        let (gone, mut away): (Vec<UserName>, Vec<UserName>) =
            left.iter().partition(|user| self.leaving.remove(&(group, **user)));
        // A restarted node takes the place of the former one in a single view.
        away.retain(|user| !joined.contains(user));
        if !gone.is_empty() && away.is_empty() && joined.is_empty() {
            return None;
        }
        let was_here = |name: &UserName| cause == Cause::Merge && model.was_member(group, *name);
        let following = self.following.entry(group).or_default();
        let followed: Vec<UserName> =
            following.extract_if(.., |member| is_in(view, member)).map(|member| member.name).collect();
        let joined = joined.iter().filter(|user| !followed.contains(user));
        let (back, new): (Vec<UserName>, Vec<UserName>) = joined.partition(|name| was_here(name));
        let went = if cause <= Cause::Suspected { "disconnected from" } else { "went away from" };
        let mut parts = Vec::new();
        for (names, what) in
            [(&followed[..], "met you again in"), (&back, "rejoined"), (&new, "joined"), (&away, went)]
        {
            if !names.is_empty() {
                let names = Sentence::list(names.iter().copied().map(Sentence::in_full), ", ");
                parts.push(sentence!("{names} {what} {group}"));
            }
        }
        if parts.is_empty() {
            parts.push(sentence!("{group} has a new view"));
        }
        Some(sentence!(
            "{parts} ({here} here)",
            parts = Sentence::list(parts, ", "),
            here = here(model, group)
        ))
    }

    /// Formats a group's members, one per line, and then those who are away.
    fn members(
        &self,
        model: &Model,
        group: GroupName,
        members: &[MemberSummary],
        away: &[AwayMember],
    ) -> String {
        let waits_for_room = self.standing.waits_for_room(group);
        let away = Vec::from_iter(away.iter().filter(|away| members.iter().all(|it| it.name != away.name)));
        let mut text = members_listed(group, members, model, self.settings.time);
        for member in &away {
            let state = match waits_for_room {
                true => "not with you".to_owned(),
                false => format!("away since {}", (self.settings.time)(member.last_seen)),
            };
            text += &format!("\n  {} ({state})", model.name(member.name));
        }
        let cut_off = members.iter().filter(|it| it.reached == Reached::No && it.obstacle.is_some()).count();
        if let Some(room) = lines::room(members.len() - cut_off, away.len() + cut_off, waits_for_room) {
            text += &format!("\n{room}");
        }
        text
    }

    /// Formats a list of users, one per line.
    fn users(&self, model: &Model, users: &[UserSummary], more_after: Option<UserName>) -> String {
        let line = |user: &UserSummary| match user {
            UserSummary { name, is_online: true, page_closed_at: None, .. } => model.name(*name),
            UserSummary { name, page_closed_at: Some(at), .. }
            | UserSummary { name, seen_us: Some(at), .. } => {
                format!("{} (away since {})", model.name(*name), (self.settings.time)(*at))
            }
            UserSummary { name, .. } => format!("{} (away)", model.name(*name)),
        };
        let mut text = match users {
            [] => "no matching users".to_owned(),
            _ => format!("users:\n  {}", users.iter().map(line).collect::<Vec<_>>().join("\n  ")),
        };
        if let Some(last) = more_after {
            text += &format!("\nthere may be more; repeat the command with: after {last}");
        }
        text
    }

    /// Says who can use an invitation, and how.
    pub(super) fn invitation(&self, group: GroupName, text: &str) -> Sentence {
        let who = match text.parse::<Invitation>() {
            Ok(invitation) if invitation.is_local() => {
                "this node has no address in a network, so only users of this computer"
            }
            _ => "anyone who has this invitation",
        };
        let program = self.settings.program.to_string();
        sentence!("{who} can join {group}, with {program} 'decury:...' or with !j decury:...")
    }

    /// At a terminal, puts the QR code of an invitation or an address before the words about it.
    fn with_code(&self, text: &str, words: Sentence) -> Sentence {
        match qr_code::draw(text, self.settings.dims).filter(|_| self.settings.interactive) {
            // The code would push a text before it off a small screen.
            Some(code) => sentence!("{code}\n{words}"),
            None => words,
        }
    }
}

/// Whether the user of a member of an earlier view is in this one.
fn is_in(view: &ViewInfo, member: &ViewMember) -> bool {
    view.members.iter().any(|other| (other.name, other.key) == (member.name, member.key))
}

/// Returns the line for a notice, unless other lines say the same.
fn notice_line(notice: &Notice, model: &Model) -> Option<Sentence> {
    let was_silent = |group, user| model.group(group).is_some_and(|group| group.silent.contains(user));
    match notice {
        // The summary of the pause has already covered this.
        Notice::Settled => None,
        _ if notice.lifetime() == Lifetime::Unseen => None,
        // The next view, or the last one, shows that the member is back.
        Notice::PeerBack { group, user } if !was_silent(*group, user) => None,
        _ => Some(notice.sentence()),
    }
}

/// Whether an event only reports that members come or go.
pub(super) fn is_about_presence(event: &SessionEvent) -> bool {
    use Notice::{PeerBack, PeerSuspected};
    matches!(
        event,
        SessionEvent::View { .. }
            | SessionEvent::Notice { notice: PeerSuspected { .. } | PeerBack { .. }, .. }
    )
}

pub(super) fn entrance(group: Option<GroupName>, url: &str) -> Sentence {
    let (what, own) = match group {
        Some(group) => {
            (sentence!("to ask to join {group}"), "this computer can read all that its visitors write")
        }
        None => (Sentence::words("to talk as you"), "whoever has this address acts as you, until !link off"),
    };
    sentence!(
        "scan the code or open this address {what}: {url}\n{own}{warning}",
        warning = browsers_warning(url)
    )
}

pub(super) fn personal_code(user: UserName, url: &str) -> Sentence {
    let rule = "it works once, within ten minutes; whoever uses it gets the private messages, and the former browser is shut out";
    sentence!(
        "let {user} scan the code or open this address: {url}\n{rule}{warning}",
        warning = browsers_warning(url)
    )
}

/// Says what a phone will ask about a self-signed certificate.
fn browsers_warning(url: &str) -> &'static str {
    match url.starts_with("https:") {
        true => {
            "\nif the phone warns that the connection is not private, press Advanced or Show Details, and go on"
        }
        false => "",
    }
}

pub(super) fn place(chat: Chat) -> Sentence {
    match chat {
        Chat::Group(group) => sentence!("{group}"),
        Chat::User(user) => sentence!("[private with {user}]", user = Sentence::in_full(user)),
    }
}

/// Returns what is unusual about a message, in brackets.
pub(super) fn marks(is_earlier: bool, may_be_lacking: bool, is_proven: bool) -> String {
    let marks = [(is_earlier, "earlier"), (may_be_lacking, "others may lack this"), (!is_proven, "unproven")];
    let marks: Vec<&str> = marks.into_iter().filter_map(|(is_so, mark)| is_so.then_some(mark)).collect();
    if marks.is_empty() { String::new() } else { format!(" ({})", marks.join(", ")) }
}

fn talking_to(model: &Model, group: GroupName) -> Sentence {
    match model.is_pending(group) {
        true => sentence!("what you type waits in {group} until a member answers - !help"),
        false => {
            sentence!("you are talking to {group} ({here} here) - !help", here = here(model, group))
        }
    }
}

/// Says where the user is, who can come there, and the order unless it is the default.
fn joined(model: &Model, group: GroupName, order: Order, is_current: bool, is_open: bool) -> Sentence {
    let access = lines::change(group, GroupChange::Entered { is_open });
    let access = if order == Order::default() { access } else { sentence!("{access}; its order is {order}") };
    match is_current {
        true => Sentence::list([access, talking_to(model, group)], "\n"),
        false if model.is_pending(group) => access,
        false => {
            sentence!("{access}\nyou are in {group} ({here} here)", here = here(model, group))
        }
    }
}

fn here(model: &Model, group: GroupName) -> usize {
    model.group(group).map_or(0, |group| group.members.len())
}
