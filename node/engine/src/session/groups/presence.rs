//! The system lines about members that come and go. A move to a group's new key is neither.

use decury::base::id::{GroupName, UserName};
use decury::endpoint::{Cause, ViewInfo};
use decury_model::JournalRecord;
use decury_model::rows::SystemLine;

use super::Groups;
use crate::session::context::Core;

impl Groups {
    pub(crate) fn record_presence(
        &mut self,
        core: &mut Core,
        group: GroupName,
        view: &ViewInfo,
        left: &[UserName],
        cause: Cause,
    ) {
        if self.is_following(core, group) || core.groups.is_leaving(group) {
            return;
        }
        let present = self.present.entry(group).or_insert_with(|| view.names().collect());
        for &user in left {
            present.remove(&user);
            let line = match cause {
                Cause::Merge | Cause::Suspected => SystemLine::Lost(user),
                _ if core.is_expected(group, user) => SystemLine::Away(user),
                _ => SystemLine::Left(user),
            };
            core.append(JournalRecord::Line { group, line });
        }
        for user in view.names().filter(|user| present.insert(*user)) {
            core.append(JournalRecord::Line { group, line: SystemLine::Joined(user) });
        }
    }
}
