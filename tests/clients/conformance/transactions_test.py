"""A transaction function runs again after a conflict, and after nothing else."""

from driver import Request
from expect import expect_equal
from relay import ANSWERS
from stage import Player, Stage, scenario, step


def transfer(me: Player, source: str, target: str, **options: object) -> Request:
    return me.send("transfer", "main", **{"from": source, "to": target, "amount": 1} | options)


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


@scenario()
def a_transaction_function_does_not_run_again_after_an_unknown_outcome(stage: Stage) -> None:
    stage.open()
    stage.each(lambda me: me.ok("put", key="a", value="10"))
    requests = stage.each(lambda me: transfer(me, "a", "b", gated=True, timeout_ms=2500))
    stage.each(lambda me: requests[me].note("run"))
    stage.nodes.lose(ANSWERS)

    @stage.each
    def _(me: Player) -> None:
        me.ok("proceed", target=requests[me].id)
        requests[me].error("unknown")
        expect_equal(runs_of(requests[me]), [1])

    stage.nodes.heal()
    stage.each(lambda me: expect_equal([me.value_of("a"), me.value_of("b")], ["9", "1"]))
