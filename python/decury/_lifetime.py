"""The end of nodes that a program does not close, and what a fork leaves of them."""

import _socket
import asyncio
import atexit
import collections
import contextlib
import os
import sys
import threading
import weakref
from typing import Generic, TypeVar

from . import _native
from .errors import Error, Timeout
from .events import GivenUp

_N = TypeVar("_N")

HURRIED = 1.0
"""The seconds that a node has to leave its groups after Ctrl-C."""


class Owned(Generic[_N]):
    """A handle of the library, whose threads exist only in the process that has created it."""

    def __init__(self, handle: _N) -> None:
        self._process = os.getpid()
        self._handle = handle

    def get(self) -> _N:
        _native.check_process(self._process)
        return self._handle


# The garbage collector changes these at any time and in any thread, so they have no lock, and each step is atomic.
_open: set[_native.Node] = set()
_closing: "collections.deque[_native.Call[list[GivenUp]]]" = collections.deque()
_descriptors: dict[int, os.stat_result] = {}

in_state: set[int] = set()
"""The library's threads that are in a method of a replica's state."""

_imported_in = os.getpid()
_hooked_in: int | None = None


def watch(owner: object, node: _native.Node) -> None:
    """Closes a node when its owner is gone or the process ends, unless `close` comes first."""
    _forget_closed()
    _open.add(node)
    _note_socket(node.address())
    is_worker = _hook_multiprocessing() or os.getpid() != _imported_in
    weakref.finalize(owner, _abandon, node, is_worker).atexit = False


def close(node: _native.Node) -> "_native.Call[list[GivenUp]]":
    """Starts to close a node. It is up to the caller to wait."""
    _open.discard(node)
    return node.close()


def _abandon(node: _native.Node, waits: bool) -> None:
    if node not in _open:
        return
    if waits and not _is_in_event_loop():
        # A pool kills its workers once their tasks have returned.
        _wait(close(node))
    else:
        _closing.append(close(node))


def _is_in_event_loop() -> bool:
    try:
        asyncio.get_running_loop()
    except RuntimeError:
        return False
    return True


def _wait(call: "_native.Call[list[GivenUp]]") -> None:
    is_interrupted = getattr(sys, "last_type", None) is KeyboardInterrupt
    # The library has logged a failure.
    with contextlib.suppress(Error):
        call.wait(HURRIED if is_interrupted else None)


def _forget_closed() -> None:
    for _ in range(len(_closing)):
        with contextlib.suppress(IndexError, Error):
            call = _closing.popleft()
            if call.poll(None) is None:
                _closing.append(call)


@atexit.register
def _close_all() -> None:
    """Lets the last messages of a program that has not closed its nodes reach their groups."""
    for node in _open.copy():
        _abandon(node, waits=False)
    while _closing:
        _wait(_closing.popleft())
    _release_states()


def _release_states() -> None:
    """Waits for the methods of states that still run, and interrupts those that take long."""
    try:
        _native.release_states().wait(HURRIED)
    except Timeout:
        import ctypes

        for thread in in_state.copy():
            ctypes.pythonapi.PyThreadState_SetAsyncExc(ctypes.c_ulong(thread), ctypes.py_object(SystemExit))
        with contextlib.suppress(Timeout):
            _native.release_states().wait(HURRIED)


def _hook_multiprocessing() -> bool:
    """Returns whether this is a worker of `multiprocessing`. That may end without `atexit`, so it gets another hook."""
    global _hooked_in
    if "multiprocessing" not in sys.modules:
        return False
    import multiprocessing.util

    if multiprocessing.parent_process() is None:
        return False
    if _hooked_in != os.getpid():
        _hooked_in = os.getpid()
        multiprocessing.util.Finalize(None, _end_worker, exitpriority=0)
    return True


def _end_worker() -> None:
    """Closes the nodes after the worker's threads, which may still use them."""

    def close_after_threads() -> None:
        while threads := _other_threads():
            threads[0].join()
        _close_all()

    if _other_threads():
        # Some threads end only when the main one does.
        threading.Thread(target=close_after_threads, name="decury exit", daemon=False).start()
    else:
        _close_all()


def _other_threads() -> list[threading.Thread]:
    own = (threading.main_thread(), threading.current_thread())
    return [thread for thread in threading.enumerate() if thread.is_alive() and not thread.daemon and thread not in own]


def _all_descriptors() -> list[int]:
    return [int(name) for name in os.listdir("/dev/fd")] if os.path.isdir("/dev/fd") else []


def note_files(directory: str | os.PathLike[str]) -> None:
    """Finds the descriptors of the files that a replica has just locked."""
    files = [os.stat(os.path.join(directory, name)) for name in ("replica.lock", "replica.redb")]
    for descriptor in _all_descriptors():
        with contextlib.suppress(OSError):
            if any(os.path.samestat(file, os.fstat(descriptor)) for file in files):
                _descriptors[descriptor] = os.fstat(descriptor)


def _note_socket(address: str) -> None:
    """Finds the descriptor of the UDP socket that a node has just bound."""
    host, _, port = address.rpartition(":")
    names = {(bound, int(port)) for bound in (host.strip("[]").partition("%")[0], "0.0.0.0", "::")}
    for descriptor in _all_descriptors():
        with contextlib.suppress(OSError):
            # Wrapping a blocking socket could change its mode.
            if not os.get_blocking(descriptor) and _udp_name(descriptor) in names:
                _descriptors[descriptor] = os.fstat(descriptor)


def _udp_name(descriptor: int) -> object:
    wrapped = _socket.socket(fileno=descriptor)
    try:
        return wrapped.getsockname()[:2] if wrapped.type == _socket.SOCK_DGRAM else None
    finally:
        wrapped.detach()


def _leave_to_parent() -> None:
    """Closes a child's copies of sockets and files, which would keep ports and locks. Nothing uses them there."""
    for descriptor, noted in _descriptors.items():
        with contextlib.suppress(OSError):
            if os.path.samestat(noted, os.fstat(descriptor)):
                os.close(descriptor)
    _descriptors.clear()
    in_state.clear()
    _open.clear()
    _closing.clear()


if sys.platform != "win32":
    os.register_at_fork(after_in_child=_leave_to_parent)
