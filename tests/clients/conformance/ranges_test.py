"""A transaction commits only if the ranges that it has read are unchanged."""

import itertools

from connections_test import start_mock
from driver import Json
from expect import eventually, expect_each_once, expect_equal, expect_fields
from operations_test import put
from scans_test import keys_of
from snapshots_test import pairs_of
from stage import Player, Stage, scenario, step
from transactions_test import runs_of


def scan(prefix: str, **fields: object) -> Json:
    return {"action": "scan", "prefix": prefix} | fields


def delete(key: str) -> Json:
    return {"action": "delete", "key": key}


def delete_prefix(prefix: str) -> Json:
    return {"action": "delete_prefix", "prefix": prefix}


@step()
def a_scan_in_a_function_sees_the_writes_of_its_run(me: Player) -> None:
    me.ok("transact", items=[put(f"r/{key}", "1") for key in "abcef"])
    writes = [delete("r/a"), delete("r/b"), put("r/d", "2"), put("r/f", "2"), put("s", "2"),
              *({"action": "increment", "key": key, "by": 5} for key in ("r/e", "r/g"))]
    scans = [scan("r/"), scan("r/", limit=1), scan("r/", limit=2, reverse=True),
             scan("r/", start="r/d", end="r/f")]
    found = me.ok("function", steps=writes + scans)["scans"]
    after = ["r/c=1", "r/d=2", "r/e=6", "r/f=2", "r/g=5"]
    expect_equal(list(map(pairs_of, found)), [after, after[:1], after[:2:-1], after[1:3]])
    expect_equal(pairs_of(me.ok("scan", prefix="r/")["entries"]), after)


@step()
def a_function_runs_again_if_a_range_that_it_has_read_has_changed(me: Player) -> None:
    def runs(steps: list[Json], change: Json) -> int:
        request = me.send("function", steps=steps, gated=True)
        request.note("run")
        me.ok("transact", items=[change])
        me.ok("proceed", target=request.id)
        request.ok()
        return runs_of(request)[-1]

    writing = [scan("r/"), put("out", "")]
    for change in (put("r/a", "1"), put("r/a", "2"), delete("r/a")):
        expect_equal(runs(writing, change), 2)
    expect_equal(runs([scan("r/")], put("r/a", "1")), 2)  # A run that writes nothing confirms.
    expect_equal(runs(writing, put("r0", "")), 1)
    me.ok("put", key="r/b", value="")
    expect_equal(runs([scan("r/", limit=1), put("out", "")], put("r/z", "")), 1)
    expect_equal(runs([put("r/own", ""), delete_prefix("r/"), put("r/kept", "")], put("r/new", "")),
                 2)
    expect_equal(keys_of(me.ok("scan", prefix="r/")), ["r/kept"])


@step()
def sixteen_functions_that_insert_into_one_range_all_finish_in_turn(me: Player) -> None:
    requests = [me.send("function", steps=[scan("r/"), put(f"r/{number}", "")], timeout_ms=28_000)
                for number in range(16)]
    expect_each_once([len(request.ok()["scans"][0]) + 1 for request in requests])
    expect_fields(me.ok("function", steps=[scan("r/", stop_at=16), put("r/x", "")]), stopped=True)
    expect_equal(me.value_of("r/x"), None)


@step()
def a_transaction_can_require_an_empty_range(me: Player) -> None:
    empty = {"action": "empty", "prefix": "r/"}
    expect_fields(me.ok("transact", items=[empty]), written=True)
    expect_fields(me.ok("transact", items=[empty, put("r/a", "1")]), written=True)
    expect_fields(me.ok("transact", items=[put("r/b", "1"), empty]), written=False,
                  range_failed=True, failed_key="r/")
    beside = {"action": "empty", "start": "r/b", "end": "r/c"}
    failed = me.ok("transact", items=[put("r/a", "2", if_exists=False), beside])
    expect_equal((failed["failed_key"], bool(failed.get("range_failed"))), ("r/a", False))
    me.send("batch", items=[put("r/b", "1"), beside]).error("bad_input", "refused")
    expect_equal(pairs_of(me.ok("scan", prefix="r/")["entries"]), ["r/a=1"])


@step()
def a_function_beyond_the_limits_of_ranges_is_refused_and_writes_nothing(me: Player) -> None:
    def expect_refusal(steps: list[Json], words: str) -> None:
        request = me.send("function", steps=[put("out", ""), *steps])
        request.error("bad_input", "refused", says=words)

    me.ok("batch", items=[put(f"{{t}}{number:04}", "") for number in range(1000)])
    me.ok("put", key="{t}1000", value="")
    expect_refusal([delete_prefix("{t}")], "1000")
    expect_refusal([scan("{t}", start=f"{{t}}{number:04}") for number in range(11)], "limit")
    expect_refusal([scan(f"{{t}}none{number}/") for number in range(17)], "16")
    expect_refusal([scan("", start="b", end="a")], "upside down")
    everything = {"op": "function", "client": me.space + "main", "steps": [delete_prefix("")]}
    me.driver.send(everything, space="").error("bad_input", says="empty")
    expect_equal((me.value_of("out"), me.value_of("{t}0000")), (None, ""))
    me.ok("function", steps=[delete_prefix("{t}0")])
    expect_equal(keys_of(me.ok("scan", prefix="")), ["{t}1000"])


@scenario(in_background=True)
def a_transaction_with_a_range_check_may_be_silent_five_times_as_long(stage: Stage) -> None:
    address = start_mock(stage, "slow_commits")

    @stage.each
    def _(me: Player) -> None:
        numbers = itertools.count()

        def attempts(op: str, field: str, *check: Json) -> int:
            """Of a commit that takes 0.9 s, by a new client that knows the node as fast."""
            client = str(next(numbers))
            me.open([address], client=client)
            for _ in range(8):
                me.ok("transact", client=client, items=[put("fast", "")])
            me.ok(op, client=client, **{field: [put(f"{client}/slow", ""), *check]})
            return int(me.ok("get", client=client, key=f"{client}/slow")["value"])

        # A busy machine can add an attempt, or raise the usual response time and so save one.
        eventually("a commit without a range check is repeated",
                   lambda: attempts("transact", "items") > 1)
        eventually("a commit that requires an empty range takes one attempt",
                   lambda: attempts("transact", "items", {"action": "empty", "prefix": "r/"}) == 1)
        eventually("the commit of a function that has scanned takes one attempt",
                   lambda: attempts("function", "steps", scan("r/")) == 1)
