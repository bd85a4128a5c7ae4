//! Finds the user that a command names, by login name or by display name.
//!
//! Anyone can choose any display name, so none may catch a line that is meant for another reader: a known login name and a
//! group go first, and a line with two readings is refused.

use std::collections::BTreeMap;

use decury::base::id::{GroupName, MessageId, UserName};

use super::words::{CommandError, bare, group_name, is_keyword, is_quote, split_word, user_name};
use crate::{
    Alerts, Arrival, Chat, ErrorCode, GroupNames, NamedGroup, Names, Restored, Sentence, SessionEvent,
    sentence,
};

/// The longest typed name in bytes: a display name with separate accents, and a login name in brackets.
pub(super) const TYPED_MAX: usize = 400;

/// Returns the users and groups of former runs. Display names follow as events.
pub fn restore(restored: &Restored) -> Names {
    let mut names = Names::default();
    names.meet(restored.correspondents());
    for &group in restored.conversations.keys() {
        let title = restored.facts.get(&group).and_then(|stored| stored.facts.title.1.clone());
        let is_left = restored.groups.iter().all(|stored| stored.group != group);
        *names.groups.entry(group) = NamedGroup { title, is_left };
    }
    names
}

/// Notes the users, groups and names in an event.
pub fn learn(names: &mut Names, event: &SessionEvent) {
    learn_group(&mut names.groups, event);
    match event {
        SessionEvent::Named { user, name } => names.set(*user, name.clone()),
        SessionEvent::Joined { view, .. } | SessionEvent::View { view, .. } => {
            names.meet(view.names());
            for member in &view.members {
                if let Some(key) = member.key {
                    names.set_key(member.name, key);
                }
            }
        }
        SessionEvent::Nearby { users, .. } => names.meet(users.iter().copied()),
        SessionEvent::Users { users, .. } => names.meet(users.iter().map(|user| user.name)),
        SessionEvent::Ready { user, .. }
        | SessionEvent::Message(Arrival { chat: Chat::User(user), .. })
        | SessionEvent::PrivateSent { to: user, .. } => names.meet([*user]),
        _ => {}
    }
}

fn learn_group(groups: &mut GroupNames, event: &SessionEvent) {
    match event {
        // The handle of a group that the user has left may now be another one's. Its title follows.
        SessionEvent::Joined { group, .. } => {
            let named = groups.entry(*group);
            if named.is_left {
                *named = NamedGroup::default();
            }
        }
        SessionEvent::Titled { group, title, .. } => groups.entry(*group).title.clone_from(title),
        SessionEvent::Left { group, .. } => groups.entry(*group).is_left = true,
        _ => {}
    }
}

/// How to read the names in a line.
#[derive(Clone, Copy, Debug)]
pub(super) struct Naming<'a> {
    pub(super) names: &'a Names,
    /// A script sees no display names, so a login name in lower case means that user, known or not.
    pub(super) is_script: bool,
}

/// Where the arguments of a command name a user.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum UserPlace {
    /// They begin with a user.
    First,
    /// The same, and they may end with `--as` and another one.
    FirstAndAs,
    /// They begin with a user, and a private text follows, so a doubtful name is refused.
    Addressee,
    /// They begin with a user, unless they are one quoted text or begin with a message's id.
    FirstUnlessQuoted,
    /// They begin with a user, unless they begin with a number, `before` or `after`.
    FirstUnlessRange,
    /// They are one user.
    Whole,
    /// They are one user, unless they are a group's name.
    WholeUnlessGroup,
    /// They are one user if they are several words. One word is a pattern.
    WholeWithSpaces,
    /// They are any number of users.
    List,
    /// A user with `@` may stand before or after a group.
    BesideGroup,
    /// A group, and then one user.
    WholeAfterGroup,
    /// A user with `@` may follow the choice of `!notify`.
    AfterAlerts,
    /// They begin with a message, which its author may stand for.
    Author,
    /// The same, perhaps after a group with `#`.
    AuthorAfterGroup,
    /// They are one message, which its author may stand for.
    WholeAuthor,
}

/// The arguments of a command, with login names in the place of display names.
#[derive(Debug)]
pub(super) struct Resolved {
    pub(super) arguments: String,
    /// The group that the replaced word names too.
    pub(super) group: Option<GroupName>,
}

impl Naming<'_> {
    /// Resolves the users in the arguments of a command. `None` leaves them as they are.
    pub(super) fn resolve(self, place: UserPlace, arguments: &str) -> Result<Option<Resolved>, CommandError> {
        if place == UserPlace::FirstAndAs
            && let Some((before, name)) = arguments.split_once(" --as ")
            && let Some(person) = self.whole(name)?
        {
            let before = self.resolve(UserPlace::First, before)?.map_or(before.to_owned(), |it| it.arguments);
            return Ok(Some(Resolved { arguments: format!("{before} --as {person}"), group: None }));
        }
        let (first, rest) = split_word(arguments);
        let (head, text) = match place {
            UserPlace::AuthorAfterGroup if bare(first).starts_with('#') => (first, rest),
            UserPlace::AfterAlerts if bare(first).parse::<Alerts>().is_ok() => (first, rest),
            UserPlace::BesideGroup if !first.starts_with('@') => (first, rest),
            UserPlace::WholeAfterGroup => (first, rest),
            _ => ("", arguments),
        };
        if !self.may_be_user(place, text) {
            return Ok(None);
        }
        let (word, _) = split_word(text);
        let found = match place {
            UserPlace::Whole
            | UserPlace::WholeUnlessGroup
            | UserPlace::WholeWithSpaces
            | UserPlace::WholeAfterGroup
            | UserPlace::WholeAuthor => self.whole(text)?.map(|user| (user, "")),
            UserPlace::List => return Ok(Some(Resolved { arguments: self.all(text)?, group: None })),
            UserPlace::Addressee => match self.leading(text)? {
                // The first word alone could name another user.
                None if word.trim_start_matches('@').starts_with(is_quote)
                    && word.matches(is_quote).count() == 1 =>
                {
                    let text = Sentence::advising(
                        sentence!("no known user has the name in quotation marks"),
                        sentence!("!u lists the login names"),
                    );
                    return Err((ErrorCode::BadName, text));
                }
                found => found,
            },
            _ => self.leading(text)?,
        };
        Ok(found.map(|(user, rest)| Resolved {
            arguments: format!("{head} @{user}{rest}"),
            group: group_name(text[..text.len() - rest.len()].trim()).ok(),
        }))
    }

    /// Whether the text at a place can be a user at all.
    fn may_be_user(self, place: UserPlace, text: &str) -> bool {
        let (word, after_word) = split_word(text);
        match place {
            UserPlace::First
            | UserPlace::FirstAndAs
            | UserPlace::Addressee
            | UserPlace::Whole
            | UserPlace::List => true,
            UserPlace::FirstUnlessQuoted => {
                serde_json::from_str::<String>(text).is_err()
                    && word.parse::<decury::base::id::MessageId>().is_err()
            }
            UserPlace::FirstUnlessRange => {
                word.parse::<usize>().is_err() && !is_keyword(word, "before") && !is_keyword(word, "after")
            }
            UserPlace::WholeUnlessGroup => group_name(text.trim()).is_err(),
            UserPlace::WholeWithSpaces => !after_word.trim().is_empty(),
            UserPlace::AfterAlerts => bare(word).starts_with('@'),
            // In these two places, a script's word has always been a login name if it could be one, also with capitals.
            UserPlace::BesideGroup => {
                let is_group =
                    group_name(after_word.trim()).is_ok_and(|group| self.names.groups.contains(group));
                let is_login = user_name(word).is_ok() && (is_group || after_word.trim().is_empty());
                word.starts_with('@') && !(self.is_script && is_login)
            }
            UserPlace::WholeAfterGroup => !self.is_script || user_name(text.trim()).is_err(),
            UserPlace::Author | UserPlace::AuthorAfterGroup | UserPlace::WholeAuthor => {
                if is_keyword(word, "last") {
                    return self.names.called("last").iter().any(|user| user.as_str() == "last");
                }
                bare(word).parse::<MessageId>().is_err()
            }
        }
    }

    /// Returns the user that a whole text names.
    pub(super) fn whole(self, text: &str) -> Result<Option<UserName>, CommandError> {
        let users = self.users(text.trim()).into_iter().map(|user| (user, ())).collect();
        Ok(self.only(users)?.map(|(user, ())| user))
    }

    /// Returns the user that a text begins with, and the rest.
    fn leading(self, text: &str) -> Result<Option<(UserName, &str)>, CommandError> {
        let text = text.trim_start();
        let is_quoted = text.trim_start_matches('@').starts_with(is_quote);
        let ends = text.match_indices(char::is_whitespace).map(|(end, _)| end).chain([text.len()]);
        let mut readings = BTreeMap::new();
        for end in ends.take_while(|end| *end <= TYPED_MAX) {
            let (typed, rest) = text.split_at(end);
            if typed.ends_with(char::is_whitespace) || (is_quoted && !typed.ends_with(is_quote)) {
                continue;
            }
            if let Some(user) = self.exact(plain(typed)) {
                return Ok(Some((user, rest)));
            }
            readings.extend(self.users(typed).into_iter().map(|user| (user, rest)));
            if is_quoted {
                break;
            }
        }
        let found = self.only(readings)?;
        // "Tom (2) hello" is not meant for the first Tom. Only screens know who has which number.
        if !is_quoted
            && found.is_some_and(|(user, rest)| rest.starts_with(" (") && self.names.has_namesake(user))
        {
            let advice = sentence!("put the login name in quotation marks; !u lists those");
            return Err((
                ErrorCode::BadName,
                Sentence::advising(sentence!("several people have this name"), advice),
            ));
        }
        Ok(found)
    }

    /// Resolves a list of users.
    fn all(self, mut text: &str) -> Result<String, CommandError> {
        let mut logins = String::new();
        while !text.trim().is_empty() {
            let (word, rest) = split_word(text);
            let (login, rest) =
                self.leading(text)?.map_or((word.to_owned(), rest), |(user, rest)| (user.to_string(), rest));
            logins += &format!(" {login}");
            text = rest;
        }
        Ok(logins)
    }

    fn users(self, typed: &str) -> Vec<UserName> {
        let name = plain(typed);
        self.exact(name).map_or_else(|| self.names.called(name), |user| vec![user])
    }

    /// Returns the user if a name leaves no doubt: a script's login name, or both names as in `Sara (eve)`.
    fn exact(self, name: &str) -> Option<UserName> {
        let Some((chosen, login)) = name.strip_suffix(')').and_then(|both| both.split_once(" (")) else {
            return name.parse().ok().filter(|user: &UserName| self.is_script && user.as_str() == name);
        };
        let user = login.parse().ok()?;
        (self.names.shown().get(&user)?.chosen().as_str() == chosen).then_some(user)
    }

    fn only<T>(self, mut readings: BTreeMap<UserName, T>) -> Result<Option<(UserName, T)>, CommandError> {
        if readings.len() < 2 {
            return Ok(readings.pop_first());
        }
        let both = |user: &UserName| {
            self.names.shown().get(user).map_or(user.to_string(), |name| name.beside(*user))
        };
        let users: Vec<_> = readings.keys().take(4).map(both).collect();
        let text = sentence!(
            "this could mean {users}; put the login name in quotation marks",
            users = Sentence::list(users, Sentence::OR)
        );
        Err((ErrorCode::BadName, text))
    }
}

/// Removes what people put around a name.
fn plain(typed: &str) -> &str {
    bare(bare(typed.trim_end_matches(':')).trim_start_matches('@'))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_for_a_numbered_namesake_does_not_go_to_the_known_person() {
        let mut names = Names::default();
        names.meet(["ann", "tom", "tom~7f3a91c2"].map(|login| login.parse().unwrap()));
        let naming = Naming { names: &names, is_script: false };
        let is_accepted = |line| naming.resolve(UserPlace::Addressee, line).is_ok();
        assert_eq!(["Tom (2) hi", "\"tom\" (2) hi", "ann (2) hi"].map(is_accepted), [false, true, true]);
    }

    #[test]
    fn a_name_that_is_not_shown_finds_its_user_and_never_another() {
        let mut names = Names::default();
        names.meet(["mary", "mary-ann", "uaa2271"].map(|login| login.parse().unwrap()));
        let naming = Naming { names: &names, is_script: false };
        for (place, arguments, expected) in [
            (UserPlace::Addressee, "\"Mary Ann\" hi", Some(" @mary-ann hi")),
            (UserPlace::Addressee, "Mary - hi", Some(" @mary - hi")),
            (UserPlace::Addressee, "Mary Ann hi", None),
            (UserPlace::Addressee, "\"Mary Lou\" hi", None),
            (UserPlace::FirstAndAs, "mary 12 --as Mary Ann", Some(" @mary 12 --as mary-ann")),
            (UserPlace::Whole, "Mary Ann", Some(" @mary-ann")),
            (UserPlace::Whole, "李明", Some(" @uaa2271")),
        ] {
            let resolved = naming.resolve(place, arguments).ok().map(|resolved| resolved.unwrap().arguments);
            assert_eq!(resolved.as_deref(), expected, "{arguments}");
        }
    }
}
