"""Drives a `node` in JSON mode, for the benchmarks."""

import contextlib
import json
import queue
import subprocess
import threading
from collections.abc import Callable, Iterator
from typing import IO, Any

PATIENCE = 120

Event = dict[str, Any]


class Node:
    """A running `node`."""

    def __init__(self, process: "subprocess.Popen[str]") -> None:
        self.process = process
        self.events: queue.Queue[Event] = queue.Queue()
        threading.Thread(target=self.listen, daemon=True).start()

    def listen(self) -> None:
        for line in self.process.stdout or []:
            # A node that is killed may leave half a line.
            if line.endswith("\n"):
                self.events.put(json.loads(line))

    def type(self, line: str) -> None:
        print(line, file=self.process.stdin, flush=True)

    def wait(self, is_it: Callable[[Event], bool]) -> Event:
        """Returns the next such event. Raises `queue.Empty` if the node stays silent."""
        while not is_it(event := self.events.get(timeout=PATIENCE)):
            pass
        return event

    def sees(self, members: int) -> None:
        self.wait(lambda event: event["event"] in ("joined", "view") and len(event["members"]) == members)

    def quit(self) -> None:
        self.type("!q")
        self.process.wait(PATIENCE)


@contextlib.contextmanager
def running(command: list[str], stderr: int | IO[str] = subprocess.DEVNULL) -> Iterator[Node]:
    """Starts a node, and kills it at the end."""
    pipe = subprocess.PIPE
    with subprocess.Popen([*command, "--ui", "json"], stdin=pipe, stdout=pipe, stderr=stderr, text=True) as process:
        try:
            yield Node(process)
        finally:
            process.kill()
            process.wait()
