"""A large collection of the Redis port ends no scan, watch or map, and never passes for a value."""

import json

from driver import Json
from expect import eventually, expect_equal, expect_fields
from stage import Player, Stage, scenario
from transactions_test import transfer
from watches_test import await_event, events_of, watch

LARGE, PLAIN = ("", True), ("1", False)


def contents(entries: list[Json]) -> list[tuple[str, bool]]:
    return sorted((entry["value"], entry.get("has_parts", False)) for entry in entries)


@scenario()
def a_key_with_parts_is_marked_and_has_no_value(stage: Stage) -> None:
    stage.open()

    def put_with_parts(key: str) -> None:
        lines = ({"key": key, "root": "MTIz", "parts": 1}, {"key": key, "part": 1, "data": "MTIz"})
        stage.nodes.kvctl("import", "-", stdin="".join(f"{json.dumps(line)}\n" for line in lines))

    @stage.each
    def _(me: Player) -> None:
        put_with_parts(me.space + "a")
        me.ok("mirror", prefix="")
        changes = watch(me, prefix="")
        put_with_parts(me.space + "b")
        await_event(changes, "put b")
        me.ok("put", key="c", value="1")
        await_event(changes, "put c 1")
        eventually("the map has all keys", lambda: len(me.ok("mirrored")["entries"]) == 3)
        expect_equal(contents(events_of(changes.notes)), [LARGE, LARGE, PLAIN])
        for answer in (me.ok("mirrored"), me.ok("scan", prefix=""),
                       me.ok("scan_page", prefix="", limit=3), me.ok("read", keys=list("abc")),
                       me.ok("get_many", keys=list("abc"))):
            expect_equal(contents(answer["entries"]), [LARGE, LARGE, PLAIN])
        expect_fields(transfer(me, "a", "c").error("refused"), reason="BAD_REQUEST")
        expect_equal(contents([me.ok("get", key="a")]), [LARGE])
        expect_fields(me.ok("delete_many", keys=list("ab")), deleted=2)
