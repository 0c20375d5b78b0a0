"""Ranges of keys as they were at one moment."""

from ..v1 import kv_pb2 as pb
from .arguments import Data, Range, Seconds, to_bytes, to_range
from .caller import Caller
from .owned_snapshot import OwnedSnapshot
from .scan import Scan
from .writes import MAX_RANGES


class BaseSnapshot:
    def __init__(
        self,
        caller: Caller,
        ranges: tuple[Data | Range, ...],
        token: bytes | None,
        timeout: Seconds | None,
    ) -> None:
        self._caller = caller
        self._ranges = [to_range(each) for each in ranges]
        self._timeout = caller.timeout(timeout)
        self._token = b"" if token is None else to_bytes(token, "the token")
        self._owned: OwnedSnapshot | None = None  # Not set if it was opened by a token.
        self._is_closed = False
        if token is not None and not self._token:
            raise ValueError("the token is empty; give that of a snapshot, or None for a new one")
        if token is None and not 1 <= len(ranges) <= MAX_RANGES:
            raise ValueError(f"the snapshot has {len(ranges)} ranges; give 1 to {MAX_RANGES}")

    @property
    def token(self) -> bytes:
        """Opens this snapshot in any client: `client.snapshot(token=token)`."""
        if self._is_closed or not self._token:
            raise ValueError("the snapshot is closed, or was not awaited; take a new one")
        return self._token

    def detach(self) -> bytes:
        """Returns the token, and leaves the snapshot to expire a minute after its last use."""
        if self._owned:
            self._owned.detach()
        return self.token

    async def _open(self) -> None:
        if not self._token:
            self._owned = await OwnedSnapshot.take(
                self._caller, self._ranges, self._timeout, replicated=True
            )
            self._owned.keep_alive(is_private=False)
            self._token = self._owned.token

    def _scan(
        self,
        wanted: Range,
        values: bool = True,
        reverse: bool = False,
        limit: int | None = None,
    ) -> Scan:
        keys = to_range(wanted)
        if len(self._ranges) == 1 and keys == pb.KeyRange():
            keys = self._ranges[0]
        bounds = keys.prefix, keys.start, keys.end
        scan = Scan(self._caller, *bounds, values, False, self._timeout, reverse, limit)
        return scan.of_snapshot(self.token, self._owned)

    async def _close(self) -> None:
        self._is_closed = True
        if self._owned:
            await self._owned.release()
