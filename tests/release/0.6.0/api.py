"""A program written against the Python package 0.6.0. It must run and type-check unchanged with every later version.

It names every call, argument and field that 0.6.0 has added. If it fails, change the package, never this file.
"""

import asyncio
import dataclasses
import faulthandler
from typing import Literal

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
    assert {"PeerLink", "Stats", "Traffic"} <= set(decury.__all__)
    link = decury.PeerLink("bob", "via", "cid", 0.25, 0.5)
    name: str = link.name
    route: Literal["direct", "via", "tracker", "none"] = link.route
    via: str | None = link.via
    round_trip: float | None = link.round_trip
    loss: float | None = link.loss
    assert (name, route, via, round_trip, loss) == ("bob", "via", "cid", 0.25, 0.5)
    assert dataclasses.replace(link) == link

    stats = decury.Stats(1, 2, 3, 4, 5, 6)
    datagrams: list[int] = [stats.datagrams_sent, stats.datagrams_received, stats.datagrams_refused]
    others: list[int] = [stats.datagrams_relayed, stats.data_sent, stats.data_repeated]
    assert datagrams + others == [1, 2, 3, 4, 5, 6]

    traffic = decury.Traffic(1, 2)
    counts: list[int] = [traffic.bytes_sent, traffic.bytes_received]
    assert counts == [1, 2]

    assert decury.ReplicaInfo(("ann",), ("ann",), (), "ann", 1, 2, 3, 4).oldest_version == 4


def blocking() -> None:
    with (
        decury.Node("ann", bind=LOOPBACK, suspect_after=TIMEOUT) as ann,
        decury.Node("bob", bind=LOOPBACK, peers=[ann.address], suspect_after=TIMEOUT) as bob,
        decury.Replica(ann, "nothing", Nothing(), voters=["ann", "bob"], give_up_after=TIMEOUT) as hers,
        decury.Replica(bob, "nothing", Nothing(), voters=["ann", "bob"], give_up_after=TIMEOUT),
    ):
        leader: str | None = hers.leader_changed(known=None, timeout=TIMEOUT)
        assert leader in ("ann", "bob")
        hers.submit(None)

        links: list[decury.PeerLink] = ann.links()
        assert [(link.name, link.route, link.via) for link in links] == [("bob", "direct", None)]
        stats: decury.Stats = ann.stats()
        traffic: decury.Traffic = ann.traffic()
        assert 0 < stats.datagrams_sent < traffic.bytes_sent
        assert 0 < stats.datagrams_received < traffic.bytes_received


async def awaited() -> None:
    async with aio.Node("ann", bind=LOOPBACK, advertise=["127.0.0.2:7401", "127.0.0.3"]) as ann:
        port = ann.address.rpartition(":")[2]
        assert ann.addresses == ["127.0.0.2:7401", f"127.0.0.3:{port}"]
        assert ann.links() == []
        assert ann.stats().datagrams_refused == ann.traffic().bytes_received == 0
        async with aio.Replica(ann, "nothing", Nothing(), voters=["ann"], give_up_after=TIMEOUT) as hers:
            leader: str | None = await hers.leader_changed()
            assert leader == await hers.leader_changed(known="bob") == "ann"


if __name__ == "__main__":
    faulthandler.dump_traceback_later(3 * TIMEOUT, exit=True)
    types()
    blocking()
    asyncio.run(awaited())
