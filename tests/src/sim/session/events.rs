//! The user's reaction to the events of the session.

use bytes::Bytes;
use decury::base::id::{GroupName, MessageId};
use decury::endpoint::ViewInfo;
use decury_model::records::journal_record::HistoryEntry;
use decury_model::{Arrival, Chat, LiveDelivery, Notice, SessionEvent};

use super::{SessionHost, TRY_AGAIN, TypedLine};
use crate::sim::host_event::{Delivery, HostEvent, Noticed, ViewDifference};
use crate::sim::program::HostContext;

/// The messages in which a user subscribes to a group's messages while away, and ends that, as others see them.
const KEEP_TEXT: &str = "(also gets these messages while away)";
const END_KEEP_TEXT: &str = "(no longer gets these messages while away)";

impl SessionHost {
    /// Handles a report of the session.
    pub(super) fn on_event(&mut self, event: SessionEvent, context: &mut HostContext<'_>) {
        match event {
            SessionEvent::Joined { re, group, view, .. } => {
                self.answered(re);
                self.maybe_keep(group, context);
                self.on_view(group, view, None, context);
            }
            SessionEvent::View { group, view, joined, left, cause, .. } => {
                self.on_view(group, view, Some(ViewDifference { joined, left, cause }), context);
            }
            SessionEvent::Left { re, group } => {
                self.answered(re);
                self.on_left(group, context);
            }
            SessionEvent::Sent { re, group, id } => {
                if let Some(payload) = self.sent(re) {
                    context.record(HostEvent::Sent { group, id, payload });
                }
            }
            SessionEvent::Message(arrival) => self.on_message(arrival, context),
            SessionEvent::Notice { re, notice } => self.on_notice(re, notice, context),
            SessionEvent::Error { re, id, .. } => self.on_error(re, id, context),
            SessionEvent::Groups { re, groups } => {
                self.answered(re);
                let groups = groups.into_iter().map(|group| (group.name, group.members)).collect();
                context.record(HostEvent::Listed { groups });
            }
            SessionEvent::Current { re, .. }
            | SessionEvent::File { re, .. }
            | SessionEvent::Files { re, .. }
            | SessionEvent::Members { re, .. }
            | SessionEvent::Users { re, .. }
            | SessionEvent::Held { re, .. }
            | SessionEvent::Info { re, .. }
            | SessionEvent::Invite { re, .. }
            | SessionEvent::Figures { re, .. }
            | SessionEvent::Faults { re, .. }
            | SessionEvent::History { re, .. }
            | SessionEvent::Found { re, .. }
            | SessionEvent::Help { re, .. } => {
                self.answered(re);
            }
            SessionEvent::PrivateSent { re, id, .. } => {
                self.answered(re);
                context.record(HostEvent::PrivatePromised { id });
            }
            SessionEvent::Receipt { id, .. } => context.record(HostEvent::Receipt { id }),
            SessionEvent::Stored { id, carrier: None, .. } if self.known.keeps_tracker => {
                context.record(HostEvent::Posted { id });
            }
            SessionEvent::Refused { .. } => context.record(HostEvent::Ending),
            SessionEvent::Ready { .. }
            | SessionEvent::Talking { .. }
            | SessionEvent::Read { .. }
            | SessionEvent::Amended { .. }
            | SessionEvent::Named { .. }
            | SessionEvent::Titled { .. }
            | SessionEvent::Pinned { .. }
            | SessionEvent::Bell
            | SessionEvent::Door { .. }
            | SessionEvent::Over(_)
            | SessionEvent::Copies(_)
            | SessionEvent::Upkeep { .. }
            | SessionEvent::Entrance { .. }
            | SessionEvent::PersonalCode { .. }
            | SessionEvent::Nearby { .. }
            | SessionEvent::Stored { .. }
            | SessionEvent::Progress { .. }
            | SessionEvent::Bye { .. } => {}
        }
    }

    /// Lets every fourth user ask for the group's messages while away.
    ///
    /// The subscription is a message, and after a forger the checks need a view without any to begin again.
    fn maybe_keep(&mut self, group: GroupName, context: &mut HostContext<'_>) {
        if self.known.keeps_tracker && self.boot.seed.is_multiple_of(4) && !context.history.is_excused() {
            context.record(HostEvent::Keeps(group));
            self.type_line(TypedLine::Keep(group));
        }
    }

    /// Returns the text of the message that is the answer to a line.
    fn sent(&mut self, re: Option<u64>) -> Option<Bytes> {
        match (re, self.answered(re)) {
            (None, _) => Some(Bytes::from_static(END_KEEP_TEXT.as_bytes())),
            (_, Some(TypedLine::Say(payload))) => Some(payload),
            (_, Some(TypedLine::Keep(_))) => Some(Bytes::from_static(KEEP_TEXT.as_bytes())),
            _ => None,
        }
    }

    fn on_message(
        &mut self,
        Arrival { chat, message, origin, again, .. }: Arrival,
        context: &mut HostContext<'_>,
    ) {
        let HistoryEntry { from, id, clock, caught_up, proven, text, .. } = message;
        let LiveDelivery { position, uniform, placed, .. } = origin.delivery();
        let payload = Bytes::from(text.safe().into_owned());
        let group = match chat {
            _ if origin.is_synced() => return,
            Chat::User(_) => return self.unshown.push(HostEvent::PrivateShown { from, id, payload, again }),
            Chat::Group(group) => group,
        };
        let Some((member, view)) = self.intents.get(&group).and_then(|intent| intent.member) else {
            return;
        };
        let is_doubted = !proven && self.boot.is_sealed();
        let delivery = Delivery { view, from, id, position, uniform, placed, clock, payload, is_doubted };
        context.record(match caught_up {
            true => HostEvent::CaughtUp { group, member, delivery },
            false => HostEvent::Delivered { group, member, delivery },
        });
    }

    fn on_error(&mut self, re: Option<u64>, id: Option<MessageId>, context: &mut HostContext<'_>) {
        if let Some(id) = id {
            context.record(HostEvent::Delayed { id });
        } else if re.is_none() {
            self.return_again(context);
        } else if let Some(TypedLine::Join(group, _)) = self.answered(re)
            && let Some(intent) = self.intents.get_mut(&group)
        {
            intent.again_at = Some(context.now + TRY_AGAIN);
        }
    }

    /// Types the join command again if the return to a group may have failed.
    fn return_again(&mut self, context: &HostContext<'_>) {
        let lost = self.intents.values_mut().filter(|intent| intent.wanted && intent.member.is_none());
        lost.for_each(|intent| _ = intent.again_at.get_or_insert(context.now + TRY_AGAIN));
    }

    fn on_notice(&mut self, re: Option<u64>, notice: Notice, context: &mut HostContext<'_>) {
        self.answered(re);
        match notice {
            Notice::LeftUnheard { group } => {
                if let Some(intent) = self.intents.get_mut(&group) {
                    intent.in_haste = true;
                }
            }
            Notice::HistoryGap { group } => {
                if let Some((member, _)) = self.intents.get(&group).and_then(|intent| intent.member) {
                    context.record(HostEvent::Gap { group, member });
                }
            }
            Notice::PeerSuspected { group, user } => self.noticed(group, Noticed::Suspected(user), context),
            Notice::PeerBack { group, user } => self.noticed(group, Noticed::Back(user), context),
            Notice::Alone { group } => self.noticed(group, Noticed::Alone, context),
            Notice::MergeRefused { group } => self.noticed(group, Noticed::MergeRefused, context),
            Notice::Unreachable { group, user, .. } => {
                self.noticed(group, Noticed::Unreachable(user), context);
            }
            Notice::KeptOut { group, user, is_own, .. } => {
                self.noticed(group, Noticed::KeptOut((!is_own).then_some(user)), context);
            }
            Notice::WaitingFor { group, user } => self.noticed(group, Noticed::WaitingFor(user), context),
            _ => {}
        }
    }

    fn noticed(&self, group: GroupName, notice: Noticed, context: &mut HostContext<'_>) {
        if let Some((member, _)) = self.intents.get(&group).and_then(|intent| intent.member) {
            context.record(HostEvent::Noticed { group, member, notice });
        }
    }

    fn answered(&mut self, re: Option<u64>) -> Option<TypedLine> {
        re.and_then(|re| self.unanswered.remove(&re))
    }

    fn on_view(
        &mut self,
        group: GroupName,
        view: ViewInfo,
        change: Option<ViewDifference>,
        context: &mut HostContext<'_>,
    ) {
        let mine =
            view.members.iter().map(|member| member.id).find(|id| id.incarnation == self.boot.incarnation());
        let (Some(member), Some(intent)) = (mine, self.intents.get_mut(&group)) else { return };
        intent.member = Some((member, view.id));
        intent.again_at = None;
        let first = change.is_none();
        if first {
            context.record(HostEvent::Joining { group, member });
        }
        context.record(HostEvent::View { group, member, view, change });
        // A command typed while the node was joining takes effect now, whatever was typed after it.
        let mut lines = self.unanswered.values();
        let leaves = lines.any(|line| matches!(line, TypedLine::Leave(of) if *of == group));
        if first && (leaves || !self.intents.get(&group).is_some_and(|intent| intent.wanted)) {
            context.record(HostEvent::Leaving { group, member });
        }
    }

    fn on_left(&mut self, group: GroupName, context: &mut HostContext<'_>) {
        let Some(intent) = self.intents.get_mut(&group) else { return };
        let clean = !std::mem::replace(&mut intent.in_haste, false);
        if intent.wanted {
            intent.again_at = Some(context.now + TRY_AGAIN);
        }
        if let Some((member, _)) = intent.member.take() {
            context.record(HostEvent::Left { group, member, clean });
        }
    }
}
