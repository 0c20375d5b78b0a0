#!/usr/bin/env -S sh -c 'exec "${0%/*}/../python" "$0" "$@"'
"""Follows deploy/manual/upgrade.md with real packages, on a fresh Debian under systemd:

  tests/package/rolling_upgrade.py OLD.deb NEW.deb

OLD.deb is what deploy/build-packages makes at the last release. Three nodes hold the upgrade
open, go back, and then finish it, all under a writer. It needs what newcomer.py needs.
"""

import argparse
import json
import os
import shutil
import sys
from pathlib import Path

from harness.manual import procedures
from newcomer import (FOLDER, GUIDES, ROOT, Machine, check, fresh_debian, in_debian, install,
                      on_loopback, run)
from release import this_level

# Until /stop exists, it notes each key that was acknowledged, and each that was not.
WRITER = """i=0
while [ ! -e /stop ]; do
  i=$((i + 1))
  if kvctl put w/$i $i; then echo w/$i >>/acknowledged; else echo w/$i >>/failed; fi
done
"""


def version_of(package: Path) -> str:
    return run("dpkg-deb", "--field", package, "Version").strip()


def feature_level(machine: Machine) -> int:
    return json.loads(machine.type("kvctl ping -o json"))["feature_level"]


def on_each_host(machine: Machine, commands: str, version: str) -> None:
    """The operator keeps the new kvctl, whichever package the hosts have."""
    machine.type("dpkg-deb --extract ./kvd_*.deb /operator")
    machine.type(commands.replace("kvctl rolling", "/operator/usr/bin/kvctl rolling"))
    check(machine.type("kvctl nodes").count(version) == 3, f"all nodes run {version}")


def follow(machine: Machine, old: str, new: str) -> None:
    page = procedures("deploy/manual/upgrade.md")
    level = feature_level(machine)
    on_each_host(machine, page["Hold an upgrade open"][0], new)
    check(feature_level(machine) == level, "a held upgrade keeps the feature level")
    on_each_host(machine, page["Go back"][0], old)
    on_each_host(machine, page["Hold an upgrade open"][0], new)
    on_each_host(machine, page["Finish the upgrade"][0], new)
    final = this_level()
    machine.type(f"""timeout 60 sh -c 'until kvctl ping -o json | grep -Eq "level.: ?{final}\\b"
        do sleep 0.1; done'""")
    check(feature_level(machine) == final, "a finished upgrade has the feature level of this build")


def upgrade_under_a_writer(machine: Machine, old: str, new: str) -> None:
    cluster_file = procedures(*GUIDES, language="yaml")["Write the cluster file"][0]
    (ROOT / "cluster.yaml").write_text(on_loopback(cluster_file))
    machine.type(procedures(*GUIDES)["Start the nodes"][0])
    installed = (ROOT / "etc/kvd/cluster.yaml").read_text()
    (ROOT / "writer").write_text(WRITER)
    machine.type("systemd-run --unit writer --setenv HOME=/root sh /writer")

    follow(machine, old, new)

    machine.type("touch /stop; while systemctl -q is-active writer; do sleep 0.1; done")
    machine.type("kvctl verify && kvctl keys w/ >/stored")
    acknowledged, stored = (set((ROOT / name).read_text().split())
                            for name in ("acknowledged", "stored"))
    check(acknowledged <= stored, f"no write is lost: {sorted(acknowledged - stored)}")
    check(not (ROOT / "failed").exists(), f"no write fails; see {ROOT}/failed")
    check((ROOT / "etc/kvd/cluster.yaml").read_text() == installed, "the cluster file is kept")
    print(f"\n{old} to {new}, back and forth again: all {len(acknowledged)} writes are there")


def main() -> None:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("old", type=Path)
    parser.add_argument("new", type=Path)
    arguments = parser.parse_args()
    if os.geteuid() != 0:
        sys.exit("rolling_upgrade: making another Debian takes root")
    FOLDER.mkdir(parents=True, exist_ok=True)
    fresh_debian()
    install(arguments.old, procedures(*GUIDES)["Install the package"][0])
    (ROOT / "old").mkdir()
    shutil.copy(arguments.old, ROOT / "old")
    shutil.copy(arguments.new, ROOT)
    # The new package may have further dependencies, and the booted machine has no network.
    in_debian("apt-get -q install --download-only /kvd_*.deb")
    machine = Machine()
    try:
        upgrade_under_a_writer(machine, version_of(arguments.old), version_of(arguments.new))
    finally:
        machine.stop()
    shutil.rmtree(ROOT)


if __name__ == "__main__":
    main()
