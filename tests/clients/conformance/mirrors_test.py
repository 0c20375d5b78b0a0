"""A mirror syncs on request, and hides the gap that an outage leaves in the keys of sessions."""

import time

from connections_test import start_mock
from driver import Json
from expect import eventually, expect, expect_equal
from operations_test import put
from sessions_test import TTL_MS, await_news, session
from stage import Player, Stage, scenario
from watches_test import await_mirrored, mirrored
from whole_changes_test import changes_of

HOLD = 5  # Seconds for which a mirror waits for missing keys.


@scenario()
def after_a_sync_a_mirror_has_every_acknowledged_write(stage: Stage) -> None:
    stage.nodes.hide()  # So that each client has only its own relay.
    options: dict[str, Json] = {"atomic": {}, "plain": {"atomic": False}}

    @stage.each
    def _(me: Player) -> None:
        node = stage.nodes.cluster.endpoints("n1")
        relay = stage.relay(node)
        me.open([node])
        for client, option in options.items():
            me.open([relay.address], client=client)
            me.ok("mirror", client=client, prefix="", **option)
            for value in "123":
                me.ok("transact", client=client, items=[put("a", value), put("b", value)])
                for sync in [me.send("mirror_sync", client) for _ in range(int(value))]:
                    sync.ok()
                    expect_equal(mirrored(me, client), {"a": value, "b": value})

        relay.flows.clear()
        me.ok("delete", key="a")
        syncs = {client: me.send("mirror_sync", client) for client in options}
        me.send("mirror_sync", "atomic", timeout_ms=200).error("timed_out", "unreachable")
        expect(not any(sync.is_answered() for sync in syncs.values()), "that the syncs wait")
        relay.flows.set()
        for client, sync in syncs.items():
            sync.ok()
            expect_equal(mirrored(me, client), {"b": "3"})


@scenario()
def a_mirror_keeps_live_members_through_an_outage_and_drops_dead_ones(stage: Stage) -> None:
    stage.nodes.hide()  # So that each client has only its own relay.
    live, dead, new = {"{t}a": "own", "b": "own"}, {"{t}dead": "own"}, {"{t}new": ""}

    @stage.each
    def _(me: Player) -> None:
        node = stage.nodes.cluster.endpoints("n1")
        of_session, of_mirrors = stage.relay(node), stage.relay(node)
        me.open([of_session.address])
        me.open([node], client="referee")
        members = session(me, *live)
        for client in ("patient", "synced"):
            me.open([of_mirrors.address], client=client)
            me.ok("mirror", client=client, prefix="", record_updates=True)
        me.ok("put", client="referee", key="{t}dead", value="own", ttl_ms=TTL_MS)
        for client in ("patient", "synced"):
            await_mirrored(me, live | dead, client)

        of_session.close()
        of_mirrors.close()
        eventually("the expiry", lambda: not me.ok("scan", client="referee", prefix="")["entries"])
        me.ok("put", client="referee", key="{t}new", value="")
        returned = time.monotonic()
        of_mirrors.heal()
        me.ok("mirror_sync", client="synced")
        expect_equal({key for key in mirrored(me, "synced") if "{t}" in key}, set(new))

        of_session.heal()
        await_news(members, *(f"restored {key}" for key in live))
        is_in_time = time.monotonic() - returned < HOLD - 1  # A busy machine may take longer.
        await_mirrored(me, live | new, "patient")
        expect(time.monotonic() - returned > HOLD - 0.1, "a wait for the dead member")
        updates = list(map(changes_of, me.ok("mirror_updates", client="patient")["updates"]))
        if is_in_time:
            expect_equal(updates, [live, dead, dict.fromkeys(dead) | new])
        me.cancel(members).ok()


@scenario(in_background=True)
def a_mirror_waits_only_for_keys_that_may_have_expired_in_an_outage(stage: Stage) -> None:
    """The prefixes are scripts of mock_outages.py. Each has a client of the same name."""
    address = start_mock(stage, "outages")
    held = [{"member": "v"}, {"during": "v", "back": "v"}, {"end": "v"}]
    shown = [held[0], {"member": None, "during": "v"}, {"member": "v", "back": "v"}, held[-1]]
    cases = {"broken/unlisted/": held, "broken/hidden/": held, "broken/plain/": held,
             "broken/deleted/": shown, "broken/lasting/": shown, "healthy/expired/": shown,
             "silent/expired/": held}
    broken = [prefix for prefix in cases if prefix.startswith("broken")]

    @stage.each
    def _(me: Player) -> None:
        def expect_updates(prefix: str) -> None:
            updates: list[Json] = []

            def has_ended() -> bool:
                for update in me.ok("mirror_updates", client=prefix)["updates"]:
                    updates.append({key.removeprefix(prefix): value
                                    for key, value in changes_of(update).items()})
                return any("end" in update for update in updates)

            eventually(f"the last update of {prefix}", has_ended)
            expect_equal({prefix: updates}, {prefix: cases[prefix]})

        me.open([address])
        for prefix in cases:
            me.open([address], client=prefix)
            me.ok("mirror", client=prefix, prefix=prefix, record_updates=True,
                  atomic="plain" not in prefix)
        eventually("the broken watches are resumed",
                   lambda: all(me.value_of(f"{prefix}resumed") for prefix in broken))
        for prefixes in broken, ["silent/expired/"]:  # Silence counts only after two seconds.
            time.sleep(1.1)
            for prefix in prefixes:
                me.ok("get", key=f"{prefix}go on")
        for prefix in cases:
            expect_updates(prefix)
