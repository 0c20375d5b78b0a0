"""After any command that displaces keys, and `kvctl undo`, the cluster is as it was."""

import json
import random
import resource
import shutil
import signal
import subprocess
import tempfile
import time
import unittest
from base64 import b64decode
from collections import defaultdict
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from harness import KVCTL, PATIENCE, Client, Error, RespCluster, await_that
from harness.fixtures import main, meanwhile, run, with_any_lua
from workload import own_state_folder

SEEDS = range(14)
FROM_OTHER = ("--from-cluster", "demo", "--allow-lower-versions")
DATABASES = (0, 3)
NAMES = [b"%s%d" % (group, each) for group in (b"app:", b"kv:", b"z\xff\n") for each in range(12)]
FAR_AHEAD_MS = 4_000_000_000_000


def write_some_type(chance, name):
    """The commands that give a key a random type, value and expiry time."""
    def text(size=8):
        return chance.randbytes(size)

    many = chance.choice((1, 3, 200))  # 200 make a large collection.
    commands = [("del", name), chance.choice((
        ("set", name, text(chance.choice((0, 1, 50, 100_000)))),
        ("set", name, "the same everywhere"),
        ("rpush", name, *(text(100) for _ in range(many))),
        ("hset", name, *(text(50) for _ in range(2 * many))),
        ("sadd", name, *(text(100) for _ in range(many))),
        ("zadd", name, *(word for score in range(many) for word in (score, text(100)))),
        ("xadd", name, "1-1", "field", text()),
    ))]
    if commands[1][0] == "xadd":
        commands.append(("xgroup", "create", name, "group", 0))
    if chance.random() < 0.3:
        commands.append(("pexpireat", name, FAR_AHEAD_MS + chance.randrange(3)))
    return commands


def files_up_to(size):
    """The options of a process for which the disk is full once a file has `size` bytes."""
    def limit_files():
        signal.signal(signal.SIGXFSZ, signal.SIG_IGN)
        resource.setrlimit(resource.RLIMIT_FSIZE, (size, size))

    return {"preexec_fn": limit_files}


class TwoClusters(unittest.TestCase):
    """The commands change `prod`. Backups and copies are of `other`."""

    @classmethod
    def setUpClass(cls):
        cls.folder = Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        cls.prod, cls.other = (cls.start("prod", 16, "limits: { max_value_bytes: 128KiB }"),
                               cls.start("other", 32))

    @classmethod
    def start(cls, name, partitions, settings=""):
        (cls.folder / name).mkdir()
        cluster = RespCluster(cls.folder / name, ("n1",), partitions, with_any_lua(settings))
        cls.addClassCleanup(cluster.end)
        cluster.start_all()
        return cluster

    def setUp(self):
        self.records = self.enterContext(own_state_folder())
        self.place = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.backups = self.place / "backups"

    def line(self, *words, at=None):
        return (KVCTL, "-e", (at or self.prod).endpoints(), *map(str, words))

    def kvctl(self, *words, at=None, exit_code=0, **options):
        done = run(*self.line(*words, at=at), **options)
        self.assertEqual(done.returncode, exit_code, f"{words}: {done.stdout!r} {done.stderr!r}")
        return done

    def send(self, cluster, *commands):
        with Client(cluster.resp("n1")) as client:
            replies = client.pipeline(*commands)
        self.assertFalse([reply for reply in replies if isinstance(reply, Error)])

    def contents(self):
        """For each key its value, parts and expiry time."""
        keys = defaultdict(list)
        for line in self.kvctl("export", "--no-atomic", "-").stdout.splitlines():
            record = json.loads(line)
            record.pop("version", None)
            record.pop("expires_in_ms", None)
            key = record["key"].encode()
            keys[b64decode(key) if record["encoding"] == "base64" else key].append(record)
        return keys

    def assert_contents(self, wanted):
        found = self.contents()
        self.assertEqual([key for key in {*wanted, *found} if wanted[key] != found[key]], [])

    def await_rest(self):
        """Until the last writes of a killed process are applied."""
        run(*self.line("del", "none"))  # It follows them in the log, unless a standby refuses it.
        await_that("the keys rest", lambda: self.contents() == self.contents())


class AnyCommand(TwoClusters):
    def fill(self, cluster, chance):
        commands = [("flushall",), ("set", "app:always", chance.randbytes(8))]
        for database in DATABASES:
            commands.append(("select", database))
            for name in chance.sample(NAMES, 20):
                commands += write_some_type(chance, name)
        self.send(cluster, *commands)

    def command_of(self, seed):
        """Its words, the cluster to ask, and its input."""
        copy = ("replicate", "--to", self.prod.endpoints(), "--once", "--confirm", "demo",
                "--state", self.place / f"state-{seed}")
        restore = ("restore", self.backups, "--confirm", "demo", *FROM_OTHER)
        kind = seed % 7
        if kind == 0:
            piped = self.kvctl("backup", "create", "-", "--no-cut", "--rate", 0, at=self.other)
            (self.place / "piped").write_bytes(piped.stdout)
        return (
            (("restore", "-", "--overwrite", "--yes", *FROM_OTHER), self.prod),
            ((*restore, "--exact"), self.prod),
            ((*restore, "--exact", "--db", 3), self.prod),
            ((*restore, "--overwrite", "--prefix", "app:"), self.prod),
            ((*copy, "", "--standby"), self.other),
            ((*copy, "app:", "--db", 0), self.other),
            (("del", "--prefix", "", "--confirm", "demo", "--undo"), self.prod),
        )[kind]

    def run_command(self, words, at):
        with open(self.place / "piped", "ab+") as piped:
            piped.seek(0)
            return self.kvctl(*words, at=at, stdin=piped)

    def journal_bytes(self):
        try:
            return sum(file.stat().st_size for file in self.records.glob("*/keys"))
        except FileNotFoundError:  # A record has just got another name.
            return 0

    def kill_midway(self, chance, words, at):
        """Soon after it has saved a random amount, unless it ends before."""
        enough = self.journal_bytes() + chance.choice((1, 20_000, 100_000))
        with open(self.place / "piped", "ab+") as piped:
            piped.seek(0)
            with subprocess.Popen(self.line(*words, at=at), stdin=piped, stdout=subprocess.DEVNULL,
                                  stderr=subprocess.DEVNULL) as process:
                deadline = time.monotonic() + PATIENCE
                while (process.poll() is None and self.journal_bytes() < enough
                       and time.monotonic() < deadline):
                    time.sleep(0.0005)
                time.sleep(chance.random() / 100)
                process.kill()
        self.await_rest()
        return process.returncode == -signal.SIGKILL

    def write_as_others(self, chance, before):
        """Changes `before` by what others write, which no undo may touch."""
        names = chance.sample(NAMES, 4)
        self.send(self.prod, *(("set", name, chance.randbytes(8)) for name in names))
        present = self.contents()
        before.update({name: present[name] for name in names})

    def check(self, seed):
        chance = random.Random(seed)
        self.fill(self.prod, chance)
        self.fill(self.other, chance)
        self.kvctl("backup", "create", self.backups, "--no-cut", "--rate", 0, at=self.other)
        before = self.contents()
        words, at = self.command_of(seed)
        has_kills = seed // 7 % 2 == 1
        if not has_kills or self.kill_midway(chance, words, at) and chance.random() < 0.5:
            self.run_command(words, at)
            self.assertNotEqual(self.contents(), before)
        if "--standby" not in words:
            self.write_as_others(chance, before)
        displaced = self.contents()

        if has_kills:
            self.kill_midway(chance, ("undo", "--yes"), self.prod)
        undone = json.loads(self.kvctl("undo", "--yes", "-o", "json").stdout)
        self.assert_contents(before)
        if not has_kills:
            self.kvctl("undo", undone["undo"], "--yes")
            self.assert_contents(displaced)

    def test_the_undo_brings_back_all_types_databases_and_expiry_times(self):
        for seed in SEEDS:
            with self.subTest(seed=seed):
                self.check(seed)


class BadDay(TwoClusters):
    KEYS = [f"k{number}" for number in range(2000)]

    def setUp(self):
        super().setUp()
        self.chance = random.Random(0)
        for cluster in (self.other, self.prod):
            self.send(cluster, ("flushall",), ("set", "kept", 1),
                      *(("set", key, self.chance.randbytes(200)) for key in self.KEYS))
        self.kvctl("backup", "create", self.backups, "--no-cut", "--rate", 0, at=self.other)
        self.before = self.contents()
        self.restore = ("restore", self.backups, "--overwrite", "--yes", *FROM_OTHER)

    def test_a_restore_stops_where_its_folder_is_full_and_all_of_it_is_taken_back(self):
        said = self.kvctl(*self.restore, exit_code=10, **files_up_to(250_000)).stderr
        self.assertRegex(said, b"--undo-dir.*--no-undo")
        self.assertNotEqual(self.contents(), self.before)
        self.kvctl("undo", "--yes", **files_up_to(1000))
        self.assert_contents(self.before)

    def test_a_restore_that_has_stopped_continues_its_record(self):
        self.kvctl(*self.restore, exit_code=10, **files_up_to(250_000))
        self.kvctl(*self.restore)
        self.kvctl("undo", "--yes")
        self.assert_contents(self.before)

    def test_a_restore_that_destroys_nothing_goes_on_when_its_folder_is_full(self):
        self.kvctl(*self.restore)
        restored = self.contents()
        self.send(self.prod, ("del", *self.KEYS[100:]))
        self.kvctl(*self.restore, **files_up_to(10_000))
        self.assert_contents(restored)
        self.assertIn(b"a restore", self.kvctl("undo", "--yes", exit_code=3).stderr)

    def test_an_undo_that_would_destroy_later_writes_needs_its_record(self):
        self.kvctl(*self.restore)
        self.send(self.prod, ("set", "k1", "later"))
        later = self.contents()
        self.kvctl("undo", "--yes", "--overwrite", exit_code=10, **files_up_to(1000))
        self.assert_contents(later)

    def test_a_copy_stops_at_every_start_while_its_folder_is_full(self):
        copy = ("replicate", "--to", self.prod.endpoints(), "k", "--once", "--yes", "--state",
                self.place / "state")
        self.kvctl(*copy, "--undo-dir", "/dev/null/undo", at=self.other, exit_code=10)
        self.assert_contents(self.before)
        for _ in range(2):
            self.kvctl(*copy, at=self.other, exit_code=10, **files_up_to(400_000))
        self.kvctl(*copy, at=self.other)
        self.kvctl("undo", "--yes")
        self.assert_contents(self.before)

    def test_a_copy_whose_record_is_gone_goes_on_only_without_undo(self):
        copy = self.interrupt_copy()
        shutil.rmtree(next(self.place.glob("*.undo")))
        self.assertIn(b"--no-undo", self.kvctl(*copy, at=self.other, exit_code=10).stderr)
        self.kvctl(*copy, "--no-undo", at=self.other)

    def interrupt_copy(self):
        """A key that the target refuses stops it. Returns its words, and mends the source."""
        copy = ("replicate", "--to", self.prod.endpoints(), "k", "--once", "--yes", "--state",
                self.place / "state")
        self.send(self.other, ("set", "k-large", "v" * 200_000))
        self.kvctl(*copy, "--undo-dir", self.place, at=self.other, exit_code=9)
        self.send(self.other, ("del", "k-large"))
        return copy

    def test_a_copy_that_is_resumed_finds_its_record(self):
        self.kvctl(*self.interrupt_copy(), at=self.other)
        self.kvctl("undo", "--yes", "--undo-dir", self.place)
        self.assert_contents(self.before)

    def test_the_undo_of_a_copy_that_went_on_without_saving_is_no_success(self):
        self.kvctl(*self.interrupt_copy(), "--no-undo", at=self.other)
        for _ in range(2):
            self.kvctl("undo", "--yes", "--undo-dir", self.place, exit_code=12)

    def test_no_earlier_command_is_taken_back_for_one_that_saved_nothing(self):
        copy = ("replicate", "--to", self.prod.endpoints(), "--once", "--yes")
        self.send(self.other, ("set", "new", 1))
        for words in (("k", "--no-undo"), ("new",)):
            self.send(self.prod, ("set", "k1", "live"))
            self.kvctl(*self.restore)
            self.kvctl(*copy, *words, at=self.other)
            self.assertIn(b"a replicate", self.kvctl("undo", "--yes", exit_code=3).stderr)

    def test_of_two_undos_at_once_none_brings_the_mistake_back(self):
        self.kvctl(*self.restore)
        with ThreadPoolExecutor() as pool:
            codes = {done.returncode for done in pool.map(
                lambda _: run(*self.line("undo", "--yes")), range(2))}
        self.assertIn(codes, ({0}, {0, 6}))
        self.assert_contents(self.before)

    def test_no_write_that_a_client_makes_during_the_command_is_lost(self):
        copy = ("replicate", "--to", self.prod.endpoints(), "k", "--once", "--yes")
        for words, at in ((self.restore, self.prod), (copy, self.other)):
            written = {}

            def write_each_key_once(stop, written=written):
                with Client(self.prod.resp("n1")) as client:
                    for key in self.chance.sample(self.KEYS, len(self.KEYS)):
                        written[key] = self.chance.randbytes(8)
                        self.assertEqual(client("set", key, written[key]), "OK")
                        if stop.is_set():
                            return
                stop.wait()

            with meanwhile(write_each_key_once):
                await_that("the client writes", lambda written=written: written)
                self.kvctl(*words, at=at)
            self.kvctl("undo", "--yes")
            with Client(self.prod.resp("n1")) as client:
                self.assertEqual(client("mget", *written), list(written.values()))


if __name__ == "__main__":
    main()
