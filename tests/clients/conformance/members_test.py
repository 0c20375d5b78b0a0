"""A client keeps up with the members of its cluster."""

import os
import subprocess

from driver import Request
from expect import PATIENCE, eventually, expect, expect_equal, expect_fields
from harness import KVCTL, KVD, Cluster, fetch
from stage import Player, Stage, scenario
from watches_test import await_event, story_of, watch


@scenario()
def watches_maps_and_locks_outlive_the_replacement_of_every_node(stage: Stage) -> None:
    """Each has a client that does nothing else. The old node leaves as soon as it may."""
    cluster = Cluster(stage.folder, ("old", "new"), "demo", 16, drain_delay="5s",  # The default.
                      settings="storage: { min_free: 64MiB }")
    stage.cleanup.callback(cluster.end)
    ttl_ms = 600_000  # No renewal and no expiry comes during the scenario.

    def kvctl(node: str, *words: str) -> None:
        ran = subprocess.run([KVCTL, "-e", cluster.endpoints(node), *words], capture_output=True,
                             env={"PATH": os.environ["PATH"], "KVCTL_TIMEOUT": f"{PATIENCE}s"},
                             text=True, timeout=2 * PATIENCE, check=False)
        expect(ran.returncode == 0, f"success of kvctl {' '.join(words)}", ran.stderr)

    def start(*listed: str) -> None:
        cluster.write_file(dict.fromkeys(listed, ""))
        cluster.start(listed[-1], KVD)
        kvctl("old", "wait", "--ready", "--nodes", str(len(listed)))

    start("old")

    @stage.each
    def requests(me: Player) -> list[Request]:
        for client in ("main", "mapper", "holder", "waiter"):
            me.open([cluster.endpoints("old")], client=client)
        holder = me.send("lock", "holder", key="lock", ttl_ms=ttl_ms, wait_ms=0)
        holder.note("token")
        waiter = me.send("lock", "waiter", key="lock", ttl_ms=ttl_ms, wait_ms=ttl_ms)
        me.ok("mirror", client="mapper", prefix="k")
        return [watch(me, key="k"), holder, waiter]

    start("old", "new")
    kvctl("new", "leave", "old", "--yes", "--wait", "--accept-fewer-replicas")
    eventually("the end of the old node", lambda: not fetch(cluster.http("old"), "/metrics"))

    @stage.each
    def _(me: Player) -> None:
        watcher, holder, waiter = requests[me]
        kvctl("new", "put", me.space + "k", "v")
        await_event(watcher, "put k v")
        expect_equal(story_of(watcher), ["put k v"])
        eventually("the key in the map", lambda: me.ok("mirrored", client="mapper")["entries"])
        expect_equal(waiter.notes, [])
        expect_fields(me.cancel(holder).ok(), acquired=True)
        waiter.note("token")
        me.cancel(waiter).ok()
