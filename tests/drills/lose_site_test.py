#!/usr/bin/env -S sh -c 'exec "${0%/*}/../python" "$0" "$@"'
"""Keep a standby, lose a site, promote, and hand back, as replication.md and failover.md say."""

import fcntl
import json
import os
import re
import signal
import ssl
import subprocess
import tempfile
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from harness import KVCTL, PATIENCE, ROOT, Client, RespCluster, await_that, encode
from harness.fixtures import TLS_FILES, code, issue, main, run, with_any_lua
from harness.manual import procedures
from workload import Workload, follow, own_state_folder, take_back

RECIPES = procedures("deploy/manual/failover.md")
FORCE = ("--erase-target-writes", "--delete-target-keys")


class TwoSites(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.enterContext(own_state_folder())
        self.east = self.start("east")

    def start(self, name, nodes=("n1",), settings=""):
        (self.folder / name).mkdir()
        cluster = RespCluster(self.folder / name, nodes, settings=with_any_lua(settings))
        self.addCleanup(cluster.end)
        cluster.start_all()
        return cluster

    def ask(self, cluster, line):
        timeout = () if "--timeout" in line else ("--timeout", "60s")
        return run(KVCTL, "-e", cluster.endpoints(), *timeout, *line.split(), cwd=self.folder,
                   text=True, stdin=subprocess.DEVNULL)

    def expect(self, cluster, line, exit_code=0, says=""):
        done = self.ask(cluster, line)
        self.assertEqual(done.returncode, exit_code, f"{line}: {done.stdout}{done.stderr}")
        self.assertIn(says, done.stdout + done.stderr)
        return done.stdout

    def standbys(self, cluster):
        status = json.loads(self.ask(cluster, "status -o json").stdout)
        return [standby["prefix"] for standby in status.get("standbys", [])]

    def copy_to(self, target, *options):
        with open(self.folder / "said", "wb") as said:
            copy = self.enterContext(subprocess.Popen(
                (KVCTL, "-e", self.east.endpoints(), "replicate", "--to", target.endpoints(),
                 "app:", "--state", "state", *options), cwd=self.folder, stderr=said))
        self.addCleanup(copy.kill)
        await_that("the copy follows", lambda: "following" in self.said() or copy.poll())
        self.assertIsNone(copy.poll(), self.said())
        return copy

    def said(self):
        return (self.folder / "said").read_text()


class Service(TwoSites):
    def test_the_settings_of_the_guide_make_a_standby(self):
        page, west = "deploy/manual/replication.md", self.start("west")
        text, recipes = (ROOT / page).read_text(), procedures(page)
        places = {"/var/lib": self.folder, "/etc/kvd": self.folder / "west",
                  "10.0.0.1:7400": self.east.endpoints(), "10.1.0.1:7400": west.endpoints(),
                  "/usr/bin/kvctl": KVCTL}
        exporter = self.folder / "prometheus/node-exporter"
        exporter.mkdir(parents=True)
        (self.folder / "kvd-replicate").mkdir()
        self.expect(self.east, "put app:k v")

        # Stands in for systemd, and ends the unit's command when the copy is complete.
        settings = re.search("```ini\n([^`]*)", text)[1]
        systemctl = f"""set -a; {settings}
            systemctl() {{
              test "$1 $2" = "enable --now"
              test "$3" = kvd-replicate
              : >{self.folder}/journal
              {self.command_of_the_unit()} 2>{self.folder}/journal &
              until grep -q following {self.folder}/journal; do kill -0 $!; sleep 0.05; done
              kill $!
              wait
            }}
            """
        follow(systemctl + "".join(recipes["Set up the copy"] + recipes["Watch the lag"]), places)
        self.assertIn("kvd_replicate_lag_seconds", (exporter / "kvd-replicate.prom").read_text())
        ((compare, result),) = re.findall(r"^\$ (.*)\n(.*)", text, re.MULTILINE)
        self.assertRegex(follow(compare, places), "^" + result.replace("...", ".*"))
        self.expect(west, "get app:k", 0, "v")
        self.expect(west, "put app:k w", 8, "read-only standby")

    def command_of_the_unit(self):
        unit = (ROOT / "deploy/systemd/kvd-replicate.service").read_text()
        return re.search("^ExecStart=(.*)", unit, re.MULTILINE)[1]

    def test_a_standby_is_copied_back_to_a_source_that_lacks_its_keys(self):
        west = self.start("west")
        self.expect(self.east, "put app:k v")
        self.expect(self.east, f"replicate --to {west.endpoints()} app: --standby --once")
        self.expect(self.east, "del app:k")
        (copy_back,) = procedures("deploy/manual/reference/replication.md")[
            "When a cluster goes back in time"]
        follow(copy_back,
               {"10.0.0.1:7400": self.east.endpoints(), "10.1.0.1:7400": west.endpoints()})
        self.expect(self.east, "get app:k", 0, "v")


class Drill(TwoSites):
    def freeze_between_updates(self, copy):
        """Returns False and lets the copy go on if it is in the middle of an update."""
        copy.send_signal(signal.SIGSTOP)
        os.waitid(os.P_PID, copy.pid, os.WSTOPPED)
        if not (self.folder / "state.update").exists():
            return True
        copy.send_signal(signal.SIGCONT)
        return False

    def test_only_the_writes_of_the_lag_are_lost(self):
        east, west = self.east, self.start("west", ("n1", "n2", "n3"))
        sites = {"10.0.0.1:7400": east.endpoints(), "10.1.0.1:7400": west.endpoints(),
                 "failback.json": self.folder / "failback.json"}
        (promote,) = RECIPES["Failover to the standby"]
        copy_back, hand_back = RECIPES["Failback"]
        workload = Workload()

        with workload.running(east.resp("n1")):
            copy = self.copy_to(west)
            workload.await_progress()
        compare = f"compare --to {west.endpoints()} app:"
        await_that("the copy is equal", lambda: self.ask(east, compare).returncode == 0)
        copied = workload.acknowledged()

        # The copy falls behind. It wakes up with old changes when clients have long moved.
        await_that("the copy is frozen", lambda: self.freeze_between_updates(copy))
        with workload.running(east.resp("n1")):
            workload.await_progress()
            east.end()
        workload.forget(workload.acknowledged() - copied)

        with workload.running(*map(west.resp, west.nodes)):
            self.assertIn("has all changes up to", follow(promote, sites, KVCTL_TIMEOUT="60s"))
            workload.await_progress()
            east.start_all()
            self.expect(east, "put app:straggler v")
            copy.send_signal(signal.SIGCONT)
            self.assertEqual(copy.wait(PATIENCE), 10, self.said())
            self.assertIn("the target was promoted", self.said())
            follow(copy_back, sites)
            self.expect(east, "put app:straggler v", 8, "read-only standby")
            workload.await_progress()
        written = workload.check(west.resp("n1"))

        follow(hand_back, sites, KVCTL_TIMEOUT="60s")
        self.assertEqual(workload.check(east.resp("n1")), written)
        self.expect(east, "get app:straggler", 3)
        with workload.running(east.resp("n1")):
            workload.await_progress()
        workload.check(east.resp("n1"))


class Slips(TwoSites):
    """West was promoted, and its clients have written since. East is back, with old keys."""

    def setUp(self):
        super().setUp()
        self.west = self.start("west")
        self.workload = Workload()
        self.work_at(self.east)
        self.expect(self.east, f"replicate --to {self.west.endpoints()} app: --standby --once")
        self.expect(self.west, "promote app:")
        self.work_at(self.west)

    def work_at(self, site):
        with self.workload.running(site.resp("n1")):
            self.workload.await_progress()

    def follow(self, recipe, first, second, exit_code=0):
        sites = {"10.0.0.1:7400": first.endpoints(), "10.1.0.1:7400": second.endpoints(),
                 "failback.json": self.folder / "failback.json"}
        return follow(recipe, sites, exit_code, KVCTL_TIMEOUT="60s")

    def fail_back(self, first, second):
        for recipe in RECIPES["Failback"]:
            self.assertNotIn("warning", self.follow(recipe, first, second))
        self.workload.check(first.resp("n1"))

    def test_a_failback_with_exchanged_addresses_changes_nothing_also_after_an_earlier_one(self):
        for first, second in ((self.east, self.west), (self.west, self.east)):
            for recipe in RECIPES["Failback"]:
                self.assertIn("exchange it", self.follow(recipe, second, first, exit_code=10))
            self.fail_back(first, second)
            self.work_at(first)

    def test_no_copy_erases_the_writes_of_a_promoted_target_with_yes_alone(self):
        new_east = self.start("new-east")
        self.work_at(new_east)
        keys = self.expect(self.west, "scan app:")
        for source in (self.east, new_east):
            for mode in ("", "--once", "--writable", "--standby"):
                self.expect(source, f"replicate --to {self.west.endpoints()} app: --state lost "
                                    f"--yes {mode}", 10, "add --erase-target-writes")
        self.assertEqual(self.expect(self.west, "scan app:"), keys)
        self.assertEqual(self.standbys(self.west), [])

    def test_the_copy_is_set_up_again_after_a_failback(self):
        self.fail_back(self.east, self.west)
        self.copy_to(self.west, "--yes")
        self.assertNotIn("warning", self.said())

    def test_a_failback_from_an_emptied_site_needs_the_option_that_names_the_loss(self):
        self.expect(self.west, "del --prefix app: --yes")
        back = f"replicate --to {self.east.endpoints()} app: --failback --once --state back"
        self.expect(self.west, f"{back} --yes", 10, "add --delete-target-keys")
        self.expect(self.east, "put app:k v")
        self.expect(self.west, f"{back} --delete-target-keys")

    def test_a_forced_copy_in_the_wrong_direction_is_taken_back(self):
        forced = RECIPES["Failback"][0].replace("--failback", f"--standby {' '.join(FORCE)}")
        said = self.follow(forced, self.west, self.east)
        self.assertIn("warning: the target demo", said)
        self.assertIn("the standby has ended", take_back(said))
        self.work_at(self.west)
        (self.folder / "failback.json").unlink()
        self.fail_back(self.east, self.west)

    def test_a_failback_that_was_taken_back_does_not_turn_the_direction(self):
        for first, second in ((self.east, self.west), (self.west, self.east)):
            take_back(self.follow(RECIPES["Failback"][0], first, second))
            (self.folder / "failback.json").unlink()
            self.follow(RECIPES["Failback"][0], second, first, exit_code=10)
            self.fail_back(first, second)
            self.expect(first, "undo --dry-run", 0, "has been promoted")
            self.work_at(first)

    def test_a_standby_that_follows_the_wrong_source_is_taken_back_with_its_later_changes(self):
        copy = self.copy_to(self.west, *FORCE)
        await_that("the record is finished", lambda: '"finished"' in self.expect(
            self.west, "undo --list -o json"))
        self.expect(self.east, "put app:later v")
        await_that("it is copied", lambda: self.ask(self.west, "get app:later").returncode == 0)
        self.expect(self.west, "undo --yes")
        self.assertEqual(copy.wait(PATIENCE), 10)
        self.expect(self.west, "get app:later", 3)
        self.workload.check(self.west.resp("n1"))

    def test_no_step_of_a_failback_follows_one_that_has_failed(self):
        copy_back, hand_back = RECIPES["Failback"]
        self.follow(copy_back, self.east, self.west)
        self.work_at(self.west)
        with open(self.folder / "failback.json.lock", "wb") as held:
            fcntl.flock(held, fcntl.LOCK_EX)
            self.follow(hand_back, self.east, self.west, exit_code=6)
        self.expect(self.east, "put app:k v", 8, "read-only standby")
        self.follow(hand_back, self.east, self.west)
        self.workload.check(self.east.resp("n1"))


class Mistakes(TwoSites):
    def test_redis_clients_read_a_standby_and_write_only_beside_it(self):
        west = self.start("west")
        self.copy_to(west)
        source, client, waiter = (self.enterContext(Client(site.resp("n1")))
                                  for site in (self.east, west, west))
        waiter.socket.sendall(encode("blpop", "app:jobs", 0))
        source("rpush", "app:jobs", *(f"{job:0200}" for job in range(5000)))
        await_that("a large list is copied", lambda: client("llen", "app:jobs") == 5000)
        self.assertTrue(waiter.socket.recv(100).startswith(b"-READONLY"))
        for write in (("set", "app:k", "v"), ("incr", "app:n"), ("lpop", "app:jobs"), ("flushall",),
                      ("mset", "own", "v", "app:k", "v"),
                      ("eval", "return redis.call('del', KEYS[1])", 1, "app:jobs")):
            self.assertEqual(code(client(*write)), "READONLY", write)
        replies = client.pipeline(("set", "own", "v"), ("set", "app:k", "v"), ("llen", "app:jobs"),
                                  ("publish", "app:news", "v"))
        self.assertEqual([code(reply) for reply in replies], ["OK", "ERR", 5000, 0])

    def test_a_wrong_prefix_cluster_or_direction_changes_nothing(self):
        east, west = self.east, self.start("west")
        there = f"replicate --to {west.endpoints()} --standby --once"
        back = f"replicate --to {east.endpoints()} app: --standby --once --state back"
        plain = self.copy_to(west, "--writable")
        self.expect(west, back, 10, "from the target")
        plain.terminate()
        plain.wait(PATIENCE)
        self.expect(east, f"{there} app: --state state")
        self.expect(west, back, 10, "is a standby of the target")
        self.expect(east, f"{there} app:a --state inner", 10, "overlaps the standby")
        self.assertFalse((self.folder / "inner").exists())
        self.expect(east, f"{there} web: --state web")
        self.expect(east, "promote", 3, "has no standby")
        self.expect(west, "promote app", 3, '"app:", "web:"')
        self.expect(west, "promote", 2, "several prefixes")
        self.assertEqual((self.standbys(east), self.standbys(west)), ([], ["app:", "web:"]))

    def test_a_copy_from_another_cluster_takes_a_standby_over_only_if_told_to(self):
        west, north = self.start("west"), self.start("north")
        copy = self.copy_to(west)
        slip = f"replicate --to {west.endpoints()} app: --state slip --yes"
        self.expect(north, slip, 10, "add --standby")
        self.expect(self.east, "put app:k v")
        await_that("the copy goes on", lambda: self.ask(west, "get app:k").returncode == 0)
        self.expect(north, "put app:k w")
        self.expect(north, f"{slip} --standby --once")
        self.assertEqual(copy.wait(PATIENCE), 10)

    def test_an_incomplete_copy_is_promoted_only_with_the_option_for_that(self):
        west = self.start("west", settings="limits: { max_value_bytes: 1KiB }")
        self.expect(self.east, f"put app:large {'v' * 2000}")
        self.expect(self.east, f"replicate --to {west.endpoints()} app: --state state", 9)
        self.expect(west, "promote --yes", 10, "add --allow-incomplete")
        self.expect(west, "put app:k v", 8, "kvctl promote")
        self.expect(west, "promote --allow-incomplete", 0, "not complete")
        self.expect(west, "put app:k v")

    def test_interrupted_commands_can_be_run_again_and_twice_at_once(self):
        west = self.start("west", ("n1", "n2", "n3"))
        copy = self.copy_to(west)
        copy.kill()
        copy.wait()
        self.expect(self.east, "put app:k old")
        with west.killed("n3"):
            copy = self.copy_to(west)
            self.expect(west, "get app:k", 0, "old")
            await_that("all but n3 have the promotion", lambda: "not confirmed by n3;" in self.ask(
                west, "promote --timeout 1500ms").stderr)
            self.assertEqual(copy.wait(PATIENCE), 10, "an idle copy ends too")
        with ThreadPoolExecutor() as pool:
            list(pool.map(lambda line: self.expect(west, line), ("promote", "promote app:")))
        self.expect(west, "put app:k new")
        self.expect(self.east, f"replicate --to {west.endpoints()} app: --state state --yes", 10)
        self.expect(west, "get app:k", 0, "new")

    def test_with_mutual_tls_a_standby_refuses_even_an_admin_who_alone_may_promote(self):
        for role, name in (("node", "n1"), ("admin", "root"), ("client", "copy")):
            issue(self.folder, role, name)
        files = TLS_FILES.format(self.folder)
        west = self.start("west", settings=f"tls: {{ mode: mutual, {files} }}")
        root = "--cacert ca.pem --cert root.pem --key root.key"
        copier = root.replace("root", "copy")
        self.expect(self.east, f"replicate --to {west.endpoints()} none: --once --state other "
                    + root.replace("--", "--to-"), 0, "client/NAME read,write --prefix 'none:'")
        self.expect(west, f"{root} access grant client/copy read,write --prefix app:")
        self.expect(self.east, "put app:k old")
        copy = self.copy_to(west, *copier.replace("--", "--to-").split())
        tls = ssl.create_default_context(cafile=self.folder / "ca.pem")
        tls.load_cert_chain(self.folder / "copy.pem", self.folder / "copy.key")
        client = self.enterContext(Client(west.resp("n1"), tls))
        self.assertEqual(code(client("getset", "app:k", "new")), "READONLY")
        self.expect(west, f"{root} del app:k", 8, "read-only standby")
        self.expect(west, f"{copier} promote", 8, "needs admin")
        self.expect(west, f"{root} promote")
        self.assertEqual(client("getset", "app:k", "new"), b"old")
        self.assertEqual(copy.wait(PATIENCE), 10)


if __name__ == "__main__":
    main()
