"""Does what was released go on working?  tests/released/check runs it.

Of every release kept beside this file: its data, backups and exports open, whole, and a program
written against its C++ library runs.

With the programs of the last release, and with those of the oldest one from which a rolling upgrade
can start: `kvctl rolling` upgrades five aged nodes under writes, and one node goes back meanwhile;
a backup of the upgraded cluster restores into both releases; a copy that the release has begun goes
on; its Redis clients get the same replies. If the upgrade raises the feature level by one, all
nodes also go back from an upgrade that is held open.

Everything that people and programs see of the last release is still there. A cluster that the
oldest one holds below the lowest feature level is refused.

Ends with 0, or says what was not so.
"""

import argparse
import os
import subprocess
import sys
import tempfile
from functools import partial
from pathlib import Path
from typing import Callable

import backups
import features
import stored_data
import surface
from copies import check_copies
from harness import Cluster, await_that
from harness.rolling import rolling
from held_upgrade import check_held_upgrade
from old_cluster import check_old_cluster
from programs import programs_of
from redis_port import check_defaults_of_old_cluster, check_redis_port
from release import (LOWEST_LEVEL, PARTITIONS, all_releases, ask, level_of, needs_cold_start, run,
                     this_level)
from writer import Writer

UPGRADED = ("n1", "n2", "n3", "n4", "n5")


def is_healthy(kvctl: Path, endpoints: str) -> bool:
    return subprocess.run([kvctl, "-e", endpoints, "status"], capture_output=True,
                          check=False).returncode == 0


def check_stable(kvctl: Path, endpoints: str) -> None:
    said = subprocess.run([kvctl, "-e", endpoints, "-o", "json", "doctor"], capture_output=True,
                          text=True, check=False).stdout
    if '"nodes"' not in said or '"stability"' in said or '"network"' in said:
        sys.exit(f"a false alarm in the upgrade: {said}")


def check_both_clients(clients: tuple[Path, ...], endpoint: str) -> None:
    """Each understands the node, whichever of the two releases it is of."""
    for kvctl in clients:
        # A released node reports DEGRADED for a moment while it takes its partitions back.
        await_that(f"{kvctl} finds the cluster healthy", partial(is_healthy, kvctl, endpoint))
        for command in ("ring", "nodes", "jobs", "get written-1", "incr both", "ping"):
            ran = subprocess.run([kvctl, "-e", endpoint, *command.split()], capture_output=True,
                                 text=True, check=False)
            if ran.returncode != 0:
                sys.exit(f"{kvctl} {command}: {ran.stderr}")


def age(kvctl: Path, cluster: Cluster) -> None:
    """A dozen flushes truncate the logs, and make the nodes merge their files."""
    keys = [f"old-{number}" for number in range(110)]
    for key in keys:
        run(kvctl, cluster.endpoints(), "put", key, "x" * 120_000).check_returncode()
    for key in keys:
        run(kvctl, cluster.endpoints(), "del", key).check_returncode()


def upgrade(cluster: Cluster, old: Path, new: Path, backup: Path) -> int:
    """With kvctl rolling, and a change of mind, a failed command and a lost disk on the way.

    Answers how often the clients have added 1 to the key `both`.
    """
    clients = (old / "kvctl", new / "kvctl")

    def is_whole() -> bool:
        return cluster.is_ready() and all(
            is_healthy(kvctl, cluster.endpoints()) for kvctl in clients)

    features.put_braced(old / "kvctl", cluster)
    features.put_expiring(old / "kvctl", cluster)
    kept = features.read_kept(old / "kvctl", cluster.endpoints(), "version", "partition")

    def roll(release: Path, *words: str, fails_after: int | None = None) -> list[str]:
        """Returns the nodes whose turn has come. The command fails after `fails_after` restarts."""
        restarted: list[str] = []

        def restart(node: str) -> int:
            if len(restarted) == fails_after:
                return 1
            features.check_served(new / "kvctl", cluster)
            cluster.stop(node)
            cluster.start(node, release / "kvd")
            restarted.append(node)
            return 0

        rolled = rolling(new / "kvctl", cluster.endpoints(), restart, "--settle=0s", *words)
        if rolled.code != (0 if fails_after is None else 1):
            sys.exit(f"kvctl rolling has ended with {rolled.code}")
        return rolled.turns

    def check_upgraded(node: str) -> None:
        check_stable(new / "kvctl", cluster.endpoints(node))
        check_both_clients(clients, cluster.endpoints(node))
        found = features.read_kept(new / "kvctl", cluster.endpoints(node), "version", "partition")
        if found != kept:
            sys.exit(f"after the upgrade of {node}: expected {kept}, found {found}")

    roll(new, "n5")
    check_upgraded("n5")
    roll(old, "n5")
    *first, failed = roll(new, fails_after=2)
    cluster.wipe(failed)
    cluster.start(failed, old / "kvd")
    await_that(f"{failed}, not upgraded yet, has a new disk", is_whole)
    check_upgraded(first[-1])
    rest = roll(new, "--continue")
    if sorted(first + rest) != list(UPGRADED):
        sys.exit(f"the first run has upgraded {first}, and the second {rest}")
    check_upgraded(rest[-1])
    ask(new / "kvctl", cluster.endpoints(), "backup", "create", str(backup))
    features.check_served(new / "kvctl", cluster)
    features.check_with_tags(new / "kvctl", cluster)
    return 3 * len(clients)  # Once in each check_upgraded().


def check_upgrade(old: Path, new: Path, folder: Path) -> None:
    """No write fails, and none is lost."""
    clients = (old / "kvctl", new / "kvctl")
    # Partitions treat request ids of before their first index as forgotten.
    first_index = 1_000_000
    cluster = Cluster(folder, UPGRADED, "upgraded", PARTITIONS, first_index,
                      "storage: { write_buffer: 1MiB }")
    try:
        for node in UPGRADED:
            cluster.start(node, old / "kvd")
        await_that("the release before serves", cluster.is_ready)
        age(old / "kvctl", cluster)
        writer = Writer(clients, cluster.endpoints())
        try:
            both = upgrade(cluster, old, new, folder / "backup")
        finally:
            writer.end()
        if writer.failed:
            sys.exit(f"{len(writer.failed)} writes failed, the first: {writer.failed[0]}")
        lost = [key for key in writer.written[:: len(writer.written) // 200 + 1]
                if (ask(new / "kvctl", cluster.endpoints(), "get", key) or {}).get("value") != key]
        if lost:
            sys.exit(f"acknowledged and lost: {lost}")
        counted = ask(old / "kvctl", cluster.endpoints(), "get", "both")
        if counted is None or int(counted["value"]) != both:
            sys.exit(f"incremented {both} times: {counted}")
        print(f"{len(writer.written)} writes during the upgrade, none failed, none lost")
        for name, binaries in (("old", old), ("new", new)):
            backups.check_restored(new / "kvctl", cluster, folder / "backup", binaries / "kvd",
                                   folder / name)
    except SystemExit:
        cluster.show_logs()
        raise
    finally:
        cluster.end()


def check_surface(release: Path, old: Path, new: Path, folder: Path) -> None:
    """Nothing that was there is gone."""
    seen = []
    for name, binaries in (("old", old), ("new", new)):
        (folder / name).mkdir()
        cluster = Cluster(folder / name, ("n1",), "surface", PARTITIONS)
        try:
            cluster.start("n1", binaries / "kvd")
            await_that(f"a node of the {name} release serves", cluster.is_ready)
            seen.append(surface.words(binaries) | surface.answers(binaries / "kvctl", cluster))
        finally:
            cluster.end()
    gone = seen[0] - seen[1]
    refused = surface.refused_files(release, old / "kvd", new / "kvd")
    if gone or refused:
        sys.exit("\n".join([f"gone: {each}" for each in sorted(gone)] + refused))
    print(f"{len(seen[0])} commands, options, metrics and fields as they were")


def check_program(release: Path, binaries: Path, folder: Path) -> None:
    if not (release / "program.cc").exists():
        return
    program = binaries / f"released_{release.name}"
    cluster = Cluster(folder, ("n1",), "program", PARTITIONS)
    try:
        cluster.start("n1", binaries / "kvd")
        await_that("a node serves", cluster.is_ready)
        ran = subprocess.run([program, cluster.endpoints()], capture_output=True, text=True,
                             check=False)
        if ran.stdout != "ok\n":
            sys.exit(f"{program.name}: {ran.stdout}{ran.stderr}")
        print("a program written against the C++ library runs")
    finally:
        cluster.end()


def run_in_folder(check: Callable[..., None], *arguments: Path) -> None:
    with tempfile.TemporaryDirectory(prefix="kvd-released-") as folder:
        check(*arguments, Path(folder))


def check_stored(binaries: Path) -> None:
    subprocess.run(["cmake", "--build", binaries.parent, "--target", "released_programs",
                    "--parallel", "2"], check=True)
    for release in all_releases():
        print(f"== {release.name}", flush=True)
        for check in (*stored_data.CHECKS, backups.check_kept, check_program):
            run_in_folder(check, release, binaries)


def check_upgrades_from(release: Path, old: Path, new: Path) -> None:
    checks: list[Callable[..., None]] = [check_upgrade, check_copies, check_redis_port]
    if level_of(release) == this_level() - 1:
        checks.append(check_held_upgrade)
    # A later release refuses to run a cluster below the lowest level.
    if level_of(release) == LOWEST_LEVEL:
        checks += [check_defaults_of_old_cluster, check_old_cluster]
    if release == all_releases()[-1]:
        checks.append(partial(check_surface, release))
    for check in checks:
        run_in_folder(check, old, new)


def main() -> None:
    parser = argparse.ArgumentParser(
        prog="tests/released/check", description=__doc__,
        formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("binaries", type=Path, nargs="?", default=Path("build/release/bin"),
                        help="where this build's kvd and kvctl are (%(default)s)")
    parser.add_argument("--programs", type=Path, metavar="FOLDER",
                        default=os.environ.get("KVD_RELEASES"),
                        help="has a folder COMMIT with kvd and kvctl, or with both in bin.tar.xz "
                             "($KVD_RELEASES). A release that is not there is built from its "
                             "commit, once, into ~/.cache/kvd/releases")
    parser.add_argument("--only", choices=("stored", "upgrade", "oldest"),
                        help="only what all releases have stored, only the upgrade from the last "
                             "release, or only that from the oldest one that needs no downtime")
    arguments = parser.parse_args()
    if arguments.programs is not None and not arguments.programs.is_dir():
        parser.error(f"--programs {arguments.programs}: there is no such folder")
    binaries = arguments.binaries.resolve()
    if arguments.only in (None, "stored"):
        check_stored(binaries)
    rolling_starts = [each for each in all_releases() if not needs_cold_start(each)]
    starts = {"upgrade": rolling_starts[-1], "oldest": rolling_starts[0]}
    for release in dict.fromkeys(starts[name] for name in starts if arguments.only in (None, name)):
        print(f"== the upgrade from {release.name}", flush=True)
        with programs_of(release.name, arguments.programs) as old:
            check_upgrades_from(release, old, binaries)


if __name__ == "__main__":
    main()
