"""The drill of a held upgrade: upgrade all nodes, write, and go back. Then upgrade for good."""

import json
import re
from pathlib import Path

from harness import await_that
from harness.manual import procedures
from machines import Machines
from workload import Workload


def level_of(cluster: Machines) -> int:
    return json.loads(cluster.follow("kvctl ping -o json", "n1").splitlines()[0])["feature_level"]


def write_while_held(cluster: Machines) -> None:
    """The new release writes data files and the record of a job, which the old one must read."""
    await_that("status says that all nodes hold the upgrade",
               lambda: re.search("upgrade is held .* by n1, n2, n3",
                                 cluster.follow("kvctl status || :", "n1")))
    cluster.follow("for n in $(seq 20); do seq 30000 | kvctl put held-$n -; done", "n1")
    for count in (2, 3):
        cluster.follow(f"kvctl replicas {count} --accept-fewer-replicas --yes --wait", "n1")


def drill(cluster: Machines, kvctl: Path) -> None:
    recipes = procedures("deploy/manual/upgrade.md")
    (hold,), (go_back,), (finish,) = (
        recipes[heading] for heading in ("Hold an upgrade open", "Go back", "Finish the upgrade"))
    level = level_of(cluster)
    workload = Workload()

    def roll(recipe: str) -> None:
        with workload.running(*map(cluster.resp, cluster.nodes)):
            cluster.roll(recipe, kvctl, workload.await_progress)
            workload.await_progress()
        workload.check(cluster.resp("n1"))

    roll(hold)
    write_while_held(cluster)
    roll(go_back)
    assert level_of(cluster) == level
    cluster.follow('test "$(kvctl get held-1)" = "$(seq 30000)"\nkvctl verify', "n1")
    roll(hold)
    roll(finish)
    await_that("the level rises when the upgrade is finished", lambda: level_of(cluster) > level)


def check_held_upgrade(old: Path, new: Path, folder: Path) -> None:
    """`old` has the feature level that the manual's recipe names."""
    cluster = Machines(folder, old, {"./kvd_*.deb": new, "./old/kvd_*.deb": old},
                       "storage: { write_buffer: 1MiB }")
    try:
        cluster.start_all(old / "kvd")
        drill(cluster, new / "kvctl")
    except (SystemExit, AssertionError):
        cluster.show_logs()
        raise
    finally:
        cluster.end()
