"""A client sends no more than a node answers, and outlasts the calls that a node sheds."""

import itertools

from connections_test import start_mock
from expect import eventually, expect, expect_fields
from stage import Player, Stage, scenario
from watches_test import await_event

LARGE = "v" * 20_000


@scenario()
def behind_a_full_window_a_large_write_is_not_sent_and_a_small_one_passes(stage: Stage) -> None:
    @stage.each
    def _(me: Player) -> None:
        me.open([start_mock(stage, "stalling")])
        first = me.send("put", key="first", value="v" * ((4 << 20) - 1000))
        eventually("the first put arrives", lambda: "first" in str(me.value_of("stalled")))
        numbers = itertools.count()

        def is_held_back() -> bool:  # A put may pass between two attempts of the first.
            key = f"<{next(numbers)}>"
            error = me.send("put", key=key, value=LARGE, timeout_ms=200).error(
                "timed_out", "unknown", "unreachable")
            if error["kind"] != "unknown":
                expect(key not in str(me.value_of("stalled")), "that the put was not sent")
            return error["kind"] == "timed_out" and "not sent, because" in error["message"]

        eventually("a put fails as not sent", is_held_back)
        patient = me.send("put", key="patient", value=LARGE)
        me.ok("put", key="small", value="v")
        me.ok("get", key="go on")
        first.ok()
        patient.ok()


@scenario()
def writes_that_wait_for_a_frozen_node_go_to_another(stage: Stage) -> None:
    stage.open()
    stage.each(lambda me: me.ok("put", key="k", value=LARGE))
    stage.nodes.freeze("n1")

    @stage.each
    def _(me: Player) -> None:
        # The condition fails, so that the nodes need not keep the values.
        for put in [me.send("put", key="k", value="v" * 500_000, if_version=0) for _ in range(12)]:
            expect_fields(put.ok(), written=False)


@scenario()
def a_call_that_is_shed_is_repeated_under_its_id_and_a_watch_resumes(stage: Stage) -> None:
    address = start_mock(stage, "shedding")

    @stage.each
    def _(me: Player) -> None:
        me.open([address])
        for keys in ("a", "bcde"):  # Alone, and in a pipeline.
            for call in ({"op": "get"}, {"op": "put", "value": LARGE}):
                for request in [me.send(key=key, **call) for key in keys]:
                    request.ok()
        me.send("put", key="always", value="v", timeout_ms=1500).error("unknown")
        await_event(me.send("watch", key="k"), "put k resumed")
