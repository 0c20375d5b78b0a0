#!/usr/bin/env -S sh -c 'exec "${0%/*}/../python" "$0" "$@"'
"""Follows the guides from the installation to a restore, word for word, on one secure cluster:

  tests/deploy/guides_test.py KVD KVCTL
"""

import json
import re
import shutil
import sys
import tempfile
import unittest
from concurrent.futures import ThreadPoolExecutor
from datetime import datetime, timezone
from pathlib import Path

from harness import await_that
from harness.manual import procedures
from rack import DEPLOY, Rack

KVCTL, KVD = Path(sys.argv.pop()).resolve(), Path(sys.argv.pop()).resolve()
GUIDES = [f"deploy/manual/{page}" for page in (
    "install.md", "cluster.md", "access.md", "program.md", "backup.md", "offsite.md", "undo.md",
    "scale.md", "maintain.md", "upgrade.md", "troubleshooting.md", "recovery.md", "restore.md",
    "owners.md")]
COMMANDS = procedures(*GUIDES)
AS_BILLING = "kvctl --cert kvd-certs/client/billing/cert.pem --key kvd-certs/client/billing/key.pem"
KILLED_UPLOAD = """set -a; . /etc/kvd/restic.env; set +a
restic backup --stdin < <(while echo; do sleep 1; done) &
until restic list locks --no-lock --quiet | grep -q .; do :; done
kill -9 $!; ! wait $!"""
NOT_FOUND, NOT_PERMITTED, UNSAFE = 3, 8, 10


def shown(language, heading):
    return procedures(*GUIDES, language=language)[heading][0]


class GuidesTest(unittest.TestCase):
    def setUp(self):
        folder = self.enterContext(tempfile.TemporaryDirectory(ignore_cleanup_errors=True))
        self.rack = Rack(Path(folder), KVD, KVCTL)
        self.addCleanup(self.rack.end)
        self.type = self.rack.type
        self.not_followed = {block for blocks in COMMANDS.values() for block in blocks}

    def follow(self, heading, number=0, code=0, change=("", "")):
        self.not_followed.discard(COMMANDS[heading][number])
        return self.type(COMMANDS[heading][number].replace(*change), code)

    def edit(self, old, new):
        self.rack.edit("cluster.yaml", old, new)

    def assert_serves(self, *members):
        self.assertCountEqual(re.findall(r"^(n\d)\W+up", self.type("kvctl nodes"), re.M), members)
        self.assertEqual(self.type(f"{AS_BILLING} get billing/account/ann -t 60s"), "70")

    def test_every_command_does_what_its_guide_says(self):
        for step in (self.install, self.found, self.grant, self.program, self.back_up,
                     self.pipe_elsewhere, self.upload_folder, self.undo, self.scale, self.maintain,
                     self.upgrade, self.repair, self.recover, self.restore, self.move):
            print(f"{datetime.now():%T} {step.__name__}", flush=True)
            step()
        self.assertEqual(self.not_followed, set())

    def install(self):
        self.type("touch kvd_1.deb")
        self.follow("Install the package", 0)
        self.follow("Install the package", 1)
        packaged = (DEPLOY / "systemd/cluster.yaml").read_text()
        self.rack.write("etc/kvd/cluster.yaml", packaged.replace("127.0.0.1", "10.0.0.99"))
        self.follow("Try one node", 0, change=("kvctl", "kvctl -e 10.0.0.99:7400 -t 60s"))
        self.follow("Try one node", 1)

    def found(self):
        file = shown("yaml", "Write the cluster file").replace("/etc/kvd/", "")
        settings = "timeouts: { drain_delay: 0s }\ndefaults: { http_listen: '' }\n"
        self.rack.write("cluster.yaml", file + settings)
        self.edit("name: prod", "name: prod, partitions: 16")
        self.assertRegex(self.follow("Start the nodes"), "OK\n$")
        self.assertIn("prod", self.follow("Ask the cluster"))

    def grant(self):
        self.follow("Grant rights")
        self.type(f"{AS_BILLING} get greeting", NOT_PERMITTED)
        self.follow("Revoke", 0)
        self.type(f"{AS_BILLING} get billing/1", NOT_PERMITTED)
        self.follow("Revoke", 1)
        certificate = self.rack.host(1) / "etc/kvd/tls/n1.pem"
        old = certificate.read_text()
        self.follow("Renew a certificate", 0)
        self.assertNotEqual(certificate.read_text(), old)
        self.follow("Renew a certificate", 1)
        self.type(f"{AS_BILLING} get billing/1", NOT_FOUND)

    def program(self):
        shutil.copytree(DEPLOY.parent / "client/python", self.rack.home / "kvd/client/python")
        self.follow("Install the client", change=("venv/bin", f"HOME={Path.home()} venv/bin"))
        self.rack.write("billing.py", shown("python", "Put, get and transfer"))
        self.assertIn(shown("text", "Put, get and transfer"), self.follow("Put, get and transfer"))

    def back_up(self):
        self.follow("Give the service a certificate")
        self.assertIn("kept 1 backup", self.follow("Back up every night"))
        self.assertIn("kept 1 backup", self.follow("Back up every five minutes"))

    def pipe_elsewhere(self):
        heading = "One file, with age and rclone"
        self.type("rclone config create store alias remote $PWD/bucket")
        self.follow(heading, 0)
        self.follow(heading, 1)
        self.follow(heading, 1, NOT_PERMITTED, change=("kvctl", AS_BILLING))
        (file,) = self.rack.home.glob("bucket/kvd/*.age")
        self.assertNotIn(b"greeting", file.read_bytes())
        self.type("kvctl del greeting")
        self.follow(heading, 2)
        self.assertEqual(self.type("kvctl get greeting"), "hello")

    def upload_folder(self):
        heading = "The folder, with restic"
        settings = re.sub(r"s3:\S+", "/backup/restic", shown("ini", heading))
        self.rack.write("etc/kvd/restic.env", settings.replace("...", "a$b c"))
        self.follow(heading, 0)
        self.follow(heading, 1, 1, change=("kvd-frequent", "missing"))
        self.type(KILLED_UPLOAD)
        self.follow(heading, 1)
        self.type("! grep -r greeting /backup/restic && rm -r .cache/restic && kvctl del greeting")
        self.follow(heading, 2)
        self.type("kvctl restore /restore/kvd")
        self.assertEqual(self.type("kvctl get greeting"), "hello")

    def undo(self):
        now = ("2030-01-31T14:05:00Z", f"{datetime.now(timezone.utc):%FT%T.%f}Z")
        self.type("kvctl del --prefix billing/ --yes; kvctl put billing/later 1")
        self.follow("Go back in time", change=now)
        self.assert_serves("n1", "n2", "n3")
        self.type("kvctl get billing/later", NOT_FOUND)
        self.follow("Take back a restore")
        self.assertEqual(self.type("kvctl keys billing/"), "billing/later\n")
        self.follow("Keep the later writes", 0, change=now)
        self.follow("Keep the later writes", 1, change=now)
        self.assertEqual(self.type("kvctl count billing/; kvctl count old:"), "4\n3\n")

    def scale(self):
        line = shown("yaml", "Add a node")
        self.edit("tls:", f"{line}tls:")
        self.follow("Add a node")
        self.assert_serves("n1", "n2", "n3", "n4")
        self.follow("Remove a node")
        self.rack.await_end(4, "n4")
        self.edit(line, "")
        self.assertIn("nothing to do", self.follow("Change the number of replicas"))

    def maintain(self):
        self.follow("Prefer a node or a zone")
        self.follow("Restart")
        self.follow("Maintenance")
        self.assertIn("maintenance", self.follow("Change a setting"))

    def upgrade(self):
        """tests/released/held_upgrade.py does it with two releases."""
        for host in (1, 2, 3):
            self.type(f"ssh root@10.0.0.{host} 'mkdir old && cp kvd_1.deb old'")
        for heading in ("Hold an upgrade open", "Go back", "Finish the upgrade"):
            self.follow(heading, change=("rolling", "rolling n1"))
        for step in (0, 1):  # tests/released/stored_data.py does it with old data.
            self.follow("Upgrade from a release before 0.13.0", step)
        self.type("kvctl wait --ready --timeout 60s")

    def repair(self):
        (self.rack.host(1) / "var/lib/kvd/n1/TOPOLOGY").write_text("damaged")
        self.follow("Replace a disk, or damaged data")
        self.rack.lose(3)
        self.edit("10.0.0.3", "10.0.0.13")
        self.follow("Replace a node")
        self.assert_serves("n1", "n2", "n3")

    def recover(self):
        self.rack.lose(2, 13)
        self.follow("When a majority is lost", 0, UNSAFE)
        self.follow("When a majority is lost", 1)
        self.follow("Start all nodes")
        self.assert_serves("n1", "n2", "n3")

    def restore(self):
        self.rack.lose(1, 2, 3)
        (first_index,) = re.findall(r"first_index: (\d+)", self.follow("Restore a backup", 0))
        (old_id,) = re.findall(r"\bid: [\"\w-]+", self.type("cat cluster.yaml"))
        self.edit(old_id, f"first_index: {first_index}")
        self.follow("Start all nodes")
        self.follow("Restore a backup", 1)
        self.assert_serves("n1", "n2", "n3")
        self.type(f"{AS_BILLING} get greeting", NOT_PERMITTED)
        restored = json.loads(self.type("kvctl get greeting -o json"))
        self.assertGreaterEqual(int(restored["version"]), int(first_index))

    def move(self):
        shutil.rmtree(self.rack.host(12))
        self.rack.host(12).symlink_to(self.rack.host(2))
        self.edit("10.0.0.2", "10.0.0.12")
        self.follow("Move a node")
        self.assertIn(".12:7400", self.type("kvctl nodes"))
        self.edit('n1, address: "10.0.0.1', 'n5, address: "10.0.0.5')
        said = self.rack.home / "said"
        said.touch()
        with ThreadPoolExecutor() as terminal:
            replaced = terminal.submit(self.follow, "Replace a running node", 0,
                                       change=("--wait", "--wait &>said"))
            await_that("kvctl waits for n5", lambda: "to call in" in said.read_text())
            self.follow("Replace a running node", 1)
            replaced.result()
        self.rack.await_end(1, "n1")
        self.assert_serves("n2", "n3", "n5")


if __name__ == "__main__":
    unittest.main()
