import asyncio
import contextlib
import gc
import json
import os
import re
import sys
import threading
import time
from pathlib import Path

import pytest
from conftest import sees
from test_processes import PROGRAM, python, run

import decury


class Lines:
    def __init__(self):
        self.lines = []
        self.gate = threading.Lock()

    def apply(self, line):
        with self.gate:
            self.lines.append(line.strip())
        return len(self.lines)

    def save(self):
        return json.dumps(self.lines).encode()

    def load(self, saved):
        self.lines = json.loads(saved)


def lines(state):
    return list(state.lines)


def replica(node, **options):
    return decury.Replica(node, "lines", Lines(), **{"voters": ["ann"], "give_up_after": 60, **options})


def test_state_and_voters_move_to_another_member_and_outlast_its_restart(start, tmp_path):
    ann = start("ann")
    at_ann = replica(ann)
    assert at_ann.submit("grüße 👋") == 1
    at_ann.recover()
    assert at_ann.submit_once("job", 1, "once") == (True, 2)
    bob = start("bob", ann)
    at_bob = replica(bob, directory=tmp_path)
    at_bob.add_voter("bob")
    at_bob.remove_voter("ann")
    ann.close()
    bob.close()

    at_bob = replica(start("bob"), directory=str(tmp_path))
    assert at_bob.submit_once("job", 1, "once") == (False, None)
    assert at_bob.read(lines) == at_bob.peek(lines) == ["grüße 👋", "once"]
    assert (at_bob.info().voters, at_bob.info().leader, at_bob.status()) == (("bob",), "bob", None)


def test_asyncio_keeps_the_order_and_runs_while_apply_hangs():
    async def main():
        async with decury.aio.Node("ann", bind="127.0.0.1:0") as node:
            state = Lines()
            at_ann = decury.aio.Replica(node, "lines", state, voters=["ann"], give_up_after=60)
            assert await asyncio.gather(*(at_ann.submit(str(n)) for n in range(300))) == list(range(1, 301))
            seen = await at_ann.changed()
            with state.gate:
                calls = asyncio.gather(at_ann.submit("late"), at_ann.read(lines), at_ann.changed(seen))
                assert (await asyncio.wait([calls], timeout=0.1))[1] == {calls}
            count, read, index = await calls
            assert (count, read[-1], await at_ann.peek(lines)) == (301, "late", read) and index > seen

    asyncio.run(main())


def test_a_command_that_fails_or_is_cancelled_leaves_the_others_of_its_batch_alone():
    async def main():
        async with decury.aio.Node("ann", bind="127.0.0.1:0") as node:
            at_ann = decury.aio.Replica(node, "lines", Lines(), voters=["ann"], give_up_after=60)
            calls = [at_ann.submit(line) for line in ("cancelled", "a", "x" * 70_000)]
            tasks = [asyncio.create_task(call) for call in (*calls, at_ann.submit_once("job", 1, "b"))]
            await asyncio.sleep(0)
            tasks[0].cancel()
            cancelled, first, too_long, second = await asyncio.gather(*tasks, return_exceptions=True)
            assert (type(cancelled), type(too_long)) == (asyncio.CancelledError, decury.InvalidArgument)
            assert (first, second, await at_ann.read(lines)) == (1, (True, 2), ["a", "b"])

    asyncio.run(main())


def test_asyncio_has_the_calls_for_repeats_and_voters():
    async def main():
        async with decury.aio.Node("ann", bind="127.0.0.1:0") as node:
            async with decury.aio.Replica(node, "lines", Lines(), voters=["ann"], give_up_after=60, version=3) as it:
                assert await it.leader_changed() == "ann"
                assert await it.submit_once("job", 1, "a") == (True, 1)
                assert await it.submit_retrying("job", 1, "a") == (False, None)
                await it.add_voter("ann")
                with pytest.raises(decury.Refused):
                    await it.remove_voter("ann")
                await it.recover()
                assert (await it.compare_states()).groups == (("ann",),)
                assert (it.info().voters, it.info().version) == (("ann",), 3)
            with pytest.raises(decury.Stopped):
                it.status()

    asyncio.run(main())


def test_errors_are_typed_and_say_why(start, tmp_path):
    at_ann = replica(start("ann"), directory=tmp_path)
    with pytest.raises(decury.DirectoryError) as locked:
        replica(start("ann"), directory=tmp_path)
    with pytest.raises(decury.NoQuorum) as alone:
        replica(start("bob"), give_up_after=0.1).submit("x")
    assert (locked.value.reason, alone.value.reason) == ("locked", "minority")
    for call, error, words in [
        (lambda: decury.Replica(start("cid"), "lines", {}, voters=["cid"]), TypeError, "a method apply"),
        (lambda: replica(start("cid"), version=-1), ValueError, "whole number"),
        (lambda: at_ann.submit({1}), TypeError, "JSON"),
        (lambda: at_ann.submit("x" * 70_000), ValueError, "split it"),
        (lambda: at_ann.remove_voter("ann"), decury.Refused, "needs a voter"),
        (lambda: at_ann.read(lambda state: state.lines[0]), IndexError, "range"),
        (lambda: at_ann.read(lambda state: at_ann.peek(lines)), ValueError, "same thread"),
        (lambda: at_ann.submit(5), decury.Unknown, "status"),
        (at_ann.status, decury.Stopped, "AttributeError"),
    ]:
        with pytest.raises(error, match=words):
            call()


class Shares(Lines):
    """Returns parts of itself."""

    def apply(self, command):
        class Local:
            lines = None

        self.lines.append([command])
        local = Local()
        local.lines = self.lines
        return {"lock": self.gate, "local": local}.get(command, self.lines)


def test_what_leaves_the_state_is_a_copy(start):
    at_ann = decury.Replica(start("ann"), "lines", Shares(), voters=["ann"], give_up_after=60)
    results = [
        at_ann.submit("a"),
        at_ann.submit_once("job", 1, "b")[1],
        at_ann.submit_retrying("job", 2, "c")[1],
        at_ann.submit("local").lines,
        at_ann.read(lambda state: state.lines),
        at_ann.peek(lambda state: state.lines),
    ]
    assert [len(result) for result in results] == [1, 2, 3, 4, 4, 4]
    for result in results:
        result[0].clear()
    with pytest.raises(TypeError, match="has taken effect"):
        at_ann.submit("lock")
    with pytest.raises(TypeError, match="cannot be copied"):
        at_ann.read(lambda state: state.gate)
    assert at_ann.read(lines) == [["a"], ["b"], ["c"], ["local"], ["lock"]]


def test_a_result_is_copied_before_the_next_command_of_its_entry():
    async def main():
        async with decury.aio.Node("ann", bind="127.0.0.1:0") as node:
            at_ann = decury.aio.Replica(node, "lines", Shares(), voters=["ann"], give_up_after=60)
            results = await asyncio.gather(*(at_ann.submit(n) for n in range(100)))
            assert [len(result) for result in results] == list(range(1, 101))
            for read in (at_ann.read, at_ann.peek):
                (await read(lambda state: state.lines)).clear()
            assert await at_ann.read(lines) == results[-1]

    asyncio.run(main())


class Stamps(Lines):
    def before_apply(self, index, time):
        self.stamp = [index, time]

    def apply(self, _command):
        self.lines.append(self.stamp)
        return self.stamp


def test_members_agree_on_stamps_and_first_results_and_a_difference_is_found(start):
    ann = start("ann")
    options = {"voters": ["ann"], "give_up_after": 60, "keep_results": True}
    with decury.Replica(ann, "stamps", Stamps(), **options) as at_ann:
        is_first, (index, seconds) = at_ann.submit_retrying("job", 1, None)
        assert is_first and abs(seconds - time.time()) < 600
        at_bob = decury.Replica(start("bob", ann), "stamps", Stamps(), join_only=True, **options)
        assert at_bob.submit_once("job", 1, None) == (False, [index, seconds])
        assert at_bob.submit(None)[0] > index
        assert at_bob.compare_states().groups == (("ann", "bob"),)
        at_bob.peek(lambda state: state.lines.clear())
        assert at_bob.compare_states().groups == (("ann",), ("bob",))
    with pytest.raises(decury.Stopped):
        at_ann.status()


def test_a_member_that_may_only_join_founds_nothing(start):
    with pytest.raises(decury.NoQuorum) as alone:
        replica(start("ann"), join_only=True, give_up_after=0.5).submit("x")
    assert alone.value.reason == "nothing_to_join"


def test_a_replica_without_a_variable_runs_with_its_node_and_warns_without_that(start, caplog):
    ann = start("ann")
    replica(ann).submit("kept")
    gc.collect()
    assert replica(start("bob", ann), join_only=True).read(lines) == ["kept"]
    replica(ann, join_only=True)
    assert "replaces one" in caplog.text
    replica(decury.Node("ann", bind="127.0.0.1:0"))
    gc.collect()
    assert "no variable keeps it" in caplog.text


@pytest.mark.skipif(sys.platform != "linux", reason="it counts threads in /proc")
def test_a_peek_that_gives_up_leaves_no_thread(start):
    state = Lines()
    at_ann = decury.Replica(start("ann"), "lines", state, voters=["ann"], give_up_after=60)
    at_ann.submit("first")
    threads = len(os.listdir("/proc/self/task"))
    with state.gate:
        with pytest.raises(decury.Timeout):
            at_ann.submit("hangs", timeout=0.1)
        for _ in range(50):
            with contextlib.suppress(decury.Timeout):
                at_ann.peek(lines, timeout=0.001)
        assert len(os.listdir("/proc/self/task")) <= threads


def test_the_map_of_the_readme_is_short_and_outlasts_a_kill(tmp_path):
    readme = Path(__file__).parents[1].joinpath("README.md").read_text()
    example = re.findall("```python\n(.*?)```", readme, re.DOTALL)[-1]
    assert len(example.splitlines()) < 25
    for line, answer in [("a=1\n", "ok\n"), ("a\n", "1\n")]:
        alone = example.replace(', "bob", "cid"', "")
        with run(sys.executable, "-uc", alone, "ann", "127.0.0.1:0", cwd=tmp_path) as process:
            process.stdin.write(line)
            assert process.stdout.readline() == answer


def test_a_change_does_not_count_on_a_voter_that_has_just_crashed(start):
    voters = ["ann", "bob", "cid"]
    ann = start("ann")
    at_ann = replica(ann, voters=voters)
    at_bob = replica(start("bob", ann), voters=voters, give_up_after=1)
    code = f"""
import decury
class Nothing:
    apply = save = load = lambda *_: None
node = decury.Node("cid", bind="127.0.0.1:0", peers=[{ann.address!r}])
replica = decury.Replica(node, "lines", Nothing(), voters={voters}, give_up_after=60)
input(replica.read(lambda _: "ready\\n"))
"""
    with python(code) as cid:
        assert cid.stdout.readline() == "ready\n"
    with pytest.raises((decury.Refused, decury.NoQuorum)):
        at_bob.remove_voter("bob")
    assert at_ann.submit("goes on") == 1


def test_a_program_ends_quietly_in_the_middle_of_apply():
    code = """
import contextlib, decury
class Busy:
    def apply(self, command):
        while True: pass
    save = load = apply
replica = decury.Replica(decury.Node("ann", bind="127.0.0.1:0"), "busy", Busy(), voters=["ann"])
with contextlib.suppress(decury.Timeout):
    replica.submit(1, timeout=0.3)
"""
    with python(code) as process:
        assert (process.stderr.read(), process.wait()) == ("", 0)


def test_a_program_ends_quietly_between_the_commands_of_one_entry():
    code = """
import contextlib, decury, threading, time
has_begun = threading.Event()
class Slow:
    def apply(self, command):
        has_begun.set()
        time.sleep(1)
    save, load = (lambda _: b""), (lambda *_: None)
node = decury.Node("ann", bind="127.0.0.1:0")
replica = decury.Replica(node, "slow", Slow(), voters=["ann", "bob"], give_up_after=60)
for _ in range(500):
    with contextlib.suppress(decury.Timeout):
        replica.submit(1, timeout=0)
class Quick(Slow):
    apply = lambda *_: None
bob = decury.Node("bob", bind="127.0.0.1:0", peers=[node.address])
other = decury.Replica(bob, "slow", Quick(), voters=["ann", "bob"])
has_begun.wait()
"""
    with python(code) as process:
        assert ("panic" in process.stderr.read(), process.wait()) == (False, 0)


def test_nodes_meet_at_a_closed_tracker(start, tmp_path):
    environment = {"XDG_STATE_HOME": tmp_path, "XDG_CONFIG_HOME": tmp_path}
    token = tmp_path / "token"
    token.touch(0o600)
    token.write_text("a long and secret token\n")
    with run(PROGRAM, "tracker", "--listen", "127.0.0.1:0", "--token-file", token, env=environment) as tracker:
        options = {"tracker": tracker.stdout.readline().split()[-1], "tracker_token": token.read_text()}
        groups = [start(name, **options).open("lobby") for name in ("ann", "bob")]
        assert sorted(sees(groups[0], 2).members) == ["ann", "bob"]


def test_a_change_of_leader_can_be_awaited(start):
    ann = start("ann")
    nodes = {"ann": ann, "bob": start("bob", ann), "cid": start("cid", ann)}
    replicas = {name: replica(node, voters=list(nodes)) for name, node in nodes.items()}
    first = replicas["ann"].leader_changed()
    survivor = replicas["bob" if first == "ann" else "ann"]
    # A voter that has started empty counts only once it holds the state.
    while any(len(member.info().holders) < len(nodes) for member in replicas.values()):
        survivor.submit("x")
    term = survivor.info().term
    nodes[first].close()
    leader = first
    while leader in (first, None):
        leader = survivor.leader_changed(leader)
    assert leader in nodes
    assert survivor.info().term > term > 0
