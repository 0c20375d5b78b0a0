"""The judge accepts what the guarantees allow, and finds each fault in a hand-made history."""

import dataclasses
import unittest
from typing import Any

import linearizable
from history import Call, Entry, Json
from judge import Judge
from ranges_workload import steps_of

UNKNOWN, REFUSED = {"kind": "unknown"}, {"kind": "refused"}
WRITTEN, NOT_WRITTEN = {"written": True}, {"written": False}
BANK = ["0/from", "0/to", "0/count"]
PUT_ANSWERS: list[Json] = [{}, UNKNOWN]  # Of a put_many.


def call(op: str, begin: int, answer: Json, **fields: Any) -> Call:
    """It lasts for 5 units of time."""
    ok, error = (None, answer) if "kind" in answer else (answer, None)
    return Call("", "go/a", op, fields, begin, begin + 5, ok, error)


def put(begin: int, value: str, answer: Json = WRITTEN, **fields: Any) -> Call:
    return call("put", begin, answer, key="k", value=value, **fields)


def get(begin: int, value: str) -> Call:
    return call("get", begin, {"found": True, "value": value} if value else {"found": False},
                key="k")


def increment(begin: int, by: int, answer: Json | int) -> Call:
    told = WRITTEN | {"sum": answer} if isinstance(answer, int) else answer
    return call("increment", begin, told, key="k", by=by)


def transfer(begin: int, amount: int, answer: Json) -> Call:
    return call("transfer", begin, answer, amount=amount, **{"from": BANK[0]})


def read(begin: int, *values: str) -> Call:
    return call("read", begin, {"entries": [{"value": value} for value in values]}, keys=BANK)


def bank(*values: str) -> Json:
    return dict(zip(BANK, values))


def increments(begin: int, amount: int) -> Call:
    return call("transact", begin, WRITTEN, items=[{"key": BANK[0]}, {"by": amount}])


def take_seat(guest: int, answer: Json) -> Call:
    return call("function", guest, answer, steps=steps_of(0, guest))


def seen(guests: list[int]) -> Json:
    return {"scans": [[{"key": f"0/seats/{guest}", "value": "x"} for guest in guests]]}


def lock(begin: int, token: int) -> Call:
    return call("lock", begin, {"token": token, "id": begin + 1})


def guarded(begin: int, holder: Call, answer: Json) -> Call:
    return call("transact", begin, answer, guard=holder.answer["id"],
                items=[{"key": "near"}, {"key": "far"}])


class WorkloadTest(unittest.TestCase):
    workload = ""

    def expect(self, kind: str, calls: list[Call], final: Json, version: int = 7) -> None:
        """`kind` is that of the only finding; "" for none."""
        findings = Judge().judge_round(
            [dataclasses.replace(each, workload=self.workload) for each in calls],
            {f"{self.workload}/{key}": Entry(value, version) for key, value in final.items()})
        self.assertEqual([finding.kind for finding in findings], [kind] if kind else [])


class ReceiptsTest(WorkloadTest):
    workload = "receipts"

    def test_an_unknown_write_may_happen_or_not(self) -> None:
        self.expect("", [put(0, "x", UNKNOWN)], {"k": "x"})
        self.expect("", [put(0, "x", UNKNOWN)], {})

    def test_a_write_that_failed_for_certain_never_happens(self) -> None:
        for kind in ("refused", "unreachable", "timed_out"):
            self.expect("", [put(0, "x", {"kind": kind})], {})
            self.expect("late write", [put(0, "x", {"kind": kind})], {"k": "x"})

    def test_an_answered_write_counts_once(self) -> None:
        self.expect("", [put(0, "x", WRITTEN | {"version": 7})], {"k": "x"})
        self.expect("lost write", [put(0, "x")], {})
        self.expect("applied twice", [put(0, "x", WRITTEN | {"version": 6})], {"k": "x"})

    def test_a_transaction_is_atomic(self) -> None:
        both = call("transact", 0, UNKNOWN, items=[{"key": "a"}, {"key": "b"}])
        self.expect("not atomic", [both], {"a": "x"})

    def test_no_fault_excuses_other_errors(self) -> None:
        for kind in ("fault", "bad_input", "function", "hang"):
            self.expect("broken call", [put(0, "x", {"kind": kind})], {})


class RegistersTest(WorkloadTest):
    workload = "registers"

    def test_a_read_is_not_stale(self) -> None:
        self.expect("", [put(0, "a"), put(10, "b"), get(12, "a")], {"k": "b"})
        self.expect("not linearizable", [put(0, "a"), put(10, "b"), get(20, "a")], {"k": "b"})

    def test_a_scan_is_not_stale(self) -> None:
        def scan(begin: int, *values: str) -> Call:
            return call("scan_page", begin, {"entries": [{"value": v} for v in values]}, prefix="k")

        self.expect("", [scan(0), put(2, "a"), scan(10, "a")], {"k": "a"})
        self.expect("not linearizable", [put(0, "a"), scan(10)], {"k": "a"})

    def test_only_an_unknown_put_may_overwrite_a_later_one(self) -> None:
        self.expect("", [put(0, "a", UNKNOWN), put(10, "b")], {"k": "a"})
        self.expect("late write", [put(0, "a", REFUSED), put(10, "b")], {"k": "a"})
        self.expect("not linearizable", [put(0, "a"), put(10, "b")], {"k": "a"})

    def test_an_unknown_put_counts_at_most_once(self) -> None:
        self.expect("not linearizable", [put(0, "a", UNKNOWN), get(10, "a"), put(20, "b")],
                    {"k": "a"})

    def test_no_value_is_seen_before_its_put(self) -> None:
        self.expect("not linearizable", [get(0, "a"), put(10, "a", UNKNOWN)], {"k": "a"})

    def test_conditions_are_decided_rightly(self) -> None:
        failed = put(20, "c", NOT_WRITTEN, if_value="a")
        self.expect("not linearizable", [put(0, "a"), put(10, "b", if_exists=False)], {"k": "b"})
        self.expect("not linearizable", [put(0, "a"), failed], {"k": "a"})
        self.expect("", [put(0, "a"), put(10, "b", UNKNOWN), failed, put(30, "d")], {"k": "d"})

    def test_only_a_delete_that_may_happen_removes_the_key(self) -> None:
        self.expect("", [call("delete", 0, UNKNOWN, key="k"), put(10, "a")], {})
        self.expect("not linearizable", [call("delete", 0, REFUSED, key="k"), put(10, "a")], {})

    def test_many_unknown_puts_do_not_hide_a_fault(self) -> None:
        unknown = [put(time, f"u{time}", UNKNOWN) for time in range(200)]
        self.expect("not linearizable", [*unknown, put(300, "a"), get(310, "")], {"k": "a"})


def put_many(begin: int, value: str, answer: Json, names: str = "ab") -> Call:
    return call("put_many", begin, answer,
                entries=[{"key": f"0/{name}", "value": value} for name in names])


def get_many(begin: int, *values: str, version: int = 7) -> Call:
    entries = [{"found": bool(value), "value": value, "version": version} for value in values]
    return call("get_many", begin, {"entries": entries}, keys=["0/a", "0/b"])


def deletions(begin: int, answer: Json) -> list[Call]:
    return [call("delete_many", begin, answer, keys=["0/a", "0/b"]),
            call("delete_prefix", begin, answer, prefix="0/")]


def pair(*values: str) -> Json:
    return {key: value for key, value in zip(("0/a", "0/b"), values) if value}


class BulkTest(WorkloadTest):
    workload = "bulk"

    def test_the_keys_of_a_call_have_no_common_moment(self) -> None:
        self.expect("", [put_many(0, "x", {}), get_many(2, "", "x")], pair("x", "x"))
        self.expect("", [put_many(0, "x", {}), put_many(2, "y", {})], pair("y", "x"))

    def test_an_answered_call_loses_no_key(self) -> None:
        self.expect("not linearizable", [put_many(0, "x", {})], pair("x", ""))
        self.expect("not linearizable", [put_many(0, "x", {}), get_many(10, "x", "")],
                    pair("x", "x"))
        for deletion in deletions(10, {"deleted": 2}):
            self.expect("", [put_many(0, "x", {}), deletion], {})
            self.expect("not linearizable", [put_many(0, "x", {}), deletion], pair("", "x"))

    def test_a_put_is_applied_at_most_once(self) -> None:
        for answer in PUT_ANSWERS:
            self.expect("applied twice", [put_many(0, "x", answer, "a"),
                                          get_many(2, "x", "", version=6)], pair("x", ""))
        calls = [put_many(0, "x", UNKNOWN), get_many(10, "x", "x"), put_many(20, "y", {})]
        self.expect("", calls, pair("y", "y"))
        self.expect("not linearizable", calls, pair("y", "x"))

    def test_a_deletion_is_applied_at_most_once(self) -> None:
        for deletion in deletions(10, UNKNOWN):
            calls = [put_many(0, "x", {}), deletion, put_many(30, "y", {})]
            self.expect("", calls, pair("y", ""))
            self.expect("not linearizable", [*calls, get_many(20, "", "")], pair("y", ""))

    def test_after_an_error_some_keys_are_written_and_only_unknown_ones_come_late(self) -> None:
        for kind, error in ("", UNKNOWN), ("not linearizable", REFUSED):
            self.expect("", [put_many(0, "x", error)], pair("x", ""))
            self.expect(kind, [put_many(0, "x", error), put_many(10, "y", {})], pair("x", "y"))


class BulkReceiptsTest(WorkloadTest):
    workload = "bulk_receipts"

    def test_an_answered_call_loses_no_key(self) -> None:
        put_both, failed_read = put_many(0, "x", {}), call("get_many", 20, REFUSED, keys=["0/a"])
        self.expect("", [put_both, get_many(10, "x", "x")], pair("x", "x"))
        self.expect("lost write", [put_both, get_many(10, "x", "")], pair("x", "x"))
        self.expect("lost write", [put_both, failed_read], pair("x", ""))
        self.expect("lost write", [put_many(0, "x", UNKNOWN), get_many(10, "x", "")], {})
        for deletion in deletions(10, {"deleted": 2}):
            self.expect("", [put_both, deletion, get_many(20, "", "")], {})
            self.expect("lost write", [put_both, deletion, failed_read], pair("", "x"))

    def test_a_put_is_applied_at_most_once(self) -> None:
        for answer in PUT_ANSWERS:
            calls = [put_many(0, "x", answer), get_many(10, "x", "x", version=6)]
            self.expect("applied twice", calls, pair("x", "x"))

    def test_a_deletion_that_is_repeated_under_a_new_id_counts_too_few(self) -> None:
        for deletion in deletions(10, {"deleted": 1}):
            self.expect("wrong count", [put_many(0, "x", {}), deletion, get_many(20, "", "")], {})

    def test_after_an_error_some_keys_are_written_and_only_unknown_ones_come_late(self) -> None:
        for kind, error in ("", UNKNOWN), ("late write", REFUSED):
            calls = [put_many(0, "x", error), get_many(10, "x", "")]
            self.expect("", calls, pair("x", ""))
            self.expect(kind, calls, pair("x", "x"))
            for deletion in deletions(10, error):
                self.expect(kind, [put_many(0, "x", {}), deletion, get_many(20, "x", "")], {})


class CountersTest(WorkloadTest):
    workload = "counters"

    def test_each_increment_is_counted(self) -> None:
        calls = [increment(0, 1, 1), increment(10, 4, UNKNOWN), increment(20, 16, REFUSED)]
        for kind, total in (("", 1), ("", 5), ("applied twice", 9), ("applied twice", 2),
                            ("late write", 17), ("lost write", 4)):
            self.expect(kind, calls, {"k": str(total)})

    def test_sums_have_an_order(self) -> None:
        self.expect("", [increment(0, 1, 5), increment(2, 4, 4)], {"k": "5"})
        self.expect("not linearizable", [increment(0, 1, 5), increment(10, 4, 4)], {"k": "5"})


class TransfersTest(WorkloadTest):
    workload = "transfers"

    def test_a_read_sees_all_of_a_transfer_or_nothing(self) -> None:
        unknown, final = transfer(0, 4, UNKNOWN), bank("-4", "4", "1")
        self.expect("", [unknown, read(10, "", "", ""), read(20, "-4", "4", "1")], final)
        self.expect("not linearizable", [unknown, read(10, "-4", "", "")], final)
        self.expect("not linearizable", [unknown, read(10, "-4", "4", "1"), read(20, "", "", "")],
                    final)

    def test_a_scan_sees_all_of_a_transfer_or_nothing(self) -> None:
        def scan(*values: str) -> Call:
            entries = [{"key": key, "value": value} for key, value in bank(*values).items()]
            return call("scan", 10, {"entries": entries}, prefix="0/")

        unknown, final = transfer(0, 4, UNKNOWN), bank("-4", "4", "1")
        self.expect("", [unknown, scan()], final)
        self.expect("", [unknown, scan("-4", "4", "1")], final)
        self.expect("not linearizable", [unknown, scan("-4")], final)

    def test_a_count_has_all_keys_of_a_transfer_or_none(self) -> None:
        for kind, count in (("", 3), ("not atomic", 2), ("not linearizable", 0)):
            calls = [transfer(0, 4, {}), call("count", 10, {"count": count}, prefix="0/")]
            self.expect(kind, calls, bank("-4", "4", "1"))

    def test_each_transfer_is_counted(self) -> None:
        self.expect("late write", [transfer(0, 1, REFUSED)], bank("-1", "1", "1"))
        self.expect("applied twice", [transfer(0, 1, UNKNOWN)], bank("-2", "2", "2"))
        self.expect("lost write", [transfer(0, 1, {}), transfer(1, 4, {})], bank("-4", "4", "2"))
        self.expect("not linearizable", [transfer(0, 1, {})], bank("-1", "1", "2"))


class LocksTest(WorkloadTest):
    workload = "locks"

    def test_tokens_rise(self) -> None:
        self.expect("", [lock(0, 6), lock(2, 5)], {})
        self.expect("two holders", [lock(0, 6), lock(10, 5)], {})
        self.expect("two holders", [lock(0, 5), lock(2, 5)], {})

    def test_a_lock_is_not_held_after_the_next_is_taken(self) -> None:
        for kind, begin in (("", 12), ("two holders", 20)):
            held = call("held", begin, {"held": True}, target=1)
            self.expect(kind, [lock(0, 5), lock(10, 6), held], {})

    def test_a_guard_stops_a_former_holder(self) -> None:
        first, final = lock(0, 5), {"near": "x", "far": "x"}
        calls = [first, guarded(10, first, UNKNOWN), lock(20, 8)]
        self.expect("", calls, final, version=7)
        self.expect("unguarded write", calls, final, version=9)
        self.expect("late write", [first, guarded(10, first, NOT_WRITTEN)], final)


class SnapshotsTest(WorkloadTest):
    workload = "snapshots"

    def test_all_pages_show_one_moment_of_the_call(self) -> None:
        def calls(write_at: int, *values: str) -> list[Call]:
            entries = [{"key": key, "value": value} for key, value in bank(*values).items()]
            return [increments(write_at, 4),
                    call("snapshot", 10, {"open": True, "id": 1}, ranges=[{"prefix": "0/"}]),
                    call("scan_page", 20, {"entries": entries[:1], "cursor": "c"}, snapshot=1),
                    call("scan_page", 40, {"entries": entries[1:]}, snapshot=1)]

        final = bank("-4", "4", "1")
        self.expect("", calls(0, "-4", "4", "1"), final)
        self.expect("", calls(30), final)
        self.expect("not linearizable", calls(30, "", "4", "1"), final)
        self.expect("not linearizable", calls(30, "-4", "4", "1"), final)
        self.expect("not linearizable", calls(0), final)


class WatchesTest(WorkloadTest):
    workload = "watches"

    def test_a_token_follows_only_a_whole_state(self) -> None:
        def calls(write_at: int, *notes: Json) -> list[Call]:
            return [increments(write_at, 4), call("watch", 10, {"notes": notes}, prefix="0/")]

        final, ready = bank("-4", "4", "1"), {"resume": "r", "caught_up": True}
        events = [{"kind": "put", "key": key, "value": value} for key, value in final.items()]
        first, rest = {"events": events[:1]}, {"events": events[1:]} | ready
        self.expect("", calls(12, ready, first, rest), final)
        self.expect("not linearizable", calls(12, ready, first | ready, rest), final)
        self.expect("not linearizable", calls(0, ready, first, rest), final)
        undone = {"events": [{"kind": "deleted", "key": key} for key in final]} | ready
        self.expect("not linearizable", calls(12, first, rest, undone), final)


class MirrorsTest(WorkloadTest):
    workload = "mirrors"

    def test_a_mirror_shows_only_whole_states_in_their_order(self) -> None:
        def calls(write_at: int, shown: list[Json], *updates: list[Json]) -> list[Call]:
            recorded = [{"changes": each} for each in updates]
            return [increments(write_at, 4), call("mirror", 10, {}, prefix="0/"),
                    call("mirrored", 20, {"entries": shown}),
                    call("mirror_updates", 30, {"updates": recorded})]

        final = bank("-4", "4", "1")
        whole = [{"key": key, "value": value} for key, value in final.items()]
        self.expect("", calls(16, whole, whole), final)
        self.expect("", calls(16, []), final)
        self.expect("not linearizable", calls(0, []), final)
        self.expect("not linearizable", calls(16, whole[:1], whole), final)
        self.expect("not linearizable", calls(16, whole, whole[:1], whole[1:]), final)
        undone = [{"key": key} for key in final]
        self.expect("not linearizable", calls(16, [], whole, undone), final)


class RangesTest(WorkloadTest):
    workload = "ranges"

    def test_each_function_has_seen_the_seats_of_all_earlier_ones(self) -> None:
        final = {"0/seats/0": "x", "0/seats/1": "x", "0/last/1": "x"}
        self.expect("", [take_seat(0, seen([])), take_seat(1, seen([0]))], final)
        self.expect("", [take_seat(0, UNKNOWN), take_seat(1, seen([0]))], final)
        self.expect("not linearizable", [take_seat(0, seen([])), take_seat(1, seen([]))], final)
        self.expect("late write", [take_seat(0, REFUSED), take_seat(1, seen([0]))], final)

    def test_the_rules_of_the_ranges_hold_after_unknown_outcomes(self) -> None:
        calls = [take_seat(guest, UNKNOWN) for guest in range(4)]
        full = {f"0/seats/{guest}": "x" for guest in range(3)} | {"0/last/2": "x"}
        self.expect("", [*calls[:3], take_seat(3, seen([0, 1, 2]) | {"stopped": True})], full)
        self.expect("unchecked range", calls, full | {"0/seats/3": "x"})
        self.expect("unchecked range", calls, full | {"0/last/1": "x"})


class SessionsTest(WorkloadTest):
    workload = "sessions"

    def test_a_session_leaves_only_what_others_have_written(self) -> None:
        self.expect("", [put(0, "other")], {"k": "other"})
        self.expect("lost write", [put(0, "other")], {})
        self.expect("wrong session", [], {"k": "own"})

    def test_a_session_drops_no_key_of_its_own(self) -> None:
        calls = [put(0, "other", UNKNOWN), call("session", 0, {"notes": [{"dropped": "k"}]})]
        self.expect("", calls, {"k": "other"})
        self.expect("wrong session", calls, {})


class EventsTest(WorkloadTest):
    workload = "events"
    LOG, COUNT, LAST = "0/{t}log", "0/shared/count", "0/shared/last"

    def append(self, begin: int, value: str, answer: Json | int) -> Call:
        told = {"position": answer} if isinstance(answer, int) else answer
        return call("append", begin, told, key=self.LOG, value=value)

    def write(self, begin: int, values: str, answer: Json = WRITTEN) -> Call:
        """Appends each letter, and writes the shared keys and a receipt under the first one."""
        return call("transact", begin, answer, items=[
            *({"action": "append", "key": self.LOG, "value": value} for value in values),
            {"action": "increment", "key": self.COUNT, "by": 1},
            {"action": "put", "key": self.LAST, "value": values[0]},
            {"action": "increment", "key": f"0/receipt/{values[0]}", "by": 1}])

    def reader(self, op: str, begin: int, events: dict[int, str], **fields: Any) -> Call:
        listed = [{"position": position, "value": value} for position, value in events.items()]
        return call(op, begin, {"events" if op == "events" else "notes": listed}, key=self.LOG,
                    **fields)

    def trim(self, begin: int, through: int, answer: Json | None = None) -> Call:
        return call("trim", begin, answer or {"deleted": through}, key=self.LOG, through=through)

    def final(self, values: str, writes: str = "") -> Json:
        """A dash is an absent event. `writes` are the applied calls of write(), in their order."""
        events = {f"{self.LOG}/{position:020}": value for position, value in enumerate(values, 1)
                  if value != "-"}
        shared = {self.COUNT: str(len(writes)), self.LAST: writes[-1]} if writes else {}
        receipts = {f"0/receipt/{name}": str(writes.count(name)) for name in writes}
        return ({self.LOG: str(len(values))} if values else {}) | events | shared | receipts

    def test_only_a_trim_explains_an_absent_event(self) -> None:
        calls = [self.append(0, "a", 1), self.append(10, "b", 2), self.append(20, "c", 3)]
        self.expect("", calls, self.final("abc"))
        self.expect("gap", calls, self.final("-bc"))
        self.expect("", [*calls, self.trim(30, 1)], self.final("-bc"))
        self.expect("gap", [*calls, self.trim(30, 1)], self.final("--c"))
        self.expect("gap", [*calls, self.trim(30, 1, REFUSED)], self.final("-bc"))
        self.expect("", [*calls, self.trim(30, 2, UNKNOWN)], self.final("abc"))
        self.expect("gap", [*calls, self.trim(30, 2, UNKNOWN)], self.final("a-c"))
        self.expect("lost write", [*calls, self.trim(30, 2)], self.final("-bc"))

    def test_no_position_is_left_out(self) -> None:
        calls = [self.append(0, "a", 1), self.append(10, "c", 3)]
        self.expect("gap", calls, self.final("a-c"))
        self.expect("not linearizable", [*calls, self.trim(30, 2)], self.final("--c"))
        self.expect("", [*calls, self.append(5, "b", UNKNOWN), self.trim(30, 2)], self.final("--c"))
        self.expect("", [calls[0], self.append(5, "b", UNKNOWN), self.trim(30, 1)], self.final("-"))

    def test_a_position_has_one_event(self) -> None:
        first = self.append(0, "a", 1)
        self.expect("wrong position", [first, self.append(0, "b", 1)], self.final("b"))
        self.expect("wrong position", [first], self.final(""))
        self.expect("wrong position", [first], self.final("ax"))
        self.expect("wrong position", [self.append(0, "a", UNKNOWN), self.append(0, "b", UNKNOWN),
                                       self.reader("follow", 10, {1: "b"})], self.final("a"))

    def test_an_append_is_applied_at_most_once(self) -> None:
        unknown = self.append(0, "a", UNKNOWN)
        for kind, values in ("", ""), ("", "a"), ("applied twice", "aa"):
            self.expect(kind, [unknown], self.final(values))
        self.expect("late write", [self.append(0, "a", REFUSED)], self.final("a"))
        self.expect("lost write", [self.write(0, "a")], {})
        self.expect("applied twice", [self.write(0, "a")], self.final("a", writes="aa"))
        self.expect("not linearizable", [unknown, self.trim(10, 2)], self.final("--"))

    def test_events_exist_only_with_the_other_writes_of_their_transaction(self) -> None:
        calls = [self.write(0, "ab", UNKNOWN)]
        self.expect("", calls, self.final("ab", writes="a"))
        self.expect("not atomic", calls, self.final("ab"))
        self.expect("not atomic", calls, self.final("", writes="a"))
        self.expect("not linearizable", calls, self.final("a", writes="a"))
        told = self.write(0, "ab", WRITTEN | {"positions": [{"key": self.LOG, "position": 2}]})
        self.expect("", [told], self.final("ab", writes="a"))

    def test_events_have_the_order_of_real_time(self) -> None:
        self.expect("", [self.append(0, "a", 2), self.append(3, "b", 1)], self.final("ba"))
        self.expect("not linearizable", [self.append(0, "a", 2), self.append(10, "b", 1)],
                    self.final("ba"))

    def test_events_have_the_order_of_the_writes_of_a_key(self) -> None:
        calls = [self.write(0, "a"), self.write(0, "b")]
        self.expect("", calls, self.final("ba", writes="ba"))
        self.expect("not linearizable", calls, self.final("ba", writes="ab"))

    def test_the_event_of_a_scan_precedes_those_of_later_writes_of_its_range(self) -> None:
        steps = [{"action": "scan"}, {"action": "append", "key": self.LOG, "value": "s"}]
        calls = [self.write(0, "a"), call("function", 0, {"scans": [[]]}, steps=steps)]
        self.expect("", calls, self.final("sa", writes="a"))
        self.expect("not linearizable", calls, self.final("as", writes="a"))

    def test_a_reader_that_has_an_event_finds_the_writes_of_its_transaction(self) -> None:
        for op in ("events", "follow"):
            for kind, begin, count in ("", 20, "1"), ("", 12, ""), ("not linearizable", 20, ""):
                look = call("read", begin, {"entries": [{"value": count}]}, keys=[self.COUNT])
                calls = [self.write(0, "a", UNKNOWN), self.reader(op, 10, {1: "a"}), look]
                self.expect(kind, calls, self.final("a", writes="a"))

    def test_a_reader_skips_no_event(self) -> None:
        calls = [self.append(0, "a", 1), self.append(10, "b", 2), self.append(20, "c", 3)]
        whole, rest = dict(enumerate("abc", 1)), {2: "b", 3: "c"}
        for op in ("events", "follow"):
            for kind, events in (("", whole), ("skipped event", {1: "a", 3: "c"}),
                                 ("skipped event", rest), ("skipped event", rest | whole)):
                self.expect(kind, [*calls, self.reader(op, 40, events)], self.final("abc"))
            for kind, reader in (("", self.reader(op, 40, rest)),
                                 ("skipped event", self.reader(op, 40, rest, after=0)),
                                 ("skipped event", self.reader(op, 22, rest)),
                                 ("lost write", self.reader(op, 40, whole))):
                self.expect(kind, [*calls, self.trim(30, 1), reader], self.final("-bc"))

    def test_a_reader_stops_only_at_its_limit_or_at_the_end(self) -> None:
        calls = [self.append(0, "a", 1), self.append(10, "b", 2)]
        for kind, reader in (("", self.reader("events", 12, {1: "a"})),
                             ("", self.reader("events", 20, {1: "a"}, limit=1)),
                             ("not linearizable", self.reader("events", 20, {1: "a"})),
                             ("not linearizable", self.reader("events", 20, {}))):
            self.expect(kind, [*calls, reader], self.final("ab"))

    def test_history_is_lost_only_by_a_trim(self) -> None:
        calls = [self.append(0, "a", 1), self.append(10, "b", 2), self.trim(20, 1)]
        for kind, begin, position in ("", 30, 2), ("gap", 10, 2), ("gap", 30, 3), ("gap", 30, 1):
            lost = REFUSED | {"reason": "HISTORY_LOST", "next_position": position}
            self.expect(kind, [*calls, call("events", begin, lost, key=self.LOG, after=0)],
                        self.final("-b"))

    def test_no_fault_ends_a_follower_or_makes_a_request_bad(self) -> None:
        self.expect("", [call("events", 0, {"kind": "timed_out"}, key=self.LOG)], {})
        self.expect("broken call", [call("follow", 0, {"kind": "timed_out"}, key=self.LOG)], {})
        self.expect("broken call", [self.append(0, "a", REFUSED | {"reason": "BAD_REQUEST"})], {})


class VerdictTest(unittest.TestCase):
    def test_a_run_that_did_too_little_fails(self) -> None:
        judge = Judge()
        answered = dataclasses.replace(put(0, "x"), workload="receipts")
        self.assertFalse(list(judge.judge_round([answered], {"receipts/k": Entry("x", 7)})))
        texts = "\n".join(finding.text for finding in judge.judge_extent(["go", "node"]))
        self.assertRegex(texts, "'unknown'\n.*'failed'\ngo .*ranges, reg.*\nnode .*receipts")

    def test_a_search_that_runs_out_of_time_is_no_pass(self) -> None:
        steps: list[Json] = [{"begin": 0, "end": 1, "adds": {"k": 2**bit}} for bit in range(50)]
        steps.append({"begin": 2, "end": 3, "sees": {"k": "none"}})
        findings = linearizable.check("k", steps, [], timeout="50ms")
        self.assertEqual([finding.kind for finding in findings], ["not judged"])


if __name__ == "__main__":
    unittest.main(warnings="ignore")
