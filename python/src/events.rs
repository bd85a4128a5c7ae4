//! Turns the library's events into the classes of `decury.events`.

use decury::{Cause, GivenUp, GroupEvent, Message, Request, UserName};
use pyo3::call::PyCallArgs;
use pyo3::prelude::*;
use pyo3::sync::PyOnceLock;
use pyo3::types::{PyBytes, PyString, PyTuple};

/// Returns what a cell has, or fills it.
fn cached<'a, T>(
    py: Python<'_>,
    cell: &'a PyOnceLock<T>,
    fill: impl FnOnce() -> PyResult<T>,
) -> PyResult<&'a T> {
    // `get_or_init` lets other threads run while the cell is locked. If one of them forks, it stays locked in the child.
    if cell.get(py).is_none() {
        _ = cell.set(py, fill()?);
    }
    Ok(cell.get(py).unwrap_or_else(|| unreachable!("the cell has just been filled")))
}

fn create<'py>(py: Python<'py>, class: &str, fields: impl PyCallArgs<'py>) -> PyResult<Py<PyAny>> {
    static EVENTS: PyOnceLock<Py<PyModule>> = PyOnceLock::new();
    cached(py, &EVENTS, || Ok(py.import("decury.events")?.unbind()))?.call_method1(py, class, fields)
}

pub(crate) fn names<'py>(py: Python<'py>, names: &[UserName]) -> PyResult<Bound<'py, PyTuple>> {
    PyTuple::new(py, names.iter().map(UserName::as_str))
}

/// The classes for messages, and the names of their attributes.
struct MessageClasses {
    draft: Py<PyAny>,
    live: Py<PyAny>,
    history: Py<PyAny>,
    attributes: [Py<PyString>; 6],
}

impl MessageClasses {
    fn import(py: Python<'_>) -> PyResult<MessageClasses> {
        let events = py.import("decury.events")?;
        let attributes = ["sender", "payload", "id", "position", "uniform", "__class__"];
        Ok(MessageClasses {
            draft: events.getattr("_Draft")?.unbind(),
            live: events.getattr("Message")?.unbind(),
            history: events.getattr("History")?.unbind(),
            attributes: attributes.map(|name| PyString::intern(py, name).unbind()),
        })
    }
}

/// Fills a draft, and then gives it its class. The constructor of a frozen dataclass takes longer than a delivery.
fn message(
    py: Python<'_>,
    message: &Message,
    class: fn(&MessageClasses) -> &Py<PyAny>,
) -> PyResult<Py<PyAny>> {
    static CLASSES: PyOnceLock<MessageClasses> = PyOnceLock::new();
    let classes = cached(py, &CLASSES, || MessageClasses::import(py))?;
    let [sender, payload, id, position, uniform, own_class] = &classes.attributes;
    let draft = classes.draft.bind(py).call0()?;
    draft.setattr(sender, message.from.as_str())?;
    draft.setattr(payload, PyBytes::new(py, &message.payload))?;
    draft.setattr(id, message.id.to_string())?;
    draft.setattr(position, message.position)?;
    draft.setattr(uniform, message.uniform)?;
    draft.setattr(own_class, class(classes))?;
    Ok(draft.unbind())
}

/// The part of a `decury.Request` that addresses its answer.
#[pyclass(frozen, module = "decury._native")]
pub(crate) struct Origin(pub(crate) Request);

fn request(py: Python<'_>, request: Request) -> PyResult<Py<PyAny>> {
    let (sender, payload) = (request.from, PyBytes::new(py, &request.payload));
    create(py, "_request", (sender.as_str(), payload, Origin(request)))
}

/// Converts an event, unless the package has no class for it.
pub(crate) fn convert(py: Python<'_>, event: GroupEvent) -> Option<PyResult<Py<PyAny>>> {
    Some(match event {
        GroupEvent::Message(it) => message(py, &it, |classes| &classes.live),
        GroupEvent::History(it) => message(py, &it, |classes| &classes.history),
        GroupEvent::Direct(it) => create(py, "Direct", (it.from.as_str(), PyBytes::new(py, &it.payload))),
        GroupEvent::Request(it) => request(py, it),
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
