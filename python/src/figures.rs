//! Turns a node's figures into the classes of `decury.figures`.

use decury::details::Reached;
use decury::{PeerLink, Stats, Traffic};
use pyo3::call::PyCallArgs;
use pyo3::prelude::*;

fn create<'py>(py: Python<'py>, class: &str, fields: impl PyCallArgs<'py>) -> PyResult<Bound<'py, PyAny>> {
    py.import("decury.figures")?.call_method1(class, fields)
}

pub(crate) fn link(py: Python<'_>, link: PeerLink) -> PyResult<Bound<'_, PyAny>> {
    let (route, via) = match link.route {
        Reached::Me | Reached::Direct => ("direct", None),
        Reached::Via(relay) => ("via", Some(relay.to_string())),
        Reached::Relay => ("tracker", None),
        Reached::No => ("none", None),
    };
    let round_trip = link.round_trip.map(|time| time.as_secs_f64());
    create(py, "PeerLink", (link.name.as_str(), route, via, round_trip, link.loss))
}

pub(crate) fn stats(py: Python<'_>, stats: Stats) -> PyResult<Bound<'_, PyAny>> {
    let fields = (
        stats.datagrams_sent,
        stats.datagrams_received,
        stats.datagrams_refused,
        stats.datagrams_relayed,
        stats.data_sent,
        stats.data_repeated,
    );
    create(py, "Stats", fields)
}

pub(crate) fn traffic(py: Python<'_>, traffic: Traffic) -> PyResult<Bound<'_, PyAny>> {
    create(py, "Traffic", (traffic.bytes_sent, traffic.bytes_received))
}
