"""The renewal of a key is no conflict for a transaction function that has only read it."""

from appends_test import get
from driver import Json
from expect import expect
from operations_test import HOUR_MS, put
from ranges_test import delete, scan
from stage import Player, step
from transactions_test import runs_of

LARGEST = "v" * 4096  # The largest value that a commit compares.
WRITES: dict[str, list[Json]] = {"writing": [put("out", "")], "reading": []}


def renew(key: str) -> Json:
    return {"action": "touch", "key": key, "ttl_ms": HOUR_MS}


def expect_runs(me: Player, runs: int, steps: list[Json], *changes: Json) -> None:
    """The changes come between the reads of the first run and its end."""
    request = me.send("function", steps=steps, gated=True)
    request.note("run")
    me.ok("transact", items=list(changes))
    me.ok("proceed", target=request.id)
    request.ok()
    expect(len(runs_of(request)) == runs, f"{runs} runs of {steps}", runs_of(request))


def register(me: Player, folder: str) -> list[str]:
    members = {f"{folder}/a": "", f"{folder}/b": "address", f"{folder}/c": LARGEST}
    me.ok("transact", items=[put(key, value, ttl_ms=HOUR_MS) for key, value in members.items()])
    return list(members)


@step()
def a_function_commits_although_the_keys_that_it_has_read_are_renewed(me: Player) -> None:
    members = register(me, "m")
    for reads in ([*map(get, members)], [scan("m/")], [get("m/b"), scan("m/")],
                  [scan("m/"), get("m/b")]):
        for writes in WRITES.values():
            expect_runs(me, 1, reads + writes, *map(renew, members))


@step()
def every_other_change_of_an_expiring_key_is_still_a_conflict(me: Player) -> None:
    """Each case has keys of its own, because a client reserves those that had a conflict."""
    for folder, writes in WRITES.items():
        a, b, c = register(me, f"{folder}/get")
        expect_runs(me, 2, [get(a), get(b), *writes], renew(a), put(b, "moved", ttl_ms=HOUR_MS))
        expect_runs(me, 2, [get(c), get(f"{folder}/absent"), *writes], delete(c))

        a, b, _ = register(me, f"{folder}/changed")
        expect_runs(me, 2, [scan(f"{folder}/changed/"), *writes],
                    put(a, "address", ttl_ms=HOUR_MS), put(b, "", ttl_ms=HOUR_MS))
        a, b, _ = register(me, f"{folder}/joined")
        expect_runs(me, 2, [scan(f"{folder}/joined/"), *writes],
                    renew(a), put(f"{b}2", "address", ttl_ms=HOUR_MS))

    me.ok("batch", items=[put("{t}replaced/a", "address", ttl_ms=HOUR_MS)])
    expect_runs(me, 2, [scan("{t}replaced/"), put("out", "")],
                delete("{t}replaced/a"), put("{t}replaced/b", "address", ttl_ms=HOUR_MS))


@step()
def a_large_a_lasting_and_a_written_key_are_compared_by_their_versions(me: Player) -> None:
    me.ok("transact", items=[put("large", LARGEST + "v", ttl_ms=HOUR_MS), put("lasting", "v"),
                             put("written", "v", ttl_ms=HOUR_MS)])
    expect_runs(me, 2, [get("large"), put("out", "")], renew("large"))
    expect_runs(me, 2, [get("lasting"), put("out", "")], put("lasting", "v"))
    expect_runs(me, 2, [get("written"), put("written", "new")], renew("written"))
