#!/usr/bin/env -S sh -c 'exec "${0%/*}/../python" "$0" "$@"'
"""WAIT and the replicas that the Sentinels name, where no node has every key."""

from harness import answers, await_that
from harness.fixtures import ClusterCase, main

WRITE = ("mset", *(word for number in range(100) for word in (f"key{number}", number)))


class WaitTest(ClusterCase):
    NODES = ("n1", "n2", "n3", "n4", "n5")
    SETTINGS = "resp: { sentinel_name: kvd }"

    def test_it_reaches_the_named_replicas_and_counts_no_frozen_one(self):
        await_that("n1 listens", lambda: answers(self.cluster.resp("n1")))
        client = self.connect()

        def await_named_and_counted(number):
            await_that(f"{number} are named",
                       lambda: len(client("sentinel", "replicas", "kvd")) == number)
            await_that(f"{number} are counted",
                       lambda: client.pipeline(WRITE, ("wait", 4, 0)) == ["OK", number])

        await_named_and_counted(2)
        with self.frozen("n5"):
            await_named_and_counted(1)
            self.assertEqual(client("wait", 2, 0), 1)
        await_that("n5 catches up", lambda: client("wait", 2, 0) == 2)


if __name__ == "__main__":
    main()
