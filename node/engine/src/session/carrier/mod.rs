//! Carries sealed letters and receipts between members who are never here together (`docs/internals/messages.md`).
//!
//! A sender gives its parcels to each member in reach, and keeps its messages until their receipts come. So a carrier may
//! lose a parcel, or deliver one twice.
//!
//! A parcel's id follows from its message's, so the sender can replace a withdrawn text.

mod announcing;
mod bag;

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use bytes::Bytes;
use decury::base::id::{Incarnation, MessageId, UserName};
use decury::base::list::List;
use decury::endpoint::Correspondent;
use decury::identity::UserKey;
use decury_model::Origin;
use decury_model::payload::extra::Extra;
use decury_model::payload::note::Note;
use decury_model::payload::parcel::{CarrierNote, Parcel, ParcelContent, ParcelId};
use thiserror::Error;

use crate::session::context::{Core, Effect, Part};
use announcing::ANNOUNCEMENT;
use bag::{Bag, NotCarried, SENDER_PARCELS};

/// The number of answers that wait for the disk. The sender asks again at the next meeting.
const ANSWERS_MAX: usize = 4 * SENDER_PARCELS;

/// The unconfirmed private messages to a user who is away, the oldest first.
pub(crate) type Waiting<'a> = (UserName, Vec<(MessageId, &'a Bytes)>);

/// This node's part in carrying parcels.
#[derive(Clone, Debug)]
pub(crate) struct Carrier {
    bag: Bag,
    contacts: BTreeMap<Incarnation, Contact>,
    /// Notes to send once so many records are durable.
    answers: VecDeque<(u64, Correspondent, CarrierNote)>,
    /// Receipts to post then, each for a sender's message.
    receipts: VecDeque<(u64, UserName, UserKey, MessageId)>,
    posting: announcing::Posting,
}

/// What a node in reach has been sent.
#[derive(Clone, Debug)]
struct Contact {
    user: UserName,
    /// The parcels for its user, by the ids of the notes that have them.
    delivering: BTreeMap<MessageId, ParcelId>,
    /// The parcels of this node's user that it is asked to carry.
    entrusted: BTreeSet<ParcelId>,
    /// The last such message to each user, and those about which it has not answered.
    last: BTreeMap<UserName, MessageId>,
    unanswered: BTreeMap<ParcelId, (UserName, MessageId)>,
}

/// The reason why a parcel for this node's user is dropped. Without a receipt, its sender tries again.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
enum Unopened {
    #[error("its seal does not open")]
    Seal,
    #[error("its content is malformed, or that of a later release")]
    Malformed,
    #[error("the message before it has not come")]
    Early,
    #[error("its sender's key is retired")]
    Retired,
    #[error("it does not come from another member")]
    Stranger,
    #[error("strangers have filled their room")]
    NoRoom,
}

/// Returns one node of a user that takes parcels. A visitor's key is its host's too, so it gets none.
fn node_of(core: &Core, key: UserKey) -> Option<Correspondent> {
    let any = core.endpoint.nodes_of(key).pop()?;
    let node = core.endpoint.find(any.name)?;
    (core.is_capable(node.incarnation) && core.host_tag(node.incarnation).is_none()).then_some(node)
}

fn parcel_id(core: &Core, to: UserKey, content: &ParcelContent) -> ParcelId {
    // A message keeps its parcel's id when its text is withdrawn, and a report replaces the earlier one.
    let subject = match content {
        ParcelContent::Message { id, .. } => &id.to_bytes()[..],
        ParcelContent::Holding(holding) => holding.group.as_str().as_bytes(),
        ParcelContent::Receipt(_) | ParcelContent::Removed(_) | ParcelContent::Note(_) => &content.encode(),
    };
    let derived = core.letters.user().derive("parcel", &[&to.0, subject].concat());
    let mut id = ParcelId::default();
    id.copy_from_slice(&derived[..size_of::<ParcelId>()]);
    if let ParcelContent::Note(_) = content {
        id[..ANNOUNCEMENT.len()].copy_from_slice(&ANNOUNCEMENT);
    }
    id
}

fn seal(core: &Core, user: UserName, to: UserKey, content: &ParcelContent) -> Option<Parcel> {
    seal_as(core, (user, to), content, parcel_id(core, to, content))
}

fn seal_as(
    core: &Core,
    (user, to): (UserName, UserKey),
    content: &ParcelContent,
    id: ParcelId,
) -> Option<Parcel> {
    let mut sealed = core.letters.seal(core.config.name, user, to, &content.encode())?;
    sealed.extend(id);
    Some(Parcel { from: core.me, name: core.config.name.into(), to, sealed: sealed.into() })
}

fn contact<'a>(contacts: &'a mut BTreeMap<Incarnation, Contact>, node: &Correspondent) -> &'a mut Contact {
    contacts.entry(node.incarnation).or_insert_with(|| Contact {
        user: node.name,
        delivering: BTreeMap::new(),
        entrusted: BTreeSet::new(),
        last: BTreeMap::new(),
        unanswered: BTreeMap::new(),
    })
}

impl Carrier {
    pub(crate) fn new(parcels: Vec<Parcel>) -> Carrier {
        Carrier {
            bag: Bag::new(parcels),
            contacts: BTreeMap::new(),
            answers: VecDeque::new(),
            receipts: VecDeque::new(),
            posting: announcing::Posting::default(),
        }
    }

    /// Keeps something for a user who is away, and asks the members to carry it too.
    pub(crate) fn dispatch(
        &mut self,
        core: &mut Core,
        user: UserName,
        key: UserKey,
        content: &ParcelContent,
    ) {
        self.dispatch_as(core, (user, key), content, parcel_id(core, key, content));
    }

    fn dispatch_as(
        &mut self,
        core: &mut Core,
        (user, key): (UserName, UserKey),
        content: &ParcelContent,
        id: ParcelId,
    ) {
        let Some(parcel) = seal_as(core, (user, key), content, id) else {
            return log::warn!("cannot seal a parcel for {user}: the key is invalid");
        };
        for contact in self.contacts.values_mut() {
            contact.entrusted.remove(&parcel.id());
            contact.delivering.retain(|_, under_way| *under_way != parcel.id());
        }
        match self.bag.take(core, None, parcel) {
            Ok(()) => core.push(Effect::Carry),
            Err(why) => log::warn!("cannot keep a parcel for {user}: {why}"),
        }
    }

    /// Sends all that the nodes in reach should get, as far as the endpoint has room.
    pub(crate) fn look(&mut self, core: &mut Core, waiting: &[Waiting<'_>]) {
        self.contacts.retain(|node, _| core.is_capable(*node));
        if core.config.host.is_some() || core.phase.is_over() {
            return;
        }
        // A receiver may share no group with this node any more. Its profile must come all the same.
        core.watch_receivers(self.bag.receivers());
        for key in self.bag.receivers() {
            if let Some(node) = node_of(core, key) {
                self.deliver(core, &node, key);
            }
        }
        if self.bag.from(core.me).next().is_some() {
            let members: BTreeSet<UserKey> = core.endpoint.certificates().map(|its| its.user).collect();
            for key in members {
                if core.shares_a_group(key)
                    && let Some(node) = node_of(core, key)
                {
                    self.entrust_own(core, &node, key);
                }
            }
        }
        for (user, messages) in waiting {
            let Some(to) = core.people.key(*user) else { continue };
            if core.people.awaits_trust(*user) || core.is_visitor(to) {
                continue;
            }
            for key in core.companions(to) {
                if let Some(node) = node_of(core, key) {
                    self.entrust_messages(core, &node, (*user, to), messages);
                }
            }
        }
    }

    fn deliver(&mut self, core: &mut Core, node: &Correspondent, key: UserKey) {
        let contact = contact(&mut self.contacts, node);
        let under_way: BTreeSet<ParcelId> = contact.delivering.values().copied().collect();
        for parcel in self.bag.to(key).filter(|parcel| !under_way.contains(&parcel.id())) {
            let note = CarrierNote::Deliver(parcel.clone());
            let Ok(id) = core.send_private(node, note.encode()) else { return };
            contact.delivering.insert(id, parcel.id());
        }
    }

    fn entrust_own(&mut self, core: &mut Core, node: &Correspondent, key: UserKey) {
        let contact = contact(&mut self.contacts, node);
        for parcel in self.bag.from(core.me).filter(|parcel| parcel.to != key) {
            if !contact.entrusted.contains(&parcel.id())
                && core.send_private(node, CarrierNote::Hold(parcel.clone()).encode()).is_ok()
            {
                contact.entrusted.insert(parcel.id());
            }
        }
    }

    fn entrust_messages(
        &mut self,
        core: &mut Core,
        node: &Correspondent,
        (user, to): (UserName, UserKey),
        messages: &[(MessageId, &Bytes)],
    ) {
        let contact = contact(&mut self.contacts, node);
        let done = messages.iter().position(|(id, _)| contact.last.get(&user) == Some(id));
        let mut after = done.map(|done| messages[done].0);
        for &(id, text) in messages.iter().take(SENDER_PARCELS).skip(done.map_or(0, |done| done + 1)) {
            let content = ParcelContent::Message { after, id, text: text.clone() };
            let Some(parcel) = seal(core, user, to, &content) else { return };
            let parcel_id = parcel.id();
            // No later message may overtake one that is too long for a parcel.
            if core.send_private(node, CarrierNote::Hold(parcel).encode()).is_err() {
                return;
            }
            contact.last.insert(user, id);
            if contact.unanswered.len() < ANSWERS_MAX {
                contact.unanswered.insert(parcel_id, (user, id));
            }
            after = Some(id);
        }
    }

    /// Handles a note from a node of the user with this key.
    pub(crate) fn handle_note(
        &mut self,
        core: &mut Core,
        node: Correspondent,
        key: UserKey,
        note: CarrierNote,
    ) {
        let is_member = core.shares_a_group(key) && core.config.host.is_none();
        let answer = match note {
            CarrierNote::Hold(parcel) => {
                let id = parcel.id();
                let taken = if core.people.is_retired(parcel.to) {
                    Err(NotCarried::Retired)
                } else if core.is_visitor(parcel.to) {
                    Err(NotCarried::ForVisitor)
                } else if !is_member || parcel.from != key || core.people.is_blocked(node.name, Some(key)) {
                    Err(NotCarried::Unwelcome)
                } else if core.config.is_guest || core.journal.is_in_trouble() {
                    Err(NotCarried::Unsaved)
                } else {
                    self.bag.take(core, Some(node.incarnation), parcel)
                };
                core.push(Effect::Carry);
                CarrierNote::Held(
                    id,
                    taken.inspect_err(|why| log::info!("refused a parcel from {}: {why}", node.name)).is_ok(),
                )
            }
            CarrierNote::Held(parcel, is_held) => {
                let asked =
                    self.contacts.get_mut(&node.incarnation).and_then(|it| it.unanswered.remove(&parcel));
                if let Some((to, id)) = asked.filter(|_| is_held) {
                    core.push(Effect::Carried { to, id, by: node.name });
                }
                return;
            }
            CarrierNote::Deliver(parcel) => match open(core, &parcel, is_member) {
                Ok(Some((from, id))) => {
                    if self.receipts.len() < ANSWERS_MAX {
                        self.receipts.push_back((core.journal.records(), from, parcel.from, id));
                    }
                    match seal(core, from, parcel.from, &ParcelContent::Receipt(id)) {
                        Some(receipt) => CarrierNote::Hold(receipt),
                        None => return self.handle_stored(core),
                    }
                }
                Ok(None) => return,
                Err(why) => return log::info!("dropped a parcel from {}: {why}", parcel.name),
            },
        };
        if self.answers.len() < ANSWERS_MAX {
            self.answers.push_back((core.journal.records(), node, answer));
        }
        self.handle_stored(core);
    }

    /// Sends the answers and the receipts whose records are durable.
    pub(crate) fn handle_stored(&mut self, core: &mut Core) {
        while self.answers.front().is_some_and(|(records, ..)| core.journal.is_stored(*records))
            && let Some((_, node, note)) = self.answers.pop_front()
        {
            _ = core.send_private(&node, note.encode());
        }
        while self.receipts.front().is_some_and(|(records, ..)| core.journal.is_stored(*records))
            && let Some((_, from, key, id)) = self.receipts.pop_front()
        {
            core.push(Effect::Post(from, key, Box::new(Note::Receipt(id))));
        }
    }

    /// Drops a parcel once its receiver has accepted the note with this id.
    pub(crate) fn handle_confirmed(&mut self, core: &mut Core, id: MessageId) {
        if let Some(parcel) = self.contacts.values_mut().find_map(|contact| contact.delivering.remove(&id)) {
            self.bag.drop_parcel(core, parcel);
        }
    }

    /// Drops the parcels for the user with this key. Their senders still have the messages.
    ///
    /// The user's replacements stay, since carriers may still have the texts. But they drop those themselves once they hear a statement.
    pub(crate) fn drop_parcels_to(&mut self, core: &mut Core, key: UserKey) {
        let is_replacement =
            |parcel: &Parcel| parcel.from == core.me && !parcel.id().starts_with(&ANNOUNCEMENT);
        let dropped =
            self.bag.to(key).filter(|parcel| !is_replacement(parcel) || core.people.has_statement(key));
        for id in Vec::from_iter(dropped.map(Parcel::id)) {
            self.bag.drop_parcel(core, id);
        }
    }

    /// Replaces the parcels with these messages, the oldest first, at each carrier that this node meets.
    ///
    /// The receiver gets the given content under a message's id, and then drops all other copies as duplicates. Without a content,
    /// the parcel is empty, and the message can still come later.
    pub(crate) fn replace(
        &mut self,
        core: &mut Core,
        (user, key): (UserName, UserKey),
        messages: impl Iterator<Item = (MessageId, Option<Extra>)>,
    ) {
        // No carrier has got the later ones.
        for (id, content) in messages.take(SENDER_PARCELS) {
            let message = |text| ParcelContent::Message { after: None, id, text };
            let place = parcel_id(core, key, &message(Bytes::new()));
            let content =
                content.map_or(ParcelContent::Removed(List::new()), |content| message(content.encode()));
            self.dispatch_as(core, (user, key), &content, place);
        }
    }

    /// Gives the carriers the messages to this user again, because one of them has changed.
    pub(crate) fn renew(&mut self, core: &mut Core, user: UserName) {
        for contact in self.contacts.values_mut() {
            contact.last.remove(&user);
        }
        core.push(Effect::Carry);
    }

    /// Notes that what was sent to this user may not have arrived.
    pub(crate) fn handle_unconfirmed(&mut self, core: &mut Core, user: UserName) {
        self.contacts.retain(|_, contact| contact.user != user);
        core.push(Effect::Carry);
    }
}

/// Opens a parcel for this node's user. Returns the sender and the id if it has a message, which only a member may bring.
fn open(
    core: &mut Core,
    parcel: &Parcel,
    is_from_member: bool,
) -> Result<Option<(UserName, MessageId)>, Unopened> {
    core.meet_absent(core.people.name_of(parcel.name, parcel.from));
    let (from, key) = (core.people.name_of(parcel.name, parcel.from), parcel.from);
    let opened = core.letters.open(from, key, core.config.name, parcel.letter()).ok_or(Unopened::Seal)?;
    match ParcelContent::decode(&opened).ok_or(Unopened::Malformed)? {
        ParcelContent::Message { .. } if !is_from_member || key == core.me => return Err(Unopened::Stranger),
        ParcelContent::Message { after: Some(after), .. } if !core.intake.private.contains(from, after) => {
            return Err(Unopened::Early);
        }
        ParcelContent::Message { .. } if core.turns_away(from) => return Err(Unopened::NoRoom),
        ParcelContent::Message { id, text, .. } => {
            core.meet(parcel.name, key);
            core.accept_private(Origin::Stored, (from, Some(key)), id, text);
            return Ok(Some((from, id)));
        }
        ParcelContent::Note(note) => {
            core.push(Effect::Note(from, key, Box::new(Note::decode(&note).ok_or(Unopened::Malformed)?)));
        }
        _ if core.people.is_retired(key) => return Err(Unopened::Retired),
        ParcelContent::Receipt(id) => core.push(Effect::Receipt(from, id)),
        ParcelContent::Holding(holding) => {
            core.push(Effect::Note(from, key, Box::new(Note::Holding(Box::new(holding)))))
        }
        ParcelContent::Removed(ids) => {
            for &id in ids.iter() {
                core.push(Effect::Note(from, key, Box::new(Note::Removed(id))));
            }
        }
    }
    Ok(None)
}

impl Part for Carrier {
    /// Whether all carriers have answered, so that the user learns of it before the end.
    fn is_idle(&self, _: &Core) -> bool {
        !self.posting.is_under_way && self.contacts.values().all(|contact| contact.unanswered.is_empty())
    }
}
