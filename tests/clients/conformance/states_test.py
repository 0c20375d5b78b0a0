"""A call without options shows one state, however many requests it takes."""

import itertools
from typing import Any

from connections_test import start_mock
from driver import Json, Request
from expect import PATIENCE, eventually, expect, expect_equal, expect_fields
from nodes import Nodes
from operations_test import put
from scans_test import keys_of
from snapshots_test import snapshot
from stage import Player, Stage, scenario, step
from watches_test import await_mirrored

MIB = 1 << 20
RENEWAL = 20  # Seconds.


def values_of(answer: Json) -> list[str]:
    return [entry.get("value", "") for entry in answer["entries"]]


@scenario()
def reads_without_options_show_no_part_of_a_transaction(stage: Stage) -> None:
    accounts = [f"account/{number}" for number in range(6)]
    turns = {me: itertools.count(1) for me in stage.players}

    def write(me: Player) -> None:
        turn = next(turns[me])
        me.ok("transact", items=[*(put(key, str(turn)) for key in accounts),
                                 {"action": "delete", "key": f"seat/{turn - 1}"},
                                 put(f"seat/{turn}", "")])

    stage.open()
    writers = stage.repeat(write, threads=1)

    @stage.each
    def _(me: Player) -> None:
        reads: list[Json] = [{"op": "scan", "prefix": "account/"},
                             {"op": "scan_page", "prefix": "account/", "limit": 6},
                             {"op": "get_many", "keys": accounts}]
        for _ in range(15):
            for read in reads:
                values = values_of(me.ok(**read))
                expect_equal(values, values[:1] * len(accounts))
            expect_fields(me.ok("count", prefix="seat/"), count=1)
        writers[me].finish()


@scenario()
def a_small_range_takes_one_request(stage: Stage) -> None:
    keys = [f"k/{number:04}" for number in range(1200)]

    @stage.each
    def _(me: Player) -> None:
        def operations(op: str, **fields: Any) -> tuple[Json, list[str]]:
            """A busy machine causes further attempts, but no further operations."""
            me.open(stage.nodes.endpoints(), client=op, record_attempts=True)
            answer = me.ok(op, client=op, **fields)
            return answer, [each["operation"] for each in me.ok("attempts", client=op)["attempts"]
                            if not each["failed"] and each["operation"] != "get_ring"]

        me.open(stage.nodes.endpoints())
        me.ok("transact", items=[put(key, "") for key in keys[::120]])
        expect_equal(operations("count", prefix="k/"), ({"count": 10}, ["scan"]))
        expect_equal(operations("scan", prefix="k/")[1], ["scan"])
        expect_equal(operations("get_many", keys=keys)[1], ["read"])
        expect_equal(operations("delete_prefix", prefix="k/"),
                     ({"deleted": 10}, ["scan", "transact"]))


@step()
def an_atomic_read_has_16384_keys_and_get_many_has_any_number(me: Player) -> None:
    keys = [str(number) for number in range(16_385)]
    me.ok("transact", items=[put(keys[0], "first"), put(keys[-1], "last")])
    expect_equal(values_of(me.ok("get_many", keys=keys)), ["first", *[""] * 16_383, "last"])
    expect_equal(values_of(me.ok("read", keys=keys[1:] + keys[-1:]))[-3:], ["", "last", "last"])
    me.send("read", keys=keys).error("bad_input", says="384")
    me.send("get_many", keys=keys, atomic=True).error("bad_input", says="384")


@scenario()
def the_deletion_of_a_prefix_succeeds_beside_a_steady_writer(stage: Stage) -> None:
    numbers = itertools.count()
    stage.open()
    stage.each(lambda me: me.ok("transact", items=[put(f"k/old/{key}", "") for key in "abc"]))
    writers = stage.repeat(lambda me: me.ok("put", key=f"k/new/{next(numbers)}", value=""), 2)

    @stage.each
    def _(me: Player) -> None:
        deleted = me.ok("delete_prefix", prefix="k/")["deleted"]
        written = 3 + len(writers[me].finish())
        expect_equal(me.ok("scan", prefix="k/old/")["entries"], [])
        expect_fields(me.ok("count", prefix="k/"), count=written - deleted)


@scenario()
def a_long_scan_keeps_its_state_through_the_crash_of_a_node(stage: Stage) -> None:
    space, keys, size = "long scan/", 16, 700_000  # All players share these keys.
    value = stage.folder / "value"
    value.write_bytes(b"v" * size)
    stage.nodes.kvctl("shell", stdin="".join(f"put '{space}{number}' --file '{value}'\n"
                                             for number in range(keys)))
    stage.open("n1")

    @stage.each
    def scans(me: Player) -> Request:
        request = me.driver.send({"op": "scan", "client": me.space + "main", "prefix": "",
                                  "gate_after": 1, "summary": True}, space)
        request.note("delivered")
        return request

    stage.nodes.kvctl("del", "--prefix", space, "--yes")
    stage.nodes.kill("n1")

    @stage.each
    def _(me: Player) -> None:
        me.ok("proceed", target=scans[me].id)
        expect_fields(scans[me].ok(), count=keys, bytes=keys * size)


@scenario()
def a_cluster_at_level_10_serves_every_default_and_refuses_what_it_cannot_promise(
        stage: Stage) -> None:
    nodes = Nodes(stage.folder, ("n1",))
    nodes.cluster.environment["n1"] = {"KVD_MAX_FEATURE_LEVEL": "10"}
    stage.cleanup.callback(nodes.cluster.end)
    nodes.heal()
    large, many = [f"k/{name}" for name in "abcde"], [f"n/{number}" for number in range(1001)]

    @stage.each
    def _(me: Player) -> None:
        me.open(nodes.endpoints())
        for key in large:
            me.ok("put", key=key, value="v" * 900_000)
        options: list[Json] = [{}, {"atomic": True}]
        for option in options:
            expect_fields(me.ok("scan", prefix="k/", summary=True, **option), count=5)
            expect_fields(me.ok("count", prefix="k/", **option), count=5)
            expect_equal(keys_of(me.ok("scan_page", prefix="k/", limit=2, **option)), large[:2])
        expect_equal(list(map(len, values_of(me.ok("get_many", keys=large)))), [900_000] * 5)
        expect_equal(values_of(me.ok("get_many", keys=many)), [""] * 1001)
        me.send("read", keys=large).error("refused")
        expect_fields(me.send("append", key="{t}log", value="v").error("refused"),
                      reason="NODE_TOO_OLD")
        me.send("get_many", keys=large, atomic=True).error("refused")
        expect_fields(me.ok("count", snapshot=snapshot(me, {"prefix": "k/"}).id), count=5)
        me.ok("mirror", prefix="m/")
        me.ok("transact", items=[put("m/a", "1"), put("m/b", "1")])
        await_mirrored(me, {"m/a": "1", "m/b": "1"})
        expect_fields(me.ok("delete_prefix", prefix="k/"), deleted=5)


# The remaining scenarios are played against a ScanningNode, whose folders are in mock_node.py.


def open_mock(stage: Stage) -> None:
    address = start_mock(stage, "scanning")
    stage.each(lambda me: me.open([address]))


def log_of(me: Player, folder: str) -> list[str]:
    return (me.value_of(f"{folder}/log") or "").split(",")


def expect_requests(me: Player, folder: str, *expected: str) -> None:
    """Repetitions count once. Releases may come at any time, but each snapshot needs one."""
    requests = [each for each in log_of(me, folder) if not each.startswith(("release", "renew"))]
    expect_equal([each for each, _ in itertools.groupby(requests)], list(expected))
    releases = {f"release {each.split()[-1]}" for each in expected if each.startswith("take")}
    if "flaky" in folder:
        releases.remove("release 1")  # A client need not release what is lost.
    eventually(f"{releases} in {folder}", lambda: releases <= set(log_of(me, folder)))


def expect_state(answer: Json, keys: int, state: int) -> None:
    expect_fields(answer, count=keys, bytes=keys * (MIB + state))


LONG_SCAN = "atomic", "take 1", "page 1", "take replicated 2", "page 2"


@scenario()
def a_scan_takes_the_cheapest_way_to_one_state(stage: Stage) -> None:
    open_mock(stage)

    @stage.each
    def _(me: Player) -> None:
        expect_state(me.ok("scan", prefix="1/", summary=True), keys=1, state=0)
        expect_requests(me, "1", "atomic")
        expect_state(me.ok("scan", prefix="limited-3/", summary=True, limit=1), keys=1, state=0)
        expect_requests(me, "limited-3", "atomic")
        expect_state(me.ok("scan", prefix="9/", summary=True), keys=9, state=2)
        expect_requests(me, "9", *LONG_SCAN)
        for keys in 2, 9:
            expect_state(me.ok("scan", prefix=f"dense-{keys}/", summary=True), keys=keys, state=1)
            expect_requests(me, f"dense-{keys}", "atomic", "take replicated 1", "page 1")
        expect_equal(list(map(len, values_of(me.ok("scan_page", prefix="page-3/", limit=2)))),
                     [MIB + 1] * 2)
        expect_requests(me, "page-3", "atomic", "take 1", "page 1")
        expect_state(me.ok("scan", prefix="plain-2/", summary=True, atomic=False), keys=2, state=0)
        expect_requests(me, "plain-2", "plain")


@scenario()
def a_scan_holds_no_snapshot_that_it_does_not_need(stage: Stage) -> None:
    open_mock(stage)

    @stage.each
    def _(me: Player) -> None:
        slow = me.send("scan", prefix="3/", summary=True, gate_after=1)
        slow.note("delivered")
        expect_requests(me, "3", "atomic", "take 1", "page 1")
        me.ok("proceed", target=slow.id)
        expect_state(slow.ok(), keys=3, state=1)
        expect_equal(keys_of(me.ok("scan", prefix="99/", take=1)), ["99/00"])
        expect_requests(me, "99", *LONG_SCAN)


@scenario()
def a_lost_snapshot_restarts_a_read_only_before_its_first_entry(stage: Stage) -> None:
    open_mock(stage)

    @stage.each
    def _(me: Player) -> None:
        expect_state(me.ok("scan", prefix="flaky-3/", summary=True), keys=3, state=2)
        expect_requests(me, "flaky-3", *LONG_SCAN)
        expect_equal(values_of(me.ok("get_many", keys=["flaky/a", "flaky/b", "flaky/c"])),
                     ["a of read 2", "b of read 2", "c of read 2"])
        error = me.send("scan", prefix="doomed-9/", summary=True).error("refused")
        expect_fields(error, reason="NOT_FOUND")
        expect("atomic" in error["message"].lower(), "the option in the message", error)
        expect("take replicated 3" not in log_of(me, "doomed-9"), "no third snapshot")
        me.send("scan", prefix="doomed-2/", timeout_ms=1000).error("refused", "timed_out")


@scenario(in_background=True)
def a_slow_scan_and_an_open_snapshot_are_renewed(stage: Stage) -> None:
    open_mock(stage)

    @stage.each
    def _(me: Player) -> None:
        slow = me.send("scan", prefix="9/", summary=True, gate_after=1)
        explicit = snapshot(me, {"prefix": "1/"})
        slow.note("delivered")
        eventually("both are renewed", lambda: "renew 2" in log_of(me, "9")
                   and "renew 1" in log_of(me, "1"), within=RENEWAL + PATIENCE)
        me.ok("proceed", target=slow.id)
        expect_state(slow.ok(), keys=9, state=2)
        me.cancel(explicit).ok()
        expect_requests(me, "1", "take replicated 1")
