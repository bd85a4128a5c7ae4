//! Members whom the author of a removal did not know. One of them may be the removed user again, so an admin decides.

use decury::base::id::{GroupName, UserName};
use decury::identity::UserKey;
use decury_model::PeopleNotice;

use super::{Facts, KnownGroup};
use crate::session::context::{Core, Effect};

impl KnownGroup {
    /// Returns the members who are neither removed nor promised the key, if this node's user may decide about them.
    pub(super) fn left_out(&self, core: &Core, group: GroupName) -> Vec<(UserKey, UserName)> {
        let charter = self.stored.facts.charter.as_ref();
        let Some(charter) = charter.filter(|it| it.key().is_some() && it.may_remove(core.me)) else {
            return Vec::new();
        };
        let decided = &self.entitled() | &self.with_visitors(charter.gone());
        let others = core.rosters.entries(group).filter(|(key, it)| !it.has_left && !decided.contains(key));
        // The user has decided about such a key, which gets the group's next.
        others
            .filter(|(key, _)| !core.is_trusted_successor(*key))
            .map(|(key, entry)| (key, entry.name))
            .collect()
    }
}

impl Facts {
    /// Asks the user about each such member, once in a run.
    pub(crate) fn ask_about_left_out(&mut self, core: &mut Core) {
        for (&group, known) in &mut self.groups {
            for (key, name) in known.left_out(core, group) {
                if known.asked_about.insert(key) {
                    core.notice(None, PeopleNotice::LeftOut(group, core.name_of(name, key)));
                }
            }
        }
    }

    /// Returns the first group in which a typed name means such a member, with that member's login name and key.
    pub(crate) fn find_left_out(&self, core: &Core, typed: &str) -> Option<(GroupName, UserName, UserKey)> {
        let is_meant = |user: UserName| typed.parse() == Ok(user) || core.names().called(typed) == [user];
        self.groups.iter().find_map(|(&group, known)| {
            let mut users = known.left_out(core, group).into_iter();
            users.find(|&(key, name)| is_meant(core.name_of(name, key))).map(|(key, name)| (group, name, key))
        })
    }

    /// Promises the key to such a member. The other members learn that, and whoever meets the user first hands it over.
    pub(crate) fn let_in(
        &mut self,
        core: &mut Core,
        re: Option<u64>,
        (group, name, key): (GroupName, UserName, UserKey),
    ) {
        let known = self.groups.entry(group).or_default();
        known.enrol(core, group, name, key);
        known.stored.unposted.insert(key, name);
        known.told.clear();
        known.save(core, group);
        core.push(Effect::ShareFacts);
        core.report_change(re, PeopleNotice::LetIn(group, core.name_of(name, key)));
    }
}
