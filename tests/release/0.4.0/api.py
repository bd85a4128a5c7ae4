"""A program written against the Python package 0.4.0. It must run and type-check unchanged with every later version.

It names every call, argument and field that 0.4.0 has added. If it fails, change the package, never this file.
"""

import asyncio
import dataclasses
import faulthandler
import gc
import json
import time
from collections.abc import Callable
from typing import TypeVar

import decury
from decury import aio

E = TypeVar("E", bound=Exception)
LOOPBACK = "127.0.0.1:0"
TIMEOUT = 60.0


class Tickets:
    """A state that gives each command its index and time. The arguments of its methods have names of its own."""

    def __init__(self) -> None:
        self.last: tuple[int, float] = (0, 0.0)

    def before_apply(self, place: int, seconds: float) -> None:
        self.last = (place, seconds)

    def apply(self, _command: None) -> tuple[int, float]:
        return self.last

    def save(self) -> bytes:
        return json.dumps(self.last).encode()

    def load(self, encoded: bytes) -> None:
        place, seconds = json.loads(encoded)
        self.last = (place, seconds)


def raised(kind: type[E], call: Callable[[], object]) -> E:
    try:
        call()
    except kind as error:
        return error
    raise AssertionError(f"no {kind.__name__}")


def types() -> None:
    assert "StateComparison" in decury.__all__
    comparison = decury.StateComparison(7, (("ann", "bob"),), ("cid",))
    index: int = comparison.index
    groups: tuple[tuple[str, ...], ...] = comparison.groups
    unanswered: tuple[str, ...] = comparison.unanswered
    assert (index, groups, unanswered) == (7, (("ann", "bob"),), ("cid",))
    assert dataclasses.replace(comparison) == comparison

    info = decury.ReplicaInfo(("ann",), ("ann",), (), "ann", 1, 2, 3, 4)
    oldest_version: int = info.oldest_version
    assert oldest_version == 4


def node(name: str, *peers: str) -> decury.Node:
    return decury.Node(name, bind=LOOPBACK, peers=peers, suspect_after=TIMEOUT)


def replica(at: decury.Node, join_only: bool) -> decury.Replica[Tickets]:
    return decury.Replica(
        at, "tickets", Tickets(), voters=["ann"], give_up_after=TIMEOUT, join_only=join_only, keep_results=True
    )


def blocking() -> None:
    with node("ann") as ann, node("bob", ann.address) as bob:
        # No variable keeps this replica, and it still runs when Bob joins.
        first: tuple[bool, tuple[int, float]] = replica(ann, join_only=False).submit_retrying(
            caller="job", number=1, command=None, timeout=TIMEOUT
        )
        gc.collect()
        is_first, (index, seconds) = first
        assert is_first
        assert abs(seconds - time.time()) < 3_600

        with replica(bob, join_only=True) as entered:
            his: decury.Replica[Tickets] = entered
            # A kept result has been JSON, which has no tuples.
            assert his.submit_retrying("job", 1, None) == (False, [index, seconds])
            assert his.submit_once("job", 1, None) == (False, [index, seconds])
            comparison: decury.StateComparison = his.compare_states(timeout=TIMEOUT)
            assert (comparison.groups, comparison.unanswered) == ((("ann", "bob"),), ())
            assert 0 < index >> 16 < comparison.index
            assert his.info().oldest_version == 0

            his.peek(lambda tickets: tickets.before_apply(0, 0.0))
            assert his.compare_states().groups == (("ann",), ("bob",))
        raised(decury.Stopped, his.status)


def nothing_to_join() -> None:
    with node("ann") as ann:
        hers = decury.Replica(ann, "tickets", Tickets(), voters=["ann"], give_up_after=0.1, join_only=True)
        # Until its search for others has ended, it gives another reason.
        while raised(decury.NoQuorum, lambda: hers.submit(None)).reason != "nothing_to_join":
            pass


async def awaited() -> None:
    async with aio.Node("ann", bind=LOOPBACK) as ann:
        async with aio.Replica(
            ann, "tickets", Tickets(), voters=["ann"], give_up_after=TIMEOUT, join_only=False, keep_results=False
        ) as entered:
            hers: aio.Replica[Tickets] = entered
            first: tuple[bool, tuple[int, float]] = await hers.submit_retrying(caller="job", number=1, command=None)
            assert first == (True, await hers.read(lambda tickets: tickets.last))
            assert await hers.submit_retrying("job", 1, None) == (False, None)
            comparison: decury.StateComparison = await hers.compare_states()
            assert comparison.groups == (("ann",),)
        raised(decury.Stopped, hers.status)


if __name__ == "__main__":
    faulthandler.dump_traceback_later(3 * TIMEOUT, exit=True)
    types()
    blocking()
    nothing_to_join()
    asyncio.run(awaited())
