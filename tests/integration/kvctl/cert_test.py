"""kvctl cert in an empty home folder. The program openssl judges what it makes."""

import hashlib
import json
import os
import subprocess
import tempfile
import unittest
from pathlib import Path

from harness import KVCTL

FILE = """version: 1
cluster: { name: demo }
nodes:
  - { name: n1, address: "10.0.0.1:7400" }
  - { name: n2, address: "[fd00::2]:7400" }
  - { name: n3, address: "n3.example.net:7400" }
tls:
  mode: mutual
  ca_file: /etc/kvd/ca.pem
  cert_file: /etc/kvd/tls/${node}.pem
  key_file: /etc/kvd/../../../elsewhere/${node}.key
"""


class CertTest(unittest.TestCase):
    def setUp(self) -> None:
        self.home = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.certs = self.home / "kvd-certs"
        (self.home / "cluster.yaml").write_text(FILE)
        self.kvctl("cert init cluster.yaml --host kvd.example.net")

    def run_line(self, line: str, code: int = 0) -> bytes:
        environment = {"PATH": os.environ["PATH"], "HOME": str(self.home), "USER": "alice"}
        done = subprocess.run(["sh", "-c", line, KVCTL], cwd=self.home, env=environment,
                              capture_output=True, umask=0o077, check=False)
        self.assertEqual(done.returncode, code, (line, done.stderr))
        return done.stderr if code else done.stdout

    def kvctl(self, words: str, code: int = 0) -> str:
        return self.run_line(f'"$0" {words}', code).decode()

    def files(self) -> dict[Path, bytes]:
        return {path: path.read_bytes() if path.is_file() else b"" for path in self.home.rglob("*")}

    def test_a_node_is_certified_for_its_addresses_and_an_admin_cannot_serve(self) -> None:
        verify = "openssl verify -x509_strict -CAfile kvd-certs/ca.pem -purpose"
        for node, name in (("n1", "ip 10.0.0.1"), ("n2", "ip fd00::2"),
                           ("n3", "hostname n3.example.net"), ("n1", "hostname kvd.example.net")):
            self.run_line(f"{verify} sslserver -verify_{name} kvd-certs/node/{node}/tls/{node}.pem")
        self.run_line(f"{verify} sslclient kvd-certs/admin/alice/cert.pem")
        self.run_line(f"{verify} sslserver kvd-certs/admin/alice/cert.pem", 2)

    def test_keys_are_private_and_the_service_can_read_its_files_whatever_the_umask(self) -> None:
        modes = {".": 0o700, "ca.key": 0o600, "admin/alice/key.pem": 0o600, "node": 0o700,
                 "node/n1": 0o755, "node/n1/tls/n1.key": 0o640, "node/n1/ca.pem": 0o644}
        self.assertEqual({name: (self.certs / name).stat().st_mode & 0o777 for name in modes},
                         modes)

    def test_show_names_the_identity_the_hosts_and_the_hash_of_the_key(self) -> None:
        shown = json.loads(self.kvctl("cert show - -o json <kvd-certs/node/n2/tls/n2.pem"))
        key = self.run_line("openssl pkey -in kvd-certs/node/n2/tls/n2.key -pubout -outform der")
        self.assertEqual(shown["uris"], ["kvd://demo/node/n2"])
        self.assertEqual(shown["hosts"], ["fd00::2", "kvd.example.net"])
        self.assertEqual(shown["key"], "sha256:" + hashlib.sha256(key).hexdigest())

    def test_bad_input_is_refused_and_changes_nothing(self) -> None:
        (self.home / "other.yaml").write_text(FILE.replace("demo", "other"))
        (self.home / "typo.yaml").write_text(FILE.replace("mode", "mdoe"))
        (self.home / "plain.yaml").write_text(FILE.partition("tls:")[0])
        self.run_line("mkdir -p used/admin/alice && ln -s nowhere used/admin/alice/cert.pem")
        self.run_line("mkdir mixed && cp kvd-certs/ca.pem mixed && "
                      "cp kvd-certs/admin/alice/key.pem mixed/ca.key")
        before = self.files()
        for words, code, said in (
                ("init cluster.yaml", 4, "ca.key exists"),
                ("init cluster.yaml --dir used", 1, "cert.pem"),
                ("init cluster.yaml --dir ''", 2, "--dir"),
                ("init cluster.yaml --renew", 2, "has no --renew"),
                ("init cluster.yaml --dir new --host a:7400", 2, "without a port"),
                ("init typo.yaml --dir new", 2, "typo.yaml:"),
                ("init plain.yaml --dir new", 2, "write tls: { mode: mutual, ca_file"),
                ("issue admin/alice", 4, "--renew"),
                ("issue admin/alcie --renew", 1, "cannot renew"),
                ("issue clinet/a", 2, "client/NAME"),
                ("issue client/", 2, "the name"),
                ("issue client/../a", 2, "the name"),
                ("issue client/a --days 0", 2, "--days"),
                ("issue client/a --dir new", 1, "cert init"),
                ("issue client/a --dir mixed", 1, "not the key"),
                ("issue client/a --config other.yaml", 2, "not of kvd://other/"),
                ("issue node/n4", 2, "--config"),
                ("issue node/n4 --config cluster.yaml", 2, "no node n4"),
                ("show kvd-certs/ca.key", 1, "no certificate")):
            with self.subTest(words):
                self.assertIn(said, self.kvctl(f"cert {words}", code))
                self.assertEqual(self.files(), before)

    def test_a_new_client_is_followed_by_its_grant(self) -> None:
        self.assertIn("kvctl access grant client/billing read,write --prefix 'billing/'",
                      self.kvctl("cert issue client/billing 2>&1"))

    def test_a_renewal_keeps_the_old_files(self) -> None:
        for _ in range(2):
            self.kvctl("cert issue admin/alice --renew")
        self.assertEqual(len({key.read_text() for key in self.certs.glob("admin/*/key.pem")}), 3)

    def test_a_renewal_keeps_the_hosts_and_names_what_it_loses(self) -> None:
        renew = "cert issue node/n1 --config cluster.yaml --renew -o json 2>&1"
        (self.home / "cluster.yaml").write_text(FILE.replace("${node}.pem", "renamed.pem"))
        self.assertEqual(json.loads(self.kvctl(renew))["hosts"], ["10.0.0.1", "kvd.example.net"])
        self.kvctl("cert init cluster.yaml --dir second")
        self.run_line("cat second/ca.pem >>kvd-certs/node/n1/ca.pem")
        said = self.kvctl(f"{renew} --host new.example.net")
        for loss in ("lacks kvd.example.net", "lacks an authority"):
            self.assertRegex(said, f"NOT_KEPT.*{loss}")
        (self.certs / "node/n1/tls/renamed.pem").write_text("damaged")
        self.assertIn("cannot be read", self.kvctl(renew))

    def test_a_renewal_keeps_a_long_lifetime_and_warns_when_a_short_one_grows(self) -> None:
        outlasts = "openssl x509 -in kvd-certs/admin/alice/cert.pem -checkend"
        for option, days, warns in (("--days 730", 730, False), ("", 730, False),
                                    ("--days 7", 7, False), ("", 365, True), ("", 365, False)):
            said = self.kvctl(f"cert issue admin/alice --renew {option} -o json 2>&1")
            self.assertEqual(("NOT_KEPT" in said, "--days 7 " in said), (warns, warns), said)
            self.run_line(f"{outlasts} {days * 86400 - 3600}")
            self.run_line(f"{outlasts} {days * 86400 + 3600}", 1)

    def test_the_copy_after_a_renewal_spares_the_cluster_file_as_the_manual_does(self) -> None:
        (self.home / "cluster.yaml").write_text(FILE.replace("../../../elsewhere", "tls"))
        said = self.kvctl("cert issue node/n1 --config cluster.yaml --renew 2>&1")
        command = said.split("next: ")[1].splitlines()[0]
        self.assertIn("--exclude=cluster.yaml", command)
        self.assertIn("a new host needs all files", said)
        guide = Path(__file__).resolve().parents[3] / "deploy/manual/access.md"
        self.assertIn(command, guide.read_text())

    def test_a_second_authority_neither_replaces_a_context_nor_becomes_the_current(self) -> None:
        before = self.kvctl("context list -o json")
        (self.home / "other.yaml").write_text(FILE.replace("demo", "other"))
        self.kvctl("cert init cluster.yaml --dir second")
        self.kvctl("cert init other.yaml --dir=~/third/")
        demo, other = self.kvctl("context list -o json").splitlines(keepends=True)
        self.assertEqual(demo, before)
        self.assertEqual(json.loads(other)["key"], f"{self.home}/third/admin/alice/key.pem")

    def test_a_foreign_authority_can_issue_and_is_not_outlived(self) -> None:
        self.run_line("openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes "
                      "-days 30 -subj /CN=old -keyout ca.key -out ca.pem")
        self.assertIn("--config", self.kvctl("cert issue client/a --dir .", 2))
        self.assertIn("in 30 days", self.kvctl("cert issue client/a --dir . --config cluster.yaml"))
        self.run_line("openssl verify -CAfile ca.pem client/a/cert.pem")


if __name__ == "__main__":
    unittest.main()
