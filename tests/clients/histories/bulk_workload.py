"""Calls with many keys share a few keys. Each key of a call counts as an operation of its own.

Every call puts a value of its own, and each group of keys gets only a few calls, because each
deletion of unknown outcome doubles Porcupine's search.
"""

from typing import Iterator

import linearizable
from history import ANSWERED, Call, Entry, Final, Finding, Json, grouped
from linearizable import LAST_READ, NEVER, last_read, step
from workload import Caller, Workload

NAMES = "abcdef"
CALLS_PER_GROUP = 16

Sightings = list[tuple[Entry, int]]  # What was read of one key, each with the end of its read.


def turn(caller: Caller) -> None:
    ticket = caller.ticket()
    prefix = f"{ticket // CALLS_PER_GROUP}/"
    keys = [prefix + name for name in caller.random.sample(NAMES, caller.random.randint(2, 6))]
    op, = caller.random.choices(("put_many", "get_many", "delete_many", "delete_prefix"),
                                (6, 8, 1, 1))
    if op == "put_many":
        caller.call(op, entries=[{"key": key, "value": f"v{ticket}"} for key in keys])
    elif op == "get_many":
        caller.call(op, keys=keys, atomic=False)
    elif op == "delete_many":
        caller.call(op, keys=keys)
    else:  # Without the option it may take several passes, and delete a key more than once.
        caller.call(op, prefix=prefix, atomic=caller.random.random() < 0.25)


def keys_of(call: Call) -> list[str]:
    """A pass that does not find a key has the same effect as one that deletes it at that moment."""
    if call.op == "delete_prefix":
        return [call.fields["prefix"] + name for name in NAMES]
    return call.fields.get("keys") or [entry["key"] for entry in call.fields["entries"]]


def entries_of(read: Call) -> Final:
    """The keys that an answered `get_many` has found."""
    return {key: Entry(entry["value"], entry["version"])
            for key, entry in zip(read.fields["keys"], read.answer["entries"]) if entry["found"]}


def _steps(key: str, calls: list[Call], sightings: Sightings) -> Iterator[Json]:
    """After any error, a call may have written some of its keys.

    Only after an unknown outcome may that happen later than the call. Such puts that nobody saw
    are left out, because no other step depends on them.
    """
    for call in calls:
        is_answered = call.outcome == ANSWERED
        if call.op == "get_many" and is_answered:
            yield step(call, sees={key: entries_of(call).get(key, Entry("", 0)).value})
        elif call.op == "put_many":
            value = call.fields["entries"][0]["value"]
            seen_at = [end for entry, end in sightings if entry.value == value]
            if is_answered or seen_at:
                end = max(call.begin, min(seen_at)) if call.is_open else call.end
                yield step(call, end, puts={key: value})
        elif call.op != "get_many":
            yield step(call, call.end if is_answered else NEVER, puts={key: ""})


def _judge_key(key: str, calls: list[Call], final: Final) -> Iterator[Finding]:
    sightings = [(final[key], LAST_READ)] if key in final else []
    sightings += [(entry, call.end) for call in calls
                  if call.op == "get_many" and call.outcome == ANSWERED
                  and (entry := entries_of(call).get(key))]
    distinct = {entry for entry, _ in sightings}
    if len(distinct) > len({entry.value for entry in distinct}):
        yield Finding("applied twice", f"a value of {key} has two versions: {sorted(distinct)}",
                      calls)
        return
    steps = [*_steps(key, calls, sightings), last_read(final, [key])]
    yield from linearizable.check(f"{key}, which ends as {final.get(key)}", steps, calls)


def judge(calls: list[Call], final: Final) -> Iterator[Finding]:
    for key, of_key in grouped((key, call) for call in calls for key in keys_of(call)).items():
        yield from _judge_key(key, of_key, final)


WORKLOAD = Workload(3, turn, judge, ("put_many",))
