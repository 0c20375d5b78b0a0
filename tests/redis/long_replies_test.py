#!/usr/bin/env -S sh -c 'exec "${0%/*}/../python" "$0" "$@"'
"""What the port has accepted can be read back with one command, from one state of its keys."""

import os
import socket

from harness import Client, RespCluster, encode
from harness.fixtures import MIB, ClusterCase, main


class PatientCluster(RespCluster):
    """A busy machine needs longer than the default timeout to read 70 MiB."""

    def _own_sections(self) -> list[str]:
        return [section.replace("timeouts: {", "timeouts: { request: 20s,")
                for section in super()._own_sections()]


class LongRepliesTest(ClusterCase):
    NODES = ("n1", "n2", "n3")
    CLUSTER = PatientCluster

    def setUp(self) -> None:
        self.client = self.connect()
        self.assertEqual(self.client("flushall"), "OK")

    def begin(self, *words: str | int) -> Client:
        """A client at another node that has the first byte of its reply waiting, and reads none."""
        reader = self.connect("n2")
        reader.socket.sendall(encode(*words))
        self.assertEqual(reader.socket.recv(1, socket.MSG_PEEK), b"*")
        return reader

    def test_a_list_of_images_is_read_as_it_was_although_it_is_changed_and_deleted(self) -> None:
        images = [os.urandom(3_000_000) for _ in range(24)]
        for length, image in enumerate(images, 1):
            self.assertEqual(self.client("rpush", "images", image), length)
        readers = [self.begin("lrange", "images", 0, -1) for _ in range(2)]
        self.assertEqual(self.client("lset", "images", -1, "changed"), "OK")
        self.assertTrue(readers[0].read() == images)
        self.assertEqual(self.client("del", "images"), 1)
        self.assertTrue(readers[1].read() == images)
        self.assertEqual([reader("ping") for reader in readers], ["PONG"] * 2)

    def test_many_values_are_read_as_they_were_although_all_are_overwritten(self) -> None:
        values = {f"key{number}": os.urandom(MIB) for number in range(70)}
        for key, value in values.items():
            self.assertEqual(self.client("set", key, value), "OK")
        reader = self.begin("mget", *values)
        self.assertEqual(self.client("mset", *(word for key in values for word in (key, 1))), "OK")
        self.assertTrue(reader.read() == list(values.values()))


if __name__ == "__main__":
    main()
