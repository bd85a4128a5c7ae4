//! Passes the events of the tracker client to the parts of the session that handle them.

use std::net::{IpAddr, SocketAddr};

use bytes::Bytes;
use decury::base::id::GroupName;
use decury_model::{AccountNotice, JournalRecord, Notice, SessionEvent};
use decury_tracker::client::{
    ConnectionTrouble, QuestionFailure, Reply, TrackerClientEvent, TrackerQuestion,
};
use decury_tracker::protocol::messages::{Closing, TrackerContact, TrackerNotice};

use crate::session::Session;
use crate::session::context::{Answer, Asker, Part, SessionPhase, TrackerChoice};
use crate::session::groups::node_contact;
use crate::session::queries::list_requests::own_members;

impl Session {
    pub(super) fn handle_tracker(&mut self, event: TrackerClientEvent) {
        let core = &mut self.core;
        match event {
            TrackerClientEvent::SignedIn { tracker, observed } => {
                self.handle_signed_in(tracker, observed, true)
            }
            TrackerClientEvent::Back { tracker, observed } => self.handle_signed_in(tracker, observed, false),
            TrackerClientEvent::Unreachable { tracker, why } => {
                log::info!("no tracker at {tracker}: {why}");
                match why {
                    ConnectionTrouble::Stream(error) => {
                        self.foreign_traffic.report(core, tracker, error.other_version());
                        if let Some(version) = error.other_version() {
                            self.sign_in.handle_unusable(core, format!("it {version}"));
                        }
                    }
                    ConnectionTrouble::Closing(Closing::TooManyConnections) => {
                        self.sign_in.handle_full(core, tracker)
                    }
                    _ => {}
                }
                // The start has said so already, unless an invitation has brought the tracker since.
                self.sign_in.report_absence(core);
                self.go_on_with_peers(tracker);
            }
            TrackerClientEvent::WrongKey { tracker, expected, found } => {
                self.sign_in.handle_wrong_key(core, tracker, expected, found);
            }
            TrackerClientEvent::NewTracker { tracker, key } => {
                core.append(JournalRecord::TrackerMet { tracker, key })
            }
            TrackerClientEvent::NoAccount => {
                core.notice(None, AccountNotice::NotStored { user: core.config.name });
            }
            // The refusal of the next sign-in says who has taken the place.
            TrackerClientEvent::Lost {
                why: ConnectionTrouble::Closing(Closing::SignedInElsewhere), ..
            } => {}
            TrackerClientEvent::Lost { .. } => core.notice(None, Notice::TrackerLost),
            TrackerClientEvent::Refused(refusal) => {
                let is_adopted = self.adoption.handle_refused(core);
                if let Some(ending) = self.sign_in.handle_refused(core, refusal, is_adopted) {
                    self.end(ending);
                }
            }
            TrackerClientEvent::StandingBy => self.post_waiting(),
            TrackerClientEvent::Answer { number, question, result } => {
                self.handle_answer(Answer { number, question, result });
            }
            TrackerClientEvent::Notice(notice) => self.handle_tracker_notice(notice),
        }
    }

    /// Ends the start's wait for the default tracker, if the user has named peers instead. It may still sign this node in later.
    fn go_on_with_peers(&mut self, absent: SocketAddr) {
        let config = &self.core.config;
        let is_default = config.tracker_choice == TrackerChoice::Open && absent.ip().is_loopback();
        if is_default && !config.peers.is_empty() && matches!(self.core.phase, SessionPhase::Starting { .. })
        {
            self.core.has_only_peers = true;
            self.start(None);
        }
    }

    fn handle_signed_in(&mut self, tracker: SocketAddr, observed: IpAddr, first: bool) {
        self.sign_in.handle_signed_in();
        self.addresses.observe(&mut self.core, observed);
        self.adoption.handle_signed_in(&mut self.core);
        let is_starting = matches!(self.core.phase, SessionPhase::Starting { .. });
        if is_starting {
            self.start(Some(tracker));
        }
        // Earlier notices follow `Ready`, so that cannot end one which says that the node is not signed in.
        let is_refusal = |it: &Notice| matches!(it, Notice::TrackerFull { .. } | Notice::SignedInElsewhere);
        if !is_starting || self.core.queued_notices().any(is_refusal) {
            self.core.notice(None, Notice::TrackerBack { tracker, first });
        }
        self.sleep.handle_timeout(&mut self.core);
        self.groups.handle_signed_in(&mut self.core);
        self.post_waiting();
        self.subscribe_by_default();
    }

    /// Gives the tracker the recalls and notes that have waited for it.
    fn post_waiting(&mut self) {
        self.mail_recalls.ask(&mut self.core);
        self.facts.post(&mut self.core, &mut self.outbox);
        self.carrier.handle_signed_in(&mut self.core);
    }

    fn handle_answer(&mut self, answer: Answer) {
        let core = &mut self.core;
        let Some(asker) = core.take_asker(answer.number) else { return };
        match asker {
            Asker::Groups => self.handle_join_answer(answer),
            Asker::Lists => match answer.question {
                // This node has joined the group meanwhile, and knows better.
                TrackerQuestion::Members { group } if core.groups.is_member(group) => {
                    if let Some(re) = self.lists.take(answer.number) {
                        let members = own_members(core, group, self.reachability.absent_from(group));
                        core.emit(SessionEvent::Members { re, group, members, away: core.away(group) });
                    }
                }
                _ => self.lists.handle_answer(core, answer),
            },
            Asker::Reachability => self.reachability.handle_answer(core, answer),
            Asker::Keeper => self.keeper.handle_answer(core, answer),
            Asker::KeepChecks => self.keep_checks.handle_answer(core, answer),
            Asker::Outbox => self.outbox.handle_answer(core, answer),
            Asker::Inbox => self.inbox.handle_answer(core, answer),
            Asker::MailRecalls => self.mail_recalls.handle_answer(core, answer),
            Asker::Deletion => self.deletion.handle_answer(core, answer.result),
        }
    }

    fn handle_join_answer(&mut self, answer: Answer) {
        let TrackerQuestion::Join { group, .. } = answer.question else { return };
        let joined = answer.result.and_then(|reply| match reply {
            Reply::Joined(joined) if joined.group == group => Ok(joined),
            _ => Err(QuestionFailure::Unavailable),
        });
        let Some(group) = self.core.tracked_as(group) else { return };
        for contact in joined.iter().flat_map(|joined| &joined.contacts) {
            self.expect_node(group, contact);
        }
        self.groups.handle_join_answer(&mut self.core, group, joined);
    }

    /// Watches a node that the tracker lists in one of this node's groups.
    fn expect_node(&mut self, group: GroupName, contact: &TrackerContact) {
        self.faults.note_user(contact.incarnation, contact.name);
        self.reachability.expect_node(&self.core, group, contact);
    }

    fn handle_tracker_notice(&mut self, notice: TrackerNotice) {
        let core = &mut self.core;
        match notice {
            TrackerNotice::Contact { group, contact } => {
                self.private.look_again(core, |to, _| to == contact.name);
                if let Some(group) = core.tracked_as(group) {
                    self.expect_node(group, &contact);
                    self.core.endpoint.add_contacts(self.core.now, group, &[node_contact(&contact)]);
                }
            }
            TrackerNotice::MemberGone { group, incarnation } => {
                if let Some(group) = core.tracked_as(group) {
                    self.reachability.forget(group, incarnation);
                }
                core.endpoint.probe(core.now, incarnation);
            }
            // This is another computer of the user.
            TrackerNotice::Sought { contact } if contact.name == core.config.name => {
                if !core.endpoint.reaches(core.now, contact.incarnation) {
                    // The datagram is empty. It keeps the node wanted.
                    core.endpoint.send_datagram(core.now, &node_contact(&contact), Bytes::new());
                    core.endpoint.allow_outside_relay(core.now, contact.incarnation);
                }
            }
            TrackerNotice::Sought { contact } => {
                core.endpoint.look_for(core.now, contact.incarnation, &contact.addresses);
            }
            TrackerNotice::MailWaiting { messages } => self.inbox.handle_waiting(core, messages),
            TrackerNotice::Outdated => core.notice(None, Notice::TrackerOutdated),
            // The tracker client keeps these apart.
            TrackerNotice::Relayed { .. } => {}
            TrackerNotice::GroupReplaced { group, .. } => {
                if let Some(group) = core.tracked_as(group) {
                    self.groups.handle_replaced(core, group);
                }
            }
        }
    }
}
