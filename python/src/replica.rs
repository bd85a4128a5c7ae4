//! The library's `Replica`, with a state machine in Python. Its commands are JSON.

use std::io::{self, Read, Write};
use std::panic::resume_unwind;
use std::path::PathBuf;
use std::sync::{PoisonError, RwLock};

use decury::io::PerProcess;
use decury::{CommandStamp, GroupKey, ReplicaOptions, StateMachine};
use pyo3::prelude::*;
use pyo3::pybacked::PyBackedBytes;
use pyo3::types::{PyBytes, PyTuple};

use crate::call::{Call, duration, on_thread};
use crate::errors::{invalid, of_replica};
use crate::events::names;
use crate::handles::{Node, secret};

/// Whether Python is ending. The library's threads hold the lock while they run Python's code.
static IS_ENDING: PerProcess<RwLock<bool>> = PerProcess::new();

fn attach<T>(work: impl FnOnce(Python<'_>) -> T) -> Option<T> {
    let is_ending = IS_ENDING.get().read().unwrap_or_else(PoisonError::into_inner);
    if *is_ending { None } else { Python::try_attach(work) }
}

/// Waits until the library's threads have left Python for good. It would kill them at its end, and crash the process.
#[pyfunction]
pub(crate) fn release_states() -> PyResult<Call> {
    let released = on_thread(|| *IS_ENDING.get().write().unwrap_or_else(PoisonError::into_inner) = true)?;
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

/// A command's result, and whether the command has had its effect now.
struct Output(bool, Py<PyAny>);

impl State {
    fn call<T>(&self, work: impl FnOnce(&Bound<'_, PyAny>) -> PyResult<T>) -> io::Result<T> {
        let result = attach(|py| work(self.adapter.bind(py)).map_err(|error| error.to_string()));
        result.unwrap_or_else(|| Err("Python is ending".to_owned())).map_err(io::Error::other)
    }
}

impl StateMachine for State {
    type Command = String;
    type Output = Output;

    fn before_apply(&mut self, stamp: CommandStamp) {
        self.stamp = stamp;
    }

    fn apply(&mut self, command: String) -> Output {
        let arguments = (command, self.stamp.index, self.stamp.time.as_secs_f64());
        let result = self.call(|state| state.call_method1("apply", arguments).map(Bound::unbind));
        // This stops the replica as a panic does, but prints nothing.
        Output(true, result.unwrap_or_else(|error| resume_unwind(Box::new(error.to_string()))))
    }

    fn save_output(&self, Output(_, result): &Output) -> Option<Vec<u8>> {
        if !self.keeps_results {
            return None;
        }
        let saved = self.call(|state| state.call_method1("save_result", (result,))?.extract::<String>());
        saved.ok().map(String::into_bytes)
    }

    fn load_output(&self, saved: &[u8]) -> Option<Output> {
        let saved = std::str::from_utf8(saved).ok()?;
        let result = self.call(|state| state.call_method1("load_result", (saved,)).map(Bound::unbind));
        result.ok().map(|result| Output(false, result))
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
        let output = call.await.map_err(of_replica)?;
        Ok(output.map_or((false, None), |Output(is_first, result)| (is_first, Some(result))))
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
        Call::new(async { call.await.map(|Output(_, result)| result).map_err(of_replica) })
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
