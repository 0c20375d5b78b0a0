"""A reader gets every event after its position, or HISTORY_LOST. A trim deletes the oldest ones."""

from appends_test import LOG, append, event_key, events
from connections_test import start_mock
from driver import Json, Request
from expect import eventually, expect, expect_equal, expect_fields
from stage import Player, Stage, scenario, step


def fill(me: Player, count: int, log: str = LOG) -> None:
    """Appends so many events, whose values are the numbers from 1 up."""
    for first in range(1, count + 1, 1000):
        numbers = range(first, min(first + 1000, count + 1))
        me.ok("batch", items=[append(str(number), log) for number in numbers])


def numbered(first: int, last: int) -> list[tuple[int, str]]:
    return [(position, str(position)) for position in range(first, last + 1)]


def expect_lost(request: Request, next_position: int) -> None:
    expect_fields(request.error("refused"), reason="HISTORY_LOST", next_position=next_position)


@step()
def a_reader_gets_the_events_after_its_position_up_to_its_limit(me: Player) -> None:
    expect_equal((events(me), events(me, after=0)), ([], []))
    fill(me, 5)
    for no_event in (f"{LOG}/3", event_key(3) + "0", f"{LOG}/name"):
        me.ok("put", key=no_event, value="no event")
    expect_equal(events(me), numbered(1, 5))
    expect_equal(events(me, after=0, limit=2), numbered(1, 2))
    expect_equal(events(me, after=2), numbered(3, 5))
    expect_equal(events(me, after=3, limit=100), numbered(4, 5))
    expect_equal(events(me, after=5), [])
    for beyond in (6, 2**62):
        expect_lost(me.send("events", key=LOG, after=beyond), 6)
    me.ok("put", key=LOG, value="text")
    expect_fields(me.send("events", key=LOG).error("refused", says="counter"), reason="BAD_REQUEST")


@scenario()
def a_reader_goes_through_pages_of_many_and_of_large_events(stage: Stage) -> None:
    small, large, size = 10_010, 5, 700_000  # All players share one log of these events.

    def shared(me: Player, op: str, **fields: object) -> Json:
        request = {"op": op, "client": me.space + "main"} | fields
        return me.driver.send(request, space=f"long log {stage.folder.name}/").ok()

    stage.open()
    writer = stage.players[0]

    @stage.each
    def _fill(me: Player) -> None:
        if me is writer:
            for _ in range(11):
                shared(me, "batch", items=[append("v")] * (small // 11))
            for _ in range(large):
                shared(me, "append", key=LOG, value="v" * size)

    @stage.each
    def _read(me: Player) -> None:
        expect_fields(shared(me, "events", key=LOG, summary=True),
                      count=small + large, bytes=small + large * size)
        expect_fields(shared(me, "events", key=LOG, after=5, limit=10_001, summary=True),
                      count=10_001, bytes=10_001)


@step()
def a_trim_deletes_the_oldest_events_and_keeps_the_counter(me: Player) -> None:
    fill(me, 2010)
    beyond = me.send("trim", key=LOG, through=2011).error("refused")
    expect_fields(beyond, reason="BAD_REQUEST")
    for through, deleted in (2, 2), (2, 0), (2007, 2005):  # The last takes more than one call.
        expect_fields(me.ok("trim", key=LOG, through=through), deleted=deleted)
    for after in (0, 2006):
        expect_lost(me.send("events", key=LOG, after=after), 2008)
    expect_equal([events(me), events(me, after=2007)], [numbered(2008, 2010)] * 2)
    expect_fields(me.ok("trim", key=LOG, through=2010), deleted=3)
    expect_equal((events(me), events(me, after=2010)), ([], []))
    expect_lost(me.send("events", key=LOG, after=2009), 2011)
    expect_fields(me.ok("append", key=LOG, value=""), position=2011)


@step()
def a_reader_does_not_skip_an_event_that_has_expired_or_is_deleted(me: Player) -> None:
    fill(me, 1)
    me.ok("append", key=LOG, value="2", ttl_ms=1)
    me.ok("batch", items=[append(value) for value in "345"])
    me.ok("delete", key=event_key(4))
    eventually("the expiry", lambda: me.value_of(event_key(2)) is None)
    expect_lost(me.send("events", key=LOG), 3)
    expect_lost(me.send("events", key=LOG, after=2), 5)
    expect_equal(events(me, limit=1), numbered(1, 1))
    expect_equal(events(me, after=4), numbered(5, 5))


@scenario()
def reads_and_trims_of_a_log_keep_to_the_rules_for_their_requests(stage: Stage) -> None:
    """The names of the logs are scripts of mock_events.py."""
    address = start_mock(stage, "events")

    @stage.each
    def _(me: Player) -> None:
        me.open([address])
        expect_equal([position for position, _ in events(me, "{growing}")], [1, 2, 3])
        expect_equal([position for position, _ in events(me, "{limited}", limit=3)], [1, 2, 3])
        expect_equal(me.value_of("{limited}"), "after 0 limit 3,after 2 limit 1")
        expect_fields(me.ok("trim", key="{unanswered}", through=2005), deleted=2005)
        doubt = me.send("trim", key="{refused}", through=1).error("unknown")
        expect(not doubt.get("request_id"), "no request id", doubt)
