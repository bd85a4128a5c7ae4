import asyncio
import contextlib
import gc
import logging
import os
import sys
import threading
from concurrent.futures import ThreadPoolExecutor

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


class LoopOfWindows(asyncio.SelectorEventLoop):
    def add_reader(self, *_arguments):
        raise NotImplementedError


@pytest.fixture(params=[asyncio.new_event_loop, LoopOfWindows])
def run(request):
    def run(main):
        with contextlib.closing(request.param()) as loop:
            return loop.run_until_complete(main)

    return run


def test_one_loop_sends_a_burst_and_cancelled_reads_lose_nothing(run):
    for _ in range(2):
        run(converse())


def test_loops_on_several_threads_share_a_group(run):
    async def read(group):
        return [int((await until(group, decury.Message)).text) for _ in range(500)]

    async def write(group):
        for number in range(1000):
            await group.send(str(number))
            await group.flush()

    node = aio.Node("ann", bind="127.0.0.1:0")
    group = node.open("lobby")
    with ThreadPoolExecutor() as threads:
        first, second, _ = threads.map(run, [read(group), read(group), write(group)])
    assert (sorted(first), sorted(second), sorted(first + second)) == (first, second, list(range(1000)))
    run(node.close())


@pytest.mark.skipif(sys.platform != "linux", reason="it counts descriptors in /proc")
def test_ended_loops_leave_nothing_open(run):
    async def echo():
        await group.send("x")
        await until(group, decury.Message)
        await group.flush()

    def leftovers():
        gc.collect()
        return len(os.listdir("/proc/self/fd")) + len(decury._news.listeners)

    node = aio.Node("ann", bind="127.0.0.1:0")
    group = node.open("lobby")
    run(echo())
    before = leftovers()
    for _ in range(20):
        run(echo())
    assert leftovers() <= before
    run(node.close())


def test_calls_that_never_wait_let_other_tasks_run_and_can_be_cancelled_without_effect():
    async def cancel_after_its_first_turn(work):
        task = asyncio.create_task(work)
        await asyncio.sleep(0)
        task.cancel()
        await asyncio.wait([task])
        assert task.cancelled()

    async def main():
        async with aio.Node("ann", bind="127.0.0.1:0") as node:
            group, sent, read = node.open("lobby"), [], []

            async def write():
                while len(sent) < 250:
                    sent.append(await group.send("x"))

            async def take():
                async for event in group:
                    read.append(event.id)

            await until(group, decury.View)
            await cancel_after_its_first_turn(write())
            await write()
            await group.shutdown()
            await cancel_after_its_first_turn(take())
            await take()
            assert read == sent

    asyncio.run(main())


def test_a_short_send_does_not_overtake_one_that_waits_for_room():
    async def main():
        async with aio.Node("ann", bind="127.0.0.1:0") as node:
            group = node.open("lobby", never_found=True)
            sends = []
            while all(send.done() for send in sends):
                sends.append(asyncio.create_task(group.send(str(len(sends)).ljust(60_000))))
                await asyncio.sleep(0)
            async with aio.Node("bob", bind="127.0.0.1:0") as bob:
                at_bob = bob.open("lobby")
                bob.add_peer(node.address)
                readers = [until(it, decury.Message, lambda it: it.text == "last") for it in (group, at_bob)]
                *_, last, first_read, _ = await asyncio.gather(*sends, group.send("last"), *readers)
                assert first_read.id == last and last.endswith(f"-{len(sends) + 1}")

    asyncio.run(main())


def test_a_task_that_nothing_refers_to_goes_on_waiting(run):
    async def main():
        async with aio.Node("ann", bind="127.0.0.1:0") as node:
            group, texts = node.open("lobby"), asyncio.Queue()

            async def read():
                texts.put_nowait((await until(group, decury.Message)).text)

            asyncio.create_task(read())  # noqa: RUF006
            await asyncio.sleep(0)
            gc.collect()
            await group.send("kept")
            assert await texts.get() == "kept"

    run(main())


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
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str], run
) -> None:
    has_raised = threading.Semaphore(0)

    def broken(record: logging.LogRecord) -> bool:
        has_raised.release()
        raise KeyError("request_id")

    async def main() -> None:
        async with aio.Node("ann", bind="127.0.0.1:0", peers=["[::1]:8", "[::1]:9"]) as node:
            # The second line shows that the first one's error is printed.
            has_raised.acquire()
            has_raised.acquire()
            group = node.open("lobby")
            await group.send("hello")
            assert (await until(group, decury.Message)).text == "hello"

    monkeypatch.setattr(logging.getLogger("decury"), "filters", [broken])
    run(main())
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
