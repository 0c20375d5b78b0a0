"""A turn puts new keys in one call, mostly deletes them again, and then reads them.

Nobody else writes these keys, so a deletion must count them all, and no write can hide another.
"""

from typing import Iterator

from bulk_workload import entries_of, keys_of
from history import ANSWERED, FAILED, Call, Final, Finding, Json, grouped
from workload import Caller, Workload

DELETIONS = ("delete_many", "delete_prefix")
PREFIXES_PER_TURN = 5  # Then a fault often strikes between a write and its answer.
PATIENT_MS = 2000  # Most writes get this timeout, which leaves time to repeat a lost attempt.


def _use_prefix(caller: Caller, prefix: str) -> bool:
    """Returns whether the put was answered."""
    def write(op: str, **fields: object) -> Call:
        timeout = {"timeout_ms": PATIENT_MS} if caller.random.random() < 0.8 else {}
        return caller.call(op, **fields, **timeout)

    keys = [f"{prefix}{number}" for number in range(caller.random.choice((2, 4, 6, 20)))]
    put = write("put_many", entries=[{"key": key, "value": "x"} for key in keys])
    deletions: list[Json] = [{"op": "delete_many", "keys": keys},
                             {"op": "delete_prefix", "prefix": prefix, "atomic": False},
                             {"op": "delete_prefix", "prefix": prefix}]
    if put.outcome == ANSWERED and caller.random.random() < 0.9:
        write(**caller.random.choices(deletions, (5, 3, 1))[0])
    caller.call("get_many", keys=keys, atomic=False)
    return put.outcome == ANSWERED


def turn(caller: Caller) -> None:
    for _ in range(PREFIXES_PER_TURN):
        if not _use_prefix(caller, f"{caller.ticket()}/"):
            return


def _judge_prefix(calls: list[Call], final: Final) -> Iterator[Finding]:
    keys, read = keys_of(calls[0]), calls[-1]
    write = [call for call in calls if call.op != "get_many"][-1]
    is_put = write.op == "put_many"
    last = {key: final[key] for key in keys if key in final}
    states = [entries_of(read), last] if "entries" in read.answer else [last]
    first = states[0]
    if write.outcome == ANSWERED and any(len(each) != len(keys) * is_put for each in states):
        yield Finding("lost write", f"of {len(keys)} keys, {len(first)} are read, and {len(last)} "
                      "exist at the end", calls)
    elif write.answer.get("deleted", len(keys)) != len(keys):
        yield Finding("wrong count", f"the call has deleted {len(keys)} keys", calls)
    elif any(first[key] != last[key] for key in first.keys() & last.keys()):
        yield Finding("applied twice", "a key has got another version after it was read", calls)
    elif not (first.keys() <= last.keys() if is_put else last.keys() <= first.keys()):
        yield Finding("lost write", "a write that was read is undone at the end", calls)
    elif first != last and write.outcome == FAILED:
        yield Finding("late write", "no outcome was unknown, and a key was written later", calls)


def _prefix_of(call: Call) -> str:
    return keys_of(call)[0].partition("/")[0]


def judge(calls: list[Call], final: Final) -> Iterator[Finding]:
    for of_prefix in grouped((_prefix_of(call), call) for call in calls).values():
        yield from _judge_prefix(of_prefix, final)


WORKLOAD = Workload(1, turn, judge, DELETIONS)
