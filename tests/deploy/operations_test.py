#!/usr/bin/env python3
"""The procedures of operations.md, backup.md and recovery.md, word for word, on five nodes:

  PYTHONPATH=tests/support tests/deploy/operations_test.py KVD KVCTL

Folders of the pages are below a temporary one. What they say of n1 is done to other nodes likewise.
tests/package/newcomer.py does what needs the package and systemd.
"""

import contextlib
import os
import re
import shlex
import shutil
import signal
import subprocess
import sys
import tempfile
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import yaml
from manual import OPERATOR_PAGES, procedures

DEPLOY = Path(__file__).resolve().parents[2] / "deploy"
KVCTL, KVD = Path(sys.argv.pop()).resolve(), Path(sys.argv.pop()).resolve()
PORTS = {"n1": 7400, "n2": 7410, "n3": 7420, "n4": 7430, "n5": 7440}
MOVED = 7450
TEXTFILES = "var/lib/prometheus/node-exporter"

# Who waits for the lock of a data directory waits for the end of its kvd.
SYSTEMCTL = """\
#!/bin/bash
set -euo pipefail
[[ $* != "start kvd-backup"* ]] || exec bash -eu "$ROOT/$2"
[[ $* != *"able --now kvd-backup"*.timer ]] || exit 0
node="${*: -1}" && node="${node#kvd@}" && data="$ROOT/var/lib/kvd/$node"
if [[ $* =~ ^(stop|restart|disable --now)" " && -e "$ROOT/run/$node" ]]; then
  kill "$(<"$ROOT/run/$node")" && flock "$data/LOCK" rm "$ROOT/run/$node"
fi
if [[ $1 =~ ^(start|enable|restart)$ ]]; then
  kvd --config "$ROOT/etc/kvd/cluster.yaml" --node "$node" --data-dir "$data" \\
    >>"$ROOT/$node.log" 2>&1 &
  echo $! >"$ROOT/run/$node"
fi
"""


def backup_service(name: str) -> str:
    """The settings and commands of a service, as a script."""
    unit = (DEPLOY / f"systemd/{name}.service").read_text().replace("$$", "$")
    defaults = [f"export {each}" for each in re.findall(r"^Environment=(.*)$", unit, re.MULTILINE)]
    commands = re.findall(r"^ExecStart(?:Pre)?=\S*/bin/(.*)$", unit, re.MULTILINE)
    settings = (DEPLOY / "systemd/kvd-backup.default").read_text()
    return "\n".join(("set -a", *defaults, settings, *commands))


def backup_cron_job(*patches: str) -> str:
    """Those of the CronJob."""
    container: dict = {}
    for file in ("backup.yaml", *patches):
        *_, job = yaml.safe_load_all((DEPLOY / "kubernetes" / file).read_text())
        container.update(*job["spec"]["jobTemplate"]["spec"]["template"]["spec"]["containers"])
    variables = [f"{each['name']}={each['value']}" for each in container["env"]]
    return shlex.join(["env", *variables, *container["command"], *container["args"]])


class OperationsTest(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.addCleanup(self.kill_all)
        self.root = Path(folder.name)
        for name in ("bin", "run", "etc/kvd", "var/lib/kvd", "var/lib/kvd-backup", TEXTFILES,
                     "backup", "restore"):
            (self.root / name).mkdir(parents=True)
        (self.root / "bin/kvd").symlink_to(KVD)
        (self.root / "bin/kvctl").symlink_to(KVCTL)
        (self.root / "bin/systemctl").write_text(SYSTEMCTL)
        (self.root / "bin/systemctl").chmod(0o755)
        for name in ("kvd-backup", "kvd-backup-frequent"):
            (self.root / name).write_text(self.below_root(backup_service(name)))
        # An address of loopback that is nobody else's, so that ports are as usual.
        self.host = f"127.{os.getpid() // 250 % 250 + 1}.{os.getpid() % 250 + 1}.1"
        self.file = self.root / "etc/kvd/cluster.yaml"
        self.file.write_text("version: 1\ncluster: { name: demo, partitions: 16 }\n"
                             "timeouts: { drain_delay: 0s }\n"
                             f"defaults: {{ data_dir: '{self.root}/var/lib/kvd/${{node}}' }}\n"
                             "nodes:\n")

    def kill_all(self):
        for file in (self.root / "run").iterdir():
            with contextlib.suppress(ProcessLookupError):
                os.kill(int(file.read_text()), signal.SIGKILL)

    def list_in_file(self, node: str) -> None:
        port = PORTS[node]
        with self.file.open("a") as file:
            file.write(f'  - {{ name: {node}, address: "{self.host}:{port}",'
                       f' http_listen: "{self.host}:{port + 80}" }}\n')

    def below_root(self, words: str) -> str:
        return re.sub(r"(?<=[\s=])/(?=(var/lib|var/backups|etc/kvd|backup|restore)/)",
                      f"{self.root}/", words)

    def type(self, words: str, node: str = "n1", code: int = 0) -> str:
        """As on the machine of `node`; ends with `code`."""
        words = re.sub(r"\bn1\b", node, words) if node != "n1" else words
        words = self.below_root(words)
        environment = {"PATH": f"{self.root}/bin:{os.environ['PATH']}", "ROOT": str(self.root),
                       "HOME": str(self.root)}
        ran = subprocess.run(["bash", "-euc", words], env=environment, check=False, text=True,
                             stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                             stderr=subprocess.STDOUT, timeout=120)
        if ran.returncode != code:
            logs = "".join(f"== {log.name}\n{log.read_text()[-2000:]}"
                           for log in self.root.glob("*.log"))
            self.fail(f"{words}\nended with {ran.returncode}:\n{ran.stdout}\n{logs}")
        return ran.stdout

    def await_end_of(self, node: str) -> None:
        self.type(f"timeout 60 flock {self.root}/var/lib/kvd/{node}/LOCK true")

    def found(self, page: dict[str, list[str]], founders: list[str]) -> None:
        for node in founders:
            self.list_in_file(node)
        _, start, save_addresses, await_cluster = page["Found a cluster"]
        for node in founders:
            self.type(start, node)
        addresses = ",".join(f"{self.host}:{port}" for port in (*PORTS.values(), MOVED))
        self.type(re.sub(r"(?<=-e )\S+", addresses, save_addresses))
        self.type(await_cluster.replace("--nodes 3", f"--nodes {len(founders)}"))

    def test_the_nightly_backup_is_restored_as_the_page_says(self) -> None:
        page = procedures(*OPERATOR_PAGES)
        without_nodes = self.file.read_text()
        self.found(page, ["n1"])
        self.type("kvctl put user:7 alice; kvctl put greeting hello")
        self.type(page["Back up"][0].replace("-o kvd -g kvd", ""))
        self.assert_reports_a_backup(keys=2)

        check, restore, restore_some = page["Restore"]
        self.type("kvctl put user:7 wrong; kvctl put greeting newer")
        self.type(restore_some)
        self.assertEqual(self.type("kvctl get user:7; kvctl get greeting"), "alicenewer")

        self.type(page["Found a cluster"][0])
        (setting,) = re.findall(r"cluster\.(first_index: \d+)", self.type(check))
        self.file.write_text(without_nodes.replace("partitions: 16", f"partitions: 32, {setting}"))
        self.found(page, ["n1", "n2", "n3"])
        self.assertNotIn("first_index", self.type(restore))
        self.assertEqual(self.type("kvctl get user:7; kvctl get greeting"), "alicehello")

    def assert_reports_a_backup(self, keys: int) -> None:
        (file,) = (self.root / TEXTFILES).glob("*.prom")
        self.assertTrue(file.stat().st_mode & 0o004, "node_exporter is another user")
        reported = dict(re.findall(r"^(\w+) (\S+)$", file.read_text(), re.MULTILINE))
        explained = re.findall(r"\| `(kvd_backup_\w+)`", (DEPLOY / "manual/reference/metrics.md").read_text())
        self.assertCountEqual(reported, explained)
        self.assertEqual(float(reported["kvd_backup_keys"]), keys)
        self.assertAlmostEqual(float(reported["kvd_backup_last_success_timestamp_seconds"]),
                               file.stat().st_mtime, delta=3600)

    def test_the_service_reports_no_success_while_a_backup_is_damaged(self) -> None:
        self.found(procedures(*OPERATOR_PAGES), ["n1"])
        self.type("kvctl put greeting hello; systemctl start kvd-backup")
        metrics = self.root / "var/lib/kvd-backup/kvd-backup.prom"
        reported = metrics.read_text()
        self.type("truncate -s 9 /var/backups/kvd/pieces/*; kvctl del greeting")
        self.type("systemctl start kvd-backup", code=11)
        self.assertEqual(metrics.read_text(), reported)

    def test_frequent_backups_are_pruned_once_an_hour_and_tell_of_a_flush(self) -> None:
        page = procedures(*OPERATOR_PAGES)
        self.found(page, ["n1"])
        self.type("kvctl put greeting hello")
        set_up = page["Back up every five minutes"][0].replace("-o kvd -g kvd", "")
        self.assertIn("kept 1 backup", self.type(set_up))
        said = self.type("kvctl del greeting; systemctl start kvd-backup-frequent")
        self.assertIn("fell from 1 to 0", said)
        self.assertNotIn("kept", said)
        self.assertIn("kvd_backup_keys 0", self.type("cat /var/lib/kvd-backup/kvd-backup.prom"))
        self.assertIn("kept 1 backup", self.type(backup_cron_job("backup-frequent.yaml")))

    def test_the_cron_job_keeps_the_backups_of_a_week(self) -> None:
        self.found(procedures(*OPERATOR_PAGES), ["n1"])
        for _ in range(8):
            self.type(backup_cron_job())
        self.assertEqual(self.type("kvctl backup list /backup/kvd -o json").count("\n"), 7)

    def test_each_other_procedure_does_what_the_page_says(self) -> None:
        page = procedures(*OPERATOR_PAGES)
        founders = ["n1", "n2", "n3"]
        self.found(page, founders)
        self.type("kvctl put greeting old")

        self.list_in_file("n4")
        self.type(page["Add a node"][0])
        self.assertRegex(self.type("kvctl jobs"), r"join +n4 +done")
        self.type(page["Restart"][0])

        nodes = [*founders, "n4"]
        self.recover_from_copies(page, nodes)

        file = self.file.read_text()
        self.assertIn("id:", file)
        self.file.write_text(file.replace(f"{self.host}:{PORTS['n2']}", f"{self.host}:{MOVED}"))
        self.type(page["Move a node"][0], "n2")
        self.assertIn(f"{self.host}:{MOVED}", self.type("kvctl nodes"))

        (self.root / "var/lib/kvd/n1/TOPOLOGY").write_text("damaged")
        self.type(page["Replace a disk, or damaged data"][0])
        self.replace_a_node(page)

        self.type(page["Remove a node"][0])
        self.await_end_of("n4")
        left = re.findall(r"^n\d", self.type("kvctl nodes"), re.MULTILINE)
        self.assertCountEqual(left, ["n2", "n3", "n5"])
        self.assertEqual(self.type("kvctl get greeting"), "hello")

    def recover_from_copies(self, page: dict[str, list[str]], nodes: list[str]) -> None:
        (copy,) = page["Copy the data directories"]
        self.type(copy)  # Last week's.
        self.type("kvctl put greeting hello")
        for node in nodes:
            self.type(copy, node)
        self.type("kvctl put greeting 'written since'")

        for node in nodes:
            self.type("systemctl disable --now kvd@n1", node)
        for node in nodes:
            newest = max((self.root / "backup").glob(f"{node}-*"))
            shutil.move(newest, self.root / "restore" / node)
        ask, recover, bring_back = page["When a majority is lost"]
        self.assertIn("n1 has run on since", self.type(ask, code=10))
        self.type(recover)
        for node in nodes:
            self.type(bring_back, node)
        self.type("kvctl wait --ready --nodes 4 --timeout 60s")
        self.assertEqual(self.type("kvctl get greeting"), "hello")

    def replace_a_node(self, page: dict[str, list[str]]) -> None:
        """n1 by n5, which is started when the command waits for it."""
        self.file.write_text(re.sub(".*name: n1,.*\n", "", self.file.read_text()))
        self.list_in_file("n5")
        replace, start = page["Replace a node"]
        with ThreadPoolExecutor() as second_terminal:
            replaced = second_terminal.submit(self.type, replace)
            while not replaced.done() and "n5" not in self.type("kvctl jobs"):
                pass
            self.type(start)
            replaced.result()
        self.await_end_of("n1")


if __name__ == "__main__":
    unittest.main()
