"""Writes beside whatever else happens to a cluster."""

import subprocess
import threading
from pathlib import Path


class Writer:
    """Puts one key after the other, with the clients in turn, until it is told to end."""

    def __init__(self, clients: tuple[Path, ...], endpoints: str) -> None:
        self.written: list[str] = []
        self.failed: list[str] = []
        self._clients = clients
        self._endpoints = endpoints
        self._ended = threading.Event()
        self._thread = threading.Thread(target=self._write)
        self._thread.start()

    def _write(self) -> None:
        number = 0
        while not self._ended.is_set():
            number += 1
            key = f"written-{number}"
            ran = subprocess.run([self._clients[number % len(self._clients)], "-e", self._endpoints,
                                  "put", key, key], capture_output=True, text=True, check=False)
            if ran.returncode == 0:
                self.written.append(key)
            else:
                self.failed.append(ran.stderr)

    def end(self) -> None:
        self._ended.set()
        self._thread.join()
