//! Turns the library's events into the classes of `decury.events`.

use decury::{Cause, GivenUp, GroupEvent, Message, UserName};
use pyo3::call::PyCallArgs;
use pyo3::prelude::*;
use pyo3::sync::PyOnceLock;
use pyo3::types::{PyBytes, PyTuple};

fn create<'py>(py: Python<'py>, class: &str, fields: impl PyCallArgs<'py>) -> PyResult<Py<PyAny>> {
    static EVENTS: PyOnceLock<Py<PyModule>> = PyOnceLock::new();
    if let Some(events) = EVENTS.get(py) {
        return events.call_method1(py, class, fields);
    }
    // `get_or_init` lets other threads run while the cell is locked. If one of them forks, it stays locked in the child.
    let events = py.import("decury.events")?.unbind();
    _ = EVENTS.set(py, events.clone_ref(py));
    events.call_method1(py, class, fields)
}

pub(crate) fn names<'py>(py: Python<'py>, names: &[UserName]) -> PyResult<Bound<'py, PyTuple>> {
    PyTuple::new(py, names.iter().map(UserName::as_str))
}

fn message(py: Python<'_>, class: &str, message: &Message) -> PyResult<Py<PyAny>> {
    let Message { from, id, position, uniform, payload, .. } = message;
    create(py, class, (from.as_str(), PyBytes::new(py, payload), id.to_string(), position, uniform))
}

/// Converts an event, unless the package has no class for it.
pub(crate) fn convert(py: Python<'_>, event: GroupEvent) -> Option<PyResult<Py<PyAny>>> {
    Some(match event {
        GroupEvent::Message(it) => message(py, "Message", &it),
        GroupEvent::History(it) => message(py, "History", &it),
        GroupEvent::Direct(it) => create(py, "Direct", (it.from.as_str(), PyBytes::new(py, &it.payload))),
        GroupEvent::View(view) => self::view(py, &view),
        GroupEvent::HistoryGap => create(py, "HistoryGap", ()),
        GroupEvent::Transitional(members) => {
            names(py, &members).and_then(|it| create(py, "Transitional", (it,)))
        }
        GroupEvent::Suspected(member) => create(py, "Suspected", (member.as_str(),)),
        GroupEvent::Back(member) => create(py, "Back", (member.as_str(),)),
        GroupEvent::WaitingFor(member) => create(py, "WaitingFor", (member.as_str(),)),
        GroupEvent::Undelivered { to, messages, .. } => create(py, "Undelivered", (to.as_str(), messages)),
        GroupEvent::MergeRefused => create(py, "MergeRefused", ()),
        GroupEvent::OrderConflict(order) => create(py, "OrderConflict", (order.as_str(),)),
        _ => return None,
    })
}

fn view(py: Python<'_>, view: &decury::ViewChange) -> PyResult<Py<PyAny>> {
    let cause = match view.cause {
        Cause::Join => "join",
        Cause::Leave => "leave",
        Cause::Suspected => "suspected",
        Cause::Merge => "merge",
    };
    let sides = view.sides.iter().map(|side| names(py, side)).collect::<PyResult<Vec<_>>>()?;
    let members = names(py, &view.names().collect::<Vec<_>>())?;
    let (joined, left) = (names(py, &view.joined)?, names(py, &view.left)?);
    create(
        py,
        "View",
        (view.id.to_string(), members, joined, left, cause, PyTuple::new(py, sides)?, view.is_primary),
    )
}

pub(crate) fn given_up(py: Python<'_>, given_up: &GivenUp) -> PyResult<Py<PyAny>> {
    let unsent = PyTuple::new(py, given_up.unsent.iter().map(|message| PyBytes::new(py, message)))?;
    create(py, "GivenUp", (given_up.group.as_str(), unsent, given_up.unconfirmed))
}
