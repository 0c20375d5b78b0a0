"""The scans of a transaction function, within the limits of what a commit can check."""

from collections.abc import Callable

from ..errors import RefusedError
from ..results import Entry
from .arguments import NO_LIMIT, Range, quoted, to_range
from .reader import Reader, ScannedRange
from .scan import MAX_STAMPED_KEYS, Scan
from .workspace import Workspace
from .writes import MAX_ITEMS, MAX_RANGES


async def read_range(
    reader: Reader,
    workspace: Callable[[], Workspace],
    wanted: Range,
    reverse: bool = False,
    limit: int = NO_LIMIT,
    to_delete: bool = False,
) -> list[Entry]:
    """`workspace` raises once the function has ended, which it may do during a read."""
    keys = to_range(wanted)
    prefix, start, end = keys.prefix, keys.start, keys.end

    def contains(key: bytes) -> bool:
        return key.startswith(prefix) and start <= key and (not end or key < end)

    scanned = ScannedRange(prefix, start, end)
    workspace().ranges[scanned] = None
    await reader.prepare_scan(scanned)
    most = MAX_ITEMS if to_delete else MAX_STAMPED_KEYS
    count = min(limit + workspace().deletions_in(contains), most + 1)
    options = not to_delete, False, reader.time_left(), reverse, count
    scan = Scan(reader.caller, prefix, start, end, *options).stamped()
    entries: list[Entry] = []
    while not scan.is_done:
        entries += await scan.next_page()
        if to_delete and len(entries) > most:
            raise _too_much(f"the prefix {quoted(prefix)} has more than {most} keys to delete")
        _check_limits(workspace(), scan.stamps, len(entries))
    if to_delete:  # The values were not read, and the run may have incremented some.
        entries = [Entry(entry.key, b"0", entry.version) for entry in entries]
    if scan.has_more():  # Nothing is known about the keys behind the last one.
        start, end = (entries[-1].key, end) if reverse else (start, entries[-1].key + b"\0")
    if not (reverse and scan.has_more()):
        workspace().checked_ranges.add(scanned)
    found = workspace().learn_range(contains, entries, scan.stamps)
    return (found[::-1] if reverse else found)[:limit]


def _check_limits(workspace: Workspace, stamps: list[bytes], keys: int) -> None:
    new = set(stamps) - workspace.stamps.keys()
    if len(workspace.stamps) + len(new) > MAX_RANGES:
        raise _too_much(f"the transaction scans more than {MAX_RANGES} ranges or pages of 3 MiB")
    if new and workspace.stamped_keys + keys > MAX_STAMPED_KEYS:
        raise _too_much(f"the transaction scans more than {MAX_STAMPED_KEYS} keys")


def _too_much(what: str) -> RefusedError:
    message = f"{what}, which is the limit; not written; divide the work among transactions"
    return RefusedError(message, reason="BAD_REQUEST", metadata={"field": "items"})
