"""The events of a group. Later versions may add kinds, so ignore those that you do not know."""

from dataclasses import dataclass, field
from typing import Literal, TypeAlias

Order: TypeAlias = Literal["fifo", "causal", "total", "safe"]


@dataclass(frozen=True, slots=True)
class _Content:
    sender: str
    payload: bytes

    @property
    def text(self) -> str:
        """The payload as UTF-8. Invalid characters become U+FFFD."""
        return self.payload.decode(errors="replace")


@dataclass(frozen=True, slots=True)
class _GroupMessage(_Content):
    id: str
    """The id that `send` has returned to the sender."""
    position: int | None
    """In total and safe order, the message's place in the view's sequence."""
    uniform: bool | None
    """In safe order, whether every member of the view has the message."""


class _Draft(_GroupMessage):
    """The native module fills this, and then changes its class. That is quick, because no code in Python runs."""

    __slots__ = ()
    __init__ = object.__init__
    __setattr__ = object.__setattr__
    __delattr__ = object.__delattr__


@dataclass(frozen=True)
class Message(_GroupMessage):
    """A message to all members, this one's own included."""

    __slots__ = ()


@dataclass(frozen=True)
class History(_GroupMessage):
    """A message from before this node joined, or from another side of a partition. It follows a view."""

    __slots__ = ()


@dataclass(frozen=True, slots=True)
class Direct(_Content):
    """A message to this member alone. It has no place in the group's order."""


@dataclass(frozen=True, slots=True)
class Request(_Content):
    """A message to this member alone, whose sender waits for `answer` or `decline`. That may come later, from any thread or task."""

    _origin: object = field(default=None, repr=False, compare=False, kw_only=True)


def _request(sender: str, payload: bytes, origin: object) -> Request:
    return Request(sender, payload, _origin=origin)


@dataclass(frozen=True, slots=True)
class View:
    """A new list of members. The first one comes when this node has joined."""

    id: str
    members: tuple[str, ...]
    """In the same sequence at each member."""
    joined: tuple[str, ...]
    left: tuple[str, ...]
    """A member that has restarted at once is here and in `joined`."""
    cause: Literal["join", "leave", "suspected", "merge"]
    sides: tuple[tuple[str, ...], ...]
    """The members by the view that they come from. A merge has several sides. New members are in none."""
    is_primary: bool
    """Whether the view has more than half of the voters. A member notices a partition late, so this is no lock."""


@dataclass(frozen=True, slots=True)
class Transitional:
    """The view has lost members. Only these continue together, and get the messages until the next view."""

    members: tuple[str, ...]


@dataclass(frozen=True, slots=True)
class Suspected:
    """A member has been silent for the suspicion time. A view without it usually follows."""

    member: str


@dataclass(frozen=True, slots=True)
class Back:
    """A suspected member responds again."""

    member: str


@dataclass(frozen=True, slots=True)
class WaitingFor:
    """The group has been waiting for half a second for this member to answer, or to read its events."""

    member: str


@dataclass(frozen=True, slots=True)
class Undelivered:
    """The last messages of `send_to` may not have arrived, because their receiver is gone."""

    to: str
    messages: int


@dataclass(frozen=True, slots=True)
class HistoryGap:
    """Some history is missing: it is older than what a new member gets, no longer stored, or out of reach."""


@dataclass(frozen=True, slots=True)
class MergeRefused:
    """Another view of this group is in reach, but is full or has a member with one of this view's names."""


@dataclass(frozen=True, slots=True)
class OrderConflict:
    """A peer is in a group with this name and another order. That is another group, and the two never meet."""

    order: Order


Event: TypeAlias = (
    Message
    | History
    | Direct
    | Request
    | View
    | Transitional
    | Suspected
    | Back
    | WaitingFor
    | Undelivered
    | HistoryGap
    | MergeRefused
    | OrderConflict
)


@dataclass(frozen=True, slots=True)
class GivenUp:
    """Messages that a node has accepted, and that may not have reached their group. It is false if there are none."""

    group: str
    unsent: tuple[bytes, ...]
    """The last messages, which no member has."""
    unconfirmed: int
    """The number of messages before these that some members may lack."""

    def __bool__(self) -> bool:
        return bool(self.unsent or self.unconfirmed)
