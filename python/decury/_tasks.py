"""Lets the tasks of asyncio wait for the library's calls."""

import asyncio
import itertools
import os
import sys
import threading
import weakref
from collections.abc import Callable
from typing import TypeVar

from . import _native, _news

_T = TypeVar("_T")

_YIELD_EVERY = 128
"""A task whose calls never have to wait would keep the others from running."""

_numbers = itertools.count()


class _Bell:
    """Wakes the waiting tasks of one event loop. It refers to the loop only through them."""

    def __init__(self, loop: asyncio.AbstractEventLoop) -> None:
        self.waiting: dict[int, asyncio.Future[None]] = {}
        self.batch: list[Callable[[], None]] = []
        """Each of these begins a call of `finish_in_batch`."""
        try:
            self.native = _native.Bell(None)
            loop.add_reader(self.native.fileno(), self._wake)
        except (NotImplementedError, OSError):
            # Windows' loop watches no sockets, and a process may have run out of them.
            number, weak_loop = next(_numbers), weakref.ref(loop)
            self.native = _native.Bell(number)
            _news.listeners[number] = lambda: (alive := weak_loop()) and alive.call_soon_threadsafe(self._wake)
            weakref.finalize(loop, _news.listeners.pop, number).atexit = False

    def begin_batch(self) -> None:
        batch, self.batch = self.batch, []
        for begin in batch:
            begin()

    def _wake(self) -> None:
        for number in self.native.take():
            woken = self.waiting.get(number)
            if woken is not None and not woken.done():
                woken.set_result(None)


class _Caller:
    """A task, which the library recognises by its waker."""

    __slots__ = ("bell", "calls", "number", "task", "waker")

    def __init__(self, task: "asyncio.Task[object]") -> None:
        loop = task.get_loop()
        self.task = weakref.ref(task)
        self.bell = _bells.get(loop) or _bells.setdefault(loop, _Bell(loop))
        self.number = next(_numbers)
        self.waker = self.bell.native.waker(self.number)
        self.calls = 0


class _Thread(threading.local):
    caller: _Caller | None = None
    """The task that has called last."""


_bells: "weakref.WeakKeyDictionary[asyncio.AbstractEventLoop, _Bell]" = weakref.WeakKeyDictionary()
_callers: "weakref.WeakKeyDictionary[asyncio.Task[object], _Caller]" = weakref.WeakKeyDictionary()
_thread = _Thread()


def _caller(loop: asyncio.AbstractEventLoop) -> _Caller:
    task = asyncio.current_task(loop)
    if task is None:
        raise RuntimeError("decury.aio needs a task of asyncio")
    return _callers.get(task) or _callers.setdefault(task, _Caller(task))


def try_at_once() -> _native.Waker | None:
    """Returns the task's waker for a call that needs no wait, or None if the task must go through `finish`."""
    caller = _thread.caller
    # Before Python 3.12, asking for the running loop is a system call.
    if caller is None or (task := caller.task()) is None or asyncio.current_task(task.get_loop()) is not task:
        caller = _thread.caller = _caller(asyncio.get_running_loop())
    if caller.calls >= _YIELD_EVERY:
        return None
    caller.calls += 1
    return caller.waker


def _expire(woken: "asyncio.Future[None]") -> None:
    if not woken.done():
        woken.set_exception(asyncio.TimeoutError())


async def finish(call: "_native.Call[_T]", timeout: float | None = None) -> _T:
    """Returns the call's result. If the task is cancelled or the seconds have passed first, the call is cancelled."""
    try:
        loop = asyncio.get_running_loop()
        caller = _caller(loop)
        deadline = None if timeout is None else loop.time() + timeout
        # A read must not overtake the commands of other tasks.
        if caller.bell.batch:
            caller.bell.begin_batch()
        if caller.calls >= _YIELD_EVERY:
            await asyncio.sleep(0)
            caller.calls = 0
        caller.calls += 1
        while (result := call.poll(caller.waker)) is None:
            woken = caller.bell.waiting[caller.number] = loop.create_future()
            timer = None if deadline is None else loop.call_at(deadline, _expire, woken)
            try:
                await woken
            finally:
                del caller.bell.waiting[caller.number]
                if timer:
                    timer.cancel()
            caller.calls = 0
    except BaseException:
        call.cancel()
        raise
    return result[0]


async def finish_in_batch(create: "Callable[..., _native.Call[_T]]", *arguments: object) -> _T:
    """Like `finish`, but creates the call in the loop's next turn, together with those of the other tasks.

    Commands that trickle in wake the node one by one, and become many small entries, each of which syncs the disks.
    """
    loop = asyncio.get_running_loop()
    caller, woken = _caller(loop), loop.create_future()
    call, result = None, None

    def begin() -> None:
        nonlocal call, result
        if woken.cancelled():
            return
        try:
            call = create(*arguments)
            result = call.poll(caller.waker)
        except Exception as error:  # noqa: BLE001
            woken.set_exception(error)
            return
        if result:
            woken.set_result(None)
        else:
            caller.bell.waiting[caller.number] = woken

    if not caller.bell.batch:
        loop.call_soon(caller.bell.begin_batch)
    caller.bell.batch.append(begin)
    try:
        await woken
    finally:
        caller.bell.waiting.pop(caller.number, None)
    assert call is not None
    result = result or call.poll(caller.waker)
    # The task may have been woken for an earlier call.
    return result[0] if result else await finish(call)


if sys.platform != "win32":
    # The parent would take the rings that are meant for the child.
    os.register_at_fork(after_in_child=_bells.clear)
