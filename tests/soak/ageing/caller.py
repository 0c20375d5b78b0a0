"""A Redis client that connects again after an error: an unknown outcome ends a connection."""

import time
from typing import Any

from fleet import Fleet
from harness import PATIENCE, Word
from loads import Outage, ask


class Caller:
    def __init__(self, fleet: Fleet) -> None:
        self._fleet = fleet
        self._client = fleet.connect()

    def __enter__(self) -> "Caller":
        return self

    def __exit__(self, *_: object) -> None:
        self._client.close()

    def ask(self, *commands: tuple[Word, ...]) -> Any:
        """Returns the last reply, or raises an Outage."""
        try:
            return ask(self._client, *commands)
        except (Outage, ConnectionError) as error:
            print(f"         {commands[0][0]!s} has failed: {error}", flush=True)
            self._client.close()
            time.sleep(0.2)
            self._client = self._fleet.connect()
            raise Outage(error) from error

    def insist(self, *commands: tuple[Word, ...]) -> Any:
        """Repeats idempotent commands through a failover."""
        deadline = time.monotonic() + PATIENCE
        while True:
            try:
                return self.ask(*commands)
            except Outage:
                if time.monotonic() > deadline:
                    raise
