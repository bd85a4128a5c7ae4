"""A program written against the Python package 0.3.0. It must run and type-check unchanged with every later version.

It names every call, argument, field and exception that 0.3.0 has added. If it fails, change the package, never this file.
"""

import asyncio
import dataclasses
import faulthandler
import json
import tempfile
from collections.abc import Callable
from pathlib import Path
from typing import TypeVar

import decury
import decury.errors
from decury import aio

E = TypeVar("E", bound=Exception)
LOOPBACK = "127.0.0.1:0"
KEY = bytes(range(32))
TIMEOUT = 60.0


class Lines:
    """A state with only the required methods, whose arguments have names of its own."""

    def __init__(self) -> None:
        self.lines: list[str] = []

    def apply(self, line: str) -> int:
        self.lines.append(line)
        return len(self.lines)

    def save(self) -> bytes:
        return json.dumps(self.lines).encode()

    def load(self, encoded: bytes) -> None:
        self.lines = json.loads(encoded)


def lines(state: Lines) -> list[str]:
    return list(state.lines)


def raised(kind: type[E], call: Callable[[], object]) -> E:
    try:
        call()
    except kind as error:
        return error
    raise AssertionError(f"no {kind.__name__}")


def exceptions() -> None:
    bases: dict[type[decury.Error], tuple[type[Exception], ...]] = {
        decury.Busy: (),
        decury.DirectoryError: (decury.Stopped, OSError),
        decury.NoQuorum: (),
        decury.Stopped: (),
        decury.Unknown: (),
    }
    for kind, further in bases.items():
        assert issubclass(kind, decury.Error) and all(issubclass(kind, base) for base in further)
        assert getattr(decury.errors, kind.__name__) is kind and kind.__name__ in decury.__all__


def types() -> None:
    assert {"Replica", "ReplicaInfo", "StateMachine"} <= set(decury.__all__) and "Replica" in aio.__all__
    state: decury.StateMachine = Lines()
    state.load(b'["a"]')
    assert state.apply("b") == 2 and state.save() == b'["a", "b"]'

    info = decury.ReplicaInfo(("ann", "bob"), ("ann",), ("bob",), None, 1, 2, 3)
    members: list[tuple[str, ...]] = [info.voters, info.holders, info.lagging]
    leader: str | None = info.leader
    numbers: list[int] = [info.applied, info.committed, info.version]
    assert (members, leader, numbers) == ([("ann", "bob"), ("ann",), ("bob",)], None, [1, 2, 3])
    assert dataclasses.replace(info) == info


def node(name: str, *peers: str) -> decury.Node:
    return decury.Node(
        name,
        bind=LOOPBACK,
        peers=peers,
        suspect_after=TIMEOUT,
        rest_when_idle=True,
        multicast=False,
        tracker_token=None,
    )


def replica(at: decury.Node, directory: Path | str | None) -> decury.Replica[Lines]:
    return decury.Replica(
        node=at,
        group="lines",
        state=Lines(),
        voters=["ann"],
        directory=directory,
        version=3,
        key=KEY,
        give_up_after=TIMEOUT,
    )


def blocking(directory: Path) -> None:
    with node("ann") as ann, node("bob", ann.address) as bob:
        hers = replica(ann, None)
        assert hers.submit(command="a", timeout=TIMEOUT) == 1
        once: tuple[bool, int] = hers.submit_once(caller="job", number=1, command="b", timeout=TIMEOUT)
        assert once == (True, 2)
        index: int = hers.changed(since=0, timeout=TIMEOUT)
        assert 0 < index <= hers.changed()
        raised(decury.Timeout, lambda: hers.changed(hers.info().applied, 0.01))
        raised(decury.Refused, lambda: hers.remove_voter("ann"))
        hers.recover(timeout=TIMEOUT)

        his = replica(bob, directory)
        his.add_voter(member="bob", timeout=TIMEOUT)
        his.remove_voter(member="ann", timeout=TIMEOUT)
        hers.shutdown(timeout=TIMEOUT)
        raised(decury.Stopped, hers.status)

    with node("bob") as bob, node("bob") as twin:
        his = replica(bob, str(directory))
        assert his.submit_once("job", 1, "b") == (False, None)
        read: list[str] = his.read(reader=lines, timeout=TIMEOUT)
        peeked: list[str] = his.peek(reader=lines, timeout=TIMEOUT)
        assert read == peeked == ["a", "b"]
        his.status()
        info: decury.ReplicaInfo = his.info()
        assert (info.voters, info.holders, info.leader, info.version) == (("bob",), ("bob",), "bob", 3)
        problem: str = raised(decury.DirectoryError, lambda: replica(twin, directory)).reason
        assert problem == "locked"

        alone = decury.Replica(twin, "alone", Lines(), voters=["ann", "bob", "cid"], give_up_after=0.1)
        reason: str = raised(decury.NoQuorum, lambda: alone.submit("a")).reason
        assert reason in ("forming", "minority", "first_start", "slow")


async def awaited(directory: Path) -> None:
    async with aio.Node("ann", bind=LOOPBACK, rest_when_idle=False, multicast=False, tracker_token=None) as ann:
        hers: aio.Replica[Lines] = aio.Replica(
            node=ann,
            group="lines",
            state=Lines(),
            voters=("ann",),
            directory=directory,
            version=0,
            key=None,
            give_up_after=TIMEOUT,
        )
        assert await hers.submit(command="a") == 1
        once: tuple[bool, int] = await hers.submit_once(caller="job", number=1, command="b")
        assert once == (True, 2)
        read: list[str] = await hers.read(reader=lines)
        peeked: list[str] = await hers.peek(reader=lines)
        assert read == peeked == ["a", "b"]
        index: int = await hers.changed(since=0)
        assert 0 < index <= await hers.changed()
        await hers.add_voter(member="ann")
        try:
            await hers.remove_voter(member="ann")
        except decury.Refused:
            pass
        else:
            raise AssertionError("the last voter was removed")
        await hers.recover()
        hers.status()
        assert hers.info().voters == ("ann",)
        await hers.shutdown()
        raised(decury.Stopped, hers.info)


if __name__ == "__main__":
    faulthandler.dump_traceback_later(3 * TIMEOUT, exit=True)
    exceptions()
    types()
    with tempfile.TemporaryDirectory() as scratch:
        blocking(Path(scratch, "blocking"))
        asyncio.run(awaited(Path(scratch, "awaited")))
