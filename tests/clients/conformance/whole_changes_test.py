"""An atomic mirror or watch shows only states that its prefix has had."""

from driver import Json
from expect import eventually, expect, expect_equal
from operations_test import put
from stage import Player, Stage, scenario, step
from watches_test import await_event, await_mirrored, events_of, watch

KEYS = "abcdef"


def changes_of(update: Json) -> dict[str, str | None]:
    return {change["key"]: change.get("value") for change in update["changes"]}


def await_update(me: Player, **changes: str | None) -> None:
    """It is the only one since the last."""
    updates: list[Json] = []

    def has_come() -> bool:
        updates.extend(me.ok("mirror_updates")["updates"])
        return bool(updates)

    eventually(f"the update {changes}", has_come)
    expect_equal(list(map(changes_of, updates)), [changes])


def expect_whole_and_rising(states: list[dict[str, str]]) -> None:
    for state in states:
        expect_equal(state, dict.fromkeys(KEYS, state.get("a")))
    numbers = [int(state["a"]) for state in states]
    expect_equal(numbers, sorted(numbers))


@scenario()
def an_atomic_mirror_and_watch_show_only_whole_transactions(stage: Stage) -> None:
    stage.open()

    def publish(me: Player, numbers: range) -> None:
        for number in numbers:
            me.ok("transact", items=[put(key, str(number)) for key in KEYS])
        await_mirrored(me, dict.fromkeys(KEYS, str(numbers[-1])))

    stage.each(lambda me: me.ok("mirror", prefix="", atomic=True, record_updates=True))
    watches = stage.each(lambda me: watch(me, prefix="", atomic=True))
    stage.each(lambda me: publish(me, range(8)))
    stage.nodes.hide()  # So that both have to resume.
    stage.each(lambda me: stage.nodes.kvctl("txn", *(f"put {me.space}{key} 8" for key in KEYS)))
    stage.nodes.heal()

    @stage.each
    def _(me: Player) -> None:
        publish(me, range(9, 16))
        updates = me.ok("mirror_updates")["updates"]
        maps = [{each["key"]: each["value"] for each in update["entries"]} for update in updates]
        expect(len(maps) >= 1, "an update")
        expect_whole_and_rising(maps)
        expect_equal(list(map(changes_of, updates)), maps)
        await_event(watches[me], "put a 15")
        notes = list(watches[me].notes)
        states = [{event["key"]: event["value"] for event in events_of(notes[:count])}
                  for count, note in enumerate(notes, 1) if note.get("resume")]
        expect_whole_and_rising([state for state in states if state])


def _reports_changes_and_no_renewals(me: Player, atomic: bool) -> None:
    me.ok("put", key="a", value="1", ttl_ms=600_000)
    me.ok("mirror", prefix="", atomic=atomic, record_updates=True)
    await_update(me, a="1")
    events = watch(me, prefix="", from_now=True, atomic=atomic)
    version = me.ok("touch", key="a", ttl_ms=700_000)["version"]
    eventually("the renewal", lambda: me.ok("mirrored")["entries"][0]["version"] == version)
    me.ok("put", key="a", value="2")
    await_update(me, a="2")
    await_event(events, "put a 2")
    expect_equal([bool(event.get("renewal")) for event in events_of(events.notes)], [True, False])
    me.ok("put", key="a", value="2")
    me.ok("put", key="b", value="")
    await_update(me, b="")
    me.ok("touch", key="b", ttl_ms=200)
    await_update(me, b=None)
    me.ok("delete", key="a")
    await_update(me, a=None)


@step()
def an_update_of_a_mirror_has_the_changes_and_no_renewals(me: Player) -> None:
    _reports_changes_and_no_renewals(me, atomic=False)


@step()
def an_update_of_an_atomic_mirror_has_the_changes_and_no_renewals(me: Player) -> None:
    _reports_changes_and_no_renewals(me, atomic=True)
