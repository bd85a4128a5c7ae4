//! Makes a scene of the stored rows and the session's present state.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use decury::base::id::{GroupName, MessageId, UserName};
use decury::base::time::Instant;
use decury::endpoint::{HeldMessage, Reached};

use super::present::Present;
use super::reported::Reported;
use super::seen::Seen;
use super::{
    Content, Conversation, Delivery, FOLLOWED, File, Flag, Group, GroupInvitation, Item, Membership, Message,
    NearbyGroup, Person, Route, Scene, Transfer, Window, by_time, lines, mark_crossed, member_lines,
};
use crate::Alerts;
use crate::base::key_tags;
use crate::groups::invitation_line::InvitationLine;
use crate::messages::markup::{self, Style, StyledPart};
use crate::messages::rows::{Key, Quote, Receipt, Unread};
use crate::people::screen_names::is_hashed_group;
use crate::session::mentions;
use crate::session::row_query::{MessageRow, Row, RowAnswer, Rows};
use crate::{
    Argument, Chat, FileOffer, FileReport, FileState, GroupSummary, Naming, NoticeChoice, ReadersNames,
    Sentence, Text, Title, sentence,
};

/// The time after which a held message is shown. Most wait for less than a round trip.
const HELD_FOR: Duration = Duration::from_millis(500);
const HELD_RUNS: usize = 3;

/// A message of the user that is not stored yet.
#[derive(Clone, Debug)]
pub struct Pending {
    pub chat: Chat,
    /// Its key until it has an id.
    pub key: Key,
    pub text: Text,
}

pub(super) struct Drawing<'a> {
    pub(super) now: Instant,
    pub(super) present: &'a Present,
    /// What this screen calls people and groups.
    pub(super) names: ReadersNames<'a>,
    pub(super) reported: &'a Reported,
    pub(super) stored: &'a RowAnswer,
    pub(super) seen: &'a Seen,
    pub(super) pending: &'a [Pending],
}

impl Drawing<'_> {
    pub(super) fn scene(&self, window: Option<Window>, items: Vec<Item>) -> Scene {
        let Drawing { present, reported, .. } = self;
        let (conversations, former) = self.conversations();
        let mut users = BTreeSet::from([present.me]);
        users.extend(
            reported.nearby_users.iter().filter(|user| self.is_nearby(**user)).chain(&present.blocked),
        );
        let listed = || conversations.iter().chain(&former);
        let chats = listed().map(|it| it.chat).chain(window.map(|it| it.position.chat));
        users.extend(chats.filter_map(Chat::user));
        for group in conversations.iter().flat_map(|it| &it.group) {
            users.extend(
                group.members.iter().chain(&group.absent).chain(group.away.iter().map(|(user, _)| user)),
            );
        }
        let quotes = listed().flat_map(|it| it.latest.iter().chain(&it.pinned));
        users.extend(quotes.filter_map(|quote| Some(quote.said.as_ref()?.0)));
        for message in items.iter().filter_map(Item::message) {
            users.insert(message.author);
            users.extend(message.quote.iter().flat_map(|quote| &quote.said).map(|(author, _)| author));
            users
                .extend(message.reactions.iter().flat_map(|(_, users)| users).chain(message.receipts.keys()));
        }
        // Questions and visitors refer to people who may be in no conversation.
        let notices = reported.notices.shown(present, &self.names);
        users.extend(notices.iter().filter(|it| it.knock.is_none()).filter_map(|it| it.user));
        users.extend(Vec::from_iter(users.iter().filter_map(|user| present.hosts.get(user).copied())));
        let nearby = reported.nearby_groups.iter().filter(|group| !present.groups.contains_key(&group.name));
        Scene {
            listed: by_time(listed()),
            conversations,
            former,
            alerts: present.alerts.usual(),
            file_room: present.file_room,
            only_here: present.only_here.values().rev().take(ONLY_HERE_MAX).cloned().collect(),
            people: users.into_iter().map(|user| self.person(user)).collect(),
            nearby: nearby.map(|group| self.nearby_group(group)).collect(),
            notices,
            window,
            items,
        }
    }

    /// Only its members know a group's title, so one of them stands in for a handle that says nothing.
    fn nearby_group(&self, group: &GroupSummary) -> NearbyGroup {
        let title = is_hashed_group(group.name).then(|| match self.present.nearby_members.get(&group.name) {
            Some(member) => sentence!("Group of {member}"),
            // Translators: a group that anyone may join.
            None => sentence!("Open group"),
        });
        let title = title.map(|title| title.worded(&self.names));
        NearbyGroup { chat: Chat::Group(group.name), members: group.members, title }
    }

    /// Returns the present conversation with the person of a former one.
    fn continuation(&self, chat: Chat) -> Option<Chat> {
        self.present.former_names.get(&chat.user()?).copied().map(Chat::User)
    }

    /// Whether a handle stands for a person, unlike that of a lost computer or a person's former one.
    fn is_listed(&self, user: UserName) -> bool {
        !self.present.retired.contains(&user) && !self.present.former_names.contains_key(&user)
    }

    fn is_nearby(&self, user: UserName) -> bool {
        self.reported.nearby_users.contains(&user)
            && self.is_listed(user)
            && !self.present.claims.contains(&user)
            && !self.present.closed_pages.contains_key(&user)
    }

    fn title_of(&self, group: GroupName) -> Option<&Title> {
        self.present.titles.get(&group).or_else(|| self.reported.groups.get(&group)?.title.as_ref())
    }

    pub(super) fn unread(&self, chat: Chat, coming: &BTreeSet<Key>) -> Unread {
        self.stored.unread.get(&chat).map(|unread| self.seen.rest(chat, unread, coming)).unwrap_or_default()
    }

    /// Returns the user's conversations, and those of which only the messages are left.
    fn conversations(&self) -> (Vec<Conversation>, Vec<Conversation>) {
        let groups =
            self.present.groups.keys().chain(self.reported.groups.keys()).chain(&self.present.removed);
        let mut chats: BTreeSet<Chat> = groups.copied().map(Chat::Group).collect();
        chats.extend(self.stored.unread.keys().chain(self.pending.iter().map(|pending| &pending.chat)));
        // The way to a former conversation leads through the present one, even if that is empty.
        chats.extend(self.stored.latest.keys().filter_map(|chat| self.continuation(*chat)));
        // A screen may still show a conversation whose messages have just gone to its key's person.
        let open = self.stored.windows.keys().map(|position| position.chat);
        let continued = BTreeSet::from_iter(open.filter(|chat| self.continuation(*chat).is_some()));
        chats.extend(&continued);
        let mut current = Vec::new();
        let mut former = Vec::new();
        for chat in chats {
            let (latest, latest_at) = self.stored.latest.get(&chat).cloned().unzip();
            let conversation = Conversation {
                chat,
                unread: self.unread(chat, &BTreeSet::new()),
                latest: latest.map(|quote| self.quote(quote)),
                latest_at,
                pinned: self.stored.pinned.get(&chat).map(|quote| self.quote(quote.clone())),
                alerts: self.present.alerts.of(chat),
                // Without any notifications, the counts are the only sign of news.
                is_muted: self.present.alerts.of(chat) == Alerts::Off
                    && self.present.alerts.usual() != Alerts::Off,
                group: chat.group().and_then(|name| self.group(name)),
                title: chat.group().and_then(|name| self.names.title(name)),
                continues_in: self.continuation(chat),
                invitations: self.open_invitations(chat),
            };
            let is_current = match chat {
                Chat::User(_) => conversation.unread.count > 0 || conversation.continues_in.is_none(),
                Chat::Group(_) => conversation.group.is_some(),
            };
            let has_content = conversation.latest.is_some() || continued.contains(&chat);
            if is_current {
                current.push(conversation);
            } else if has_content && (chat.user().is_some() || !self.present.is_visitor) {
                former.push(conversation);
            }
        }
        (current, former)
    }

    fn invitation(&self, line: &InvitationLine) -> GroupInvitation {
        GroupInvitation {
            chat: Chat::Group(line.invitation.group),
            name: line.screen_name().worded(&self.names),
            code: line.invitation.to_string(),
            is_spent: self.present.group_ids.contains(&line.invitation.group_id()),
        }
    }

    fn open_invitations(&self, chat: Chat) -> Vec<(Key, GroupInvitation)> {
        let mut open = Vec::new();
        for message in self.stored.unread.get(&chat).into_iter().flatten() {
            let Some(invitation) = message.invitation.as_ref().map(|line| self.invitation(line)) else {
                continue;
            };
            if !invitation.is_spent && !self.seen.contains(chat, message.mark) {
                open.push((Key::Message(message.id), invitation));
            }
        }
        open
    }

    fn group(&self, name: GroupName) -> Option<Group> {
        let mut group = self.reported.groups.get(&name).cloned().unwrap_or_default();
        let Some(&membership) = self.present.groups.get(&name) else {
            let title = self.title_of(name).cloned();
            let removed =
                Group { membership: Membership::Removed, title, is_secret: true, ..Group::default() };
            return self.present.removed.contains(&name).then_some(removed);
        };
        group.membership = membership;
        group.title = self.title_of(name).cloned();
        group.roles = self.present.roles.get(&name).cloned();
        // These are with another computer of the user.
        for member in self.present.members.get(&name)? {
            if member.reached == Reached::Via(self.present.me) && !group.members.contains(&member.name) {
                group.members.push(member.name);
            }
        }
        let away = self.present.away.get(&name).into_iter().flatten();
        group.away =
            away.filter(|it| !group.members.contains(&it.name)).map(|it| (it.name, it.last_seen)).collect();
        for member in self.present.members.get(&name)?.iter().filter(|member| member.obstacle.is_some()) {
            if !group.absent.contains(&member.name) {
                group.absent.push(member.name);
            }
        }
        // A retired key that is still in the view reads along, so it stays among the members.
        group.away.retain(|(user, _)| self.is_listed(*user));
        group.absent.retain(|user| self.is_listed(*user));
        group.waits_for_room = self.reported.notices.waits_for_room(name);
        let away: BTreeSet<&UserName> =
            group.away.iter().map(|(user, _)| user).chain(&group.absent).collect();
        let room = lines::room(group.members.len(), away.len(), group.waits_for_room);
        group.room = room.map(|room| room.worded(&self.names));
        let Present { me, names, screen_names, .. } = self.present;
        let others = Vec::from_iter(group.members.iter().chain(away).copied().filter(|user| user != me));
        let exact = |&user| Some((user, mentions::exact(user, &screen_names.of(user), &others, names)?));
        group.mentions = others.iter().filter_map(exact).collect();
        // A visitor's node keeps its place in the view, but no one reads there.
        let closed = &self.present.closed_pages;
        for user in group.members.extract_if(.., |user| closed.contains_key(user)) {
            group.away.push((user, closed[&user]));
        }
        let is_late = |held: &&HeldMessage| {
            self.reported.held_since.get(&held.id).is_some_and(|&at| at + HELD_FOR <= self.now)
        };
        let held: Vec<HeldMessage> = self.present.held.get(&name)?.iter().filter(is_late).copied().collect();
        for run in
            held.chunk_by(|a, b| (a.id.sender, a.waits_for) == (b.id.sender, b.waits_for)).take(HELD_RUNS)
        {
            group.held.push((run[0].from, lines::held(run).isolated(&self.names)));
        }
        Some(group)
    }

    fn person(&self, user: UserName) -> Person {
        let member = self.present.members.values().flatten().find(|member| member.name == user);
        let obstacle = member.and_then(|member| member.obstacle).filter(|_| !self.present.is_visitor);
        let is_absent = self.reported.groups.values().any(|group| group.absent.contains(&user));
        let recognising = |&person| NoticeChoice::recognising(&self.names, user, person);
        Person {
            user,
            name: self.names.person(user),
            is_nearby: self.is_nearby(user),
            is_blocked: self.present.blocked.contains(&user),
            is_verified: self.present.verified.contains(&user),
            why_waiting: self.why_waiting(user).map(|why| why.capitalised().isolated(&self.names)),
            is_former_visitor: self.is_former_visitor(user),
            could_be: self.present.candidates.get(&user).into_iter().flatten().map(recognising).collect(),
            host: member.and_then(|member| member.host).or(self.present.hosts.get(&user).copied()),
            route: match member.map(|member| member.reached).or(is_absent.then_some(Reached::No)) {
                _ if !self.is_listed(user) => None,
                None | Some(Reached::Me) => None,
                Some(_) if self.present.closed_pages.contains_key(&user) => Some(Route::Lost(None)),
                Some(Reached::Direct) => Some(Route::Direct),
                Some(Reached::Via(relay)) => Some(Route::Via(relay)),
                Some(Reached::Relay) => Some(Route::Tracker),
                Some(Reached::No) => {
                    Some(Route::Lost(obstacle.map(|it| it.to_sentence().worded(&self.names))))
                }
            },
            rtt_us: member
                .and_then(|member| member.rtt)
                .map(|rtt| two_digits((rtt.as_micros() as u64).max(100))),
        }
    }

    /// Returns what holds private messages to a user back, unless that is only being out of reach.
    fn why_waiting(&self, user: UserName) -> Option<Sentence> {
        if self.present.awaiting_trust.contains(&user) {
            return Some(sentence!("{user} has a new key. Your message waits until you have compared codes"));
        }
        self.is_former_visitor(user)
            .then(|| sentence!("{user} no longer visits any of your groups, and gets no messages from you"))
    }

    fn is_former_visitor(&self, user: UserName) -> bool {
        let Present { me, hosts, members, away, .. } = self.present;
        let is_member = members.values().flatten().any(|member| member.name == user)
            || away.values().flatten().any(|member| member.name == user);
        hosts.contains_key(&user) && !is_member && user != *me
    }

    /// Returns the items of a window. The `former` ones save parsing their markup again.
    pub(super) fn items(&self, chat: Chat, window: &Rows, former: &[Item]) -> Vec<Item> {
        let Present { me, lasting_names, blocked, .. } = self.present;
        let names = &lasting_names.for_reader(self.names.language());
        let former: BTreeMap<Key, &Message> =
            former.iter().filter_map(|it| Some((it.key, it.message()?))).collect();
        let followed: Vec<MessageId> =
            window.last_ticked(if window.has_end { FOLLOWED } else { 0 }).collect();
        let mut items = Vec::new();
        for rows in window.rows.chunk_by(member_lines::belong_together) {
            items.push(match &rows[0] {
                &Row::Line { number, at, ref line } => {
                    let content = lines::content(chat, line, rows, names, blocked);
                    Item { key: Key::Line(number), at, content }
                }
                Row::Message(row) => {
                    let entry = &row.entry;
                    let key = Key::Message(entry.id);
                    let content = if let Some(announcement) = entry.text.announcement {
                        Content::System(announcement.by(entry.from).isolated(names))
                    } else {
                        let mut message = self.message(
                            entry.from,
                            &entry.text,
                            row.file.as_ref(),
                            former.get(&key).copied(),
                        );
                        self.add_stored(&mut message, chat, row, followed.contains(&row.ticked()));
                        Content::Message(message)
                    };
                    Item { key, at: Some(entry.text.written_at.unwrap_or(entry.at)), content }
                }
            });
        }
        mark_crossed(&mut items);
        for Pending { key, text, .. } in self.pending.iter().filter(|it| it.chat == chat && window.has_end) {
            let is_its_offer = |file: &&FileReport| file.to == chat && Some(&file.offer) == text.offer();
            let file = self.present.unsent_files.iter().rfind(is_its_offer);
            let message = self.message(*me, text, file, former.get(key).copied());
            items.push(Item { key: *key, at: None, content: Content::Message(message) });
        }
        items
    }

    /// The store has worded a quote in English, since it serves all screens.
    fn quote(&self, mut quote: Quote) -> Quote {
        if let (Some((_, said)), Some(stand_in)) = (&mut quote.said, &quote.stand_in) {
            *said = stand_in.worded(&self.names);
        }
        quote
    }

    /// Returns a message as it looks while it is pending.
    fn message(
        &self,
        author: UserName,
        text: &Text,
        stored: Option<&FileReport>,
        former: Option<&Message>,
    ) -> Box<Message> {
        let safe = text.safe().into_owned();
        Box::new(Message {
            author,
            parts: match former {
                _ if !markup::applies_to(text) => Vec::new(),
                _ if key_tags::find(&safe).next().is_some() => self.parts_with_names(&safe),
                Some(former) if former.text == safe => former.parts.clone(),
                _ => parts(&safe),
            },
            text: safe,
            quote: text.quote.as_deref().map(|quote| self.quote(quote.clone())),
            reactions: Vec::new(),
            flags: Vec::new(),
            file: text.offer().map(|offer| self.file(offer, text, stored)),
            invitation: text.invitation().map(|line| self.invitation(&line)),
            clock: BTreeMap::new(),
            crossed: Vec::new(),
            delivery: Some(Delivery::Pending),
            receipts: BTreeMap::new(),
        })
    }

    /// Returns the parts of a text whose mentions name keys, with the names that those people have here.
    fn parts_with_names(&self, text: &str) -> Vec<(String, Vec<Style>)> {
        let name = |_: &str, mark| Some(self.names.person(self.present.names.with_mark(mark)?));
        let named =
            |part: StyledPart| (key_tags::replaced(&text[part.range], name).into_owned(), part.styles);
        markup::parts(text).into_iter().map(named).collect()
    }

    fn add_stored(&self, message: &mut Message, chat: Chat, row: &MessageRow, is_followed: bool) {
        let MessageRow { entry, placement, receipts, .. } = row;
        let me = self.present.me;
        let flags = [
            (Flag::Edited, entry.text.is_edited()),
            (Flag::Withdrawn, entry.text.is_withdrawn()),
            // A mark on all private messages would say nothing.
            (Flag::Mention, row.is_for_me && chat.group().is_some()),
            (Flag::CaughtUp, entry.caught_up),
            (Flag::Unproven, !entry.proven),
            (Flag::NotUniform, placement.is_doubtful),
            (Flag::FirstOfView, placement.is_first_of_view),
        ];
        message.flags.extend(flags.into_iter().filter_map(|(flag, is_so)| is_so.then_some(flag)));
        message.clock.extend(entry.clock.iter());
        for (user, emoji) in entry.text.reactions() {
            match message.reactions.iter_mut().find(|(known, _)| known == emoji) {
                Some((_, users)) => users.push(*user),
                None => message.reactions.push((emoji.clone(), vec![*user])),
            }
        }
        message.receipts.extend(receipts.iter().filter(|(user, _)| **user != me));
        for &(_, user, live) in
            self.present.lacking.iter().filter(|(id, ..)| is_followed && *id == row.ticked())
        {
            let known = message.receipts.entry(user).or_insert(live);
            *known = live.max(*known);
        }
        // The ticks wait for no one who will never get the message.
        let gone = &self.present.gone;
        message
            .receipts
            .retain(|&user, receipt| *receipt == Receipt::Delivered || !gone.contains(&(chat, user)));
        for (user, receipt) in &mut message.receipts {
            let pages = &self.present.pages_seen;
            if pages.lacks(*user, entry, me) || row.edit.is_some_and(|(_, at)| pages.is_closed_at(*user, at))
            {
                *receipt = Receipt::Stored.min(*receipt);
            }
        }
        // The user's own entry says if a retired key has written it.
        let is_void = chat.group().is_some() && receipts.get(&me) == Some(&Receipt::Failed);
        for receipt in message.receipts.values_mut().filter(|it| is_void && **it != Receipt::Delivered) {
            *receipt = Receipt::Failed;
        }
        message.delivery = (entry.from == me).then(|| match (chat, message.receipts.values().min()) {
            (_, None) if is_void => Delivery::Failed,
            (Chat::Group(name), None) if self.present.groups.get(&name) == Some(&Membership::Invited) => {
                Delivery::Pending
            }
            (Chat::Group(_), _) if !receipts.contains_key(&me) => Delivery::Unknown,
            (_, Some(Receipt::Delivered)) => Delivery::Delivered,
            (_, Some(Receipt::Stored)) => Delivery::Stored,
            (_, Some(Receipt::Failed)) => Delivery::Failed,
            (Chat::Group(_), _) => Delivery::Sent,
            (Chat::User(_), Some(_)) => Delivery::Pending,
            (Chat::User(_), None) => Delivery::Unknown,
        });
    }

    /// Returns the file that a message offers.
    fn file(&self, offer: &FileOffer, text: &Text, stored: Option<&FileReport>) -> File {
        let caption = text.caption();
        let mut states = BTreeMap::new();
        if let Some(mut stored) = stored.cloned() {
            stored.locate(&self.present.kept);
            states = self.reported.files.get(&stored.number).cloned().unwrap_or_default();
            states.entry(None).or_insert(stored);
        }
        let here = states.get(&None);
        let is_host = !self.present.is_visitor;
        let transfer = |file @ &FileReport { by, state, done, bytes_per_s, .. }| Transfer {
            by,
            state,
            // The store does not keep the count.
            done: if state == FileState::Complete { offer.bytes } else { done },
            bytes_per_s,
            waits_for: file.waits_for().map(|user| self.names.person(user)),
            follows: file.follows.map(|user| self.names.person(user)),
            why: file.reason(self.names.language()).filter(|_| is_host),
        };
        File {
            name: offer.name.clone(),
            bytes: offer.bytes,
            shape: text.shape(),
            preview: text.picture(),
            caption_parts: parts(&caption),
            caption,
            number: here.map(|file| file.number),
            path: here
                .filter(|file| is_host && !file.is_elsewhere())
                .and_then(|file| Some(file.path.as_ref()?.display().to_string())),
            is_in_store: here.is_some_and(|file| file.is_in_store),
            modified_us: here.filter(|_| is_host).and_then(|file| file.modified_us),
            is_only_here: here.is_some_and(|file| self.present.only_here.contains_key(&file.number)),
            transfers: states.values().map(transfer).collect(),
        }
    }
}

/// The number of files that a scene names as only on this computer.
const ONLY_HERE_MAX: usize = 5;

/// Rounds down to two significant digits, and at least to hundreds.
fn two_digits(micros: u64) -> u64 {
    let step = 10_u64.pow(micros.max(1_000).ilog10() - 1);
    micros - micros % step
}

fn parts(text: &str) -> Vec<(String, Vec<Style>)> {
    let parts = markup::parts(text);
    if parts.iter().all(|part| part.styles.is_empty()) {
        return Vec::new();
    }
    parts.into_iter().map(|part| (text[part.range].to_owned(), part.styles)).collect()
}
