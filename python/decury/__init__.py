"""Reliable messages in causal or total order for groups of up to ten members, over UDP and without a server.

    with decury.Node("ann", bind="0.0.0.0:7401", peers=["192.0.2.2:7401"]) as node:
        group = node.open("lobby", order="total")
        group.send(b"hello")
        for event in group:
            if isinstance(event, decury.Message):
                print(event.sender, event.payload)

The module `decury.aio` has the same calls for asyncio. Warnings go to the logger "decury".
"""

from . import _native, aio, chat
from ._blocking import Group, Node, Replica
from ._replica import ReplicaInfo, StateComparison, StateMachine
from .errors import (
    BindError,
    Busy,
    Closed,
    Declined,
    DirectoryError,
    Error,
    Failed,
    InvalidArgument,
    NoQuorum,
    NoSuchMember,
    Refused,
    Stopped,
    Stuck,
    Timeout,
    Unknown,
)
from .events import (
    Back,
    Direct,
    Event,
    GivenUp,
    History,
    HistoryGap,
    MergeRefused,
    Message,
    Order,
    OrderConflict,
    Request,
    Suspected,
    Transitional,
    Undelivered,
    View,
    WaitingFor,
)
from .figures import PeerLink, Stats, Traffic

__version__ = _native.VERSION
__all__ = [
    "Back",
    "BindError",
    "Busy",
    "Closed",
    "Declined",
    "Direct",
    "DirectoryError",
    "Error",
    "Event",
    "Failed",
    "GivenUp",
    "Group",
    "History",
    "HistoryGap",
    "InvalidArgument",
    "MergeRefused",
    "Message",
    "NoQuorum",
    "NoSuchMember",
    "Node",
    "Order",
    "OrderConflict",
    "PeerLink",
    "Refused",
    "Replica",
    "ReplicaInfo",
    "Request",
    "StateComparison",
    "StateMachine",
    "Stats",
    "Stopped",
    "Stuck",
    "Suspected",
    "Timeout",
    "Traffic",
    "Transitional",
    "Undelivered",
    "Unknown",
    "View",
    "WaitingFor",
    "aio",
    "chat",
]
