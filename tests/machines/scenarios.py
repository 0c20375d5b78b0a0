"""What the nodes and kvctl do while the power may fail.

A phase that is about something that kvd does by itself, such as a merge, makes sure it happened.
"""

from typing import Callable, NamedTuple

from guest import WITHOUT_SYNCS
from stage import Stage

ONE = ("n1",)
THREE = ("n1", "n2", "n3")


def _require(holds: object, what: str) -> None:
    if not holds:
        raise RuntimeError(f"the scenario has missed its purpose: {what}")


def single(stage: Stage) -> None:
    with stage.phase("first start"):
        stage.start("n1")
        stage.writers.write(10)
    with stage.phase("rollover and flushes"):
        stage.writers.write(500)
        _require(stage.metric("n1", "kvd_storage_flushed_bytes_total"), "no flush")
        _require(len(stage.run("ls /mnt/n1/kvd/data/log").split()) > 1, "only one segment")
    with stage.phase("merges"):
        for _ in range(20):
            stage.writers.write(200)
            if has_merged := stage.metric("n1", "kvd_storage_compaction_written_bytes_total"):
                break
        _require(has_merged, "no merge")
        stage.writers.write(100)
    for name, signal in ("stop and start", "TERM"), ("start after kill -9", "KILL"):
        with stage.phase(name):
            stage.stop("n1", signal)
            stage.start("n1")
            stage.writers.write(20)


def recovery(stage: Stage) -> None:
    stage.start("n1")
    stage.writers.write(200)
    stage.tear_a_write_and_boot()
    with stage.phase("start after a power cut"):
        stage.mount()
        stage.start("n1")
        stage.writers.write(10)
        _require("torn by a crash" in stage.log_of("n1"), "the log was not torn")


def three(stage: Stage) -> None:
    with stage.phase("founding"):
        stage.start(*THREE)
        stage.await_ready()
        stage.writers.write(40)
    with stage.phase("a node is down"):
        stage.stop("n3", "KILL")
        stage.writers.write(300)
    with stage.phase("catching up"):
        stage.start("n3")
        stage.writers.write(30)
        stage.await_ready()
    with stage.phase("dropping replicas"):
        stage.run("kvctl replicas 1 --accept-fewer-replicas --yes")
        stage.writers.write(30)
        stage.run("kvctl jobs --watch")
    with stage.phase("snapshots"):
        sent_before = _snapshots_sent(stage)
        stage.run("kvctl replicas 3 --yes")
        stage.writers.write(30)
        stage.run("kvctl jobs --watch")
        _require(_snapshots_sent(stage) > sent_before, "no snapshot")


def _snapshots_sent(stage: Stage) -> float:
    return sum(stage.metric(node, "kvd_raft_snapshots_sent_total") for node in THREE)


def large(stage: Stage) -> None:
    stage.start(*THREE)
    stage.await_ready()
    stage.run("kvctl replicas 1 --accept-fewer-replicas --yes --wait")
    stage.writers.keys = 1000
    stage.writers.write(900)
    with stage.phase("snapshots as files") as phase:
        stage.run("kvctl replicas 2 --yes")
        stage.writers.write(30)
        stage.run("kvctl jobs --watch")
    _require(stage.recording.log().has(b"incoming-", since=phase.begin), "no file was ingested")


def upgrade(stage: Stage) -> None:
    stage.start(*THREE, program="/old/kvd")
    stage.await_ready()
    stage.writers.write(100)
    for index in (2, 1, 0):
        with stage.phase(f"upgrade of {THREE[index]}", old_nodes=THREE[:index]):
            stage.stop(THREE[index])
            stage.start(THREE[index])
            stage.await_ready()
            stage.writers.write(20)
            if index == 0:
                stage.await_highest_feature_level()
                stage.writers.write(20)


class Command(NamedTuple):
    """`afterwards` is what its user does after a power cut. $reported is set if it had ended."""

    script: str
    afterwards: str = ""


_BACKUP = "kvctl backup create backups --rate 0 --metrics-file backup.prom"
_VERIFY = "kvctl backup verify backups"
_PRUNE = "kvctl backup prune backups --keep 1"
_UNDO = "kvctl undo --yes || [ $? = 3 ]"  # 3: there is nothing to take back.
_TLS = ("{ mode: mutual, ca_file: /etc/kvd/tls/ca.pem, cert_file: /etc/kvd/tls/node.pem, "
        "key_file: /etc/kvd/tls/node.key }")
COMMANDS = {
    "context add": Command("unset KVCTL_ENDPOINTS; kvctl context add own -e 127.0.0.1:7400\n"
                           "kvctl context use own"),
    "first backup": Command(_BACKUP, f"{_BACKUP}; {_VERIFY}"),
    "next backup, and a pin": Command(f"{_BACKUP}; kvctl backup pin backups",
                                      f"{_VERIFY}; {_BACKUP}; {_VERIFY}"),
    "prune": Command(_PRUNE, f"{_VERIFY}; {_PRUNE}; {_VERIFY}"),
    "export, get --out": Command(
        "kvctl export all.jsonl; kvctl put small value; kvctl get small --out small",
        "[ -e all.jsonl ] || kvctl export all.jsonl --resume || kvctl export all.jsonl\n"
        '[ "$(wc -l <all.jsonl)" -ge "$(kvctl count load/)" ]'),
    "del --undo": Command("kvctl del --prefix load/ --undo --yes", _UNDO),
    "undo": Command("kvctl undo --yes", f'[ -n "$reported" ] || {_UNDO}'),
    "cert init": Command(f"sed '/^tls/c tls: {_TLS}' /etc/cluster.yaml >/tmp/tls.yaml\n"
                         "unset KVCTL_ENDPOINTS; kvctl cert init /tmp/tls.yaml"),
    "cert issue --renew": Command(
        "unset KVCTL_ENDPOINTS; kvctl cert issue node/n1 --config /tmp/tls.yaml --renew"),
}


def tools(stage: Stage) -> None:
    stage.start("n1")
    stage.writers.write(60)
    for name, command in COMMANDS.items():
        if "backup" in name:
            stage.writers.write(20)
        with stage.phase(name) as phase:
            phase.files_before = stage.files()
            stage.run(command.script)
        phase.files_after = stage.files()
    _require("backups" in str(phase.files_after), "kvctl's files are not seen")


def unsynced(stage: Stage) -> None:
    """A node whose syncs do nothing. If no cut loses its writes, the suite proves nothing."""
    stage.start("n1", program=f"{WITHOUT_SYNCS} /new/kvd")
    stage.writers.write(10)
    stage.run("sync")
    with stage.phase("writes"):
        stage.writers.write(40)


class Scenario(NamedTuple):
    play: Callable[[Stage], None]
    nodes: tuple[str, ...]


SCENARIOS = {play.__name__: Scenario(play, nodes) for play, nodes in (
    (three, THREE), (upgrade, THREE), (large, THREE), (single, ONE), (recovery, ONE), (tools, ONE),
    (unsynced, ONE))}
