"""What surrounds the parts of a drill: the steady load, the measurements and their bounds."""

import contextlib
import math
import threading
from pathlib import Path
from typing import Iterator

import loads
from drill_data import STEADY_PUTS_PER_SECOND, Puts
from drill_meters import Peaks, Report, Traffic, mib, sampling
from drill_nodes import DrillNodes
from drill_state import State
from harness import KVD, answers
from harness.fixtures import meanwhile
from units import GIB, MIB

# The rules of deploy/manual/reference/capacity.md.
MAX_MEMORY = 1.2 * GIB
MAX_LOG_BEYOND_RETENTION = GIB

MAX_RECEIVED_PER_MISSED = 1.5
OTHER_TRAFFIC = 2 * MIB  # Heartbeats, and the transfers between accounts.
SNAPSHOTS = "kvd_raft_snapshots_sent_total"


class Run:
    def __init__(self, folder: Path, state: State, away: int, log_retention: int) -> None:
        self.folder, self.state, self.away, self.log_retention = folder, state, away, log_retention
        self.nodes = DrillNodes(folder, state.size, log_retention, state.ports)
        self.puts = Puts(state.put_size, state.puts)
        self.report = Report(folder / "report.txt")
        self._load_ended = threading.Event()
        self.save()

    def save(self) -> None:
        self.state.ports, self.state.puts = self.nodes.ports, self.puts.acknowledged
        self.state.save(self.folder)

    def stored_bytes(self) -> int:
        return self.state.size + self.puts.acknowledged_bytes()

    @contextlib.contextmanager
    def peaks_of(self, nodes: DrillNodes) -> Iterator[None]:
        peaks = Peaks(nodes, self.folder)
        with sampling(peaks.sample):
            yield
        self.report.add(str(peaks))
        self.report.fail_if(peaks.memory > MAX_MEMORY, f"memory exceeds {mib(MAX_MEMORY)}")
        max_log = self.log_retention + MAX_LOG_BEYOND_RETENTION
        self.report.fail_if(peaks.log > max_log, f"the log exceeds {mib(max_log)}")

    @contextlib.contextmanager
    def steady_load(self) -> Iterator[None]:
        """Checks at the end what the clients have written."""
        first = self.puts.acknowledged
        with self.nodes.connect() as client:
            earlier = loads.counted_transfers(client)
        transfers = loads.Repeated(self.nodes, loads.transfer, 0.2)
        clients = (transfers, loads.Repeated(self.nodes, loads.audit, 1),
                   loads.Repeated(self.nodes, self.puts.put, 1 / STEADY_PUTS_PER_SECOND))
        with meanwhile(*clients) as self._load_ended:
            yield
            done = {one: one.done for one in clients}  # A pause counts only when it has ended.
            self.nodes.await_that("all clients go on", lambda: self._load_ended.is_set()
                                  or all(one.done > done[one] for one in clients))
        with self.nodes.connect() as client:
            loads.check_transfers(client, transfers, earlier)
            self.puts.check(client, range(first, self.puts.acknowledged))
        self.report.add(f"{self.puts.acknowledged - first} puts and {transfers.done} transfers "
                        f"checked, {sum(one.failed for one in clients)} attempts failed, longest "
                        f"pause of a client {max(one.longest_pause for one in clients):.2f} s")

    def write(self, size: int, seconds: float = 0) -> None:
        """Raises the steady load until so much is written and the time is over."""
        self.puts.burst(size, seconds)
        while self.puts.is_bursting() and not self._load_ended.wait(0.1):
            pass

    def start(self, node: str) -> None:
        self.nodes.drop_page_cache(node)
        with self.report.timed(f"start of {node}"):
            self.nodes.start(node, KVD)
            self.nodes.await_that(f"{node} answers", lambda: answers(self.nodes.resp(node)))

    @contextlib.contextmanager
    def absence(self, node: str, from_log: bool = True) -> Iterator[Traffic]:
        """The body takes the node away and brings it back.

        Writes count as missed until it owns partitions again, because they share its links.
        """
        self.nodes.await_handback(node)
        traffic = Traffic(self.nodes, node)
        written = self.puts.acknowledged_bytes()
        sent = self._snapshots_sent(node)
        with sampling(traffic.sample):
            yield traffic
            with self.report.timed(f"then until {node} is ready"):
                self.nodes.await_ready()
            self.nodes.await_handback(node)
        missed = max(self.puts.acknowledged_bytes() - written, 1)
        snapshots = sum(count - sent.get(pid, 0)
                        for pid, count in self._snapshots_sent(node).items())
        self.report.add(f"{node} missed {mib(missed)} and received {mib(traffic.received)} "
                        f"({traffic.received / missed:.2f} times), snapshots: "
                        f"{'not counted by this kvd' if math.isnan(snapshots) else int(snapshots)}")
        if from_log:
            self.report.fail_if(snapshots > 0, f"{node} was sent snapshots")
            self.report.fail_if(traffic.received > MAX_RECEIVED_PER_MISSED * missed + OTHER_TRAFFIC,
                                f"{node} received far more than it missed")

    def _snapshots_sent(self, receiver: str) -> dict[int, float]:
        """By process, because a counter begins anew at a restart."""
        return {self.nodes.pid(node): self.nodes.metric(node, SNAPSHOTS)
                for node in self.nodes.nodes if node != receiver}
