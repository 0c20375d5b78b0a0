"""The guest in which a scenario runs while its block writes are recorded."""

import contextlib
import re
from pathlib import Path
from typing import Iterator, Sequence

from block_log import Cut, Kept
from disks import Replay, drive, file_node
from guest import Guest, Image
from harness import ROOT, Client
from nodes import KVCTL_VOLUME, VolumeCluster, resp_port
from recording import Digests, Phase, Recording
from writers import Writers

_MOUNTS = Path("/mnt")


class Stage:
    """Fills a recording. Only the writes within a phase are cut later."""

    def __init__(self, recording: Recording, image: Image, scratch: Path) -> None:
        self.recording = recording
        self.writers = Writers([], self.position)
        self._image = image
        self._scratch = scratch
        self._cluster = VolumeCluster(scratch, recording.nodes, _MOUNTS)
        recording.acks = self.writers.acks
        recording.start().format(recording.file_system)
        self._boot()
        self.mount()
        self._guest.run(f"mkdir {self._cluster.kvctl_environment()['HOME']}; sync")

    def _boot(self) -> None:
        disk, log = self._scratch / "disk", self.recording.log_file
        self.recording.start().join_into(disk)
        log.write_bytes(b"")
        logged: dict[str, object] = {"driver": "blklogwrites", "file": file_node(disk),
                                     "log": file_node(log)}
        self._guest = Guest(self._image, self.recording.folder / "console", drive("disk", logged),
                            ports=[resp_port("n1")])
        self.writers.addresses = [self._guest.address(resp_port("n1"))] * 4
        settings = self._cluster.file.read_text(encoding="utf-8")
        self._guest.run(f"cat >/etc/cluster.yaml <<'END'\n{settings}END")

    def mount(self) -> None:
        for number, name in enumerate(self.recording.start().names, start=1):
            self._guest.run(f"mkdir {_MOUNTS}/{name}; mount -t {self.recording.file_system} "
                            f"/dev/vda{number} {_MOUNTS}/{name}")

    def end(self) -> None:
        logs = self._guest.output("tail -n 10000 /tmp/*.log")
        (self.recording.folder / "nodes.log").write_bytes(logs)
        self._guest.cut_power()

    def position(self) -> int:
        return self.recording.log_file.stat().st_size

    @contextlib.contextmanager
    def phase(self, name: str, old_nodes: Sequence[str] = ()) -> Iterator[Phase]:
        print(f"{self.recording.name}: recording {name}", flush=True)
        phase = Phase(name, self.position(), old_nodes=list(old_nodes))
        yield phase
        phase.done = self.position()
        # The sync of another file commits the journal, as happens every few seconds anyway. A file
        # that kvctl has renamed without a sync is then empty on the disk.
        self._guest.run(f"echo | dd of={_MOUNTS}/{KVCTL_VOLUME}/other conv=fsync")
        phase.end = self.position()
        self.recording.phases.append(phase)

    def run(self, script: str) -> str:
        """In kvctl's home."""
        variables = " ".join(map("=".join, self._cluster.kvctl_environment().items()))
        return self._guest.run(f"export {variables}; cd\n{script}")

    def files(self) -> Digests:
        lines = self.run("find . -type f -exec md5sum {} +").splitlines()
        return {path: digest for digest, path in (line.split("  ./") for line in lines)}

    def start(self, *nodes: str, program: str = "/new/kvd") -> None:
        for node in nodes:
            self._guest.run(f"{program} --config /etc/cluster.yaml --node {node} "
                            f">>/tmp/{node}.log 2>&1 & echo $! >/tmp/{node}.pid")

    def stop(self, node: str, signal: str = "TERM") -> None:
        self._guest.run(f"pid=$(cat /tmp/{node}.pid); kill -{signal} $pid\n"
                        "while grep -qs '^State:.[^Z]' /proc/$pid/task/*/status\n"
                        "do sleep 0.2; done")

    def await_ready(self) -> None:
        self.run(f"kvctl wait --ready --nodes {len(self.recording.nodes)}")

    def await_highest_feature_level(self) -> None:
        features = (ROOT / "common/features.h").read_text(encoding="utf-8")
        (level,) = re.findall(r"kFeatureLevel = (\d+);", features)
        self.run(f"until kvctl ping -o json | grep -E 'feature_level\": ?{level}\\b'\n"
                 "do sleep 0.5; done")

    def metric(self, node: str, name: str) -> float:
        page = self._guest.run(f"wget -qO- http://{self._cluster.http(node)}/metrics")
        return sum(map(float, re.findall(rf"(?m)^{name}(?:{{.*}})? (\S+)$", page)))

    def log_of(self, node: str) -> str:
        return self._guest.run(f"cat /tmp/{node}.log")

    def tear_a_write_and_boot(self) -> None:
        """Begins the recording anew, from a power cut in the middle of a batch of the log."""
        mark = b"this write is torn"
        with Client(self.writers.addresses[0]) as client:
            client("set", "torn", mark * 3000)
        self._guest.cut_power()
        log = self.recording.log()
        cut = Cut(log.first_flush_of(mark), Kept.NONE, seed=0)
        replay = Replay(self.recording.start(), log, self._scratch)
        replay.go_to(cut)
        replay.state.apply(log, log.pieces_up_to(mark, cut.flush))
        self.recording.start().copy_from(replay.state)
        self.recording.acks[:] = [ack._replace(position=0) for ack in self.recording.acks
                                  if ack.position <= log.flushes[cut.flush].position]
        self.recording.phases.clear()
        self._boot()
