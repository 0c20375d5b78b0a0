"""A call with many keys is sent in rounds, and each of its writes is applied at most once."""

import json

from connections_test import start_mock
from driver import Json, Request
from expect import expect, expect_equal, expect_fields
from operations_test import HOUR_MS, hours_left
from relay import ANSWERS, EVERYTHING
from stage import Player, Stage, at_most, scenario, step
from watches_test import events_of, watch

CANNOT_CANCEL = ("cpp", "cpp-shared", "python")


def keys_in(folder: str, count: int = 40) -> list[str]:
    return [f"{folder}/{number:04}" for number in range(count)]


def put_many(me: Player, keys: list[str], value: str = "v", client: str = "main",
             **options: object) -> Request:
    entries = [{"key": key, "value": value} for key in keys]
    return me.send("put_many", client, entries=entries, **options)


def values_at(me: Player, keys: list[str], client: str = "main") -> list[str | None]:
    entries = me.ok("get_many", client=client, keys=keys, atomic=False)["entries"]
    return [entry["value"] if entry["found"] else None for entry in entries]


@step()
def many_keys_of_all_sizes_are_put_read_and_deleted_in_several_rounds(me: Player) -> None:
    values = {key: key for key in keys_in("k", 1300)}  # The first round ends at 1000 keys or 1 MiB.
    values |= {key: key.ljust(7000, "m") for key in keys_in("medium", 160)}
    values |= {"k/0007": "a" * 20_000, "k/0500": "b" * 300_000, "k/0501": ""}
    me.ok("put_many", entries=[{"key": key, "value": value} for key, value in values.items()])
    expect_equal(values_at(me, [*values, "absent"]), [*values.values(), None])
    expect_fields(me.ok("delete_many", keys=["absent", *values]), deleted=len(values))
    expect_fields(me.ok("count", prefix=""), count=0)


@step()
def a_call_with_many_keys_may_have_none_or_repeat_one_or_give_all_a_ttl(me: Player) -> None:
    put_many(me, []).ok()
    expect_equal(values_at(me, []), [])
    expect_fields(me.ok("delete_many", keys=[]), deleted=0)
    for value in "v", "v" * 20_000:
        put_many(me, ["a", "b", "a"], value, ttl_ms=HOUR_MS).ok()
        expect_equal([hours_left(me, key) for key in "ab"], [1, 1])
    put_many(me, ["a", "b"]).ok()
    expect_equal(hours_left(me, "a"), None)
    expect_equal(values_at(me, list("acac")), ["v", None, "v", None])
    expect_fields(me.ok("delete_many", keys=list("abaca")), deleted=2)


class Calls:
    """A put, a deletion and a read of many keys, which one client makes during a fault."""

    def __init__(self, me: Player, client: str) -> None:
        """This also opens the client's streams."""
        self._me = me
        self._client = client
        self._new, self._old, self._kept = (keys_in(f"{client}/{name}")
                                            for name in ("new", "old", "kept"))
        put_many(me, self._old + self._kept, "before", client).ok()
        self._changes = watch(me, prefix=f"{client}/new/")
        self._requests: list[Request] = []

    def start(self) -> None:
        self._requests = [put_many(self._me, self._new, "once", self._client),
                          self._me.send("delete_many", self._client, keys=self._old),
                          self._me.send("get_many", self._client, keys=self._kept, atomic=False)]

    def expect_answers(self) -> None:
        """A deletion that was applied twice would be missing in the count."""
        _, deletion, read = (request.ok() for request in self._requests)
        expect_fields(deletion, deleted=len(self._old))
        expect_equal([entry["value"] for entry in read["entries"]], ["before"] * len(self._kept))

    def expect_one_version_of_each_put(self) -> None:
        self._changes.await_notes("all puts", lambda notes: len(events_of(notes)) >= len(self._new))
        entries = self._me.ok("scan", prefix=f"{self._client}/new/")["entries"]
        expect_equal([entry["key"] for entry in entries], self._new)
        expect_equal(sorted((event["key"], event["version"])
                            for event in events_of(self._changes.notes)),
                     [(entry["key"], entry["version"]) for entry in entries])


@scenario()
def a_round_whose_requests_or_answers_are_lost_applies_each_write_once(stage: Stage) -> None:
    stage.open()

    @stage.each
    def _(me: Player) -> None:
        all_calls = []
        for client, loss in ("answers", ANSWERS), ("requests", EVERYTHING):
            first, *others = stage.nodes.endpoints()
            relay = stage.relay(first)
            me.open([relay.address, *others], client=client)
            all_calls.append(calls := Calls(me, client))
            relay.lose(loss)
            calls.start()
        for calls in all_calls:
            calls.expect_answers()
            calls.expect_one_version_of_each_put()


@scenario()
def a_round_applies_each_write_once_when_its_node_freezes_or_is_killed(stage: Stage) -> None:
    stage.open(first="n3")

    def prepare(me: Player, node: str) -> Calls:
        me.open(stage.nodes.endpoints(first=node), client=node)
        return Calls(me, node)

    frozen = stage.each(lambda me: prepare(me, "n1"))
    stage.nodes.freeze("n1")
    stage.each(lambda me: frozen[me].start())
    stage.each(lambda me: frozen[me].expect_answers())
    stage.nodes.heal()  # The node now finds the first attempts in its sockets.
    killed = stage.each(lambda me: prepare(me, "n2"))
    stage.each(lambda me: killed[me].start())
    stage.nodes.kill("n2")

    @stage.each
    def _(me: Player) -> None:
        killed[me].expect_answers()
        for calls in frozen[me], killed[me]:
            calls.expect_one_version_of_each_put()


@scenario()
def a_round_that_has_timed_out_or_was_cancelled_is_not_sent_after_the_outage(stage: Stage) -> None:
    keys = keys_in("k", 5)
    stage.open()
    stage.each(lambda me: put_many(me, keys, "first").ok())
    stage.nodes.lose(EVERYTHING)

    @stage.each
    def _(me: Player) -> None:
        def send(**options: int) -> list[Request]:
            return [put_many(me, keys, "late", "main", **options),
                    me.send("delete_many", "main", keys=keys, **options),
                    me.send("get_many", "main", keys=keys, atomic=False, **options)]

        cancelled = [] if me.name in CANNOT_CANCEL else send()
        for request in send(timeout_ms=5) + send(timeout_ms=400):
            request.error("timed_out", "unreachable", *["unknown"] * (request.op != "get_many"))
        with at_most(5, "the end of cancelled calls"):
            for request in cancelled:
                me.cancel(request).error("cancelled", *["unknown"] * (request.op != "get_many"))
        stage.nodes.kvctl("shell", stdin="".join(f"put '{me.space}{key}' newer\n" for key in keys))

    stage.nodes.heal()

    @stage.each
    def _(me: Player) -> None:
        put_many(me, keys_in("other")).ok()
        expect_equal(values_at(me, keys), ["newer"] * len(keys))


# The remaining scenarios are played against mock_rounds.py, which describes the names of the keys.


def open_mock(stage: Stage) -> None:
    address = start_mock(stage, "rounds")

    @stage.each
    def _(me: Player) -> None:
        me.open([address])
        put_many(me, keys_in("first", 2)).ok()  # The client learns how fast the node answers.


def call(me: Player, op: str, folder: str, *names: str, others: int = 20) -> Request:
    """The named keys are in the middle of the others."""
    keys = keys_in(folder, others)
    keys[others // 2:others // 2] = [f"{folder}/{name}" for name in names]
    if op == "put_many":
        return put_many(me, keys)
    return me.send(op, "main", keys=keys, **({"atomic": False} if op == "get_many" else {}))


def attempts_in(me: Player, folder: str) -> list[Json]:
    return list(json.loads(me.value_of(f"{folder}/log") or ""))


def ids_of(attempts: list[Json], name: str) -> set[tuple[int, int, int]]:
    return {(each["client"], each["sequence"], each["base"])
            for each in attempts if each["name"] == name}


def served(attempts: list[Json]) -> set[str]:
    return {each["name"] for each in attempts if each["outcome"] == "serve"}


def expect_safe_repetitions(attempts: list[Json]) -> None:
    """Each key has one id of its own, and no write lets the node forget an unanswered one."""
    ids = {name: ids_of(attempts, name) for name in served(attempts) - {"rebased"}}
    expect(all(len(each) == 1 for each in ids.values()), "one id for each key", ids)
    expect(len({id[:2] for each in ids.values() for id in each}) == len(ids), "distinct ids", ids)
    (client, sequence, _), = ids["lost"]
    for each in attempts:
        expect(each["client"] != client or each["done_below"] <= sequence,
               f"that done_below does not pass the unanswered write {sequence}", each)
        if (each["name"], each["outcome"]) == ("lost", "serve"):
            break


OPS = ("put_many", "delete_many", "get_many")


@scenario(in_background=True)
def the_operations_of_a_round_share_a_message(stage: Stage) -> None:
    open_mock(stage)

    @stage.each
    def _(me: Player) -> None:
        def takes_one_message(op: str, folder: str) -> bool:
            call(me, op, folder, others=200).ok()
            return len({each["message"] for each in attempts_in(me, folder)}) == 1

        for op in OPS:  # A busy machine causes further attempts.
            expect(any(takes_one_message(op, f"{op}/{number}") for number in range(10)),
                   f"one message for a {op} of 200 keys")


@scenario(in_background=True)
def an_operation_of_a_round_that_is_lost_or_refused_goes_on_under_its_id(stage: Stage) -> None:
    open_mock(stage)

    @stage.each
    def _(me: Player) -> None:
        for op in OPS:
            for last in "plain", "broken":
                folder, names = f"{op}/{last}", ["overloaded", "moved", "lost", last]
                answer = call(me, op, folder, *names).ok()
                attempts, count = attempts_in(me, folder), 20 + len(names)
                expect_equal(len(served(attempts)), count)
                if op == "get_many":
                    expect_equal([each["value"] for each in answer["entries"][10:14]], names)
                else:
                    expect_safe_repetitions(attempts)
                if op == "delete_many":
                    expect_fields(answer, deleted=count)


@scenario(in_background=True)
def the_attempt_in_a_round_counts_as_the_first_attempt_of_a_write(stage: Stage) -> None:
    open_mock(stage)

    @stage.each
    def _(me: Player) -> None:
        def gets_a_new_base(op: str, folder: str) -> bool:
            """If a busy machine loses the refusal, the write is repeated with its old base."""
            call(me, op, folder, "rebased").ok()
            return 77 in {base for _, _, base in ids_of(attempts_in(me, folder), "rebased")}

        for op in "put_many", "delete_many":
            expect(any(gets_a_new_base(op, f"{op}/{number}") for number in range(10)),
                   "the base of the refusal in the second attempt")
            for name in "lost-denied", "lost-forgotten":
                call(me, op, op, name).error("unknown", says=name)
                expect_equal(len(ids_of(attempts_in(me, op), name)), 1)


@scenario(in_background=True)
def a_refused_key_is_named_and_an_unknown_outcome_is_reported_before_it(stage: Stage) -> None:
    open_mock(stage)

    @stage.each
    def _(me: Player) -> None:
        def is_refused(op: str, folder: str) -> bool:
            """If a busy machine loses the refusal of a write, its outcome is unknown."""
            error = call(me, op, folder, "denied", "overloaded").error(
                "refused", "unknown", says=f"{folder}/denied")
            expect_equal(len(served(attempts_in(me, folder))), 21)  # The call has waited for all.
            return error.get("reason") == "PERMISSION_DENIED" and error["kind"] == "refused"

        for op in OPS:
            expect(any(is_refused(op, f"{op}/{number}") for number in range(10)), "a refusal")
        for op in "put_many", "delete_many":
            for number, names in enumerate([("denied", "lost-denied"), ("lost-denied", "denied")]):
                call(me, op, f"{op}/both/{number}", *names).error("unknown")


@scenario(without=("cpp", "cpp-shared"), in_background=True)  # C++ has a result for each key.
def no_further_round_begins_after_an_error(stage: Stage) -> None:
    open_mock(stage)

    @stage.each
    def _(me: Player) -> None:
        keys = ["k/denied", *keys_in("k", 9000), "last/key"]
        me.send("delete_many", keys=keys).error("refused", "unknown")
        expect_equal(attempts_in(me, "last"), [])
