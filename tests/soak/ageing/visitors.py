"""Short-lived clients and Redis connections. Each has a TLS handshake of its own."""

import contextlib
import random
import secrets
from typing import Any

from driver import Driver
from fleet import STEADY, Fleet
from harness import Client, encode
from loads import ACCOUNTS, Outage, ask
from progress import Tally
from residents import is_confirmed


def _leave_something(client: Client) -> None:
    """Many connections end with some state that the node has to clean up."""
    name = f"visitor/{secrets.token_hex(6)}"
    ask(client, ("CLIENT", "SETNAME", name), ("GET", random.choice(ACCOUNTS)))
    match random.randrange(10):
        case 0:
            ask(client, ("SUBSCRIBE", name))
        case 1:
            ask(client, ("WATCH", name), ("MULTI",), ("SET", name, 1))
        case 2:
            client.socket.sendall(encode("BLPOP", name, 0))
        case 3 if random.random() < 0.2:  # It costs as much as many connections.
            ask(client, ("SCAN", 0, "COUNT", random.randint(1, 20)))
        case 4:
            ask(client, ("PUBLISH", name, name), ("EVAL", f"return '{name}'", 0))


def connect_to_redis(fleet: Fleet, tally: Tally) -> None:
    while tally.owed("Redis connections"):
        with fleet.connect() as client, contextlib.suppress(Outage, ConnectionError):
            _leave_something(client)
            tally.add("Redis connections")


def open_clients(fleet: Fleet, tally: Tally) -> None:
    """Each writes once, and so leaves a request id behind."""
    def call(op: str, **fields: Any) -> None:
        is_confirmed(driver.send({"op": op, "client": "visitor", **fields}, ""))

    options = fleet.client_options() | {"endpoints": [fleet.endpoints(STEADY)]}
    driver = Driver([fleet.workshop.drivers["C++"]], fleet.workshop.client_environment())
    try:
        while tally.owed("short-lived clients"):
            call("open", **options)
            call("put", key=f"visit/{random.randrange(100)}", value="1")
            call("close")
            tally.add("short-lived clients")
    finally:
        print(driver.end(), end="")
