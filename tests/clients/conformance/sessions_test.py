"""A session keeps its keys alive, and never touches what somebody else has written."""

from driver import Request
from expect import eventually, expect, expect_equal
from relay import ANSWERS
from snapshots_test import pairs_of
from stage import Player, Stage, scenario, step

TTL_MS = 3000


def session(me: Player, *keys: str, ttl_ms: int = TTL_MS) -> Request:
    request = me.send("session", ttl_ms=ttl_ms)
    request.note("open")
    for key in keys:
        me.ok("session_put", target=request.id, key=key, value="own")
    return request


def await_news(request: Request, *news: str) -> None:
    """These are all, in any order."""
    request.await_notes(f"the news {news}", lambda notes: len(notes) > len(news))
    told = [f"{what} {key}" for note in request.notes[1:] for what, key in note.items()]
    expect_equal(sorted(told), sorted(news))


def stored(me: Player) -> list[str]:
    return pairs_of(me.ok("scan", prefix="")["entries"])


def await_renewal(me: Player, key: str) -> None:
    version = me.ok("get", key=key)["version"]
    eventually("a renewal", lambda: me.ok("get", key=key)["version"] > version)


@step()
def a_session_renews_its_own_keys_and_deletes_them_at_its_end(me: Player) -> None:
    request = session(me, "a", "b", "{t}deleted", "{t}kept", "{t}replaced", "{t}stolen last")
    me.ok("session_put", target=request.id, key="a", value="new")
    me.ok("session_delete", target=request.id, key="b")
    me.ok("delete", key="{t}deleted")
    me.ok("put", key="{t}replaced", value="other")
    await_news(request, "dropped {t}deleted", "dropped {t}replaced")
    for key in ("a", "{t}kept"):
        await_renewal(me, key)
    expect_equal(stored(me), ["a=new", "{t}kept=own", "{t}replaced=other", "{t}stolen last=own"])
    expect_equal(me.ok("get", key="{t}replaced").get("expires_in_ms"), None)
    me.ok("put", key="{t}stolen last", value="other")
    me.cancel(request).ok()
    expect_equal(stored(me), ["{t}replaced=other", "{t}stolen last=other"])


@step()
def a_put_of_a_session_does_not_renew_its_other_keys(me: Player) -> None:
    me.send("session", ttl_ms=0).error("bad_input", says="a TTL is 1 ms to 100 years")
    request = session(me, "{t}a", ttl_ms=600_000)
    me.send("session_put", target=request.id, key="", value="").error("bad_input", says="empty")
    version = me.ok("get", key="{t}a")["version"]
    me.ok("session_put", target=request.id, key="{t}b", value="own")
    expect_equal(me.ok("get", key="{t}a")["version"], version)


@step()
def steady_puts_do_not_postpone_the_renewal_of_the_keys_of_one_tag(me: Player) -> None:
    def are_renewed_together() -> bool:
        me.ok("session_put", target=request.id, key="{t}busy", value="own")
        first, second = me.ok("read", keys=["{t}a", "{t}b"])["entries"]
        expect(first["found"] and second["found"], "that no key expires")
        return bool(first["version"] == second["version"])

    request = session(me, "{t}a", "{t}b")
    eventually("one renewal of both keys", are_renewed_together)


@scenario()
def a_session_learns_at_once_of_all_keys_that_another_client_has_deleted(stage: Stage) -> None:
    kept, gone = ["{t}kept"], [f"{{t}}gone/{number}" for number in range(30)]

    @stage.each
    def _(me: Player) -> None:
        def requests() -> int:
            return sum(each["operation"] != "get_ring" and each["number"] == 1
                       for each in me.ok("attempts")["attempts"])

        me.open(stage.nodes.endpoints(), record_attempts=True)
        request = session(me, *kept, *gone)
        before = requests()
        me.ok("transact", items=[{"action": "delete", "key": key} for key in gone])
        await_news(request, *(f"dropped {key}" for key in gone))
        sent = requests() - before
        expect(1 < sent < len(gone) / 2, "a few requests, and not one for each deleted key", sent)
        expect_equal(stored(me), ["{t}kept=own"])


@step()
def a_session_has_at_most_4_mib_of_keys_and_values(me: Player) -> None:
    def put(key: str, size: int) -> Request:
        return me.send("session_put", target=request.id, key=key, value="v" * size)

    request = session(me, "small", ttl_ms=600_000)
    for key in ("{t}a", "{t}b", "{t}c", "{t}d", "{t}d"):
        put(key, 1_000_000).ok()
    for key in ("new", "small"):
        put(key, 200_000).error("bad_input", says="4 MiB")
    put("{t}d", 1).ok()
    put("small", 200_000).ok()
    me.cancel(request).ok()
    expect_equal(stored(me), [])


@scenario()
def a_session_restores_its_absent_keys_after_an_outage(stage: Stage) -> None:
    stage.open()
    sessions = stage.each(lambda me: session(me, "a", "{t}b", "{t}c", "{t}taken"))
    stage.nodes.hide()

    @stage.each
    def _(me: Player) -> None:
        eventually("the expiry", lambda: not any(
            stage.nodes.value_of(me.space + key) for key in ("a", "{t}taken")))
        stage.nodes.kvctl("put", me.space + "{t}taken", "other")

    stage.nodes.heal()

    @stage.each
    def _(me: Player) -> None:
        await_news(sessions[me], "restored a", "restored {t}b", "restored {t}c", "dropped {t}taken")
        expect_equal(stored(me), ["a=own", "{t}b=own", "{t}c=own", "{t}taken=other"])
        me.cancel(sessions[me]).ok()
        expect_equal(stored(me), ["{t}taken=other"])


@scenario()
def a_session_keeps_its_keys_when_an_answer_is_lost(stage: Stage) -> None:
    """The session learns the version of a key only when it repeats the put."""
    stage.nodes.hide()  # So that each client has only its own relay.

    @stage.each
    def _(me: Player) -> None:
        relay = stage.relay(stage.nodes.cluster.endpoints("n1"))
        me.open([relay.address])
        request = session(me, "{t}a", ttl_ms=600_000)

        def put_without_an_answer(key: str) -> None:
            relay.lose(ANSWERS)
            me.send("session_put", target=request.id, key=key, value="own",
                    timeout_ms=1500).error("unknown")
            relay.heal()

        put_without_an_answer("{t}b")
        me.ok("session_put", target=request.id, key="{t}c", value="own")
        expect_equal(stored(me), ["{t}a=own", "{t}b=own", "{t}c=own"])
        put_without_an_answer("{t}d")
        me.cancel(request).ok()
        expect_equal((stored(me), request.notes[1:]), ([], []))
