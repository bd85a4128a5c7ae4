"""A queue of jobs with leases: each job is finished once, and another worker takes it over if the first falls silent.

Run `python work_queue.py ann 127.0.0.1:7401 127.0.0.1:7402 127.0.0.1:7403`, and for bob and cid with their own address
first. Each line that you type is a job. On a network address, give the replica a `key`.

A job may be begun twice, since its first worker may only have been paused. So each lease has a larger fencing token,
and only the latest one can finish the job. Pass it with every write, so that the resource can refuse a smaller one.
"""

import contextlib
import json
import sys
import threading
import time
import uuid
from typing import Any

import decury

LEASE = 3.0
"""A worker that has not renewed its lease for so many seconds loses its job."""
STEP = 0.25
STEPS_OF_A_JOB = 8
NO_ANSWER = (decury.NoQuorum, decury.Unknown, decury.Timeout)


class Queue:
    def __init__(self) -> None:
        self.jobs: list[dict[str, Any]] = []

    def before_apply(self, index: int, now: float) -> None:
        # `apply` must not read a clock, but all members get the same index and time.
        self.index, self.now = index, now

    def apply(self, command: list[Any]) -> dict[str, Any] | None:
        """Returns the job that the command has changed, if any."""
        job: dict[str, Any] | None = None
        match command:
            case ["add", text]:
                job = {"text": text, "token": None, "expires_at": 0}
                self.jobs.append(job)
            case ["take"]:
                if job := next((it for it in self.jobs if it["expires_at"] <= self.now), None):
                    job.update(token=self.index, expires_at=self.now + LEASE)
            case ["renew", token]:
                if job := self.leased(token):
                    job.update(expires_at=self.now + LEASE)
            case ["finish", token]:
                if job := self.leased(token):
                    self.jobs.remove(job)
        return job

    def leased(self, token: int) -> dict[str, Any] | None:
        return next((job for job in self.jobs if job["token"] == token), None)

    def save(self) -> bytes:
        return json.dumps(self.jobs).encode()

    def load(self, saved: bytes) -> None:
        self.jobs = json.loads(saved)


def add_jobs(queue: "decury.Replica[Queue]") -> None:
    # With a caller and a number, a command whose answer is lost can be repeated without adding its job twice.
    caller = str(uuid.uuid4())
    for number, line in enumerate(sys.stdin, 1):
        try:
            queue.submit_retrying(caller, number, ["add", line.strip()])
        except NO_ANSWER as error:
            print(f"{line.strip()} may not be in the queue: {error}", file=sys.stderr)


def work(queue: "decury.Replica[Queue]") -> None:
    job = queue.submit(["take"], timeout=LEASE)
    if job is None:
        return
    print(f"{name} begins {job['text']} with token {job['token']}", flush=True)
    for _ in range(STEPS_OF_A_JOB):
        time.sleep(STEP)
        if not queue.submit(["renew", job["token"]], timeout=LEASE):
            return
    if queue.submit(["finish", job["token"]], timeout=LEASE):
        print(f"{name} has finished {job['text']}", flush=True)


name, bind, *peers = sys.argv[1:]
with decury.Node(name, bind=bind, peers=peers) as node:
    # Tokens must never go back, so the queue lives in a directory.
    queue = decury.Replica(node, "queue", Queue(), voters=["ann", "bob", "cid"], directory=f"queue-{name}")
    threading.Thread(target=add_jobs, args=[queue], daemon=True).start()
    while True:
        # Without an answer, this worker must assume that it has lost its job. If it has it, the lease runs out.
        with contextlib.suppress(*NO_ANSWER):
            work(queue)
        time.sleep(STEP)
