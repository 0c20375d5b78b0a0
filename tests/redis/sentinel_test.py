#!/usr/bin/env -S sh -c 'exec "${0%/*}/../python" "$0" "$@"'
"""What the nodes say as Sentinels, while one of them is lost and returns."""

import contextlib
import ctypes
import os
from pathlib import Path

from harness import Client, Error, answers, await_that, fetch
from harness.fixtures import ClusterCase, main
from network import SentinelCluster


def address_in(fields):
    named = dict(zip(fields[::2], fields[1::2]))
    return (named[b"ip"] + b":" + named[b"port"]).decode()


class SentinelCase(ClusterCase):
    NODES = ("n1", "n2", "n3")
    CLUSTER = SentinelCluster

    def setUp(self):
        self.names = {self.cluster.resp(node): node for node in self.NODES}
        await_that("all nodes listen", lambda: all(map(answers, self.names)))
        self.await_sentinels(set(self.NODES))

    def ask(self, node, what):
        with Client(self.cluster.resp(node)) as client:
            return client("sentinel", what, "kvd")

    def master_at(self, node):
        return self.names[address_in(self.ask(node, "master"))]

    def await_sentinels(self, nodes):
        await_that("the nodes name each other", lambda: all(
            {self.names[address_in(each)] for each in self.ask(node, "sentinels")} == nodes - {node}
            for node in nodes))

    def listen(self, node):
        client = self.connect(node)
        self.assertEqual(client("subscribe", "+switch-master")[-1], 1)
        return client

    def successor(self, listener, lost):
        """A busy machine may cause other switches before."""
        while True:
            name, *words = listener.read()[-1].decode().split()
            self.assertEqual(name, "kvd")
            if self.names[":".join(words[:2])] == lost:
                return self.names[":".join(words[2:])]


class SharedMasterTest(SentinelCase):
    SETTINGS = "resp: { sentinel_name: kvd }"

    def agreed_master(self, nodes):
        self.await_sentinels(nodes)
        await_that("they name one master", lambda: len(set(map(self.master_at, nodes))) == 1)
        return self.master_at(min(nodes))

    def test_a_lost_master_is_replaced_and_does_not_take_over_when_it_returns(self):
        nodes = set(self.NODES)
        for fault in (self.cluster.killed, self.cluster.cut_off, self.frozen):
            lost = self.agreed_master(nodes)
            others = nodes - {lost}
            listeners = [self.listen(node) for node in others]
            with fault(lost):
                for listener in listeners:
                    self.assertIn(self.successor(listener, lost), others)
                master = self.agreed_master(others)
            self.assertEqual(self.agreed_master(nodes), master)

    @contextlib.contextmanager
    def hanging_port(self, node):
        """Holds the port's thread as a debugger would, while all other threads go on."""
        seize, interrupt, detach, any_thread = 0x4206, 0x4207, 17, 0x40000000
        tasks = Path(f"/proc/{self.cluster.pid(node)}/task").iterdir()
        thread = min(int(each.name) for each in tasks
                     if (each / "comm").read_text() == "kvd-resp\n")

        def ptrace(request):
            return ctypes.CDLL(None).ptrace(*map(ctypes.c_long, (request, thread, 0, 0)))

        if ptrace(seize) != 0:
            self.skipTest("this machine does not allow ptrace")
        ptrace(interrupt)
        os.waitpid(thread, any_thread)
        try:
            yield
        finally:
            ptrace(detach)

    def test_a_master_whose_port_hangs_is_replaced_and_is_not_ready(self):
        lost = self.agreed_master(set(self.NODES))
        others = set(self.NODES) - {lost}
        listeners = [self.listen(node) for node in others]
        with self.hanging_port(lost):
            for listener in listeners:
                self.assertIn(self.successor(listener, lost), others)
            await_that("it is not ready", lambda: not fetch(self.cluster.http(lost), "/readyz"))
            self.assertTrue(fetch(self.cluster.http(lost), "/livez"))
        await_that("all nodes are ready", self.cluster.is_ready)
        self.assertIn(self.agreed_master(set(self.NODES)), others)

    def greet_as_dotnet(self, address, mode):
        """What StackExchange.Redis sends first, with its check of the server's kind."""
        client = self.enterContext(Client(address))
        client.pipeline(("client", "setname", "web"), ("client", "setinfo", "lib-name", "SE.Redis"),
                        ("client", "id"), ("config", "get", "databases"), ("sentinel", "masters"),
                        ("cluster", "nodes"), ("get", "__Booksleeve_TieBreak"))
        self.assertIn(b"redis_mode:%b\r\n" % mode, client("info", "server"))
        self.assertNotIn(b"role:slave", client("info", "replication"))
        self.assertIn(mode, client("hello", 2))
        self.assertEqual(client.pipeline(("ping",), ("echo", "tracer")), ["PONG", b"tracer"])
        return client

    def write_as_dotnet(self, sentinel, nodes):
        """It connects to all that a Sentinel names, and gives up if one is of the other kind."""
        self.agreed_master(nodes)
        others, replicas = (sentinel("sentinel", what, "kvd") for what in ("sentinels", "replicas"))
        self.assertEqual((len(others), len(replicas)), (len(nodes) - 1,) * 2)
        for named, mode in ((others, b"sentinel"), (replicas, b"standalone")):
            for each in named:
                self.greet_as_dotnet(address_in(each), mode)
        address = b":".join(sentinel("sentinel", "get-master-addr-by-name", "kvd")).decode()
        master = self.greet_as_dotnet(address, b"standalone")
        await_that("it is the master", lambda: master("role")[0] == b"master")
        await_that("it writes", lambda: not isinstance(master("set", "k", "v"), Error))
        return self.names[address]

    def test_the_dialogue_of_stackexchange_redis_leaves_a_killed_master(self):
        nodes = set(self.NODES)
        lost = self.agreed_master(nodes)
        address = self.cluster.sentinel(min(nodes - {lost}))
        sentinel, listener = (self.greet_as_dotnet(address, b"sentinel") for _ in range(2))
        for channel in ("__Booksleeve_MasterChanged", "+switch-master", "+sentinel"):
            self.assertEqual(listener("subscribe", channel)[1], channel.encode())
        self.write_as_dotnet(sentinel, nodes)
        with self.cluster.killed(lost):
            self.assertNotEqual(self.successor(listener, lost), lost)
            self.assertNotEqual(self.write_as_dotnet(sentinel, nodes - {lost}), lost)

    def test_stackexchange_redis_gets_a_sign_to_leave_a_frozen_master(self):
        nodes = set(self.NODES)
        lost = self.agreed_master(nodes)
        node = min(nodes - {lost})
        resp2, resp3, other = self.connect(node), self.connect(node), self.connect(node)
        resp2("subscribe", "__Booksleeve_MasterChanged")
        resp3.pipeline(("hello", 3), ("client", "setinfo", "lib-name", "SE.Redis"), ("ping",))
        with self.frozen(lost):
            self.assertEqual(resp2.read(), [b"message", b"__Booksleeve_MasterChanged", b"*"])
            self.assertEqual(resp3.read_to_end(), [])
        self.assertEqual(other("ping"), "PONG")


class OwnMasterTest(SentinelCase):
    SETTINGS = "resp: { sentinel_name: kvd, shared_master: false }"

    def test_each_node_names_itself_and_takes_the_clients_of_one_that_stops(self):
        self.assertEqual(tuple(map(self.master_at, self.NODES)), self.NODES)
        listener = self.listen("n3")
        self.cluster.stop("n2")
        self.assertEqual(self.successor(listener, "n2"), "n3")


if __name__ == "__main__":
    main()
