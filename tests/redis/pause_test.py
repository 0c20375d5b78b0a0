#!/usr/bin/env -S sh -c 'exec "${0%/*}/../python" "$0" "$@"'
"""What a node that was frozen does with the commands that have waited in its sockets."""

import contextlib
import socket
import ssl
import time

from harness import Client, await_that, encode
from harness.fixtures import TLS_FILES, ClusterCase, issue, main, users


class PauseTest(ClusterCase):
    def greeted(self):
        client = self.connect()
        self.assertEqual(client("ping"), "PONG")
        return client

    @contextlib.contextmanager
    def paused(self):
        with self.frozen("n1"):
            time.sleep(1.2)  # A pause is what takes more than a second.
            yield

    def assert_absent_when_alone(self, client, *keys):
        await_that("the others are closed", lambda: client.info()["connected_clients"] == "1")
        self.assertEqual(client("mget", *keys), [None] * len(keys))

    def test_only_the_commands_of_clients_that_still_wait_are_run(self):
        patient, gone, hasty = self.greeted(), self.greeted(), self.greeted()
        with self.paused():
            unaccepted = Client(self.cluster.resp("n1"))
            for client, key in ((gone, "gone"), (unaccepted, "unaccepted")):
                client.socket.sendall(encode("set", key, 1))
                client.close()
            hasty.socket.settimeout(0.2)
            with contextlib.suppress(TimeoutError):  # Its end is stuck behind full buffers.
                hasty.socket.sendall(encode("set", "hasty", "x" * 1000) * 12_000)
            hasty.close()
            patient.socket.sendall(encode("set", "patient", 1))
        self.assertEqual(patient.read(), "OK")
        self.assert_absent_when_alone(patient, "gone", "unaccepted", "hasty")


class PlainPauseTest(ClusterCase):
    def test_a_client_that_connects_afterwards_may_close_at_once(self):
        with self.frozen("n1"):
            time.sleep(1.2)
            patient = self.connect()
            patient.socket.sendall(encode("incr", "count"))
        self.assertEqual(patient.read(), 1)
        half = self.connect()
        half.socket.sendall(encode("incr", "count"))
        half.socket.shutdown(socket.SHUT_WR)
        self.assertEqual(half.read_to_end(), [2])
        with Client(self.cluster.resp("n1")) as hasty:
            hasty.socket.sendall(encode("incr", "count"))
        await_that("its command is run", lambda: patient("get", "count") == b"3")


class TlsPauseTest(PauseTest):
    @classmethod
    def prepare(cls):
        issue(cls.folder, "node", "n1")
        return (f"tls: {{ mode: server, {TLS_FILES.format(cls.folder)} }}\n"
                + users(("default", "secret", "client")))

    def greeted(self):
        client = self.connect(tls=ssl.create_default_context(cafile=self.folder / "ca.pem"))
        self.assertEqual(client("auth", "secret"), "OK")
        return client


if __name__ == "__main__":
    main()
