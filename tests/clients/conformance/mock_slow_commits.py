"""A mock of a node that is slow to commit. See also mock_node.py.

If the first key of a transaction ends with "slow", the first attempt is answered after _DELAY. A
get of that key returns the number of attempts. Every range is empty.
"""

import time

from mock_node import SERVED, CurrentNode, Message, fields, serve

_DELAY = 0.9  # Seconds. It is between the 300 ms of an attempt and five times as much.


class SlowCommitsNode(CurrentNode):
    def __init__(self, address: str) -> None:
        super().__init__("slow_commits", address)
        self._attempts: dict[bytes, list[bytes]] = {}

    def _answer(self, method: str, data: bytes) -> Message | None:
        if method == "Get":
            attempts = self._attempts.get(dict(fields(data))[1], [])
            return {1: True, 2: str(len(attempts)), 3: 1, 15: SERVED}
        if method == "Scan":
            return {2: 0, 5: "stamp"}
        if method == "Transact":
            first_item = next(item for number, item in fields(data) if number == 1)
            key = dict(fields(first_item))[1]
            attempts = self._attempts.setdefault(key, [])
            attempts.append(data)
            if key.endswith(b"slow") and len(attempts) == 1:
                time.sleep(_DELAY)
            return {2: True, 15: SERVED}
        return super()._answer(method, data)


if __name__ == "__main__":
    serve(lambda addresses: [SlowCommitsNode(addresses[0])])
