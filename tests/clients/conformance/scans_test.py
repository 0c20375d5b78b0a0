"""Ranges of keys: in both directions, page by page, and deleted."""

from typing import Any

from driver import Json
from expect import expect_equal, expect_fields
from operations_test import put
from stage import Player, Stage, scenario, step


def keys_of(answer: Json) -> list[str]:
    return [entry["key"] for entry in answer["entries"]]


def two_pages(me: Player, **scan: Any) -> list[list[str]]:
    """Another client reads the second page, which is the last."""
    first = me.ok("scan_page", **scan)
    second = me.ok("scan_page", client="other", cursor=first["cursor"], **scan)
    expect_fields(second, cursor=None)
    return [keys_of(first), keys_of(second)]


@step()
def a_scan_and_the_deletion_of_a_prefix_go_through_all_pages(me: Player) -> None:
    keys = [f"k/{number:04}" for number in range(2100)]
    for first in range(0, len(keys), 700):
        me.ok("transact", items=[put(key, key[2:]) for key in keys[first:first + 700]])
    me.ok("transact", items=[put("k", ""), put("k0", "")])
    entries = me.ok("scan", prefix="k/")["entries"]
    expect_equal([(each["key"], each["value"]) for each in entries], [(k, k[2:]) for k in keys])
    expect_equal(entries[0]["version"], me.ok("get", key=keys[0])["version"])
    part = me.ok("scan", start=keys[10], end=keys[20])["entries"]
    expect_equal([entry["key"] for entry in part], keys[10:20])
    expect_equal(keys_of(me.ok("scan", prefix="k/", limit=1001)), keys[:1001])
    expect_equal(keys_of(me.ok("scan", prefix="k/", atomic=False)), keys)
    me.send("delete_prefix", prefix="k/", atomic=True).error("bad_input", "refused", says="1000")
    expect_fields(me.ok("delete_prefix", prefix="k/00", atomic=False), deleted=100)
    expect_fields(me.ok("delete_prefix", prefix="k/"), deleted=2000)
    expect_fields(me.ok("delete_prefix", prefix="k/"), deleted=0)
    expect_equal(keys_of(me.ok("scan", prefix="")), ["k", "k0"])


@scenario()
def a_page_of_a_scan_is_full_and_any_client_goes_on_from_its_cursor(stage: Stage) -> None:
    stage.open()

    @stage.each
    def _(me: Player) -> None:
        me.open(stage.nodes.endpoints("n2"), client="other")
        large = "v" * 530_000  # A node's page has room for one.
        me.ok("transact", items=[put(key, large if key in "ab" else "") for key in "abcde"])
        expect_equal(two_pages(me, prefix="", limit=3), [list("abc"), list("de")])


@scenario()
def a_reverse_scan_has_the_same_range(stage: Stage) -> None:
    stage.open()

    @stage.each
    def _(me: Player) -> None:
        me.open(stage.nodes.endpoints("n2"), client="other")
        me.ok("transact", items=[put(key, "") for key in "abcde"])
        expect_equal(keys_of(me.ok("scan", start="b", end="e", reverse=True)), list("dcb"))
        expect_equal(keys_of(me.ok("scan", prefix="", reverse=True, limit=2)), list("ed"))
        expect_equal(two_pages(me, prefix="", reverse=True, limit=3), [list("edc"), list("ba")])
