"""An atomic watch follows a bank of transfers. Each of its states counts as an atomic read."""

import dataclasses
import time
from typing import Iterator

import sums
import transfers_workload as transfers
from history import Call, Final, Finding
from workload import Caller, Workload


def turn(caller: Caller) -> None:
    bank, amount = sums.place_of(caller.ticket())
    opened, watch = caller.begin("watch", "caught_up", prefix=f"{bank}/", atomic=True)
    if "caught_up" in opened.answer:
        transfers.transact(caller, bank, amount)
        time.sleep(caller.random.choice((0.2, 0.2, 1.5)))
        caller.end_with_notes(watch)


def _reads(watch: Call) -> Iterator[Call]:
    """A restart does not name its keys, so the states behind one are not judged."""
    state: dict[str, str] = {}
    begin = 0
    for note in watch.answer["notes"]:
        for event in note.get("events", []):
            if event["kind"] == "restart":
                return
            state[event["key"]] = event.get("value", "")
        begin = watch.begin if note.get("caught_up") else begin
        if note.get("resume"):
            read = transfers.as_read(watch, watch.fields["prefix"], state)
            yield dataclasses.replace(read, begin=begin)


def judge(calls: list[Call], final: Final) -> Iterator[Finding]:
    reads: dict[str, Call] = {}  # Without repetitions, which would only slow the search.
    for watch in (call for call in calls if "notes" in call.answer):
        reads |= {str(read): read for read in _reads(watch)}
    writes = [call for call in calls if call.op == "transact"]
    return transfers.judge([*writes, *reads.values()], final)


WORKLOAD = Workload(1, turn, judge, ("watch",))
