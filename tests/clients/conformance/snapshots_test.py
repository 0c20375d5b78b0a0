"""A snapshot has its ranges as they were at one moment, or is refused."""

from driver import Json, Request
from expect import expect_equal, expect_fields
from operations_test import put
from scans_test import keys_of
from stage import Player, Stage, at_most, scenario, step


def snapshot(me: Player, *ranges: Json) -> Request:
    request = me.send("snapshot", ranges=list(ranges))
    request.note("open")
    return request


def pairs_of(entries: list[Json]) -> list[str]:
    return [f"{entry['key']}={entry['value']}" for entry in entries]


@step()
def all_scans_and_counts_of_a_snapshot_have_one_moment(me: Player) -> None:
    me.ok("transact", items=[put(key, "old") for key in ("a/1", "a/2", "a/3", "b1", "b2", "c")])
    both = snapshot(me, {"prefix": "a/"}, {"start": "b", "end": "b2"}).id
    one = snapshot(me, {"prefix": "a/"})
    first = me.ok("scan_page", snapshot=both, prefix="a/", limit=2)
    me.ok("transact", items=[put("a/0", "new"), put("a/3", "new"), put("a/4", "new"),
                             {"action": "delete", "key": "b1"}])
    second = me.ok("scan_page", snapshot=both, prefix="a/", limit=2, cursor=first["cursor"])
    expect_equal(pairs_of(first["entries"] + second["entries"]), ["a/1=old", "a/2=old", "a/3=old"])
    expect_equal(keys_of(me.ok("scan", snapshot=both, start="b", end="b2")), ["b1"])
    expect_equal(keys_of(me.ok("scan", snapshot=one.id, reverse=True, limit=2)), ["a/3", "a/2"])
    expect_fields(me.ok("count", snapshot=both, prefix="a/"), count=3)
    expect_fields(me.ok("count", snapshot=one.id), count=3)
    me.cancel(one).ok()
    expect_fields(me.ok("count", snapshot=snapshot(me, {"prefix": "a/"}).id), count=5)


@step()
def a_snapshot_refuses_bad_ranges_and_scans_outside_of_its_own(me: Player) -> None:
    many = [{"prefix": f"{number}/"} for number in range(17)]
    me.send("snapshot", ranges=many).error("bad_input", "refused", says="16")
    me.send("snapshot", ranges=[{"start": "b", "end": "a"}]).error("bad_input", says="upside down")
    narrow = snapshot(me, *many[:16]).id
    for op in ("scan", "count"):
        me.send(op, snapshot=narrow, prefix="1").error("bad_input", "refused", says="snapshot")
        me.send(op, snapshot=narrow).error("bad_input", "refused")


@scenario()
def a_snapshot_outlives_its_owner_and_its_release_waits_for_no_outage(stage: Stage) -> None:
    stage.open()

    @stage.each
    def taken(me: Player) -> tuple[Request, str]:
        me.ok("transact", items=[put("{tag}a", ""), put("{tag}b", "")])
        request = snapshot(me, {"prefix": "{tag}"})
        me.ok("put", key="{tag}b", value="new")
        return request, me.ok("scan_page", snapshot=request.id, limit=1)["cursor"]

    stage.nodes.kill(stage.nodes.owner_of("{tag}"))

    @stage.each
    def _(me: Player) -> None:
        request, cursor = taken[me]
        rest = me.ok("scan_page", snapshot=request.id, limit=1, cursor=cursor)
        expect_equal(pairs_of(rest["entries"]), ["{tag}b="])

    # No state survives its process. But a replica that replays the mark of a snapshot keeps the
    # state again, if a page or a renewal has told it by then that the snapshot is in use.
    stage.nodes.restart_unobserved(f"{{tag}}after restart {stage.folder.name}")

    @stage.each
    def _(me: Player) -> None:
        request, cursor = taken[me]
        rest = me.send("scan_page", snapshot=request.id, limit=1, cursor=cursor)
        expect_fields(rest.error("refused"), reason="NOT_FOUND")

    stage.nodes.hide()

    @stage.each
    def _(me: Player) -> None:
        with at_most(10, "the release"):  # The client's timeout is twice as long.
            me.cancel(taken[me][0]).ok()
