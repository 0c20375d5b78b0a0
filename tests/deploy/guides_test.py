#!/usr/bin/env -S sh -c 'exec "${0%/*}/../python" "$0" "$@"'
"""Follows the numbered guides of the manual in their order, word for word, on one secure cluster.

Between two commands, the test does only what the text tells the reader to do, or causes the fault
that the text assumes. After each guide it checks that the cluster is as the next one expects it.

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
PAGES = ["install.md", "cluster.md", "access.md", "program.md", "backup.md", "offsite.md",
         "undo.md", "scale.md", "maintain.md", "upgrade.md", "troubleshooting.md", "recovery.md",
         "restore.md", "owners.md"]
GUIDES = [f"deploy/manual/{page}" for page in PAGES]
COMMANDS = procedures(*GUIDES)
AS_BILLING = "kvctl --cert kvd-certs/client/billing/cert.pem --key kvd-certs/client/billing/key.pem"
KILLED_UPLOAD = """set -a; . /etc/kvd/restic.env; set +a
restic backup --stdin < <(while echo; do sleep 1; done) &
until restic list locks --no-lock --quiet | grep -q .; do :; done
kill -9 $!; ! wait $!"""
NOT_FOUND, NOT_PERMITTED, UNSAFE = 3, 8, 10
FIRST_NODES = {"n1": 1, "n2": 2, "n3": 3}  # Each name has the last number of its host's address.


def shown(language, heading):
    return procedures(*GUIDES, language=language)[heading][0]


def nodes_in(cluster_file):
    listed = re.findall(r'name: (n\d), address: "[\d.]+\.(\d+):7400"', cluster_file.read_text())
    return {name: int(host) for name, host in listed}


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

    def replace_line(self, node, line):
        (old,) = re.findall(rf".*name: {node},.*\n", self.type("cat cluster.yaml"))
        self.edit(old, line)

    def new_hosts(self, *hosts):
        for host in hosts:
            self.rack.add_host(host)
        addresses = " ".join(f"10.0.0.{host}" for host in hosts)
        self.follow("Install the package", 1, change=("10.0.0.1 10.0.0.2 10.0.0.3", addresses))

    def assert_members(self, nodes):
        """These nodes are up, the cluster has no others, and the operator's file lists them."""
        rows = re.findall(r"^(n\d)\W+(\w+).*?\.(\d+):7400", self.type("kvctl nodes"), re.MULTILINE)
        self.assertEqual({name: (state, int(host)) for name, state, host in rows},
                         {name: ("up", host) for name, host in nodes.items()})
        self.assertEqual(nodes_in(self.rack.home / "cluster.yaml"), nodes)

    def assert_serves(self, nodes):
        self.assert_members(nodes)
        self.assertEqual(self.type(f"{AS_BILLING} get billing/account/ann -t 60s"), "70")

    def assert_ready_for_next_guide(self, done):
        if "cluster" not in done:
            return
        nodes = {"n1": 1, "n3": 13, "n5": 5} if done[-1] == "recovery" else FIRST_NODES
        (self.assert_serves if "program" in done else self.assert_members)(nodes)
        for host in nodes.values():
            self.assertEqual(nodes_in(self.rack.host(host) / "etc/kvd/cluster.yaml"), nodes, host)
        self.assertNotIn("maintenance", self.type("kvctl status"))
        if "backup" in done:
            self.type("systemctl start kvd-backup-frequent")  # As its timer would.

    def test_every_command_does_what_its_guide_says(self):
        # The tour has a cluster of its own, and tests/tidy/readme.py runs it.
        index = (DEPLOY / "manual/README.md").read_text()
        numbered = re.findall(r"^\d+\. \[.*?\]\((.+?)\)", index, re.MULTILINE)
        self.assertEqual([*numbered, "owners.md"], ["tour.md", *PAGES])
        done = []
        for page in PAGES:
            print(f"{datetime.now():%T} {page}", flush=True)
            done.append(page.removesuffix(".md"))
            getattr(self, f"follow_{done[-1]}")()
            self.assert_ready_for_next_guide(done)
        self.assertEqual(self.not_followed, set())

    def follow_install(self):
        self.type("echo old >kvd_1.deb")
        self.follow("Install the package", 0)
        self.new_hosts(1, 2, 3)
        packaged = (DEPLOY / "systemd/cluster.yaml").read_text()
        self.rack.write("etc/kvd/cluster.yaml", packaged.replace("127.0.0.1", "10.0.0.99"))
        self.follow("Try one node", 0, change=("kvctl", "kvctl -e 10.0.0.99:7400 -t 60s"))
        self.follow("Try one node", 1)

    def follow_cluster(self):
        file = shown("yaml", "Write the cluster file").replace("/etc/kvd/", "")
        settings = "timeouts: { drain_delay: 0s }\ndefaults: { http_listen: '' }\n"
        self.rack.write("cluster.yaml", file + settings)
        self.edit("name: prod", "name: prod, partitions: 16")
        self.assertRegex(self.follow("Start the nodes"), "OK\n$")

    def follow_access(self):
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

    def follow_program(self):
        shutil.copytree(DEPLOY.parent / "client/python", self.rack.home / "kvd/client/python")
        self.follow("Install the client", change=("venv/bin", f"HOME={Path.home()} venv/bin"))
        self.rack.write("billing.py", shown("python", "Put, get and transfer"))
        self.assertIn(shown("text", "Put, get and transfer"), self.follow("Put, get and transfer"))

    def follow_backup(self):
        self.follow("Give the service a certificate")
        self.assertIn("kept 1 backup", self.follow("Back up every night"))
        self.assertIn("kept 1 backup", self.follow("Back up every five minutes"))

    def follow_offsite(self):
        self.pipe_elsewhere()
        self.upload_folder()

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

    def follow_undo(self):
        now = ("2030-01-31T14:05:00Z", f"{datetime.now(timezone.utc):%FT%T.%f}Z")
        self.type("kvctl del --prefix billing/ --yes; kvctl put billing/later 1")
        self.follow("Go back in time", change=now)
        self.assert_serves(FIRST_NODES)
        self.type("kvctl get billing/later", NOT_FOUND)
        self.follow("Take back a restore")
        self.assertEqual(self.type("kvctl keys billing/"), "billing/later\n")
        self.follow("Keep the later writes", 0, change=now)
        self.follow("Keep the later writes", 1, change=now)
        self.assertEqual(self.type("kvctl count billing/; kvctl count old:"), "4\n3\n")
        self.type("kvctl del --prefix old: --yes")

    def follow_scale(self):
        self.new_hosts(4)
        line = shown("yaml", "Add a node")
        self.edit("tls:", f"{line}tls:")
        self.follow("Add a node")
        self.assert_serves(FIRST_NODES | {"n4": 4})
        self.follow("Remove a node")
        self.rack.await_end(4, "n4")
        self.edit(line, "")
        self.assertIn("nothing to do", self.follow("Change the number of replicas"))

    def follow_maintain(self):
        self.follow("Restart")
        self.follow("Maintenance", 0)
        self.assertIn("maintenance", self.type("kvctl status"))
        self.follow("Maintenance", 1)
        self.follow("Change a setting")
        for old, new in ((2, 12), (12, 2)):
            self.rack.change_address(old, new)
            self.edit(f"10.0.0.{old}:", f"10.0.0.{new}:")
            self.follow("Move a node", change=("10.0.0.12", f"10.0.0.{new}"))
            self.assert_serves(FIRST_NODES | {"n2": new})

    def follow_upgrade(self):
        """Both packages have the same programs. tests/released/held_upgrade.py has two releases."""
        self.type("rm kvd_1.deb; echo new >kvd_2.deb")
        self.follow("Copy the new package")
        hold = "Hold an upgrade open"
        for heading in (hold, "Go back", hold, "Finish the upgrade"):
            self.follow(heading)
            package = "old\n" if heading == "Go back" else "new\n"
            for host in FIRST_NODES.values():
                self.assertEqual((self.rack.host(host) / "installed").read_text(), package)
        for step in (0, 1):  # tests/released/stored_data.py does it with old data.
            self.follow("Upgrade from a release before 0.13.0", step)
        self.type("kvctl wait --ready --timeout 0")

    def follow_troubleshooting(self):
        self.assertIn("prod", self.follow("Ask the cluster"))

    def follow_recovery(self):
        (self.rack.host(1) / "var/lib/kvd/n1/TOPOLOGY").write_text("damaged")
        self.follow("Replace a disk, or damaged data")

        self.rack.lose(3)
        self.new_hosts(13)
        self.replace_line("n3", shown("yaml", "Replace a node"))
        self.follow("Replace a node", 0)
        self.follow("Replace a node", 1)
        self.assert_serves(FIRST_NODES | {"n3": 13})

        heading = "Replace a running node"
        self.new_hosts(5)
        self.replace_line("n2", shown("yaml", heading))
        said = self.rack.home / "said"
        said.touch()
        with ThreadPoolExecutor() as terminal:
            replaced = terminal.submit(self.follow, heading, 0, change=("--wait", "--wait &>said"))
            await_that("kvctl waits for n5", lambda: "to call in" in said.read_text())
            self.follow(heading, 1)
            replaced.result()
        self.rack.await_end(2, "n2")
        self.follow(heading, 2)

    def follow_restore(self):
        self.recover_from_one_node()
        self.restore_a_backup()

    def recover_from_one_node(self):
        heading = "When a majority is lost"
        self.rack.lose(5, 13, 2)  # The host of the replaced n2 is installed anew.
        self.follow(heading, 0, UNSAFE)
        self.new_hosts(2, 3)
        (nodes,) = re.findall(r"nodes:\n(?:  - .*\n)+", self.type("cat cluster.yaml"))
        self.edit(nodes, shown("yaml", heading))
        self.follow(heading, 1)
        self.follow("Start all nodes")
        self.assert_serves(FIRST_NODES)
        self.follow("Start the backups again")

    def restore_a_backup(self):
        self.rack.lose(1, 2, 3)
        (first_index,) = re.findall(r"first_index: (\d+)", self.follow("Restore a backup", 0))
        self.new_hosts(1, 2, 3)
        (old_id,) = re.findall(r"\bid: [\"\w-]+", self.type("cat cluster.yaml"))
        self.edit(old_id, f"first_index: {first_index}")
        self.follow("Start all nodes")
        self.follow("Restore a backup", 1)
        self.type(f"{AS_BILLING} get greeting", NOT_PERMITTED)
        restored = json.loads(self.type("kvctl get greeting -o json"))
        self.assertGreaterEqual(int(restored["version"]), int(first_index))
        self.follow("Start the backups again")

    def follow_owners(self):
        self.follow("Prefer a node or a zone")


if __name__ == "__main__":
    unittest.main()
