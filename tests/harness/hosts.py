"""Hosts on one machine, for a function that run_isolated() runs. They end with that function.

A Host has no link at first. A Network makes hosts whose links delay packets and can be cut, and a
ClusterOnHosts runs each node on the host of its name.
"""

import contextlib
import ctypes
import fcntl
import mmap
import os
import struct
import subprocess
import tempfile
from pathlib import Path
from typing import Callable, Iterable, Iterator

from .cluster import Cluster
from .isolation import SCRATCH, cover
from .programs import compile_c

CLIENTS = "clients"  # The host of this process.
CLIENT_PORT, HTTP_PORT = 7400, 7480
MAX_PACKET_BYTES = 9000  # As in relay.c.

TUNSETIFF, IFF_TUN, IFF_NO_PI = 0x400454CA, 0x1, 0x1000


class Link(ctypes.Structure):
    """One direction, as in relay.c."""

    _fields_ = [("is_cut", ctypes.c_uint64), ("dropped", ctypes.c_uint64)]


def host_name(host: str) -> str:
    return f"host-{host}.kvd.test"


class Host:
    """A network namespace and a host name, which a waiting process keeps."""

    def __init__(self, name: str, has_own_mounts: bool = False) -> None:
        """Commands on a host with mounts of its own begin in the root folder."""
        assert os.getpid() == 1, "the network of the machine must stay as it is"
        kinds = ["--net", "--uts", *(["--mount"] if has_own_mounts else [])]
        script = 'hostname "$0"; ip link set lo up; echo; exec cat'
        self._keeper = subprocess.Popen(["unshare", *kinds, "sh", "-ec", script, host_name(name)],
                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        assert self._keeper.stdout and self._keeper.stdout.readline(), f"{name} has no namespaces"
        self.pid = self._keeper.pid
        # The words before a command that runs there. The command keeps the process id. Linux shares
        # busy CPUs out by session, so each command has one.
        self.prefix = ["setsid", "nsenter", "--target", str(self.pid), *kinds]

    def close(self) -> None:
        with self._keeper:
            self._keeper.kill()


_hosts: dict[str, Host] = {}  # Of the Network.


def on_host(host: str) -> list[str]:
    """The words before a command that runs on that host of the Network."""
    return [] if host == CLIENTS else _hosts[host].prefix


def _ip(host: str, words: str) -> None:
    subprocess.run([*on_host(host), "ip", *words.split()], check=True)


def _add_host(host: str, address: str) -> int:
    """Returns the relay's end of its device."""
    device = os.open("/dev/net/tun", os.O_RDWR)
    fcntl.ioctl(device, TUNSETIFF, struct.pack("16sH22x", host.encode(), IFF_TUN | IFF_NO_PI))
    if host == CLIENTS:
        _ip(host, "link set dev lo up")
    else:
        _hosts[host] = Host(host)
        _ip(CLIENTS, f"link set dev {host} netns {_hosts[host].pid}")
    _ip(host, f"address add {address}/24 dev {host}")
    _ip(host, f"link set dev {host} mtu {MAX_PACKET_BYTES} txqueuelen 10000 up")
    return device


class Network:
    """An isolated function can have one. `delay_ms` is that of each way."""

    def __init__(self, hosts: tuple[str, ...], delay_ms: float = 2) -> None:
        assert os.getpid() == 1, "the network of the machine must stay as it is"
        self.hosts = (*hosts, CLIENTS)
        addresses = {host: f"10.95.0.{number}" for number, host in enumerate(self.hosts, 1)}
        cover(Path("/etc/resolv.conf"), "nameserver 127.0.0.1\n")
        cover(Path("/etc/hosts"), "127.0.0.1 localhost\n" + "".join(
            f"{address} {host_name(host)}\n" for host, address in addresses.items()))
        table = Link * len(self.hosts) ** 2
        memory, name = tempfile.mkstemp()  # Not every build of Python has os.memfd_create().
        os.unlink(name)
        os.ftruncate(memory, ctypes.sizeof(table))
        self._links = table.from_buffer(mmap.mmap(memory, 0))
        files = [memory, *(_add_host(host, address) for host, address in addresses.items())]
        relay = compile_c(Path(__file__).with_name("relay.c"), SCRATCH)
        self._relay = subprocess.Popen([relay, str(round(delay_ms * 1000)), *map(str, files)],
                                       pass_fds=files, start_new_session=True)

    def _link(self, sender: str, receiver: str) -> Link:
        return self._links[self.hosts.index(sender) * len(self.hosts) + self.hosts.index(receiver)]

    @contextlib.contextmanager
    def cut(self, host: str, others: Iterable[str]) -> Iterator[Callable[[], int]]:
        """Packets vanish both ways, and no sender is told. Yields what counts them."""
        links = [self._link(*ends) for other in others for ends in ((host, other), (other, host))]
        for link in links:
            link.dropped, link.is_cut = 0, True
        try:
            yield lambda: sum(link.dropped for link in links)
        finally:
            for link in links:
                link.is_cut = False


class ClusterOnHosts(Cluster):
    """Needs a Network that has a host for each node."""

    def _entry(self, node: str) -> dict[str, str]:
        return {"address": self.endpoints(node), "http_listen": f"0.0.0.0:{HTTP_PORT}"}

    def _command(self, node: str, kvd: Path) -> list[str | Path]:
        return [*on_host(node), *super()._command(node, kvd)]

    def endpoints(self, *nodes: str) -> str:
        return ",".join(f"{host_name(node)}:{CLIENT_PORT}" for node in nodes or self.nodes)

    def http(self, node: str) -> str:
        return f"{host_name(node)}:{HTTP_PORT}"
