"""What a node measures and counts. Later versions may add fields."""

from dataclasses import dataclass
from typing import Literal


@dataclass(frozen=True, slots=True)
class PeerLink:
    """The connection to one peer, as this node measures it."""

    name: str
    route: Literal["direct", "via", "tracker", "none"]
    """A peer that answers too late for the suspicion time has "none"."""
    via: str | None
    """The member who relays, if the route is "via"."""
    round_trip: float | None
    """The smoothed round trip on that route, in seconds. It is unknown at first, and for a silent peer."""
    loss: float | None
    """The share of the last 64 heartbeats that the direct link has lost in its worse direction, from 0 to 1."""


@dataclass(frozen=True, slots=True)
class Stats:
    """A node's counters since its start."""

    datagrams_sent: int
    datagrams_received: int
    datagrams_refused: int
    """Those that did not decode, or were not for this node."""
    datagrams_relayed: int
    """Those passed on for other nodes. They count as received and sent as well."""
    data_sent: int
    """Fragments of messages that were sent for the first time, counted once for each peer."""
    data_repeated: int


@dataclass(frozen=True, slots=True)
class Traffic:
    """The bytes of a node's datagrams since its start, without the headers of UDP and IP."""

    bytes_sent: int
    bytes_received: int
