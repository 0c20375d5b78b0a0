#!/usr/bin/env -S sh -c 'exec "${0%/*}/../python" "$0" "$@"'
"""What deploy/ hands to systemd and containers, judged without either of them running:

  tests/deploy/deploy_test.py KVD
"""

import os
import re
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

import yaml

DEPLOY = Path(__file__).resolve().parents[2] / "deploy"
TEMPLATES = DEPLOY / "helm/templates"  # No YAML until Helm renders them: see tests/helm.
KVD = sys.argv.pop(1)


def run(*command: str | Path) -> subprocess.CompletedProcess:
    return subprocess.run(command, check=False, text=True, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT)


class DeployTest(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.root = Path(folder.name)

    def succeeds(self, *command: str | Path) -> str:
        ran = run(*command)
        self.assertEqual(ran.returncode, 0, ran.stdout)
        return ran.stdout


class ServiceTest(DeployTest):
    def setUp(self):
        super().setUp()
        text = (DEPLOY / "systemd/kvd@.service").read_text()
        self.unit = self.root / "kvd@n1.service"
        self.unit.write_text(text.replace("/usr/bin/kvd", KVD))

    def values_of(self, directive: str) -> list[str]:
        return re.findall(rf"^{directive}=(.*)$", self.unit.read_text(), re.MULTILINE)

    def test_systemd_has_nothing_to_say_about_the_unit(self):
        said = self.succeeds("systemd-analyze", "verify", "--man=no", self.unit)
        self.assertNotIn("kvd@", said)  # Of this machine's own units it may have.

    def test_a_node_that_cannot_start_yet_is_started_again_until_it_can(self):
        self.assertIn("StartLimitIntervalSec=0\n", self.unit.read_text())

    def test_a_node_that_refuses_its_configuration_or_older_data_is_not_started_again(self) -> None:
        (codes,) = self.values_of("RestartPreventExitStatus")
        self.assertIn("78", codes.split())

    def test_a_node_sees_when_the_machine_started_and_which_ports_are_taken(self):
        self.assertNotIn("ProcSubset", self.unit.read_text())

    def test_a_node_finds_the_machines_own_name_as_others_here_do(self):
        (families,) = self.values_of("RestrictAddressFamilies")
        self.assertIn("AF_NETLINK", families.split())

    def test_a_reload_checks_what_a_start_needs(self):
        (start,) = self.values_of("ExecStart")
        self.assertEqual(self.values_of("ExecReload")[0], start + " --check-config")

    def test_a_start_or_a_stop_that_hangs_is_ended(self):
        for time in self.values_of("TimeoutStartSec") + self.values_of("TimeoutStopSec"):
            self.assertRegex(time, r"^\d+(s|min)$")  # kvd asks for more while it gets on.

    def test_a_node_can_do_little_but_its_work(self):
        self.succeeds("systemd-analyze", "security", "--offline=true", "--threshold=20", self.unit)


class BackupServiceTest(DeployTest):
    """operations_test.py runs its commands."""

    UNIT = "kvd-backup"

    def setUp(self) -> None:
        super().setUp()
        self.service = self.root / f"{self.UNIT}.service"
        self.timer = self.root / f"{self.UNIT}.timer"
        for unit in (self.service, self.timer):
            text = (DEPLOY / "systemd" / unit.name).read_text()
            unit.write_text(text.replace("/usr/bin/kvctl", KVD))  # Any program that exists.

    def test_systemd_has_nothing_to_say_about_the_units(self) -> None:
        said = self.succeeds("systemd-analyze", "verify", "--man=no", self.service, self.timer)
        self.assertNotIn("kvd-backup", said)

    def test_a_backup_can_do_little_but_its_work(self) -> None:
        self.succeeds("systemd-analyze", "security", "--offline=true", "--threshold=20",
                      self.service)


class FrequentBackupServiceTest(BackupServiceTest):
    UNIT = "kvd-backup-frequent"


class ReplicateServiceTest(DeployTest):
    def setUp(self) -> None:
        super().setUp()
        self.service = self.root / "kvd-replicate.service"
        text = (DEPLOY / "systemd" / self.service.name).read_text()
        self.service.write_text(text.replace("/usr/bin/kvctl", KVD))  # Any program that exists.

    def test_systemd_has_nothing_to_say_about_the_unit(self) -> None:
        said = self.succeeds("systemd-analyze", "verify", "--man=no", self.service)
        self.assertNotIn("kvd-replicate", said)

    def test_the_unit_overrides_no_refusal_and_does_not_restart_after_one(self) -> None:
        unit = self.service.read_text()
        self.assertNotRegex(unit, "(?m)^ExecStart=.*--(standby|writable|yes|confirm|.*-target-)")
        self.assertRegex(unit, r"(?m)^RestartPreventExitStatus=.*\b10\b")

    def test_a_copy_can_do_little_but_its_work(self) -> None:
        self.succeeds("systemd-analyze", "security", "--offline=true", "--threshold=20",
                      self.service)


class UserTest(DeployTest):
    @unittest.skipUnless(os.geteuid() == 0, "only root gives files to others")
    def test_the_data_is_of_a_user_who_cannot_log_in(self):
        (self.root / "etc").mkdir()
        self.succeeds("systemd-sysusers", f"--root={self.root}", DEPLOY / "systemd/kvd.sysusers")
        entry = re.search(r"^kvd:.*$", (self.root / "etc/passwd").read_text(), re.MULTILINE)[0]
        self.assertTrue(entry.endswith(":/var/lib/kvd:/usr/sbin/nologin"), entry)
        self.succeeds("systemd-tmpfiles", f"--root={self.root}", "--create",
                      DEPLOY / "systemd/kvd.tmpfiles")
        data = (self.root / "var/lib/kvd").stat()
        self.assertEqual((data.st_mode & 0o7777, data.st_uid), (0o750, int(entry.split(":")[2])))


class ClusterFilesTest(DeployTest):
    def test_kvd_takes_each_of_them_without_a_warning(self):
        files = sorted(f for f in DEPLOY.rglob("cluster.yaml") if f.parent != TEMPLATES)
        self.assertEqual([str(f.parent.relative_to(DEPLOY)) for f in files],
                         ["container", "container/tls", "systemd"])
        for file in files:
            said = self.succeeds(KVD, "--config", file, "--check-config")
            self.assertRegex(said, r"^\S+: ok, .*\n$")

    def test_yaml_is_as_it_should_be(self):
        rules = "{extends: default, rules: {line-length: {max: 120}, document-start: disable, " \
                "comments: {min-spaces-from-content: 1}, braces: {max-spaces-inside: 1}}}"
        files = [file for file in DEPLOY.rglob("*.yaml") if file.parent != TEMPLATES]
        self.succeeds("yamllint", "--strict", "-d", rules, *files)


def nodes_of(folder: str) -> dict[str, str]:
    """Addresses by name, as the cluster file there has them."""
    file = yaml.safe_load((DEPLOY / folder / "cluster.yaml").read_text())
    return {node["name"]: node["address"] for node in file["nodes"]}


class ContainerTest(DeployTest):
    """The certificates of the variant with TLS are in self.root instead of /etc/kvd-tls."""

    def make(self, *commands: str) -> None:
        """After those of SECURITY.md that make an authority, and issue()."""
        text = (DEPLOY.parent / "SECURITY.md").read_text()
        authority = re.findall(r"```sh\n(.*?)```", text, re.DOTALL)[0]
        self.succeeds("sh", "-euc", "\n".join((f"cd {self.root}", authority, *commands)))

    def assert_starts_every_node(self, folder: str) -> None:
        file = self.root / "cluster.yaml"
        text = (DEPLOY / folder / "cluster.yaml").read_text()
        file.write_text(text.replace("/etc/kvd-tls", str(self.root)))
        for node in nodes_of(folder):
            said = self.succeeds(KVD, "--config", file, "--node", node, "--data-dir",
                                 self.root / node, "--check-config")
            self.assertRegex(said, r"^\S+: ok, .*\n$")  # Nor does a client refuse its certificate.

    def test_every_node_of_the_file_is_a_service_that_is_found_by_its_name(self):
        services = yaml.safe_load((DEPLOY / "container/compose.yaml").read_text())["services"]
        self.assertEqual({name: f"{name}:7400" for name in services}, nodes_of("container"))
        for name, service in services.items():
            self.assertEqual(service["environment"],
                             {"KVD_NODE": name, "KVD_ALL_NODES_STOPPED": None})
            self.assertIn("./cluster.yaml:/etc/kvd/cluster.yaml:ro", service["volumes"])

    def test_with_tls_the_commands_that_it_shows_make_what_it_needs(self):
        text = (DEPLOY / "container/tls/compose.yaml").read_text()
        self.make(*re.findall(r"^# +((?:issue|for) .*)$", text, re.MULTILINE))
        self.assertEqual(nodes_of("container/tls"), nodes_of("container"))
        self.assert_starts_every_node("container/tls")
        services = yaml.safe_load(text)["services"]
        self.assertEqual(set(services), set(nodes_of("container")))
        for service in services.values():
            self.assertEqual(service["volumes"], ["./tls:/etc/kvd-tls:ro"])
            for name, path in service["environment"].items():
                self.assertTrue((self.root / Path(path).relative_to("/etc/kvd-tls")).exists(), name)


if __name__ == "__main__":
    unittest.main()
