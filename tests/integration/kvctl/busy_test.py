"""Who is busy, fair admission and audit lines, at three nodes with mutual TLS and both ports."""

import base64
import contextlib
import json
import ssl
import subprocess
import tempfile
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any, Iterator

import grpc
from harness import KVCTL, KVD, PATIENCE, Client, Error, RespCluster, Word, await_that

SETTINGS = """log: { level: error, format: text, keys: plain }
tls:
  mode: mutual
  ca_file: CERTS/ca.pem
  cert_file: CERTS/node/${node}/tls/node.pem
  key_file: CERTS/node/${node}/tls/node.key
auth:
  rules:
    - { identity: "kvd://demo/admin/*", allow: [], prefix: secret/ }
    - { identity: "kvd://demo/admin/*", allow: [read, write], prefix: "kvd-025eb52877d4:1:secret/" }
    - { identity: "kvd://demo/admin/*", allow: [read, write, admin] }
    - { identity: "kvd://demo/client/*", allow: [read, write] }
"""
ADMIN, APP = "admin/alice", "client/app"


class BusyTest(unittest.TestCase):
    certs: Path
    cluster: RespCluster

    @classmethod
    def setUpClass(cls) -> None:
        folder = Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        cls.certs = folder / "kvd-certs"
        cls.cluster = RespCluster(folder, settings=SETTINGS.replace("CERTS", str(cls.certs)))
        for words in (["init", "cluster.yaml", "--admin=alice"], ["issue", APP]):
            subprocess.run([KVCTL, "-q", "cert", *words], cwd=folder, env={"HOME": str(folder)},
                           check=True)
        cls.addClassCleanup(cls.cluster.end)
        cls.cluster.start_all()

    def command(self, who: str, words: str) -> list[str]:
        own = self.certs / who
        return [str(KVCTL), "-e", self.cluster.endpoints("n1"), f"--cacert={own}/ca.pem",
                f"--cert={own}/cert.pem", f"--key={own}/key.pem", "--timeout=60s", *words.split()]

    def kvctl(self, words: str, who: str = ADMIN) -> subprocess.CompletedProcess[str]:
        return subprocess.run(self.command(who, words), capture_output=True, text=True, check=False)

    def top(self, more: str = "") -> Any:
        return json.loads(self.kvctl(f"top --keys --clients --count 1 -o json {more}").stdout)

    def redis(self, who: str, node: str = "n1") -> Client:
        tls = ssl.create_default_context(cafile=self.certs / "ca.pem")
        tls.load_cert_chain(self.certs / who / "cert.pem", self.certs / who / "key.pem")
        return self.enterContext(Client(self.cluster.resp(node), tls))

    @contextlib.contextmanager
    def repeating(self, clients: list[Client], *commands: tuple[Word, ...]) -> Iterator[None]:
        """Fails at its end if a command has got an error."""
        stop = threading.Event()

        def repeat(client: Client) -> None:
            while not stop.is_set():
                for reply in client.pipeline(*commands):
                    self.assertNotIsInstance(reply, Error)

        with ThreadPoolExecutor(len(clients)) as pool:
            results = pool.map(repeat, clients)
            try:
                yield
            finally:
                stop.set()
            list(results)

    @contextlib.contextmanager
    def bench(self, options: str) -> Iterator[None]:
        command = self.command(APP, f"bench -q --no-load --duration=5m --value-size=10B {options}")
        with subprocess.Popen(command, stdout=subprocess.DEVNULL) as process:
            try:
                yield
            finally:
                process.kill()

    def abort_job_9(self, who: str) -> None:
        """kvctl would find out first that there is none."""
        files = [(self.certs / who / f"{name}.pem").read_bytes() for name in ("ca", "key", "cert")]
        channel = grpc.secure_channel(self.cluster.endpoints("n1"),
                                      grpc.ssl_channel_credentials(*files),
                                      [("grpc.enable_http_proxy", 0)])
        with channel, self.assertRaises(grpc.RpcError):
            channel.unary_unary("/kvd.v1.Admin/AbortJob")(b"\x08\x09", timeout=PATIENCE)

    def await_audit(self, who: str, rest: str) -> None:
        line = f"audit  request  identity=kvd://demo/{who} from=127.0.0.1 action={rest}"
        await_that(line, lambda: line in self.cluster.log("n1"))

    def await_delays(self) -> None:
        """An admin's calls are answered until n1 has delayed some of another client."""
        name = "kvd_rpc_delayed_requests_total"
        before = self.cluster.metric("n1", name)
        with self.repeating([self.redis(ADMIN)], ("GET", "light")):
            await_that("the flood waits", lambda: self.cluster.metric("n1", name) > before)

    def test_a_hot_key_of_grpc_is_named_with_its_client(self) -> None:
        said = 'the key "bench/000000000000000000" gets'
        with self.bench("--records=1 --mix=read=100 --pipeline"):
            await_that("doctor names it", lambda: said in self.kvctl("doctor").stdout)
            top = self.top()
        self.assertEqual(top["keys"][0]["client"], f"kvd://demo/{APP}")
        self.assertEqual(top["clients"][0]["address"], "127.0.0.1")
        self.assertEqual(top["missing"], [])

    def test_keys_of_redis_stay_text_and_are_shown_only_to_an_admin_who_may_read_them(self) -> None:
        odd = b"\x1b[2J\n\xff"
        commands: list[tuple[Word, ...]] = [("SET", odd, bytes(10_000)), ("GET", "secret/7")] * 20
        with self.repeating([self.redis(APP, "n2")], *commands):
            await_that("top names it", lambda: [base64.b64encode(odd).decode()] == [
                row["key"] for row in self.top("--by-bytes --limit 1")["keys"]])
            await_that("a key is hidden", lambda: self.top()["hidden_per_second"] > 0)
            page = self.kvctl("top --keys --by-bytes --limit 100 --count 1").stdout
        self.assertIn(r"\x1b[2J\x0a\xff", page)
        self.assertNotIn("secret", page)
        self.assertEqual(self.kvctl("top --clients --count 1", APP).returncode, 8)

    def test_top_names_a_node_that_it_lacks(self) -> None:
        self.cluster.kill("n3")
        self.addCleanup(await_that, "n3 is back", self.cluster.is_ready)
        self.addCleanup(self.cluster.start, "n3", KVD)
        self.assertEqual([each["node"] for each in self.top()["missing"]], ["n3"])

    def test_under_a_flood_of_grpc_its_calls_wait(self) -> None:
        options = "--threads=4096 --pipeline"
        with self.bench(options), self.bench(options):
            self.await_delays()
        await_that("none is left",
                   lambda: self.cluster.metric("n1", "kvd_rpc_inflight_operations") == 0)

    def test_under_a_flood_of_redis_its_commands_wait_and_none_fails(self) -> None:
        command = ("EXISTS", *(f"flood/{number}" for number in range(200)))
        with self.repeating([self.redis(APP) for _ in range(48)], command):
            self.await_delays()

    def test_du_and_memory_usage_agree_on_a_large_list(self) -> None:
        app = self.redis(APP)
        app.pipeline(*[("RPUSH", "du/list", "x" * 10_000)] * 20, ("SET", "du/text", "x"))
        keys = json.loads(self.kvctl("du du/ -o json", APP).stdout)["keys"]
        self.assertEqual([(key["key"], key["bytes"]) for key in keys],
                         [(name, app("MEMORY", "USAGE", name)) for name in ("du/list", "du/text")])
        self.assertAlmostEqual(keys[0]["bytes"], 200_000, delta=1000)

    def test_redis_commands_are_timed_against_log_slow(self) -> None:
        app, name = self.redis(APP), "kvd_resp_command_seconds_count"
        before = self.cluster.metric("n1", name)
        app("GET", "timed")
        self.assertGreater(self.cluster.metric("n1", name), before)
        self.assertEqual(int(app("CONFIG", "GET", "slowlog-log-slower-than")[1]), 500_000)

    def test_changes_and_mass_deletions_are_audited_at_any_log_level(self) -> None:
        admin, app = self.redis(ADMIN), self.redis(APP)
        app("DEL", *(f"old/{number}" for number in range(100)))
        app.pipeline(*(("SET", f"tmp/{number}", "") for number in range(600)))
        self.kvctl("del --prefix tmp/ --yes")
        self.abort_job_9(APP)
        self.abort_job_9(ADMIN)
        self.kvctl("log-level n1 error")
        app("FLUSHALL")
        admin.pipeline(("SELECT", 1), ("FLUSHDB",))
        self.await_audit(APP, '"abort job 9" outcome=PERMISSION_DENIED')
        self.await_audit(ADMIN, '"abort job 9" outcome=NOT_FOUND')
        self.await_audit(ADMIN, '"log-level error" outcome=OK')
        self.await_audit(APP, '"flushall in database 0" outcome=NOPERM')
        self.await_audit(ADMIN, '"start of flushdb in database 1" outcome=OK')
        self.await_audit(ADMIN, '"flushdb in database 1" outcome=OK')
        self.assertNotIn("start of flushall", self.cluster.log("n1"))
        self.await_audit(APP, '"delete many keys" keys=100 prefix=old/ ')
        self.await_audit(ADMIN, '"delete many keys" keys=')

    def test_mass_deletions_by_scripts_are_audited_but_not_the_work_of_a_queue(self) -> None:
        app = self.redis(APP, "n2")

        def delete(prefix: str, first: int, last: int, then: str = "") -> None:
            loop = f"for i = {first}, {last} do redis.call('del', '{prefix}' .. i) end "
            app("EVAL", loop + then, 0)

        for prefix, count in (("job/", 400), ("gone/a", 120), ("gone/b", 30)):
            app.pipeline(*(("SET", f"{prefix}{number}", "") for number in range(count)))
        delete("job/", 0, 399, "while true do end")  # The time limit undoes it.
        for first in range(0, 200, 20):
            delete("job/", first, first + 19)
        delete("job/", 200, 399, "redis.call('incr', 'finished')")
        app("EVAL", "redis.call('del', unpack(redis.call('keys', 'gone/b*')))", 0)
        delete("gone/a", 0, 199, "error('its deletions stay')")
        line = '"delete many keys" keys=150 prefix=gone/ '
        await_that(line, lambda: line in self.cluster.log("n2"))


if __name__ == "__main__":
    unittest.main()
