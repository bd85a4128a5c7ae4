//! Lists the names under which each key is signed in.

use decury::base::id::UserName;
use decury::identity::UserKey;

use super::{Directory, SessionId};

impl Directory {
    /// Returns the key of the user behind a connection.
    pub(crate) fn key_of(&self, session: SessionId) -> Option<UserKey> {
        Some(self.users.get(self.sessions.get(&session)?)?.key)
    }

    /// Returns the names of a key. A name with a lost connection counts until its lease ends.
    pub(crate) fn names_of(&self, key: UserKey) -> &[UserName] {
        self.key_names.get(&key).map_or(&[], Vec::as_slice)
    }

    /// Stops counting a name for its key. Call this before the user is removed.
    pub(super) fn release_name(&mut self, name: UserName) {
        if let Some(user) = self.users.get(&name)
            && let Some(names) = self.key_names.get_mut(&user.key)
        {
            names.retain(|known| *known != name);
            if names.is_empty() {
                self.key_names.remove(&user.key);
            }
        }
    }
}
