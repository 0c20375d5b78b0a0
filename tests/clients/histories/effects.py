"""Compares what a program was told about a write with how often the write was applied."""

from typing import Iterator

from history import FAILED, Call, Finding


def check_count(call: Call, times: int) -> Iterator[Finding]:
    if times > 1:
        yield Finding("applied twice", f"the write was applied {times} times", [call])
    elif times == 1 and call.outcome == FAILED:
        yield Finding("late write", "the write failed for certain, and was applied", [call])
    elif times == 1 and not (call.is_written or call.is_open):
        yield Finding("late write", "the answer was 'not written', and it was applied", [call])
    elif times == 0 and call.is_written:
        yield Finding("lost write", "the write was answered, and is missing", [call])
