"""Whether a node that has long been cut off refuses at once, and still serves stale reads."""

import math
import time
from typing import Iterator

from apps import App, Client
from history import Finding

MAJORITY_WAIT = 0.2  # Seconds for which a node holds a request if it has just lost its majority.
TRIES = 8


def _seconds_of_get(client: Client, stale: bool) -> float:
    began = time.monotonic()
    answer = client.send("get", key="pace/a", stale=stale).answer()
    return time.monotonic() - began if "ok" in answer else math.inf


def check_refusal(app: App, nodes: list[str]) -> Iterator[Finding]:
    """The first node is cut off. The fastest tries count, because a busy machine only adds time."""
    stale = refused = math.inf
    for _ in range(TRIES):
        alone, among_all = app.open("stale", nodes[:1]), app.open("refused", nodes)
        stale = min(stale, _seconds_of_get(alone, stale=True))
        refused = min(refused, _seconds_of_get(among_all, stale=False))
        alone.close()
        among_all.close()
        if refused < max(MAJORITY_WAIT, 3 * stale) and stale < math.inf:
            return
    yield Finding("slow refusal", f"a client that begins at {nodes[0]} needs {refused:.3f} s for "
                  f"a get, and {stale:.3f} s for a stale get there")
