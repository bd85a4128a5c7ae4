//! The formats that `node --version` names.

use decury_engine::store;
use decury_model::INVITATION_VERSION;

use crate::identity;

pub(crate) fn describe() -> String {
    decury_platform::version::describe(&[
        ("datagrams", decury::wire::VERSION.into()),
        ("tracker protocol", decury_tracker::protocol::stream::VERSION.into()),
        ("invitation", INVITATION_VERSION.into()),
        ("identity file", identity::file::VERSION.into()),
        ("node.db", store::FORMAT.number()),
        ("tracker.db", decury_tracker::store::sqlite::FORMAT.number()),
    ])
}
