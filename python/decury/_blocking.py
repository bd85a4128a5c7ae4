"""The calls that block their thread. Other threads run meanwhile, and Ctrl-C ends them."""

import contextlib
from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING, Any, TypeVar

from ._handles import BaseGroup, BaseNode, Payload, all_to_bytes, origin_of, to_bytes, to_reason
from ._lifetime import HURRIED
from ._replica import BaseReplica, S, StateComparison, encode, unsigned
from .errors import Closed, Timeout
from .events import Event, GivenUp, Request

if TYPE_CHECKING:
    from typing_extensions import Self

_T = TypeVar("_T")


class Group(BaseGroup):
    """This node's membership in one group. Iterate over it for its events, until it is shut down.

    Every member must read its events, also one that only sends: the slowest reader sets the group's pace. All threads
    may use it. A call that outlasts its `timeout`, in seconds, raises `Timeout`. Except for `ask`, it has no effect.
    """

    def send(self, message: Payload, timeout: float | None = None) -> str:
        """Sends 1 to 65,536 bytes to all members, this one included. Returns the message's id once it is queued."""
        payload = message if type(message) is bytes else to_bytes(message)
        # Most calls need no wait. One with an invalid timeout must still get its error.
        if (timeout is None or timeout >= 0) and (sent := self._try_send(payload)):
            return sent
        return self._group.send([payload]).wait(timeout)

    def send_all(self, messages: Sequence[Payload], timeout: float | None = None) -> str:
        """Sends all these messages or none. Returns the id of the last message sent so far."""
        return self._group.send(all_to_bytes(messages)).wait(timeout)

    def send_to(self, member: str, message: Payload, timeout: float | None = None) -> None:
        """Sends a message to one member of the current view, which gets it as `Direct`."""
        self._group.send_to(member, to_bytes(message)).wait(timeout)

    def ask(self, member: str, data: Payload, timeout: float | None = 10) -> bytes:
        """Sends a request to one member of the current view, which gets it as `Request`. Returns its answer.

        It raises `Declined` if the member says no, `NoSuchMember` with the first view without it, and `Timeout` after
        `timeout` seconds. The request is withdrawn then, but the member may have read it. Two members who ask each other
        from their loops over the events read nothing meanwhile, and wait until the timeout. So ask from another thread.
        """
        try:
            return self._group.ask(member, to_bytes(data)).wait(timeout)
        except Timeout:
            raise Timeout(f"{member} has not answered within {timeout} s") from None

    def ask_all(self, data: Payload, timeout: float | None = 10) -> dict[str, bytes | None]:
        """Asks each other member like `ask`, and returns their answers by name.

        It returns when all have answered, declined or gone, or after `timeout` seconds. Members without an answer have
        None. It raises `Timeout` if the group has not been joined by then.
        """
        return self._group.ask_all(to_bytes(data), timeout).wait(None)

    def answer(self, request: Request, data: Payload, timeout: float | None = None) -> None:
        """Answers a request with 1 to 65,536 bytes. Another size declines it, and raises. The first answer counts."""
        self._group.answer(origin_of(request), to_bytes(data)).wait(timeout)

    def decline(self, request: Request, reason: str | Exception, timeout: float | None = None) -> None:
        """Says no to a request. Its sender gets `Declined` with this reason."""
        self._group.decline(origin_of(request), to_reason(reason)).wait(timeout)

    def flush(self, timeout: float | None = None) -> None:
        """Waits until all members that remain hold the messages sent so far."""
        self._group.flush().wait(timeout)

    def next(self, timeout: float | None = None) -> Event:
        """Waits for the next event. After the last one, it raises the reason why there are no more."""
        if (timeout is None or timeout >= 0) and (event := self._try_next(None)):
            return event
        return self._group.next().wait(timeout)

    def shutdown(self) -> GivenUp:
        """Leaves the group once all members hold this one's messages. Returns those that it had to give up."""
        return self._group.shutdown().wait(None)

    def __iter__(self) -> "Group":
        return self

    def __next__(self) -> Event:
        try:
            return self._try_next(None) or self.next()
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


class Replica(BaseReplica[S]):
    """One member's copy of a `StateMachine` that behaves like a single one, through crashes and partitions.

    All threads may use it. After `Unknown`, `Timeout` or Ctrl-C, a command may still take effect.
    """

    def submit(self, command: object, timeout: float | None = None) -> Any:
        """Applies a command at all members, and returns its result. It is anything with up to 64,997 bytes of JSON."""
        return self._replica.submit(encode(command)).wait(timeout)

    def submit_once(self, caller: str, number: int, command: object, timeout: float | None = None) -> tuple[bool, Any]:
        """Submits a command that can be repeated after any error, also at another member. Returns True and its result.

        If this or a higher number of the caller was applied before, it has no effect, and returns False and None.
        With `keep_results`, the caller's last number gets its first result instead of None, after a trip through JSON.
        A caller is remembered for five minutes, and while it is among the latest 65,536.
        """
        return self._replica.submit_once(caller, unsigned("number", number), encode(command)).wait(timeout)

    def submit_retrying(
        self, caller: str, number: int, command: object, timeout: float | None = None
    ) -> tuple[bool, Any]:
        """Repeats `submit_once` until it has a result. It raises `Unknown` once a repeat would no longer be safe."""
        return self._replica.submit_retrying(caller, unsigned("number", number), encode(command)).wait(timeout)

    def compare_states(self, timeout: float | None = None) -> StateComparison:
        """Has each member hash what `save` returns after the same command, and says which of them agree."""
        return self._replica.compare_states().wait(timeout)

    def read(self, reader: Callable[[S], _T], timeout: float | None = None) -> _T:
        """Calls `reader` with a state that has all acknowledged commands. Returns a copy of its result."""
        return self._replica.read(self._copying(reader)).wait(timeout)

    def peek(self, reader: Callable[[S], _T], timeout: float | None = None) -> _T:
        """Calls `reader` with this member's state, which may be old. It needs no quorum."""
        return self._replica.peek(self._copying(reader)).wait(timeout)

    def changed(self, since: int = 0, timeout: float | None = None) -> int:
        """Waits for a change of the state or the voters after this index. Returns the index for the next call."""
        return self._replica.changed(unsigned("since", since)).wait(timeout)

    def leader_changed(self, known: str | None = None, timeout: float | None = None) -> str | None:
        """Waits until the leader is another than `known`, and returns it. None means that there is none.

        A leader that is cut off takes itself for the leader for some seconds beside its successor, and for up to a
        minute if it rests. Use the `term` in `info` as a fence, and reset that when terms begin anew, as
        `ReplicaInfo.term` describes.
        """
        return self._replica.leader_changed(known).wait(timeout)

    def add_voter(self, member: str, timeout: float | None = None) -> None:
        """Makes a member a voter, once it holds the state. Start its replica first."""
        self._replica.add_voter(member).wait(timeout)

    def remove_voter(self, member: str, timeout: float | None = None) -> None:
        """Takes a member's vote away, whether it runs or not."""
        self._replica.remove_voter(member).wait(timeout)

    def recover(self, timeout: float | None = None) -> None:
        """Continues with the newest copy in reach after most voters have lost theirs. That may lose commands."""
        self._replica.recover().wait(timeout)

    def shutdown(self, timeout: float | None = None) -> None:
        """Stops this member's replica, and closes its directory. Closing the node does that too."""
        self._shutdown().wait(timeout)

    def __enter__(self) -> "Self":
        return self

    def __exit__(self, kind: type[BaseException] | None, *_details: object) -> None:
        with contextlib.suppress(Timeout):
            self.shutdown(HURRIED if kind is KeyboardInterrupt else None)
