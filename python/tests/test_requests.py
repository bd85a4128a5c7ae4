import asyncio
import functools
import re
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
from conftest import sees, until
from test_processes import run

import decury
from decury import aio


def lobby_of(*nodes):
    groups = [node.open("lobby") for node in nodes]
    for group in groups:
        sees(group, len(nodes))
    return groups


def test_each_answer_reaches_its_own_request(start):
    ann = start("ann")
    at_ann, at_bob = lobby_of(ann, start("bob", ann))
    with ThreadPoolExecutor(3) as threads:
        answers = [threads.submit(at_ann.ask, "bob", text, timeout=None) for text in "abc"]
        requests = [until(at_bob, decury.Request) for _ in answers]
        for request in reversed(requests):
            at_bob.answer(request, request.payload.upper())
            at_bob.answer(request, "too late")
        assert [answer.result() for answer in answers] == [b"A", b"B", b"C"]
    assert set(requests) == {decury.Request("ann", text) for text in (b"a", b"b", b"c")}


def test_a_silent_member_times_out_and_one_that_leaves_fails_the_call(start):
    ann = start("ann")
    at_ann, at_bob, at_cid = lobby_of(ann, start("bob", ann), start("cid", ann))
    with pytest.raises(decury.Timeout, match="has not answered"):
        at_ann.ask("bob", "first", timeout=0.01)
    assert at_ann.ask_all("second", timeout=0.01) == {"bob": None, "cid": None}
    with ThreadPoolExecutor(2) as threads:
        of_cid = threads.submit(at_ann.ask, "cid", "one", timeout=None)
        until(at_cid, decury.Request, lambda it: it.text == "one")
        of_all = threads.submit(at_ann.ask_all, "all", timeout=None)
        at_bob.answer(until(at_bob, decury.Request, lambda it: it.text == "all"), "here")
        at_cid.shutdown()
        assert of_all.result() == {"bob": b"here", "cid": None}
        with pytest.raises(decury.NoSuchMember, match="may have read"):
            of_cid.result()


def test_a_refusal_has_its_reason_and_an_abandoned_request_is_not_read(start):
    ann = start("ann")
    at_ann, at_bob = lobby_of(ann, start("bob", ann))
    with ThreadPoolExecutor(1) as threads:
        answer = threads.submit(at_ann.ask, "bob", "load?", timeout=None)
        at_bob.decline(until(at_bob, decury.Request), OSError("no such file: \udcff"))
        with pytest.raises(decury.Declined, match="bob has declined") as declined:
            answer.result()
        assert declined.value.reason == "OSError: no such file: ?"

        answer = threads.submit(at_ann.ask, "bob", "all of it?", timeout=None)
        with pytest.raises(decury.InvalidArgument):
            at_bob.answer(until(at_bob, decury.Request), bytes(65_537))
        with pytest.raises(decury.Declined, match="65537"):
            answer.result()

        with pytest.raises(decury.Timeout):
            at_ann.ask("bob", "abandoned", timeout=0.05)
        # An answer travels behind the withdrawal, and needs no reader.
        answer = threads.submit(at_bob.ask, "ann", "there?", timeout=None)
        at_ann.answer(until(at_ann, decury.Request), "yes")
        answer.result()
    at_ann.send_to("bob", "last")
    assert until(at_bob, (decury.Request, decury.Direct)).text == "last"


def test_ask_all_before_the_first_view_is_no_success(start):
    with pytest.raises(decury.Timeout):
        start("ann").open("lobby", never_found=True).ask_all("problems?", timeout=0.01)


def test_tasks_keep_their_order_and_wait_only_for_their_own_member(start):
    async def main():
        async with aio.Node("ann", bind="127.0.0.1:0") as ann:
            group, large = ann.open("lobby"), bytes(60_000)
            at_bob, at_cid = (start(name, ann).open("lobby") for name in ("bob", "cid"))
            while len(group.members) < 3:
                await group.next()
            ask = functools.partial(group.ask, timeout=None)
            calls = [
                asyncio.create_task((group.send_to if number % 2 else ask)("bob", b"%03d" % number + large))
                for number in range(200)
            ]
            await asyncio.sleep(0)
            await group.send_to("cid", "hello")
            assert (await asyncio.to_thread(until, at_cid, decury.Direct)).text == "hello"
            assert not calls[-1].done()
            for number in range(200):
                event = await asyncio.to_thread(until, at_bob, (decury.Direct, decury.Request))
                assert int(event.payload[:3]) == number
                if isinstance(event, decury.Request):
                    at_bob.answer(event, "done")
            await asyncio.gather(*calls)

    asyncio.run(main())


def test_closing_ends_a_request(start):
    node = start("ann")
    [group] = lobby_of(node)
    with ThreadPoolExecutor(1) as threads:
        answer = threads.submit(group.ask, "ann", "x", timeout=None)
        until(group, decury.Request)
        node.close()
        with pytest.raises(decury.Closed):
            answer.result()


def test_tasks_ask_answer_time_out_and_are_cancelled():
    async def serve(group, has_read):
        async for event in group:
            match event:
                case decury.Request("ann", b"silence"):
                    has_read.set()
                case decury.Request(_, payload):
                    await group.answer(event, payload * 2)

    async def main():
        async with (
            aio.Node("ann", bind="127.0.0.1:0") as ann,
            aio.Node("bob", bind="127.0.0.1:0", peers=[ann.address]) as bob,
        ):
            at_ann, at_bob, has_read = ann.open("lobby"), bob.open("lobby"), asyncio.Event()
            server = asyncio.create_task(serve(at_bob, has_read))
            while len(at_ann.members) < 2:
                await at_ann.next()
            cancelled = asyncio.create_task(at_ann.ask("bob", "silence", timeout=None))
            await has_read.wait()
            cancelled.cancel()
            answers = await asyncio.gather(*(at_ann.ask("bob", str(n), timeout=100) for n in range(500)))
            assert answers == [b"%d%d" % (n, n) for n in range(500)]
            assert await at_ann.ask_all("x", timeout=None) == {"bob": b"xx"}
            assert await at_ann.ask_all("silence", timeout=0.01) == {"bob": None}
            with pytest.raises(decury.Timeout):
                await at_ann.ask("bob", "silence", timeout=0.01)
            with pytest.raises(decury.InvalidArgument, match="seconds"):
                await at_ann.ask("bob", "x", timeout=-1)
            assert cancelled.cancelled()
        await server

    asyncio.run(main())


def test_the_example_of_the_readme_asks_and_answers(start):
    readme = Path(__file__).parents[1].joinpath("README.md").read_text()
    example = re.search("## Requests.*?```python\n(.*?)```", readme, re.DOTALL)[1]
    bob = start("bob")
    group = bob.open("servers")
    with run(sys.executable, "-uc", example, "ann", "127.0.0.1:0", bob.address) as ann:
        group.answer(until(group, decury.Request), "7 s")
        assert any("{'bob': b'7 s'}" in line for line in ann.stdout)
        assert re.fullmatch(rb"\d+ s", group.ask("ann", "uptime?", timeout=None))
