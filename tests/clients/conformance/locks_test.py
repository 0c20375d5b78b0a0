"""A lock has one holder, who learns of its loss before anybody else gets it."""

import signal
import time

from driver import Request
from expect import PATIENCE, expect, expect_equal, expect_fields
from relay import EVERYTHING
from stage import TIMEOUT_MS, Player, Stage, scenario, step

TTL_MS = 2500


def lock(me: Player, key: str = "lock", ttl_ms: int = TTL_MS) -> Request:
    request = me.send("lock", key=key, ttl_ms=ttl_ms, wait_ms=TIMEOUT_MS)
    request.note("token")
    return request


def take_over(stage: Stage, key: str) -> int:
    """kvctl waits for the lock, and takes it. Returns its fencing token."""
    return int(stage.nodes.kvctl("lock", key, "--wait-timeout", f"{PATIENCE}s", "--",
                                 "printenv", "KVCTL_LOCK_TOKEN"))


@step()
def a_waiter_gets_a_released_lock_with_a_higher_token(me: Player) -> None:
    holder = lock(me, ttl_ms=600_000)
    waiter = me.send("lock", key="lock", ttl_ms=600_000, wait_ms=TIMEOUT_MS)
    for wait_ms in (0, 200):
        expect_fields(me.ok("lock", key="lock", ttl_ms=TTL_MS, wait_ms=wait_ms), acquired=False)
    expect_equal(waiter.notes, [])
    expect_fields(me.cancel(holder).ok(), acquired=True)
    expect(waiter.note("token") > holder.note("token"), "a higher token", waiter.notes)
    me.cancel(waiter).ok()
    expect_equal((me.value_of("lock"), holder.notes[1:]), (None, []))


@scenario()
def a_lock_is_renewed_through_a_failover(stage: Stage) -> None:
    owner = stage.nodes.owner_of("{tag}")
    stage.open(first=owner)
    locks = stage.each(lambda me: lock(me, "{tag}", ttl_ms=4500))
    expiry = time.monotonic() + 4.5
    stage.nodes.kill(owner)

    @stage.each
    def _(me: Player) -> None:
        wait_ms = max(0, round(1000 * (expiry - time.monotonic())))
        expect_fields(me.ok("lock", key="{tag}", ttl_ms=4500, wait_ms=wait_ms), acquired=False)
        expect_fields(me.ok("held", target=locks[me].id), held=True)


@step()
def a_lock_whose_key_is_replaced_is_lost_and_not_released(me: Player) -> None:
    holder = lock(me)
    me.ok("put", key="lock", value="another")
    holder.note("lost")
    expect_fields(me.ok("held", target=holder.id), held=False)
    me.cancel(holder).ok()
    expect_equal(me.value_of("lock"), "another")


@scenario()
def a_paused_holder_of_a_lock_knows_of_its_loss_when_it_goes_on(stage: Stage) -> None:
    stage.open()

    @stage.each
    def _(me: Player) -> None:
        holder = lock(me)
        me.driver.send_signal(signal.SIGSTOP)
        expect(take_over(stage, me.space + "lock") > holder.note("token"), "a higher token")
        question = me.send("held", target=holder.id)  # The first thing that the driver will see.
        me.driver.send_signal(signal.SIGCONT)
        expect_fields(question.ok(), held=False)
        holder.note("lost")


@scenario()
def a_holder_that_is_cut_off_loses_its_lock_before_another_gets_it(stage: Stage) -> None:
    stage.open()
    locks = stage.each(lambda me: (lock(me, "asked"), lock(me, "told")))
    stage.nodes.lose(EVERYTHING)

    @stage.each
    def _(me: Player) -> None:
        asked, told = locks[me]
        take_over(stage, me.space + "asked")
        expect_fields(me.ok("held", target=asked.id), held=False)
        take_over(stage, me.space + "told")
        told.note("lost", within=1)  # The note is due already, and only has to pass a pipe.

    stage.nodes.heal()
    stage.each(lambda me: me.ok("get", key="asked"))
    stage.each(lambda me: expect_fields(me.ok("held", target=locks[me][0].id), held=False))
