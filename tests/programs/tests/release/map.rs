//! A state machine for replicas that meet those of the releases, or open their directories.

use std::collections::BTreeMap;
use std::io::{self, BufReader, Read, Write};

use decury::StateMachine;

/// The state of the releases' example `replicated_map`. Today's example is free to change its formats.
#[derive(Default)]
pub(super) struct Map(pub(super) BTreeMap<String, String>);

impl StateMachine for Map {
    type Command = (String, String);
    type Output = Option<String>;

    fn apply(&mut self, (key, value): (String, String)) -> Option<String> {
        self.0.insert(key, value)
    }

    fn save(&self, to: &mut dyn Write) -> io::Result<()> {
        Ok(serde_json::to_writer(to, &self.0)?)
    }

    fn load(from: &mut dyn Read) -> io::Result<Map> {
        Ok(Map(serde_json::from_reader(BufReader::new(from))?))
    }
}
