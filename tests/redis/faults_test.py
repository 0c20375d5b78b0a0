#!/usr/bin/env -S sh -c 'exec "${0%/*}/../python" "$0" "$@"'
"""Pops, moves and subscribers at every node, while each node in turn is killed or cut off."""

import contextlib
import itertools
from collections import Counter

from harness import Error, answers, await_that, encode
from harness.fixtures import NOT_APPLIED, Caller, ClusterCase, code, main, meanwhile
from network import RelayedCluster


class Queue:
    """Each job is pushed once, into a list or a sorted set."""

    def __init__(self):
        self._jobs = itertools.count()
        self._outcomes = {}
        self._popped = []
        self._errors = []

    def push(self, caller):
        job = b"%d" % next(self._jobs)
        reply = caller(caller.random.choice((("rpush", "jobs", job), ("zadd", "due", job, job))))
        self._outcomes[job] = reply.code if isinstance(reply, Error) else "pushed"
        caller.successes += not isinstance(reply, Error)

    def pop(self, caller):
        reply = caller(caller.random.choice((("blpop", "urgent", "jobs", "0.05"),
                                             ("bzpopmin", "due", "0.05"))))
        if isinstance(reply, Error):
            self._errors.append(reply.code)
        elif reply:
            self._popped.append(reply[1])
            caller.successes += 1

    def check(self, test, client):
        found = Counter(self._popped + client("lrange", "jobs", 0, -1)
                        + client("zrange", "due", 0, -1))
        test.assertEqual([job for job in found if found[job] > 1], [], "popped twice")
        test.assertEqual([job for job in found if self._outcomes[job] in NOT_APPLIED], [])
        lost = [job for job, was in self._outcomes.items() if was == "pushed" and job not in found]
        test.assertLessEqual(len(lost), self._errors.count("UNKNOWN"), lost)


class Carousel:
    """Tokens move among lists. Each is in exactly one of them at any moment."""

    LISTS = ("waiting", "active", "done")
    TOKENS = [b"token %03d" % number for number in range(60)]  # Enough for pages.
    SCRIPT = """local token = redis.call('lpop', ARGV[1])
                return token and redis.call('rpush', ARGV[2], token) and token"""

    def __init__(self, client):
        client("rpush", self.LISTS[0], *self.TOKENS)

    def move(self, caller):
        ends = caller.random.sample(self.LISTS, 2)
        reply = caller(caller.random.choice((("blmove", *ends, "left", "right", "0.05"),
                                             ("rpoplpush", *ends),
                                             ("eval", self.SCRIPT, 0, *ends))))
        caller.successes += reply in self.TOKENS

    def audit(self, caller):
        lists = caller(("multi",), *(("lrange", key, 0, -1) for key in self.LISTS), ("exec",))
        if not isinstance(lists, Error):
            assert sorted(itertools.chain(*lists)) == self.TOKENS, lists
            caller.successes += 1


def publish(caller):
    """Whatever the outcome is, the messages are 1, 2, 3 ..., and the key has the last one."""
    script = "return redis.call('publish', 'news', redis.call('incr', KEYS[1]))"
    caller.successes += not isinstance(caller(("eval", script, 1, "published")), Error)


def numbers_until_end(subscriber):
    """With None as the last one, if the node has closed the connection."""
    try:
        while (message := subscriber.read()) != [b"message", b"news", b"end"]:
            if not isinstance(message, Error):
                yield int(message[2])
    except ConnectionError:
        yield None


class FaultsTest(ClusterCase):
    NODES = ("n1", "n2", "n3")
    SETTINGS = "resp: { sentinel_name: kvd, shared_master: false, page_bytes: 64 }"
    CLUSTER = RelayedCluster

    def subscribe(self, node):
        client = self.connect(node)
        await_that(f"{node} has a subscriber",
                   lambda: client("subscribe", "news") == [b"subscribe", b"news", 1])
        return client

    def work_through(self, fault, jobs):
        """Each job has a caller at each node, which has to go on elsewhere."""
        jobs = [job for job in jobs for _ in self.NODES]
        callers = [Caller(self.cluster, number) for number in range(len(jobs))]

        def await_progress(when):
            goals = [(caller, caller.successes + 2) for caller in callers]
            await_that(f"all callers succeed {when}", lambda: stop.is_set() or all(
                caller.successes >= goal for caller, goal in goals))

        with meanwhile(*map(Caller.repeating, callers, jobs)) as stop:
            await_progress("at first")
            with fault:
                await_progress("during the fault")
            await_progress("afterwards")

    def check_fault(self, fault, victim):
        self.assertEqual(self.connect()("flushall"), "OK")
        queue, carousel = Queue(), Carousel(self.connect())
        subscribers = {node: self.subscribe(node) for node in self.NODES}
        self.work_through(fault(victim),
                          (queue.push, queue.pop, carousel.move, carousel.audit, publish))
        client = self.connect()
        queue.check(self, client)
        last, _ = client.pipeline(("multi",), ("get", "published"), ("publish", "news", "end"),
                                  ("exec",))[-1]
        closed = []
        for node, subscriber in subscribers.items():
            numbers = list(numbers_until_end(subscriber))
            if numbers[-1:] == [None]:
                closed.append(node)
                self.assertEqual(numbers[:-1], list(range(1, len(numbers))), node)
            else:
                self.assertEqual(numbers, list(range(1, int(last) + 1)), node)
            subscriber.close()
        self.assertIn(victim, closed)

    def test_a_killed_node_repeats_no_pop_and_loses_no_move_or_message(self):
        for node in self.NODES:
            self.check_fault(self.cluster.killed, node)

    def test_a_network_partition_repeats_no_pop_and_loses_no_move_or_message(self):
        for node in self.NODES:
            self.check_fault(self.cluster.cut_off, node)

    def test_a_node_that_is_cut_off_sends_idle_and_waiting_clients_away_until_it_is_back(self):
        idle, waiter = self.connect("n1"), self.connect("n1")
        waiter.socket.sendall(encode("blpop", "awaited", 0))
        await_that("it waits", lambda: idle.info()["blocked_clients"] == "1")
        with self.cluster.cut_off("n1"):
            self.assertEqual(idle.read_to_end(), [])
            self.assertLessEqual(set(map(code, waiter.read_to_end())), set(NOT_APPLIED))
            self.assertFalse(answers(self.cluster.resp("n1")))
            self.assertEqual(self.connect("n2")("rpush", "awaited", "job"), 1)
        client = self.connect("n1")
        self.assertEqual(client("lrange", "awaited", 0, -1), [b"job"])
        self.assertEqual(b":".join(client("sentinel", "get-master-addr-by-name", "kvd")).decode(),
                         self.cluster.resp("n1"))

    def test_a_subscriber_whose_node_was_frozen_misses_nothing_or_is_closed(self):
        subscriber = self.subscribe("n1")
        with self.frozen("n1"), contextlib.closing(Caller(self.cluster, 1)) as caller:
            for message in (1, 2, 3, "end"):
                await_that("it is sent", lambda: caller(("publish", "news", message)) == 0)
        self.assertIn(list(numbers_until_end(subscriber)), ([1, 2, 3], [None]))
        await_that("all nodes are ready", self.cluster.is_ready)


if __name__ == "__main__":
    main()
