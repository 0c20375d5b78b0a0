"""A mirror without options, and an atomic watch, show only states that their prefix has had."""

from connections_test import start_mock, start_tls_node
from driver import Json
from expect import eventually, expect, expect_equal, expect_fields
from operations_test import put
from stage import Player, Stage, scenario, step
from watches_test import await_event, await_mirrored, events_of, mirrored, watch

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
def a_mirror_and_an_atomic_watch_show_only_whole_transactions(stage: Stage) -> None:
    stage.open()

    def publish(me: Player, numbers: range) -> None:
        for number in numbers:
            me.ok("transact", items=[put(key, str(number)) for key in KEYS])
        await_mirrored(me, dict.fromkeys(KEYS, str(numbers[-1])))

    stage.each(lambda me: me.ok("mirror", prefix="", record_updates=True))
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


@scenario()
def a_mirror_is_atomic_unless_the_program_gives_that_up(stage: Stage) -> None:
    address = start_mock(stage, "lagging")
    cases: list[tuple[Json, str]] = [({}, "atomic"), ({"atomic": True}, "atomic"),
                                     ({"atomic": False}, "plain")]

    @stage.each
    def _(me: Player) -> None:
        for number, (options, kind) in enumerate(cases):
            client = f"client {number}"
            me.open([address], client=client)
            me.ok("mirror", client=client, prefix="", **options)
            expect_equal(mirrored(me, client), {kind: ""})


@scenario()
def a_mirror_needs_only_the_right_to_read_its_prefix(stage: Stage) -> None:
    rules = [{"identity": "kvd://demo/client/app", "allow": ["read", "write"]},
             *({"identity": "kvd://demo/client/reader", "allow": ["read"],
                "prefix": me.space + "m/"} for me in stage.players)]
    nodes, ca, cert, key = start_tls_node(stage, f"auth: {{ rules: {rules} }}")
    reader = stage.folder / "reader"

    @stage.each
    def _(me: Player) -> None:
        def publish(value: str) -> dict[str, str]:
            me.ok("transact", client="writer", items=[put(f"m/{key}", value) for key in KEYS])
            return {f"m/{key}": value for key in KEYS}

        me.open(nodes.endpoints(), client="writer", ca_file=ca, cert_file=cert, key_file=key)
        me.open(nodes.endpoints(), ca_file=ca, cert_file=f"{reader}.pem", key_file=f"{reader}.key")
        expect_fields(me.send("mirror", prefix="").error("refused"), reason="PERMISSION_DENIED")
        first = publish("1")
        me.ok("mirror", prefix="m/")
        expect_equal(mirrored(me), first)
        await_mirrored(me, publish("2"))


@scenario()
def a_large_open_update_keeps_the_last_event_of_each_key_unless_the_watch_is_strict(
        stage: Stage) -> None:
    address = start_mock(stage, "lagging")
    end = ["put x 6", "put c 7 renewal"]
    whole = ["put a 1", "put c 2", "put b 3", "restart x 0 catching_up", "put a 4 renewal",
             "deleted b 5", *end]
    merged = ["put c 2", "restart x 0 catching_up", "put a 4 catching_up",
              "deleted b 5 catching_up", *end]

    def describe(event: Json) -> str:
        flags = [flag for flag in ("catching_up", "renewal") if event.get(flag)]
        name = event["key"].partition("/")[2]
        return " ".join([event["kind"], name, str(event["version"]), *flags])

    @stage.each
    def _(me: Player) -> None:
        def story(prefix: str = "overwritten/", **options: bool) -> list[str]:
            request = watch(me, prefix=prefix, restarts=True, **options)
            me.cancel(request).ok()
            return list(map(describe, events_of(request.notes)))

        me.open([address])
        expect_equal(story(atomic=True), [*merged, "put atomic 9"])
        expect_equal(story(atomic=True, same_history=True), [*merged, "put atomic 9"])
        expect_equal(story(atomic=True, strict=True), [*whole, "put atomic 9"])
        expect_equal(story(), [*whole, "put plain 9"])
        expect_equal(story("growing/", atomic=True),  # It has not doubled since its merge.
                     ["put a 1", "put b 2", "put c 3", "put c 4", "put atomic 9"])


def _reports_changes_and_no_renewals(me: Player, **options: bool) -> None:
    me.ok("put", key="a", value="1", ttl_ms=600_000)
    me.ok("mirror", prefix="", record_updates=True, **options)
    await_update(me, a="1")
    events = watch(me, prefix="", from_now=True, atomic=options.get("atomic", True))
    version = me.ok("touch", key="a", ttl_ms=700_000)["version"]
    eventually("the renewal", lambda: me.ok("mirrored")["entries"][0]["version"] == version)
    await_event(events, "put a 1")  # A watch that is behind may merge it with the next change.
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
    _reports_changes_and_no_renewals(me)


@step()
def an_update_of_a_plain_mirror_has_the_changes_and_no_renewals(me: Player) -> None:
    _reports_changes_and_no_renewals(me, atomic=False)
