"""The calls that block their thread. Other threads run meanwhile, and Ctrl-C ends them."""

import contextlib
from collections.abc import Sequence
from typing import TYPE_CHECKING

from ._handles import BaseGroup, BaseNode, Payload, all_to_bytes, to_bytes
from ._lifetime import HURRIED
from .errors import Closed, Timeout
from .events import Event, GivenUp

if TYPE_CHECKING:
    from typing_extensions import Self


class Group(BaseGroup):
    """This node's membership in one group. Iterate over it for its events, until it is shut down.

    Every member must read its events, also one that only sends: the slowest reader sets the group's pace. All threads
    may use it. A call that outlasts its `timeout`, in seconds, raises `Timeout` and has no effect.
    """

    def send(self, message: Payload, timeout: float | None = None) -> str:
        """Sends 1 to 65,536 bytes to all members, this one included. Returns the message's id once it is queued."""
        return self._group.send([to_bytes(message)]).wait(timeout)

    def send_all(self, messages: Sequence[Payload], timeout: float | None = None) -> str:
        """Sends all these messages or none. Returns the id of the last message sent so far."""
        return self._group.send(all_to_bytes(messages)).wait(timeout)

    def send_to(self, member: str, message: Payload, timeout: float | None = None) -> None:
        """Sends a message to one member of the current view, which gets it as `Direct`."""
        self._group.send_to(member, to_bytes(message)).wait(timeout)

    def flush(self, timeout: float | None = None) -> None:
        """Waits until all members that remain hold the messages sent so far."""
        self._group.flush().wait(timeout)

    def next(self, timeout: float | None = None) -> Event:
        """Waits for the next event. After the last one, it raises the reason why there are no more."""
        return self._group.next().wait(timeout)

    def shutdown(self) -> GivenUp:
        """Leaves the group once all members hold this one's messages. Returns those that it had to give up."""
        return self._group.shutdown().wait(None)

    def __iter__(self) -> "Group":
        return self

    def __next__(self) -> Event:
        try:
            return self.next()
        except Closed:
            raise StopIteration from None


class Node(BaseNode[Group]):
    """One name, one UDP socket and one thread, for up to 64 groups. Use it in a `with` statement."""

    _group_class = Group

    def close(self) -> list[GivenUp]:
        """Leaves all groups after the messages sent so far. Returns those that it had to give up."""
        return self._close().wait(None)

    def __enter__(self) -> "Self":
        return self

    def __exit__(self, kind: type[BaseException] | None, *_details: object) -> None:
        with contextlib.suppress(Timeout):
            self._close().wait(HURRIED if kind is KeyboardInterrupt else None)
