"""A follower gets every event once and in order, through all outages, or else HISTORY_LOST."""

import itertools
import time

from appends_test import LOG, append, events
from connections_test import start_mock
from driver import Request
from event_reads_test import expect_lost, fill, numbered
from expect import expect, expect_equal, expect_fields
from operations_test import put
from stage import Player, Stage, scenario, step


def followed(request: Request) -> list[tuple[int, str]]:
    return [(note["position"], note["value"]) for note in request.notes if "position" in note]


def await_position(request: Request, position: int) -> None:
    request.await_notes(f"the event {position}", lambda notes: any(
        note.get("position", 0) >= position for note in notes[-2:]))


def expect_followed(request: Request, expected: list[tuple[int, str]]) -> None:
    await_position(request, expected[-1][0])
    expect_equal(followed(request), expected)


@step()
def a_follower_gets_the_existing_events_and_then_each_new_one(me: Player) -> None:
    from_nothing = [me.send("follow", key=LOG), me.send("follow", key=LOG, after=0)]
    fill(me, 3)
    starts = {after: me.send("follow", key=LOG, after=after) for after in (1, 3)}
    for position in (4, 5):
        me.ok("append", key=LOG, value=str(position))
        await_position(starts[3], position)
    me.ok("append", key=LOG + "2", value="of another log")
    me.ok("transact", items=[append("6"), put("k", ""), append("7")])
    for after, request in [*starts.items(), *((0, each) for each in from_nothing)]:
        expect_followed(request, numbered(after + 1, 7))
        me.cancel(request).ok()


@step()
def a_follower_that_has_an_event_finds_the_writes_of_its_transaction(me: Player) -> None:
    follower = me.send("follow", key=LOG)
    for position in range(1, 9):
        keys = [f"{position}/{name}" for name in "abc"]
        write = me.send("transact", items=[*(put(key, "v") for key in keys), append("")])
        await_position(follower, position)
        for read in [me.send("get", key=key) for key in keys]:
            expect_fields(read.ok(), value="v")
        write.ok()


@step()
def a_follower_fails_instead_of_skipping_an_event(me: Player) -> None:
    fill(me, 3)
    me.ok("trim", key=LOG, through=2)
    for after, next_position in (0, 3), (1, 3), (4, 4):
        expect_lost(me.send("follow", key=LOG, after=after), next_position)
    from_oldest = me.send("follow", key=LOG)
    expect_followed(from_oldest, numbered(3, 3))
    me.ok("trim", key=LOG, through=3)  # A trim behind a follower does not concern it.
    me.ok("append", key=LOG, value="4")
    expect_followed(from_oldest, numbered(3, 4))
    me.cancel(from_oldest).ok()

    me.ok("append", key=LOG, value="5", expires_at_ms=1)
    me.ok("append", key=LOG, value="6")
    before_gap = me.send("follow", key=LOG, after=3)
    expect_lost(before_gap, 6)
    expect_equal(followed(before_gap), numbered(4, 4))


@step()
def a_waiting_follower_fails_if_its_log_is_deleted_or_its_counter_overwritten(me: Player) -> None:
    def waiting_follower(log: str) -> Request:
        request = me.send("follow", key=log)
        for position in (1, 2):  # The second event comes after the first page.
            me.ok("append", key=log, value="")
            await_position(request, position)
        return request

    deleted, taken_back, overwritten = map(waiting_follower, ("{t}a", "{t}b", "{t}c"))
    me.ok("delete_prefix", prefix="{t}a")
    expect_lost(deleted, 1)
    me.ok("put", key="{t}b", value="1")
    expect_lost(taken_back, 2)
    me.ok("put", key="{t}c", value="text")
    expect_fields(overwritten.error("refused", says="counter"), reason="BAD_REQUEST")


@step()
def a_slow_follower_misses_nothing(me: Player) -> None:
    slow = me.send("follow", key=LOG, gate_after=2)
    for position in (1, 2):
        me.ok("append", key=LOG, value=str(position))
        await_position(slow, position)
    slow.note("delivered")
    for first in range(3, 303, 20):
        me.ok("batch", items=[append(str(first + offset)) for offset in range(20)])
    expect_equal(followed(slow), numbered(1, 2))
    me.ok("proceed", target=slow.id)
    expect_followed(slow, numbered(1, 302))


@scenario()
def appenders_and_a_follower_go_on_when_the_owner_and_the_connection_are_lost(stage: Stage) -> None:
    owner, numbers = stage.nodes.owner_of(LOG), itertools.count()
    stage.open(first=owner)
    followers = stage.each(lambda me: me.send("follow", key=LOG))

    def write(me: Player) -> tuple[int, str]:
        value = str(next(numbers))
        if int(value) % 2:
            return me.ok("append", key=LOG, value=value)["position"], value
        answer = me.ok("transact", items=[put("k", value), append(value)])
        return answer["positions"][0]["position"], value

    def follows(me: Player) -> None:
        writers[me].await_progress()
        await_position(followers[me], writers[me].results[-1][0])

    writers = stage.repeat(write, threads=2)
    stage.each(follows)
    stage.nodes.mute(owner)  # The node takes events and answers with it.
    stage.nodes.kill(owner)
    stage.each(follows)

    @stage.each
    def _(me: Player) -> None:
        written = sorted(writers[me].finish())
        expect_followed(followers[me], written)
        expect_equal(events(me, after=0), written)


@scenario()
def a_follower_waits_through_an_outage_also_if_it_starts_in_it(stage: Stage) -> None:
    stage.nodes.hide()  # So that each client has only its own relay.

    @stage.each
    def _(me: Player) -> None:
        node = stage.nodes.cluster.endpoints("n1")
        relay = stage.relay(node)
        me.open([node])
        for client in ("old", "new"):
            me.open([relay.address], client=client, timeout_ms=400)
        fill(me, 1)
        followers = [me.send("follow", "old", key=LOG)]
        await_position(followers[0], 1)
        relay.close()
        followers += [me.send("follow", client, key=LOG) for client in ("old", "new")]
        me.ok("append", key=LOG, value="2")
        time.sleep(0.6)  # The outage is longer than the timeout of the followers' clients.
        relay.heal()
        for follower in followers:
            expect_followed(follower, numbered(1, 2))
            me.cancel(follower).ok()


@scenario()
def a_follower_takes_events_from_its_watch_and_reads_the_others(stage: Stage) -> None:
    """The names of the logs are scripts of mock_events.py. A value tells how its event came."""
    address = start_mock(stage, "events")
    after_first_page = {"whole": ["watched", "watched"], "repeated": ["watched"],
                        "hole": ["watched", "read", "read"], "beyond": ["watched", "read"],
                        "restart": ["read"], "text": ["read"]}

    @stage.each
    def _(me: Player) -> None:
        me.open([address])
        slow = me.send("follow", key="{long}", gate_after=1)
        slow.note("delivered")
        for script, values in after_first_page.items():
            follower = me.send("follow", key=f"{{{script}}}")
            expect_followed(follower, list(enumerate(["read", "read", *values], 1)))
            me.cancel(follower).ok()
        for script in ("lower", "absent"):
            expect_lost(me.send("follow", key=f"{{{script}}}"), 1)
        pages = str(me.value_of("{long}")).split(",")
        expect(len(pages) <= 3, "at most two pages beyond the one that is taken", pages)
        me.ok("proceed", target=slow.id)
        await_position(slow, 20)
        me.cancel(slow).ok()


@scenario(in_background=True)
def a_follower_makes_progress_on_a_link_that_is_too_slow_for_its_first_page(stage: Stage) -> None:
    address = start_mock(stage, "events")

    @stage.each
    def _(me: Player) -> None:
        me.open([address], timeout_ms=400)
        follower = me.send("follow", key="{slow}")
        expect_followed(follower, [(1, "read"), (2, "read")])
        me.cancel(follower).ok()
