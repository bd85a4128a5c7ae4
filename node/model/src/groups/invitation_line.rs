//! A message that invites its reader to a group. Screens show it as a question, and a program of the library reads it as the text that it is.

use std::fmt;

use bytes::Bytes;
use decury::identity::GroupKey;

use super::invitation::Invitation;
use crate::base::sanitise::is_unsafe;
use crate::base::short_text::Title;
use crate::people::screen_names::is_hashed_group;
use crate::{Argument, Sentence, sentence};

const BEFORE_TITLE: &str = "Invitation to “";
const AFTER_TITLE: &str = "”: ";
/// Follows the group's name in the message that brings a new key to a user who must follow by hand.
const FOLLOW: &str = "continues with a new key. To follow, type";
/// No longer message is examined.
const BYTES_MAX: usize = 2_048;

/// An invitation in a private message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct InvitationLine {
    /// What the inviter calls the group.
    pub title: Option<Title>,
    pub invitation: Invitation,
}

impl InvitationLine {
    /// Reads a message that is an invitation and nothing else.
    pub(crate) fn read(text: &[u8]) -> Option<InvitationLine> {
        if is_follow_text(text) {
            return InvitationLine::read_follow_text(text);
        }
        let may_be_one = text.starts_with(b"decury:") || text.starts_with(BEFORE_TITLE.as_bytes());
        if !may_be_one || text.len() > BYTES_MAX {
            return None;
        }
        let text = str::from_utf8(text).ok()?;
        let (title, code) = match text.strip_prefix(BEFORE_TITLE) {
            Some(rest) => {
                let (title, code) = rest.rsplit_once(AFTER_TITLE)?;
                (Some(title.parse().ok()?), code)
            }
            None => (None, text),
        };
        // Further words must not vanish behind the question.
        if code.contains(char::is_whitespace) {
            return None;
        }
        Some(InvitationLine { title, invitation: code.parse().ok()? })
    }

    /// Reads the invitation to a group's new key. Its words are meant for those who type commands.
    fn read_follow_text(text: &[u8]) -> Option<InvitationLine> {
        let code = text.rsplit(|&byte| byte == b' ').next().filter(|code| code.len() <= BYTES_MAX)?;
        let invitation = str::from_utf8(code).ok()?.parse().ok()?;
        (follow_text(&invitation) == text).then_some(InvitationLine { title: None, invitation })
    }

    /// Returns what the inviter calls the group.
    pub fn name(&self) -> String {
        self.title.as_ref().map_or_else(|| format!("#{}", self.invitation.group), Title::to_string)
    }

    /// The same for screens, which show no handle that is a hash.
    pub fn screen_name(&self) -> Sentence {
        let (name, group) = (self.name(), self.invitation.group);
        let is_handle = name.strip_prefix('#') == Some(group.as_str());
        // Translators: this stands in the place of a group's name in an invitation.
        if is_handle && is_hashed_group(group) { sentence!("a group") } else { name.to_sentence() }
    }
}

impl fmt::Display for InvitationLine {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{BEFORE_TITLE}{}{AFTER_TITLE}{}", self.name(), self.invitation)
    }
}

/// Returns the message that invites a user to a group's new key.
pub fn follow_text(invitation: &Invitation) -> Bytes {
    let group = invitation.group;
    format!("#{group} {FOLLOW} !follow, or with Decury 0.3 and earlier, !e {group} and then !j {invitation}")
        .into()
}

/// Whether a text is such a message.
pub fn is_follow_text(text: &[u8]) -> bool {
    let after_group = text.strip_prefix(b"#").and_then(|rest| rest.splitn(2, |&byte| byte == b' ').nth(1));
    after_group.is_some_and(|rest| rest.starts_with(FOLLOW.as_bytes()))
}

/// Returns the group's key in such a message.
pub fn key_to_follow(text: &[u8]) -> Option<GroupKey> {
    if !is_follow_text(text) {
        return None;
    }
    InvitationLine::read_follow_text(text)?.invitation.key
}

/// Checks that an invitation in a message is safe to show, and survives both ways of writing it, for the fuzzer.
#[doc(hidden)]
pub fn check_invitation_line(text: &[u8]) {
    let Some(line) = InvitationLine::read(text) else { return };
    assert!(!line.name().contains(is_unsafe), "a terminal would obey {:?}", line.name());
    let again = InvitationLine::read(line.to_string().as_bytes());
    assert_eq!(
        again.map(|again| (again.name(), again.invitation)),
        Some((line.name(), line.invitation.clone()))
    );
    let followed = InvitationLine::read(&follow_text(&line.invitation));
    assert_eq!(followed.map(|followed| followed.invitation), Some(line.invitation));
}

#[cfg(test)]
mod tests {
    use super::*;

    const CODE: &str = "decury:AP77777777777777AECWY33CMJ4QEAABADAAAAQB5A4QAAAHA4DQOBYHA4DQOBYHA4DQOBYHZ3MQ";

    proptest::proptest! {
        #![proptest_config(decury_test_support::seeded(256))]

        #[test]
        fn any_title_survives(title in "[a-z“”: #日]{0,20}[a-z]") {
            let line = InvitationLine { title: Some(title.parse().unwrap()), invitation: CODE.parse().unwrap() };
            let text = line.to_string();
            check_invitation_line(text.as_bytes());
            assert_eq!(InvitationLine::read(text.as_bytes()), Some(line));
        }

        #[test]
        fn further_words_make_it_an_ordinary_message(words in "[ \n][a-z ]{0,20}[a-z]") {
            let line = InvitationLine { title: None, invitation: CODE.parse().unwrap() };
            for text in [CODE.into(), line.to_string().into(), follow_text(&line.invitation)] {
                assert!(InvitationLine::read(&text).is_some());
                assert_eq!(InvitationLine::read(&[&text, words.as_bytes()].concat()), None);
            }
        }
    }
}
