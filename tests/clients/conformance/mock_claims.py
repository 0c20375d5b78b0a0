"""A mock of a node that forgets the outcome of a claim. See also mock_node.py.

The first write of a key that ends with "{t}claimed" has an unknown outcome, and its repetitions get
BASE_TOO_OLD. Reads find every key with the value "own" and a TTL. A get of "{t}written" returns the
names of the keys in all other writes.
"""

from mock_node import SERVED, CurrentNode, Message, Refusal, fields, serve, status

_FOUND = {1: True, 2: "own", 3: 1, 5: 3_600_000, 6: 2**42, 15: SERVED}


class ClaimsNode(CurrentNode):
    def __init__(self, address: str) -> None:
        super().__init__("claims", address)
        self._claims: dict[bytes, tuple[int, int]] = {}  # The client and sequence of each.
        self._written: list[bytes] = []

    def _answer(self, method: str, data: bytes) -> Message | None:
        request = dict(fields(data))
        firsts = [each for number, each in fields(data) if number == 1]
        if method == "Get" and request[1].endswith(b"{t}written"):
            prefix = request[1].removesuffix(b"written")
            names = [key.removeprefix(prefix) for key in self._written if key.startswith(prefix)]
            return _FOUND | {2: b" ".join(names)}
        if method == "Get":
            return _FOUND
        if method == "Read":
            return {1: [_FOUND] * len(firsts)}
        if method in ("Batch", "Write", "Put", "Delete"):
            if 3 not in request:  # A client may ask for a key's partition by a write that fails.
                return {15: SERVED}
            keys = [dict(fields(item))[1] for item in firsts] if method == "Batch" else firsts
            return self._write(keys, dict(fields(request[3])))
        return super()._answer(method, data)

    def _write(self, keys: list[bytes], request_id: Message) -> Message:
        sender = request_id[1], request_id[2]
        for key in keys:
            if key.endswith(b"{t}claimed") and key not in self._claims:
                self._claims[key] = sender
                raise Refusal(status(4, "OUTCOME_UNKNOWN", "no result has arrived in time"))
            if self._claims.get(key) == sender:
                raise Refusal(status(9, "BASE_TOO_OLD", "the request is forgotten", base="9"))
        self._written += keys
        return {1: 1, 2: True, 15: SERVED}


if __name__ == "__main__":
    serve(lambda addresses: [ClaimsNode(addresses[0])])
