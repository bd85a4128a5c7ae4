//! Dates the user's decisions as they are recorded, and finds out which of another computer's are later.

use std::collections::BTreeMap;

use decury::base::id::GroupName;
use decury::identity::UserKey;
use decury_model::people::choice::{Choice, DatedChoice};
use decury_model::{DisplayName, JournalRecord, Person, Restored};

use crate::session::context::Core;

/// Each new key moves the date of a join by a microsecond. This is more than a computer can have missed.
const AFTER_ALL_KEYS: u64 = 1_000;

/// The decisions by subject.
#[derive(Clone, Debug, Default)]
pub(crate) struct Choices {
    /// Those that hold here.
    made: BTreeMap<String, DatedChoice>,
    /// Later ones from another computer, which this node has yet to follow.
    expected: BTreeMap<String, DatedChoice>,
}

fn of_person(me: UserKey, person: &Person) -> Choice {
    if person.key == me {
        Choice::Nick(person.display_name.clone())
    } else {
        Choice::Block(person.name, person.key, person.is_blocked)
    }
}

impl Choices {
    /// Dates what holds. If a crash has come between an effect and the record of its decision, the effect counts as later.
    pub(crate) fn new(core: &Core, restored: &Restored) -> Choices {
        let mut made: BTreeMap<String, DatedChoice> =
            restored.choices.iter().map(|dated| (dated.choice.subject(), dated.clone())).collect();
        made.retain(|_, dated| !matches!(dated.choice, Choice::Verified(..)));
        let mut holding = Vec::new();
        for dated in &restored.choices {
            // A group that `--join` names has no place, but the user has not left it.
            if let Choice::Group(group, _) = dated.choice
                && restored.groups.iter().all(|place| place.group != group)
                && !core.returns_to(group)
            {
                holding.push(Choice::Group(group, None));
            }
        }
        holding.extend(restored.groups.iter().map(|it| Choice::Group(it.group, Some((it.order, it.key)))));
        holding.extend(restored.people.iter().map(|person| of_person(restored.user.key(), person)));
        for choice in holding {
            let at = match made.get(&choice.subject()) {
                Some(dated) if dated.choice != choice => dated.at.saturating_add(1),
                None if !choice.is_default() => 0,
                _ => continue,
            };
            made.insert(choice.subject(), DatedChoice { at, choice });
        }
        Choices { made, ..Choices::default() }
    }

    pub(crate) fn all(&self) -> impl Iterator<Item = &DatedChoice> {
        self.made.values()
    }

    fn holds(&self, choice: &Choice) -> bool {
        self.made.get(&choice.subject()).map_or(choice.is_default(), |dated| dated.choice == *choice)
    }

    /// Returns the date of the user's last choice of a display name, and that name.
    pub(crate) fn nick(&self) -> Option<(u64, Option<&DisplayName>)> {
        match self.made.get(&Choice::Nick(None).subject())? {
            DatedChoice { at, choice: Choice::Nick(name) } => Some((*at, name.as_ref())),
            _ => None,
        }
    }

    /// Whether the user has typed `!keep off` for a group.
    pub(crate) fn refuses_mail(&self, group: GroupName) -> bool {
        self.holds(&Choice::Keep(group, false))
    }

    /// Returns another computer's decision about a group, while this node has yet to follow it.
    pub(crate) fn expected_of(&self, group: GroupName) -> Option<Choice> {
        self.expected.get(&Choice::Group(group, None).subject()).map(|dated| dated.choice.clone())
    }

    /// Returns when the user has joined a group on another computer, while this node has yet to follow that.
    pub(crate) fn joined_elsewhere_at(&self, group: GroupName) -> Option<u64> {
        match self.expected.get(&Choice::Group(group, None).subject())? {
            &DatedChoice { at, choice: Choice::Group(_, Some(_)) } => Some(at),
            _ => None,
        }
    }

    /// Whether the user's last decision about a group is as late as this date, but for new keys.
    pub(crate) fn is_as_late(&self, group: GroupName, at: u64) -> bool {
        at <= self.date_of(group).saturating_add(AFTER_ALL_KEYS)
    }

    /// Returns the date of the user's last decision about being in a group.
    pub(crate) fn date_of(&self, group: GroupName) -> u64 {
        self.made.get(&Choice::Group(group, None).subject()).map_or(0, |dated| dated.at)
    }

    /// Gives up following such a decision.
    pub(crate) fn forget_expected(&mut self, group: GroupName) {
        self.expected.remove(&Choice::Group(group, None).subject());
    }

    /// Dates the decision behind a record, if there is one.
    pub(crate) fn handle_record(&mut self, core: &mut Core, record: &JournalRecord) {
        match *record {
            JournalRecord::Joined { group, order, key }
                if key.is_none() || self.holds(&Choice::Group(group, None)) =>
            {
                self.choose(core, Choice::Group(group, Some((order, key))));
            }
            JournalRecord::Left { group } => self.choose(core, Choice::Group(group, None)),
            JournalRecord::Renamed { from, to } => {
                if let Some(DatedChoice { at, .. }) = self.made.remove(&Choice::Group(from, None).subject()) {
                    self.record(core, DatedChoice { at, choice: Choice::Group(to, None) });
                }
            }
            // A new key must not undo a departure on another computer.
            JournalRecord::Rekeyed { group, key } => {
                if let Some(&DatedChoice { at, choice: Choice::Group(_, Some((order, _))) }) =
                    self.made.get(&Choice::Group(group, None).subject())
                {
                    let choice = Choice::Group(group, Some((order, Some(key))));
                    self.record(core, DatedChoice { at: at.saturating_add(1), choice });
                }
            }
            // The user's own profile also changes without a choice of a name.
            JournalRecord::Person(ref person) if person.key != core.me => {
                self.choose(core, of_person(core.me, person))
            }
            _ => {}
        }
    }

    /// Notes what holds from now on.
    pub(crate) fn choose(&mut self, core: &mut Core, choice: Choice) {
        if self.holds(&choice) {
            return;
        }
        let subject = choice.subject();
        let before = self.made.get(&subject).map_or(0, |dated| dated.at);
        let at = match self.expected.remove(&subject) {
            Some(expected) if expected.choice == choice => expected.at,
            // This node only leaves a group in order to join another one of its name.
            Some(expected) if matches!(choice, Choice::Group(_, None)) => {
                self.expected.insert(subject, expected);
                before
            }
            // The news of a removal can come late, and must not undo a later invitation that another computer has used.
            _ if matches!(choice, Choice::Group(group, None) if core.stays.removed.contains(&group)) => {
                before.saturating_add(AFTER_ALL_KEYS)
            }
            _ => core.time_of_day().max(before.saturating_add(1)),
        };
        self.record(core, DatedChoice { at, choice });
    }

    fn record(&mut self, core: &mut Core, dated: DatedChoice) {
        self.made.insert(dated.choice.subject(), dated.clone());
        core.append(JournalRecord::Chosen(Box::new(dated)));
    }

    /// Takes a decision about a group that is new here. The last one about its handle was about another group.
    pub(crate) fn expect(&mut self, dated: DatedChoice) {
        self.expected.insert(dated.choice.subject(), dated);
    }

    /// Takes a decision from another computer. Returns it if this node must follow it.
    #[must_use]
    pub(crate) fn merge(&mut self, core: &mut Core, dated: DatedChoice) -> Option<Choice> {
        let subject = dated.choice.subject();
        let known = [&self.made, &self.expected].map(|all| all.get(&subject).map(|it| it.at));
        if known.into_iter().flatten().any(|at| at >= dated.at) {
            return None;
        }
        if self.holds(&dated.choice) {
            self.expected.remove(&subject);
            self.record(core, dated);
            return None;
        }
        self.expected.insert(subject, dated.clone());
        Some(dated.choice)
    }
}
