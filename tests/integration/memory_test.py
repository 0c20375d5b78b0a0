#!/usr/bin/env -S sh -c 'exec "${0%/*}/../python" "$0" "$@"'
"""The memory of a node whose gRPC clients keep none of the rules of kvd's own.

  tests/integration/memory_test.py
"""

import asyncio
import functools
import os
import random
import signal
import tempfile
import unittest
from pathlib import Path

import grpc
from harness import PATIENCE, RespCluster, await_that

MIB = 1 << 20
PUT_OF_ONE_MIB = b"\x0a\x01k\x12\x80\x80\x40" + bytes(MIB)
PIPELINED_GET = b"\x0a\x05\x1a\x03\x0a\x01k"
WATCH_FROM_NOW = b"\x10\x02\x22\x01w\x30\xe0\xd4\x03"  # With progress once a minute.
# Debian's gRPC receives a whole message before it checks the size. Python has the node's version.
GRPC_CHECKS_THE_HEADER = not grpc.__version__.startswith("1.51.")


class MemoryTest(unittest.IsolatedAsyncioTestCase):
    def setUp(self) -> None:
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.cluster = RespCluster(folder, ("n1",), settings="limits: {max_inflight_bytes: 16MiB}")
        self.addCleanup(self.cluster.end)
        self.cluster.start_all()

    async def asyncSetUp(self) -> None:
        asyncio.get_running_loop().set_debug(False)  # It would take a traceback for each call.

    def connect(self) -> grpc.aio.Channel:
        options = [("grpc.use_local_subchannel_pool", 1), ("grpc.enable_http_proxy", 0)]
        channel = grpc.aio.insecure_channel(self.cluster.endpoints(), options)
        self.addAsyncCleanup(channel.close)
        return channel

    def put(self, request: bytes, compression=None) -> grpc.aio.UnaryUnaryCall:
        put = self.connect().unary_unary("/kvd.v1.KV/Put")
        return put(request, timeout=PATIENCE, compression=compression)

    async def test_a_compressed_request_arrives_unchanged(self) -> None:
        get = self.connect().unary_unary("/kvd.v1.KV/Get")
        for compression in (grpc.Compression.Gzip, grpc.Compression.Deflate):
            value = random.Random(compression.name).randbytes(MIB // 2).hex().encode()
            await self.put(PUT_OF_ONE_MIB[:-MIB] + value, compression)
            self.assertIn(value, await get(b"\x0a\x01k", timeout=PATIENCE))

    async def test_a_compressed_request_is_not_expanded_beyond_the_limit(self) -> None:
        before = self.cluster.peak_bytes("n1")
        details = await self.put(bytes(128 * MIB), grpc.Compression.Gzip).details()
        self.assertRegex(details, "max" if GRPC_CHECKS_THE_HEADER else "expands to more than")
        self.assertLess(self.cluster.peak_bytes("n1") - before, 64 * MIB)

    @unittest.skipIf(GRPC_CHECKS_THE_HEADER, "this gRPC decompresses by itself")
    async def test_compressed_requests_that_arrive_together_share_a_budget(self) -> None:
        put = functools.partial(self.connect().unary_unary("/kvd.v1.KV/Put"), PUT_OF_ONE_MIB,
                                timeout=PATIENCE, compression=grpc.Compression.Gzip)
        await put()
        before = self.cluster.peak_bytes("n1")
        self.cluster.send_signal("n1", signal.SIGSTOP)
        calls = [put() for _ in range(400)]
        await asyncio.sleep(0)  # Each call compresses and sends its request.
        self.cluster.send_signal("n1", signal.SIGCONT)
        for call in calls:
            self.assertRegex(await call.details(), "^$|try again")
        self.assertLess(self.cluster.peak_bytes("n1") - before, 200 * MIB)
        await put()

    async def test_a_request_is_cut_off_at_the_limit_until_a_reload_raises_that(self) -> None:
        call = self.put(bytes(64 * MIB))
        if await call.code() == grpc.StatusCode.UNAVAILABLE:
            await_that("the log says why", lambda: "because it sent" in self.cluster.log("n1"))
        elif GRPC_CHECKS_THE_HEADER:
            self.assertIn("larger than max", await call.details())
        else:  # Too slow to count as a flood.
            self.assertIn("RST_STREAM", await call.details())
        # Until gRPC has freed that request, it closes idle connections, and so also new ones.
        async with asyncio.timeout(PATIENCE):
            while await self.put(PUT_OF_ONE_MIB).code() != grpc.StatusCode.OK:
                pass
        self.cluster.reload("limits: {max_inflight_bytes: 256MiB}")
        await_that("it has reloaded", lambda: "configuration reloaded" in self.cluster.log("n1"))
        self.assertIn("larger than max", await self.put(bytes(64 * MIB)).details())

    async def test_idle_watches_do_not_use_up_the_quota_and_end_at_a_stop(self) -> None:
        watches = []
        for _ in range(10):
            watch = self.connect().unary_stream("/kvd.v1.KV/Watch")
            watches += [watch(WATCH_FROM_NOW, timeout=PATIENCE) for _ in range(500)]
            await asyncio.gather(*(call.read() for call in watches[-500:]))
        await self.put(PUT_OF_ONE_MIB)
        # A blocked event loop would silence the client, and the node waits for no silent client.
        await asyncio.to_thread(self.cluster.stop, "n1")
        for call in watches:
            with self.assertRaisesRegex(grpc.RpcError, "the node is stopping"):
                while await call.read() is not grpc.aio.EOF:
                    pass

    @unittest.skipIf("KVD_SANITIZED" in os.environ, "a sanitizer holds back freed memory")
    async def test_idle_pipelines_do_not_keep_their_last_answers(self) -> None:
        await self.put(PUT_OF_ONE_MIB)
        before = self.cluster.peak_bytes("n1")
        pipeline = self.connect().stream_stream("/kvd.v1.KV/Pipeline")
        calls = [pipeline(timeout=PATIENCE) for _ in range(200)]
        for call in calls:
            await call.write(PIPELINED_GET)
            self.assertGreater(len(await call.read()), MIB)
        self.assertLess(self.cluster.peak_bytes("n1") - before, 100 * MIB)


if __name__ == "__main__":
    # The traceback of a failure keeps calls alive, and gRPC then never lets the interpreter end.
    os._exit(0 if unittest.main(exit=False).result.wasSuccessful() else 1)
