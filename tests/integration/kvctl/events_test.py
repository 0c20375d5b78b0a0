"""Event logs through kvctl, at real nodes: the commands, bad input, backups and copies."""

import itertools
import json
import os
import re
import shlex
import signal
import subprocess
import tempfile
import threading
import unittest
from pathlib import Path
from typing import Any

from harness import KVCTL, PATIENCE, Cluster, await_that

LOG = "app/{orders}/events"


def event_key(position: int) -> str:
    return f"{LOG}/{position:020}"


class Site:
    """A cluster of one node, and kvctl for it. It ends with the test."""

    def __init__(self, test: unittest.TestCase, settings: str = "", starts: bool = True) -> None:
        self.test = test
        self.folder = Path(test.enterContext(tempfile.TemporaryDirectory()))
        self.cluster = Cluster(self.folder, ("n1",), "demo", 16, settings=settings)
        self.address = self.cluster.endpoints()
        self.environment = {"HOME": str(self.folder), "KVCTL_ENDPOINTS": self.address,
                            "PATH": f"{KVCTL.parent}:{os.environ['PATH']}"}
        test.addCleanup(self.cluster.end)
        if starts:
            self.cluster.start_all()

    def restart(self) -> None:
        """The node then has no changes in memory, so watches catch up from its disk."""
        self.cluster.stop("n1")
        self.cluster.start_all()

    def call(self, *words: str, text: str = "") -> subprocess.CompletedProcess[str]:
        return subprocess.run([KVCTL, *words], input=text, cwd=self.folder, text=True, check=False,
                              env=self.environment | {"KVCTL_TIMEOUT": f"{PATIENCE}s"},
                              capture_output=True, timeout=2 * PATIENCE)

    def out(self, *words: str, text: str = "") -> str:
        ended = self.call(*words, text=text)
        self.test.assertEqual(ended.returncode, 0, ended.stderr)
        return ended.stdout

    def objects(self, *words: str) -> list[Any]:
        return [json.loads(line) for line in self.out("-o", "json", *words).splitlines()]

    def refusal(self, code: int, says: str, *words: str) -> str:
        ended = self.call(*words)
        self.test.assertEqual(ended.returncode, code, ended.stderr)
        self.test.assertRegex(ended.stderr, says)
        return ended.stderr

    def start(self, *words: str) -> "Background":
        return Background(self, words)

    def append(self, first: int, last: int, width: int = 0) -> None:
        """Each value is the position that the event must get, padded to `width`."""
        for start in range(first, last + 1, 1000):
            positions = range(start, min(start + 1000, last + 1))
            items = "".join(f"append {LOG} {position:0{width}}\n" for position in positions)
            answer = json.loads(self.out("batch", "-", "-o", "json", text=items))
            self.test.assertEqual(answer["positions"][0]["position"], positions[-1])

    def assert_log(self, first: int, last: int) -> None:
        """Exactly these events exist, and the next append follows them."""
        self.test.assertEqual(positions_in(self.out("events", "read", LOG)),
                              list(range(first, last + 1)))
        self.test.assertEqual(self.out("count", LOG + "/"), f"{last + 1 - first}\n")
        self.append(last + 1, last + 1)

    def assert_written_in_order(self, first: int) -> None:
        """Versions tell the order of the writes: the events from `first` on, then the counter."""
        counter, *events = self.objects("scan", LOG)
        versions = [event["version"] for event in events if event["key"] >= event_key(first)]
        versions.append(counter["version"])
        self.test.assertGreater(len(set(versions)), 2, "one batch would show no order")
        self.test.assertTrue(versions == sorted(versions))


class Background:
    """A kvctl that runs beside the test, and writes to files."""

    def __init__(self, site: Site, words: tuple[str, ...]) -> None:
        folder = Path(tempfile.mkdtemp(dir=site.folder))
        self._out, self._err = folder / "out", folder / "err"
        with open(self._out, "wb") as out, open(self._err, "wb") as err:
            self.process = site.test.enterContext(subprocess.Popen(
                [KVCTL, *words], cwd=site.folder, env=site.environment, text=True,
                stdin=subprocess.PIPE, stdout=out, stderr=err))
        site.test.addCleanup(self.process.kill)

    def out(self) -> str:
        return self._out.read_text(encoding="utf-8")

    def err(self) -> str:
        return self._err.read_text(encoding="utf-8")

    def await_text(self, text: str) -> None:
        def is_said() -> bool:
            has_ended = self.process.poll() is not None
            found = text in self.out() + self.err()
            assert found or not has_ended, self.err()
            return found

        await_that(f"kvctl says {text!r}", is_said)

    def await_end(self) -> int:
        return self.process.wait(PATIENCE)


def positions_in(lines: str) -> list[int]:
    """Also checks that each event has its position as its value."""
    events = [tuple(map(int, line.split("\t"))) for line in lines.splitlines()]
    assert all(position == value for position, value in events), lines[:1000]
    return [position for position, _ in events]


class CommandsTest(unittest.TestCase):
    def setUp(self) -> None:
        self.site = Site(self)

    def test_events_are_appended_read_and_trimmed(self) -> None:
        site = self.site
        self.assertEqual(site.out("events", "read", LOG), "")
        self.assertEqual(site.out("events", "append", LOG, "1"), "1\n")
        self.assertEqual(site.out("events", "append", LOG, "-", text="2"), "2\n")
        (third,) = site.objects("events", "append", LOG, "3", "--ttl", "1h")
        self.assertEqual((third["log"], third["position"]), (LOG, 3))
        self.assertNotEqual(site.out("ttl", event_key(3)), "none\n")
        self.assertEqual(site.out("ttl", LOG), "none\n")
        site.append(4, 12_000)
        self.assertEqual(site.out("events", "read", LOG, "--after=1", "--limit=2"), "2\t2\n3\t3\n")
        self.assertEqual(site.out("events", "trim", LOG, "--through=4500"), "deleted 4500 events\n")
        self.assertEqual(site.objects("events", "trim", LOG, "--through=4500")[0]["deleted"], 0)
        site.assert_log(4501, 12_000)

    def test_a_transaction_appends_with_its_writes_or_not_at_all(self) -> None:
        site, other = self.site, "app/{orders}/audit"
        (answer,) = site.objects("txn", "put order/1 a", f"append {LOG} 1", f"append {other} #x",
                                 f"append {LOG} 2")
        self.assertEqual({each["log"]: each["position"] for each in answer["positions"]},
                         {LOG: 2, other: 1})
        site.refusal(4, "order/1", "txn", f"append {LOG} 3", "put order/1 b --if-absent")
        site.refusal(4, "another value", "txn", f"append {LOG} 3 --if-value 1", "put order/2 b")
        site.refusal(2, "append: give one of VALUE", "txn", f"append {LOG}")
        self.assertEqual(site.out("lock", "lock", "--", "kvctl", "events", "append", LOG, "3",
                                  "--if-lock-held"), "3\n")
        self.assertEqual(site.out("keys", "order/"), "order/1\n")
        site.assert_log(1, 3)

    def test_text_stays_text(self) -> None:
        site = self.site
        (site.folder / "value").write_bytes(b"\x1b[2J\n\xff")
        site.out("events", "append", LOG, "--file", "value")
        site.out("events", "append", LOG, "--empty")
        self.assertEqual(site.out("events", "read", LOG), "1\t\\x1b[2J\\x0a\\xff\n2\t\n")
        self.assertEqual(site.out("events", "read", LOG, "-o", "hex"), "1\t1b5b324a0aff\n2\t\n")
        self.assertEqual(site.objects("events", "read", LOG),
                         [{"position": 1, "value": "G1sySgr/", "encoding": "base64"},
                          {"position": 2, "value": "", "encoding": "utf-8"}])

    def test_a_follower_waits_for_events_and_through_an_outage(self) -> None:
        site = self.site
        site.append(1, 2)
        follower = site.start("events", "read", LOG, "--follow", "--after=1", "--limit=3")
        follower.await_text("waiting for new events")
        site.append(3, 3)
        follower.await_text("3\t3\n")
        site.cluster.kill("n1")
        follower.await_text("waiting for the cluster")
        site.cluster.start_all()
        follower.await_text("the cluster is back")
        site.append(4, 5)
        self.assertEqual((follower.await_end(), follower.out()), (0, "2\t2\n3\t3\n4\t4\n"))

    def test_a_follower_ends_with_its_reader_a_signal_or_its_timeout(self) -> None:
        site = self.site
        site.append(1, 1)
        piped = subprocess.run(f"kvctl events read {LOG} --follow | head -1", shell=True, text=True,
                               env=site.environment, capture_output=True, timeout=PATIENCE,
                               check=True)
        self.assertEqual(piped.stdout, "1\t1\n")
        follower = site.start("events", "read", LOG, "--follow")
        follower.await_text("1\t1\n")
        follower.process.terminate()
        self.assertEqual(follower.await_end(), -signal.SIGTERM)
        site.cluster.kill("n1")
        site.refusal(12, "not done within", "events", "read", LOG, "--follow", "--timeout=500ms")

    def test_an_option_of_another_verb_is_refused(self) -> None:
        self.site.append(1, 2)
        for words in (["trim", LOG, "--after=1"], ["trim", LOG], ["trim", LOG, "1"], ["read"],
                      ["trim", LOG, "--through=x"], ["append", LOG], ["tail", LOG],
                      ["append", LOG, "3", "--follow"], ["read", LOG, "--limit=0"]):
            self.site.refusal(2, "kvctl: ", "events", *words)
        self.site.assert_log(1, 2)

    def test_a_watch_that_catches_up_from_the_disk_gets_every_event(self) -> None:
        site = self.site
        site.append(1, 1)
        watch = site.start("watch", "app/", "--resume", "token", "-o", "json")
        watch.await_text("caught_up")
        watch.process.terminate()
        watch.await_end()
        site.append(2, 3000)
        site.out("txn", "put app/other 1", f"append {LOG} 3001")
        site.out("events", "append", LOG, "3002")
        site.restart()
        watch = site.start("watch", "app/", "--resume", "token", "-o", "json")
        watch.await_text("caught_up")
        events = [event for event in map(json.loads, watch.out().splitlines())
                  if event.get("key", "").startswith(LOG + "/")]
        self.assertTrue([event["key"] for event in events] == list(map(event_key, range(2, 3003))))
        self.assertTrue(all(event["catching_up"] for event in events))

    def test_a_large_deletion_removes_the_oldest_events_first_and_the_counter_last(self) -> None:
        site = self.site
        site.append(1, 11_000)
        watch = site.start("watch", "app/", "--from-now", "-o", "json")
        watch.await_text("caught_up")
        self.assertEqual(site.out("del", "--prefix", "app/", "--yes"), "deleted 11001 keys\n")
        await_that("all are reported", lambda: watch.out().count("}\n") == 1 + 11_001)
        version = {event.get("key"): event.get("version")
                   for event in map(json.loads, watch.out().splitlines())}
        versions = [version[key] for key in (*map(event_key, range(1, 11_001)), LOG)]
        self.assertTrue(versions == sorted(versions))


class BadInputTest(unittest.TestCase):
    def test_a_name_needs_a_tag_and_a_transaction_only_one(self) -> None:
        site = Site(self)
        site.refusal(2, r"\{orders\}", "events", "append", "orders", "1")
        site.refusal(2, r"\{orders\}", "events", "read", "orders")
        site.refusal(2, r"\{orders\}", "events", "trim", "orders", "--through=1")
        site.refusal(2, "no tag", "events", "repair", "orders", "--position=1")
        site.refusal(2, "tag", "txn", "put a 1", "append {a}/log 1", "append {b}/log 1")
        self.assertEqual(site.out("keys"), "")

    def test_a_lost_position_is_an_error_that_says_how_to_go_on(self) -> None:
        site = Site(self)
        site.append(1, 10)
        site.out("events", "trim", LOG, "--through=4")
        for way in ("--limit=1", "--follow"):
            site.refusal(10, "--after 4\n", "events", "read", LOG, "--after=2", way)
            site.refusal(10, "leave out --after", "events", "read", LOG, "--after=11", way)
        error = json.loads(site.refusal(10, "error", "events", "read", LOG, "--after=0", "-ojson"))
        self.assertEqual([error["error"][field] for field in
                          ("reason", "next_position", "last_position")], ["HISTORY_LOST", 5, 10])
        site.out("del", event_key(7))
        ended = site.call("events", "read", LOG, "--after=4")
        self.assertEqual((ended.returncode, positions_in(ended.stdout)), (10, [5, 6]))
        self.assertIn("--after 7", ended.stderr)
        site.refusal(2, "11", "events", "trim", LOG, "--through=11")
        self.assertEqual(positions_in(site.out("events", "read", LOG, "--after=7")), [8, 9, 10])

    def test_the_advice_of_a_refusal_repairs_an_overwritten_counter(self) -> None:
        site = Site(self)
        site.append(1, 5)
        for last, value in enumerate(("text", "-1", "2"), start=5):
            site.out("put", "--", LOG, value)
            refusal = site.refusal(2, "counter", "txn", "put order/1 a", f"append {LOG} {last + 1}")
            site.out(*repair_named_in(refusal))
            site.assert_log(1, last)
        self.assertEqual(site.out("keys", "order/"), "")

    def test_a_repair_never_lowers_a_counter_and_changes_nothing_in_doubt(self) -> None:
        site = Site(self)
        site.refusal(3, "check its name", "events", "repair", LOG)
        site.append(1, 9)
        site.out("put", event_key(99) + "x", "This is no event.")
        site.out("del", event_key(9))
        self.assertFalse(site.objects("events", "repair", LOG)[0]["repaired"])
        site.refusal(2, "never takes it back", "events", "repair", LOG, "--position=8")
        self.assertEqual(site.out("get", LOG).strip(), "9")

        site.out("events", "trim", LOG, "--through=3")
        site.out("del", LOG)
        site.refusal(10, "absent.*add --position 8", "events", "repair", LOG)
        site.refusal(3, "not found", "get", LOG)
        site.out("put", LOG, "1")
        site.refusal(10, "event 2 does not exist", "events", "repair", LOG)
        site.out("events", "repair", LOG, "--position=8")

        site.out("del", "--prefix", LOG + "/", "--yes")
        site.out("put", LOG, "text")
        site.refusal(10, "--position", "events", "repair", LOG)
        self.assertEqual(site.out("get", LOG).strip(), "text")
        site.out("events", "repair", LOG, "--position=20")
        site.assert_log(21, 20)

    def test_a_cluster_at_feature_level_10_refuses_appends(self) -> None:
        site = Site(self, starts=False)
        site.cluster.environment["n1"] = {"KVD_MAX_FEATURE_LEVEL": "10"}
        site.cluster.start_all()
        site.refusal(6, "finish the upgrade", "events", "append", LOG, "1")
        site.refusal(6, "finish the upgrade", "txn", "put a 1", f"append {LOG} 1")
        self.assertEqual(site.out("keys"), "")

    def test_rights_are_needed_for_the_counter_and_for_all_events(self) -> None:
        certs = Path(self.enterContext(tempfile.TemporaryDirectory())) / "kvd-certs"
        rules = [("writer", "read, write", "app/"), ("reader", "read", "app/"),
                 ("blind", "write", "app/"), ("partial", "read, write", LOG + "/")]
        site = Site(self, starts=False, settings="\n".join([
            f"tls: {{ mode: mutual, ca_file: {certs}/ca.pem,",
            f"  cert_file: {certs}/node/n1/tls/node.pem, key_file: {certs}/node/n1/tls/node.key }}",
            "auth:", "  rules:", '    - { identity: "kvd://demo/admin/*", allow: [admin] }',
            *(f'    - {{ identity: "kvd://demo/client/{name}", allow: [{allow}], prefix: "{at}" }}'
              for name, allow, at in rules)]))
        for words in (["init", str(site.cluster.file), "--admin=alice"],
                      *(["issue", f"client/{name}"] for name, _, _ in rules)):
            subprocess.run([KVCTL, "-q", "cert", *words], cwd=certs.parent, env=site.environment,
                           check=True)
        site.cluster.start_all()

        def events_as(name: str) -> list[str]:
            own = certs / "client" / name
            return [f"--cacert={own}/ca.pem", f"--cert={own}/cert.pem", f"--key={own}/key.pem",
                    "events"]

        site.out(*events_as("writer"), "append", LOG, "1")
        for name in ("reader", "blind", "partial"):
            site.refusal(8, name, *events_as(name), "append", LOG, "2")
        for name in ("blind", "partial"):
            site.refusal(8, name, *events_as(name), "read", LOG)
            site.refusal(8, name, *events_as(name), "read", LOG, "--follow")
        site.refusal(8, "reader", *events_as("reader"), "trim", LOG, "--through=1")
        self.assertEqual(site.out(*events_as("reader"), "read", LOG), "1\t1\n")


def repair_named_in(refusal: str) -> list[str]:
    """Returns the arguments of the command that a refusal recommends."""
    found = re.search(r"kvctl (events repair '[^']+')", refusal)
    assert found, refusal
    return shlex.split(found[1])


class BackupTest(unittest.TestCase):
    def setUp(self) -> None:
        self.site = Site(self)
        self.site.append(1, 3000)
        self.site.out("events", "trim", LOG, "--through=100")

    def test_a_log_survives_a_backup_and_a_restore(self) -> None:
        backups = str(self.site.folder / "backups")
        self.site.out("backup", "create", backups)
        target = Site(self)
        target.out("restore", backups, "--allow-lower-versions")
        target.assert_log(101, 3000)

    def test_a_log_survives_an_export_and_an_import(self) -> None:
        target = Site(self)
        target.out("import", "-", text=self.site.out("export", "-"))
        target.assert_log(101, 3000)

    def test_a_prefix_that_leaves_out_the_counter_gets_a_warning(self) -> None:
        for words in (["export", "-"], ["backup", "create", "backups"]):
            self.site.refusal(0, "not its counter", *words, "--prefix", LOG + "/")
        self.assertNotIn("counter", self.site.call("export", "-", "--prefix", LOG).stderr)

    def test_the_advice_of_a_refusal_repairs_the_counter_of_an_overwriting_restore(self) -> None:
        site = self.site
        site.out("backup", "create", "backups")
        site.append(3001, 3010)
        site.out("restore", "backups", "--overwrite", "--prefix", "app/")
        refusal = site.refusal(2, "counter", "events", "append", LOG, "3011")
        self.assertEqual(site.out(*repair_named_in(refusal)),
                         "the counter was 3000, and is now 3010\n")
        site.assert_log(101, 3010)

    def test_an_exact_restore_takes_a_log_back_and_its_undo_forward_again(self) -> None:
        site = self.site
        site.out("backup", "create", "backups")
        site.append(3001, 5000)
        site.out("restore", "backups", "--exact", "--prefix", "app/", "--yes")
        site.refusal(10, "leave out --after", "events", "read", LOG, "--after=5000")
        self.assertEqual(site.out("count", LOG + "/"), "2900\n")
        site.out("undo", "--yes")
        site.assert_log(101, 5000)


class CopyTest(unittest.TestCase):
    def set_up(self, of_source: str = "", of_target: str = "") -> None:
        self.source, self.target = Site(self, of_source), Site(self, of_target)
        self.copy = ["replicate", "--to", self.target.address, "app/", "--state", "state.json"]
        self.source.append(1, 10)

    def follow_target(self, last: int) -> Background:
        """It ends with an error if the target shows a gap, or a counter before its events."""
        follower = self.target.start("events", "read", LOG, "--follow", f"--limit={last}")
        follower.await_text("waiting for new events")
        return follower

    def assert_followed(self, follower: Background, last: int) -> None:
        self.assertEqual(follower.await_end(), 0, follower.err())
        self.assertTrue(positions_in(follower.out()) == list(range(1, last + 1)))

    def test_a_log_survives_a_failover_to_a_standby_under_a_writer(self) -> None:
        self.set_up()
        source, target = self.source, self.target
        source.start(*self.copy).await_text("following")
        follower = self.follow_target(10**9)
        stop = threading.Event()

        def write() -> None:
            for position in itertools.count(11, 10):
                items = [f"append {LOG} {each}" for each in range(position, position + 10)]
                source.call("txn", f"put app/last {position + 9}", *items, "--timeout=1m")
                if stop.is_set():
                    return

        writer = threading.Thread(target=write)
        writer.start()
        try:
            follower.await_text("\n500\t500\n")
            target.refusal(8, "standby", "events", "append", LOG, "0")
        finally:
            stop.set()
            source.cluster.kill("n1")
        target.out("promote", "app/")
        last = int(target.out("get", "app/last"))
        target.assert_log(1, last)
        follower.await_text(f"\n{last + 1}\t{last + 1}\n")
        self.assertEqual(positions_in(follower.out()), list(range(1, last + 2)))
        source.cluster.start_all()  # The writer's last call then ends.
        writer.join()

    def test_a_large_update_of_a_standby_writes_the_counter_last(self) -> None:
        self.set_up()
        self.source.out(*self.copy, "--standby", "--once")
        follower = self.follow_target(10_000)
        self.source.append(11, 10_000)
        self.source.restart()
        self.source.start(*self.copy)
        self.assert_followed(follower, 10_000)
        self.target.assert_written_in_order(11)

    def test_a_copy_that_catches_up_writes_the_counter_last(self) -> None:
        self.set_up()
        self.source.out(*self.copy, "--once")
        follower = self.follow_target(10_000)
        self.source.append(11, 10_000, width=500)
        self.source.restart()
        self.source.start(*self.copy, "--writable")
        self.assert_followed(follower, 10_000)

    def test_a_copy_that_restarts_after_a_long_absence_shows_no_gap(self) -> None:
        self.set_up(of_source="storage: { write_buffer: 1MiB }")
        self.source.out(*self.copy, "--standby", "--once")
        follower = self.follow_target(20_000)
        self.source.append(11, 20_000, width=500)
        # More than the node keeps in memory and in its log.
        self.source.out("shell", text=f"put other {'v' * 500_000}\n" * 100)
        copy = self.source.start(*self.copy)
        self.assert_followed(follower, 20_000)
        copy.await_text("following")
        self.target.out("promote", "app/")
        self.target.assert_log(1, 20_000)

    def test_a_repair_writes_the_counter_last(self) -> None:
        self.set_up()
        self.source.append(11, 10_000)
        self.source.out(*self.copy, "--once")
        self.target.out("del", "--prefix", LOG, "--yes")
        self.source.out(*self.copy, "--once")
        self.target.assert_written_in_order(5000)  # The repair writes its first page twice.
        self.target.assert_log(1, 10_000)

    def test_changes_that_are_repeated_do_not_take_the_counter_back(self) -> None:
        self.set_up()
        self.source.out(*self.copy, "--once")
        state = self.source.folder / "state.json"
        old_state = state.read_bytes()
        self.source.append(11, 20_000, width=500)
        self.source.out(*self.copy, "--once")
        state.write_bytes(old_state)
        watch = self.target.start("watch", "--key", LOG)
        watch.await_text("caught up")
        self.source.out(*self.copy, "--once")
        self.target.append(20_001, 20_001)
        watch.await_text("20001")
        self.assertEqual(set(re.findall(r"\d+", watch.out())), {"20000", "20001"})

    def test_nothing_is_written_behind_an_event_that_the_target_refuses(self) -> None:
        self.set_up(of_target="limits: { max_value_bytes: 1KiB }")
        self.source.out(*self.copy, "--once")
        self.source.out("batch", f"append {LOG} 11", f"append {LOG} {12:02000}", f"append {LOG} 13")
        self.source.refusal(9, re.escape(event_key(12)), *self.copy, "--once")
        self.assertEqual(self.target.out("keys", LOG, "--from", event_key(12)), "")
        self.assertEqual(self.target.out("get", LOG).strip(), "10")


if __name__ == "__main__":
    unittest.main()
