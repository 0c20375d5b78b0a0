#!/usr/bin/env -S sh -c 'exec "${0%/*}/../python" "$0" "$@"'
"""The jobs that make backups, and a recovery from copies of data directories:

  tests/deploy/operations_test.py KVD KVCTL
"""

import re
import sys
import tempfile
import unittest
from pathlib import Path

import yaml
from harness.manual import procedures
from rack import DEPLOY, Rack

KVCTL, KVD = Path(sys.argv.pop()).resolve(), Path(sys.argv.pop()).resolve()


class OperationsTest(unittest.TestCase):
    def setUp(self):
        folder = self.enterContext(tempfile.TemporaryDirectory(ignore_cleanup_errors=True))
        self.rack = Rack(Path(folder), KVD, KVCTL)
        self.addCleanup(self.rack.end)
        self.type = self.rack.type
        self.metrics = self.rack.home / "var/lib/kvd-backup/kvd-backup.prom"

    def found(self, *nodes):
        """All on the operator's machine."""
        addresses = {node: f"10.0.0.{node[1:]}:7400" for node in nodes}
        self.rack.write("etc/kvd/cluster.yaml", yaml.safe_dump({
            "version": 1, "cluster": {"name": "demo", "partitions": 16},
            "timeouts": {"drain_delay": "0s"},
            "defaults": {"data_dir": "/var/lib/kvd/${node}", "http_listen": ""},
            "nodes": [{"name": node, "address": at} for node, at in addresses.items()]}))
        self.type(f"kvctl context add c -e {','.join(addresses.values())}; kvctl context use c")
        self.start(*nodes)

    def start(self, *nodes):
        for node in nodes:
            self.type(f"systemctl start kvd@{node}")
        self.type(f"kvctl wait --ready --nodes {len(nodes)} --timeout 60s")

    def test_the_service_reports_a_success_but_not_while_a_backup_is_damaged(self):
        self.found("n1")
        self.type("kvctl put greeting hello; systemctl start kvd-backup")
        self.assert_reports_a_backup(keys=1)
        reported = self.metrics.read_text()
        self.type("truncate -s 9 /var/backups/kvd/pieces/*; kvctl del greeting")
        self.type("systemctl start kvd-backup", code=11)
        self.assertEqual(self.metrics.read_text(), reported)

    def assert_reports_a_backup(self, keys):
        self.assertTrue(self.metrics.stat().st_mode & 0o004, "node_exporter is another user")
        reported = dict(re.findall(r"^(\w+) (\S+)$", self.metrics.read_text(), re.MULTILINE))
        page = (DEPLOY / "manual/reference/metrics.md").read_text()
        self.assertCountEqual(reported, set(re.findall(r"`(kvd_backup_\w+)`", page)))
        self.assertEqual(float(reported["kvd_backup_keys"]), keys)
        self.assertAlmostEqual(float(reported["kvd_backup_last_success_timestamp_seconds"]),
                               self.metrics.stat().st_mtime, delta=3600)

    def test_frequent_backups_are_pruned_once_an_hour_and_tell_of_a_flush(self):
        self.found("n1")
        said = self.type("kvctl put greeting hello; systemctl start kvd-backup-frequent")
        self.assertIn("kept 1 backup", said)
        said = self.type("kvctl del greeting; systemctl start kvd-backup-frequent")
        self.assertIn("fell from 1 to 0", said)
        self.assertNotIn("kept", said)
        self.assertIn("kvd_backup_keys 0", self.metrics.read_text())

    def test_a_cluster_is_recovered_from_copies_of_its_directories(self):
        page = procedures("deploy/manual/reference/damage.md")
        nodes = ("n1", "n2", "n3")
        self.found(*nodes)
        self.type("kvctl put greeting hello")
        for node in nodes:
            self.type(page["Copy the data directories"][0].replace("n1", node))
        self.type("kvctl put greeting 'written since'")

        for node in nodes:
            self.type(f"systemctl stop kvd@{node}; mv /backup/{node}-* /restore/{node}")
        ask, recover = page["Recover from several directories"]
        self.assertIn("n1 has run on since", self.type(ask, code=10))
        self.type(recover)
        self.type("rm -r /var/lib/kvd/n?; mv /restore/n? /var/lib/kvd/")
        self.start(*nodes)
        self.assertEqual(self.type("kvctl get greeting"), "hello")


if __name__ == "__main__":
    unittest.main()
