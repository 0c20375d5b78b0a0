"""The faults. Each is a context in which the fault lasts, and which yields its description."""

import contextlib
import random
import signal
from typing import Callable, ContextManager, Iterator, NamedTuple

from apps import App
from harness.hosts import Network
from hosts import NODES, Hosts


class Scene(NamedTuple):
    network: Network
    hosts: Hosts
    apps: list[App]  # In random order.
    nodes: list[str]  # A fault of one node takes the first. The others are in the order of names.


class Fault(NamedTuple):
    cause: Callable[[Scene], ContextManager[str]]
    seconds: tuple[float, float] = (0.6, 1.6)
    spares_two: bool = False  # The last two nodes serve all clients meanwhile.
    stops_all: bool = False  # No majority serves, and every driver starts a client meanwhile.
    cuts_off_owner: bool = False  # Old and new clients are then always compared.
    is_of_proxy: bool = False
    prepare: Callable[[Scene], object] = lambda scene: None
    restore: Callable[[Scene], object] = lambda scene: None


@contextlib.contextmanager
def _killed(scene: Scene, nodes: list[str]) -> Iterator[str]:
    for node in nodes:
        scene.hosts.kill(node)
    yield f"kill {' '.join(nodes)}"


@contextlib.contextmanager
def _frozen(scene: Scene, nodes: list[str]) -> Iterator[str]:
    for node in nodes:
        scene.hosts.send_signal(node, signal.SIGSTOP)
    try:
        yield f"freeze {' '.join(nodes)}"
    finally:
        for node in nodes:
            scene.hosts.send_signal(node, signal.SIGCONT)


@contextlib.contextmanager
def _cut(scene: Scene, hosts: list[str], others: list[str]) -> Iterator[str]:
    with contextlib.ExitStack() as cuts:
        for host in hosts:
            cuts.enter_context(scene.network.cut(host, set(others) - {host}))
        yield f"cut {' '.join(hosts)} from {' '.join(others)}"


def _names(apps: list[App]) -> list[str]:
    return [app.name for app in apps]


def _make_owner(scene: Scene) -> None:
    """A node that has failed often gets no partitions for minutes, unless all forget it."""
    for node in scene.nodes:
        scene.hosts.kill(node)
    scene.hosts.await_health()
    scene.hosts.kvctl(scene.nodes, "prefer", scene.nodes[0])


@contextlib.contextmanager
def _owner_cut_off(scene: Scene) -> Iterator[str]:
    """The heir is the node that clients try next, so no forwarded answer tells them the owner."""
    with _cut(scene, scene.nodes[:1], scene.nodes[1:]) as text:
        scene.hosts.kvctl(scene.nodes[1:], "prefer", scene.nodes[1])
        yield f"{text}, while it owns all partitions"


@contextlib.contextmanager
def _frozen_app(scene: Scene) -> Iterator[str]:
    scene.apps[-1].driver.send_signal(signal.SIGSTOP)
    try:
        yield f"freeze {scene.apps[-1].name}"
    finally:
        scene.apps[-1].driver.send_signal(signal.SIGCONT)


@contextlib.contextmanager
def _strict_proxies(scene: Scene) -> Iterator[str]:
    for app in scene.apps:
        app.proxy.reload(is_strict=True)
    yield "the proxies reset streams"
    for app in scene.apps:
        app.proxy.reload(is_strict=False)


@contextlib.contextmanager
def _hung_proxies(scene: Scene) -> Iterator[str]:
    """Writes time out on streams that are opening, with a healthy cluster behind them."""
    with contextlib.ExitStack() as hung:
        for app in scene.apps:
            hung.enter_context(app.proxy.hung())
        yield "the proxies hang"


_SHORT = (0.5, 0.7)  # Clients give up a stream that is opening after a second.
_LONG = (1.5, 2.3)  # Clients give up a silent stream after a second, and open another.
DECK = (
    Fault(lambda scene: _killed(scene, scene.nodes[:1]), spares_two=True),
    Fault(lambda scene: _killed(scene, scene.nodes[1:]), stops_all=True),
    Fault(lambda scene: _frozen(scene, scene.nodes[:1]), spares_two=True),
    Fault(lambda scene: _frozen(scene, scene.nodes[1:]), _LONG, stops_all=True),
    Fault(lambda scene: _frozen(scene, scene.nodes), _LONG, stops_all=True),
    Fault(lambda scene: _cut(scene, scene.nodes[:1], scene.nodes[1:2])),
    Fault(lambda scene: _cut(scene, scene.nodes, scene.nodes), stops_all=True),
    Fault(_owner_cut_off, spares_two=True, cuts_off_owner=True, prepare=_make_owner,
          restore=lambda scene: scene.hosts.kvctl(scene.nodes, "prefer", "--none")),
    Fault(lambda scene: _cut(scene, _names(scene.apps), scene.nodes[:1]), spares_two=True),
    Fault(lambda scene: _cut(scene, _names(scene.apps[:4]), scene.nodes), _LONG),
    Fault(_frozen_app),
    Fault(_strict_proxies, _LONG, is_of_proxy=True),
    Fault(_hung_proxies, _SHORT, is_of_proxy=True),
)


def fault_of(seed: int, number: int) -> Fault:
    """Faults are dealt from a shuffled deck, so the first len(DECK) have every kind."""
    deal, place = divmod(number, len(DECK))
    return random.Random(f"{seed} deal {deal}").sample(DECK, len(DECK))[place]


def order_of_nodes(chance: random.Random) -> list[str]:
    first = chance.choice(NODES)
    return [first, *(node for node in NODES if node != first)]
