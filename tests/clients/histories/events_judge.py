"""Judges the calls on event logs. All keys of one log begin with its number and a slash.

The answers of appends, the readers and the final keys all say which value is at which position.
They must agree, and leave no position open that a trim does not explain. Porcupine then checks
that the appends took effect in the order of their positions, together with their other writes,
and before any reader had their events.
"""

import re
from typing import Iterator, NamedTuple

import linearizable
from effects import check_count
from history import ANSWERED, FAILED, Call, Final, Finding, Json, grouped
from linearizable import LAST_READ, NEVER, last_read, step

_READERS = ("events", "follow")


class Sighting(NamedTuple):
    """The event with this value had this position, at the latest at this time."""

    position: int
    value: str
    time: int


def _items_of(call: Call) -> list[Json]:
    if call.op == "append":
        return [call.fields | {"action": "append"}]
    return list(call.fields.get("items") or call.fields.get("steps") or [])


def _of_action(call: Call, action: str) -> list[Json]:
    return [item for item in _items_of(call) if item["action"] == action]


def _values_of(call: Call) -> list[str]:
    return [item["value"] for item in _of_action(call, "append")]


def _events_of(reader: Call) -> list[Json]:
    return list(reader.answer.get("events") or reader.answer.get("notes") or [])


def _number_of(call: Call) -> str:
    appends = _of_action(call, "append")
    key: str = call.fields["keys"][0] if call.op == "read" else (appends or [call.fields])[0]["key"]
    return key.partition("/")[0]


class Log:
    def __init__(self, number: str, calls: list[Call], final: Final) -> None:
        self._calls = calls
        self._final = final
        self._appends = [call for call in calls if _values_of(call)]
        self._readers = [call for call in calls if call.op in _READERS]
        self._trims = [call for call in calls if call.op == "trim"]
        keys = [item.get("key", "") for call in calls for item in (call.fields, *_items_of(call))]
        self._name = next((key for key in keys if key.endswith("}log")), f"{number}/log")
        self._shared = [f"{number}/shared/count", f"{number}/shared/last"]
        self._counter = self._final_number(self._name)
        self._stored = {int(key[-20:]): entry.value for key, entry in final.items()
                        if re.fullmatch(re.escape(self._name) + r"/\d{20}", key)}
        self._sightings = list(self._find_sightings())

    def judge(self) -> Iterator[Finding]:
        """Each check relies on those before it, so only the first that finds something counts."""
        for check in (self._check_errors, self._check_positions, self._check_appends,
                      self._check_final_events, self._check_readers, self._check_order):
            if findings := list(check()):
                yield from findings
                return

    def _final_number(self, key: str) -> int:
        return int(self._final[key].value) if key in self._final else 0

    def _find_sightings(self) -> Iterator[Sighting]:
        for call in self._appends:
            last = (call.answer.get("positions") or [call.answer])[0].get("position")
            for back, value in enumerate(reversed(_values_of(call)) if last else []):
                yield Sighting(last - back, value, call.end)
        for reader in self._readers:
            for event in _events_of(reader):
                yield Sighting(event["position"], event["value"], reader.end)
        for position, value in self._stored.items():
            yield Sighting(position, value, LAST_READ)

    def _starts_of(self, call: Call) -> set[int]:
        """Returns the positions of the call's first event that its sightings imply."""
        values = _values_of(call)
        return {each.position - values.index(each.value) for each in self._sightings
                if each.value in values}

    def _receipts_of(self, call: Call) -> int | None:
        """Returns how often the call's other writes were applied, or None if it has none."""
        return next((self._final_number(item["key"]) for item in _of_action(call, "increment")
                     if "receipt/" in item["key"]), None)

    def _may_be_trimmed(self, time: int) -> int:
        """Returns the last position that a trim may have deleted until this time."""
        return max((trim.fields["through"] for trim in self._trims
                    if trim.begin <= time and trim.outcome != FAILED), default=0)

    def _must_be_trimmed(self, time: int) -> int:
        return max((trim.fields["through"] for trim in self._trims
                    if trim.end < time and trim.outcome == ANSWERED), default=0)

    def _check_errors(self) -> Iterator[Finding]:
        for call in self._calls:
            reason = (call.error or {}).get("reason")
            if call.outcome == FAILED and reason == "BAD_REQUEST":
                yield Finding("broken call", "no fault excuses this refusal", [call])
            elif call.outcome == FAILED and call.op == "follow" and reason != "HISTORY_LOST":
                yield Finding("broken call", "the follower has not waited", [call])

    def _check_positions(self) -> Iterator[Finding]:
        appended = {value for call in self._appends for value in _values_of(call)}
        for position in sorted({each.position for each in self._sightings}):
            values = {each.value for each in self._sightings if each.position == position}
            if len(values) > 1 or not values <= appended or not 1 <= position <= self._counter:
                yield Finding("wrong position", f"{self._name} ends at {self._counter}, and has "
                              f"had {sorted(values)} at position {position}", self._calls)

    def _check_appends(self) -> Iterator[Finding]:
        for call in self._appends:
            starts, receipts = self._starts_of(call), self._receipts_of(call)
            if len(starts) > 1:
                yield Finding("applied twice", f"its events begin at {sorted(starts)}", [call])
            elif starts and receipts == 0:
                yield Finding("not atomic", "the event exists without the other writes", [call])
            elif receipts and not starts and not self._may_be_trimmed(LAST_READ):
                yield Finding("not atomic", "the other writes exist without the event", [call])
            elif starts or receipts is not None or not self._may_be_trimmed(LAST_READ):
                yield from check_count(call, receipts or len(starts))

    def _check_final_events(self) -> Iterator[Finding]:
        needed = range(self._may_be_trimmed(LAST_READ) + 1, self._counter + 1)
        behind_oldest = range(min(self._stored, default=self._counter + 1), self._counter + 1)
        if missing := sorted({*needed, *behind_oldest} - self._stored.keys()):
            yield Finding("gap", f"{self._name} lacks the events {missing}", self._calls)
        if any(position <= self._must_be_trimmed(LAST_READ) for position in self._stored):
            yield Finding("lost write", f"{self._name} still has trimmed events", self._trims)

    def _check_readers(self) -> Iterator[Finding]:
        for reader in self._readers:
            positions = [event["position"] for event in _events_of(reader)]
            trimmed = self._may_be_trimmed(reader.end)
            skippable = min(positions[0] - 1, trimmed) if positions else 0
            first = reader.fields.get("after", skippable) + 1
            next_position = (reader.error or {}).get("next_position", 0)
            if positions != list(range(first, first + len(positions))):
                yield Finding("skipped event", f"a reader has got {positions}", [reader])
            elif positions and first <= self._must_be_trimmed(reader.begin):
                yield Finding("lost write", "trimmed events were read", [reader, *self._trims])
            elif ((reader.error or {}).get("reason") == "HISTORY_LOST"
                  and not first + len(positions) < next_position <= trimmed + 1):
                yield Finding("gap", "no trim explains the loss", [reader, *self._trims])

    def _check_order(self) -> Iterator[Finding]:
        steps = [last_read(self._final, [self._name, *self._shared])]
        for call in self._calls:
            if _values_of(call):
                steps += self._steps_of_append(call)
            elif call.outcome == ANSWERED and call.op == "read":
                values = [entry.get("value", "") for entry in call.answer["entries"]]
                steps.append(step(call, sees=dict(zip(call.fields["keys"], values))))
            elif call.outcome == ANSWERED and call.op == "events":
                steps += self._steps_of_reader(call)
        yield from linearizable.check(self._name, steps, self._calls)

    def _steps_of_append(self, call: Call) -> list[Json]:
        """An append whose position is known finds the counter just below it."""
        values, starts, receipts = _values_of(call), self._starts_of(call), self._receipts_of(call)
        sees = {self._name: str(start - 1 or "") for start in starts}
        for scanned in call.answer.get("scans", []):
            sees |= dict.fromkeys(self._shared, "")
            sees |= {entry["key"]: entry["value"] for entry in scanned}
        if starts or receipts or call.is_written:
            seen = [each.time for each in self._sightings if each.value in values]
            end = max(call.begin, min([LAST_READ if call.is_open else call.end, *seen]))
        elif call.is_open and receipts is None and self._may_be_trimmed(LAST_READ):
            end = NEVER  # Its events may have been trimmed before anybody saw them.
        else:
            return []
        adds = {item["key"]: item["by"] for item in _of_action(call, "increment")
                if item["key"] in self._shared}
        return [step(call, end, sees=sees, adds=adds | {self._name: len(values)},
                     puts={item["key"]: item["value"] for item in _of_action(call, "put")})]

    def _steps_of_reader(self, reader: Call) -> list[Json]:
        """A reader that stops before its limit has found the end of the log."""
        events = _events_of(reader)
        is_all_trimmed = not events and "after" not in reader.fields and self._may_be_trimmed(
            reader.end)
        if len(events) == reader.fields.get("limit") or is_all_trimmed:
            return []
        last = events[-1]["position"] if events else reader.fields.get("after", 0)
        return [step(reader, sees={self._name: str(last or "")})]


def judge(calls: list[Call], final: Final) -> Iterator[Finding]:
    for number, of_log in grouped((_number_of(call), call) for call in calls).items():
        yield from Log(number, of_log, final).judge()
