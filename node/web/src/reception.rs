//! Decides who comes in from the network: the codes that visitors scan, those who have knocked, the admitted ones, and the
//! link to the user's own page. It has no I/O.
//!
//! A visitor's only credential is a secret in the browser. A typed name never opens an account: one who has lost the secret gets
//! a personal code from the host, and she knocks with the secret to join a second group. Seats never expire, because that would
//! delete messages.

use std::collections::{BTreeSet, VecDeque};
use std::time::Duration;

use data_encoding::BASE64URL_NOPAD;
use decury::base::id::{GroupName, UserName};
use decury::base::limits::MEMBERS_MAX;
use decury::base::time::Instant;
use decury::identity::SecretRng;
use decury_model::{Argument, BadShortText, Language, Sentence, english, sentence};
use decury_model::{DisplayName, ErrorCode, fold, is_alike};
use serde::{Deserialize, Serialize};

use super::access::is_same;

/// The number of visitors in all groups.
const VISITORS_MAX: usize = 18;
/// The number of people who wait for an answer.
const WAITING_MAX: usize = 12;
/// The number of knocks in [`ANSWER_WITHIN`], so that no one can keep ringing the host's bell.
const KNOCKS_MAX: usize = 30;
/// Time after which a knock or a personal code is forgotten.
pub(super) const ANSWER_WITHIN: Duration = Duration::from_secs(600);
/// How long the page of an ended link or visit may ask, in microseconds. It would take a port that is closed for a computer that is off.
const TOLD_WITHIN: u64 = 7 * 24 * 3_600 * 1_000_000;

pub(super) type Refusal = (ErrorCode, Sentence);

/// What must survive a restart.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Register {
    /// Whether its secrets were all made since phones have had to use HTTPS. Releases up to 0.8.0 lack this.
    is_sealed: bool,
    /// The code of each group that browsers may ask to join.
    doors: Vec<(GroupName, String)>,
    link: Option<String>,
    visitors: Vec<Visitor>,
    /// From those releases: the codes, of doors and of the link, that were shown only with HTTPS.
    #[serde(skip_serializing)]
    encrypted: BTreeSet<String>,
    /// The last secret of a link or a visit that has ended, with that time. It opens nothing.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    untold: Vec<(String, u64)>,
    /// The language of the host's last page on this computer, unless that was English. The desktop's notifications need it at login.
    #[serde(skip_serializing_if = "Option::is_none")]
    language: Option<String>,
}

/// A person who takes part in a group from a browser, or has asked to. A visitor of several groups has one for each.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Visitor {
    pub(crate) name: UserName,
    pub(crate) display_name: DisplayName,
    pub(crate) group: GroupName,
    /// The secret that the person's browser keeps.
    pub(super) secret: String,
}

/// A person who waits for the host's answer.
#[derive(Debug)]
struct Waiting {
    visitor: Visitor,
    until: Instant,
}

/// A code that gives a visitor a new secret. No restart keeps it.
#[derive(Debug)]
struct PersonalCode {
    name: UserName,
    code: String,
    until: Instant,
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
    Visitor(UserName),
    /// The right to replace a visitor's secret.
    Personal(UserName),
}

/// The ways in, and who has taken them.
#[derive(Debug)]
pub(super) struct Reception {
    register: Register,
    waiting: Vec<Waiting>,
    personal: Vec<PersonalCode>,
    /// The times of the latest knocks.
    knocks: VecDeque<Instant>,
    rng: SecretRng,
    /// The time in microseconds since 1970.
    unix_us: u64,
}

impl Register {
    pub(crate) fn language(&self) -> Language {
        self.language.as_deref().and_then(Language::of).unwrap_or_default()
    }

    /// Whether any browser in the network may come in.
    pub(crate) fn is_open(&self) -> bool {
        !self.doors.is_empty() || self.link.is_some() || !self.visitors.is_empty()
    }

    /// Whether the server must listen in the network: to let browsers in, or to tell them that their link or visit has ended.
    pub(crate) fn is_awaited(&self) -> bool {
        self.is_open() || !self.untold.is_empty()
    }

    pub(super) fn visitors(&self) -> &[Visitor] {
        &self.visitors
    }

    pub(super) fn names(&self) -> BTreeSet<UserName> {
        self.visitors.iter().map(|visitor| visitor.name).collect()
    }

    /// Returns a visitor's groups, that of the latest admission last.
    pub(super) fn groups_of(&self, name: UserName) -> Vec<GroupName> {
        self.visitors.iter().filter(|it| it.name == name).map(|it| it.group).collect()
    }

    /// Returns the groups that browsers may ask to join.
    pub(super) fn doors(&self) -> impl Iterator<Item = GroupName> {
        self.doors.iter().map(|(group, _)| *group)
    }

    /// Returns the groups that have a door or a visitor.
    pub(super) fn groups(&self) -> BTreeSet<GroupName> {
        self.doors().chain(self.visitors.iter().map(|visitor| visitor.group)).collect()
    }

    pub(super) fn has_link(&self) -> bool {
        self.link.is_some()
    }
}

impl Reception {
    pub(super) fn new(register: Register, seed: [u8; 32]) -> Reception {
        Reception {
            register,
            waiting: Vec::new(),
            personal: Vec::new(),
            knocks: VecDeque::new(),
            rng: SecretRng::from_seed(seed),
            unix_us: 0,
        }
    }

    pub(super) fn register(&self) -> &Register {
        &self.register
    }

    pub(super) fn note_language(&mut self, language: Language) {
        self.register.language = (language != Language::ENGLISH).then(|| language.tag().to_owned());
    }

    /// Returns 128 bits, which keep a QR code within 24 lines.
    pub(super) fn secret(&mut self) -> String {
        BASE64URL_NOPAD.encode(&self.rng.bytes::<16>())
    }

    /// Returns what a secret opens.
    pub(super) fn entry(&self, guess: &str) -> Option<Entry> {
        let Register { doors, link, visitors, .. } = &self.register;
        let all = (link.iter().map(|secret| (secret, Entry::Link)))
            .chain(doors.iter().map(|(group, code)| (code, Entry::Door(*group))))
            .chain(self.callers().map(|it| (&it.secret, Entry::Knock(it.group, it.name))))
            .chain(visitors.iter().map(|it| (&it.secret, Entry::Visitor(it.name))))
            .chain(self.personal.iter().map(|it| (&it.code, Entry::Personal(it.name))));
        all.filter(|(secret, _)| is_same(secret, guess)).map(|(_, entry)| entry).next()
    }

    /// Returns the code of a group's door or else of the link, if there is one.
    fn code(&self, door: Option<GroupName>) -> Option<&String> {
        match door {
            Some(group) => self.register.doors.iter().find(|(its, _)| *its == group).map(|(_, code)| code),
            None => self.register.link.as_ref(),
        }
    }

    /// Ends the secrets of an earlier release that may have crossed the network in plain text. The visitors keep their accounts.
    ///
    /// With the user's own certificate or proxy, the way has not changed, and `was_plain` is false.
    pub(super) fn upgrade_register(&mut self, was_plain: bool) {
        if self.register.is_sealed || !self.register.is_open() {
            return;
        }
        self.register.is_sealed = true;
        let encrypted = std::mem::take(&mut self.register.encrypted);
        if was_plain {
            self.register.doors.retain(|(_, code)| encrypted.contains(code));
            self.register.link.take_if(|code| !encrypted.contains(code));
            for name in self.register.names() {
                self.renew(name);
            }
        }
    }

    /// Ends every code and every visitor's secret. The accounts stay, and new personal codes open them again.
    pub(super) fn end_secrets(&mut self) {
        self.register.doors.clear();
        self.close(None);
        for name in self.register.names() {
            self.renew(name);
        }
    }

    /// Returns such a code, which is created if there is none.
    pub(super) fn open(&mut self, door: Option<GroupName>) -> String {
        if let Some(code) = self.code(door) {
            return code.clone();
        }
        let code = self.secret();
        match door {
            Some(group) => {
                self.register.doors.push((group, code.clone()));
                self.knocks.clear();
            }
            None => self.register.link = Some(code.clone()),
        }
        // Each visit begins with a code.
        self.register.is_sealed = true;
        code
    }

    /// Ends such a code.
    pub(super) fn close(&mut self, door: Option<GroupName>) {
        match door {
            Some(group) => self.register.doors.retain(|(its, _)| *its != group),
            None => {
                if let Some(link) = self.register.link.take() {
                    self.note_untold(link);
                }
            }
        }
    }

    /// Notes that a new person wants to join under a name. `members` are the names in the group, and `is_taken` knows the
    /// login names of all others.
    pub(super) fn knock(
        &mut self,
        now: Instant,
        group: GroupName,
        typed: &str,
        members: &[String],
        is_taken: impl Fn(UserName) -> bool,
    ) -> Result<Visitor, Refusal> {
        let display_name: DisplayName =
            typed.parse().map_err(|bad: BadShortText| (ErrorCode::BadName, bad.to_sentence()))?;
        // A refusal counts too, or the holder of a code could try out all names.
        self.count_knock(now)?;
        let visitors = self.everyone().flat_map(|it| [it.name.as_str(), it.display_name.as_str()]);
        if members
            .iter()
            .map(String::as_str)
            .chain(visitors)
            .any(|other| is_alike(other, display_name.as_str()))
        {
            let text = sentence!(
                "someone here has this name. If that is you, ask the host for your personal code; otherwise add something, \
                 such as your surname"
            );
            return Err((ErrorCode::NameTaken, text));
        }
        let login = display_name
            .login()
            .map_or("visitor".to_owned(), |login| login.as_str().chars().take(40).collect());
        let names =
            std::iter::once(login.clone()).chain((2..10_000).map(|number| format!("{login}{number}")));
        let is_free = |name: &UserName| !is_taken(*name) && self.everyone().all(|other| other.name != *name);
        let name = names.filter_map(|name| name.parse().ok()).find(is_free);
        let name = name
            .ok_or((ErrorCode::NameTaken, sentence!("too many people have this name; choose another one")))?;
        Ok(self.wait(now, group, name, display_name))
    }

    /// Notes that the visitor with this secret wants to join a further group.
    pub(super) fn knock_as_visitor(
        &mut self,
        now: Instant,
        group: GroupName,
        secret: &str,
    ) -> Result<Visitor, Refusal> {
        self.count_knock(now)?;
        let known = self.register.visitors.iter().find(|it| is_same(&it.secret, secret)).cloned();
        let Visitor { name, display_name, .. } = known
            .ok_or((ErrorCode::NoSuchUser, sentence!("your earlier visit has ended; type your name")))?;
        // `!admit` names only the person, so it must be clear what she asks for.
        if self.is_waiting(name) {
            return Err((ErrorCode::Busy, sentence!("you have asked already; wait for the answer")));
        }
        Ok(self.wait(now, group, name, display_name))
    }

    fn count_knock(&mut self, now: Instant) -> Result<(), Refusal> {
        self.knocks.retain(|at| now.since(*at) < ANSWER_WITHIN);
        if self.waiting.len() >= WAITING_MAX || self.knocks.len() >= KNOCKS_MAX {
            return Err((ErrorCode::Busy, sentence!("too many people have asked to join; try again later")));
        }
        self.knocks.push_back(now);
        Ok(())
    }

    fn wait(&mut self, now: Instant, group: GroupName, name: UserName, display_name: DisplayName) -> Visitor {
        let visitor = Visitor { name, display_name, group, secret: self.secret() };
        self.waiting.push(Waiting { visitor: visitor.clone(), until: now + ANSWER_WITHIN });
        visitor
    }

    /// Returns a new personal code for a visitor. Her secrets work until someone uses it.
    pub(super) fn personal_code(&mut self, now: Instant, name: UserName) -> String {
        let code = self.secret();
        self.personal.retain(|it| it.name != name);
        self.personal.push(PersonalCode { name, code: code.clone(), until: now + ANSWER_WITHIN });
        code
    }

    /// Spends a visitor's personal code, and returns the secret that replaces all her earlier ones.
    pub(super) fn renew(&mut self, name: UserName) -> String {
        let secret = self.secret();
        self.personal.retain(|it| it.name != name);
        for visitor in self.register.visitors.iter_mut().filter(|it| it.name == name) {
            visitor.secret.clone_from(&secret);
        }
        secret
    }

    pub(super) fn expire_personal_codes(&mut self, now: Instant) {
        self.personal.retain(|it| now < it.until);
    }

    pub(super) fn is_waiting(&self, name: UserName) -> bool {
        self.callers().any(|it| it.name == name)
    }

    fn callers(&self) -> impl Iterator<Item = &Visitor> {
        self.waiting.iter().map(|waiting| &waiting.visitor)
    }

    /// Returns the name with which a person waits. The session has not met that person, and knows only the login name.
    pub(super) fn name_at_door(&self, name: UserName) -> Option<DisplayName> {
        self.callers().find(|it| it.name == name).map(|it| it.display_name.clone())
    }

    fn everyone(&self) -> impl Iterator<Item = &Visitor> {
        self.callers().chain(&self.register.visitors)
    }

    /// Returns the login name that the host means by a login name or a display name.
    pub(super) fn find(&self, typed: &str) -> Result<UserName, Refusal> {
        if let Some(visitor) = self.everyone().find(|it| it.name.as_str() == typed) {
            return Ok(visitor.name);
        }
        let is_named = |it: &&Visitor| fold(it.display_name.as_str()) == fold(typed);
        let names = BTreeSet::from_iter(self.everyone().filter(is_named).map(|it| it.name));
        match &Vec::from_iter(names)[..] {
            &[name] => Ok(name),
            [] => {
                let fact =
                    sentence!("{typed} has not asked to join, and is no visitor of yours on this computer");
                let waiting = self.callers().map(|it| sentence!("{name} waits", name = &it.display_name));
                Err((
                    ErrorCode::NoSuchUser,
                    Sentence::list([fact].into_iter().chain(waiting), Sentence::SEMICOLON),
                ))
            }
            several => {
                let logins = joined(several, " or ");
                Err((ErrorCode::BadCommand, english!("several people are called {typed}; type {logins}")))
            }
        }
    }

    /// Admits the person who waits with this name, if there is room beside the group's `members`. Returns that group.
    /// `absent` are the visitors without an open page.
    pub(super) fn admit(
        &mut self,
        name: UserName,
        members: impl Fn(GroupName) -> Vec<UserName>,
        absent: &[UserName],
    ) -> Result<GroupName, Refusal> {
        let place = self.callers().position(|it| it.name == name);
        let place = place.ok_or((ErrorCode::NoSuchUser, sentence!("{name} has not asked to join")))?;
        let Visitor { group, ref display_name, .. } = self.waiting[place].visitor;
        if !self.register.groups_of(name).contains(&group) {
            self.check_room(group, display_name, &members(group), absent)?;
        }
        self.register.visitors.retain(|it| (it.name, it.group) != (name, group));
        self.register.visitors.push(self.waiting.remove(place).visitor);
        Ok(group)
    }

    fn check_room(
        &self,
        group: GroupName,
        name: &DisplayName,
        members: &[UserName],
        absent: &[UserName],
    ) -> Result<(), Refusal> {
        let visitors = &self.register.visitors;
        let own: Vec<UserName> = visitors.iter().filter(|it| it.group == group).map(|it| it.name).collect();
        let coming = own.iter().filter(|name| !members.contains(name)).count();
        let mut absent = absent.to_vec();
        let (code, fact) = if members.len() + coming >= MEMBERS_MAX {
            absent.retain(|name| own.contains(name));
            (ErrorCode::GroupFull, sentence!("{group} is full (limit: ten members); {name} keeps waiting"))
        } else if visitors.len() >= VISITORS_MAX {
            (ErrorCode::Busy, sentence!("a node has at most {VISITORS_MAX} visitors; {name} keeps waiting"))
        } else {
            return Ok(());
        };
        let advice = match absent.is_empty() {
            true => sentence!("!deny NAME sends a visitor away"),
            false => sentence!(
                "!deny NAME sends a visitor away (not connected: {names})",
                names = joined(&absent, ", ")
            ),
        };
        let can_make_room = code == ErrorCode::Busy || !own.is_empty();
        Err((code, if can_make_room { Sentence::advising(fact, advice) } else { fact }))
    }

    /// Removes the matching people. `matches` learns whether each is admitted, and when its wait ends if not.
    pub(super) fn dismiss(&mut self, matches: impl Fn(&Visitor, Option<Instant>) -> bool) -> Vec<Visitor> {
        let mut gone: Vec<Visitor> = self.register.visitors.extract_if(.., |it| matches(it, None)).collect();
        if let Some(last) = gone.last() {
            self.note_untold(last.secret.clone());
        }
        // A former visitor's code or knock would open the account of whoever gets her login name next.
        let former = &BTreeSet::from_iter(gone.iter().map(|it| it.name)) - &self.register.names();
        self.personal.retain(|it| !former.contains(&it.name));
        let is_refused =
            |it: &mut Waiting| former.contains(&it.visitor.name) || matches(&it.visitor, Some(it.until));
        let refused = self.waiting.extract_if(.., is_refused);
        gone.extend(refused.map(|it| it.visitor));
        gone
    }

    /// Notes that a link or a visit has ended. Any number of browsers may have it, so no refusal shortens the wait for them.
    fn note_untold(&mut self, secret: String) {
        self.register.untold = vec![(secret, self.unix_us)];
    }

    /// Sets the time of day, and stops waiting for the pages that have not come. A clock that is set back does not prolong that.
    pub(super) fn set_time(&mut self, unix_us: u64) {
        self.unix_us = unix_us;
        self.register.untold.retain(|(_, at)| at.abs_diff(unix_us) < TOLD_WITHIN);
    }

    /// Returns when the first wait or personal code ends.
    pub(super) fn timeout(&self) -> Option<Instant> {
        self.waiting.iter().map(|it| it.until).chain(self.personal.iter().map(|it| it.until)).min()
    }
}

fn joined(names: &[UserName], between: &str) -> String {
    Vec::from_iter(names.iter().map(UserName::as_str)).join(between)
}
