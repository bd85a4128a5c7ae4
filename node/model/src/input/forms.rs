//! Reads what a person has entered into a form of the page. Each field is taken as it is, and no parser looks for commands in it.
//!
//! A text or an edit that is `guarded` must pass the `guard` first.

use std::str::FromStr;

use decury::base::id::{GroupName, MessageId};
use decury::order::Order;
use serde::Deserialize;

use super::arguments::{safe_text, short_text};
use super::guard;
use super::typed::message_to;
use super::words::CommandError;
use crate::base::short_text::BadShortText;
use crate::{
    Argument as _, BadInvitation, Change, Chat, Command, ErrorCode, HostName, Invitation, Management,
    MessageRef, Names, PeopleCommand, Response, Title, english, sentence,
};

/// The fields of a form. An empty title, name or emoji means none.
#[derive(Clone, Debug, Deserialize)]
#[serde(untagged, deny_unknown_fields)]
pub enum Form {
    Text {
        text: String,
        #[serde(rename = "in")]
        chat: Chat,
        reply_to: Option<String>,
        #[serde(default)]
        guarded: bool,
    },
    /// A text that the guard has held back, and that the user wants to run.
    Run {
        run: String,
        #[serde(rename = "in")]
        chat: Chat,
    },
    Create {
        create: String,
        order: Option<String>,
        #[serde(default)]
        secret: bool,
    },
    /// An invitation, or the name of a group that exists.
    Join {
        join: String,
    },
    Peer {
        peer: String,
    },
    Name {
        name: String,
    },
    Title {
        title: String,
        #[serde(rename = "in")]
        chat: Chat,
    },
    Edit {
        edit: String,
        text: String,
        #[serde(rename = "in")]
        chat: Chat,
        #[serde(default)]
        guarded: bool,
    },
    React {
        react: String,
        emoji: String,
        #[serde(rename = "in")]
        chat: Chat,
    },
    Unsend {
        unsend: String,
        #[serde(rename = "in")]
        chat: Chat,
    },
}

impl Form {
    /// Returns what the form asks for, or the refusal that says what is wrong with it.
    pub fn command(self, names: &Names) -> Command {
        self.read(names).unwrap_or_else(|(code, text)| Command::Refuse { code, text })
    }

    fn read(self, names: &Names) -> Result<Command, CommandError> {
        if let Form::Text { text, guarded, .. } | Form::Edit { text, guarded, .. } = &self {
            if text.trim().is_empty() {
                return Err(misfit("text"));
            }
            if *guarded {
                guard::check(text, names)?;
            }
        }
        Ok(match self {
            Form::Text { text, chat, reply_to, .. } => {
                let reply_to = reply_to.map(|id| id.parse().map_err(|_| misfit("id"))).transpose()?;
                message_to(chat, reply_to, &text)
            }
            Form::Run { run, chat } => {
                guard::as_command(&run, chat, names).ok_or_else(|| misfit("command"))?
            }
            Form::Create { create, order, secret } => {
                if Invitation::find_all(&create).any(|(_, found)| found.is_ok()) {
                    let text = sentence!("this looks like an invitation; paste it under “Join a group”");
                    return Err((ErrorCode::LooksLikeInvitation, text));
                }
                let order = order.map(|order| order.parse::<Order>().map_err(|_| misfit("order")));
                Command::Create {
                    title: short_text(&create, ErrorCode::BadText)?,
                    order: order.transpose()?,
                    is_secret: secret,
                }
            }
            Form::Join { join: text } => join(&text)?,
            Form::Peer { peer } => Command::Peer { host: host(&peer)? },
            Form::Name { name } => Command::People(PeopleCommand::Nick(optional(&name)?)),
            Form::Title { title, chat } => {
                let group = chat.group().ok_or_else(|| misfit("in"))?;
                Command::People(PeopleCommand::Manage(Some(group), Management::Title(optional(&title)?)))
            }
            // That function drops one line break at the end, and so keeps the text's own.
            Form::Edit { edit, text, chat, .. } => {
                amend(chat, &edit, Change::Edit(safe_text(&(text + "\n"))?))?
            }
            Form::React { react, emoji, chat } => amend(chat, &react, Change::React(optional(&emoji)?))?,
            Form::Unsend { unsend, chat } => amend(chat, &unsend, Change::Unsend)?,
        })
    }
}

fn join(text: &str) -> Result<Command, CommandError> {
    match text.parse::<Invitation>() {
        Ok(invitation) => return Ok(Command::Accept { invitation: Box::new(invitation) }),
        Err(BadInvitation::Other) => {}
        Err(bad) => return Err((ErrorCode::BadCommand, bad.to_sentence())),
    }
    let name = text.trim().trim_start_matches('#');
    let group = name
        .parse::<GroupName>()
        .or_else(|_| short_text::<Title>(name, ErrorCode::BadName).map(|it| it.any_handle()))?;
    // The user would wait in a new group for friends who are in another one.
    let hint = sentence!(
        "no open group has this name. If your friends’ group is secret, ask them for an invitation"
    );
    Ok(Command::UnlessNew(hint, Box::new(Command::Join { group, order: None })))
}

fn host(text: &str) -> Result<HostName, CommandError> {
    let is_anywhere = |host: &HostName| matches!(host, HostName::Address(at) if at.ip().is_unspecified());
    let host = text.trim().parse().ok().filter(|host| !is_anywhere(host));
    let why = || sentence!("this is no address. Write it with its port, as in 192.0.2.7:7467");
    host.ok_or_else(|| (ErrorCode::BadCommand, why()))
}

fn amend(chat: Chat, id: &str, change: Change) -> Result<Command, CommandError> {
    let id: MessageId = id.parse().map_err(|_| misfit("id"))?;
    Ok(Command::People(PeopleCommand::Respond {
        chat: Some(chat),
        message: Some(MessageRef::Id(id)),
        response: Response::Amend(change),
    }))
}

fn optional<T: FromStr<Err = BadShortText>>(text: &str) -> Result<Option<T>, CommandError> {
    if text.trim().is_empty() { Ok(None) } else { short_text(text, ErrorCode::BadText).map(Some) }
}

/// Only a program can get these fields wrong.
fn misfit(field: &str) -> CommandError {
    (ErrorCode::BadCommand, english!("the {field} of this request is invalid", field = field.to_owned()))
}
