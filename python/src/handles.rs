//! The library's `Node` and `Group`. Each method that may wait returns a [`Call`].

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::{Mutex, PoisonError};
use std::task::Poll;
use std::time::Duration;

use decury::base::limits::HISTORY_MAX;
use decury::{GroupKey, GroupOptions, Order, TrySendError, UserName, UserSecret};
use decury_tracker::meeting::{Meeting, MeetingOptions};
use pyo3::prelude::*;
use pyo3::pybacked::PyBackedBytes;
use pyo3::types::PyTuple;

use crate::bell::Waker;
use crate::call::{Call, duration, on_thread, poll_once};
use crate::errors::{invalid, of_group, of_node};
use crate::process::check_process;
use crate::{events, figures};

pub(crate) fn secret(bytes: &[u8]) -> PyResult<[u8; 32]> {
    let explain = |_| {
        invalid(format_args!("a key has 32 bytes, not {}; secrets.token_bytes(32) makes one", bytes.len()))
    };
    bytes.try_into().map_err(explain)
}

#[pyclass(frozen, module = "decury._native")]
pub(crate) struct Node {
    pub(crate) node: decury::Node,
    meeting: Mutex<Option<Meeting>>,
    process: u32,
}

/// After a fork, a thread that does not exist here may hold the library's locks. So a child never ends a handle.
impl Drop for Node {
    fn drop(&mut self) {
        if self.process != std::process::id() {
            std::mem::forget((self.node.clone(), std::mem::take(&mut self.meeting)));
        }
    }
}

#[pymethods]
impl Node {
    #[new]
    #[allow(clippy::too_many_arguments, reason = "they are keywords in Python")]
    fn new(
        py: Python<'_>,
        name: &str,
        bind: Option<&str>,
        peers: Vec<String>,
        discover: bool,
        tracker: Option<&str>,
        user_key: Option<&[u8]>,
        suspect_after: Option<f64>,
        rest_when_idle: bool,
        multicast: bool,
        tracker_token: Option<&str>,
        advertise: Vec<String>,
        key_file: Option<PathBuf>,
    ) -> PyResult<Node> {
        let mut tracker = tracker.map(MeetingOptions::from);
        if let Some(token) = tracker_token {
            let options = tracker.ok_or_else(|| invalid("tracker_token needs a tracker"))?;
            tracker = Some(options.token(token.parse().map_err(invalid)?));
        }
        let mut builder = peers.iter().fold(decury::Node::builder(name), |builder, peer| builder.peer(peer));
        builder = bind.into_iter().fold(builder, decury::NodeBuilder::bind);
        for address in &advertise {
            builder = builder.advertise(address);
        }
        if discover {
            builder = builder.discover();
        }
        builder = match (user_key, key_file) {
            (Some(_), Some(_)) => return Err(invalid("a node has one key; give it key_file or user_key")),
            (Some(key), None) => builder.user(UserSecret::from_bytes(&secret(key)?)),
            (None, Some(path)) => builder.key_file(path),
            (None, None) => builder,
        };
        if let Some(seconds) = suspect_after {
            builder = builder.suspect_after(duration(seconds)?);
        }
        if rest_when_idle {
            builder = builder.rest_when_idle();
        }
        if multicast {
            builder = builder.multicast();
        }
        let node = py.detach(|| builder.start()).map_err(of_node)?;
        let meeting = tracker.map(|tracker| Meeting::start(&node, tracker)).transpose().map_err(invalid)?;
        Ok(Node { node, meeting: Mutex::new(meeting), process: std::process::id() })
    }

    fn name(&self) -> String {
        self.node.name().to_string()
    }

    fn address(&self) -> String {
        self.node.address().to_string()
    }

    fn addresses(&self) -> Vec<String> {
        self.node.addresses().iter().map(ToString::to_string).collect()
    }

    fn links<'py>(&self, py: Python<'py>) -> PyResult<Vec<Bound<'py, PyAny>>> {
        self.node.links().into_iter().map(|link| figures::link(py, link)).collect()
    }

    fn stats<'py>(&self, py: Python<'py>) -> PyResult<Bound<'py, PyAny>> {
        figures::stats(py, self.node.stats())
    }

    fn traffic<'py>(&self, py: Python<'py>) -> PyResult<Bound<'py, PyAny>> {
        figures::traffic(py, self.node.traffic())
    }

    fn add_peer(&self, address: &str) -> PyResult<()> {
        self.node.add_peer(address).map_err(of_node)
    }

    #[allow(clippy::too_many_arguments, reason = "they are keywords in Python")]
    fn open(
        &self,
        group: &str,
        order: &str,
        key: Option<&[u8]>,
        history: i64,
        never_found: bool,
        leave_if_stuck: Option<f64>,
        voters: Vec<String>,
    ) -> PyResult<Group> {
        let order: Order =
            order.parse().map_err(|why| invalid(format_args!("invalid order {order:?}: {why}")))?;
        let history = usize::try_from(history).ok().filter(|&history| history <= HISTORY_MAX);
        let history =
            history.ok_or_else(|| invalid(format_args!("history is a number from 0 to {HISTORY_MAX}")))?;
        let mut options = GroupOptions::new(order).history(history).voters(voters);
        if let Some(key) = key {
            options = options.key(GroupKey::from_bytes(secret(key)?));
        }
        if never_found {
            options = options.never_found();
        }
        if let Some(seconds) = leave_if_stuck {
            options = options.leave_if_stuck(duration(seconds)?);
        }
        self.node.open(group, options).map(|group| Group(group, self.process)).map_err(of_node)
    }

    fn close(&self) -> PyResult<Call> {
        let (node, meeting) =
            (self.node.clone(), self.meeting.lock().unwrap_or_else(PoisonError::into_inner).take());
        let closed = on_thread(move || (node.shutdown(), drop(meeting)).0)?;
        Ok(Call::new(async {
            let given_up = closed.await.map_err(of_node)?;
            Python::attach(|py| {
                given_up.iter().map(|it| events::given_up(py, it)).collect::<PyResult<Vec<_>>>()
            })
        }))
    }
}

/// A group, and the process that has opened it.
#[pyclass(frozen, module = "decury._native")]
pub(crate) struct Group(decury::Group, u32);

impl Drop for Group {
    fn drop(&mut self) {
        if self.1 != std::process::id() {
            std::mem::forget(self.0.clone());
        }
    }
}

#[pymethods]
impl Group {
    fn name(&self) -> String {
        self.0.name().to_string()
    }

    fn members<'py>(&self, py: Python<'py>) -> PyResult<Bound<'py, PyTuple>> {
        events::names(py, &self.0.view().iter().flat_map(|view| view.names()).collect::<Vec<_>>())
    }

    fn send(&self, messages: Vec<PyBackedBytes>) -> Call {
        let group = self.0.clone();
        Call::new(async move { group.send_all(&messages).await.map(|id| id.to_string()).map_err(of_group) })
    }

    fn try_send(&self, message: &[u8]) -> PyResult<Option<String>> {
        check_process(self.1)?;
        match self.0.try_send(message) {
            Ok(id) => Ok(Some(id.to_string())),
            Err(TrySendError::Failed(_, error)) => Err(of_group(error)),
            Err(_) => Ok(None),
        }
    }

    fn send_to(&self, member: &str, message: PyBackedBytes) -> PyResult<Call> {
        let (group, member): (_, UserName) = (self.0.clone(), member.parse().map_err(invalid)?);
        Ok(Call::new(
            async move { group.send_to(member, message).await.map(|()| None::<bool>).map_err(of_group) },
        ))
    }

    fn ask(&self, member: &str, data: PyBackedBytes) -> PyResult<Call> {
        let (group, member): (_, UserName) = (self.0.clone(), member.parse().map_err(invalid)?);
        Ok(Call::new(async move { group.ask(member, data).await.map(Vec::from).map_err(of_group) }))
    }

    fn ask_all(&self, data: PyBackedBytes, timeout: Option<f64>) -> PyResult<Call> {
        let (group, time) = (self.0.clone(), timeout.map_or(Ok(Duration::MAX), duration)?);
        Ok(Call::new(async move {
            let answers = group.ask_all(data, time).await.map_err(of_group)?.into_iter();
            Ok(BTreeMap::from_iter(answers.map(|(name, answer)| (name.to_string(), answer.map(Vec::from)))))
        }))
    }

    fn answer(&self, origin: &events::Origin, data: PyBackedBytes) -> Call {
        let (group, request) = (self.0.clone(), origin.0.clone());
        Call::new(async move { group.answer(&request, data).await.map(|()| None::<bool>).map_err(of_group) })
    }

    fn decline(&self, origin: &events::Origin, reason: String) -> Call {
        let (group, request) = (self.0.clone(), origin.0.clone());
        Call::new(
            async move { group.decline(&request, reason).await.map(|()| None::<bool>).map_err(of_group) },
        )
    }

    fn flush(&self) -> Call {
        let group = self.0.clone();
        Call::new(async move { group.flush().await.map(|()| None::<bool>).map_err(of_group) })
    }

    /// Returns an event if that needs no wait. Without a task's waker, the reader is this thread.
    fn try_next(&self, py: Python<'_>, waker: Option<&Waker>) -> PyResult<Option<Py<PyAny>>> {
        check_process(self.1)?;
        match poll_once(&mut self.0.next(), waker) {
            Poll::Ready(event) => events::convert(py, event.map_err(of_group)?).transpose(),
            Poll::Pending => Ok(None),
        }
    }

    fn next(&self) -> Call {
        let group = self.0.clone();
        Call::new(async move {
            loop {
                let event = group.next().await.map_err(of_group)?;
                if let Some(event) = Python::attach(|py| events::convert(py, event)) {
                    return event;
                }
            }
        })
    }

    fn shutdown(&self) -> Call {
        let group = self.0.clone();
        Call::new(async move {
            let given_up = group.shutdown().await.map_err(of_group)?;
            Python::attach(|py| events::given_up(py, &given_up))
        })
    }
}
