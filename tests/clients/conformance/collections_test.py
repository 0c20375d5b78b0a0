"""A large collection or string of the Redis port never passes for an empty value.

The clients for C++ and Go refuse the call, unless they accept parts. Those for Python and Node
return the entry, and refuse its value.
"""

import json

from driver import Json
from expect import eventually, expect, expect_equal, expect_fields
from ranges_test import delete_prefix, scan
from snapshots_test import snapshot
from stage import Player, Stage, scenario
from transactions_test import transfer
from watches_test import await_event, await_mirrored, events_of, watch

REFUSE_VALUES = ("python", "python-aio", "node")
PLAIN = ("1", False)


def put_with_parts(stage: Stage, key: str) -> None:
    lines = ({"key": key, "root": "MTIz", "parts": 1}, {"key": key, "part": 1, "data": "MTIz"})
    stage.nodes.kvctl("import", "-", stdin="".join(f"{json.dumps(line)}\n" for line in lines))


def contents(entries: list[Json]) -> list[tuple[str, bool]]:
    """Keys with parts come first. A value that the client refuses is replaced by the reason."""
    return [(entry.get("value", entry.get("value_refused")), entry.get("has_parts", False))
            for entry in sorted(entries, key=lambda entry: not entry.get("has_parts"))]


def reads_of_all_keys(me: Player) -> list[Json]:
    return [{"op": "scan", "prefix": ""}, {"op": "scan_page", "prefix": "", "limit": 3},
            {"op": "scan", "prefix": "", "snapshot": snapshot(me, {"prefix": ""}).id},
            {"op": "read", "keys": list("abc")}, {"op": "get_many", "keys": list("abc")}]


@scenario()
def a_key_with_parts_is_marked_and_has_no_value(stage: Stage) -> None:
    @stage.each
    def _(me: Player) -> None:
        refuses_values = me.name in REFUSE_VALUES
        me.open(stage.nodes.endpoints(), "main",
                **({} if refuses_values else {"accepts_parts": True}))
        large = ("BAD_REQUEST" if refuses_values else "", True)
        put_with_parts(stage, me.space + "a")
        me.ok("mirror", prefix="")
        changes = watch(me, prefix="")
        put_with_parts(stage, me.space + "b")
        await_event(changes, "put b")
        me.ok("put", key="c", value="1")
        await_event(changes, "put c 1")
        eventually("the map has all keys", lambda: len(me.ok("mirrored")["entries"]) == 3)
        expect_equal(contents(events_of(changes.notes)), [large, large, PLAIN])
        for read in ({"op": "mirrored"}, *reads_of_all_keys(me)):
            expect_equal(contents(me.ok(**read)["entries"]), [large, large, PLAIN])
        expect_equal(contents([me.ok("get", key="a")]), [large])
        for function in (transfer(me, "a", "c"), me.send("function", steps=[scan("")])):
            expect_fields(function.error("refused"), reason="BAD_REQUEST")
        expect_fields(me.ok("delete_many", keys=list("ab")), deleted=2)


@scenario(without=REFUSE_VALUES)
def a_call_that_meets_a_key_with_parts_is_refused_by_default(stage: Stage) -> None:
    stage.open()

    @stage.each
    def _(me: Player) -> None:
        me.ok("put", key="a", value="1")
        changes = watch(me, prefix="")
        put_with_parts(stage, me.space + "b")
        calls = [{"op": "get", "key": "b"}, {"op": "watch", "key": "b"},
                 {"op": "mirror", "prefix": ""}, *reads_of_all_keys(me)]
        for request in (changes, *(me.send(**call) for call in calls)):
            error = request.error("refused")
            expect_fields(error, reason="BAD_REQUEST")
            expect(f'{me.space}b"' in error["message"], "the key in the message", error)
        expect_equal(contents(events_of(changes.notes)), [PLAIN])


@scenario()
def a_map_follows_on_when_a_key_with_parts_is_gone(stage: Stage) -> None:
    stage.open()

    @stage.each
    def _(me: Player) -> None:
        me.ok("put", key="a", value="1")
        me.ok("mirror", prefix="")
        put_with_parts(stage, me.space + "a")
        me.ok("put", key="b", value="1")
        shown = contents(me.ok("mirrored")["entries"])
        expect(all(value for value, _ in shown), "no empty value", shown)
        me.ok("delete", key="a")
        eventually("the map lacks the key", lambda: all(
            entry["key"] != "a" for entry in me.ok("mirrored")["entries"]))
        await_mirrored(me, {"b": "1"})


@scenario()
def what_needs_no_value_treats_a_key_with_parts_like_any_other(stage: Stage) -> None:
    stage.open()

    @stage.each
    def _(me: Player) -> None:
        for key in ("a", "b"):
            put_with_parts(stage, me.space + key)
        expect_fields(me.ok("put", key="a", value="1", if_value=""), written=False)
        expect_fields(me.ok("lock", key="a", ttl_ms=10_000, wait_ms=500), acquired=False)
        expect_fields(me.ok("count", prefix="", snapshot=snapshot(me, {"prefix": ""}).id), count=2)
        me.ok("function", steps=[delete_prefix("a")])
        expect_fields(me.ok("delete_prefix", prefix=""), deleted=1)
