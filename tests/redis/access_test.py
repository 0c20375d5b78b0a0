#!/usr/bin/env -S sh -c 'exec "${0%/*}/../python" "$0" "$@"'
"""kvctl access on real nodes, as clients of both ports notice it."""

import hashlib
import itertools
import json
import os
import re
import select
import shlex
import shutil
import signal
import ssl
import time
from unittest import mock

from harness import KVCTL, KVD, await_that, encode
from harness.fixtures import TLS_FILES, ClusterCase, code, issue, main, meanwhile, run, users
from network import RelayedCluster


class SecureCluster(RelayedCluster):
    def _await_return(self, node):
        await_that(f"{node} is back", self.is_ready)


class AccessCase(ClusterCase):
    CLUSTER = SecureCluster

    @classmethod
    def settings(cls, more):
        return f"tls: {{ mode: mutual, {TLS_FILES.format(cls.folder)} }}\n{more}"

    @classmethod
    def prepare(cls):
        for node in cls.NODES:
            issue(cls.folder, "node", node)
        issue(cls.folder, "admin", "root")
        return cls.settings(cls.SETTINGS)

    def ask(self, line, who="root", node="n1", timeout="60s", **options):
        return run(KVCTL, "-e", self.cluster.endpoints(node), "--timeout", timeout, "--cacert",
                   "ca.pem", "--cert", f"{who}.pem", "--key", f"{who}.key", *line.split(" "),
                   cwd=self.folder, text=True, **options)

    def expect(self, line, exit_code=0, says="", **options):
        done = self.ask(line, **options)
        self.assertEqual(done.returncode, exit_code, f"{line}: {done.stderr}")
        self.assertIn(says, done.stderr)
        return done.stdout

    def shown(self, **options):
        return json.loads(self.expect("access show -o json", **options))

    def admit(self, name):
        issue(self.folder, "client", name)
        self.expect(f"access grant client/{name} read,write --prefix {name}/")

    def secure(self, name=None, node="n1"):
        tls = ssl.create_default_context(cafile=self.folder / "ca.pem")
        if name:
            tls.load_cert_chain(self.folder / f"{name}.pem", self.folder / f"{name}.key")
        return self.connect(node, tls)

    def revoke_without(self, node, name):
        """A busy machine may need several attempts to get that far in time."""
        await_that(f"all but {node} refuse {name}", lambda: f"not confirmed by {node}." in self.ask(
            f"access revoke client/{name}", timeout="1500ms").stderr)


class HeldByTheCluster(AccessCase):
    NODES = ("n1", "n2", "n3")

    def test_one_command_grants_a_prefix_and_one_revokes_it_on_open_connections(self):
        self.admit("billing")
        clients = [self.secure("billing", node) for node in self.NODES]
        for client in clients:
            self.assertEqual(client("set", "billing/k", "v"), "OK")
            self.assertEqual(code(client("get", "other")), "NOPERM")
        self.assertEqual(clients[0].pipeline(("multi",), ("del", "billing/k")), ["OK", "QUEUED"])
        waiter = self.secure("billing", "n2")
        waiter.socket.sendall(encode("blpop", "billing/jobs", 0))

        self.expect("access revoke client/billing")
        self.assertEqual(code(clients[0]("exec")), "EXECABORT")
        for node, client in zip(self.NODES, clients):
            self.assert_error(client("set", "billing/k", "late"), "NOPERM.*revoked")
            self.expect("put billing/k late", 8, "revoked", who="billing", node=node)
        self.assertEqual(self.secure("root")("rpush", "billing/jobs", "job"), 1)
        self.assertEqual(code(waiter.read()), "NOPERM")
        self.expect("access unrevoke client/billing")
        self.assertEqual(clients[2]("get", "billing/k"), b"v")
        self.expect("access revoke --certificate billing.pem")
        self.assertEqual(code(clients[2]("get", "billing/k")), "NOPERM")
        self.assertEqual(code(clients[2]("client", "list")), "NOPERM")

    def test_a_password_is_replaced_without_a_gap_and_never_shown_again(self):
        first = self.expect("access user client/shop", says="access grant client/shop").strip()
        self.expect("access grant client/shop write --all-keys")
        old, new = self.secure(node="n3"), self.secure(node="n2")
        self.assertEqual(old("auth", "shop", first), "OK")
        self.expect("access user client/shop --password-file - --keep-old", input="\ufeffa b\r\n")
        self.assertEqual([new("auth", "shop", "a b"), old("set", "k", 1)], ["OK", "OK"])
        self.expect("access user client/shop --password-file -", input="a b")
        self.assertEqual([new("set", "k", 1), code(old("set", "k", 1))], ["OK", "NOAUTH"])
        self.assertNotRegex(self.expect("access show") + self.cluster.log("n1"),
                            rf"{first}|(?<!sha256:)[0-9a-f]{{64}}")
        self.expect("access user client/shop --remove")
        self.assertEqual(code(new("get", "k")), "NOAUTH")

    def test_a_client_has_only_what_it_was_granted(self):
        issue(self.folder, "client", "intern")
        advice = self.ask("put notes/1 v", who="intern").stderr.split("with: kvctl ")[1]
        self.assertEqual(code(self.secure("intern")("set", "notes/1", "v")), "NOPERM")
        self.expect(" ".join(shlex.split(advice)))
        self.expect("put notes/1 v", who="intern")
        self.expect("access remove client/intern --prefix notes/1")
        self.expect("put notes/1 v", 8, who="intern")
        self.assertNotIn("client/*", self.ask("doctor").stdout)

    def test_a_prefix_rule_limits_the_other_databases(self):
        issue(self.folder, "client", "temp")
        client, listener, root = self.secure("temp"), self.secure("temp"), self.secure("root")
        self.expect("access grant client/temp read,write,admin --all-keys")
        self.expect("access grant client/temp none --prefix pay/")
        self.assertEqual([client("select", 1), root("select", 1)], ["OK", "OK"])
        listener("psubscribe", "__keyspace@1__:*")
        self.expect("watch pay --db 1", 8, who="temp", timeout="10s")

        def event_of_a_write():
            root.pipeline(("set", "pay/ann", 1), ("set", "unpaid", 1))
            return select.select([listener.socket], [], [], 0.1)[0]

        await_that("an event arrives", event_of_a_write)
        for _ in range(2):
            self.assertEqual(listener.read()[2], b"__keyspace@1__:unpaid")
            event_of_a_write()
        for line in ("get pay/ann", "del pay/ann", "keys *", "scan 0", "randomkey", "flushdb"):
            self.assertEqual(code(client(*line.split())), "NOPERM", line)
        self.assertEqual(client("keys", "un*"), [b"unpaid"])

        self.expect("access grant client/temp read --prefix pay/")
        self.assertEqual(code(client("flushdb")), "NOPERM")
        self.assertCountEqual(client("keys", "*"), [b"pay/ann", b"unpaid"])
        self.expect("access grant client/temp read,write --prefix pay/ --db 1")
        self.assertEqual(client("flushdb"), "OK")

    def test_a_fingerprint_revokes_its_key_and_an_unknown_hash_needs_an_option(self):
        issue(self.folder, "client", "lost")
        self.addCleanup(shutil.rmtree, self.folder / "client")
        (self.folder / "client/lost~1").mkdir(parents=True)
        pem = (self.folder / "lost.pem").read_text()
        (self.folder / "client/lost~1/cert.pem").write_text(pem)
        fingerprint = hashlib.sha256(ssl.PEM_cert_to_DER_cert(pem)).hexdigest()
        key = json.loads(self.expect("cert show lost.pem -o json"))["key"]
        self.expect(f"access revoke sha256:{fingerprint}")
        self.assertIn(key, self.shown()["revoked"])
        self.assertEqual(self.ask(f"-q access revoke {key}").stderr, "")
        self.expect(f"access unrevoke sha256:{fingerprint}")
        self.assertNotIn(key, self.shown()["revoked"])

        unknown = f"sha256:{'1' * 64}"
        self.expect(f"access revoke {unknown} -o json", 10, says="KEY_UNKNOWN")
        self.assertNotIn(unknown, self.shown()["revoked"])
        self.expect(f"access revoke {unknown} --unlisted")
        self.assertIn(unknown, self.shown()["revoked"])

    def test_the_policy_of_another_cluster_gets_the_identities_of_this_one(self):
        self.admit("moved")
        exported = self.expect("access export")
        own = re.findall(r"kvd://[^/]+/", exported)[0]
        rules = self.shown()["rules"]
        self.expect("access remove client/moved --prefix moved/")
        (self.folder / "two.yaml").write_text(
            exported.replace(own, "kvd://first/", 1).replace(own, "kvd://second/"))
        self.expect("access import --file two.yaml", 2, says="is nobody of this cluster")
        (self.folder / "other.yaml").write_text(exported.replace(own, "kvd://first/"))
        self.expect("access import --file other.yaml", says=f"kvd://first/ becomes {own}")
        self.assertEqual(self.shown()["rules"], rules)

    def test_other_clients_notice_no_change(self):
        def counting(node):
            def work(stop):
                client = self.secure("root", node)
                for count in itertools.takewhile(lambda _: not stop.is_set(), itertools.count(1)):
                    self.assertEqual(client("incr", node), count)
            return work

        with meanwhile(*map(counting, self.NODES)):
            for number in range(4):
                self.expect(f"access grant client/c{number} read --prefix c/")

    def test_a_node_that_was_cut_off_applies_nothing_of_a_revoked_client(self):
        self.admit("cut")
        clients = [self.secure("cut", "n3") for _ in range(8)]
        with self.cluster.cut_off("n3"):
            self.revoke_without("n3", "cut")
            self.assertEqual(self.expect("count cut/"), "0\n")
            for i, client in enumerate(clients):
                client.socket.sendall(b"".join(encode("set", f"cut/{i}", n) + encode("dbsize")
                                               + encode("incr", f"cut/{i}-{n}") for n in range(5)))
        self.expect("access wait")
        for client in clients:
            self.assertNotIn("OK", [client.read() for _ in range(15)])
        self.assertEqual(self.expect("count cut/"), "0\n")

    def test_a_node_that_was_down_applies_nothing_of_a_revoked_client(self):
        self.admit("down")
        self.cluster.kill("n3")
        self.revoke_without("n3", "down")
        with self.cluster.cut_off("n3"):
            self.cluster.start("n3", KVD)
            await_that("n3 has its old rules",
                       lambda: self.ask("nodes", "down", "n3").returncode == 0)
            client = self.secure("down", "n3")
            client.socket.sendall(encode("set", "down/k", "v"))
        self.assertNotEqual(client.read(), "OK")
        self.assertEqual(self.expect("count down/"), "0\n")

    def test_bad_input_changes_nothing(self):
        self.admit("plain")
        (self.folder / "all.yaml").write_text(self.expect("access export"))
        (self.folder / "none.yaml").write_text("rules: []\n")
        (self.folder / "typo.yaml").write_text("rules:\n- {identity: '*', allow: [raed]}\n")
        (self.folder / "late.yaml").write_text(
            "rules: [{identity: '*', allow: [read, admin]}, {identity: '*', allow: [], prefix: a}]")
        (self.folder / "big.yaml").write_text(
            "rules:\n" + f"- {{identity: '*', allow: [], prefix: {'p' * 4000}}}\n" * 33)
        before = self.shown()
        for line, exit_code, says in (
                ("grant clinet/a read --prefix a/", 2, "is no identity"),
                ("grant client/a wirte --prefix a/", 2, "is no right"),
                ("grant client/a read --prefix ", 2, "--prefix is empty"),
                ("grant client/a read", 2, "which keys"),
                ("grant client/a read --prefix \x1b[2J", 2, "printable"),
                ("revoke client/plian", 3, "did you mean 'client/plain'"),
                ("revoke client/plain --prefix a/", 2, "usage"),
                ("revoke client/plain --db 1", 2, "usage"),
                ("grant client/a read --all-keys --db 0", 2, "all databases"),
                ("grant client/a read --all-keys --db 16", 2, "0 to 15"),
                ("remove client/plain --prefix a/*", 3, "has no rule"),
                ("revoke sha256:abc", 2, "64 lower-case digits"),
                ("revoke --certificate n2.pem", 2, "new authority"),
                ("revoke --certificate root.pem", 10, "would lose"),
                ("remove admin/* --all-keys", 10, "would lose"),
                ("user client/a --password-file /dev/null", 2, "one line"),
                ("import --file none.yaml", 10, "would lose"),
                ("import --file typo.yaml", 2, "typo.yaml:2:"),
                ("import --file late.yaml", 10, "move it before"),
                ("import --file big.yaml", 2, "128 KiB"),
                ("import --file all.yaml --if-revision 1", 4, "not 1"),
                ("import --file all.yaml", 0, "nothing to change")):
            self.expect(f"access {line}", exit_code, says)
        self.expect("access export", 8, who="plain")
        self.assertEqual(self.shown(), before)


class OlderCluster(AccessCase):
    """It is founded at the feature level of 0.13, and then upgraded."""

    NODES = ("n1", "n2")

    @classmethod
    def prepare(cls):
        cls.enterClassContext(mock.patch.dict(os.environ, KVD_MAX_FEATURE_LEVEL="10"))
        return super().prepare()

    def restart(self, node):
        self.cluster.kill(node)
        self.cluster.start(node, KVD)
        await_that(f"{node} serves", lambda: self.ask("get k", node=node).returncode == 0)

    def test_its_clients_keep_all_keys_until_an_admin_takes_them(self):
        for name in ("app", "reader"):
            issue(self.folder, "client", name)
        self.expect("put k v", who="app")
        del os.environ["KVD_MAX_FEATURE_LEVEL"]
        for node in self.NODES:
            self.restart(node)
        await_that("it is upgraded", lambda: "upgrade_" not in self.ask("status -o json").stdout)
        for node in self.NODES:
            self.expect("put k v", who="app", node=node)

        for node in self.NODES:
            self.cluster.kill(node)
        run(KVD, "recover", "-d", "n1", "-c", "cluster.yaml", "--accept-data-loss",
            cwd=self.folder).check_returncode()
        self.cluster.start("n1", KVD)
        await_that("n1 serves", lambda: self.ask("put k v", "app").returncode == 0)
        self.assertIn("client/* gives read,write", self.ask("doctor").stdout)

        self.expect("access grant client/reader read --all-keys")
        self.expect("access remove client/reader --all-keys", says="keeps the right none")
        self.expect("get k", 8, who="reader")
        self.expect("put k v", who="app")
        self.expect("access remove client/* --all-keys")
        self.expect("put k v", 8, who="app")
        self.assertNotIn("client/*", self.ask("doctor").stdout)


class InBackups(AccessCase):
    def setUp(self):
        super().setUp()
        for name in ("former", "later", "reader"):
            issue(self.folder, "client", name)
        for name in ("whole", "only-keys"):
            shutil.rmtree(self.folder / name, ignore_errors=True)
        self.found_anew()
        self.expect("access grant client/reader read --all-keys")
        self.expect("access grant client/former read,write --all-keys")
        self.expect("access revoke client/former --unlisted")
        self.expect("put salary 100")
        self.expect("backup create whole")

    def found_anew(self):
        self.cluster.wipe("n1")
        self.cluster.start_all()

    def assert_protected(self):
        for name in ("former", "reader"):
            self.expect("del salary", 8, who=name)
        self.assertEqual(self.expect("get salary", who="reader").strip(), "100")

    def test_a_new_cluster_gets_the_policy_from_a_folder_or_a_pipe(self):
        as_root = (KVCTL, "-e", self.cluster.endpoints(), "--cacert", "ca.pem", "--cert",
                   "root.pem", "--key", "root.key")
        piped = run(*as_root, "backup", "create", "-", cwd=self.folder).stdout
        for place in ("whole", "-"):
            self.found_anew()
            for _ in range(2):
                done = run(*as_root, "restore", place, cwd=self.folder, input=piped)
                self.assertEqual(done.returncode, 0, done.stderr)
                self.assert_protected()

    def test_the_own_cluster_keeps_its_newer_policy(self):
        self.expect("access unrevoke client/former")
        before = self.shown()
        self.assertEqual(self.ask("restore whole", who="former").stderr, "")
        self.assertEqual(self.ask("restore whole").stderr, "")
        self.assertEqual(self.shown(), before)

    def test_a_cluster_with_rules_of_its_own_gets_the_revocations_and_more_only_on_request(self):
        self.found_anew()
        for name in ("former", "later"):
            self.expect(f"access grant client/{name} read,write --all-keys")
        self.expect("restore whole --yes", 10, "--without-access", who="later")
        self.expect("restore whole --access --yes", 8, who="later")
        self.assertIn("client/former", self.expect("restore whole --dry-run"))
        self.expect("get salary", 3, who="former")

        self.expect("restore whole", says="add --access")
        self.expect("get salary", 8, who="former")
        self.expect("get salary", who="later")
        self.expect("access revoke client/later --unlisted")
        self.expect("restore whole --access", 2, "add rule kvd://demo/client/reader")
        self.expect("restore whole --access --yes")
        self.assert_protected()
        self.expect("get salary", 8, who="later")

    def test_an_open_cluster_gets_no_keys_without_their_policy(self):
        self.expect("backup create only-keys", says="lacks the access policy", who="reader")
        self.found_anew()
        self.expect("access grant client/* read,write --all-keys")
        self.expect("restore only-keys --plan", says="--without-access")
        self.expect("restore only-keys --access --yes", 2, "could not read it")
        self.expect("restore only-keys --yes", 10, "--without-access")
        self.expect("put other 1")
        self.expect("restore whole --from-cluster demo", 10, "add --access")
        self.expect("get salary", 3)
        self.expect("restore only-keys --from-cluster demo --without-access")
        self.expect("get salary", who="former")


class FileRulesInBackups(AccessCase):
    SETTINGS = """auth:
  rules:
    - { identity: 'kvd://demo/client/app', allow: [read, write] }
    - { identity: 'kvd://demo/admin/root', allow: [read, write, admin] }
"""

    def test_a_backup_that_could_not_read_them_goes_into_no_open_cluster(self):
        issue(self.folder, "client", "app")
        self.expect("put salary 100")
        self.expect("backup create only-keys", says="lacks the access policy", who="app")
        self.assertEqual(self.ask("restore only-keys", who="app").stderr, "")

        self.cluster.wipe("n1")
        self.cluster.start_all()
        self.expect("access adopt")
        self.expect("access grant client/* read --all-keys")
        self.expect("restore only-keys --yes", 10, "--without-access")
        self.expect("get salary", 3)


class BackupOfAPrefix(AccessCase):
    NODES = ("n1", "n2", "n3")

    def test_a_client_that_may_read_only_its_prefix_gets_one_state(self):
        self.admit("shop")
        client = self.secure("shop")
        tasks = range(300)
        client("mset", *(word for task in tasks for word in (f"shop/todo/{task}", "x" * 2000)))
        client("rpush", "shop/large", *["y" * 1000] * 300)

        def move(stop):
            for source, target in itertools.cycle((("todo", "done"), ("done", "todo"))):
                for task in tasks:
                    if stop.is_set():
                        return
                    client("set", f"shop/{target}/{task}", "x" * 2000)
                    client("del", f"shop/{source}/{task}")
                    client("lset", "shop/large", task, target * 250)

        with meanwhile(move):
            for _ in range(2):
                made = self.expect("backup create part --prefix shop/ --rate 1MiB -o json",
                                   who="shop")
                self.assertTrue(json.loads(made)["cut"])
        self.expect("restore part --into old:")
        restored = {key.rpartition("/")[2] for key in self.expect("keys old:").split()}
        self.assertEqual(restored, {"large", *map(str, tasks)})

    def test_the_prefix_may_be_a_tag(self):
        issue(self.folder, "client", "tag")
        self.expect("access grant client/tag read --prefix {a}")
        self.expect("put {a}1 1")
        for who in ("root", "tag"):
            made = json.loads(self.expect("backup create tag --prefix {a} -o json", who=who))
            self.assertEqual((made["keys"], made["cut"]), (1, True))
        self.assertIn(made["name"], self.expect("restore tag"))


class ExpiringCertificates(AccessCase):
    NODES = ("n1",)

    @classmethod
    def prepare(cls):
        settings = super().prepare()
        for name in ("grpc", "redis"):
            issue(cls.folder, "client", name)
        for name in ("grpc", "redis", "n1", "ca"):
            cls.age(name)
        return settings

    @classmethod
    def age(cls, name):
        """Signs the certificate anew, for a year that ends in two days."""
        (cls.folder / "index").write_text("")
        (cls.folder / "ca.cnf").write_text(
            "[ca]\ndefault_ca=own\n[own]\ndatabase=index\nnew_certs_dir=.\nrand_serial=yes\n"
            "default_md=sha256\npolicy=names\ncopy_extensions=copy\n[names]\ncommonName=supplied\n")
        start, end = (time.strftime("%y%m%d%H%M%SZ", time.gmtime(time.time() + days * 86400))
                      for days in (-363, 2))
        for line in (
                f"x509 -x509toreq -in {name}.pem -key {name}.key -copy_extensions copy -out csr",
                "ca -batch -notext -config ca.cnf -cert ca.pem -keyfile ca.key -in csr -out aged "
                f"-startdate {start} -enddate {end}"):
            run("openssl", *line.split(), cwd=cls.folder).check_returncode()
        (cls.folder / "aged").replace(cls.folder / f"{name}.pem")

    def test_doctor_and_metrics_tell_of_them_until_they_are_renewed_or_revoked(self):
        self.expect("access grant client/* read,write --all-keys")
        self.expect("put k v", who="grpc")
        self.assertEqual(self.secure("redis")("get", "k"), b"v")
        said = self.ask("doctor").stdout
        for owner in ("node n1", "authority /CN=ca", "client/grpc", "client/redis"):
            self.assertIn(f"{owner} expires", said)
        self.assertEqual(self.cluster.metric("n1", "kvd_rpc_expiring_authorities"), 1)
        self.assertEqual(self.cluster.metric("n1", "kvd_rpc_expiring_client_certificates"), 2)

        issue(self.folder, "client", "grpc")
        self.expect("get k", who="grpc")
        self.expect("access revoke --certificate redis.pem")
        self.assertEqual(self.cluster.metric("n1", "kvd_rpc_expiring_client_certificates"), 0)


class RulesInFiles(AccessCase):
    NODES = ("n1", "n2")
    RULES = """auth:
  rules:
    - { identity: 'kvd://demo/client/*', allow: [write, read], prefix: app/ }
    - { identity: 'kvd://demo/admin/root', allow: [read, write, admin] }
"""
    SETTINGS = RULES + users(("shop", "secret", "client"))

    def test_they_are_adopted_and_outlast_the_files_and_a_recovery(self):
        for role, name in (("client", "app"), ("client", "thief"), ("admin", "rescue")):
            issue(self.folder, role, name)
        self.expect("access revoke client/thief --unlisted")
        self.expect("access grant client/app read --all-keys", 10, "kvctl access adopt")
        self.adopt_only_equal_files()

        self.reload(self.settings(self.RULES.replace("app/", "new/")))
        await_that("doctor complains", lambda: "other rules or users" in self.ask("doctor").stdout)
        self.expect("put new/k v", 8, who="app")
        self.cluster.kill("n2")
        self.manage_without_a_majority()

        self.reload(self.settings(""))
        self.cluster.kill("n1")
        run(KVD, "recover", "-d", "n1", "-c", "cluster.yaml", "--accept-data-loss",
            cwd=self.folder).check_returncode()
        self.cluster.start("n1", KVD)
        await_that("n1 serves", lambda: self.ask("put app/k v", "app").returncode == 0)
        self.expect("put app/k w", 8, "revoked", who="thief")
        self.assertEqual(self.secure().pipeline(("auth", "shop", "secret"), ("get", "app/k")),
                         ["OK", b"v"])
        self.expect("access grant client/app read --all-keys")

    def adopt_only_equal_files(self):
        file = self.folder / "cluster.yaml"
        file.write_text(file.read_text().replace("app/", "new/"))
        self.cluster.send_signal("n2", signal.SIGHUP)
        await_that("n2 differs", lambda: "access rules" in self.ask("status").stdout)
        self.expect("access adopt", 10, "those of n2 differ")
        self.reload(self.settings(self.SETTINGS))
        await_that("they are adopted", lambda: self.ask("access adopt").returncode == 0)

    def manage_without_a_majority(self):
        await_that("the majority is missed", lambda: self.ask("jobs", timeout="300ms").returncode)
        await_that("a change is refused", lambda: "was not changed" in self.ask(
            "access revoke client/app --unlisted", timeout="1s").stderr)
        self.expect("access show", 8, who="rescue")
        self.reload(self.settings("auth: { revoked: ['kvd://demo/admin/root'], "
                                  "emergency_admin: 'kvd://demo/admin/rescue' }"))
        self.expect("access show", 8, "revoked")
        self.assertEqual(self.shown(who="rescue")["revoked"], ["kvd://demo/client/thief"])


if __name__ == "__main__":
    main()
