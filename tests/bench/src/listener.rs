//! Reads one node's output as it arrives: its views and its messages.

use std::io::{BufRead, BufReader, Read};
use std::time::Instant;

use super::checks::DeliveredMessage;
use super::event::EventLine;
use super::mosquitto;
use super::options::Via;
use super::witness::{Bye, Witness};
use super::workload::read_text;

/// Bytes read from a pipe at once.
const BUFFER: usize = 64 * 1024;

/// Reads until the output ends, or until something is wrong.
pub(crate) fn listen(mut witness: Witness<'_>, output: impl Read) {
    let output = BufReader::with_capacity(BUFFER, output);
    let result = match witness.run.via {
        Via::Mosquitto => mosquitto::read(&mut witness, output),
        _ => read(&mut witness, output),
    };
    witness.end(result);
}

fn read(witness: &mut Witness<'_>, mut output: impl BufRead) -> Result<Bye, String> {
    let (mut bytes, mut bye) = (Vec::new(), None);
    while output.read_until(b'\n', &mut bytes).is_ok_and(|length| length > 0) {
        let at = Instant::now();
        let parsed = serde_json::from_slice::<EventLine<'_>>(&bytes);
        let line = parsed.map_err(|error| format!("{error}: {}", String::from_utf8_lossy(&bytes)))?;
        match &*line.event {
            "message" => witness.message(at, &message(witness, &line)?)?,
            "joined" | "view" => witness.view(line.members.len())?,
            "error" => return Err(line.text.into_owned()),
            "bye" => {
                let EventLine { sent, received, datagrams, retransmitted, .. } = line;
                bye = Some(Bye { sent, received, datagrams, retransmitted });
            }
            _ => {}
        }
        bytes.clear();
    }
    bye.ok_or_else(|| "the node ended without printing `bye`".to_owned())
}

fn message<'a>(witness: &Witness<'_>, line: &'a EventLine<'_>) -> Result<DeliveredMessage<'a>, String> {
    let from = line.from.map(|from| from.0).filter(|&from| from < witness.run.members && !line.caught_up);
    let from = from.ok_or_else(|| format!("a message that was not sent in this run: {line:?}"))?;
    let number = read_text(line.text.as_bytes(), witness.run.size);
    Ok(DeliveredMessage { from, seq: line.seq, number, order: Some((&line.clock.0, line.position)) })
}
