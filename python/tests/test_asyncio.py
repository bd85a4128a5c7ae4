import asyncio
import contextlib

import decury
from decury import aio


async def until(group, kind, is_it=lambda event: True):
    async for event in group:
        if isinstance(event, kind) and is_it(event):
            return event


async def converse():
    async with (
        aio.Node("ann", bind="127.0.0.1:0") as ann,
        aio.Node("bob", bind="127.0.0.1:0", peers=[ann.address]) as bob,
    ):
        at_ann, at_bob = (node.open("lobby", order="safe") for node in (ann, bob))
        for group in (at_ann, at_bob):
            await until(group, decury.View, lambda view: len(view.members) == 2)

        async def burst():
            for number in range(5000):
                await at_ann.send(f"{number:01000}")
            await at_ann.send_to("bob", "done")
            return await at_ann.shutdown()

        sender, numbers, directs = asyncio.create_task(burst()), [], []
        while len(numbers) < 5000 or not directs:
            reading = asyncio.create_task(at_bob.next())
            await asyncio.sleep(0)
            reading.cancel()
            with contextlib.suppress(asyncio.CancelledError):
                match await reading:
                    case decury.Message(payload=payload, uniform=True):
                        numbers.append(int(payload))
                    case decury.Direct(sender="ann", text=text):
                        directs.append(text)
        assert (numbers, directs, bool(await sender)) == (list(range(5000)), ["done"], False)
    assert [event async for event in at_bob] == []


def test_one_loop_sends_a_burst_and_cancelled_reads_lose_nothing():
    for _ in range(2):
        asyncio.run(converse())
