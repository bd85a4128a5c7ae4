import asyncio
import contextlib
import logging
import threading

import pytest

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


@pytest.mark.parametrize("size", [1, 60_000])
def test_sends_of_several_tasks_keep_their_order(size: int) -> None:
    async def main() -> None:
        async with aio.Node("ann", bind="127.0.0.1:0") as node:
            group = node.open("lobby")
            texts = [str(number).ljust(size if number % 3 else 1) for number in range(1000)]
            sends = [asyncio.create_task(group.send(text)) for text in texts]
            assert [int((await until(group, decury.Message)).text) for _ in texts] == list(range(1000))
            await asyncio.gather(*sends)

    asyncio.run(main())


def test_a_cancelled_send_gives_its_turn_to_the_next() -> None:
    async def main() -> None:
        async with aio.Node("ann", bind="127.0.0.1:0") as node:
            group = node.open("lobby")
            while group.try_send(bytes(60_000)):
                pass
            sends = [asyncio.create_task(group.send(text)) for text in "abcd"]
            await asyncio.sleep(0)
            expected = [text for text, send in zip("abcd", sends, strict=True) if text in "bd" or not send.cancel()]
            texts = [(await until(group, decury.Message, lambda it: len(it.payload) == 1)).text for _ in expected]
            assert texts == expected

    asyncio.run(main())


def test_tasks_wake_up_after_a_log_filter_has_raised(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    has_raised = threading.Event()

    def broken(record: logging.LogRecord) -> bool:
        has_raised.set()
        raise KeyError("request_id")

    async def main() -> None:
        async with aio.Node("ann", bind="127.0.0.1:0", peers=["[::1]:9"]) as node:
            has_raised.wait()
            group = node.open("lobby")
            await group.send("hello")
            assert (await until(group, decury.Message)).text == "hello"

    monkeypatch.setattr(logging.getLogger("decury"), "filters", [broken])
    asyncio.run(main())
    assert "request_id" in capsys.readouterr().err


def test_each_way_to_send_returns_the_id_of_its_message():
    async def main():
        async with aio.Node("ann", bind="127.0.0.1:0", user_key=bytes(32), rest_when_idle=True) as node:
            group = node.open("lobby", leave_if_stuck=60)
            ids = [await group.send("a"), await group.send_all([memoryview(b"b")]), group.try_send("c")]
            await group.flush()
            messages = [await until(group, decury.Message) for _ in ids]
            assert [(message.id, message.text) for message in messages] == list(zip(ids, "abc", strict=True))

    asyncio.run(main())
