"""A claim is a put of a session that needs an absent key. An equal value does not prove it."""

from connections_test import start_mock
from driver import Request
from expect import eventually, expect, expect_equal, expect_fields
from operations_test import HOUR_MS
from relay import ANSWERS, EVERYTHING
from sessions_test import session, stored
from stage import Player, Stage, scenario, step


def claim(me: Player, owner: Request, key: str, **fields: object) -> Request:
    return me.send("session_put", "main", target=owner.id, key=key, value="own", if_exists=False,
                   **fields)


@step()
def only_one_session_gets_a_key_that_several_claim(me: Player) -> None:
    sessions = [session(me, ttl_ms=HOUR_MS) for _ in range(4)]
    claims = {each: claim(me, each, "id") for each in sessions}
    winners = [each for each in sessions if claims[each].ok()["written"]]
    expect_equal(len(winners), 1)
    expect_fields(claim(me, winners[0], "id").ok(), written=False)
    for loser in set(sessions) - set(winners):
        me.ok("session_delete", target=loser.id, key="id")
        me.cancel(loser).ok()
    expect_equal(stored(me), ["id=own"])
    expect_fields(me.ok("session_put", target=winners[0].id, key="id", value="new"), written=True)
    me.cancel(winners[0]).ok()
    expect_equal(stored(me), [])


@scenario()
def the_repetition_of_an_unanswered_claim_decides_who_has_the_key(stage: Stage) -> None:
    stage.nodes.hide()  # So that each client has only its own relay.

    @stage.each
    def _(me: Player) -> None:
        node = stage.nodes.cluster.endpoints("n1")
        relay = stage.relay(node)
        me.open([relay.address])
        me.open([node], client="rival")
        owner = session(me, "{t}first", ttl_ms=HOUR_MS)

        relay.lose(ANSWERS)
        applied = claim(me, owner, "{t}applied")
        eventually("the claim is applied",
                   lambda: me.ok("get", client="rival", key="{t}applied")["found"])
        relay.heal()
        expect_fields(applied.ok(), written=True)

        me.ok("put", client="rival", key="{t}taken", value="own", ttl_ms=HOUR_MS)
        relay.lose(EVERYTHING)
        claim(me, owner, "{t}taken", timeout_ms=400).error("unknown", "timed_out", "unreachable")
        relay.heal()
        me.ok("session_put", target=owner.id, key="{t}last", value="own")
        me.cancel(owner).ok()
        expect_equal(stored(me), ["{t}taken=own"])


@scenario()
def a_session_does_not_adopt_a_claim_whose_request_id_is_forgotten(stage: Stage) -> None:
    address = start_mock(stage, "claims")

    @stage.each
    def _(me: Player) -> None:
        me.open([address])
        owner = session(me, ttl_ms=HOUR_MS)
        claim(me, owner, "{t}claimed").error("unknown")
        me.ok("session_put", target=owner.id, key="{t}other", value="own")
        me.cancel(owner).ok()
        written = str(me.value_of("{t}written")).split()
        expect(set(written) == {"other"}, "no renewal or deletion of the claimed key", written)
