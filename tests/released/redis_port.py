"""The port for Redis clients through a rolling upgrade from a release.

Old and new nodes give the same replies and share their data, also after a rollback. The kvctl of
either release copies every type whole. A cluster that was founded before there were large
collections gets them when the upgrade has ended, and not while an old node may return.
"""

import os
import subprocess
import sys
from pathlib import Path
from typing import Any
from unittest import mock

from harness import PATIENCE, Client, Error, RespCluster, Word, await_that
from release import ask, run

Command = tuple[Word, ...]

FIELDS = {b"field%04d" % number: b"%d" % number * 300 for number in range(1000)}  # 884 kB.
SCRIPTS = (
    "return {1, 2.9, 'a', true, false, {ok = 'fine'}, {KEYS[1], ARGV[1]}, nil, 5}",
    "redis.call('hset', KEYS[1], 'undone', 1) return redis.error_reply('MINE no')",
    "redis.call('hset', KEYS[1], 'undone', 1) error('no')",
    "redis.call('hset', KEYS[1], 'undone', 1) return redis.call('incr', KEYS[1])",
    "return type(redis.pcall('incr', KEYS[1]).err)",
    "local ok, why = pcall(redis.call, 'incr', KEYS[1]) return type(why)",
    "total = redis.call('hincrby', KEYS[1], 'n', 2) return total",
    "function twice(n) return 2 * n end return {twice(4), type(undefined)}",
    "redis.replicate_commands() return {redis.sha1hex(''), redis.status_reply('fine')}",
    "return redis.error_reply('word')",
    "return {string.gsub('a,b', '(%w)', '<%1>'), string.match('k=v', '(.-)=(.*)')}",
    "redis.call('hset', KEYS[1], 'x', 0.1, 'y', 1e15) return redis.call('hgetall', KEYS[1])")
RELEASED: list[Command] = [
    ("hset", "h", "b", 1, "a", "007", "", ""), ("hkeys", "h"), ("hscan", "h", 0, "count", 1),
    ("hincrby", "h", "a", 1), ("hincrbyfloat", "h", "b", "0.1"), ("type", "h"), ("get", "h"),
    ("pexpireat", "h", 4 * 10**12), ("hdel", "h", ""), ("pexpiretime", "h"),
    ("watch", "h"), ("hset", "h", "a", 8), ("multi",), ("exec",),
    *(("eval", script, 1, "h", "argument") for script in SCRIPTS),
    ("copy", "h", "g"), ("rename", "g", "h"), ("hgetall", "h"), ("del", "h"),
    ("publish", "news", "a"), ("select", 1)]
GROW: Command = ("rpush", "list", *[b"v" * 1000] * 700)  # Two of these exceed one value.
VALUE = b"v" * 3_000_000
# Each write, and how to read what it has stored.
COLLECTIONS: dict[Command, Command] = {
    GROW: ("lrange", "list", 0, -1),
    ("sadd", "set", "a", "b"): ("smembers", "set"),
    ("zadd", "zset", 2, "a", 1, "b"): ("zrange", "zset", 0, -1, "withscores"),
    ("xadd", "stream", "*", "a", "b"): ("xrange", "stream", "-", "+"),
    ("set", "big-string", VALUE): ("get", "big-string"),
    ("hset", "big-hash", "f", VALUE): ("hget", "big-hash", "f")}


def expect(what: str, found: Any, expected: Any) -> None:
    if found != expected:
        sys.exit(f"{what}: expected {expected!r:.500}, found {found!r:.500}")


def say(cluster: RespCluster, node: str, *commands: Command) -> list[Any]:
    with Client(cluster.resp(node)) as client:
        return [client(*words) for words in commands]


def released_replies(cluster: RespCluster, node: str) -> list[Any]:
    return [Error(reply.code) if isinstance(reply, Error) else reply
            for reply in say(cluster, node, *RELEASED)]


def check_as_released(cluster: RespCluster, replies: list[Any], fields: dict[bytes, bytes]) -> None:
    """Each node also adds to the large hash, and sees what the others have added."""
    for node in cluster.nodes:
        for words, found, expected in zip(RELEASED, released_replies(cluster, node), replies):
            expect(f"{node}, {words}", found, expected)
        field = b"added%d" % len(fields)
        fields[field] = node.encode()
        expect(f"the large hash at {node}",
               say(cluster, node, ("hset", "large", field, node), ("hgetall", "large")),
               [1, [word for pair in sorted(fields.items()) for word in pair]])


def check_collections_are_shared(cluster: RespCluster) -> None:
    """Every node reads what any node has written."""
    for writer in cluster.nodes:
        expect(f"errors of writes at {writer}",
               [reply for reply in say(cluster, writer, *COLLECTIONS) if isinstance(reply, Error)],
               [])
        stored = say(cluster, writer, *COLLECTIONS.values())
        for reader in cluster.nodes:
            expect(f"the writes of {writer} at {reader}",
                   say(cluster, reader, *COLLECTIONS.values()), stored)
        say(cluster, writer, ("ltrim", "list", 0, 699))


def check_watch(kvctl: Path, cluster: RespCluster) -> None:
    """A change of one field arrives as the whole value."""
    command = [str(kvctl), "-e", cluster.endpoints(), "-o", "json", "watch", "large"]
    with subprocess.Popen(["timeout", str(PATIENCE), *command], stdout=subprocess.PIPE,
                          text=True) as watch:
        try:
            for _ in range(2):
                value = (ask(kvctl, cluster.endpoints(), "get", "large") or {})["value"]
                expect("a watch has the hash", any(value in line for line in watch.stdout or ()),
                       True)
                say(cluster, "n1", ("hincrby", "large", "changes", 1))
        finally:
            watch.terminate()


def ways_to_copy(target: RespCluster, folder: Path) -> list[tuple[list[str], list[str]]]:
    """For each, the words of kvctl at the source, and any that follow at the target."""
    folder.mkdir()
    backup, export = str(folder / "backup"), str(folder / "export.jsonl")
    return [(["backup", "create", backup], ["restore", backup]),
            (["export", export], ["import", export]),
            (["replicate", "", "--confirm=demo", "--once", f"--to={target.endpoints()}",
              f"--state={folder}/copy.json"], [])]


def check_tools(kvctl: Path, cluster: RespCluster, target: RespCluster, folder: Path) -> None:
    """Messages are no keys, and every copy has the collections and their consumer groups."""
    reads: list[Command] = [("keys", "*"), ("hgetall", "large"), *COLLECTIONS.values(),
                            ("xinfo", "stream", "grouped", "full", "count", 0)]
    *_, pending = say(cluster, "n1", ("xgroup", "create", "grouped", "g", 0, "mkstream"),
                      *[("xadd", "grouped", "*", "a", "b")] * 100,
                      ("xreadgroup", "group", "g", "c", "streams", "grouped", ">"),
                      ("xpending", "grouped", "g"))
    expect(f"pending entries: {pending}", pending[0], 100)
    stored = say(cluster, "n1", *reads)
    expect("kvctl count", ask(kvctl, cluster.endpoints(), "count"), {"count": len(stored[0])})
    for way in ways_to_copy(target, folder):
        for where, words in zip((cluster, target), filter(None, way)):
            ran = run(kvctl, where.endpoints(), *words)
            expect(f"{words}: {ran.stderr}", ran.returncode, 0)
        expect(f"after {words[0]}", say(target, "n1", *reads, ("flushall",)), [*stored, "OK"])
    say(cluster, "n1", ("del", "grouped"))


def restart(cluster: RespCluster, node: str, programs: Path) -> None:
    cluster.stop(node)
    cluster.start(node, programs / "kvd")
    await_that(f"{node} is back", cluster.is_ready)


def check_redis_port(old: Path, new: Path, folder: Path) -> None:
    (folder / "target").mkdir()
    # 0.13.0 has another default for this setting.
    cluster = RespCluster(folder, settings="resp: { script_errors: undo }")
    target = RespCluster(folder / "target", ("n1",))
    try:
        cluster.start_all(old / "kvd")
        fields, replies = dict(FIELDS), released_replies(cluster, "n1")
        say(cluster, "n1", ("hset", "large", *(word for pair in fields.items() for word in pair)))
        for node, programs in (("n1", new), ("n1", old), ("n1", new), ("n2", new), ("n3", new)):
            restart(cluster, node, programs)
            check_as_released(cluster, replies, fields)
            check_collections_are_shared(cluster)
        check_watch(old / "kvctl", cluster)
        target.start_all(new / "kvd")
        check_tools(old / "kvctl", cluster, target, folder / "released")
        check_tools(new / "kvctl", cluster, target, folder / "built")
        print("old and new nodes give the same replies, and both kvctl copy every type")
    finally:
        cluster.end()
        target.end()


def named_masters(cluster: RespCluster) -> set[tuple[bytes, ...]]:
    return {tuple(say(cluster, node, ("sentinel", "get-master-addr-by-name", "kvd"))[0])
            for node in cluster.nodes}


def check_defaults_of_old_cluster(old: Path, new: Path, folder: Path) -> None:
    """In the release, a cluster founded at level 6 has no large collections or shared master."""
    cluster = RespCluster(folder, settings="resp: { sentinel_name: kvd }")
    try:
        with mock.patch.dict(os.environ, KVD_MAX_FEATURE_LEVEL="6"):
            cluster.start_all(old / "kvd")
        for node in cluster.nodes:
            restart(cluster, node, old)
        await_that("the cluster has the release's level", lambda: all(
            say(cluster, node, ("publish", "news", "a")) == [0] for node in cluster.nodes))
        expect("the masters in the release", len(named_masters(cluster)), 3)
        for node in ("n2", "n3"):
            restart(cluster, node, new)
            expect(f"a list at {node}", say(cluster, node, ("del", "list"), GROW)[1], 700)
            expect("an old node renames it",
                   say(cluster, "n1", ("rename", "list", "l"), ("rename", "l", "list")), ["OK"] * 2)
            for host, port in named_masters(cluster):
                with Client(f"{host.decode()}:{port.decode()}") as master:
                    expect("the role of a named master", master("role")[0], b"master")
        restart(cluster, "n1", new)
        await_that("the list outgrows a value", lambda: say(cluster, "n1", GROW) == [1400])
        await_that("all Sentinels name one master", lambda: len(named_masters(cluster)) == 1)
        print("an old cluster gets large collections and a shared master with the upgrade")
    finally:
        cluster.end()
