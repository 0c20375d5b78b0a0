"""The parts of a drill. Each begins and ends with a healthy cluster."""

import shutil
import signal
import sys
import threading

import drill_data
import loads
from drill_meters import mib
from drill_nodes import NODES, DrillNodes, write_buffer
from drill_run import Run
from harness import KVD, Client
from samples import disk_bytes
from units import MIB

# Clients prefer the first node, so these faults are not those of their own connections.
_, SECOND, VICTIM = NODES
HANG_SECONDS = 5


def fill(run: Run) -> None:
    state, blocks = run.state, drill_data.blocks_of(run.state.size)
    filled = threading.Event()

    def write_next(client: Client) -> None:
        numbers = range(state.filled_blocks, blocks)[:drill_data.BLOCKS_AT_ONCE]
        if not numbers:
            return filled.set()
        drill_data.write_blocks(client, numbers)
        state.filled_blocks = numbers.stop
        run.save()
        if numbers.stop * 10 // blocks > numbers.start * 10 // blocks:
            print(f"{numbers.stop / blocks:.0%} filled", flush=True)

    keys = (blocks - state.filled_blocks) * drill_data.BLOCK_KEYS
    with run.report.timed(f"{keys} keys", keys * drill_data.VALUE_BYTES):
        loads.Repeated(run.nodes, write_next, 0)(filled)
    run.nodes.await_ready()


def hang(run: Run) -> None:
    for is_killed in (False, True):
        with run.absence(VICTIM):
            run.nodes.send_signal(VICTIM, signal.SIGSTOP)
            run.write(0, HANG_SECONDS)
            if is_killed:
                run.nodes.kill(VICTIM)
                run.start(VICTIM)
            else:
                run.nodes.send_signal(VICTIM, signal.SIGCONT)


def away(run: Run) -> None:
    with run.absence(VICTIM):
        run.nodes.kill(VICTIM)
        with run.report.timed(f"{VICTIM} is away"):
            run.write(run.state.size // 10, run.away)
        run.start(VICTIM)


def rolling(run: Run) -> None:
    for node in NODES:
        with run.absence(node):
            with run.report.timed(f"stop of {node}"):
                run.nodes.stop(node)
            run.start(node)


def replace(run: Run) -> None:
    with run.absence(VICTIM, from_log=False) as traffic:
        run.nodes.wipe(VICTIM)
        run.nodes.start(VICTIM, KVD)
        with run.report.timed("until the copy begins"):
            run.nodes.await_that(f"{VICTIM} receives data", lambda: traffic.received > MIB)
        with run.report.timed("copy", run.stored_bytes()):
            run.nodes.await_ready()


def _check_every_key(run: Run, nodes: DrillNodes, puts: int) -> None:
    keys = run.state.filled_blocks * drill_data.BLOCK_KEYS + puts
    with run.report.timed(f"{keys} keys read and compared"), nodes.connect() as client:
        drill_data.check_blocks(client, run.state.filled_blocks)
        run.puts.check(client, range(puts))
        loads.audit(client)


def verify(run: Run) -> None:
    with run.report.timed("kvctl verify", run.stored_bytes()):
        run.nodes.kvctl("verify")
    _check_every_key(run, run.nodes, run.puts.acknowledged)


def backup(run: Run) -> None:
    run.state.puts_in_backup = None
    shutil.rmtree(run.folder / "backups", ignore_errors=True)  # Or its values would be reused.
    puts, size = run.puts.acknowledged, run.stored_bytes()
    with run.report.timed("kvctl backup create", size):
        run.nodes.kvctl("backup create backups --cut --rate 0")
    with run.report.timed("kvctl backup verify", size):
        run.nodes.kvctl("backup verify backups")
    run.state.puts_in_backup = puts


def restore(run: Run) -> None:
    puts = run.state.puts_in_backup
    if puts is None:
        sys.exit(f"{run.folder} has no backup; run the part backup first")
    folder = run.folder / "restored"
    shutil.rmtree(folder, ignore_errors=True)
    folder.mkdir()
    target = DrillNodes(folder, run.state.size, run.log_retention, ports=[])
    with target.running(), run.peaks_of(target):
        with run.report.timed("kvctl restore", run.state.size + puts * run.state.put_size):
            target.kvctl("restore ../backups")
        _check_every_key(run, target, puts)
    shutil.rmtree(folder)


def budget(run: Run) -> None:
    live = run.log_retention // 2  # The other half is for entries that nobody needs any more.
    with run.absence(VICTIM, from_log=False):
        run.nodes.kill(VICTIM)
        # The entries of the last four flushes stay anyway, and do not count as retained.
        run.write(live + 5 * write_buffer(run.state.size))
        retained = run.nodes.metric(SECOND, "kvd_raft_retained_log_bytes")
        run.nodes.kill(SECOND)
        log = disk_bytes(run.nodes.data_dir(SECOND) / "log")
        run.report.add(f"{SECOND} retains {mib(retained)} in a log of {mib(log)}, with a budget of "
                       f"{mib(run.log_retention)}")
        run.report.fail_if(not retained > live / 2, "the budget is far from full")
        run.start(SECOND)
        with run.report.timed("then until writes go on"):
            run.write(MIB)
        run.start(VICTIM)


PARTS = {part.__name__: part
         for part in (fill, hang, away, rolling, replace, verify, backup, restore, budget)}
