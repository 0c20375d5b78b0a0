"""For unittest. The tests of a ClusterCase have one cluster, and keys of their own."""

import contextlib
import hashlib
import itertools
import random
import re
import signal
import subprocess
import tempfile
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from . import KVCTL, PATIENCE, Client, Error, RespCluster, await_that

MIB = 1 << 20
NOT_APPLIED = ("TRYAGAIN", "CLUSTERDOWN")
TLS_FILES = "ca_file: '{0}/ca.pem', cert_file: '{0}/${{node}}.pem', key_file: '{0}/${{node}}.key'"
# Those that `kvctl cert init` makes in the folder.
KVCTL_TLS_FILES = ("ca_file: '{0}/kvd-certs/ca.pem', "
                   "cert_file: '{0}/kvd-certs/node/${{node}}/tls/node.pem', "
                   "key_file: '{0}/kvd-certs/node/${{node}}/tls/node.key'")


def run(*command, **options):
    return subprocess.run(command, capture_output=True, timeout=PATIENCE, check=False, **options)


def code(reply):
    """That of an error; any other reply as it is."""
    return reply.code if isinstance(reply, Error) else reply


def users(*entries):
    """The section `resp:` for entries of name, password and role."""
    return "resp:\n  users:\n" + "".join(
        f"    - {{ name: {name}, role: {role}, "
        f"password_sha256: '{hashlib.sha256(password.encode()).hexdigest()}' }}\n"
        for name, password, role in entries)


def with_any_lua(settings):
    """The tests' own scripts may run on a Lua library that lacks security fixes."""
    return re.sub(r"resp: \{|resp:\n|\Z", lambda found: {
        "resp: {": "resp: { allow_unfixed_lua: true,",
        "resp:\n": "resp:\n  allow_unfixed_lua: true\n",
        "": "\nresp: { allow_unfixed_lua: true }"}[found[0]], settings, count=1)


def issue(folder, role, name):
    """NAME.pem and NAME.key, from the authority of the folder. The first call makes that."""
    new = ("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256",
           "-nodes", "-days", "30")
    if not (folder / "ca.pem").exists():
        run(*new, "-subj", "/CN=ca", "-addext", "keyUsage=critical,keyCertSign", "-keyout",
            "ca.key", "-out", "ca.pem", cwd=folder).check_returncode()
    run(*new, "-CA", "ca.pem", "-CAkey", "ca.key", "-subj", f"/CN={name}", "-addext",
        f"subjectAltName=URI:kvd://demo/{role}/{name},IP:127.0.0.1", "-addext",
        "basicConstraints=critical,CA:FALSE", "-keyout", f"{name}.key", "-out", f"{name}.pem",
        cwd=folder).check_returncode()


@contextlib.contextmanager
def meanwhile(*works):
    """Runs each work in a thread, with an event that tells it to end. Raises what they raise."""
    stop = threading.Event()

    def guarded(work):
        try:
            work(stop)
        finally:
            stop.set()

    with ThreadPoolExecutor(len(works)) as pool:
        running = [pool.submit(guarded, work) for work in works]
        try:
            yield stop
        finally:
            stop.set()
    for one in running:
        one.result()


class ClusterCase(unittest.TestCase):
    NODES: tuple[str, ...] = ("n1",)
    SETTINGS = ""
    CLUSTER: type[RespCluster] = RespCluster
    folder: Path
    cluster: RespCluster

    @classmethod
    def prepare(cls):
        """Returns the settings that the cluster starts with."""
        return cls.SETTINGS

    @classmethod
    def setUpClass(cls):
        cls.folder = Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        cls.cluster = cls.CLUSTER(cls.folder, cls.NODES, settings=with_any_lua(cls.prepare()))
        cls.addClassCleanup(cls.cluster.end)
        cls.cluster.start_all()

    def connect(self, node="n1", tls=None):
        return self.enterContext(Client(self.cluster.resp(node), tls))

    def metric(self, name):
        return self.cluster.metric("n1", f"kvd_resp_{name}")

    def await_metric(self, name, value):
        await_that(f"{name} is {value}", lambda: self.metric(name) == value)

    def reload(self, settings):
        before = self.cluster.log("n1").count("configuration reloaded")
        self.cluster.reload(with_any_lua(settings))
        await_that("the file is read again",
                   lambda: self.cluster.log("n1").count("configuration reloaded") > before)

    @contextlib.contextmanager
    def frozen(self, node):
        self.cluster.send_signal(node, signal.SIGSTOP)
        try:
            yield
        finally:
            self.cluster.send_signal(node, signal.SIGCONT)

    def kvctl(self, *arguments, **options):
        done = run(KVCTL, "--endpoints", self.cluster.endpoints(), *arguments, **options)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout

    def assert_error(self, reply, part):
        self.assertIsInstance(reply, Error)
        self.assertRegex(reply.line, part)


class Caller:
    """Goes to the next node when its connection ends, and repeats nothing."""

    def __init__(self, cluster, number):
        self.random = random.Random(number)
        self.name = f"caller{number}"
        self.successes = 0
        self._cluster = cluster
        self._client = None
        self._nodes = itertools.islice(itertools.cycle(cluster.nodes), number, None)
        self.node = next(self._nodes)

    def __call__(self, *commands):
        """The last reply, which may be an error that says that nothing was applied, or UNKNOWN."""
        while self._client is None:
            try:
                self._client = Client(self._cluster.resp(self.node))
            except ConnectionError:
                self.node = next(self._nodes)
        try:
            reply = self._client.pipeline(*commands)[-1]
        except ConnectionError:
            reply = Error("UNKNOWN")
        if code(reply) == "UNKNOWN":
            self.close()
        elif isinstance(reply, Error) and reply.code not in NOT_APPLIED:
            raise AssertionError(f"{commands}: {reply}")
        return reply

    def repeating(self, job):
        """A work for meanwhile()."""
        def work(stop):
            with contextlib.closing(self):
                while not stop.wait(0.005):
                    job(self)
        return work

    def close(self):
        if self._client:
            self._client.close()
        self._client = None


def main():
    unittest.main(warnings="ignore")  # A reserved port is closed only by the collector.
