"""Each turn puts many new keys, may delete them again, and then reads them.

Nobody else writes these keys, so a deletion must count them all, and no write can hide another.
"""

from typing import Iterator

from bulk_workload import entries_of, keys_of
from history import ANSWERED, FAILED, Call, Final, Finding, grouped
from workload import Caller, Workload

DELETIONS = ("delete_many", "delete_prefix")


def turn(caller: Caller) -> None:
    prefix = f"{caller.ticket()}/"
    keys = [f"{prefix}{number}" for number in range(caller.random.choice((2, 5, 30)))]
    put = caller.call("put_many", entries=[{"key": key, "value": "x"} for key in keys])
    op = caller.random.choice((*DELETIONS, *DELETIONS, None)) if put.outcome == ANSWERED else None
    if op == "delete_many":
        caller.call(op, keys=keys)
    elif op == "delete_prefix":
        options = {"atomic": False} if caller.random.random() < 0.5 else {}
        caller.call(op, prefix=prefix, **options)
    caller.call("get_many", keys=keys, atomic=False)


def _judge_turn(calls: list[Call], final: Final) -> Iterator[Finding]:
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


def _turn_of(call: Call) -> str:
    return keys_of(call)[0].partition("/")[0]


def judge(calls: list[Call], final: Final) -> Iterator[Finding]:
    for of_turn in grouped((_turn_of(call), call) for call in calls).values():
        yield from _judge_turn(of_turn, final)


WORKLOAD = Workload(2, turn, judge, DELETIONS)
