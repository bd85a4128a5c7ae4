"""A lock with leases and fencing tokens: one member works at a time, and another takes over if it falls silent.

Run `python lock.py ann 127.0.0.1:7401 127.0.0.1:7402 127.0.0.1:7403`, and for bob and cid with their own address first.
On a network address, give the replica a `key`.

No lock can stop a holder that was paused from waking up and doing one more step. So each holder gets a larger token,
and passes it with every write. The resource refuses a token that is smaller than one it has seen.
"""

import json
import sys
import time
from typing import Any

import decury

LEASE = 3.0
"""A holder that has not renewed the lock for so many seconds loses it."""
STEP = 0.25


class Lock:
    def __init__(self) -> None:
        self.token, self.expires_at = 0, 0.0

    def before_apply(self, index: int, now: float) -> None:
        # `apply` must not read a clock, but all members get the same index and time.
        self.index, self.now = index, now

    def apply(self, token: int | None) -> int | None:
        """Renews the lock with a token, or takes it without one. Returns the token if the sender holds it."""
        if token is None and self.expires_at <= self.now:
            self.token = self.index
        elif token != self.token:
            return None
        self.expires_at = self.now + LEASE
        return self.token

    def save(self) -> bytes:
        return json.dumps([self.token, self.expires_at]).encode()

    def load(self, saved: bytes) -> None:
        self.token, self.expires_at = json.loads(saved)


def hold(lock: "decury.Replica[Lock]", token: int | None) -> Any:
    try:
        return lock.submit(token, timeout=LEASE)
    except (decury.NoQuorum, decury.Unknown, decury.Timeout):
        # Without an answer, this member must assume that it lacks the lock. If it has it, the lease runs out.
        return None


name, bind, *peers = sys.argv[1:]
with decury.Node(name, bind=bind, peers=peers) as node:
    # Tokens must never go back, so the lock lives in a directory.
    lock = decury.Replica(node, "lock", Lock(), voters=["ann", "bob", "cid"], directory=f"lock-{name}")
    token = None
    while True:
        token = hold(lock, token)
        if token is not None:
            print(f"{name} works with token {token}", flush=True)
        time.sleep(STEP)
