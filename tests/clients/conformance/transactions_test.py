"""A transaction function runs again after a conflict, and after nothing else."""

import time
from itertools import groupby

from connections_test import start_mock
from driver import Request
from expect import expect_equal, expect_fields
from operations_test import put
from relay import ANSWERS, EVERYTHING
from stage import Player, Stage, scenario, step


def transfer(me: Player, source: str, target: str, client: str = "main",
             **options: object) -> Request:
    return me.send("transfer", client, **{"from": source, "to": target, "amount": 1} | options)


def runs_of(request: Request) -> list[int]:
    return [note["run"] for note in request.notes]


@step()
def a_transaction_function_runs_again_after_a_conflict(me: Player) -> None:
    me.ok("put", key="a", value="10")
    for changed, values in (("b", ["9", "101"]), ("a", ["99", "102"])):  # At first b is absent.
        request = transfer(me, "a", "b", gated=True)
        request.note("run")
        me.ok("put", key=changed, value="100")
        me.ok("proceed", target=request.id)
        request.ok()
        expect_equal((runs_of(request), [me.value_of("a"), me.value_of("b")]), ([1, 2], values))


@step()
def transaction_functions_under_contention_lose_no_update(me: Player) -> None:
    for request in [transfer(me, *pair) for pair in ["ab", "bc", "ca", "ab"] * 3]:
        request.ok()
    expect_equal([me.value_of(key) for key in "abc"], ["-3", "3", "0"])


@step()
def a_transaction_function_that_fails_on_torn_reads_runs_again(me: Player) -> None:
    me.ok("put", key="a", value="10")
    torn = transfer(me, "a", "b", gate_between=True, total=10)
    torn.note("run")
    me.ok("transact", items=[put("a", "4"), put("b", "6")])
    me.ok("proceed", target=torn.id)
    torn.ok()
    wrong = transfer(me, "a", "b", total=11)
    wrong.error("function")
    expect_equal((runs_of(torn), runs_of(wrong)[1:]), ([1, 2], []))
    expect_equal([me.value_of("a"), me.value_of("b")], ["3", "7"])


@step()
def an_increment_of_a_transaction_function_has_no_conflict(me: Player) -> None:
    request = transfer(me, "a", "b", gated=True, count="n")
    request.note("run")
    me.ok("put", key="n", value="41")
    me.ok("proceed", target=request.id)
    request.ok()
    expect_equal((runs_of(request), me.value_of("n")), ([1], "42"))


@scenario()
def a_transaction_function_reserves_its_keys_while_they_are_hot(stage: Stage) -> None:
    address = start_mock(stage, "reserving")
    plain = ["read a", "read b", "commit a b"]
    again = ["reserve a b", "commit a b token"]
    hot = ["reserve a", "reserve b token"]

    @stage.each
    def _(me: Player) -> None:
        def log(folder: str) -> list[str]:
            return str(me.value_of(f"{folder}/log")).split(",")

        def calls(folder: str) -> list[str]:
            return [call for call, _attempts in groupby(log(folder))]

        me.open([address])
        for folder in ("busy", "busy", "slow", "slow", "denied"):
            transfer(me, f"{folder}/a", f"{folder}/b").ok()
        transfer(me, "busy/a", "busy/b", total=1).error("function")
        expect_equal(calls("busy"),
                     [*plain, *again, *hot, "commit a b token", *hot, "read a b token"])
        expect_equal(calls("slow"), [*plain, *again, *plain])
        for folder in ("slow", "denied"):
            expect_equal([call for call in log(folder) if "reserve" in call], ["reserve a b"])


@scenario()
def a_call_that_ends_with_an_unwritten_commit_releases_its_keys(stage: Stage) -> None:
    address = start_mock(stage, "reserving")

    @stage.each
    def _(me: Player) -> None:
        def expect_release(request: Request, kind: str) -> None:
            request.error(kind)
            expect_equal(str(me.value_of("busy/log")).split(",")[-1], "read a b token")

        me.open([address])
        holder = me.send("lock", key="busy/x", ttl_ms=600_000, wait_ms=0)
        holder.note("token")
        me.cancel(holder).ok()
        transfer(me, "busy/a", "busy/b").ok()
        expect_release(transfer(me, "busy/a", "busy/b", count="busy/y"), "refused")
        expect_release(transfer(me, "busy/a", "busy/b", guard=holder.id), "lock_lost")
        last = transfer(me, "busy/a", "busy/b", count="busy/x", gated=True, timeout_ms=4500)
        last.note("run")
        time.sleep(1.5)  # Two more runs of this length do not fit.
        me.ok("proceed", target=last.id)
        expect_release(last, "refused")


@scenario()
def an_unknown_outcome_of_a_transaction_function_is_settled_without_a_run(stage: Stage) -> None:
    """The commit of "applied" loses its answer, and those of the others never arrive."""
    names = ("applied", "lost", "overtaken")
    stage.nodes.hide()  # So that each client has only its own relay.

    @stage.each
    def _(me: Player) -> None:
        relays = {name: stage.relay(stage.nodes.cluster.endpoints("n1")) for name in names}
        requests = {}
        for name, relay in relays.items():
            me.open([relay.address], client=name)
            me.ok("put", client=name, key=name, value="10")
            requests[name] = transfer(me, name, f"{name}/to", name, gated=True, timeout_ms=2500)
            requests[name].note("run")
            relay.lose(ANSWERS if name == "applied" else EVERYTHING)
            me.ok("proceed", target=requests[name].id)
        for request in requests.values():
            request.error("unknown", says="ettle")  # Some languages have a capital S.
        early = me.send("settle", client="lost", target=requests["lost"].id, timeout_ms=100)
        early.error("unknown", "unreachable", "timed_out")
        stage.nodes.kvctl("put", me.space + "overtaken", "20")
        for name, request in requests.items():
            relays[name].heal()
            committed = name != "overtaken"
            for _ in range(2):
                expect_fields(me.ok("settle", client=name, target=request.id), committed=committed)
            expect_fields(me.ok("get", client=name, key=name), value="9" if committed else "20")
            expect_equal(runs_of(request), [1])
