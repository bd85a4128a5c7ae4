"""A program written against the Python package 0.7.0. It must run and type-check unchanged with every later version.

It names every call, argument and field that 0.7.0 has added. If it fails, change the package, never this file.
"""

import asyncio
import faulthandler

import decury
from decury import aio

LOOPBACK = "127.0.0.1:0"
TIMEOUT = 60.0


class Nothing:
    """A state that never changes."""

    def apply(self, _command: None) -> None:
        pass

    def save(self) -> bytes:
        return b""

    def load(self, _saved: bytes) -> None:
        pass


def types() -> None:
    term: int = decury.ReplicaInfo(("ann",), ("ann",), (), "ann", 1, 2, 3, 4, 5).term
    assert term == 5
    assert decury.ReplicaInfo(("ann",), ("ann",), (), "ann", 1, 2, 3, term=6).term == 6
    assert decury.ReplicaInfo(("ann",), ("ann",), (), "ann", 1, 2, 3).term == 0


def blocking() -> None:
    with (
        decury.Node("ann", bind=LOOPBACK, advertise=["localhost:7401"]) as ann,
        decury.Replica(ann, "nothing", Nothing(), voters=["ann"], give_up_after=TIMEOUT) as hers,
    ):
        assert "127.0.0.1:7401" in ann.addresses
        hers.submit(None)
        assert hers.info().term > 0


async def awaited() -> None:
    async with (
        aio.Node("ann", bind=LOOPBACK, advertise=["localhost"]) as ann,
        aio.Replica(ann, "nothing", Nothing(), voters=["ann"], give_up_after=TIMEOUT) as hers,
    ):
        assert ann.address in ann.addresses
        await hers.submit(None)
        assert hers.info().term > 0


if __name__ == "__main__":
    faulthandler.dump_traceback_later(3 * TIMEOUT, exit=True)
    types()
    blocking()
    asyncio.run(awaited())
