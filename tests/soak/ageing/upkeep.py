"""What operators and accidents do to the nodes, one thing at a time."""

import subprocess
from pathlib import Path

from fleet import PARTITIONS, STEADY, USERS, Fleet
from harness import await_that, fetch
from progress import Tally
from release import this_level


def restart(fleet: Fleet, node: str, kill: bool = False) -> None:
    (fleet.kill if kill else fleet.stop)(node)
    fleet.start(node)
    fleet.await_health(f"{node} is back from a {'kill' if kill else 'stop'}")


def upgrade(fleet: Fleet, kvd: Path, kvctl: Path) -> None:
    def level() -> int:
        return fleet.rows("ping")[0]["feature_level"]

    fleet.kvd_path, fleet.kvctl_path = kvd, kvctl
    fleet.state.upgrades += 1
    fleet.save()  # After an interruption, the old programs might be refused.
    for node in reversed(fleet.nodes):
        restart(fleet, node)
    await_that("the cluster has the feature level of this build", lambda: level() == this_level())


def _await_members(fleet: Fleet, what: str) -> None:
    fleet.await_health(what)
    await_that("all nodes see each other", lambda: all(
        fleet.metric(node, 'kvd_topology_nodes{state="up"}') == len(fleet.nodes)
        for node in fleet.nodes))
    fleet.kvctl("jobs --watch")


def join(fleet: Fleet) -> None:
    node = fleet.add_member()
    fleet.start(node)
    _await_members(fleet, f"{node} has joined")


def retire_third(fleet: Fleet) -> None:
    node = fleet.nodes[2]
    fleet.kvctl(f"leave {node} --yes --wait")
    fleet.drop_member(node)
    _await_members(fleet, f"{node} has left")


def _replace_running(fleet: Fleet) -> None:
    join(fleet)
    retire_third(fleet)


def _replace_lost(fleet: Fleet) -> None:
    old, new = fleet.nodes[2], fleet.add_member()
    fleet.kill(old)
    with fleet.start_kvctl(f"replace {old} {new} --yes --wait", subprocess.STDOUT) as replacing:
        # A node that starts before the request would join as a further member.
        next(line for line in replacing.stdout or () if "to call in" in line)
        fleet.start(new)
        output = replacing.communicate()
    assert replacing.returncode == 0, f"kvctl replace: {output}"
    fleet.drop_member(old)
    _await_members(fleet, f"{new} has replaced {old}")


def _replace_disk(fleet: Fleet) -> None:
    node = fleet.nodes[2]
    fleet.wipe(node)
    fleet.start(node)
    _await_members(fleet, f"{node} has a new disk")


def _set_replicas(fleet: Fleet, count: int) -> None:
    fleet.kvctl(f"replicas {count} --accept-fewer-replicas --yes --wait")
    await_that(f"each key has {count} replicas", lambda: count * PARTITIONS == sum(
        fleet.metric(node, "kvd_partition_replicas") for node in fleet.nodes))
    fleet.await_health("all nodes are ready")


def _renew(fleet: Fleet, number: int) -> None:
    holders = (*fleet.nodes, *USERS)
    holder = holders[number % len(holders)]
    expiry = fleet.issue(holder)
    if holder not in USERS:
        await_that(f"{holder} uses its new certificate", lambda: expiry == fleet.metric(
            holder, "kvd_rpc_certificate_expires_timestamp_seconds"))


def disturb(fleet: Fleet, tally: Tally) -> None:
    while tally.owed("renewed certificates"):
        _renew(fleet, tally.done["renewed certificates"])
        tally.add("renewed certificates")
    for event in ("kills", "clean restarts"):
        while tally.owed(event):
            restart(fleet, fleet.nodes[1 + tally.done[event] % 2], kill=event == "kills")
            tally.add(event)
    while tally.owed("replaced nodes"):
        (_replace_running, _replace_lost, _replace_disk)[tally.done["replaced nodes"] % 3](fleet)
        tally.add("replaced nodes")
    while tally.owed("changes of replicas"):
        for count in (2, 3):
            _set_replicas(fleet, count)
            tally.add("changes of replicas")


def bring_up(fleet: Fleet) -> None:
    """Starts all nodes, and completes a change that was interrupted."""
    for node in fleet.nodes:
        fleet.start(node)
    for node in (STEADY, fleet.nodes[-1]):
        await_that(f"{node} is ready", lambda: fetch(fleet.http(node), "/readyz"))
    fleet.kvctl("jobs --watch")
    if len(fleet.nodes) > 3:
        if fleet.nodes[2] in fleet.kvctl("nodes").split():
            retire_third(fleet)
        else:
            fleet.drop_member(fleet.nodes[2])
    _await_members(fleet, "all nodes are ready")
    if fleet.rows("status")[0]["replication"] != 3:
        _set_replicas(fleet, 3)
