"""The same calls for asyncio. A call that is cancelled, as by `asyncio.timeout`, has no effect."""

import asyncio
import contextlib
import itertools
import weakref
from collections.abc import Sequence
from typing import TYPE_CHECKING, TypeVar

from . import _native, _news
from ._handles import HURRIED, BaseGroup, BaseNode, Payload, all_to_bytes, to_bytes
from .errors import Closed
from .events import Event, GivenUp

if TYPE_CHECKING:
    from typing_extensions import Self

__all__ = ["Group", "Node"]

_T = TypeVar("_T")

_numbers = itertools.count()
# The library recognises a task by its waker.
_wakers: "weakref.WeakKeyDictionary[asyncio.Task[object], tuple[int, _native.Waker]]" = weakref.WeakKeyDictionary()
# A call that never has to wait would keep other tasks from running.
_calls = itertools.cycle(range(128))


def _waker() -> tuple[int, _native.Waker]:
    task = asyncio.current_task()
    if task is None:
        raise RuntimeError("decury.aio needs a task of asyncio")
    if task not in _wakers:
        number = next(_numbers)
        _wakers[task] = (number, _native.Waker(number))
    return _wakers[task]


async def _finish(call: "_native.Call[_T]") -> _T:
    (number, waker), loop, woken = _waker(), asyncio.get_running_loop(), asyncio.Event()
    _news.listeners[number] = lambda: loop.call_soon_threadsafe(woken.set)
    try:
        if next(_calls) == 0:
            await asyncio.sleep(0)
        while (result := call.poll(waker)) is None:
            await woken.wait()
            woken.clear()
        return result[0]
    finally:
        del _news.listeners[number]
        call.cancel()


class Group(BaseGroup):
    """This node's membership in one group. Use `async for` for its events, until it is shut down.

    Every member must read its events, also one that only sends: the slowest reader sets the group's pace.
    """

    async def send(self, message: Payload) -> str:
        """Sends 1 to 65,536 bytes to all members, this one included. Returns the message's id once it is queued."""
        return await _finish(self._group.send([to_bytes(message)]))

    async def send_all(self, messages: Sequence[Payload]) -> str:
        """Sends all these messages or none. Returns the id of the last message sent so far."""
        return await _finish(self._group.send(all_to_bytes(messages)))

    async def send_to(self, member: str, message: Payload) -> None:
        """Sends a message to one member of the current view, which gets it as `Direct`."""
        await _finish(self._group.send_to(member, to_bytes(message)))

    async def flush(self) -> None:
        """Waits until all members that remain hold the messages sent so far."""
        await _finish(self._group.flush())

    async def next(self) -> Event:
        """Waits for the next event. After the last one, it raises the reason why there are no more."""
        return await _finish(self._group.next())

    async def shutdown(self) -> GivenUp:
        """Leaves the group once all members hold this one's messages. Returns those that it had to give up."""
        return await _finish(self._group.shutdown())

    def __aiter__(self) -> "Group":
        return self

    async def __anext__(self) -> Event:
        try:
            return await self.next()
        except Closed:
            raise StopAsyncIteration from None


class Node(BaseNode[Group]):
    """One name, one UDP socket and one thread, for up to 64 groups. Use it in an `async with` statement."""

    _group_class = Group

    async def close(self) -> list[GivenUp]:
        """Leaves all groups after the messages sent so far. Returns those that it had to give up."""
        return await _finish(self._close())

    async def __aenter__(self) -> "Self":
        return self

    async def __aexit__(self, kind: type[BaseException] | None, *_details: object) -> None:
        with contextlib.suppress(asyncio.TimeoutError):
            await asyncio.wait_for(
                self.close(), HURRIED if kind in (asyncio.CancelledError, KeyboardInterrupt) else None
            )
