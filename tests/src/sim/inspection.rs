//! Checks that look into the programs on the hosts, and not at the records of a run.

use decury::base::time::Instant;
use decury::endpoint::LastAudit;

use super::checks::Violation;
use super::history::RunHistory;
use super::host::Host;

/// Checks the invariants of a host's protocol after a turn. A forger may break them for a while.
pub(super) fn audit(now: Instant, host: &mut Host, history: &mut RunHistory) {
    let Some(endpoint) = host.program.as_ref().and_then(|program| program.endpoint()) else { return };
    if history.is_excused() {
        host.last_audit = LastAudit::default();
    } else if let Err(broken) = endpoint.audit(&mut host.last_audit) {
        let what = format!("at {}, it is not true that {broken}", host.id);
        history.violate(Violation { at: now, promise: "invariants", what });
    }
}

/// Checks every host's bounded lengths against their limits.
///
/// A forged acknowledgement lets a sender send one more window to a reader that stalls, so limits double then.
pub(super) fn check_gauges(now: Instant, hosts: &[Host], history: &mut RunHistory) {
    let times = if history.is_excused() { 2 } else { 1 };
    for host in hosts {
        let Some(program) = &host.program else { continue };
        for gauge in program.gauges(hosts.len()) {
            if gauge.value > times * gauge.limit {
                let what = format!("{} has {} {}, at most {}", host.id, gauge.value, gauge.name, gauge.limit);
                history.violate(Violation { at: now, promise: "bounded state", what });
            }
        }
    }
}
