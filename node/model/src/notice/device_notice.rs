//! Notices about the user's other computers.

use std::net::IpAddr;

use decury::base::id::{GroupName, UserName};

use super::people_notice::listed;
use super::presentation::Lifetime::{Standing, UntilDismissed};
use super::presentation::{Presentation, plain, quiet, warning};
use crate::groups::invitation::DeviceCode;
use crate::{Sentence, english, sentence};

/// A notice about another computer of the user.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum DeviceNotice {
    /// The code with which a new computer starts.
    Code(Box<DeviceCode>),
    /// A computer has shown that code.
    Asking(Option<IpAddr>),
    /// That computer gets the user's key.
    Paired,
    /// The user has withdrawn the code.
    Withdrawn,
    /// Another computer of the user has come into reach.
    Met,
    /// It has taken this one's place at the tracker.
    SignedIn,
    /// The last one has gone.
    Gone,
    /// The other computer has the user's place in a group, together with these users.
    Following(GroupName, Vec<UserName>),
    /// This new computer has copied its user's files, except for so many.
    FilesCopied(Copied),
}

/// What a new computer lacks once it has fetched all that it can.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Copied {
    /// The number of the user's files.
    pub lacking_files: usize,
    /// The conversations, visitors and other files that stay on another computer. `None` if that has not answered.
    pub left_behind: Option<Vec<String>>,
}

impl Copied {
    fn presentation(&self) -> Presentation {
        let lacking = self.lacking_files;
        let files = sentence!(
            "this computer lacks some of the files that you have sent ({lacking}), because no computer in reach \
             has them, or this disk is full"
        );
        let rest = match self.left_behind.as_deref() {
            Some([]) if lacking == 0 => {
                return plain(sentence!(
                    "this computer now has your messages, and all the files that you have sent"
                ));
            }
            Some([]) => return warning(files),
            Some(names) => sentence!(
                "the copying is over, but some things are only on your other computer, so make a backup there before \
                 you give it up: {names}",
                names = names.join(", ")
            ),
            None => sentence!(
                "your other computer does not say whether this one now has everything, so make a backup there before \
                 you give it up"
            ),
        };
        warning(if lacking == 0 { rest } else { Sentence::advising(files, rest) })
    }
}

impl DeviceNotice {
    pub(super) fn kind(&self) -> &'static str {
        match self {
            DeviceNotice::Code(_) => "device_code",
            DeviceNotice::Asking(_) => "device_asks",
            DeviceNotice::Paired => "device_paired",
            DeviceNotice::Withdrawn => "device_off",
            DeviceNotice::Met => "device_here",
            DeviceNotice::SignedIn => "signed_in_elsewhere",
            DeviceNotice::Gone => "device_gone",
            DeviceNotice::Following(..) => "following",
            DeviceNotice::FilesCopied(_) => "files_copied",
        }
    }

    pub(super) fn presentation(&self) -> Presentation {
        match self {
            DeviceNotice::Code(code) => quiet(english!(
                "within ten minutes, start your other computer with this line. It gets your key, groups and \
                 messages once you confirm here.\ndecury '{code}'",
                code = code.to_string()
            )),
            DeviceNotice::Asking(address) => warning(match address {
                Some(address) => sentence!("a computer at {address} asks for your key and your messages"),
                None => sentence!("a computer asks for your key and your messages"),
            })
            .typing(english!(
                "If it is yours, type !device and the six digits that it shows; otherwise type \
                         !device off"
            ))
            .lasts(Standing),
            DeviceNotice::Paired => quiet(sentence!(
                "the new computer gets your key; keep this one running until it has your messages and files"
            )),
            DeviceNotice::Withdrawn => quiet(sentence!("no code of !device works any more")),
            DeviceNotice::Met => quiet(sentence!("your other computer is in reach, and both stay in step")),
            DeviceNotice::SignedIn => quiet(sentence!(
                "your other computer now reads your mailbox at the tracker, and passes your messages on"
            )),
            DeviceNotice::FilesCopied(copied) => copied.presentation().lasts(UntilDismissed),
            DeviceNotice::Gone => quiet(sentence!("your other computer is out of reach")),
            DeviceNotice::Following(group, users) if users.is_empty() => {
                quiet(sentence!("you are in {group} through your other computer, with no one else"))
            }
            DeviceNotice::Following(group, users) => quiet(sentence!(
                "you are in {group} through your other computer, with {users}",
                users = listed(users)
            )),
        }
    }
}
