"""Starts the nodes, without a guest, on the files that a power cut has left, and checks them."""

import contextlib
import hashlib
import io
import os
import subprocess
from pathlib import Path

from harness import KVCTL, KVD, PATIENCE
from nodes import VolumeCluster, resp_port
from recording import Digests, Phase, Recording
from scenarios import COMMANDS
from writers import ask_all, check_acks


class _MixedCluster(VolumeCluster):
    """Each node starts with the release that it had installed."""

    programs: dict[str, Path]

    def start(self, node: str, kvd: Path = KVD) -> None:
        super().start(node, self.programs.get(node, kvd))


def _digests(home: Path) -> Digests:
    return {str(file.relative_to(home)): hashlib.md5(file.read_bytes()).hexdigest()
            for file in home.rglob("*") if file.is_file()}


def _check_files(found: Digests, phase: Phase, is_reported: bool) -> None:
    """Before a command has ended, a file may still be the old one, or have been moved aside."""
    for path, new in phase.files_after.items():
        old = phase.files_before.get(path)
        is_excused = not is_reported and (old is None or old in found.values())
        if found.get(path) != new and not is_excused:
            raise RuntimeError(f"{path} {'has other content' if path in found else 'is missing'}")


def _run(script: str, environment: dict[str, str]) -> None:
    path = {"PATH": f"{KVCTL.parent}:{os.environ['PATH']}", "KVCTL_TIMEOUT": f"{PATIENCE}s"}
    ran = subprocess.run(["sh", "-exc", script], env=environment | path, cwd=environment["HOME"],
                         stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                         stderr=subprocess.STDOUT, text=True, check=False)
    if ran.returncode != 0:
        raise RuntimeError(f"exit code {ran.returncode} of:\n{ran.stdout[-2000:]}")


def _check(recording: Recording, position: int, cluster: VolumeCluster) -> None:
    phase = recording.phase_at(position)
    environment = cluster.kvctl_environment()
    address = f"127.0.0.1:{resp_port('n1')}"
    with contextlib.redirect_stdout(io.StringIO()):
        cluster.start_all()
    if command := COMMANDS.get(phase.name):
        is_reported = position >= phase.done
        _check_files(_digests(Path(environment["HOME"])), phase, is_reported)
        _run(f"kvctl context list\n{command.afterwards}",
             environment | {"reported": "yes" if is_reported else ""})
    check_acks(address, (ack for ack in recording.acks if ack.position <= position))
    ask_all(address, [("set", f"probe/{key}", "") for key in range(64)])
    _run(f"kvctl wait --ready --nodes {len(cluster.nodes)}; kvctl verify", environment)


def fault_of(recording: Recording, position: int, volumes: Path, old_kvd: Path) -> str:
    """What is wrong after a cut at that position; empty if nothing is. Adds the nodes' logs."""
    cluster = _MixedCluster(volumes, recording.nodes, volumes)
    cluster.programs = dict.fromkeys(recording.phase_at(position).old_nodes, old_kvd)
    try:
        _check(recording, position, cluster)
    except (RuntimeError, OSError, SystemExit) as fault:  # The harness exits if it waits in vain.
        return str(fault)
    finally:
        cluster.end()
    return ""
