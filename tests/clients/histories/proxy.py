"""nginx on the loopback of a program's host, with one port for each node.

A client without the option `insecure` uses only loopback, so it cannot get around the proxy.
"""

import contextlib
import os
import shutil
import signal
import subprocess
from pathlib import Path
from typing import Iterator

from harness.hosts import on_host
from hosts import NODES, address_of

NGINX = shutil.which("nginx", path=f"{os.environ['PATH']}:/usr/sbin")

# A stream is reset after 600 bytes of requests, and a connection gets a GOAWAY after 5 calls.
_STRICT = "client_max_body_size 600; keepalive_requests 5;"
_RESET = "client intended to send too large chunked body"


def proxy_address_of(node: str) -> str:
    return f"127.0.0.1:{7000 + NODES.index(node)}"


def temp_paths(folder: Path) -> str:
    return "".join(f"{kind}_temp_path '{folder}/nginx';\n"
                   for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))


class Proxy:
    def __init__(self, host: str, folder: Path) -> None:
        self._host = host
        self._folder = folder
        self._file = folder / f"nginx-{host}.conf"
        self._log = folder / f"nginx-{host}.txt"
        self._write_file("")
        assert NGINX
        self._process = subprocess.Popen([*on_host(host), NGINX, "-e", self._log, "-c", self._file])

    def reload(self, is_strict: bool) -> None:
        """Each connection gets a GOAWAY, and is closed half a second later."""
        self._write_file(_STRICT if is_strict else "")
        self._process.send_signal(signal.SIGHUP)

    @contextlib.contextmanager
    def hung(self) -> Iterator[None]:
        """All connections break. New ones are accepted, and are served only afterwards."""
        pid = self._process.pid
        self._process.send_signal(signal.SIGSTOP)
        for worker in Path(f"/proc/{pid}/task/{pid}/children").read_text().split():
            os.kill(int(worker), signal.SIGKILL)
        yield
        self._process.send_signal(signal.SIGCONT)

    def resets(self) -> int:
        with open(self._log, encoding="utf-8", errors="replace") as log:
            return sum(_RESET in line for line in log)

    def _write_file(self, limits: str) -> None:
        paths = temp_paths(self._folder)
        servers = "".join(
            f"upstream {node} {{ server {address_of(node)}; keepalive 8; }}\n"
            f"server {{ listen {proxy_address_of(node)} http2;"
            f" location / {{ grpc_pass grpc://{node}; }} }}\n" for node in NODES)
        draft = self._file.with_suffix(".new")
        draft.write_text(f"daemon off; user root; pid /run/nginx-{self._host}.pid;\n"
                         f"error_log '{self._log}'; worker_shutdown_timeout 500ms; events {{}}\n"
                         f"http {{ access_log off; {limits}\n{paths}{servers}}}\n",
                         encoding="utf-8")
        draft.replace(self._file)
