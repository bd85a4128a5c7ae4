"""The same calls for asyncio. A group's call that is cancelled, as by `asyncio.timeout`, has no effect.

Only a request may have been sent by then.
"""

import asyncio
import contextlib
from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING, Any, TypeVar

from . import _native
from ._handles import BaseGroup, BaseNode, Payload, all_to_bytes, origin_of, to_bytes, to_reason
from ._lifetime import HURRIED
from ._replica import BaseReplica, S, StateComparison, encode, unsigned
from ._tasks import finish, finish_in_batch, try_at_once
from .errors import Closed, InvalidArgument, Stuck, Timeout
from .events import Event, GivenUp, Request

if TYPE_CHECKING:
    from typing_extensions import Self

__all__ = ["Group", "Node", "Replica"]

_T = TypeVar("_T")


class _Turns:
    """Lets sends take effect in the order in which they began, even if some wait for room."""

    def __init__(self) -> None:
        self.calls = 0
        self._lock = asyncio.Lock()
        self._stuck: Stuck | None = None

    async def take(self, call: "_native.Call[_T]") -> _T:
        former = self._stuck
        async with self._lock:
            if self._stuck is not former:
                # All sends that were waiting fail together, instead of each after its own wait.
                raise Stuck(str(self._stuck))
            try:
                return await finish(call)
            except Stuck as error:
                self._stuck = Stuck(str(error))
                raise


class Group(BaseGroup):
    """This node's membership in one group. Use `async for` for its events, until it is shut down.

    Every member must read its events, also one that only sends: the slowest reader sets the group's pace.
    Messages leave in the order in which their calls began, also from several tasks.
    """

    def __init__(self, node: object, group: _native.Group) -> None:
        super().__init__(node, group)
        self._waiting: dict[object, _Turns] = {}

    async def _in_turn(self, call: "_native.Call[_T]") -> _T:
        line = asyncio.get_running_loop()
        turns = self._waiting.get(line) or self._waiting.setdefault(line, _Turns())
        turns.calls += 1
        try:
            return await turns.take(call)
        finally:
            turns.calls -= 1
            if turns.calls == 0:
                del self._waiting[line]

    async def send(self, message: Payload) -> str:
        """Sends 1 to 65,536 bytes to all members, this one included. Returns the message's id once it is queued."""
        payload = message if type(message) is bytes else to_bytes(message)
        # A send that neither waits nor overtakes another one needs no turn.
        if not self._waiting and try_at_once() and (sent := self._try_send(payload)):
            return sent
        return await self.send_all([payload])

    async def send_all(self, messages: Sequence[Payload]) -> str:
        """Sends all these messages or none. Returns the id of the last message sent so far."""
        return await self._in_turn(self._group.send(all_to_bytes(messages)))

    async def send_to(self, member: str, message: Payload) -> None:
        """Sends a message to one member of the current view, which gets it as `Direct`."""
        await finish(self._group.send_to(member, to_bytes(message)))

    async def ask(self, member: str, data: Payload, timeout: float | None = 10) -> bytes:
        """Sends a request to one member of the current view, which gets it as `Request`. Returns its answer.

        It raises `Declined` if the member says no, `NoSuchMember` with the first view without it, and `Timeout` after
        `timeout` seconds. The request is withdrawn then, but the member may have read it. Two members who ask each other
        from their loops over the events read nothing meanwhile, and wait until the timeout. So ask from another task.
        """
        if timeout is not None and not timeout >= 0:
            raise InvalidArgument(f"a time is a number of seconds from 0 on, not {timeout}")
        try:
            return await finish(self._group.ask(member, to_bytes(data)), timeout)
        except asyncio.TimeoutError:
            raise Timeout(f"{member} has not answered within {timeout} s") from None

    async def ask_all(self, data: Payload, timeout: float | None = 10) -> dict[str, bytes | None]:
        """Asks each other member like `ask`, and returns their answers by name.

        It returns when all have answered, declined or gone, or after `timeout` seconds. Members without an answer have
        None. It raises `Timeout` if the group has not been joined by then.
        """
        return await finish(self._group.ask_all(to_bytes(data), timeout))

    async def answer(self, request: Request, data: Payload) -> None:
        """Answers a request with 1 to 65,536 bytes. Another size declines it, and raises. The first answer counts."""
        await finish(self._group.answer(origin_of(request), to_bytes(data)))

    async def decline(self, request: Request, reason: str | Exception) -> None:
        """Says no to a request. Its sender gets `Declined` with this reason."""
        await finish(self._group.decline(origin_of(request), to_reason(reason)))

    async def flush(self) -> None:
        """Waits until all members that remain hold the messages sent so far."""
        await finish(self._group.flush())

    async def next(self) -> Event:
        """Waits for the next event. After the last one, it raises the reason why there are no more."""
        waker = try_at_once()
        return (waker and self._try_next(waker)) or await finish(self._group.next())

    async def shutdown(self) -> GivenUp:
        """Leaves the group once all members hold this one's messages. Returns those that it had to give up."""
        return await finish(self._group.shutdown())

    def __aiter__(self) -> "Group":
        return self

    async def __anext__(self) -> Event:
        try:
            # This is `next`, without the cost of another coroutine.
            waker = try_at_once()
            return (waker and self._try_next(waker)) or await finish(self._group.next())
        except Closed:
            raise StopAsyncIteration from None


class Node(BaseNode[Group]):
    """One name, one UDP socket and one thread, for up to 64 groups. Use it in an `async with` statement."""

    _group_class = Group

    async def close(self) -> list[GivenUp]:
        """Leaves all groups after the messages sent so far. Returns those that it had to give up."""
        return await finish(self._close())

    async def __aenter__(self) -> "Self":
        return self

    async def __aexit__(self, kind: type[BaseException] | None, *_details: object) -> None:
        with contextlib.suppress(asyncio.TimeoutError):
            await asyncio.wait_for(
                self.close(), HURRIED if kind in (asyncio.CancelledError, KeyboardInterrupt) else None
            )


class Replica(BaseReplica[S]):
    """One member's copy of a `StateMachine` that behaves like a single one, through crashes and partitions.

    After `Unknown` or a cancellation, a command may still take effect.
    """

    async def submit(self, command: object) -> Any:
        """Applies a command at all members, and returns its result. It is anything with up to 64,997 bytes of JSON."""
        return await finish_in_batch(self._replica.submit, encode(command))

    async def submit_once(self, caller: str, number: int, command: object) -> tuple[bool, Any]:
        """Submits a command that can be repeated after any error, also at another member. Returns True and its result.

        If this or a higher number of the caller was applied before, it has no effect, and returns False and None.
        With `keep_results`, the caller's last number gets its first result instead of None, after a trip through JSON.
        A caller is remembered for five minutes, and while it is among the latest 65,536.
        """
        return await finish_in_batch(self._replica.submit_once, caller, unsigned("number", number), encode(command))

    async def submit_retrying(self, caller: str, number: int, command: object) -> tuple[bool, Any]:
        """Repeats `submit_once` until it has a result. It raises `Unknown` once a repeat would no longer be safe."""
        return await finish_in_batch(self._replica.submit_retrying, caller, unsigned("number", number), encode(command))

    async def compare_states(self) -> StateComparison:
        """Has each member hash what `save` returns after the same command, and says which of them agree."""
        return await finish(self._replica.compare_states())

    async def read(self, reader: Callable[[S], _T]) -> _T:
        """Calls `reader` with a state that has all acknowledged commands. Returns a copy of its result."""
        return await finish(self._replica.read(self._copying(reader)))

    async def peek(self, reader: Callable[[S], _T]) -> _T:
        """Calls `reader` with this member's state, which may be old. It needs no quorum."""
        return await finish(self._replica.peek(self._copying(reader)))

    async def changed(self, since: int = 0) -> int:
        """Waits for a change of the state or the voters after this index. Returns the index for the next call."""
        return await finish(self._replica.changed(unsigned("since", since)))

    async def leader_changed(self, known: str | None = None) -> str | None:
        """Waits until the leader is another than `known`, and returns it. None means that there is none.

        A leader that is cut off takes itself for the leader for some seconds beside its successor, and for up to a
        minute if it rests. Use the `term` in `info` as a fence, and reset that when terms begin anew, as
        `ReplicaInfo.term` describes.
        """
        return await finish(self._replica.leader_changed(known))

    async def add_voter(self, member: str) -> None:
        """Makes a member a voter, once it holds the state. Start its replica first."""
        await finish(self._replica.add_voter(member))

    async def remove_voter(self, member: str) -> None:
        """Takes a member's vote away, whether it runs or not."""
        await finish(self._replica.remove_voter(member))

    async def recover(self) -> None:
        """Continues with the newest copy in reach after most voters have lost theirs. That may lose commands."""
        await finish(self._replica.recover())

    async def shutdown(self) -> None:
        """Stops this member's replica, and closes its directory. Closing the node does that too."""
        await finish(self._shutdown())

    async def __aenter__(self) -> "Self":
        return self

    async def __aexit__(self, kind: type[BaseException] | None, *_details: object) -> None:
        with contextlib.suppress(asyncio.TimeoutError):
            await asyncio.wait_for(
                self.shutdown(), HURRIED if kind in (asyncio.CancelledError, KeyboardInterrupt) else None
            )
