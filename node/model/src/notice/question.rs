//! The notices that ask the user something, with the answers as data.

use decury::base::id::UserName;
use serde::Serialize;

use super::Notice;
use crate::{
    Argument, Claim, DeviceNotice, KeyNotice, MembershipNotice, Naming, PeopleNotice, Replaced, Sentence,
    sentence,
};

/// Something that the user can do about a notice.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub struct NoticeChoice {
    /// The words on its button.
    pub label: String,
    /// The line that does it. If that ends with a space, the user must complete it.
    pub command: String,
}

fn choice(names: &dyn Naming, label: Sentence, command: String) -> NoticeChoice {
    NoticeChoice { label: label.worded(names), command }
}

impl NoticeChoice {
    /// Returns the choice that compares codes with a user, in order to accept the key as a known person's.
    pub fn recognising(names: &dyn Naming, user: UserName, person: UserName) -> NoticeChoice {
        it_is(names, person, format!("!verify {user} --as {person}"))
    }
}

fn it_is(names: &dyn Naming, person: UserName, command: String) -> NoticeChoice {
    choice(names, sentence!("It is {person}"), command)
}

fn someone_else(names: &dyn Naming, user: UserName) -> NoticeChoice {
    choice(names, sentence!("Someone else"), format!("!verify {user} --other"))
}

/// Returns the line that confirms a code.
pub(super) fn confirmation(user: UserName, code: &str, replaces: Option<Replaced>) -> String {
    match replaces {
        Some(Replaced { person, is_implied: false, .. }) => format!("!verify {user} {code} --as {person}"),
        _ => format!("!verify {user} {code}"),
    }
}

impl Notice {
    /// Returns what the user can do about the notice. Each command works in any conversation.
    pub fn choices(&self, names: &dyn Naming) -> Vec<NoticeChoice> {
        match self {
            Notice::People(PeopleNotice::Knock(_, user, _) | PeopleNotice::LeftOut(_, user)) => {
                vec![
                    choice(names, sentence!("Admit"), format!("!admit {user}")),
                    choice(names, sentence!("Deny"), format!("!deny {user}")),
                ]
            }
            Notice::Membership(MembershipNotice::Continued(group, user)) => {
                vec![choice(names, sentence!("Follow"), format!("!follow #{group} {user}"))]
            }
            Notice::Membership(MembershipNotice::SuccessorAsked { group, heir, others }) => {
                let candidates = [heir].into_iter().chain(others);
                let candidates = candidates
                    .map(|user| choice(names, user.to_sentence(), format!("!admin {user} #{group}")));
                candidates.chain([choice(names, sentence!("Leave now"), format!("!e {group}"))]).collect()
            }
            Notice::KeyChanged { user, candidates } | Notice::KeySighted { user, candidates } => {
                let yes = |&person| match candidates.len() {
                    1 => it_is(names, person, format!("!verify {user}")),
                    _ => NoticeChoice::recognising(names, *user, person),
                };
                candidates.iter().map(yes).chain([someone_else(names, *user)]).collect()
            }
            Notice::Key(KeyNotice::KeyRetired(known, Claim { user, .. })) => {
                vec![it_is(names, *known, format!("!verify {user}")), someone_else(names, *user)]
            }
            Notice::Key(
                KeyNotice::TakenForFounder { founder: other, me, .. }
                | KeyNotice::TakenForOther { other, me, .. },
            ) => {
                vec![
                    choice(names, sentence!("That was me"), format!("!trust {other} --as {me}")),
                    someone_else(names, *other),
                ]
            }
            Notice::VerifyCode { user, code, replaces, is_revocable } => {
                let yes = choice(names, sentence!("The codes match"), confirmation(*user, code, *replaces));
                let no = (replaces.is_some() || *is_revocable).then(|| someone_else(names, *user));
                [yes].into_iter().chain(no).collect()
            }
            Notice::Key(KeyNotice::OldKeyStays { group, user, old, .. }) => {
                vec![
                    choice(names, sentence!("Remove the old key"), format!("!remove {old} #{group}")),
                    someone_else(names, *user),
                ]
            }
            Notice::Key(KeyNotice::TrustNeeded(user)) => {
                vec![choice(names, sentence!("Compare codes"), format!("!verify {user}"))]
            }
            Notice::Key(KeyNotice::KeyConflict(person, claims)) => {
                let yes = |Claim { user, code, .. }: &Claim| {
                    choice(names, code.to_sentence(), format!("!trust {user} {code}"))
                };
                let no = claims.iter().any(|claim| claim.is_revocable).then(|| someone_else(names, *person));
                claims.iter().map(yes).chain(no).collect()
            }
            Notice::Device(DeviceNotice::Asking(_)) => {
                vec![
                    choice(names, sentence!("It is mine"), "!device ".to_owned()),
                    choice(names, sentence!("Refuse"), "!device off".to_owned()),
                ]
            }
            _ => Vec::new(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::input::parse_typed;
    use crate::{Names, ScreenNames};

    #[test]
    fn every_choice_is_a_command_that_names_its_group_and_that_line_mode_offers() {
        let [bob, cid, marked] = ["bob", "cid", "bob~7f3a91c2"].map(|name| name.parse().unwrap());
        let (group, name) = ("camp".parse().unwrap(), "Bob".parse::<crate::DisplayName>().unwrap());
        let claim = Claim { user: marked, code: "123".to_owned(), is_revocable: true };
        let questions: [Notice; 14] = [
            PeopleNotice::Knock(group, bob, name).into(),
            PeopleNotice::LeftOut(group, bob).into(),
            MembershipNotice::Continued(group, bob).into(),
            MembershipNotice::SuccessorAsked { group, heir: bob, others: vec![cid] }.into(),
            Notice::KeyChanged { user: marked, candidates: vec![bob, cid] },
            KeyNotice::TakenForFounder { group, by: cid, founder: marked, me: bob }.into(),
            KeyNotice::TakenForOther { by: cid, other: marked, me: bob }.into(),
            KeyNotice::TrustNeeded(bob).into(),
            KeyNotice::OldKeyStays { group, user: bob, old: marked, doubt: crate::Doubt::LetBackIn }.into(),
            KeyNotice::KeyRetired(bob, claim.clone()).into(),
            Notice::VerifyCode {
                user: marked,
                code: claim.code.clone(),
                replaces: Some(Replaced { person: bob, is_implied: false, is_online: true }),
                is_revocable: false,
            },
            Notice::VerifyCode { user: bob, code: claim.code.clone(), replaces: None, is_revocable: true },
            KeyNotice::KeyConflict(bob, vec![claim]).into(),
            DeviceNotice::Asking(None).into(),
        ];
        let names = Names::default();
        for question in questions {
            let choices = question.choices(&names);
            assert!(!choices.is_empty(), "{question:?}");
            assert!(!question.for_page(&ScreenNames::default()).contains('!'), "{question:?}");
            for NoticeChoice { command, .. } in choices {
                let name = command.split(' ').next().unwrap();
                assert!(question.to_string().contains(name), "line mode does not offer {command}");
                let mut parsed = parse_typed(&command, &names).unwrap();
                assert_eq!(parsed.refusal(), None, "{command}");
                assert_ne!(parsed.group_mut(), Some(&mut None), "{command}");
            }
        }
    }
}
