//! Decides who comes in from the network: the codes that visitors scan, those who have knocked, the admitted ones, and the
//! link to the user's own page. It has no I/O.

use std::collections::VecDeque;
use std::time::Duration;

use data_encoding::BASE64URL_NOPAD;
use decury::base::id::{GroupName, UserName};
use decury::base::limits::MEMBERS_MAX;
use decury::base::time::Instant;
use decury::identity::SecretRng;
use serde::{Deserialize, Serialize};

use super::access::is_same;
use crate::model::{DisplayName, ErrorCode, fold};

/// The number of visitors in all groups.
const VISITORS_MAX: usize = 18;
/// The number of people who wait for an answer.
const WAITING_MAX: usize = 12;
/// The number of knocks in [`ANSWER_WITHIN`], so that no one can keep ringing the host's bell.
const KNOCKS_MAX: usize = 30;
/// Time after which a knock is forgotten.
pub(super) const ANSWER_WITHIN: Duration = Duration::from_secs(600);

pub(super) type Refusal = (ErrorCode, String);

/// What must survive a restart.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Register {
    /// The code of each group that browsers may ask to join.
    doors: Vec<(GroupName, String)>,
    link: Option<String>,
    visitors: Vec<Visitor>,
}

/// A person who takes part from a browser, or has asked to.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Visitor {
    pub(crate) name: UserName,
    pub(crate) display_name: DisplayName,
    pub(crate) group: GroupName,
    /// The secret that the person's browser keeps.
    pub(super) secret: String,
}

/// What a secret opens.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Entry {
    /// The user's own page.
    Link,
    /// The right to knock.
    Door(GroupName),
    /// The wait for the answer to a knock.
    Knock(GroupName, UserName),
    /// A visitor's page.
    Visitor(UserName),
}

/// The ways in, and who has taken them.
#[derive(Debug)]
pub(super) struct Reception {
    register: Register,
    /// The people who wait, each with the end of the wait.
    waiting: Vec<(Visitor, Instant)>,
    /// The times of the latest knocks.
    knocks: VecDeque<Instant>,
    rng: SecretRng,
}

impl Register {
    /// Whether any browser in the network may come in.
    pub(crate) fn is_open(&self) -> bool {
        *self != Register::default()
    }

    pub(super) fn visitors(&self) -> &[Visitor] {
        &self.visitors
    }

    /// Returns the groups that browsers may ask to join.
    pub(super) fn doors(&self) -> impl Iterator<Item = GroupName> {
        self.doors.iter().map(|(group, _)| *group)
    }

    pub(super) fn has_link(&self) -> bool {
        self.link.is_some()
    }
}

impl Reception {
    pub(super) fn new(register: Register, seed: [u8; 32]) -> Reception {
        Reception { register, waiting: Vec::new(), knocks: VecDeque::new(), rng: SecretRng::from_seed(seed) }
    }

    pub(super) fn register(&self) -> &Register {
        &self.register
    }

    /// Returns 128 bits, which keep a QR code within 24 lines.
    fn secret(&mut self) -> String {
        BASE64URL_NOPAD.encode(&self.rng.bytes::<16>())
    }

    /// Returns what a secret opens.
    pub(super) fn entry(&self, guess: &str) -> Option<Entry> {
        let Register { doors, link, visitors } = &self.register;
        let all = (link.iter().map(|secret| (secret, Entry::Link)))
            .chain(doors.iter().map(|(group, code)| (code, Entry::Door(*group))))
            .chain(self.waiting.iter().map(|(it, _)| (&it.secret, Entry::Knock(it.group, it.name))))
            .chain(visitors.iter().map(|it| (&it.secret, Entry::Visitor(it.name))));
        all.filter(|(secret, _)| is_same(secret, guess)).map(|(_, entry)| entry).next()
    }

    /// Returns the secret of the link, which is created if there is none.
    pub(super) fn link(&mut self) -> String {
        let fresh = self.secret();
        self.register.link.get_or_insert(fresh).clone()
    }

    pub(super) fn unlink(&mut self) {
        self.register.link = None;
    }

    /// Returns a group's code, which is created if there is none.
    pub(super) fn open(&mut self, group: GroupName) -> String {
        if let Some((_, code)) = self.register.doors.iter().find(|(its, _)| *its == group) {
            return code.clone();
        }
        let code = self.secret();
        self.register.doors.push((group, code.clone()));
        self.knocks.clear();
        code
    }

    /// Ends a group's code.
    pub(super) fn close(&mut self, group: GroupName) {
        self.register.doors.retain(|(its, _)| *its != group);
    }

    /// Notes that a person wants to join. `is_taken` knows the login names of all others.
    pub(super) fn knock(
        &mut self,
        now: Instant,
        group: GroupName,
        name: &str,
        is_taken: impl Fn(UserName) -> bool,
    ) -> Result<Visitor, Refusal> {
        let display_name: DisplayName = name.parse().map_err(|bad| (ErrorCode::BadName, format!("{bad}")))?;
        self.knocks.retain(|at| now.since(*at) < ANSWER_WITHIN);
        if self.waiting.len() >= WAITING_MAX || self.knocks.len() >= KNOCKS_MAX {
            return Err((ErrorCode::Busy, "too many people have asked to join; try again later".to_owned()));
        }
        let login = display_name
            .login()
            .map_or("visitor".to_owned(), |login| login.as_str().chars().take(40).collect());
        let names =
            std::iter::once(login.clone()).chain((2..10_000).map(|number| format!("{login}{number}")));
        let is_free = |name: &UserName| !is_taken(*name) && self.everyone().all(|other| other.name != *name);
        let name = names.filter_map(|name| name.parse().ok()).find(is_free);
        let name = name
            .ok_or((ErrorCode::NameTaken, "too many people have this name; choose another one".to_owned()))?;
        let visitor = Visitor { name, display_name, group, secret: self.secret() };
        self.knocks.push_back(now);
        self.waiting.push((visitor.clone(), now + ANSWER_WITHIN));
        Ok(visitor)
    }

    fn everyone(&self) -> impl Iterator<Item = &Visitor> + Clone {
        self.waiting.iter().map(|(visitor, _)| visitor).chain(&self.register.visitors)
    }

    /// Returns the person that the host means by a login name or a display name.
    pub(super) fn find(&self, typed: &str) -> Result<&Visitor, Refusal> {
        let alike = self.everyone().filter(|it| fold(it.display_name.as_str()) == fold(typed));
        let by_login = self.everyone().find(|it| it.name.as_str() == typed);
        match (by_login, &Vec::from_iter(alike)[..]) {
            (Some(visitor), _) | (None, &[visitor]) => Ok(visitor),
            (None, []) => {
                let waiting = self.waiting.iter().map(|(it, _)| format!("; {} waits", it.display_name));
                let text = format!("{typed} has not asked to join, and is no visitor of yours");
                Err((ErrorCode::NoSuchUser, [text].into_iter().chain(waiting).collect()))
            }
            (None, several) => {
                let logins = Vec::from_iter(several.iter().map(|it| it.name.as_str())).join(" or ");
                Err((ErrorCode::BadCommand, format!("several people are called {typed}; type {logins}")))
            }
        }
    }

    /// Admits a person who waits, if there is room beside the group's `members`.
    pub(super) fn admit(
        &mut self,
        Visitor { name, group, .. }: &Visitor,
        members: &[UserName],
    ) -> Result<(), Refusal> {
        let Some(place) = self.waiting.iter().position(|(it, _)| it.name == *name) else { return Ok(()) };
        let visitors = &mut self.register.visitors;
        let coming = visitors.iter().filter(|it| it.group == *group && !members.contains(&it.name)).count();
        if members.len() + coming >= MEMBERS_MAX {
            return Err((
                ErrorCode::GroupFull,
                format!("#{group} is full (limit: ten members); {name} keeps waiting"),
            ));
        }
        if visitors.len() >= VISITORS_MAX {
            return Err((
                ErrorCode::Busy,
                format!("a node has at most {VISITORS_MAX} visitors; !deny NAME sends one away"),
            ));
        }
        visitors.push(self.waiting.remove(place).0);
        Ok(())
    }

    /// Removes the matching people. `matches` learns whether each is admitted, and when its wait ends if not.
    pub(super) fn dismiss(&mut self, matches: impl Fn(&Visitor, Option<Instant>) -> bool) -> Vec<Visitor> {
        let waiting = self.waiting.extract_if(.., |(it, until)| matches(it, Some(*until))).map(|(it, _)| it);
        waiting.chain(self.register.visitors.extract_if(.., |it| matches(it, None))).collect()
    }

    /// Returns when the first wait ends.
    pub(super) fn timeout(&self) -> Option<Instant> {
        self.waiting.iter().map(|(_, until)| *until).min()
    }
}
