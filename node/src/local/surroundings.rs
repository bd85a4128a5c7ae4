//! What a front end would know if it had seen all events since the node's start.

use std::collections::BTreeSet;
use std::path::PathBuf;

use decury::base::id::GroupName;
use decury_model::timeline::Scene;
use decury_model::{Chat, DisplayName, Notice, SessionEvent};
use decury_terminal::model::Model;
use decury_terminal::tui;

#[derive(Clone, Debug)]
pub(crate) struct Surroundings {
    pub(crate) model: Model,
    pub(crate) screen: tui::Settings,
    /// The groups whose link for visitors works.
    pub(crate) join_links: BTreeSet<GroupName>,
    /// The conversation that an attached screen has opened last.
    pub(crate) opened: Option<Chat>,
    /// The file with the lines that the user has typed.
    pub(crate) recall: Option<PathBuf>,
    /// Whether the node runs only while it has clients.
    pub(crate) is_transient: bool,
    /// Whether the node ends with its own terminal or input.
    pub(crate) is_in_foreground: bool,
    pub(crate) is_store_in_trouble: bool,
    /// Why the desktop has not shown the last notification, if it has not.
    pub(crate) notify_failure: Option<String>,
}

impl Surroundings {
    pub(super) fn apply(&mut self, event: &SessionEvent) {
        self.model.apply(event);
        match *event {
            SessionEvent::Entrance { group: Some(group), url: Some(_), .. } => {
                self.join_links.insert(group);
            }
            SessionEvent::Entrance { group: Some(group), url: None, .. } => {
                self.join_links.remove(&group);
            }
            SessionEvent::Left { group, .. } => {
                self.join_links.remove(&group);
                self.opened.take_if(|chat| *chat == Chat::Group(group));
            }
            SessionEvent::Notice { notice: Notice::StoreTrouble { .. }, .. } => {
                self.is_store_in_trouble = true
            }
            SessionEvent::Notice { notice: Notice::StoreBack { .. }, .. } => self.is_store_in_trouble = false,
            _ => {}
        }
    }

    /// Returns the conversation that a task means if it names none.
    pub(super) fn usual_chat(&self) -> Option<Chat> {
        let any_group = self.model.groups().last().map(|(group, _)| Chat::Group(group));
        self.opened.or(self.model.current_chat()).or(any_group)
    }

    /// Explains that the user is not in a group, and what may be meant.
    pub(super) fn outside(&self, group: GroupName, scene: &Scene) -> String {
        let groups: Vec<_> = self.model.groups().map(|(group, _)| with_title(group, scene)).collect();
        let advice = if self.model.known_users().any(|user| user.as_str() == group.as_str()) {
            format!("; for the person, write @{group}")
        } else if groups.is_empty() {
            format!("; to join it, put --join {group} before the command")
        } else {
            format!(", but in {}", groups.join(", "))
        };
        format!("{} is not in #{group}{advice}", self.name())
    }

    pub(super) fn display_name(&self) -> Option<DisplayName> {
        self.model.names().shown().get(&self.model.me()?).map(DisplayName::chosen)
    }

    /// Returns what people call the user.
    pub(super) fn name(&self) -> String {
        self.display_name().map_or_else(|| self.user(), |name| name.to_string())
    }

    pub(super) fn user(&self) -> String {
        self.model.me().map(|me| me.to_string()).unwrap_or_default()
    }
}

/// Returns the handle that commands take, with the title by which the user knows the group.
fn with_title(group: GroupName, scene: &Scene) -> String {
    let conversation = scene.conversations.iter().find(|it| it.chat == Chat::Group(group));
    match conversation.and_then(|it| it.title.as_ref()) {
        Some(title) => format!("#{group} ({title})"),
        None => format!("#{group}"),
    }
}
