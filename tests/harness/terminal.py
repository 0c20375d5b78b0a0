"""A program on a terminal of 80 columns, for checks in Python."""

import fcntl
import os
import pty
import select
import signal
import struct
import termios
import time

from .waiting import PATIENCE


class Terminal:
    """The program leads a session of its own, as a login shell does."""

    def __init__(self, command: list[str], environment: dict[str, str]) -> None:
        self.seen = b""
        self._awaited = 0
        self._code: int | None = None
        self._pid, self._fd = pty.fork()
        if self._pid == 0:
            fcntl.ioctl(0, termios.TIOCSWINSZ, struct.pack("HHHH", 24, 80, 0, 0))
            signal.signal(signal.SIGINT, signal.SIG_DFL)
            os.execvpe(command[0], command, environment)

    def type(self, keys: bytes) -> None:
        os.write(self._fd, keys)

    def send(self, number: int) -> None:
        os.kill(self._pid, number)

    def expect(self, text: bytes) -> None:
        """Waits until the text is shown, after what was expected before."""
        deadline = time.monotonic() + PATIENCE
        while text not in self.seen[self._awaited:]:
            if not self._read() or time.monotonic() > deadline:
                raise AssertionError(f"{text!r} is not in {self.seen!r}")
        self._awaited = self.seen.index(text, self._awaited) + len(text)

    def wait(self) -> int:
        """The exit code, or minus the signal."""
        deadline = time.monotonic() + PATIENCE
        while self._code is None:
            if time.monotonic() > deadline:
                raise AssertionError(f"it still runs, and has shown {self.seen!r}")
            if not self._read():
                time.sleep(0.01)
            ended, status = os.waitpid(self._pid, os.WNOHANG)
            self._code = os.waitstatus_to_exitcode(status) if ended else None
        return self._code

    def echoes(self) -> bool:
        return bool(termios.tcgetattr(self._fd)[3] & termios.ECHO)

    def close(self) -> None:
        if self._code is None:
            os.killpg(self._pid, signal.SIGKILL)
            os.waitpid(self._pid, 0)
        os.close(self._fd)

    def _read(self) -> bool:
        """False: nobody has the terminal any more."""
        try:
            if select.select([self._fd], [], [], 0.05)[0]:
                self.seen += os.read(self._fd, 65536)
        except OSError:
            return False
        return True
