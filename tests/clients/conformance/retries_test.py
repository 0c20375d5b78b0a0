"""A retry counts once, and an error says what is known."""

import re
import time

from connections_test import start_mock
from driver import Json, Request
from expect import eventually, expect, expect_each_once, expect_equal, expect_fields
from relay import ANSWERS, EVERYTHING
from stage import TIMEOUT_MS, Player, Stage, at_most, scenario
from watches_test import await_event

SHORT_MS = 40  # Too short for a second attempt of a write, and for a Ping of NodeOfTwo.


def increment(me: Player, key: str = "n", **options: object) -> Request:
    return me.send("increment", "main", key=key, by=1, **options)


def id_of(unknown: Json) -> str:
    text = str(unknown.get("request_id"))
    expect(re.fullmatch(r"[0-9a-f]+:\d+@\d+", text), "an id as kvctl takes it", unknown)
    return text


@scenario()
def an_increment_whose_answer_is_lost_counts_once(stage: Stage) -> None:
    stage.open()
    stage.each(lambda me: increment(me).ok())
    stage.nodes.lose(ANSWERS)
    calls = stage.each(increment)
    stage.each(lambda me: eventually(
        "the increment is applied", lambda: stage.nodes.value_of(me.space + "n") != "1"))
    stage.nodes.heal()

    @stage.each
    def _(me: Player) -> None:
        expect_fields(calls[me].ok(), sum=2)
        expect_equal(me.value_of("n"), "2")


@scenario()
def an_unknown_outcome_has_the_id_under_which_a_repetition_counts_once(stage: Stage) -> None:
    stage.open()
    stage.each(lambda me: increment(me, "{tag}n").ok())
    stage.nodes.lose(ANSWERS)

    @stage.each
    def ids(me: Player) -> str:
        with at_most(5, "the end of calls that have 1.5 s"):
            write = increment(me, "{tag}n", timeout_ms=1500)
            me.send("get", key="k", timeout_ms=1500).error("timed_out", "unreachable")
            return id_of(write.error("unknown", says="may or may not be applied"))

    stage.nodes.heal()

    @stage.each
    def _(me: Player) -> None:
        expect_equal(me.value_of("{tag}n"), "2")
        for _ in range(3):  # These must not let the partition forget the id.
            increment(me, "{tag}other").ok()
        expect_fields(increment(me, "{tag}n", request_id=ids[me]).ok(), sum=2)
        reused = me.send("put", key="{tag}n", value="7", request_id=ids[me])
        expect_fields(reused.error("refused"), reason="REQUEST_ID_REUSED")
        expect_equal(me.value_of("{tag}n"), "2")


@scenario()
def increments_count_once_when_the_owner_is_killed_frozen_or_stopped(stage: Stage) -> None:
    nodes = stage.nodes
    stage.open(first=nodes.owner_of("{tag}"))
    callers = stage.repeat(lambda me: increment(me, "{tag}n").ok()["sum"], threads=4)
    for fault in (nodes.freeze, nodes.kill, nodes.stop):
        fault(nodes.owner_of("{tag}"))
        stage.each(lambda me: callers[me].await_progress())
        nodes.heal()

    @stage.each
    def _(me: Player) -> None:
        sums = callers[me].finish()
        expect_each_once(sums)
        expect_equal(nodes.value_of(me.space + "{tag}n"), str(len(sums)))


@scenario()
def without_a_majority_a_write_is_refused_or_unknown_and_a_new_client_waits(stage: Stage) -> None:
    stage.open()
    stage.each(lambda me: me.ok("put", key="k", value="v"))
    stage.each(lambda me: eventually("n1 has the key",
                                     lambda: stage.nodes.has_applied("n1", me.space + "k")))
    stage.nodes.kill("n2")
    stage.nodes.kill("n3")
    early = stage.each(lambda me: increment(me, "early", timeout_ms=1000))

    @stage.each
    def first_calls(me: Player) -> Request:
        me.open(stage.nodes.endpoints(first="n3"), client="new")
        first_call = me.send("increment", client="new", key="first", by=1)
        early[me].error("refused", "unknown")
        expect_fields(me.ok("get", key="k", stale=True), value="v")
        return first_call

    @stage.each
    def errors(me: Player) -> dict[str, Json]:
        write = increment(me, "late", timeout_ms=1500)
        me.send("get", key="k", timeout_ms=1500).error("refused", "timed_out")
        return {"early": early[me].error("refused", "unknown"),
                "late": write.error("refused", "unknown")}

    stage.each(lambda me: me.send("wait_ready", timeout_ms=300).error("refused", "timed_out"))
    stage.nodes.heal()

    @stage.each
    def _(me: Player) -> None:
        expect_fields(first_calls[me].ok(), sum=1)
        for key, error in errors[me].items():
            if error["kind"] == "refused":
                expect_fields(error, reason="NO_MAJORITY")
                expect_equal(me.value_of(key), None)
            else:
                expect_fields(increment(me, key, request_id=id_of(error)).ok(), sum=1)


@scenario(without=("cpp", "cpp-shared", "python"))
def a_cancelled_call_ends_at_once_and_the_client_goes_on(stage: Stage) -> None:
    stage.open()
    stage.each(lambda me: increment(me).ok())
    stage.nodes.lose(EVERYTHING)

    @stage.each
    def _(me: Player) -> None:
        read, write = me.send("get", key="n"), increment(me, "other")
        me.send("get", key="n", timeout_ms=200).error("timed_out", "unreachable")
        with at_most(5, "the end of cancelled calls"):
            me.cancel(read).error("cancelled")
            me.cancel(write).error("cancelled", "unknown")

    stage.nodes.heal()
    stage.each(lambda me: expect_fields(increment(me).ok(), sum=2))
    stage.each(lambda me: expect_equal(me.value_of("other"), None))


@scenario()
def a_write_that_failed_for_certain_does_not_come_after_the_outage(stage: Stage) -> None:
    stage.nodes.hide()

    @stage.each
    def _(me: Player) -> None:
        relay = stage.relay(stage.nodes.cluster.endpoints("n1"))
        for client in ("main", "new"):
            me.open([relay.address], client=client)
        me.ok("put", key="k", value="v")
        relay.flows.clear()
        puts = {f"{client}/{ms}": me.send("put", client, key=f"{client}/{ms}", value="v",
                                          timeout_ms=ms)
                for client in ("main", "new") for ms in (5, 50, 200, 400)}
        for key in list(puts):
            client, _, ms = key.partition("/")
            entries = [{"key": f"{key}/{name}", "value": "v"} for name in "ab"]
            many = me.send("put_many", client, entries=entries, timeout_ms=int(ms))
            puts |= {entry["key"]: many for entry in entries}
        errors = {key: put.error("unknown", "timed_out", "unreachable")
                  for key, put in puts.items()}
        relay.flows.set()
        for client in ("main", "new"):
            me.ok("increments", client=client, key="n", times=4)
        for key, error in errors.items():
            expect(error["kind"] == "unknown" or not me.value_of(key), f"no key {key}", error)


@scenario()
def calls_and_watches_go_on_when_a_proxy_breaks_their_streams(stage: Stage) -> None:
    address = start_mock(stage, "breaking")

    @stage.each
    def _(me: Player) -> None:
        me.open([address])
        for keys in ("a", "bcd"):  # Alone, and in a pipeline.
            for call in ({"op": "get"}, {"op": "put", "value": "v"}):
                for request in [me.send(key=key, **call) for key in keys]:
                    request.ok()
        await_event(me.send("watch", key="k"), "put k resumed")


def await_move(me: Player, endpoints: list[str], timeout_ms: int, **call: str) -> None:
    """Waits until a new client's calls succeed, and none of them fails at the first endpoint."""
    client = str(len(me.clients))
    me.open(endpoints, client=client, record_attempts=True, timeout_ms=timeout_ms)

    def failures() -> int:
        return sum(each["failed"] and each["endpoint"] == endpoints[0]
                   for each in me.ok("attempts", client=client)["attempts"])

    def has_moved() -> bool:
        time.sleep(0.1)  # A refusal that was held has come by then, too late for its call.
        me.send("get", client, key="0", stale=True).answer()  # It says nothing about the owner.
        before = failures()
        answers = [me.send(client=client, key=str(key), **call).answer() for key in range(4)]
        return all("ok" in answer for answer in answers) and failures() == before

    eventually(f"{call} in {timeout_ms} ms avoids the first endpoint", has_moved, within=15)


@scenario()
def a_client_leaves_a_lost_owner_even_if_no_call_has_time_for_a_retry(stage: Stage) -> None:
    mocks = {kind: start_mock(stage, kind).split() for kind in ("refusing", "holding", "stuck")}
    silent = stage.relay(mocks["stuck"][0])
    silent.lose(EVERYTHING)

    @stage.each
    def _(me: Player) -> None:
        await_move(me, mocks["holding"], TIMEOUT_MS, op="get")
        await_move(me, mocks["holding"], SHORT_MS, op="get")
        await_move(me, mocks["refusing"], SHORT_MS, op="put", value="v")
        await_move(me, mocks["stuck"], SHORT_MS, op="put", value="v")
        await_move(me, [silent.address, mocks["stuck"][1]], SHORT_MS, op="get")
