"""The thread that passes on news from the library's threads: lines of the log, and rings for some event loops."""

import contextlib
import logging
import os
import sys
import threading
import traceback
from collections.abc import Callable

from . import _native
from .errors import Failed

listeners: dict[int, Callable[[], object]] = {}
"""The functions to call for the bells with these numbers."""

_lock = threading.Lock()
_is_running = False


def start() -> None:
    """Starts the thread, once in each process."""
    global _is_running
    # A green thread that waits in the library would stop all others.
    patcher = threading.get_ident.__module__.partition(".")[0]
    if patcher in ("gevent", "eventlet"):
        raise Failed(f"{patcher} has replaced Python's threads, which a node needs; run it in an unpatched process")
    with _lock:
        if not _is_running:
            threading.Thread(target=_pass_on, name="decury news", daemon=True).start()
            _is_running = True


def _pass_on() -> None:
    while True:
        for number, line in _native.next_news():
            try:
                _deliver(number, line)
            except BaseException:  # noqa: BLE001
                # Filters and handlers are the program's code. All tasks depend on this thread, even without a stderr.
                with contextlib.suppress(Exception):
                    traceback.print_exc()


def _deliver(number: int, line: str | None) -> None:
    if line is not None:
        logging.getLogger("decury").log(number, "%s", line)
    elif listener := listeners.get(number):
        # The listener's event loop may be closed.
        with contextlib.suppress(RuntimeError):
            listener()


def _forget_thread() -> None:
    global _is_running, _lock
    _is_running = False
    _lock = threading.Lock()


if sys.platform != "win32":
    os.register_at_fork(after_in_child=_forget_thread)
