"""A lock has one holder, who learns of its loss before anybody else gets it."""

import signal
import time

from driver import Request
from expect import PATIENCE, eventually, expect, expect_equal, expect_fields
from operations_test import put
from relay import EVERYTHING
from stage import TIMEOUT_MS, Player, Stage, scenario, step
from transactions_test import runs_of, transfer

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


@step()
def the_client_and_a_mirror_name_the_holder_of_a_lock(me: Player) -> None:
    def expect_holder(name: str | None) -> None:
        me.ok("mirror_sync")
        for mirrored in (False, True):
            expect_fields(me.ok("holder", key="lock", mirrored=mirrored), holder=name)

    me.ok("mirror", prefix="")
    expect_holder(None)
    holder = lock(me, ttl_ms=600_000)
    expect_holder(str(me.value_of("lock")).rpartition(" ")[0])
    me.cancel(holder).ok()
    expect_holder(None)
    me.ok("put", key="lock", value="worker 7 0123456789abcdef")
    expect_holder("worker 7")
    for other_form in ("worker 0123456789abcde", "worker 0123456789abcdeg", "0123456789abcdef"):
        me.ok("put", key="lock", value=other_form)
        expect_holder(other_form)


@scenario()
def the_waiters_of_one_client_do_not_race_for_a_lock(stage: Stage) -> None:
    @stage.each
    def _(me: Player) -> None:
        me.open(stage.nodes.endpoints(), record_attempts=True)
        waiters = [me.send("lock", key="lock", ttl_ms=600_000, wait_ms=TIMEOUT_MS)
                   for _ in range(12)]
        while waiters:
            eventually("a holder", lambda: any(each.notes for each in waiters))
            holder, *others = [each for each in waiters if each.notes]
            expect_equal(others, [])
            me.cancel(holder).ok()
            waiters.remove(holder)
        puts = [each for each in me.ok("attempts")["attempts"]
                if each["operation"] == "put" and each["number"] == 1]
        expect(12 <= len(puts) <= 36, "one to three puts for each of 12 waiters", len(puts))


@step()
def the_guard_of_a_lock_holds_through_renewals_until_the_release(me: Player) -> None:
    holder = lock(me, "{tag}lock")
    eventually("a renewal", lambda: me.ok("get", key="{tag}lock")["version"] > holder.note("token"))
    for op in ("batch", "transact"):
        expect_fields(me.ok(op, items=[put("{tag}k", "held")], guard=holder.id), written=True)
    transfer(me, "a", "b", guard=holder.id).ok()
    late = transfer(me, "a", "b", guard=holder.id, gated=True)
    late.note("run")
    me.cancel(holder).ok()
    lock(me, "{tag}lock", ttl_ms=600_000)
    me.ok("proceed", target=late.id)
    late.error("lock_lost")
    for op in ("batch", "transact"):
        expect_fields(me.ok(op, items=[put("{tag}k", "late")], guard=holder.id), written=False,
                      failed_key="{tag}lock")
    expect_equal((runs_of(late), me.value_of("b"), me.value_of("{tag}k")), ([1], "1", "held"))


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
