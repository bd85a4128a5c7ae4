//! Members whom the author of a new key did not know. One of them may be a removed user again, so an admin decides.

use std::collections::BTreeMap;

use decury::base::id::{GroupName, UserName};
use decury::identity::UserKey;
use decury_model::{Login, PeopleNotice};

use super::{Facts, KnownGroup, retired_inside};
use crate::session::context::{Access, Belonging, Core, Effect, Member};

impl KnownGroup {
    /// Returns the members who are neither removed nor promised the key, if this node's user may decide about them.
    pub(super) fn left_out(&self, core: &Core, group: GroupName) -> Vec<(UserKey, Login)> {
        let charter = self.stored.facts.charter.as_ref();
        let Some(charter) = charter.filter(|it| it.may_remove(core.me)) else { return Vec::new() };
        // Under its first key, a group has overlooked no one.
        let has_new_key = charter.key().is_some();
        let overlooked = has_new_key.then(|| core.members(group, Member::is_expected)).into_iter().flatten();
        let latecomers =
            self.stored.founding.iter().flat_map(|it| &it.latecomers).map(|(key, entry)| (*key, *entry));
        let mut members =
            BTreeMap::from_iter(overlooked.chain(latecomers).map(|(key, entry)| (key, entry.name)));
        members.retain(|&key, _| {
            let Member { belonging, access, .. } = core.member(group, key);
            let is_decided =
                access == Access::Entitled || matches!(belonging, Belonging::Removed | Belonging::Retired);
            // A key that claims another's place gets in by the question about it, and by no other.
            !is_decided && !core.people.is_successor(key)
        });
        members.into_iter().collect()
    }
}

impl Facts {
    /// Asks the user about each such member, once in a run.
    pub(crate) fn ask_about_left_out(&mut self, core: &mut Core) {
        for (&group, known) in &mut self.groups {
            let left_out = known.left_out(core, group);
            if !known.asked_about.is_empty() {
                // A question that has ended can come again.
                let open = [&left_out[..], &retired_inside(core, group)].concat();
                known.asked_about.retain(|asked| open.iter().any(|(key, _)| key == asked));
            }
            for (key, name) in left_out {
                if known.asked_about.insert(key) {
                    core.update_people(|people| people.know(name, key));
                    core.notice(None, PeopleNotice::LeftOut(group, core.people.name_of(name, key)));
                }
            }
        }
    }

    /// Returns the first group in which a typed name means such a member, with that member's login name and key.
    pub(crate) fn find_left_out(&self, core: &Core, typed: &str) -> Option<(GroupName, Login, UserKey)> {
        let is_meant =
            |user: UserName| typed.parse() == Ok(user) || core.people.names().called(typed) == [user];
        self.groups.iter().find_map(|(&group, known)| {
            let mut users = known.left_out(core, group).into_iter();
            users
                .find(|&(key, name)| is_meant(core.people.name_of(name, key)))
                .map(|(key, name)| (group, name, key))
        })
    }

    /// Promises the key to such a member. The other members learn that, and whoever meets the user first hands it over.
    pub(crate) fn let_in(
        &mut self,
        core: &mut Core,
        re: Option<u64>,
        (group, name, key): (GroupName, Login, UserKey),
    ) {
        let known = self.groups.entry(group).or_default();
        known.enrol(core, group, name, key);
        known.stored.unposted.insert(key, name);
        if let Some(entry) = known.stored.founding.as_mut().and_then(|it| it.latecomers.remove(&key)) {
            core.merge_roster(group, core.me, &[(key, entry)]);
            core.expect_back(group, key, true);
            known.publish(core, group);
        }
        // The user may still be in the group that this one continues.
        if known.stored.founding.is_some() {
            known.send_offer(core, group, name, key);
        }
        known.told.clear();
        known.save(core, group);
        core.push(Effect::ShareFacts);
        core.report_change(re, PeopleNotice::LetIn(group, core.people.name_of(name, key)));
    }
}
