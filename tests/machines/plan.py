"""Chooses the cuts: equally many for each phase, as far as it has them, and none twice."""

import itertools
import random
from typing import Iterable, Iterator, TypeVar

from block_log import BlockLog, Cut, Kept
from recording import Phase, Recording

T = TypeVar("T")


def _in_turn(sources: Iterable[Iterator[T]]) -> Iterator[T]:
    for items in itertools.zip_longest(*sources):
        yield from (item for item in items if item is not None)


def _ways_to_cut(log: BlockLog, flush: int) -> list[Kept]:
    """Leaves out the ways that give the same disk as NONE, at this flush or at the next."""
    writes = log.flushes[flush].writes
    torn = [Kept.SECTORS, Kept.HALVES] if writes else []
    return [Kept.NONE, *torn, *([Kept.WRITES] if len(writes) > 1 else [])]


def _cuts_of(log: BlockLog, phase: Phase, seed: int) -> Iterator[Cut]:
    """First the moment after the phase's last success. Then two of three cuts hit the journal."""
    flushes = [number for number, flush in enumerate(log.flushes)
               if phase.begin <= flush.position < phase.end]
    first = Cut(next(n for n in flushes if log.flushes[n].position >= phase.done), Kept.NONE, seed)
    cuts = [Cut(flush, kept, seed) for flush in flushes for kept in _ways_to_cut(log, flush)]
    cuts.remove(first)
    random.Random(f"{phase.name} {seed}").shuffle(cuts)
    of_journal = (cut for cut in cuts if log.writes_journal(cut.flush))
    others = (cut for cut in cuts if not log.writes_journal(cut.flush))
    yield first
    yield from _in_turn([of_journal, others, of_journal])


def choose_cuts(recordings: list[Recording], count: int, seed: int) -> dict[str, list[Cut]]:
    """By the name of their recording, in the order of their flushes."""
    phases: list[Iterator[tuple[str, Cut]]] = []
    for recording in recordings:
        log = recording.log()
        phases += [zip(itertools.repeat(recording.name), _cuts_of(log, phase, seed))
                   for phase in recording.phases]
    chosen: dict[str, list[Cut]] = {recording.name: [] for recording in recordings}
    for name, cut in itertools.islice(_in_turn(phases), count):
        chosen[name].append(cut)
    return {name: sorted(cuts, key=lambda cut: cut.flush) for name, cuts in chosen.items()}
