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
    state: dict[str, str] = {}
    begin = 0
    for note in watch.answer["notes"]:
        for event in note.get("events", []):
            state[event["key"]] = event.get("value", "")
        begin = watch.begin if note.get("caught_up") else begin
        if note.get("resume"):
            read = transfers.as_read(watch, watch.fields["prefix"], state)
            yield dataclasses.replace(read, begin=begin)


def judge_states(series: list[list[Call]], calls: list[Call], final: Final) -> Iterator[Finding]:
    """Each series has the states that one watch or mirror has shown, as reads in their order."""
    for own in series:
        counts = [int(read.answer["entries"][-1]["value"] or 0) for read in own]
        if counts != sorted(counts):
            yield Finding("not linearizable", "a later state is followed by an earlier one", own)
    reads = [read for own in series for read in own]
    # Each further read of one state would double Porcupine's search.
    latest = {str((read.fields, read.ok)): read for read in sorted(reads, key=lambda r: r.begin)}
    writes = [call for call in calls if call.op == "transact"]
    yield from transfers.judge([*writes, *latest.values()], final)


def judge(calls: list[Call], final: Final) -> Iterator[Finding]:
    series = [list(_reads(call)) for call in calls if "notes" in call.answer]
    return judge_states(series, calls, final)


WORKLOAD = Workload(1, turn, judge, ("watch",))
