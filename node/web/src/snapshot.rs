//! The state with which every page begins: it tells the page what has happened before it connected.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use decury::base::id::{GroupName, MessageId, UserName};
use decury::base::recent::Recent;
use decury::endpoint::ViewInfo;
use decury_model::input::naming;
use decury_model::records::files::{CopyNews, LISTED_MAX};
use decury_model::timeline::standing::StandingNotices;
use decury_model::{
    Arrival, Chat, FileReport, FileState, Language, Names, Notice, PeopleNotice, Restored, ScreenNames,
    SessionEvent, Title,
};

/// The number of older files whose paths are remembered.
const PLACES_MAX: usize = 256;
/// The number of receipts, and of messages that began a view.
const MESSAGES_MAX: usize = 1_000;
/// The number of users and of conversations. It exceeds the session's.
const USERS_MAX: usize = 8_192;

/// The user, the groups with their latest views, and whatever else the history does not have.
#[derive(Debug)]
pub(crate) struct Snapshot {
    ready: Option<(u64, SessionEvent)>,
    groups: BTreeMap<GroupName, JoinedGroup>,
    nearby: Option<(u64, SessionEvent)>,
    /// The latest offers, and those whose downloads run. The store has the others.
    files: BTreeMap<u32, FileStates>,
    /// The paths of other files that pages have read lately.
    places: Recent<u32, PathBuf>,
    /// The users with whom there may be a private conversation.
    pub(super) users: Recent<UserName, ()>,
    /// The latest news about each of the last private messages from this node.
    receipts: Recent<MessageId, (u64, SessionEvent)>,
    /// The last private messages from this node that have no receipt yet.
    pub(super) unconfirmed: Recent<MessageId, ()>,
    /// The last messages that were the first ones of their views.
    pub(super) first_of_view: Recent<MessageId, ()>,
    /// The last message that the user has read in each conversation.
    read: Recent<Chat, MessageId>,
    pub(super) notices: StandingNotices,
    names: Names,
    pub(super) screen_names: ScreenNames,
    pub(super) blocked: BTreeSet<UserName>,
    /// The members of all views so far.
    seen: Recent<UserName, ()>,
}

#[derive(Debug)]
struct JoinedGroup {
    at: u64,
    view: ViewInfo,
    is_open: bool,
    title: Option<Title>,
}

/// The latest state of a file here (`None`), and at each user who fetches it from here.
type FileStates = BTreeMap<Option<UserName>, (u64, FileReport)>;

impl Default for Snapshot {
    fn default() -> Snapshot {
        Snapshot {
            ready: None,
            groups: BTreeMap::new(),
            nearby: None,
            files: BTreeMap::new(),
            places: Recent::new(PLACES_MAX),
            users: Recent::new(USERS_MAX),
            receipts: Recent::new(MESSAGES_MAX),
            unconfirmed: Recent::new(MESSAGES_MAX),
            first_of_view: Recent::new(MESSAGES_MAX),
            read: Recent::new(USERS_MAX),
            notices: StandingNotices::default(),
            names: Names::default(),
            screen_names: ScreenNames::default(),
            blocked: BTreeSet::new(),
            seen: Recent::new(USERS_MAX),
        }
    }
}

impl Snapshot {
    /// Returns the state that former sessions have left.
    pub(crate) fn restore(restored: &Restored) -> Snapshot {
        let mut snapshot = Snapshot::default();
        for user in restored.correspondents() {
            snapshot.users.insert(user, ());
        }
        for (&chat, &id) in &restored.read {
            snapshot.read.insert(chat, id);
        }
        restored.files.iter().for_each(|file| snapshot.note_file(0, file));
        for message in &restored.outbox {
            snapshot.unconfirmed.insert(message.id, ());
        }
        snapshot.names = naming::restore(restored);
        snapshot
    }

    /// Whether the state would be wrong without this event.
    pub(super) fn depends_on(event: &SessionEvent) -> bool {
        use SessionEvent::{
            Copies, Error, File, Joined, Left, Named, Nearby, Notice, Over, Ready, Titled, View,
        };
        matches!(
            event,
            Ready { .. }
                | Joined { .. }
                | View { .. }
                | Left { .. }
                | File { .. }
                | Copies(_)
                | Error { .. }
                | Notice { .. }
                | Over(_)
                | Nearby { .. }
                | Named { .. }
                | Titled { .. }
        )
    }

    /// Notes an event that happened at this time. Returns the numbers of the standing notices that it ends.
    pub(super) fn apply(&mut self, at: u64, event: &SessionEvent, is_answer: bool) -> Vec<u64> {
        naming::learn(&mut self.names, event);
        if let SessionEvent::Joined { view, .. } | SessionEvent::View { view, .. } = event {
            for name in view.names() {
                self.seen.insert(name, ());
            }
        }
        match event {
            SessionEvent::Ready { .. } => self.ready = Some((at, event.clone())),
            &SessionEvent::Joined { group, ref view, is_open, .. } => {
                self.groups.insert(group, JoinedGroup { at, view: view.clone(), is_open, title: None });
            }
            SessionEvent::View { group, view, .. } => {
                if let Some(joined) = self.groups.get_mut(group) {
                    (joined.at, joined.view) = (at, view.clone());
                }
            }
            &SessionEvent::Read { chat, id, .. } => self.read.insert(chat, id),
            SessionEvent::Nearby { .. } => self.nearby = Some((at, event.clone())),
            SessionEvent::Left { group, .. } => _ = self.groups.remove(group),
            SessionEvent::Message(arrival) if arrival.origin.delivery().opens_view => {
                self.first_of_view.insert(arrival.message.id, ())
            }
            SessionEvent::File { file, .. } => self.note_file(at, file),
            SessionEvent::Copies(news) => self.note_copies(news),
            SessionEvent::Titled { group, title, .. } => {
                self.groups.entry(*group).and_modify(|group| group.title.clone_from(title));
            }
            SessionEvent::Notice { notice: Notice::People(PeopleNotice::Blocked(user, is_on)), .. } => {
                self.blocked.remove(user);
                self.blocked.extend(is_on.then_some(*user));
            }
            SessionEvent::Message(Arrival { chat: Chat::User(user), .. }) => self.users.insert(*user, ()),
            SessionEvent::PrivateSent { to, id, .. } => {
                self.users.insert(*to, ());
                self.unconfirmed.insert(*id, ());
            }
            SessionEvent::Stored { id, .. }
            | SessionEvent::Receipt { id, .. }
            | SessionEvent::Error { id: Some(id), .. } => {
                self.unconfirmed.remove(id);
                self.receipts.insert(*id, (at, event.clone()));
            }
            _ => {}
        }
        self.notices.apply(at, event, is_answer)
    }

    /// Whether this user or another one is known by this login name.
    pub(super) fn knows(&self, user: UserName) -> bool {
        self.me() == Some(user) || self.users.contains(&user) || self.seen.contains(&user)
    }

    /// Returns the name that this node's user has chosen.
    pub(super) fn own_name(&self) -> Option<String> {
        let me = self.me()?;
        Some(self.names.shown().get(&me).map_or(me.to_string(), |name| name.chosen().to_string()))
    }

    pub(super) fn names(&self) -> &Names {
        &self.names
    }

    pub(super) fn title(&self, group: GroupName, language: Language) -> Option<String> {
        let title = self.groups.get(&group).and_then(|joined| joined.title.as_ref());
        title.map(Title::to_string).or_else(|| self.screen_names.for_reader(language).title(group))
    }

    pub(super) fn members(&self, group: GroupName) -> Vec<UserName> {
        self.groups.get(&group).map(|group| group.view.names().collect()).unwrap_or_default()
    }

    fn note_file(&mut self, at: u64, file: &FileReport) {
        self.places.remove(&file.number);
        if file.is_forgotten {
            self.files.remove(&file.number);
            return;
        }
        self.files.entry(file.number).or_default().insert(file.by, (at, file.clone()));
        let is_idle =
            |states: &FileStates| states.get(&None).is_none_or(|(_, it)| it.state != FileState::Running);
        if self.files.len() > LISTED_MAX
            && let Some((&oldest, _)) = self.files.iter().find(|(_, states)| is_idle(states))
        {
            self.files.remove(&oldest);
        }
    }

    fn note_copies(&mut self, news: &CopyNews) {
        match news {
            CopyNews::Place(number, Some(path)) => {
                self.places.insert(*number, path.clone());
                if let Some((_, file)) = self.files.get_mut(number).and_then(|states| states.get_mut(&None)) {
                    file.path = Some(path.clone());
                }
            }
            CopyNews::Gone(hash) => {
                let here = self.files.values_mut().filter_map(|states| states.get_mut(&None));
                here.filter(|(_, file)| file.offer.hash == *hash).for_each(|(_, file)| file.lose_copy());
            }
            CopyNews::Place(_, None) | CopyNews::Room(_) => {}
        }
    }

    /// Returns this node's user, once it is ready.
    pub(super) fn me(&self) -> Option<UserName> {
        if let Some((_, SessionEvent::Ready { user, .. })) = self.ready { Some(user) } else { None }
    }

    /// Returns the latest state of a file here, unless only the store has that.
    pub(super) fn file(&self, number: u32) -> Option<&FileReport> {
        Some(&self.files.get(&number)?.get(&None)?.1)
    }

    /// Returns the place of a file on this node's disk, as far as it is known here.
    pub(super) fn path_of(&self, number: u32) -> Option<PathBuf> {
        self.file(number).map_or_else(|| self.places.get(&number).cloned(), |file| file.path.clone())
    }

    /// Returns `ready`, if the node is, `joined` for each group, and then all the rest.
    pub(super) fn events(&self) -> impl Iterator<Item = (u64, SessionEvent)> {
        let joined = self.groups.iter().map(|(&group, &JoinedGroup { at, ref view, is_open, .. })| {
            (at, SessionEvent::Joined { re: None, group, view: view.clone(), current: false, is_open })
        });
        let files = self.files.values().flat_map(BTreeMap::values);
        let files =
            files.map(|(at, file)| (*at, SessionEvent::File { re: None, file: Box::new(file.clone()) }));
        let receipts = self.receipts.iter().map(|(_, receipt)| receipt.clone());
        let names = self
            .names
            .shown()
            .iter()
            .map(|(&user, name)| (0, SessionEvent::Named { user, name: Some(name.clone()) }));
        let titles = self.groups.iter().filter(|(_, joined)| joined.title.is_some());
        let titles = titles
            .map(|(&group, it)| (it.at, SessionEvent::Titled { group, from: None, title: it.title.clone() }));
        let groups =
            self.ready.iter().cloned().chain(names).chain(joined).chain(titles).chain(self.nearby.clone());
        let read = self.read.iter().map(|(&chat, &id)| (0, SessionEvent::Read { re: None, chat, id }));
        groups.chain(read).chain(files).chain(receipts).chain(self.notices.events())
    }
}
