//! Tells a person who is nearby: each user and each open group once, when it appears.

use std::collections::BTreeSet;

use decury::base::id::{GroupName, UserName};
use decury_model::{GroupSummary, Sentence, sentence};

use super::model::Model;

pub(super) const NO_ONE_NEARBY: &str = "no one else is in sight yet; people appear when they start Decury in this network\n\
    (`node` appears only if it starts with --discover. Otherwise send a group's !invite, or let firewalls allow UDP at the ports \
    7467 and 7468)";

/// The users and groups of the last list.
#[derive(Debug, Default)]
pub(super) struct NearbyLines(Option<(BTreeSet<UserName>, BTreeSet<GroupName>)>);

impl NearbyLines {
    /// Returns the news in a list. The user's own groups and their members are none.
    pub(super) fn line(
        &mut self,
        model: &Model,
        users: &[UserName],
        groups: &[GroupSummary],
    ) -> Option<Sentence> {
        let now = (users.iter().copied().collect(), groups.iter().map(|group| group.name).collect());
        let before = self.0.replace(now);
        if before.is_none() && users.is_empty() {
            return Some(Sentence::words(NO_ONE_NEARBY));
        }
        let (had_users, had_groups) = before.unwrap_or_default();
        let is_member = |user: &UserName| model.groups().any(|(_, group)| group.members.contains(user));
        let users = users.iter().filter(|user| !had_users.contains(user) && !is_member(user));
        let users = Vec::from_iter(users);
        let is_joined = |name| model.group(name).is_some() || model.current() == Some(name);
        let groups =
            groups.iter().filter(|group| !had_groups.contains(&group.name) && !is_joined(group.name));
        let groups = groups.map(|GroupSummary { name, members, .. }| {
            sentence!("open group nearby: {name} ({members} here); !j {name:#} joins it")
        });
        let users =
            (!users.is_empty()).then(|| sentence!("nearby: {users}", users = Sentence::list(users, ", ")));
        users.into_iter().chain(groups).reduce(|lines, line| sentence!("{lines}\n{line}"))
    }
}

#[cfg(test)]
mod tests {
    use decury::order::Order;

    use super::*;

    #[test]
    fn only_what_appears_gets_a_line() {
        let (mut lines, model) = (NearbyLines::default(), Model::default());
        let [bob, cid] = ["bob", "cid"].map(|name| name.parse().unwrap());
        let camp = |members| [GroupSummary::open("camp".parse().unwrap(), Order::Causal, members)];
        assert!(lines.line(&model, &[], &[]).unwrap().to_string().starts_with("no one else is in sight yet"));
        let both = "nearby: bob\nopen group nearby: #camp (1 here); !j camp joins it";
        assert_eq!(lines.line(&model, &[bob], &camp(1)).unwrap().to_string(), both);
        assert_eq!(lines.line(&model, &[bob, cid], &camp(2)).unwrap().to_string(), "nearby: cid");
        assert_eq!(lines.line(&model, &[], &[]), None);
        assert_eq!(lines.line(&model, &[bob], &camp(1)).unwrap().to_string(), both);
    }
}
