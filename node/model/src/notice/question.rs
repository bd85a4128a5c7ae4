//! The notices that ask the user something, with the answers as data.
//!
//! Line mode reads a notice as a sentence with the commands in it. A screen shows a button for each choice instead, so it
//! needs words without them.

use decury::base::id::UserName;
use serde::Serialize;

use super::Notice;
use crate::people::screen_names::isolated;
use crate::{Claim, DeviceNotice, KeyNotice, MembershipNotice, Names, PeopleNotice, ScreenNames};

/// Something that the user can do about a notice.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub struct NoticeChoice {
    /// The words on its button.
    pub label: String,
    /// The line that does it. If that ends with a space, the user must complete it.
    pub command: String,
}

fn choice(label: impl Into<String>, command: String) -> NoticeChoice {
    NoticeChoice { label: label.into(), command }
}

const SOMEONE_ELSE: &str = "Someone else";

/// Returns the two answers about a key that uses a known name.
fn same_or_other(names: &Names, known: UserName, marked: UserName, yes: String) -> Vec<NoticeChoice> {
    vec![
        choice(format!("It is {}", names.of(known)), yes),
        choice(SOMEONE_ELSE, format!("!verify {marked} --other")),
    ]
}

impl Notice {
    /// Returns what the user can do about the notice. Each command works in any conversation.
    pub fn choices(&self, names: &Names) -> Vec<NoticeChoice> {
        match self {
            Notice::People(PeopleNotice::Knock(_, user, _) | PeopleNotice::LeftOut(_, user)) => {
                vec![choice("Admit", format!("!admit {user}")), choice("Deny", format!("!deny {user}"))]
            }
            Notice::People(PeopleNotice::KnockAgain(_, user, _, seat)) => vec![
                choice("Admit", format!("!admit {seat}")),
                choice(SOMEONE_ELSE, format!("!admit {user}")),
                choice("Deny", format!("!deny {user}")),
            ],
            Notice::Membership(MembershipNotice::Continued(group, user)) => {
                vec![choice("Follow", format!("!follow #{group} {user}"))]
            }
            Notice::Membership(MembershipNotice::SuccessorAsked { group, heir, others }) => {
                let candidates = [heir].into_iter().chain(others);
                let candidates =
                    candidates.map(|user| choice(names.of(*user), format!("!admin {user} #{group}")));
                candidates.chain([choice("Leave now", format!("!e {group}"))]).collect()
            }
            Notice::KeyChanged { user } => {
                same_or_other(names, user.unmarked(), *user, format!("!verify {user}"))
            }
            Notice::Key(KeyNotice::KeyRetired(known, Claim { user, .. })) => {
                same_or_other(names, *known, *user, format!("!verify {user}"))
            }
            Notice::VerifyCode { user, code, replaces } => {
                let other = replaces.map(|_| choice(SOMEONE_ELSE, format!("!verify {user} --other")));
                [choice("The codes match", format!("!verify {user} {code}"))]
                    .into_iter()
                    .chain(other)
                    .collect()
            }
            Notice::Key(KeyNotice::TrustNeeded(user)) => {
                vec![choice("Compare codes", format!("!verify {user}"))]
            }
            Notice::Key(KeyNotice::KeyConflict(_, claims)) => claims
                .iter()
                .map(|Claim { user, code }| choice(code, format!("!trust {user} {code}")))
                .collect(),
            Notice::Device(DeviceNotice::Asking(_)) => {
                vec![choice("It is mine", "!device ".to_owned()), choice("Refuse", "!device off".to_owned())]
            }
            _ => Vec::new(),
        }
    }

    /// Returns the notice for a person at the page, who types no commands and knows groups by their titles.
    pub fn for_page(&self, names: &Names, screen: &ScreenNames) -> String {
        screen.reword_isolated(&self.without_commands(names).unwrap_or_else(|| self.worded(names)))
    }

    /// Returns the choices, with the names of screens in their labels.
    pub fn buttons(&self, names: &Names, screen: &ScreenNames) -> Vec<NoticeChoice> {
        self.choices(names).into_iter().map(|it| choice(screen.reword(&it.label), it.command)).collect()
    }

    /// Returns other words, if the usual ones tell the user to type something.
    fn without_commands(&self, names: &Names) -> Option<String> {
        match self {
            Notice::Key(key) => of_key(key, names),
            Notice::Membership(MembershipNotice::Continued(group, user)) => Some(format!(
                "{} continues #{group} as its new founder. If you follow, its members get your history of the group.",
                names.of(*user)
            )),
            Notice::Membership(MembershipNotice::SuccessorAsked { group, heir, .. }) => Some(format!(
                "Only you can remove members from #{group}. Choose who takes over. In 20 seconds it is {}.",
                names.of(*heir)
            )),
            Notice::People(PeopleNotice::LeftOut(group, user)) => Some(format!(
                "{} joined #{group} unnoticed, and lacks its new key. Make sure that you know this person, who could be a \
                 removed one under another name.",
                names.of(*user)
            )),
            Notice::People(PeopleNotice::Knock(group, _, name)) => {
                Some(format!("{} wants to join #{group}.", isolated(name.as_str())))
            }
            Notice::People(PeopleNotice::KnockAgain(group, _, name, _)) => Some(format!(
                "{} wants to join #{group}, and has the name of one of your visitors. Admit makes this person that \
                 visitor, with the groups and private messages. Someone else joins as a new visitor.",
                isolated(name.as_str())
            )),
            Notice::People(PeopleNotice::Nick(_, true)) => {
                Some("Your name looks like another person’s, so it is shown with an addition in brackets.".to_owned())
            }
            Notice::People(PeopleNotice::Blocked(user, true)) => {
                Some(format!("{} is blocked: you see no messages or files from this person.", names.of(*user)))
            }
            Notice::Membership(MembershipNotice::Namesake(group, _)) => {
                Some(format!("You are in two different groups of the same name. The second one is #{group}."))
            }
            Notice::People(PeopleNotice::PageAddress(Some(ip))) => {
                Some(format!("Phones now reach this computer at {ip}, and must scan a new code."))
            }
            Notice::People(PeopleNotice::KeysFull(user)) => Some(format!(
                "You know too many people for the key of {user} to be remembered, so another could take that name unnoticed."
            )),
            Notice::People(PeopleNotice::CharterFull(group)) => Some(format!(
                "#{group} has no room for all removals that its admins have made, so some do not count here."
            )),
            Notice::Membership(MembershipNotice::HistoryRenamed(_, name)) => {
                Some(format!("This #{name} is another group than the one you have left."))
            }
            Notice::KeyChanged { user } => Some(format!(
                "Is this your {} with a new key, or someone else of that name?",
                names.of(user.unmarked())
            )),
            Notice::VerifyCode { user, replaces: None, .. } => Some(format!(
                "Call {}, who chooses “Compare codes” at your name, and must see the same code.",
                names.of(*user)
            )),
            Notice::VerifyCode { replaces: Some(known), .. } => Some(format!(
                "Call the {who} you know, who chooses “Compare codes” at your name, and must see the same code. If it matches, \
                 this key gets your conversation with {who}, and the old one gets nothing more.",
                who = names.of(*known)
            )),
            Notice::Device(DeviceNotice::Asking(_)) => {
                Some("A computer asks for your key and your messages.".to_owned())
            }
            Notice::NoLocalPeers { .. } => Some(
                "No one else was found in your network. Some networks hide computers from each other; an invitation may \
                 still work."
                    .to_owned(),
            ),
            Notice::Verified { user, former: None } => Some(format!("You have confirmed that this is {}.", names.of(*user))),
            _ => None,
        }
    }
}

fn of_key(notice: &KeyNotice, names: &Names) -> Option<String> {
    Some(match notice {
        KeyNotice::KeyRetired(user, _) => format!(
            "Is this your {} with a new key, or someone else? The old key gets nothing more, but a thief could have replaced it \
             too.",
            names.of(*user)
        ),
        KeyNotice::KeyConflict(user, _) => format!(
            "Several keys claim to be {}, so one may be a thief’s. Call them, and choose the code that they see under \
             “Compare codes” at your name.",
            names.of(*user)
        ),
        KeyNotice::TrustNeeded(user) => {
            format!("{} has a new key. Your message waits until you have compared codes.", names.of(*user))
        }
        KeyNotice::KeyReplaced(_) => "You have a new key. Call your friends, and read each of them the code under “Compare \
            codes” at their name. Then check who is in your groups, and add your other \
            computers, phones and visitors again."
            .to_owned(),
        KeyNotice::OwnKeyRetired => "Your key was replaced on another computer, so this one gets no more messages. If you \
            did that, choose “Connect to my other computer” in Settings, under Devices. If not, choose “Replace my key” under \
            Security, and warn your friends."
            .to_owned(),
        KeyNotice::OwnKeyRefused(user) => format!(
            "{who} has accepted another key as yours, and no longer exchanges messages with this computer. If you have started \
             afresh, use the other computer. If not, someone may be posing as you: choose “Replace my key” in Settings, under \
             Security, and call {who}.",
            who = names.of(*user)
        ),
        KeyNotice::AdminAwaited(group, _) => format!(
            "You are back in #{group} once an admin has accepted your new key. If it has none, continue it as your group, \
             under Advanced in its details."
        ),
        KeyNotice::RekeyAwaited(group, user) => format!(
            "The old key of {} may still get into #{group}, until an admin has accepted the new one too. \
             Tell an admin.",
            names.of(*user)
        ),
        KeyNotice::OtherPerson(_) | KeyNotice::Rekeyed(..) | KeyNotice::Recalled { .. } => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::input::parse_typed;

    #[test]
    fn every_choice_is_a_command_that_names_its_group_and_that_line_mode_offers() {
        let [bob, cid, marked] = ["bob", "cid", "bob~7f3a91c2"].map(|name| name.parse().unwrap());
        let (group, name) = ("camp".parse().unwrap(), "Bob".parse::<crate::DisplayName>().unwrap());
        let claim = Claim { user: marked, code: "123".to_owned() };
        let questions: [Notice; 11] = [
            PeopleNotice::Knock(group, bob, name.clone()).into(),
            PeopleNotice::KnockAgain(group, bob, name, cid).into(),
            PeopleNotice::LeftOut(group, bob).into(),
            MembershipNotice::Continued(group, bob).into(),
            MembershipNotice::SuccessorAsked { group, heir: bob, others: vec![cid] }.into(),
            Notice::KeyChanged { user: marked },
            KeyNotice::TrustNeeded(bob).into(),
            KeyNotice::KeyRetired(bob, claim.clone()).into(),
            Notice::VerifyCode { user: marked, code: claim.code.clone(), replaces: Some(bob) },
            KeyNotice::KeyConflict(bob, vec![claim]).into(),
            DeviceNotice::Asking(None).into(),
        ];
        let names = Names::default();
        for question in questions {
            let choices = question.choices(&names);
            assert!(!choices.is_empty(), "{question:?}");
            assert!(!question.for_page(&names, &ScreenNames::default()).contains('!'), "{question:?}");
            for NoticeChoice { command, .. } in choices {
                let name = command.split(' ').next().unwrap();
                assert!(question.worded(&names).contains(name), "line mode does not offer {command}");
                let mut parsed = parse_typed(&command, &names).unwrap();
                assert_eq!(parsed.refusal(), None, "{command}");
                assert_ne!(parsed.group_mut(), Some(&mut None), "{command}");
            }
        }
    }
}
