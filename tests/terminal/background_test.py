"""kvd --background and --stop, and the first screens that a new user sees."""

import fcntl
import os
import re
import signal
import subprocess
import unittest

from harness import Cluster, await_that
from world import HomeTest

NODE = "kvd --config cluster.yaml --node n1"


class BackgroundTest(HomeTest):
    def setUp(self):
        super().setUp()
        self.cluster = Cluster(self.home, ("n1",), "demo", 16)
        self.environment["KVCTL_ENDPOINTS"] = self.cluster.endpoints()
        self.addCleanup(self.sh, f"{NODE} --stop")

    def pid_files(self):
        return list(self.home.glob(".local/state/kvd/*.pid"))

    def test_it_returns_when_the_node_serves_and_stop_when_it_has_ended(self):
        said = self.out(f"{NODE} --background 3>&1")  # No pipe of the caller stays open.
        self.assertEqual(self.out("kvctl -t 1m put foo bar && kvctl get foo"), "OK\nbar")
        (pid_file,) = self.pid_files()
        self.assertIn(str(pid_file), said)
        self.assertIn(f"kill {int(pid_file.read_text())},", said)
        await_that("it logs", lambda: " serves" in pid_file.with_suffix(".log").read_text())

        second = self.sh(f"{NODE} --background")
        self.assertEqual(second.returncode, 75)
        self.assertIn("runs already", second.stderr)

        self.assertIn("has stopped", self.out(f"{NODE} --stop"))
        self.assertEqual(self.pid_files(), [])
        self.out(f"{NODE} --background && kvctl -t 1m get foo")

    def test_only_a_start_that_founds_a_cluster_says_so_and_names_its_folder(self):
        node = f"{NODE} --data-dir relative --log-file log"
        self.addCleanup(self.sh, f"{node} --stop")
        said = self.out(f"{node} --background && {node} --stop")
        self.assertIn("has founded the new, empty cluster demo", said)
        self.assertIn(f"data  {self.home.resolve()}/relative", said)
        self.assertNotIn("founded", self.out(f"{node} --background && {node} --stop"))
        (line,) = re.findall("has founded.*", (self.home / "log").read_text())
        self.assertIn(f"{self.home.resolve()}/relative", line)

    def test_the_error_and_the_exit_code_are_the_nodes(self):
        (self.home / "file").touch()
        for options in ("--data-dir file/data", "--node nosuch"):
            command = f"kvd --config cluster.yaml {options}"
            there, here = self.sh(f"{command} --background"), self.sh(command)
            self.assertNotEqual(there.returncode, 0)
            self.assertEqual(there.returncode, here.returncode)
            self.assertEqual(there.stderr.splitlines()[-1], here.stderr.splitlines()[-1])
        self.assertEqual(self.pid_files(), [])

    def test_a_node_that_needs_others_says_so_and_shows_them_as_down(self):
        self.cluster = Cluster(self.home, ("n1", "n2"), "demo", 16)
        self.environment["KVCTL_ENDPOINTS"] = self.cluster.endpoints("n1")
        self.assertIn("waiting for n2", self.out(f"{NODE} --background"))
        self.assertRegex(self.sh("kvctl ring").stdout, f"n2 +down +{self.cluster.endpoints('n2')}")

    def test_a_pid_file_that_outlived_its_process_names_nobody(self):
        other = self.start("sleep", "600")
        (self.home / "old.pid").write_text(f"{other.pid}\n")
        self.assertIn("nothing is stopped", self.out("kvd --stop --pid-file old.pid"))
        self.assertIsNone(other.poll())
        self.out(f"{NODE} --background --pid-file old.pid && kvd --stop --pid-file old.pid")

    def serves(self):
        return self.sh("kvctl -t 1m put foo bar").returncode == 0

    def test_stop_finds_a_node_of_the_foreground_and_with_another_home(self):
        node = self.start(*NODE.split(), stderr=subprocess.DEVNULL)
        self.out("kvctl wait --ready -t 1m")
        self.assertIn(f"(pid {node.pid})", self.out(f"HOME=$HOME/other {NODE} --stop"))
        self.assertEqual(node.poll(), 0)
        self.assertIn("nothing is stopped", self.out(f"{NODE} --stop"))

    def assert_stop_fails(self, command, code, says):
        ended = self.sh(f"{command} --stop")
        self.assertEqual(ended.returncode, code, ended)
        self.assertRegex(ended.stderr, says)

    def test_stop_refuses_the_pid_file_of_another_node(self):
        (self.home / "b").mkdir()
        other = Cluster(self.home / "b", ("n1",), "shop", 16)
        self.addCleanup(other.end)
        self.addCleanup(self.sh, "kvd --stop --pid-file b.pid")
        node_b = "kvd --config b/cluster.yaml --node n1 --pid-file b.pid"
        self.out(f"{node_b} --background")
        self.assert_stop_fails(f"{NODE} --pid-file b.pid", 78, "is not node n1")
        self.out(f"{NODE} --background")
        self.assert_stop_fails(f"{NODE} --pid-file b.pid", 78, "is not node n1")
        self.assertIn("has stopped", self.out(f"{node_b} --stop"))

    def test_stop_finds_a_node_that_its_data_directory_does_not_show(self):
        node = f"{NODE} --data-dir data"
        self.out(f"{node} --background && rm data/LOCK")
        self.assertIn("has stopped", self.out(f"{node} --stop"))
        self.out(f"{node} --background && mkdir sub")
        self.assertIn("has stopped", self.out(
            "cd sub && kvd --config ../cluster.yaml --node n1 --data-dir data --stop"))
        self.out(f"{node} --background && echo damaged >data/IDENTITY")
        self.assert_stop_fails(f"HOME=$HOME/other {node}", 78, "IDENTITY is damaged.*--pid-file")
        self.assertIn("has stopped", self.out(f"{node} --stop"))

    def test_a_local_folder_with_the_name_of_another_machine_gets_a_warning(self):
        self.out(f"{NODE} --background && kvctl -t 1m put foo bar && mkdir user@host:")
        for path, warns in (("user@host:/kvd", True), ("./user@host:/kvd", False)):
            ended = self.sh(f"kvctl backup create {path}")
            self.assertEqual((ended.returncode, "is a local path" in ended.stderr), (0, warns))

    def test_stop_fails_where_it_leaves_a_node_running(self):
        self.out(f"{NODE} --background && sed 's/name: demo/name: shop/' cluster.yaml >shop.yaml")
        self.assert_stop_fails("kvd --config shop.yaml --node n1", 78, "started with\\W*$")
        self.assert_stop_fails(f"HOME=$HOME/other {NODE} --data-dir other", 69, "--pid-file.*kill")
        (self.home / "broken.yaml").write_text("version: 1\nnodez: []\n")
        self.assert_stop_fails("kvd -c broken.yaml -n n1 --pid-file typo.pid", 78, "nodez")
        dev = f"kvd --dev --listen {self.cluster.endpoints()} --stop"
        self.assertEqual(self.sh(dev).returncode, 69)
        self.assertTrue(self.serves())

    def test_stop_spares_another_program_that_has_the_lock(self):
        node = f"{NODE} --data-dir data"
        self.out(f"{node} --background && {node} --stop")
        with open(self.home / "data/LOCK", encoding="utf-8") as file:
            fcntl.flock(file, fcntl.LOCK_EX)
            self.assertEqual(self.sh(f"{node} --stop").returncode, 75)

    def test_stop_does_not_vouch_for_a_node_of_another_machine(self):
        (self.home / "far.yaml").write_text(
            "version: 1\ncluster: { name: far }\ntls: { allow_insecure: true }\n"
            "nodes: [ { name: n1, address: '192.0.2.1:7400', data_dir: data } ]\n")
        self.assertEqual(self.sh("kvd --config far.yaml --stop").returncode, 69)

    def test_stop_reaches_into_a_container_but_not_out_of_one(self):
        self.needs_namespaces()
        container = "unshare -rpfm --kill-child --mount-proc"
        self.start(*f"{container} {NODE}".split(), stderr=subprocess.DEVNULL)
        self.out("kvctl wait --ready -t 1m")
        self.assertEqual(self.sh(f"{container} {NODE} --stop").returncode, 77)
        self.assertTrue(self.serves())
        self.assertIn("has stopped", self.out(f"{NODE} --stop"))

    def test_the_option_of_other_servers_gets_advice(self):
        self.assertIn("use --background", self.sh(f"{NODE} --daemon").stderr)

    def test_another_file_is_not_taken_for_the_pid(self):
        before = (self.home / "cluster.yaml").read_text()
        self.assertEqual(self.sh(f"{NODE} --background --pid-file cluster.yaml").returncode, 73)
        self.assertEqual((self.home / "cluster.yaml").read_text(), before)

    def test_dev_leaves_nothing_but_its_log(self):
        started = self.sh("kvd --dev --nodes 2 --listen 127.0.0.1:0 --background")
        address = started.stdout.split(",")[0]
        self.addCleanup(self.sh, f"kvd --dev --listen {address} --stop")
        self.out(f"kvctl -e {address} -t 1m put foo bar")  # It is founded.
        os.kill(int(re.search(r"kill (\d+)", started.stderr)[1]), signal.SIGTERM)
        self.eventually(lambda: not self.pid_files())
        self.assertEqual(list(self.home.glob("kvd-dev-*")), [])

    def test_help_fits_a_terminal_and_begins_with_what_is_common(self):
        for command, first in (("kvd", "systemctl"), ("kvd recover", "--data-dir"),
                               ("kvctl", "kvctl ring")):
            lines = self.out(f"{command} --help").splitlines()
            self.assertLessEqual(max(map(len, lines)), 80, command)
            self.assertIn(first, "".join(lines[:24]))


if __name__ == "__main__":
    unittest.main()
