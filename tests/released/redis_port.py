"""The port for Redis clients through a rolling upgrade.

Hashes and scripts answer as in the release, at old and new nodes. What the release lacks is refused
until the last node is upgraded. The release's kvctl then copies every type whole. Once the
operator has allowed large collections, a kvctl before 0.10.0 fails at one, and copies no part.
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
    ("copy", "h", "g"), ("rename", "g", "h"), ("hgetall", "h"), ("del", "h"), ("select", 1)]
# Each write, and how to read what it has stored.
COLLECTIONS: dict[Command, Command] = {
    ("rpush", "list", "a", "b"): ("lrange", "list", 0, -1),
    ("sadd", "set", "a", "b"): ("smembers", "set"),
    ("zadd", "zset", 2, "a", 1, "b"): ("zrange", "zset", 0, -1, "withscores"),
    ("xadd", "stream", "*", "a", "b"): ("xrange", "stream", "-", "+")}
GROW: Command = ("rpush", "list", *[b"v" * 1000] * 700)
TO_OLD_CLUSTER = "--allow-lower-versions"  # Releases up to 0.13.0 begin their versions at 0.
CREATE_GROUP: Command = ("xgroup", "create", "grouped", "g", 0, "mkstream")
VALUE = b"v" * 3_000_000
LARGE_VALUES: dict[Command, Command] = {
    ("set", "big-string", VALUE): ("get", "big-string"),
    ("hset", "big-hash", "f", VALUE): ("hget", "big-hash", "f")}
REFUSAL = ("list", "is a large collection", "newer than 0.9.0")
GAINED: list[Command] = [
    *COLLECTIONS, ("publish", "news", "a"),
    ("eval", "redis.call('set', KEYS[1], 1) redis.call('lpush', KEYS[2], 1)", 2, "half", "list"),
    ("subscribe", "news")]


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


def check_refused(cluster: RespCluster, node: str) -> None:
    for words, reply in zip(GAINED, say(cluster, node, *GAINED)):
        if not isinstance(reply, Error) or "NODE_TOO_OLD" not in reply.line:
            sys.exit(f"{node} of a half-upgraded cluster answers {words} with {reply}")
    expect("the keys after these refusals", say(cluster, node, ("keys", "*")), [[b"large"]])


def check_group_refused(cluster: RespCluster, node: str) -> None:
    reply, exists = say(cluster, node, CREATE_GROUP, ("exists", "grouped"))
    expect(f"a consumer group in a half-upgraded cluster: {reply}",
           ("NODE_TOO_OLD" in str(reply), exists), (True, 0))


def deliver_to_group(cluster: RespCluster) -> None:
    """So many entries that the stream has pages, if those are allowed."""
    *_, pending = say(cluster, "n1", *[("xadd", "grouped", "*", "a", "b")] * 100,
                      ("xreadgroup", "group", "g", "c", "streams", "grouped", ">"),
                      ("xpending", "grouped", "g"))
    expect(f"pending entries: {pending}", pending[0], 100)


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


def ways_to_copy(target: RespCluster, folder: Path,
                 *restore_options: str) -> list[tuple[list[str], list[str]]]:
    """For each, the words of kvctl at the source, and any that follow at the target."""
    folder.mkdir()
    backup, export = str(folder / "backup"), str(folder / "export.jsonl")
    return [(["backup", "create", backup], ["restore", backup, *restore_options]),
            (["export", export], ["import", export]),
            (["replicate", "", "--confirm=demo", "--once", f"--to={target.endpoints()}",
              f"--state={folder}/copy.json"], [])]


def check_tools(kvctl: Path, cluster: RespCluster, target: RespCluster, folder: Path) -> None:
    """Messages are no keys, and every copy has the collections and their consumer groups."""
    reads: list[Command] = [("keys", "*"), ("hgetall", "large"), *COLLECTIONS.values(),
                            ("xinfo", "stream", "grouped", "full", "count", 0)]
    await_that("a group is created", lambda: say(cluster, "n1", CREATE_GROUP) == ["OK"])
    deliver_to_group(cluster)
    stored = say(cluster, "n1", *reads)
    expect("kvctl count", ask(kvctl, cluster.endpoints(), "count"), {"count": len(stored[0])})
    for way in ways_to_copy(target, folder):
        for where, words in zip((cluster, target), filter(None, way)):
            ran = run(kvctl, where.endpoints(), *words)
            expect(f"{words}: {ran.stderr}", ran.returncode, 0)
        expect(f"after {words[0]}", say(target, "n1", *reads, ("flushall",)), [*stored, "OK"])
    say(cluster, "n1", ("del", "grouped"))


def check_groups_stay_out(kvctl: Path, kvd: Path, cluster: RespCluster, folder: Path,
                          *restore_options: str) -> None:
    """No copy brings a stream with groups, small or in pages, to a `kvd` at feature level 7."""
    folder.mkdir()
    target = RespCluster(folder, ("n1",))
    with mock.patch.dict(os.environ, KVD_MAX_FEATURE_LEVEL="7"):
        target.start_all(kvd)
    try:
        say(cluster, "n1", ("flushall",), CREATE_GROUP)
        for size in ("small", "large"):
            if size == "large":
                deliver_to_group(cluster)
            for at_source, at_target in ways_to_copy(target, folder / size, *restore_options):
                ran = run(kvctl, cluster.endpoints(), *at_source)
                if at_target:
                    ran = run(kvctl, target.endpoints(), *at_target)
                expect(f"{size} groups by {at_source[0]} to level 7: {ran.stderr}",
                       (ran.returncode != 0, "consumer groups" in ran.stderr,
                        say(target, "n1", ("exists", "grouped"))), (True, True, [0]))
    finally:
        target.end()


def check_large_values(old: Path, new: Path, folder: Path) -> None:
    """They are refused until the upgrade has ended. The release's kvctl then copies them."""
    (folder / "target").mkdir(parents=True)
    cluster, target = RespCluster(folder), RespCluster(folder / "target", ("n1",))
    try:
        cluster.start_all(old / "kvd")
        for node in cluster.nodes:
            for each in cluster.nodes:
                told = "max_value_bytes" if each >= node else "needs feature level 10"
                for reply in say(cluster, each, *LARGE_VALUES):
                    expect(f"a large value at {each}: {reply}", told in str(reply), True)
            cluster.stop(node)
            cluster.start(node, new / "kvd")
            await_that(f"{node} is upgraded", cluster.is_ready)
        await_that("large values are taken", lambda: not any(
            isinstance(reply, Error) for reply in say(cluster, "n1", *LARGE_VALUES)))
        target.start_all(old / "kvd")
        for at_source, at_target in ways_to_copy(target, folder / "refused", TO_OLD_CLUSTER):
            ran = run(new / "kvctl", cluster.endpoints(), *at_source)
            if at_target:
                ran = run(new / "kvctl", target.endpoints(), *at_target)
            expect(f"large values by {at_source[0]} to the release: {ran.stderr}",
                   ("feature level 10" in ran.stderr, say(target, "n1", ("dbsize",))), (True, [0]))
        target.wipe("n1")
        target.start_all(new / "kvd")
        for way in ways_to_copy(target, folder / "copied"):
            for where, words in zip((cluster, target), filter(None, way)):
                run(old / "kvctl", where.endpoints(), *words).check_returncode()
            expect(f"large values after {way[0][0]}",
                   say(target, "n1", *LARGE_VALUES.values(), ("flushall",)), [VALUE, VALUE, "OK"])
    finally:
        cluster.end()
        target.end()


def check_not_allowed(cluster: RespCluster) -> None:
    """A list grows as one value, and its refusal at the limit names the setting."""
    length, refusal = say(cluster, "n1", GROW, GROW)
    expect(f"a list at its limit: {refusal}",
           (length, "large_collections" in str(refusal), cluster.stored_parts()), (703, True, 0))


def allow_large(cluster: RespCluster) -> None:
    cluster.reload("limits: { large_collections: true }")
    await_that("the list outgrows a value", lambda: say(cluster, "n1", GROW) == [1403])


def check_tools_stop(old: Path, new: Path, cluster: RespCluster, target: RespCluster,
                     folder: Path) -> None:
    """The old kvctl neither reads a large list, nor the files that the new one makes of it."""
    def fails(where: RespCluster, words: list[str], *told: str) -> None:
        ran = run(old, where.endpoints(), *words)
        if ran.returncode == 0 or not all(word in ran.stderr for word in told):
            sys.exit(f"{words} of the release: rc {ran.returncode}, {ran.stderr}")
        expect(f"the list after {words}", say(target, "n1", ("exists", "list"), ("flushall",)),
               [0, "OK"])

    for command in ("get", "scan", "watch"):
        fails(cluster, [command, "list"], *REFUSAL)
    for at_source, at_target in ways_to_copy(target, folder):
        fails(cluster, at_source, *REFUSAL)
        if at_target:
            fails(target, at_target)  # Nothing is left that passes for a copy.
            run(new, cluster.endpoints(), *at_source).check_returncode()
            fails(target, at_target)


def check_names_work(kvctl: Path, cluster: RespCluster) -> None:
    """What needs no value treats a large list like any key."""
    for line in ("keys list", "count", "exists list", "ttl list --set 1h"):
        run(kvctl, cluster.endpoints(), *line.split()).check_returncode()
    expect("the list after a touch", say(cluster, "n2", ("lindex", "list", 700)), [GROW[-1]])
    ask(kvctl, cluster.endpoints(), "del", "list")
    await_that("its parts are gone", lambda: cluster.stored_parts() == 0)


def upgrade(cluster: RespCluster, new: Path, gains_collections: bool) -> None:
    fields, replies = dict(FIELDS), released_replies(cluster, "n1")
    gains_groups = isinstance(say(cluster, "n1", ("xgroup", "help"))[0], Error)
    say(cluster, "n1", ("hset", "large", *(word for pair in fields.items() for word in pair)))
    for node in cluster.nodes:
        cluster.stop(node)
        cluster.start(node, new / "kvd")
        await_that(f"{node} is upgraded", cluster.is_ready)
        if node == cluster.nodes[-1]:
            await_that("all nodes take messages", lambda: all(
                say(cluster, each, ("publish", "news", "a")) == [0] for each in cluster.nodes))
        elif gains_collections:
            check_refused(cluster, node)
        if gains_groups and node != cluster.nodes[-1]:
            check_group_refused(cluster, node)
        check_as_released(cluster, replies, fields)
    expect("errors after the upgrade",
           [reply for reply in say(cluster, "n1", *GAINED) if isinstance(reply, Error)], [])


def check_redis_port(old: Path, new: Path, folder: Path) -> None:
    if b"--resp-listen" not in subprocess.check_output([old / "kvd", "--help"]):
        return
    (folder / "target").mkdir()
    cluster, target = RespCluster(folder), RespCluster(folder / "target", ("n1",))
    try:
        cluster.start_all(old / "kvd")
        gains_collections = say(cluster, "n1", ("llen", "list")) != [0]
        upgrade(cluster, new, gains_collections)
        check_watch(old / "kvctl", cluster)
        target.start_all(new / "kvd")
        if gains_collections:
            check_not_allowed(cluster)
        else:
            expect("a list that fits a value", say(cluster, "n1", GROW), [703])
        check_tools(old / "kvctl", cluster, target, folder / "small")
        print("hashes and scripts are as they were, and the release copies every type")
        allow_large(cluster)
        check_watch(old / "kvctl", cluster)
        if gains_collections:
            check_tools_stop(old / "kvctl", new / "kvctl", cluster, target, folder / "stopped")
        else:
            check_tools(old / "kvctl", cluster, target, folder / "released")
        check_tools(new / "kvctl", cluster, target, folder / "large")
        check_names_work(old / "kvctl", cluster)
        print("the release copies a large list whole or stops, and this build copies it")
        if not gains_collections:
            check_groups_stay_out(new / "kvctl", old / "kvd", cluster, folder / "old",
                                  TO_OLD_CLUSTER)
            check_groups_stay_out(old / "kvctl", new / "kvd", cluster, folder / "held")
            print("no copy brings consumer groups below their feature level")
    finally:
        cluster.end()
        target.end()
    sample = subprocess.check_output([old / "kvd", "--print-config=sample"])
    if b"max_command_bytes" in sample and b"max_value_bytes: 32MiB" not in sample:
        check_large_values(old, new, folder / "values")
        print("large values wait for the end of the upgrade, and the release copies them")
