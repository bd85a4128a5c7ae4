//! Commands with ids, which take effect once however often they are submitted.

use std::future::poll_fn;
use std::task::Poll;
use std::time::Duration;

use super::{Replica, ReplicaError, encode, poll_output};
use crate::node::call::{Call, call};
use crate::replica::{CommandId, REPEAT_WITHIN, Request, StateMachine};

/// The time between a failed attempt and the next one.
const PAUSE: Duration = Duration::from_millis(100);

impl<S: StateMachine<Output: Send> + Send + 'static> Replica<S> {
    /// Submits a command that can be repeated after any error, also at another member or after a restart.
    ///
    /// The replicas remember the highest number that they have applied for each caller. If `number` is not above it, the
    /// command has no effect. So a caller gives its commands rising numbers, and repeats each until it has a result. A unique
    /// name, such as an order's id, works with any fixed number.
    ///
    /// A caller is remembered for five minutes, and after that for as long as it is among the latest 65,536.
    ///
    /// The result of a repeat is `None`, or the first output if the state machine [keeps it](StateMachine::save_output).
    ///
    /// # Errors
    ///
    /// As for [`Replica::submit`].
    pub fn submit_once(
        &self,
        caller: &str,
        number: u64,
        command: &S::Command,
    ) -> Call<impl Future<Output = Result<Option<S::Output>, ReplicaError>> + Unpin + use<S>> {
        let id = Some(CommandId::new(caller, number));
        let mut answer = encode::<S>(command).and_then(|command| self.request(Request::Command(command, id)));
        call(move |cx| poll_output(&mut answer, cx))
    }

    /// Repeats [`Replica::submit_once`] through elections, partitions and overload, until it has a result.
    ///
    /// The first attempt is under way at once, and the further ones need the call. Limit its time with [`Call::within`].
    ///
    /// # Errors
    ///
    /// [`ReplicaError::Unknown`] if an attempt may have taken effect, and the replica has stopped or might have forgotten
    /// the caller by now. Otherwise the reason why it has stopped, and the errors for wrong use.
    pub fn submit_retrying(
        &self,
        caller: &str,
        number: u64,
        command: &S::Command,
    ) -> Call<impl Future<Output = Result<Option<S::Output>, ReplicaError>> + Unpin + use<S>> {
        let id = Some(CommandId::new(caller, number));
        let replica = self.clone();
        let clock = self.0.hub.clock;
        let mut began_at = clock.now();
        let first = encode::<S>(command)
            .map(|command| (self.request(Request::Command(command.clone(), id)), command));
        Call(Box::pin(async move {
            let (mut answer, command) = first?;
            let mut unknown_since = None;
            loop {
                let error = match poll_fn(|cx| poll_output(&mut answer, cx)).await {
                    Ok(output) => return Ok(output),
                    Err(error) => error,
                };
                match error {
                    ReplicaError::Unknown => _ = unknown_since.get_or_insert(began_at),
                    ReplicaError::NoQuorum(_) | ReplicaError::Busy => {}
                    _ if unknown_since.is_some() => return Err(ReplicaError::Unknown),
                    _ => return Err(error),
                }
                replica.pause().await;
                began_at = clock.now();
                // The next attempt may wait for all of its time before it is sent.
                let may_be_forgotten =
                    |since| began_at.since(since).saturating_add(replica.0.patience) >= REPEAT_WITHIN;
                if unknown_since.is_some_and(may_be_forgotten) {
                    return Err(ReplicaError::Unknown);
                }
                answer = replica.request(Request::Command(command.clone(), id));
            }
        }))
    }

    async fn pause(&self) {
        let clock = self.0.hub.clock;
        let until = clock.now() + PAUSE;
        poll_fn(
            |cx| if clock.now() < until && self.sleep(cx).is_ok() { Poll::Pending } else { Poll::Ready(()) },
        )
        .await;
    }
}
