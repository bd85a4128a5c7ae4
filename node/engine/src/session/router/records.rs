//! Shows each record to the parts that follow it, on its way to the store. So a part learns of the messages of all routes.

use decury_model::{Accepted, Chat, JournalRecord, Origin, StoreTask};

use crate::session::Session;

impl Session {
    pub(crate) fn follow_records(&mut self) {
        // A group's handle and title change with a record that is no message. The stored ones come without any.
        let mut may_be_renamed = self.groups.names.groups.is_empty();
        while let Some(task) = self.core.journal.poll_new() {
            if let StoreTask::Append(record) = &task {
                self.sync.handle_record(&mut self.core, record);
                self.facts.follow_gate(record);
                may_be_renamed |= !matches!(record, JournalRecord::Accepted(_));
                match record {
                    JournalRecord::Accepted(accepted) => {
                        self.files.handle_accepted(&mut self.core, accepted);
                        self.follow_messages(accepted);
                    }
                    JournalRecord::Renamed { .. }
                    | JournalRecord::Trusted(..)
                    | JournalRecord::Attributed(..) => {
                        self.files.handle_renamed(&mut self.core);
                        self.devices.handle_record(&mut self.core, record);
                    }
                    _ => self.devices.handle_record(&mut self.core, record),
                }
            }
            self.core.journal.pass_on(task);
        }
        self.groups.names.share_users(self.core.people.names());
        if may_be_renamed {
            self.groups.names.groups = self.core.group_names();
        }
    }

    fn follow_messages(&mut self, &Accepted { chat, origin, ref messages, .. }: &Accepted) {
        let Chat::Group(group) = chat else { return };
        if !matches!(origin, Origin::Live(_)) {
            self.facts.handle_earlier(&mut self.core, group, messages);
        }
        for (message, times) in messages {
            self.follow_departure(group, message, *times);
            let core = &mut self.core;
            self.keeper.handle_message(core, (group, origin), message, *times);
            if !matches!(origin, Origin::Live(_)) {
                self.groups.note_shared(group);
                self.holdings.handle_earlier(core, group, message);
            } else if message.id.sender.incarnation == core.endpoint.incarnation() {
                self.receipts.handle_own(core, &self.keeper, group, message.id);
            }
            self.facts.handle_message(core, group, message);
        }
    }
}
