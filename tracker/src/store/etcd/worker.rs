//! Sends changes to the cluster, and keeps the tracker's lease.

use std::collections::VecDeque;
use std::mem::{Discriminant, discriminant};
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender};
use std::thread;
use std::time::{Duration, Instant};

use decury::identity::KeyPair;
use decury::io::Waker;

use super::client::{EtcdClient, SILENCE_MAX};
use super::error::EtcdError;
use super::format::FormatGuard;
use super::messages::{
    Base64, Condition, EtcdLease, Number, Operation, Put, Streamed, Transaction, TransactionAnswer,
};
use super::shared_key;
use super::snapshot::entries;
use super::transaction::{
    adds_nothing, key, pulse, read, result, split_off_deletions, steps, take_batch, values,
};
use crate::store::{ChangeResult, KeyValue, StoreChange, StoreEvent, TrackerNumber};

/// Time after which the others take a silent tracker for gone.
const LEASE: Duration = Duration::from_secs(10);
/// Time between two renewals of the lease. Each also keeps the watch from falling silent.
const RENEW_EVERY: Duration = Duration::from_secs(2);
const _: () = assert!(RENEW_EVERY.as_millis() < SILENCE_MAX.as_millis());
/// Time for which changes wait for a cluster that does not answer. Then they fail until it is back.
const FAILED_AFTER: Duration = Duration::from_secs(5);
/// Time for the cluster to answer when the tracker starts. The machines may have been switched on together.
const START_WITHIN: Duration = Duration::from_secs(30);
/// Pause after a failed request, so that a dead cluster costs nothing.
const AGAIN_AFTER: Duration = Duration::from_millis(50);

/// Something for the worker to do.
#[derive(Debug)]
pub(super) enum WorkerInput {
    Changes(Vec<StoreChange>),
    /// Changes in the cluster, by any tracker.
    News(Vec<KeyValue>),
    /// All entries, because some news is lost.
    All(Vec<KeyValue>),
    End,
}

pub(super) struct EtcdWorker {
    client: EtcdClient,
    me: TrackerNumber,
    format: FormatGuard,
    lease: Number,
    /// When to renew the lease.
    renew_at: Instant,
    /// The number of the last transaction.
    last: u64,
    waiting: VecDeque<StoreChange>,
    inputs: Receiver<WorkerInput>,
    events: Sender<StoreEvent>,
    waker: Waker,
    /// The kinds of failures that have been logged since the cluster last accepted a change.
    failures: Vec<Discriminant<EtcdError>>,
    /// The start of the first failed attempt since the cluster last answered.
    down_since: Option<Instant>,
}

impl EtcdWorker {
    /// Connects to the cluster, and reads its entries as they are at the returned revision.
    pub(super) fn start(
        client: EtcdClient,
        me: TrackerNumber,
        keys: &mut KeyPair,
        inputs: Receiver<WorkerInput>,
        events: Sender<StoreEvent>,
        waker: Waker,
    ) -> Result<(EtcdWorker, Vec<KeyValue>, Number), EtcdError> {
        let (waiting, now) = (VecDeque::new(), Instant::now());
        let mut worker = EtcdWorker {
            client,
            me,
            format: FormatGuard::default(),
            lease: Number(0),
            renew_at: now,
            last: 0,
            waiting,
            inputs,
            events,
            waker,
            failures: Vec::new(),
            down_since: None,
        };
        let (mut warned_of, mut misconfigured) = (Vec::new(), 0);
        loop {
            let error = match worker.connect(keys) {
                Ok((entries, revision)) => return Ok((worker, entries, revision)),
                Err(error) => error,
            };
            // Each attempt goes to the next member.
            misconfigured = if error.is_misconfiguration() { misconfigured + 1 } else { 0 };
            if error.is_final() || misconfigured >= worker.client.members() || now.elapsed() >= START_WITHIN {
                return Err(error);
            }
            if warned_of.contains(&discriminant(&error)) {
                log::info!("waiting for etcd: {error}");
            } else {
                warned_of.push(discriminant(&error));
                let advice =
                    if error.is_outage() { ". Check --etcd, and that most of its members run" } else { "" };
                log::warn!("waiting up to {START_WITHIN:?} for etcd: {error}{advice}");
            }
            thread::sleep(AGAIN_AFTER);
        }
    }

    fn connect(&mut self, keys: &mut KeyPair) -> Result<(Vec<KeyValue>, Number), EtcdError> {
        match self.format.check(&mut self.client).and_then(|()| self.begin()) {
            // A full cluster grants no lease, but answers reads. `renew` begins the lease once there is room.
            Err(error @ EtcdError::Full(_)) => self.reached(Instant::now(), Some(&error)),
            begun => begun?,
        }
        *keys = shared_key::agree(&mut self.client, keys)?;
        entries(&mut self.client)
    }

    /// Works until the store is dropped.
    pub(super) fn run(mut self) {
        loop {
            let wait = self.renew_at.saturating_duration_since(Instant::now());
            let wait = if self.waiting.is_empty() { wait } else { Duration::ZERO };
            match self.inputs.recv_timeout(wait) {
                Ok(input) => {
                    let more: Vec<WorkerInput> = self.inputs.try_iter().collect();
                    if !std::iter::once(input).chain(more).all(|input| self.accept(input)) {
                        return self.end();
                    }
                }
                Err(RecvTimeoutError::Timeout) => {}
                Err(RecvTimeoutError::Disconnected) => return self.end(),
            }
            if Instant::now() >= self.renew_at {
                self.renew();
            }
            let batch = take_batch(&mut self.waiting);
            if !batch.is_empty() {
                self.write(&batch);
            }
            self.waker.wake();
        }
    }

    /// Handles an input. Returns false at the end.
    fn accept(&mut self, input: WorkerInput) -> bool {
        match input {
            WorkerInput::Changes(changes) => self.waiting.extend(changes),
            WorkerInput::News(entries) => self.emit(StoreEvent::News(entries)),
            WorkerInput::All(entries) => self.emit(StoreEvent::All(entries)),
            WorkerInput::End => return false,
        }
        true
    }

    fn emit(&self, event: StoreEvent) {
        // If the main loop has ended already, no one needs the events.
        _ = self.events.send(event);
    }

    /// Reports that this many changes have failed.
    fn fail(&self, count: usize) {
        (0..count).for_each(|_| self.emit(StoreEvent::Result(ChangeResult::Failed)));
    }

    /// Notes whether the cluster accepts changes, after an attempt that started at `began`.
    fn reached(&mut self, began: Instant, error: Option<&EtcdError>) {
        let is_down = !matches!(error, None | Some(EtcdError::Full(_)));
        self.down_since = is_down.then(|| self.down_since.unwrap_or(began));
        let was_reached = self.failures.is_empty();
        match error {
            Some(error) if !self.failures.contains(&discriminant(error)) => {
                self.failures.push(discriminant(error));
                let advice = if error.is_outage() { ". Check that most of its members run" } else { "" };
                log::error!(
                    "etcd accepts no changes: {error}{advice}. Until then, no new accounts or letters are saved"
                );
            }
            None if !was_reached => {
                self.failures.clear();
                log::warn!("etcd accepts changes again");
            }
            _ => {}
        }
        if was_reached != error.is_none() {
            self.emit(StoreEvent::Reached(error.is_none()));
        }
    }

    /// Begins a lease, and writes this tracker's number with it.
    fn begin(&mut self) -> Result<(), EtcdError> {
        let ttl = Number(i64::try_from(LEASE.as_secs()).unwrap_or(i64::MAX));
        let lease: EtcdLease = self.client.ask("/v3/lease/grant", &EtcdLease { id: Number(0), ttl })?;
        self.lease = lease.id;
        self.renew_at = Instant::now() + RENEW_EVERY;
        self.write_number()
    }

    /// Writes a new number of this tracker, after which no transaction that was sent before can succeed.
    fn write_number(&mut self) -> Result<(), EtcdError> {
        self.last += 1;
        let number = Transaction { success: vec![self.number(), pulse()], ..Transaction::default() };
        let written = self.client.ask::<TransactionAnswer>("/v3/kv/txn", &number);
        // If it is unknown whether it was written, no transaction may rely on it.
        written.map(drop).inspect_err(|_| self.last += 1)
    }

    /// Renews the lease, and tries whether the cluster accepts changes.
    fn renew(&mut self) {
        let began = Instant::now();
        let renewed = self.refresh();
        // Asking often does not help against a wrong password, and each check of it costs the cluster much.
        let is_passing = renewed.as_ref().is_err_and(|error| !error.is_final());
        self.renew_at = Instant::now() + if is_passing { AGAIN_AFTER * 4 } else { RENEW_EVERY };
        self.reached(began, renewed.err().as_ref());
    }

    /// Brings up to date all that a transaction has as its conditions.
    fn refresh(&mut self) -> Result<(), EtcdError> {
        self.format.check(&mut self.client)?;
        self.keep_alive()?;
        self.write_number()
    }

    /// Renews the lease. If it has ended, begins another one: the news that this tracker's entries are gone will make the
    /// directory write them again.
    fn keep_alive(&mut self) -> Result<(), EtcdError> {
        if self.lease == Number(0) {
            return self.begin();
        }
        let question = EtcdLease { id: self.lease, ttl: Number(0) };
        let Streamed { result: EtcdLease { ttl, .. } } = self.client.ask("/v3/lease/keepalive", &question)?;
        if ttl == Number(0) { self.begin() } else { Ok(()) }
    }

    /// Writes the last changes. The lease ends by itself, after this tracker's users have had time to move.
    fn end(mut self) {
        while !self.waiting.is_empty() && self.failures.is_empty() {
            let batch = take_batch(&mut self.waiting);
            self.write(&batch);
        }
    }

    fn name(&self) -> String {
        format!("tracker/{:016x}", self.me.0)
    }

    fn number(&self) -> Operation {
        let value = Base64(self.last.to_string().into_bytes());
        Operation::Put(Put { key: key(&self.name()), value, lease: self.lease })
    }

    /// Applies changes that do not depend on each other, and reports their results.
    fn write(&mut self, batch: &[StoreChange]) {
        let began = Instant::now();
        let end = self.down_since.unwrap_or(began) + FAILED_AFTER;
        if began >= end {
            // This is no election any more. If changes still waited, nodes would take the tracker for dead.
            thread::sleep(AGAIN_AFTER);
            let others = std::mem::take(&mut self.waiting).len();
            return self.fail(batch.len() + others);
        }
        let results = match batch {
            [change] => self.write_in_parts(end, change.clone()),
            _ => self.write_until(end, batch),
        };
        // Even a full cluster accepts changes that add nothing.
        if results.is_err() || !batch.iter().all(adds_nothing) {
            self.reached(began, results.as_ref().err());
        }
        let is_full = matches!(results, Err(EtcdError::Full(_)));
        let Ok(results) = results else {
            // Unless the cluster is full, later changes would wait as long, and their clients with them.
            let others = if is_full { 0 } else { std::mem::take(&mut self.waiting).len() };
            return self.fail(batch.len() + others);
        };
        for (change, mut result) in batch.iter().zip(results) {
            if change.copy_to.is_some() {
                log::error!("a tracker cannot copy the data of etcd; use `etcdctl snapshot save FILE`");
                result = ChangeResult::Failed;
            }
            self.emit(StoreEvent::Result(result));
        }
    }

    /// Applies a change that may exceed a transaction. It ends at the first part that is not done, with that one's result.
    fn write_in_parts(
        &mut self,
        end: Instant,
        mut change: StoreChange,
    ) -> Result<Vec<ChangeResult>, EtcdError> {
        for part in split_off_deletions(&mut change) {
            let results = self.write_until(end, &[part])?;
            if !matches!(results[..], [ChangeResult::Done(_)]) {
                return Ok(results);
            }
        }
        self.write_until(end, &[change])
    }

    /// Sends one transaction until it has an answer.
    ///
    /// The tracker's number shows whether an earlier attempt has succeeded. Changes that add nothing don't need it, and with
    /// it, a full cluster would refuse them.
    fn write_until(&mut self, end: Instant, batch: &[StoreChange]) -> Result<Vec<ChangeResult>, EtcdError> {
        let (mut compare, mut success) = (vec![self.format.condition()], Vec::new());
        if !batch.iter().all(adds_nothing) {
            let former = Base64(self.last.to_string().into_bytes());
            compare.push(Condition::Value { key: key(&self.name()), value: former });
            self.last += 1;
            success.push(self.number());
        }
        let numbers = success.len();
        success.extend(batch.iter().map(|change| steps(change, self.lease)));
        let transaction = Transaction { compare, success, failure: Vec::new() };
        loop {
            match self.client.ask("/v3/kv/txn", &transaction) {
                Ok(TransactionAnswer { succeeded: true, responses }) => {
                    let answers = responses.into_iter().skip(numbers);
                    return Ok(batch
                        .iter()
                        .zip(answers)
                        .map(|(change, answer)| result(change, answer))
                        .collect());
                }
                Ok(_) => return self.look_up(end, batch),
                Err(error @ EtcdError::Full(_)) => return Err(error),
                Err(error) if error.is_final() || Instant::now() >= end => return Err(error),
                Err(error) => log::debug!("asking the next member of etcd: {error}"),
            }
            thread::sleep(AGAIN_AFTER);
        }
    }

    /// Reads the values that changes expect, because it is unknown whether they have been applied.
    ///
    /// The lease had ended, the format's entry has changed, or an earlier attempt has succeeded without an answer. The
    /// server then goes on from what is there. An attempt that is still on its way fails, because this tracker's number changes first.
    fn look_up(&mut self, end: Instant, batch: &[StoreChange]) -> Result<Vec<ChangeResult>, EtcdError> {
        loop {
            match self.refresh().and_then(|()| batch.iter().map(|change| self.current(change)).collect()) {
                Err(error) if !error.is_final() && Instant::now() < end => {
                    log::debug!("asking the next member of etcd: {error}")
                }
                results => return results,
            }
            thread::sleep(AGAIN_AFTER);
        }
    }

    fn current(&mut self, change: &StoreChange) -> Result<ChangeResult, EtcdError> {
        let names = || change.expected.iter().map(|(name, _)| name);
        let reads =
            Transaction { success: names().map(|name| read(name)).collect(), ..Transaction::default() };
        let answer: TransactionAnswer = self.client.ask("/v3/kv/txn", &reads)?;
        let ranges = answer.responses.into_iter().filter_map(|step| step.response_range);
        Ok(ChangeResult::Conflict(values(names(), ranges)))
    }
}
