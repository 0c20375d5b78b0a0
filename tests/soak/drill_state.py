"""What a drill keeps in its folder from one run to the next."""

import json
import sys
from dataclasses import asdict, dataclass, field
from pathlib import Path

FILE = "drill.json"


@dataclass
class State:
    size: int
    put_size: int
    ports: list[int] = field(default_factory=list)
    filled_blocks: int = 0
    puts: int = 0  # Those with lower numbers are acknowledged.
    puts_in_backup: int | None = None  # None: there is no backup.

    def save(self, folder: Path) -> None:
        new = folder / f"{FILE}.new"
        new.write_text(json.dumps(asdict(self)), encoding="utf-8")
        new.replace(folder / FILE)


def load_state(folder: Path, size: int, put_size: int) -> State:
    """The drill deletes files in its folder, so it refuses one with other content."""
    folder.mkdir(parents=True, exist_ok=True)
    if not any(folder.iterdir()):
        State(size, put_size).save(folder)
    if not (folder / FILE).exists():
        sys.exit(f"{folder} is neither empty nor the folder of a drill; choose another --dir")
    state = State(**json.loads((folder / FILE).read_text(encoding="utf-8")))
    if (state.size, state.put_size) != (size, put_size):
        sys.exit(f"{folder} has a drill of {state.size} bytes with --put-size {state.put_size}; "
                 "give these sizes, or another --dir")
    return state
