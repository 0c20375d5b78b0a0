"""Single measurements of one cluster."""

import re
import time
from pathlib import Path

import upkeep
from fleet import STEADY, VETERAN, Fleet
from life import RECORDS, Life
from samples import disk_bytes, open_files
from units import KIB, MIB

DISK = "disk after merging (MiB)"
TOPOLOGY = "topology (bytes)"


def _memory_mib(pid: int) -> float:
    """Without the pages of programs and libraries, which would dilute a ratio."""
    status = Path(f"/proc/{pid}/status").read_text(encoding="utf-8")
    return sum(map(int, re.findall(r"(?:RssAnon|VmSwap):\s*(\d+)", status))) * KIB / MIB


def _cpu_ms(fleet: Fleet, *nodes: str) -> float:
    return 1000 * fleet.cpu_seconds(*nodes)


def sizes(life: Life) -> dict[str, float]:
    pid, data = life.fleet.pid(STEADY), life.fleet.data_dir(STEADY)
    return {"node's memory (MiB)": _memory_mib(pid),
            "node's allocated heap (MiB)": life.fleet.heap_bytes(STEADY) / MIB,
            "node's open files": open_files(pid),
            DISK: disk_bytes(data, without="RESERVE") / MIB,
            TOPOLOGY: (data / "TOPOLOGY").stat().st_size,
            **{f"{each.language} client's memory (MiB)": _memory_mib(each.pid)
               for each in life.residents}}


def idle(fleet: Fleet) -> float:
    before, began = _cpu_ms(fleet, STEADY), time.monotonic()
    time.sleep(2)
    return (_cpu_ms(fleet, STEADY) - before) / (time.monotonic() - began)


def operation(kind: str, fleet: Fleet) -> float:
    """There is one caller, so that the cost does not depend on batching."""
    before = _cpu_ms(fleet)
    result = fleet.rows(f"bench --records {RECORDS} --mix {kind}=100 --keys uniform --no-load "
                        f"--threads 1 --duration 700ms --seed {time.monotonic_ns() % 10**9}")
    return 1000 * (_cpu_ms(fleet) - before) / result[-1]["operations"][kind]["answered"]


def full_scan(fleet: Fleet) -> float:
    """This also passes over whatever the deleted keys have left."""
    before = _cpu_ms(fleet)
    fleet.kvctl("count")
    return _cpu_ms(fleet) - before


def start(fleet: Fleet) -> float:
    upkeep.restart(fleet, VETERAN)
    return _cpu_ms(fleet, VETERAN)


def join(fleet: Fleet) -> float:
    before = _cpu_ms(fleet)
    upkeep.join(fleet)
    spent = _cpu_ms(fleet) - before
    upkeep.retire_third(fleet)
    return spent
