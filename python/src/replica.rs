//! The library's `Replica`, with a state machine in Python. Its commands are JSON.

use std::cell::Cell;
use std::io::{self, Read, Write};
use std::panic::resume_unwind;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{PoisonError, RwLock};

use decury::io::PerProcess;
use decury::{CommandStamp, GroupKey, ReplicaOptions, StateMachine};
use pyo3::intern;
use pyo3::prelude::*;
use pyo3::pybacked::PyBackedBytes;
use pyo3::types::{PyBytes, PyTuple};

use crate::call::{Call, duration, on_thread};
use crate::errors::{invalid, of_replica};
use crate::events::names;
use crate::handles::{Node, secret};

const ENDING: &str = "Python is ending";

/// The way of the library's threads into Python. It closes when Python ends.
#[derive(Default)]
struct Gate {
    is_closed: AtomicBool,
    /// The threads share this lock while they are in Python.
    inside: RwLock<()>,
}

static GATE: PerProcess<Gate> = PerProcess::new();

thread_local! {
    /// The gate, while this thread is inside. Taking its lock again would block once it is closing.
    static PASSED: Cell<Option<&'static Gate>> = const { Cell::new(None) };
}

/// Notes that the thread is outside again, also in a panic.
struct Exit;

impl Drop for Exit {
    fn drop(&mut self) {
        PASSED.set(None);
    }
}

/// Works in Python, unless that is ending.
fn attach<T>(work: impl FnOnce(Python<'_>) -> T) -> Option<T> {
    if let Some(gate) = PASSED.get() {
        return if gate.is_closed.load(Ordering::SeqCst) { None } else { Python::try_attach(work) };
    }
    let gate = GATE.get();
    let _inside = gate.inside.read().unwrap_or_else(PoisonError::into_inner);
    PASSED.set(Some(gate));
    let _exit = Exit;
    attach(work)
}

/// Waits until the library's threads have left Python for good. It would kill them at its end, and crash the process.
#[pyfunction]
pub(crate) fn release_states() -> PyResult<Call> {
    let gate = GATE.get();
    gate.is_closed.store(true, Ordering::SeqCst);
    let released = on_thread(|| drop(gate.inside.write()))?;
    Ok(Call::new(async {
        released.await;
        Ok(None::<bool>)
    }))
}

struct State {
    /// The adapter of `decury._replica` around the program's state.
    adapter: Py<PyAny>,
    keeps_results: bool,
    stamp: CommandStamp,
}

/// A command's result, or why it cannot be handed over, and whether the command has had its effect now.
struct Output(bool, PyResult<Py<PyAny>>);

impl State {
    fn call<T>(&self, work: impl FnOnce(&Bound<'_, PyAny>) -> PyResult<T>) -> io::Result<T> {
        let result = attach(|py| work(self.adapter.bind(py)).map_err(|error| error.to_string()));
        result.unwrap_or_else(|| Err(ENDING.to_owned())).map_err(io::Error::other)
    }
}

impl StateMachine for State {
    type Command = String;
    type Output = Output;

    fn around_entry<T>(apply_all: impl FnOnce() -> T) -> T {
        let mut pending = Some(apply_all);
        let mut run = || pending.take().map(|apply_all| apply_all());
        // If Python is ending, the first command fails.
        let done = attach(|_| run()).unwrap_or_else(run);
        done.unwrap_or_else(|| unreachable!("the commands are applied once"))
    }

    fn before_apply(&mut self, stamp: CommandStamp) {
        self.stamp = stamp;
    }

    fn apply(&mut self, command: String) -> Output {
        let arguments = (command, self.stamp.index, self.stamp.time.as_secs_f64());
        let result =
            self.call(|state| state.call_method1(intern!(state.py(), "apply"), arguments).map(Bound::unbind));
        // This stops the replica as a panic does, but prints nothing.
        Output(true, Ok(result.unwrap_or_else(|error| resume_unwind(Box::new(error.to_string())))))
    }

    fn hand_over(&self, Output(is_first, result): Output) -> Output {
        let copied = attach(|py| self.adapter.call_method1(py, intern!(py, "copy_result"), (result?,)));
        Output(is_first, copied.unwrap_or_else(|| resume_unwind(Box::new(ENDING))))
    }

    fn save_output(&self, Output(_, result): &Output) -> Option<Vec<u8>> {
        if !self.keeps_results {
            return None;
        }
        let result = result.as_ref().ok()?;
        let saved = self.call(|state| state.call_method1("save_result", (result,))?.extract::<String>());
        saved.ok().map(String::into_bytes)
    }

    fn load_output(&self, saved: &[u8]) -> Option<Output> {
        let saved = std::str::from_utf8(saved).ok()?;
        let result = self.call(|state| state.call_method1("load_result", (saved,)).map(Bound::unbind));
        result.ok().map(|result| Output(false, Ok(result)))
    }

    fn save(&self, to: &mut dyn Write) -> io::Result<()> {
        to.write_all(&self.call(|state| Ok(state.call_method0("save")?.extract::<PyBackedBytes>()?))?)
    }

    /// Only an existing state knows the program's class.
    fn load(_: &mut dyn Read) -> io::Result<State> {
        Err(io::ErrorKind::Unsupported.into())
    }

    fn replace_with_saved(self, from: &mut dyn Read) -> io::Result<State> {
        let mut saved = Vec::new();
        from.read_to_end(&mut saved)?;
        self.call(|state| {
            let bytes = PyBytes::new(state.py(), &saved);
            // A large state must not be in memory three times.
            drop(saved);
            state.call_method1("load", (bytes,)).map(drop)
        })?;
        Ok(self)
    }
}

/// A replica, and the process that has started it.
#[pyclass(frozen, module = "decury._native")]
pub(crate) struct Replica(decury::Replica<State>, u32);

impl Drop for Replica {
    fn drop(&mut self) {
        if self.1 != std::process::id() {
            std::mem::forget(self.0.clone());
        }
    }
}

fn with_id(
    call: impl Future<Output = Result<Option<Output>, decury::ReplicaError>> + Send + 'static,
) -> Call {
    Call::new(async {
        match call.await.map_err(of_replica)? {
            Some(Output(is_first, result)) => Ok((is_first, Some(result?))),
            None => Ok((false, None)),
        }
    })
}

fn without_result(call: impl Future<Output = Result<(), decury::ReplicaError>> + Send + 'static) -> Call {
    Call::new(async { call.await.map(|()| None::<bool>).map_err(of_replica) })
}

#[pymethods]
impl Replica {
    #[new]
    #[allow(clippy::too_many_arguments, reason = "they are keywords in Python")]
    fn new(
        py: Python<'_>,
        node: &Node,
        group: &str,
        state: Py<PyAny>,
        voters: Vec<String>,
        directory: Option<PathBuf>,
        version: u32,
        key: Option<&[u8]>,
        give_up_after: f64,
        join_only: bool,
        open_to_all: bool,
        keep_results: bool,
    ) -> PyResult<Replica> {
        let mut options =
            ReplicaOptions::new(voters).version(version).give_up_after(duration(give_up_after)?);
        if let Some(directory) = directory {
            options = options.directory(directory);
        }
        if let Some(key) = key {
            options = options.key(GroupKey::from_bytes(secret(key)?));
        }
        if open_to_all {
            options = options.open_to_all();
        }
        if join_only {
            options = options.join_only();
        }
        let state = State { adapter: state, keeps_results: keep_results, stamp: CommandStamp::default() };
        let replica = py.detach(|| decury::Replica::start(&node.node, group, options, state));
        Ok(Replica(replica.map_err(of_replica)?, std::process::id()))
    }

    fn submit(&self, command: String) -> Call {
        let call = self.0.submit(&command);
        Call::new(async { call.await.map(|Output(_, result)| result).map_err(of_replica)? })
    }

    fn submit_once(&self, caller: &str, number: u64, command: String) -> Call {
        with_id(self.0.submit_once(caller, number, &command))
    }

    fn submit_retrying(&self, caller: &str, number: u64, command: String) -> Call {
        with_id(self.0.submit_retrying(caller, number, &command))
    }

    fn read(&self, reader: Py<PyAny>) -> Call {
        let replica = self.0.clone();
        Call::new(async move {
            replica.read(|_| Python::attach(|py| reader.call0(py))).await.map_err(of_replica)?
        })
    }

    fn peek(&self, reader: Py<PyAny>) -> Call {
        let replica = self.0.clone();
        Call::new(async move {
            replica.peek_call(|_| Python::attach(|py| reader.call0(py))).await.map_err(of_replica)?
        })
    }

    fn compare_states(&self) -> Call {
        let replica = self.0.clone();
        Call::new(async move {
            let comparison = replica.compare_states().await.map_err(of_replica)?;
            Python::attach(|py| {
                let groups: PyResult<Vec<_>> =
                    comparison.groups.iter().map(|group| names(py, group)).collect();
                let fields =
                    (comparison.index, PyTuple::new(py, groups?)?, names(py, &comparison.unanswered)?);
                Ok(py.import("decury._replica")?.call_method1("StateComparison", fields)?.unbind())
            })
        })
    }

    fn changed(&self, since: u64) -> Call {
        let replica = self.0.clone();
        Call::new(async move { replica.changed(since).await.map_err(of_replica) })
    }

    fn leader_changed(&self, known: Option<&str>) -> PyResult<Call> {
        let (replica, known) = (self.0.clone(), known.map(str::parse).transpose().map_err(invalid)?);
        Ok(Call::new(async move {
            let leader = replica.leader_changed(known).await.map_err(of_replica)?;
            Ok(leader.map(|name| name.to_string()))
        }))
    }

    fn status(&self) -> PyResult<()> {
        self.0.status().map_err(of_replica)
    }

    fn info<'py>(&self, py: Python<'py>) -> PyResult<Bound<'py, PyAny>> {
        let info = self.0.info().map_err(of_replica)?;
        let fields = (
            names(py, &info.voters)?,
            names(py, &info.holders)?,
            names(py, &info.lagging)?,
            info.leader.map(|name| name.to_string()),
            info.applied,
            info.committed,
            info.version,
            info.oldest_version,
            info.term,
        );
        py.import("decury._replica")?.call_method1("ReplicaInfo", fields)
    }

    fn add_voter(&self, member: &str) -> Call {
        without_result(self.0.add_voter(member))
    }

    fn remove_voter(&self, member: &str) -> Call {
        without_result(self.0.remove_voter(member))
    }

    fn recover(&self) -> Call {
        let replica = self.0.clone();
        without_result(async move { replica.recover().await })
    }

    fn shutdown(&self) -> Call {
        let replica = self.0.clone();
        without_result(async move { replica.shutdown().await })
    }
}
