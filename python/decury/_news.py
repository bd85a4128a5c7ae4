"""The thread that passes on news from the library's threads: wake-ups of tasks, and lines of the log."""

import contextlib
import logging
import os
import threading
from collections.abc import Callable

from . import _native

listeners: dict[int, Callable[[], object]] = {}
"""The functions to call for the wakers with these numbers."""

_lock = threading.Lock()
_running_in: int | None = None


def start() -> None:
    """Starts the thread, once in each process."""
    global _running_in
    with _lock:
        if _running_in != os.getpid():
            threading.Thread(target=_pass_on, name="decury news", daemon=True).start()
            _running_in = os.getpid()


def _pass_on() -> None:
    while True:
        for number, line in _native.next_news():
            if line is not None:
                logging.getLogger("decury").log(number, "%s", line)
            elif listener := listeners.get(number):
                # The listener's event loop may be closed.
                with contextlib.suppress(RuntimeError):
                    listener()
