"""All clients take one lock, write under its guard, and write once more after releasing it.

One key of each write has the lock's tag, so its version can be compared with the fencing tokens.
"""

import time
from typing import Iterator

from history import Call, Final, Finding
from receipts_workload import check_keys
from workload import Caller, Workload


def _write(caller: Caller, lock: int) -> None:
    number = caller.ticket()
    near, far = f"{{{caller.round}}}{number}", str(number)
    if caller.random.random() < 0.5:
        caller.call("transfer", guard=lock, amount=1, **{"from": near, "to": far})
    else:
        caller.call("transact", guard=lock,
                    items=[{"action": "put", "key": key, "value": "x"} for key in (near, far)])


def turn(caller: Caller) -> None:
    taken, lock = caller.begin("lock", "token", key=f"{{{caller.round}}}", ttl_ms=600, wait_ms=400)
    if "token" not in taken.answer:
        return
    for _ in range(caller.random.randint(1, 2)):
        _write(caller, lock)
        time.sleep(caller.random.choice((0, 0, 0.25)))
        caller.call("held", target=lock)
    caller.end(lock)
    _write(caller, lock)


def _keys_of(write: Call) -> list[str]:
    if write.op == "transfer":
        return [write.fields["from"], write.fields["to"]]
    return [item["key"] for item in write.fields["items"]]


def _check_tokens(holders: list[Call]) -> Iterator[Finding]:
    """`holders` are ordered by token."""
    for earlier, later in zip(holders, holders[1:]):
        if earlier.answer["token"] == later.answer["token"] or later.end < earlier.begin:
            yield Finding("two holders", "the fencing tokens do not rise", [earlier, later])


def _check_use(call: Call, holder: Call, successors: list[Call], final: Final) -> Iterator[Finding]:
    if call.op == "held":
        if call.answer.get("held") and any(each.end < call.begin for each in successors):
            yield Finding("two holders", "a lock counts as held after the next one was taken",
                          [holder, successors[0], call])
        return
    keys = _keys_of(call)
    yield from check_keys(call, keys, final)
    if successors and keys[0] in final and final[keys[0]].version > successors[0].answer["token"]:
        yield Finding("unguarded write", f"the write has the version {final[keys[0]].version}, "
                      "which is above the next holder's token", [holder, successors[0], call])


def judge(calls: list[Call], final: Final) -> Iterator[Finding]:
    holders = sorted((call for call in calls if "token" in call.answer),
                     key=lambda call: call.answer["token"])
    yield from _check_tokens(holders)
    places = {(call.client, call.answer["id"]): place for place, call in enumerate(holders)}
    for call in calls:
        if call.op != "lock":
            place = places[call.client, call.fields.get("guard") or call.fields["target"]]
            yield from _check_use(call, holders[place], holders[place + 1:], final)


WORKLOAD = Workload(1, turn, judge)
