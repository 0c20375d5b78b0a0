"""An append gets the next position of its log, at most once, and together with its transaction."""

import time

from driver import Json, Request
from expect import eventually, expect, expect_each_once, expect_equal, expect_fields
from operations_test import HOUR_MS, hours_left, put
from ranges_test import scan
from relay import ANSWERS
from retries_test import id_of
from scans_test import keys_of
from stage import Player, Stage, scenario, step
from transactions_test import runs_of

LOG = "{t}log"


def append(value: str, log: str = LOG, **options: object) -> Json:
    return {"action": "append", "key": log, "value": value} | options


def get(key: str) -> Json:
    return {"action": "get", "key": key}


def event_key(position: int, log: str = LOG) -> str:
    return f"{log}/{position:020}"


def events(me: Player, log: str = LOG, **fields: object) -> list[tuple[int, str]]:
    found = me.send("events", "main", key=log, **fields).ok()["events"]
    return [(event["position"], event["value"]) for event in found]


def expect_log(me: Player, values: list[str], log: str = LOG) -> None:
    expect_equal(events(me, log, after=0), list(enumerate(values, 1)))


def positions_of(answer: Json) -> dict[str, int]:
    return {each["key"]: each["position"] for each in answer.get("positions", [])}


@step()
def appends_get_consecutive_positions_and_are_stored_in_ordinary_keys(me: Player) -> None:
    log, values = "orders/{t}", ["first", "", "".join(map(chr, range(256)))]
    for position, value in enumerate(values, 1):
        expect_fields(me.ok("append", key=log, value=value), position=position)
    stored = {entry["key"]: entry["value"] for entry in me.ok("scan", prefix="")["entries"]}
    expect_equal(stored, {log: "3"} | {event_key(position, log): value
                                       for position, value in enumerate(values, 1)})
    expect_log(me, values, log)


@step()
def concurrent_appenders_leave_no_gap_and_no_function_runs_again(me: Player) -> None:
    lone = {f"lone {number}": me.send("append", key=LOG, value=f"lone {number}")
            for number in range(8)}
    functions = {f"function {number}": me.send("function", steps=[
        get(f"k{number}"), put(f"k{number}", ""), append(f"function {number}")])
        for number in range(8)}
    for request in functions.values():
        request.ok()
        expect_equal(runs_of(request), [1])
    told = {value: request.ok()["position"] for value, request in lone.items()}
    found = {value: position for position, value in events(me)}
    expect_equal(sorted(found), sorted(lone | functions))
    expect_each_once(list(found.values()))
    expect_fields(found, **told)


@step()
def appends_may_stand_anywhere_in_a_batch_a_transaction_and_a_function(me: Player) -> None:
    def items(op: str, key: str) -> list[Json]:
        return [put(f"{key}1", op), append(f"{op} a"), append(op, "{t}other"), put(f"{key}2", op),
                append(f"{op} b")]

    expect_equal(positions_of(me.ok("batch", items=items("batch", "{t}k"))),
                 {LOG: 2, "{t}other": 1})
    expect_equal(positions_of(me.ok("transact", items=items("transact", "k"))),
                 {LOG: 4, "{t}other": 2})
    me.ok("function", steps=items("function", "f"))
    ops = ["batch", "transact", "function"]
    expect_log(me, [f"{op} {letter}" for op in ops for letter in "ab"])
    expect_log(me, ops, "{t}other")
    expect_equal([me.value_of(key) for key in ("{t}k2", "k2", "f2")], ops)


@step()
def a_transaction_that_is_not_written_takes_no_position(me: Player) -> None:
    for op, key in ("batch", "{t}k"), ("transact", "k"):
        failed = me.ok(op, items=[put(key, "", if_exists=True), append("failed")])
        expect_fields(failed, written=False, failed_key=key)
        expect_equal(positions_of(failed), {})
    me.ok("put", key="r/a", value="")
    expect_fields(me.ok("transact", items=[{"action": "empty", "prefix": "r/"}, append("failed")]),
                  written=False, range_failed=True)
    expect_fields(me.ok("append", key=LOG, value="first"), position=1)


@step()
def the_conditions_of_any_append_item_test_the_counter_before_all_appends(me: Player) -> None:
    for op, second in (("batch", append("b", if_exists=False)),
                       ("transact", append("b", if_value="2"))):
        items = [append("a"), second]
        expect_fields(me.ok(op, items=items), written=True)
        expect_fields(me.ok(op, items=items), written=False, failed_key=LOG)
    expect_log(me, ["a", "b", "a", "b"])


@step()
def events_have_the_order_in_which_their_transactions_have_written_a_key(me: Player) -> None:
    """Each function finds the name of the previous writer in the key, by a scan."""
    requests = {str(number): me.send("function", steps=[
        scan("r/"), put("r/last", str(number)), append(str(number))]) for number in range(4)}
    previous = {name: [entry["value"] for entry in request.ok()["scans"][0]]
                for name, request in requests.items()}
    order = [value for _, value in events(me)]
    expect_equal([previous[name] for name in order], [[], *([name] for name in order[:3])])
    for request in [me.send("transact", items=[put("r/last", name), append(name)])
                    for name in "abcdef"]:
        request.ok()
    expect_equal(events(me, after=9), [(10, me.value_of("r/last"))])


@step()
def an_append_makes_a_function_run_again_only_if_that_has_read_the_log(me: Player) -> None:
    def expect_runs(log: str, steps: list[Json], runs: list[int]) -> Json:
        request = me.send("function", steps=steps, gated=True)
        request.note("run")
        me.ok("append", key=log, value="other")
        me.ok("proceed", target=request.id)
        request.ok()
        expect_equal(runs_of(request), runs)
        expect_log(me, ["other", "own"], log)
        return request.ok()

    expect_runs("{t}a", [get("k"), append("own", "{t}a"), put("k", "")], [1])
    expect_runs("{t}b", [scan("r/"), append("own", "{t}b")], [1])
    expect_runs("{t}c", [get("{t}c"), append("own", "{t}c")], [1, 2])
    expect_runs("{t}d", [append("own", "{t}d"), get("{t}d")], [1, 2])
    scanned = expect_runs("{t}e", [append("own", "{t}e"), scan("{t}e")], [1, 2])["scans"][0]
    expect_equal([entry["value"] for entry in scanned], ["1", "other"])  # Without its own append.


@step()
def a_ttl_applies_to_the_event_and_not_to_the_counter(me: Player) -> None:
    me.ok("append", key=LOG, value="", ttl_ms=HOUR_MS)
    me.ok("append", key=LOG, value="")
    me.ok("transact", items=[append("", ttl_ms=2 * HOUR_MS)] * 2)
    me.ok("function", steps=[append("", ttl_ms=3 * HOUR_MS)])
    me.ok("append", key=LOG, value="", expires_at_ms=round(1000 * time.time()) + 4 * HOUR_MS)
    expect_equal([hours_left(me, event_key(position)) for position in range(1, 7)],
                 [1, None, 2, 2, 3, 4])
    mixed = [append("", ttl_ms=HOUR_MS), append("")]
    me.send("transact", items=mixed).error("bad_input")
    me.send("function", steps=mixed).error("bad_input")
    expect_equal((me.value_of(LOG), hours_left(me, LOG)), ("6", None))


@scenario()
def an_append_whose_answer_is_lost_counts_once(stage: Stage) -> None:
    """Some calls outlast the loss, and the program repeats the others under their ids."""
    calls: dict[str, Json] = {
        "{t}lone": {"op": "append", "key": "{t}lone", "value": "v"},
        "{t}items": {"op": "transact", "items": [put("k", ""), append("v", "{t}items")]},
        "{t}function": {"op": "function", "steps": [put("f", ""), append("v", "{t}function")]}}
    repeated: list[Json] = [{"op": "append", "key": LOG, "value": "v"},
                            {"op": "transact", "items": [put("r", ""), append("v", "{t}other")]}]
    stage.open()
    stage.each(lambda me: [me.ok(**call) for call in (*calls.values(), *repeated)])
    stage.nodes.lose(ANSWERS)
    patient: dict[Player, list[Request]] = {}

    @stage.each
    def ids(me: Player) -> list[str]:
        hasty = [me.send(timeout_ms=1500, **call) for call in repeated]
        patient[me] = [me.send(**call) for call in calls.values()]
        eventually("an append is applied",
                   lambda: stage.nodes.value_of(me.space + "{t}lone") != "1")
        return [id_of(request.error("unknown")) for request in hasty]

    stage.nodes.heal()

    @stage.each
    def _(me: Player) -> None:
        lone, items, _function = map(Request.ok, patient[me])
        expect_equal((lone["position"], positions_of(items)), (2, {"{t}items": 2}))
        for _ in range(2):
            lone, items = (me.ok(request_id=id, **call) for id, call in zip(ids[me], repeated))
            expect_equal((lone["position"], positions_of(items)), (2, {"{t}other": 2}))
        for log in (*calls, LOG, "{t}other"):
            expect_log(me, ["v", "v"], log)


@step()
def a_bad_append_is_refused_and_writes_nothing(me: Player) -> None:
    def expect_refusal(op: str, says: str, **fields: object) -> None:
        error = me.send(op, "main", **fields).error("refused", says=says)
        expect_fields(error, reason="BAD_REQUEST")

    expect_refusal("append", "{", key="untagged", value="")
    expect_refusal("events", "{", key="untagged")
    expect_refusal("follow", "{", key="untagged")
    expect_refusal("trim", "{", key="untagged", through=1)
    expect_refusal("transact", "tag", items=[append("", "{a}log"), append("", "{b}log")])
    expect_refusal("function", "tag", steps=[append("", "{a}log"), append("", "{b}log")])
    expect_refusal("transact", "", items=[put(event_key(1), ""), append("")])
    for write in (put(LOG, "7"), {"action": "delete", "key": LOG},
                  {"action": "increment", "key": LOG, "by": 1}):
        me.send("transact", items=[write, append("")]).error("bad_input", "refused")
        for steps in [write, append("")], [append(""), write]:
            me.send("function", steps=steps).error("bad_input")
    me.send("transact", items=[append("")] * 1001).error("bad_input", "refused", says="1000")
    longest = "{t}".ljust(4096 - 21 - len(me.space), "x")
    error = me.send("append", key=longest + "x", value="").error("refused")
    expect(error["reason"] in ("KEY_TOO_LARGE", "BAD_REQUEST"), "a refusal of the name", error)
    expect_equal(keys_of(me.ok("scan", prefix="")), [])
    expect_fields(me.ok("append", key=longest, value=""), position=1)


@step()
def an_append_never_overwrites_an_event_whatever_the_counter_says(me: Player) -> None:
    me.ok("transact", items=[append("a"), append("b")])
    for counter, says in ("text", "counter"), ("-1", "counter"), ("1", "kvctl events repair"):
        me.ok("put", key=LOG, value=counter)
        for request in (me.send("append", key=LOG, value="new"),
                        me.send("function", steps=[put("k", ""), append("new")])):
            expect_fields(request.error("refused", says=says), reason="BAD_REQUEST")
        expect_equal(me.value_of(LOG), counter)
    me.ok("put", key=LOG, value="2")
    expect_log(me, ["a", "b"])
    expect_equal(me.value_of("k"), None)
