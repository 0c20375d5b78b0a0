#!/usr/bin/env -S sh -c 'exec "${0%/*}/../python" "$0" "$@"'
"""TLS, passwords, certificates and access rules at the Redis port."""

import hashlib
import ssl
import tempfile
from pathlib import Path

from harness import await_that, encode
from harness.fixtures import TLS_FILES, ClusterCase, code, issue, main, users


class TlsCase(ClusterCase):
    MODE = ""

    @classmethod
    def settings(cls, more):
        return f"tls: {{ mode: {cls.MODE}, {TLS_FILES.format(cls.folder)} }}\n{more}"

    @classmethod
    def prepare(cls):
        for role, name in (("node", "n1"), ("client", "billing"), ("admin", "alice")):
            issue(cls.folder, role, name)
        return cls.settings(cls.SETTINGS)

    def change(self, more):
        """Until the end of the test."""
        self.addCleanup(self.reload, self.settings(self.SETTINGS))
        self.reload(self.settings(more))

    def secure(self, name=None, folder=None):
        """A connection, with the certificate of that name if there is one."""
        tls = ssl.create_default_context(cafile=self.folder / "ca.pem")
        if name:
            folder = folder or self.folder
            tls.load_cert_chain(folder / f"{name}.pem", folder / f"{name}.key")
        return self.connect(tls=tls)

    def logged_in(self, *words):
        client = self.secure()
        self.assertEqual(client("auth", *words), "OK")
        return client


class PasswordTest(TlsCase):
    MODE = "server"
    KEPT = (("default", "first", "client"), ("root", "second", "admin"))
    SETTINGS = users(*KEPT, ("billing", "third", "client"))

    def test_nothing_runs_without_a_password_or_without_tls(self):
        stranger = self.secure("alice")
        for words in (("set", "unasked", 1), ("keys", "*"), ("eval", "return 1", 0), ("hello", 2)):
            self.assertEqual(code(stranger(*words)), "NOAUTH")
        plain = self.connect()
        plain.socket.sendall(encode("auth", "first") + encode("set", "unasked", 1))
        self.assertEqual(plain.read_to_end(), [])
        self.assertIsNone(self.logged_in("first")("get", "unasked"))

    def test_three_wrong_passwords_end_the_connection(self):
        client = self.secure()
        guesses = [("billing", "first"), ("nobody", "third"), ("third",), ("billing", "third")]
        client.socket.sendall(b"".join(encode("auth", *guess) for guess in guesses))
        self.assertEqual([code(reply) for reply in client.read_to_end()], ["WRONGPASS"] * 3)

    def test_only_an_admin_deletes_all_keys(self):
        client = self.secure()
        self.assertIn(b"proto", client("hello", 2, "auth", "billing", "third"))
        self.assertEqual(client("set", "kept", 1), "OK")
        self.assertEqual([code(client("flushdb")), client("exists", "kept")], ["NOPERM", 1])
        self.assertEqual(self.logged_in("root", "second")("flushdb"), "OK")
        self.assertEqual(client("exists", "kept"), 0)

    def test_a_reload_takes_a_password_from_open_connections_and_logs_no_hash(self):
        old, other = self.logged_in("billing", "third"), self.logged_in("first")
        self.change(users(*self.KEPT, ("billing", "fourth", "client")))
        await_that("the old password is void", lambda: code(old("get", "k")) == "NOAUTH")
        self.assertEqual(code(old("auth", "billing", "third")), "WRONGPASS")
        new = self.logged_in("billing", "fourth")
        self.reload(self.settings(users(*self.KEPT)))
        await_that("the user is gone", lambda: code(new("get", "k")) == "NOAUTH")
        self.assertIsNone(other("get", "k"))
        for password in (b"third", b"fourth"):
            self.assertNotIn(hashlib.sha256(password).hexdigest(), self.cluster.log("n1"))


class CertificateTest(TlsCase):
    MODE = "mutual"
    USERS = users(("reader", "first", "client"), ("writer", "second", "client"))
    RULES = """auth:
  rules:
    - { identity: "kvd://demo/client/billing", allow: [%s], prefix: "billing/" }
    - { identity: "kvd://demo/client/reader", allow: [read] }
    - { identity: "kvd://demo/client/writer", allow: [write] }
    - { identity: "kvd://demo/admin/*", allow: [read, write, admin] }
"""
    SETTINGS = USERS + RULES % "read, write"

    def assert_denied(self, client, *commands):
        for command in commands:
            self.assertEqual(code(client(*command.split())), "NOPERM", command)

    def test_only_a_client_certificate_of_the_authority_gives_rights(self):
        self.assertEqual(code(self.secure()("set", "billing/foreign", 1)), "NOAUTH")
        self.assert_denied(self.secure("n1"), "set billing/foreign 1")
        elsewhere = Path(self.enterContext(tempfile.TemporaryDirectory()))
        issue(elsewhere, "admin", "alice")
        with self.assertRaises((ssl.SSLError, ConnectionError)):
            self.secure("alice", elsewhere)("set", "billing/foreign", 1)
        self.assertIsNone(self.secure("billing")("get", "billing/foreign"))

    def test_rules_judge_every_key_of_a_command(self):
        admin, client = self.secure("alice"), self.secure("billing")
        self.assertEqual([admin("set", "secret", "s"), client("set", "billing/a", 1)], ["OK"] * 2)
        self.assert_denied(client, "get secret", "mget billing/a secret", "del billing/a secret",
                           "mset billing/a 2 secret 2", "copy secret billing/b", "keys *",
                           "rename billing/a secret", "bitop or billing/b secret", "scan 0",
                           "eval return 1 secret", "dbsize", "randomkey", "flushall",
                           "watch secret")
        self.assertEqual(client("unwatch"), "OK")
        self.assert_denied(client, "eval return(redis.call('get','secret')) 0")
        replies = client.pipeline(("multi",), ("incr", "billing/a"), ("del", "secret"), ("exec",))
        self.assertEqual([code(reply) for reply in replies[2:]], ["NOPERM", "EXECABORT"])
        replies = client.pipeline(("multi",), ("incr", "billing/a"), ("dbsize",), ("exec",))
        self.assertRegex(replies[-1].line, "^EXECABORT .* NOPERM ")
        self.assertEqual(client("keys", "billing/a*"), [b"billing/a"])
        self.assertEqual(admin("mget", "secret", "billing/a", "billing/b"), [b"s", b"1", None])

    def test_a_script_that_lists_and_writes_needs_only_the_rights_for_its_prefix(self) -> None:
        client = self.secure("billing")
        store = "return redis.call('incrby', KEYS[1], 1 + #redis.call('keys', ARGV[1]))"
        self.assertEqual(client("eval", store, 1, "billing/seats", "billing/seats*"), 1)
        self.assertEqual(code(client("eval", store, 1, "billing/seats", "*seats")), "NOPERM")
        self.assertEqual(client("eval", store, 1, "billing/seats", "billing/seats*"), 3)

    def test_a_writer_learns_no_value_and_a_reader_changes_none(self):
        reader, writer = self.logged_in("reader", "first"), self.logged_in("writer", "second")
        self.assertEqual([writer("set", "n", 1), writer("expire", "n", 1000)], ["OK", 1])
        both = ("incr n", "getset n 2", "set n 2 get", "set n 2 ifeq 1", "append n 2", "getdel n",
                "getex n persist", "setbit n 0 1", "hset n f v", "eval return 1 n", "delifeq n 1")
        self.assert_denied(writer, "get n", "strlen n", "keys n*", *both)
        self.assert_denied(reader, "set n 2", "del n", "persist n", *both)
        self.assertEqual(code(reader("eval_ro", "return redis.call('del', 'n')", 1, "n")), "ERR")
        self.assertEqual(reader("get", "n"), b"1")

    def test_rules_judge_channels_and_the_keys_that_a_command_finds(self):
        client = self.secure("billing")
        self.assertEqual(client("rpush", "billing/list", "t"), 1)
        self.assert_denied(client, "subscribe secret", "psubscribe *", "publish secret 1",
                           "blpop billing/list secret 0", "rpoplpush billing/list secret",
                           "sort billing/list alpha get secre*", "sort billing/list store secret",
                           "zunion 2 billing/z secret", "xread streams secret 0",
                           "move billing/list 1")
        self.assertEqual(client("lrange", "billing/list", 0, -1), [b"t"])
        self.assertEqual(client("psubscribe", "billing/*"), [b"psubscribe", b"billing/*", 1])

    def test_a_reader_cannot_empty_the_script_cache_of_others(self):
        client = self.secure("billing")
        cached = client("script", "load", "return 7")
        self.logged_in("reader", "first")("script", "flush")
        self.assertEqual(client("evalsha", cached, 0), 7)

    def test_a_waiter_and_a_subscriber_get_nothing_once_they_may_not_read(self):
        admin, waiter, subscriber = map(self.secure, ("alice", "billing", "billing"))
        subscriber("subscribe", "billing/news")
        waiter.socket.sendall(encode("blpop", "billing/jobs", 0))
        self.await_metric("blocked_clients", 1)
        self.change(self.USERS + self.RULES % "write")
        admin.pipeline(("rpush", "billing/jobs", "job"), ("publish", "billing/news", "secret"))
        self.assertEqual([code(waiter.read()), admin("llen", "billing/jobs")], ["NOPERM", 1])
        self.assertNotIn("secret", str(subscriber.read_to_end()))

    def test_new_rules_hold_for_open_connections_and_open_transactions(self):
        client, queuing = self.secure("billing"), self.secure("billing")
        self.assertEqual(queuing.pipeline(("multi",), ("set", "billing/late", 1)), ["OK", "QUEUED"])
        self.change(self.USERS + self.RULES % "read")
        self.assert_denied(client, "set billing/late 1")
        self.assertIn(code(queuing("exec")), ("NOPERM", "EXECABORT"))
        self.assertIsNone(client("get", "billing/late"))

    def test_a_renewed_certificate_is_for_new_connections_and_open_ones_go_on(self):
        old = self.secure("billing")
        issue(self.folder, "node", "n1")
        renewed = ssl.PEM_cert_to_DER_cert((self.folder / "n1.pem").read_text())
        self.reload(self.settings(self.SETTINGS))
        await_that("the new certificate is shown",
                   lambda: self.secure("billing").socket.getpeercert(True) == renewed)
        self.assertEqual([old("ping"), self.secure("billing")("ping")], ["PONG"] * 2)


if __name__ == "__main__":
    main()
