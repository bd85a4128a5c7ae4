//! Finds out which group a request to join means, among all that have its name.

use std::collections::BTreeMap;

use decury::base::id::GroupName;
use decury::order::Order;
use decury_model::groups::conversation::GroupIdentity;
use decury_model::groups::invitation::SECRET_NAME_MAX;
use decury_model::{
    Chat, Command, ErrorCode, InputLine, Invitation, NamedGroup, PeopleNotice, Sentence, Title, sentence,
};

use super::waiting_lines::GroupAction;
use crate::session::Session;
use crate::session::account::tracker_adoption::Invitee;
use crate::session::account::tracker_token;
use crate::session::groups::Objection;

impl Session {
    /// Switches to the group with this handle, or to the secret one that is called so. Otherwise joins the open one with this name.
    pub(super) fn join(&mut self, re: Option<u64>, name: GroupName, order: Option<Order>) {
        let group = self.group_to_join(name);
        self.act_on(re, Some(group), GroupAction::Join(order));
    }

    /// Does the same, but founds no group.
    pub(super) fn join_members(&mut self, re: Option<u64>, name: GroupName, order: Option<Order>) {
        let group = self.group_to_join(name);
        let is_hers = self.core.returns_to(group);
        if is_hers && self.core.groups.get(group).is_some() {
            return self.act_on(re, Some(group), GroupAction::Switch);
        }
        if let (Some(line), false) = (re, is_hers) {
            self.groups.object(line, Objection::NeedsMembers);
        }
        self.act_on(re, Some(group), GroupAction::Join(order));
    }

    /// Returns the handle of the group that a name means. A new group gets one.
    fn group_to_join(&mut self, name: GroupName) -> GroupName {
        let core = &mut self.core;
        // After a failed join the key stays, so that the next attempt does not create an open group.
        let is_known =
            core.groups.get(name).is_some() || core.returns_to(name) || core.secrets.contains(name);
        let group = if is_known { name } else { core.handle_for(&GroupIdentity::new(name, None), name) };
        if !is_known && !core.is_in_use(group) {
            let mut secret = core.secret_groups_called(name);
            secret.retain(|group| core.is_in_use(*group));
            if let [secret] = secret[..] {
                return secret;
            }
            core.assign_handle(group, name);
        }
        group
    }

    /// Switches to the user's secret group of this name, or else creates one.
    pub(super) fn create_secret(&mut self, re: Option<u64>, name: GroupName, order: Option<Order>) {
        let core = &mut self.core;
        if name.as_str().len() > SECRET_NAME_MAX {
            let text = sentence!("the name of a secret group has at most {SECRET_NAME_MAX} characters");
            return core.error(re, ErrorCode::BadName, text);
        }
        if let Some(group) = self.own_secret(name) {
            return self.act_on(re, Some(group), GroupAction::Join(order));
        }
        if self.replaces_twin(re, name, || Command::CreateSecret { group: name, order }) {
            return;
        }
        let core = &mut self.core;
        let group = if core.is_in_use(name) { core.free_handle(name) } else { name };
        core.assign_handle(group, name);
        core.secrets.create(group, order.unwrap_or_default(), core.me);
        self.act_on(re, Some(group), GroupAction::Join(order));
    }

    /// Creates a group that a person has given this title. Two titles may lead to one name, so it may get another.
    pub(super) fn create(&mut self, re: Option<u64>, title: Title, order: Option<Order>, is_secret: bool) {
        let core = &mut self.core;
        let is_namesake = |(group, named): (GroupName, &NamedGroup)| {
            let handle = core.public_name(group);
            !named.is_left && title.is_like(named.title.as_ref().map_or(handle.as_str(), Title::as_str))
        };
        if core.group_names().iter().any(is_namesake) {
            let text = sentence!("you are in a group with this name already. Choose another name");
            return core.error(re, ErrorCode::AlreadyJoined, text);
        }
        let mut name = title.any_handle();
        // Friends find an open group by its name, so it keeps that of one which the user has left.
        let has_history = is_secret && core.conversation(name).is_some();
        if has_history
            || core.groups.get(name).is_some()
            || core.returns_to(name)
            || !core.secret_groups_called(name).is_empty()
        {
            name = core.free_handle(name);
        }
        if title.as_str() != name.as_str() {
            self.facts.suggest_title(core, name, title);
        }
        if is_secret {
            return self.create_secret(re, name, order);
        }
        if let Some(line) = re {
            let text = sentence!(
                "an open group has this name already. Choose another name, or go to “Join a group”"
            );
            self.groups.object(line, Objection::IfExisting(text));
        }
        self.join(re, name, order);
    }

    /// Returns the user's secret group of this name.
    fn own_secret(&self, name: GroupName) -> Option<GroupName> {
        let core = &self.core;
        core.secrets.names().filter(|group| *group == name || core.public_name(*group) == name).min()
    }

    /// Executes a command to join, but answers with the hint if the group turns out to be new.
    pub(super) fn join_unless_new(&mut self, re: Option<u64>, hint: Sentence, command: Command) {
        match (command.keyed_group(), command.destination(), re) {
            (Some(name), ..) if self.own_secret(name).is_none() => {
                return self.core.error(re, ErrorCode::BadCommand, hint);
            }
            (None, Some(Chat::Group(name)), Some(line)) if self.core.conversation(name).is_none() => {
                self.groups.object(line, Objection::IfNew(hint));
            }
            _ => {}
        }
        self.route(InputLine { re, command });
    }

    /// Leaves an empty group that has the name of the one that a line means. Returns true if the line waits for that.
    fn replaces_twin(&mut self, re: Option<u64>, name: GroupName, command: impl FnOnce() -> Command) -> bool {
        let is_twin =
            self.groups.is_empty_twin(&self.core, name) && !self.waiting.has_message(Chat::Group(name));
        if is_twin {
            self.groups.leave_on_request(&mut self.core, None, name);
            self.postpone(re, command());
            self.groups.choose(&mut self.core, re, name);
        }
        is_twin
    }

    /// Joins the group of an invitation through the node that wrote it.
    pub(super) fn accept(&mut self, re: Option<u64>, invitation: &Invitation) {
        let &Invitation { inviter, group: name, order, key, .. } = invitation;
        if let Some((group, by)) = key.and_then(|key| self.facts.find_offer(key)) {
            self.groups.choose(&mut self.core, re, group);
            return self.facts.take_offer(&mut self.core, re, group, by);
        }
        // No member would answer.
        if let Some(group) = key.and_then(|key| self.core.find_removed(key.group(order))) {
            let text = sentence!(
                "this invitation is from before your removal from {group}; ask a member for a new one"
            );
            return self.core.error(re, ErrorCode::NotInvited, text);
        }
        let identity = GroupIdentity::new(name, key);
        let abandoned = key.and_then(|key| self.core.find_abandoned(&identity, key.group(order)));
        if let Some(group) = self.core.find_renewed(&identity).or(abandoned) {
            return self.act_on(re, Some(group), GroupAction::Join(None));
        }
        // A visitor's invitations come from her host, who has one group of each name. So this one continues hers.
        let follows_host =
            self.core.config.host.is_some() && key.is_some() && self.core.groups.get(name).is_some();
        let group = if follows_host { name } else { self.core.handle_for(&identity, name) };
        if self.core.groups.is_leaving(group) {
            return self.postpone(re, Command::Accept { invitation: Box::new(invitation.clone()) });
        }
        let is_known = self.core.is_in_use(group);
        if (group == name || !is_known) && self.groups.is_superseded(&self.core, invitation) {
            return self.replace_invitation(re, invitation);
        }
        if !is_known
            && self.replaces_twin(re, name, || Command::Accept { invitation: Box::new(invitation.clone()) })
        {
            return;
        }
        let (core, invitation) = (&mut self.core, &Invitation { group, ..invitation.clone() });
        if !is_known {
            core.assign_handle(group, name);
            core.secrets.set(group, key, order);
            core.unlist(group);
        } else if let Some(key) = key.filter(|key| !core.known_ids(group).contains(&key.group(order)))
            && core.returns_to(group)
        {
            // The group has a key that no one has given to this user, who was removed and is invited again, or is a visitor.
            self.facts.replace_key(core, group, (key, order), core.me, BTreeMap::new());
        }
        debug_assert_eq!(core.secrets.contains(group), key.is_some());
        let is_mine = inviter == core.endpoint.incarnation();
        if !is_mine {
            self.seek_inviter(invitation);
        }
        if is_mine || self.core.groups.get(group).is_some() {
            return self.act_on(re, Some(group), GroupAction::Join(Some(order)));
        }
        self.groups.join_invited(&mut self.core, re, invitation);
    }

    /// Looks for the node that wrote an invitation, directly and at its tracker.
    fn seek_inviter(&mut self, invitation: &Invitation) {
        let (core, group) = (&mut self.core, invitation.group);
        self.peers.look_for_inviter(core, group, Some(invitation.inviter), &invitation.addresses);
        tracker_token::accept(core, invitation);
        let has_other_groups = !core.groups.is_empty() && !self.groups.has_only_pending(core, group);
        // A member who opens an invitation again must not move her group to another tracker.
        if !has_other_groups || !core.returns_to(group) || self.groups.is_pending(group) {
            let invitee = Invitee { has_other_groups, was_signed_in: self.sign_in.signed_in_before };
            self.adoption.begin(core, invitation, invitee);
            // An earlier invitation may have left this node alone in the group.
            if let Some(view) = core.view(group) {
                self.groups.report(core, group, &view);
            }
        }
        self.groups.renew_pending(core, invitation);
    }

    /// Accepts an invitation in the place of one that no member has answered.
    fn replace_invitation(&mut self, re: Option<u64>, invitation: &Invitation) {
        let &Invitation { group, order, key, .. } = invitation;
        let core = &mut self.core;
        if let Some(key) = key.filter(|_| self.groups.may_carry_over(core, group, order)) {
            self.facts.replace_key(core, group, (key, order), core.me, BTreeMap::new());
            self.seek_inviter(invitation);
            self.groups.rejoin_invited(&mut self.core, re, invitation);
        } else {
            if core.groups.is_member(group) {
                let invited = GroupIdentity::new(group, key);
                if !core.conversation(group).is_some_and(|known| known.identity.is_same(&invited)) {
                    core.notice(None, PeopleNotice::NotCarriedOver(group));
                }
                self.groups.leave_on_request(core, None, group);
            }
            self.postpone(re, Command::Accept { invitation: Box::new(invitation.clone()) });
        }
        self.groups.choose(&mut self.core, re, group);
    }
}
