"""A pass over a prefix deletes the keys of each partition in one batch, and counts them exactly."""

import itertools
import json

from appends_test import event_key
from connections_test import start_mock
from expect import expect, expect_equal, expect_fields
from rounds_test import keys_in, put_many
from stage import Player, Stage, scenario

PARTITIONS = 16  # Of the suite's cluster and of the mocks.


@scenario()
def a_pass_over_a_prefix_takes_one_request_for_each_partition_that_has_keys(stage: Stage) -> None:
    stage.open()

    @stage.each
    def _(me: Player) -> None:
        for folder, keys, batches in ("few", 3, 3), ("{one tag}", 50, 1), ("many", 100, PARTITIONS):
            put_many(me, keys_in(folder, keys)).ok()
            me.open(stage.nodes.endpoints(), client=folder, record_attempts=True)
            expect_fields(me.ok("delete_prefix", client=folder, prefix=f"{folder}/", atomic=False),
                          deleted=keys)
            # A busy machine causes further attempts, but no further operations.
            operations = [each["operation"] for each in me.ok("attempts", client=folder)["attempts"]
                          if not each["failed"] and each["operation"] != "get_ring"]
            expect(operations[0] == "scan" and 1 <= len(operations[1:]) <= batches,
                   f"a scan and 1 to {batches} writes for {keys} keys", operations)
        expect_fields(me.ok("count", prefix=""), count=0)


@scenario()
def a_pass_over_a_prefix_counts_exactly_beside_a_writer_and_a_deleter(stage: Stage) -> None:
    keys = keys_in("k", 300)
    numbers = {me: itertools.count() for me in stage.players}

    def interfere(me: Player) -> int:
        """Overwrites some keys and deletes others. Returns how many it has deleted."""
        number = next(numbers[me]) % 100
        overwrite = me.send("put", key=keys[-1 - number], value="new", if_exists=True)
        deleted = me.ok("delete_many", keys=keys[2 * number:2 * number + 2])["deleted"]
        overwrite.ok()
        return int(deleted)

    stage.open()
    stage.each(lambda me: put_many(me, keys).ok())
    others = stage.repeat(interfere, threads=2)

    @stage.each
    def _(me: Player) -> None:
        deleted = me.ok("delete_prefix", prefix="k/", atomic=False)["deleted"]
        expect_equal(deleted + sum(others[me].finish()), len(keys))
        expect_fields(me.ok("count", prefix="k/"), count=0)


@scenario(in_background=True)
def a_pass_deletes_the_keys_of_a_batch_one_by_one_only_if_that_batch_fails(stage: Stage) -> None:
    address = start_mock(stage, "prefixes")

    @stage.each
    def _(me: Player) -> None:
        def requests(folder: str, deleted: int) -> list[str]:
            expect_fields(me.ok("delete_prefix", prefix=f"{folder}/", atomic=False),
                          deleted=deleted)
            state = json.loads(me.value_of(f"{folder}/") or "")
            expect_fields(state, left=0)
            return list(state["requests"])

        me.open([address])
        for folder in "calm", "lost":
            sent = requests(folder, deleted=100)
            expect(len(sent) <= PARTITIONS, "one request for each partition", sent)
        sent = requests("changed", deleted=99)
        expect(sent.count("Delete") < 50, "single deletions in only two partitions", sent)
        expect_equal(requests("refused", deleted=100).count("Delete"), 100)


@scenario(in_background=True)
def a_pass_reports_an_unknown_outcome_before_a_refusal(stage: Stage) -> None:
    address = start_mock(stage, "prefixes")

    @stage.each
    def _(me: Player) -> None:
        me.open([address])
        error = me.send("delete_prefix", prefix="denied/", atomic=False).error("unknown", "refused")
        if json.loads(me.value_of("denied/") or "")["has_lost_an_answer"]:
            expect_fields(error, kind="unknown")


@scenario()
def the_deletion_of_a_prefix_goes_on_in_passes_if_its_transaction_times_out(stage: Stage) -> None:
    address = start_mock(stage, "unstamped")

    @stage.each
    def _(me: Player) -> None:
        for client in "main", "strict":
            me.open([address], client=client, timeout_ms=5000)
        strict = me.send("delete_prefix", client="strict", prefix="a", atomic=True)
        expect_fields(me.ok("delete_prefix", prefix="b"), deleted=1)
        strict.error("timed_out")


@scenario()
def a_pass_over_a_prefix_deletes_a_counter_after_its_events_and_only_unchanged(
        stage: Stage) -> None:
    address = start_mock(stage, "counters")

    @stage.each
    def _(me: Player) -> None:
        me.open([address])
        answer = me.ok("delete_prefix", prefix="k/", atomic=False)
        log = me.ok("get", key="k/")["value"].split(",")
        groups = [["no{}tag", event_key(1, "{t}busy")],
                  ["{t}busy if 2", "{t}data if 4"],
                  [event_key(1, "{t}idle")],
                  ["{t}idle-x if 6"],
                  [event_key(2, "{t}idle")],
                  ["{t}idle if 5"]]
        rest = iter(log)  # The deletions of a group are concurrent, so they come in any order.
        expect_equal([sorted(itertools.islice(rest, len(each))) for each in groups], groups)
        expect_equal(list(rest), [])
        expect_fields(answer, deleted=7)
