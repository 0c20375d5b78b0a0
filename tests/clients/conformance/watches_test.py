"""A watch has no gap and takes no step back, and the map follows it."""

import itertools
import time

from driver import Json, Request
from expect import PATIENCE, eventually, expect, expect_equal
from relay import EVERYTHING
from stage import Player, Stage, scenario, step


def watch(me: Player, **fields: object) -> Request:
    request = me.send("watch", "main", **fields)
    request.note("caught_up")
    return request


def events_of(notes: list[Json]) -> list[Json]:
    return [event for note in notes for event in note.get("events", [])]


def story_of(request: Request) -> list[str]:
    return [f"{event['kind']} {event['key']} {event.get('value', '')}".strip()
            for event in events_of(request.notes)]


def await_event(request: Request, event: str, within: float = PATIENCE) -> None:
    request.await_notes(f"the event {event!r}", lambda _: event in story_of(request), within)


def mirrored(me: Player, client: str = "main") -> dict[str, str]:
    return {entry["key"]: entry["value"] for entry in me.ok("mirrored", client=client)["entries"]}


def await_mirrored(me: Player, expected: dict[str, str], client: str = "main") -> None:
    eventually(f"the map has {len(expected)} keys, as written",
               lambda: mirrored(me, client) == expected)


@step()
def a_watch_reports_the_state_and_then_each_change(me: Player) -> None:
    version = me.ok("put", key="{t}/a", value="0")["version"]
    everything, changes = watch(me, prefix="{t}/"), watch(me, prefix="{t}/", from_now=True)
    one = watch(me, key="{t}/a")
    expect_equal([event["version"] for event in events_of(everything.notes)], [version])
    me.ok("put", key="{t}", value="outside")
    me.ok("put", key="{t}/ab", value="1")
    me.ok("delete", key="{t}/a")
    me.ok("put", key="{t}/a", value="2", ttl_ms=100)
    story = ["put {t}/a 0", "put {t}/ab 1", "deleted {t}/a", "put {t}/a 2", "expired {t}/a"]
    for request, told in ((everything, story), (changes, story[1:]), (one, story[:1] + story[2:])):
        await_event(request, story[-1])
        me.cancel(request).ok()
        expect_equal(story_of(request), told)


@step()
def a_watch_resumes_behind_its_token(me: Player) -> None:
    first = watch(me, prefix="")
    me.ok("put", key="a", value="1")
    await_event(first, "put a 1")
    first.await_notes("a token", lambda notes: notes[-1].get("resume"))
    me.cancel(first).ok()
    token = first.notes[-1]["resume"]
    me.ok("put", key="b", value="2")
    expect_equal(story_of(watch(me, prefix="", resume=token)), ["put b 2"])
    refusal = me.send("watch", prefix="other", resume=token).error("refused")
    expect_equal(refusal.get("reason"), "BAD_REQUEST")


@step()
def the_map_follows_a_prefix(me: Player) -> None:
    for key in ("m/a", "m/b", "other"):
        me.ok("put", key=key, value="1")
    me.ok("mirror", prefix="m/")
    expect_equal(mirrored(me), {"m/a": "1", "m/b": "1"})
    me.ok("put", key="m/c", value="1", ttl_ms=100)
    me.ok("put", key="m/a", value="2")
    me.ok("delete", key="m/b")
    await_mirrored(me, {"m/a": "2"})


@scenario()
def a_watch_and_the_map_have_no_gap_through_a_kill_of_each_node(stage: Stage) -> None:
    stage.open()
    watches = stage.each(lambda me: watch(me, prefix=""))
    stage.each(lambda me: me.ok("mirror", prefix=""))
    numbers = itertools.count()

    def write(me: Player) -> str:
        key = f"k{next(numbers)}"
        me.ok("put", key=key, value="v")
        me.ok("increment", key="n", by=1)
        return key

    writers = stage.repeat(write, threads=1)

    def follows(me: Player) -> None:
        writers[me].await_progress()
        await_event(watches[me], f"put {writers[me].results[-1]} v")

    for name in stage.nodes.names:
        stage.nodes.mute(name)  # The node takes at least one event with it.
        stage.each(lambda me: stage.nodes.kvctl("put", me.space + name, "v"))
        stage.nodes.kill(name)
        stage.each(follows)
        stage.nodes.heal()

    @stage.each
    def _(me: Player) -> None:
        keys = writers[me].finish()
        state = dict.fromkeys([*keys, *stage.nodes.names], "v") | {"n": str(len(keys))}
        watches[me].await_notes("every key with its last value", lambda notes: state == {
            event["key"]: event.get("value") for event in events_of(notes)})
        versions: dict[str, int] = {}
        for event in events_of(watches[me].notes):
            expect(event["version"] > versions.get(event["key"], 0), "a later version", event)
            versions[event["key"]] = event["version"]
        await_mirrored(me, state)


@scenario()
def a_watch_notices_a_silent_connection_within_seconds(stage: Stage) -> None:
    stage.open()
    watches = stage.each(lambda me: watch(me, prefix=""))
    stage.nodes.lose(EVERYTHING, new_connections_too=False)

    @stage.each
    def _(me: Player) -> None:
        stage.nodes.kvctl("put", me.space + "k", "v")
        await_event(watches[me], "put k v", within=12)  # gRPC's keepalive alone would take 15 s.
        expect_equal(story_of(watches[me]), ["put k v"])


@scenario()
def a_watch_that_is_turned_away_does_not_reconnect_in_a_tight_loop(stage: Stage) -> None:
    doors = stage.each(lambda me: stage.relay(stage.nodes.endpoints()[0]))
    stage.each(lambda me: me.open([doors[me].address]))
    watches = stage.each(lambda me: watch(me, prefix=""))
    stage.nodes.hide()  # Each door now closes a connection as soon as it has accepted it.
    started = time.monotonic()

    @stage.each
    def _(me: Player) -> None:
        before = doors[me].connections
        time.sleep(1.5)  # The time over which the rate is measured.
        rate = (doors[me].connections - before) / (time.monotonic() - started)
        expect(rate < 40, "fewer than 40 connections per second", rate)

    stage.nodes.heal()
    stage.each(lambda me: me.ok("put", key="k", value="v"))
    stage.each(lambda me: await_event(watches[me], "put k v"))


@scenario()
def a_watch_and_the_map_drop_keys_that_were_deleted_during_a_long_absence(stage: Stage) -> None:
    stage.open()
    before = {f"{kind}/{number}": "1" for kind in ("gone", "kept") for number in range(20)}

    @stage.each
    def watches(me: Player) -> list[Request]:
        me.ok("transact", items=[{"action": "put", "key": key, "value": "1"} for key in before])
        me.ok("mirror", prefix="")
        return [watch(me, prefix=""), watch(me, prefix="", restarts=True),
                watch(me, prefix="", strict=True)]

    stage.nodes.hide()
    stage.each(lambda me: stage.nodes.kvctl("del", "--prefix", me.space + "gone/", "--yes"))
    stage.nodes.churn(mebibytes=36)  # More than a node keeps for its watchers.
    stage.each(lambda me: expect_equal(mirrored(me), before))
    stage.nodes.heal()

    @stage.each
    def _(me: Player) -> None:
        plain, asking, strict = watches[me]
        asking.await_notes("a restart", lambda notes: any(
            event["kind"] == "restart" for event in events_of(notes)))
        for number in range(20):
            await_event(plain, f"deleted gone/{number}")
        expect_equal({event["kind"] for event in events_of(plain.notes)}, {"put", "deleted"})
        expect_equal(strict.error("refused").get("reason"), "HISTORY_LOST")
        await_mirrored(me, {key: "1" for key in before if key.startswith("kept")})
