//! The thread that runs the application's code. Nothing else waits for it.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::task::Waker;

use super::desk::End;
use super::hub::Hub;
use super::lender::Lender;
use crate::node::background::panic_text;
use crate::node::call::wake_all;
use crate::replica::{Applier, Engine, Job, StateMachine};

/// Does the engine's jobs until the replica stops. Readers first wait for `restoring`, the jobs from the directory.
pub(super) fn run<S: StateMachine>(
    hub: &Hub<S::Output>,
    state: &Lender<Applier<S>>,
    initial: S,
    restoring: Vec<Job>,
) {
    let mut woken = Vec::new();
    state.lend(Box::new(Applier::new(initial)), |applier| {
        for job in restoring.into_iter().take_while(|_| !hub.protocol.lock().has_ended) {
            work(hub, applier, job, &mut woken);
        }
    });
    loop {
        wake_all(woken.drain(..));
        let Some(job) = next_job(hub) else { return };
        state.lend(state.take(), |applier| work(hub, applier, job, &mut woken));
    }
}

fn next_job<T>(hub: &Hub<T>) -> Option<Job> {
    let mut protocol = hub.wait_for(&hub.has_job, Engine::has_job);
    if protocol.has_ended { None } else { protocol.engine.poll_job() }
}

fn work<S: StateMachine>(hub: &Hub<S::Output>, applier: &mut Applier<S>, job: Job, woken: &mut Vec<Waker>) {
    let mut outcomes = Vec::new();
    let failure = match catch_unwind(AssertUnwindSafe(|| applier.run(job, &mut outcomes))) {
        Ok(Ok(done)) => {
            if hub.protocol.lock().engine.handle_done(done) {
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
    desk.watchers.wake(woken);
    drop(desk);
    if let Some(reason) = failure {
        hub.stop(End::Failed(reason));
    }
}
