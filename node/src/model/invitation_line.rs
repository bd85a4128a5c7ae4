//! A message that invites its reader to a group. Screens show it as a question, and older releases as the text that it is.

use std::fmt;

use super::invitation::Invitation;
use super::short_text::Title;

const BEFORE_TITLE: &str = "Invitation to “";
const AFTER_TITLE: &str = "”: ";
/// No longer message is examined.
const BYTES_MAX: usize = 2_048;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct InvitationLine {
    pub(crate) title: Option<Title>,
    pub(crate) invitation: Invitation,
}

impl InvitationLine {
    /// Reads a message that is an invitation and nothing else.
    pub(super) fn read(text: &[u8]) -> Option<InvitationLine> {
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

    /// Returns what the inviter calls the group.
    pub(crate) fn name(&self) -> String {
        self.title.as_ref().map_or_else(|| format!("#{}", self.invitation.group), Title::to_string)
    }
}

impl fmt::Display for InvitationLine {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{BEFORE_TITLE}{}{AFTER_TITLE}{}", self.name(), self.invitation)
    }
}
