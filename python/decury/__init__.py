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
from ._blocking import Group, Node
from .errors import BindError, Closed, Error, Failed, InvalidArgument, NoSuchMember, Refused, Stuck, Timeout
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
    Suspected,
    Transitional,
    Undelivered,
    View,
    WaitingFor,
)

__version__ = _native.VERSION
__all__ = [
    "Back",
    "BindError",
    "Closed",
    "Direct",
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
    "NoSuchMember",
    "Node",
    "Order",
    "OrderConflict",
    "Refused",
    "Stuck",
    "Suspected",
    "Timeout",
    "Transitional",
    "Undelivered",
    "View",
    "WaitingFor",
    "aio",
    "chat",
]
