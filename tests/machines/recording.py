"""What a scenario leaves in its folder: the volumes at its start, the block log, and notes."""

import json
from dataclasses import asdict, dataclass, field
from pathlib import Path

from block_log import BlockLog
from disks import Volumes
from nodes import KVCTL_VOLUME
from writers import Ack

Digests = dict[str, str]  # MD5 by path.


@dataclass
class Phase:
    """`begin`, `done` and `end` are positions. At least one flush lies between the last two."""

    name: str
    begin: int
    done: int = 0
    end: int = 0
    old_nodes: list[str] = field(default_factory=list)  # They have the earlier release installed.
    files_before: Digests = field(default_factory=dict)  # In kvctl's home, around a command.
    files_after: Digests = field(default_factory=dict)


class Recording:
    def __init__(self, folder: Path, nodes: tuple[str, ...]) -> None:
        self.folder = folder
        self.name = folder.name
        self.scenario, _, self.file_system = folder.name.rpartition("-")
        self.nodes = nodes
        self.log_file = folder / "block.log"
        self.phases: list[Phase] = []
        self.acks: list[Ack] = []
        self.source = ""  # A digest of what was recorded. Empty until the recording is complete.
        self._notes = folder / "notes.json"

    def start(self) -> Volumes:
        return Volumes(self.folder / "start", (*self.nodes, KVCTL_VOLUME))

    def log(self) -> BlockLog:
        return BlockLog(self.log_file)

    def phase_at(self, position: int) -> Phase:
        return next(phase for phase in self.phases if phase.begin <= position < phase.end)

    def save(self) -> None:
        notes = {"source": self.source, "phases": list(map(asdict, self.phases)), "acks": self.acks}
        self._notes.write_text(json.dumps(notes), encoding="utf-8")

    def load(self) -> None:
        if self._notes.exists():
            notes = json.loads(self._notes.read_text(encoding="utf-8"))
            self.source = notes["source"]
            self.phases = [Phase(**phase) for phase in notes["phases"]]
            self.acks = [Ack(*ack) for ack in notes["acks"]]
