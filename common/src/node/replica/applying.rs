//! The thread that runs the application's code. Nothing else waits for it.

use std::io::Read;
use std::ops::ControlFlow;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::task::Waker;

use super::desk::End;
use super::hub::Hub;
use super::lender::Lender;
use crate::node::background::panic_text;
use crate::node::call::wake_all;
use crate::replica::{Applier, Engine, Job, StateMachine};

/// The jobs that bring back what the directory has.
pub(super) struct Restoration {
    pub(super) jobs: Vec<Job>,
    /// The bytes of the snapshot that the first job loads.
    pub(super) saved_state: Option<Box<dyn Read + Send>>,
}

/// Does the engine's jobs until the replica stops. Readers first wait for the restoration.
pub(super) fn run<S: StateMachine>(
    hub: &Hub<S::Output>,
    state: &Lender<Applier<S>>,
    applier: Applier<S>,
    Restoration { jobs, mut saved_state }: Restoration,
) {
    let mut woken = Vec::new();
    state.lend(Box::new(applier), |applier| {
        // If the engine stops meanwhile, `peek` must still find all that the directory has.
        for job in jobs.into_iter().take_while(|_| !matches!(hub.desk.lock().end, Some(End::Closed(_)))) {
            if work(hub, applier, job, saved_state.take(), &mut woken).is_break() {
                break;
            }
        }
    });
    loop {
        wake_all(woken.drain(..));
        let Some(job) = next_job(hub) else { return };
        _ = state.lend(state.take(), |applier| work(hub, applier, job, None, &mut woken));
    }
}

fn next_job<T>(hub: &Hub<T>) -> Option<Job> {
    let mut protocol = hub.wait_for(&hub.has_job, Engine::has_job);
    if protocol.has_ended { None } else { protocol.engine.poll_job() }
}

/// Does a job. If the application fails at it, this stops the replica and breaks.
fn work<S: StateMachine>(
    hub: &Hub<S::Output>,
    applier: &mut Applier<S>,
    job: Job,
    saved_state: Option<Box<dyn Read + Send>>,
    woken: &mut Vec<Waker>,
) -> ControlFlow<()> {
    let mut outcomes = Vec::new();
    let run = || match (job, saved_state) {
        (Job::Load(snapshot), Some(mut from)) => applier.load(&snapshot, &mut from),
        (job, _) if job.has_commands() => S::around_entry(|| applier.run(job, &mut outcomes)),
        (job, _) => applier.run(job, &mut outcomes),
    };
    let mut has_changed = false;
    let failure = match catch_unwind(AssertUnwindSafe(run)) {
        Ok(Ok(done)) => {
            let mut protocol = hub.protocol.lock();
            let changes = protocol.engine.changes();
            let is_urgent = protocol.engine.handle_done(done);
            has_changed = protocol.engine.changes() > changes;
            drop(protocol);
            if is_urgent {
                hub.wake_node();
            }
            None
        }
        Ok(Err(broken)) => Some(broken.to_string()),
        Err(panic) => {
            applier.discard();
            Some(format!("its state machine has panicked: {}", panic_text(&*panic)))
        }
    };
    let mut desk = hub.desk.lock();
    for (ticket, outcome) in outcomes {
        desk.answer(ticket, outcome, woken);
    }
    if has_changed {
        desk.wake_watchers(woken);
    }
    drop(desk);
    let Some(reason) = failure else { return ControlFlow::Continue(()) };
    hub.stop(End::Failed(reason));
    ControlFlow::Break(())
}
