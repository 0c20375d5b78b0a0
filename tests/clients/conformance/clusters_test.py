"""A client keeps to its cluster, whatever else answers at its endpoints."""

import json
import os
import subprocess
from pathlib import Path
from typing import Any

from driver import Json
from expect import PATIENCE, eventually, expect, expect_equal, expect_fields
from harness import KVCTL, KVD, Cluster, Port
from operations_test import put
from stage import Player, Stage, scenario
from watches_test import await_event, story_of, watch

CALLS: list[Json] = [
    {"op": "put", "key": "k", "value": "v"}, {"op": "get", "key": "k"},
    {"op": "increments", "key": "n", "times": 3}, {"op": "scan", "prefix": ""},
    {"op": "transact", "items": [put("a", "1")]},
    {"op": "transfer", "from": "a", "to": "b", "amount": 1}]


class Site:
    """A cluster of one node. The address that it tells clients refuses connections."""

    def __init__(self, stage: Stage, name: str, nodes: tuple[str, ...] = ("n1",)) -> None:
        """With further `nodes`, which never start, the cluster is not founded."""
        self._told = Port()
        folder = stage.folder / self._told.address.rpartition(":")[2]
        folder.mkdir()
        cluster = Cluster(folder, nodes, name, 16, settings="storage: { min_free: 64MiB }")
        cluster.write_file(dict.fromkeys(nodes, "") | {"n1": self._told.address})
        stage.cleanup.callback(cluster.end)
        cluster.start("n1", KVD)
        self.address = cluster.endpoints("n1")
        probe = ("wait", "--ready") if len(nodes) == 1 else ("ping",)
        eventually(f"the node of {name}", lambda: self._kvctl(*probe).returncode == 0)

    def id(self) -> Any:
        return json.loads(self._kvctl("ping").stdout)["cluster_id"]

    def expect_no_keys(self, me: Player) -> None:
        listed = self._kvctl("keys", me.space)
        expect_equal((listed.returncode, listed.stdout), (0, ""))

    def make_standby(self, target: "Site", name: str, state: Path) -> None:
        copied = self._kvctl("replicate", "", "--to", target.address, "--confirm", name,
                             "--standby", "--once", "--state", str(state))
        expect(copied.returncode == 0, "a copy", copied.stderr)

    def _kvctl(self, *words: str) -> subprocess.CompletedProcess[str]:
        return subprocess.run([KVCTL, "-e", self.address, "-o", "json", *words],
                              env={"PATH": os.environ["PATH"]}, capture_output=True, text=True,
                              timeout=PATIENCE, check=False)


def expect_wrong_cluster(me: Player, calls: list[Json], **fields: Any) -> None:
    for request in [me.send(**fields, **call) for call in calls]:
        expect_fields(request.error("refused", says="leads to cluster"), reason="WRONG_CLUSTER")


def notice_the_broken_connection(me: Player) -> None:
    """A write that is sent on it would have an unknown outcome."""
    me.send("get", key="k", timeout_ms=300).error("refused", "unreachable", "timed_out")


@scenario()
def a_client_does_not_fail_over_into_another_cluster(stage: Stage) -> None:
    own, other = Site(stage, "prod"), Site(stage, "staging")

    @stage.each
    def _(me: Player) -> None:
        first, second = stage.relay(own.address), stage.relay(other.address)
        second.close()
        me.open([first.address, second.address], timeout_ms=5000)  # It limits `increments` in C++.
        me.ok("put", key="k", value="before")
        me.ok("increments", key="n", times=1)  # The Pipeline of C++ is a client of its own.
        watcher = watch(me, key="k")
        second.heal()
        first.close()
        notice_the_broken_connection(me)
        expect_wrong_cluster(me, CALLS, timeout_ms=2000)
        other.expect_no_keys(me)
        first.heal()
        me.ok("put", key="k", value="after")
        if not me.is_cpp:  # Its Watcher returns the error, at which the driver stops.
            await_event(watcher, "put k after")
            expect_equal(story_of(watcher), ["put k before", "put k after"])


@scenario(without=("cpp", "cpp-shared"))
def another_cluster_at_one_endpoint_ends_no_wait_for_the_own(stage: Stage) -> None:
    other = Site(stage, "staging")
    pin = json.loads(stage.nodes.kvctl("ping", "-o", "json"))["cluster_id"]

    @stage.each
    def _(me: Player) -> None:
        own = stage.relay(stage.nodes.endpoints()[0])
        own.close()
        me.open([own.address, other.address], cluster_id=pin)
        ready = me.send("wait_ready")
        waiter = me.send("lock", key="lock", ttl_ms=60_000, wait_ms=60_000)
        for _ in range(3):  # Meanwhile the waits meet the other cluster too.
            expect_wrong_cluster(me, CALLS[:1], timeout_ms=2000)
        own.heal()
        ready.ok()
        waiter.note("token")
        me.cancel(waiter).ok()


@scenario()
def a_pinned_client_uses_only_its_cluster(stage: Stage) -> None:
    own, other = Site(stage, "prod"), Site(stage, "prod")
    pin = own.id().upper()
    waits: list[Json] = [
        {"op": "watch", "prefix": ""}, {"op": "mirror", "prefix": ""}, {"op": "wait_ready"},
        {"op": "lock", "key": "lock", "ttl_ms": 60_000, "wait_ms": 60_000}]

    @stage.each
    def _(me: Player) -> None:
        if not me.is_cpp:  # Its option is no text.
            me.send("open", client="bad", endpoints=[own.address], cluster_id="prod").error(
                "bad_input", says="not a UUID")
        me.open([other.address], client="wrong", cluster_id=pin)
        expect_wrong_cluster(me, CALLS + waits, client="wrong")
        me.open([other.address, own.address], client="both", cluster_id=pin)
        me.ok("mirror", client="both", prefix="")
        me.ok("put", client="both", key="k", value="v")

        tunnel = stage.relay(own.address)
        me.open([tunnel.address], cluster_id=pin)
        expect_equal(me.value_of("k"), "v")
        watcher = watch(me, prefix="")
        tunnel.lead_to(other.address)  # gRPC must not reconnect the idle channel unchecked.
        expect_fields(watcher.error("refused"), reason="WRONG_CLUSTER")
        notice_the_broken_connection(me)
        other.expect_no_keys(me)


@scenario()
def a_standby_serves_reads_and_says_why_it_refuses_writes(stage: Stage) -> None:
    source, standby = Site(stage, "east"), Site(stage, "west")
    source.make_standby(standby, "west", stage.folder / "standby.json")
    writes: list[Json] = [{"op": "put", "key": "k", "value": "v"},
                          {"op": "append", "key": "{t}log", "value": "v"},
                          {"op": "transact", "items": [put("a", "1"), put("b", "2")]}]

    @stage.each
    def _(me: Player) -> None:
        me.open([standby.address])
        for write in writes:
            refusal = me.send(**write).error("refused", says="read-only standby of the cluster")
            expect_fields(refusal, reason="PERMISSION_DENIED")
        expect_equal(me.value_of("k"), None)


@scenario()
def a_client_follows_to_a_new_cluster_once_no_endpoint_has_the_old(stage: Stage) -> None:
    old, namesake, renamed = Site(stage, "prod"), Site(stage, "prod"), Site(stage, "renamed")

    @stage.each
    def _(me: Player) -> None:
        first, second = stage.relay(old.address), stage.relay(old.address)
        me.open([first.address, second.address])
        me.open([first.address], client="lone")
        me.ok("put", client="lone", key="k", value="old")
        expect_equal(me.value_of("k"), "old")
        strict, lenient = watch(me, key="k", strict=True), watch(me, key="k")
        same_history = watch(me, key="k", same_history=True)
        first.lead_to(namesake.address)
        expect_fields(me.ok("get", client="lone", key="k"), found=False)
        me.ok("put", client="lone", key="k", value="new")
        expect_equal(me.value_of("k"), "old")
        second.close()
        expect_equal(me.value_of("k"), "new")
        await_event(lenient, "put k new")
        for request in (strict, same_history):
            expect_fields(request.error("refused"), reason="HISTORY_LOST")
        first.lead_to(renamed.address)
        expect_equal(me.value_of("k"), None)


@scenario()
def a_node_that_is_in_no_cluster_yet_is_waited_for(stage: Stage) -> None:
    waiting, dead = Site(stage, "demo", ("n1", "n2", "n3")), Port()

    @stage.each
    def _(me: Player) -> None:
        tunnel = stage.relay(waiting.address)
        me.open([tunnel.address, dead.address])
        ready = me.send("wait_ready")
        early = me.send("put", key="k", value="v", timeout_ms=1500)
        expect_fields(early.error("refused"), reason="NODE_JOINING")
        tunnel.lead_to(stage.nodes.endpoints()[0])
        ready.ok()
