"""Named hosts on one machine, with links that delay packets and can be cut."""

import contextlib
import ctypes
import fcntl
import mmap
import os
import struct
import subprocess
from pathlib import Path
from typing import Callable, Iterable, Iterator

from isolation import build, cover

DELAY_MS = 2  # Each way.
CLIENTS = "clients"  # The host of this process.
MAX_PACKET_BYTES = 9000  # As in relay.c.

TUNSETIFF, IFF_TUN, IFF_NO_PI = 0x400454CA, 0x1, 0x1000


class Link(ctypes.Structure):
    """One direction, as in relay.c."""

    _fields_ = [("is_cut", ctypes.c_uint64), ("dropped", ctypes.c_uint64)]


def host_name(host: str) -> str:
    return f"host-{host}.soak.test"


def on_host(host: str) -> list[str]:
    """The words before a command that runs there. The command keeps the process id.

    Linux shares busy CPUs out by session, so each host has one, and so has the relay.
    """
    return ["setsid", "nsenter", f"--net=/run/netns/{host}", "unshare", "--uts",
            "sh", "-c", 'hostname "$0" && exec "$@"', host_name(host)]


def _ip(words: str) -> None:
    subprocess.run(["ip", *words.split()], check=True)


def _add_host(host: str, address: str) -> int:
    """Returns the relay's end of its device."""
    _ip(f"netns attach {host} {os.getpid()}" if host == CLIENTS else f"netns add {host}")
    device = os.open("/dev/net/tun", os.O_RDWR)
    fcntl.ioctl(device, TUNSETIFF, struct.pack("16sH22x", host.encode(), IFF_TUN | IFF_NO_PI))
    _ip(f"link set dev {host} netns {host}")
    _ip(f"-n {host} address add {address}/24 dev {host}")
    _ip(f"-n {host} link set dev {host} mtu {MAX_PACKET_BYTES} txqueuelen 10000 up")
    _ip(f"-n {host} link set dev lo up")
    return device


class Network:
    """Only for a function that run_isolated() runs, and ends with it."""

    def __init__(self, hosts: tuple[str, ...]) -> None:
        assert os.getpid() == 1, "the network of the machine must stay as it is"
        self.hosts = (*hosts, CLIENTS)
        addresses = {host: f"10.95.0.{number}" for number, host in enumerate(self.hosts, 1)}
        cover(Path("/etc/resolv.conf"), "nameserver 127.0.0.1\n")
        cover(Path("/etc/hosts"), "127.0.0.1 localhost\n" + "".join(
            f"{address} {host_name(host)}\n" for host, address in addresses.items()))
        table = Link * len(self.hosts) ** 2
        memory = os.memfd_create("links")
        os.ftruncate(memory, ctypes.sizeof(table))
        self._links = table.from_buffer(mmap.mmap(memory, 0))
        files = [memory, *(_add_host(host, address) for host, address in addresses.items())]
        relay = build(Path(__file__).with_name("relay.c"))
        self._relay = subprocess.Popen([relay, str(DELAY_MS * 1000), *map(str, files)],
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
