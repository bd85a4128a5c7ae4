import dataclasses
import logging
import pickle
import queue
import threading
from logging.handlers import QueueHandler

import pytest
from conftest import sees, until

import decury


def test_members_get_one_sequence_and_direct_messages(start):
    ann = start("Ann")
    groups = [node.open("lobby", order="total", key=bytes(32), voters=["ann"]) for node in (ann, start("bob", ann))]
    assert all(sees(group, 2).is_primary for group in groups)
    first = groups[0].send("grüße")
    groups[1].send_all([b"%d" % number for number in range(5000)])
    sequences = [[until(group, decury.Message) for _ in range(5001)] for group in groups]
    assert sequences[0] == sequences[1]
    assert [(it.id, it.text) for it in sequences[0] if it.sender == "ann"] == [(first, "grüße")]
    groups[0].send_to("bob", bytearray(b"psst"))
    assert until(groups[1], decury.Direct) == decury.Direct("ann", b"psst")
    groups[0].flush()
    assert not groups[0].shutdown()
    assert list(groups[0]) == []
    view = sees(groups[1], 1)
    assert (view.left, view.cause, view.is_primary, groups[1].members) == (("ann",), "leave", False, ("bob",))


def test_sides_merge_and_get_each_others_history(start):
    ann, bob = start("ann"), start("bob")
    groups = [ann.open("lobby"), bob.open("lobby")]
    groups[0].send(b"alone")
    groups[0].flush()
    sees(groups[1], 1)
    bob.add_peer(ann.addresses[0])
    assert sorted(sees(groups[1], 2).sides) == [("ann",), ("bob",)]
    assert until(groups[1], decury.History).payload == b"alone"


def test_a_newcomer_learns_that_older_messages_are_missing(start):
    ann = start("ann")
    at_ann = ann.open("lobby")
    at_ann.send_all([str(number) for number in range(150)])
    until(at_ann, decury.Message, lambda it: it.text == "149")
    at_bob = start("bob", ann).open("lobby", never_found=True)
    until(at_bob, decury.HistoryGap)
    assert [int(until(at_bob, decury.History).text) for _ in range(100)] == list(range(50, 150))


def test_other_threads_run_while_one_waits_and_closing_ends_its_loop(start):
    node = start("ann")
    group, events = node.open("lobby"), queue.Queue()
    reader = threading.Thread(target=lambda: [events.put(event) for event in group])
    reader.start()
    assert isinstance(events.get(), decury.View)
    group.send(b"x")
    assert events.get().payload == b"x"
    assert node.close() == []
    reader.join()
    with pytest.raises(decury.Closed, match="node was closed"):
        group.send(b"late")


def test_a_full_queue_gives_none_and_timeouts_and_its_messages_come_back(start):
    group = start("ann").open("lobby", never_found=True)
    sent = list(iter(lambda: group.try_send(bytes(60_000)), None))

    def fill():
        # The node's thread may take its share of the queue only now.
        for _ in range(1000):
            sent.append(group.send(bytes(60_000), timeout=0.01))

    for call in (fill, lambda: group.next(timeout=0), lambda: group.flush(0.01)):
        with pytest.raises(TimeoutError):
            call()
    assert group.shutdown() == decury.GivenUp("lobby", (bytes(60_000),) * len(sent), 0)


@pytest.mark.parametrize(
    ("use", "error", "advice"),
    [
        (lambda node, group: decury.Node("José"), ValueError, "without accents"),
        (lambda node, group: decury.Node("bob", bind=node.address), OSError, "port 0"),
        (lambda node, group: decury.Node("bob", peers="127.0.0.1:1"), TypeError, "is a list"),
        (lambda node, group: decury.Node("bob", bind="127.0.0.1:0", tracker="nowhere"), ValueError, "write it like"),
        (lambda node, group: decury.Node("bob", bind=7401), TypeError, "bind is str"),
        (lambda node, group: decury.Node("bob", peers=[("127.0.0.1", 1)]), TypeError, "list of texts"),
        (lambda node, group: node.open("a", key="secret"), TypeError, "token_bytes"),
        (lambda node, group: [node.open(name, key=bytes(32)) for name in "ab"], ValueError, "key of its own"),
        (lambda node, group: node.add_peer("nowhere"), ValueError, "write it like"),
        (lambda node, group: node.open("lobby"), ValueError, "already"),
        (lambda node, group: node.open("a", order="sorted"), ValueError, "causal"),
        (lambda node, group: node.open("a", key=b"short"), ValueError, "token_bytes"),
        (lambda node, group: node.open("a", history=-1), ValueError, "0 to 100"),
        (lambda node, group: group.send(b""), ValueError, "1 to 65536"),
        (lambda node, group: group.send(5), TypeError, "bytes or str"),
        (lambda node, group: group.send_all("text"), TypeError, "list of messages"),
        (lambda node, group: group.send_to("bob", b"x"), decury.NoSuchMember, "wait for a view"),
        (lambda node, group: group.ask("bob", b"x"), decury.NoSuchMember, "wait for a view"),
        (lambda node, group: group.ask_all(b""), ValueError, "1 to 65536"),
        (lambda node, group: group.answer(decury.Direct("bob", b"x"), b"x"), TypeError, "use send_to"),
        (lambda node, group: group.next(timeout=float("nan")), ValueError, "seconds"),
        (lambda node, group: group.send(b"x", timeout=-1), ValueError, "seconds"),
        (lambda node, group: decury.chat.reply("7", "x"), ValueError, "id"),
    ],
)
def test_wrong_use_says_what_to_do(start, use, error, advice):
    node = start("ann")
    with pytest.raises(error, match=advice):
        use(node, node.open("lobby"))


def test_a_delivered_message_is_an_ordinary_frozen_dataclass(start):
    group = start("ann").open("lobby", order="safe")
    sent = group.send("hello")
    message = until(group, decury.Message)
    built = decury.Message("ann", b"hello", sent, message.position, True)
    assert (message, hash(message), repr(message)) == (built, hash(built), repr(built))
    assert pickle.loads(pickle.dumps(message)) == dataclasses.replace(message) == built
    with pytest.raises(dataclasses.FrozenInstanceError):
        message.sender = "bob"


def test_bytes_that_are_no_text_can_be_read():
    assert decury.Direct("ann", b"\xff").text == "\ufffd"
    assert decury.chat.read(b"\xff") is None
    assert decury.chat.read(decury.chat.text("ping")) == ("ping", None)


def test_given_up_is_true_only_if_a_message_may_be_lost():
    assert decury.GivenUp("lobby", (), 1) and not decury.GivenUp("lobby", (), 0)


def test_warnings_reach_the_logger(start):
    records, logger = queue.Queue(), logging.getLogger("decury")
    logger.addHandler(handler := QueueHandler(records))
    start("ann").add_peer("[::1]:9")
    while "another IP family" not in records.get().getMessage():
        pass
    logger.removeHandler(handler)


def test_a_node_reports_its_links_and_counters(start):
    ann = start("ann")
    assert ann.links() == []
    groups = [node.open("lobby") for node in (ann, start("bob", ann))]
    sees(groups[0], 2)
    groups[0].send(b"x" * 5000)
    groups[0].flush()
    [link] = ann.links()
    assert (link.name, link.route, link.via) == ("bob", "direct", None)
    assert link.round_trip > 0 and 0 <= link.loss < 1
    assert ann.stats().data_sent >= 5 and ann.traffic().bytes_sent > 5000


def test_advertised_addresses_replace_those_of_the_machine(start):
    node = start("ann", advertise=["192.0.2.1", "192.0.2.2:7"])
    assert node.addresses == [node.address.replace("127.0.0.1", "192.0.2.1"), "192.0.2.2:7"]
    with pytest.raises(decury.InvalidArgument, match="cannot resolve"):
        start("bob", advertise=["no where"])
