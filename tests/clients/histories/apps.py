"""An app is a driver on a host of its own, with a proxy beside it and several clients."""

import itertools
from pathlib import Path
from typing import Any, Sequence

from driver import Driver, Json, Request
from harness import CPP_DRIVER
from harness.hosts import on_host
from hosts import NODES, address_of
from proxy import Proxy, proxy_address_of
from stage import DRIVERS

COMMANDS = DRIVERS | {"cpp-pipeline": [CPP_DRIVER, "--pipeline"]}
TIMEOUT_MS = 2000  # Of the calls that have none of their own, such as those of a lock.


class Client:
    def __init__(self, app: "App", name: str, options: Json) -> None:
        self.name = f"{app.name}/{name}"
        self._app = app
        self._options = options
        self.send("open", **options).ok()

    def send(self, op: str, space: str = "", **fields: Any) -> Request:
        return self._app.driver.send({"op": op, "client": self.name} | fields, space)

    def open_twin(self) -> "Client":
        """Opens another client with the same endpoints and options."""
        return Client(self._app, self._app.new_name("twin"), self._options)

    def close(self) -> None:
        self.send("close").ok()


class App:
    def __init__(self, name: str, folder: Path, first_node: int) -> None:
        self.name = name
        self.proxy = Proxy(name, folder)
        # A Driver has a session already, in which setsid would fork.
        enter = [word for word in on_host(name) if word != "setsid"]
        self.driver = Driver([*enter, *COMMANDS[name]], {})
        self._numbers = itertools.count(1)
        nodes = NODES[first_node:] + NODES[:first_node]
        self.direct = self.open("direct", nodes)
        self.proxied = self.open("proxied", nodes, is_proxied=True)

    def open(self, role: str, nodes: Sequence[str], is_proxied: bool = False,
             **options: Any) -> Client:
        endpoints = list(map(proxy_address_of if is_proxied else address_of, nodes))
        return Client(self, self.new_name(role), {"endpoints": endpoints, "timeout_ms": TIMEOUT_MS,
                                                  "insecure": not is_proxied} | options)

    def new_name(self, role: str) -> str:
        return f"{role}-{next(self._numbers)}"
