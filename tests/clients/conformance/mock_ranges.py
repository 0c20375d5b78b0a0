"""A mock of a node with empty ranges that other writers keep changing. See also mock_node.py.

It logs the reads, scans and transactions of each folder of keys, and a get in a folder returns that
log. The first commit in a folder fails on its range. In the folders "flooded", "denied" and "old"
the second one does too. Reservations are contended in "busy", and refused in "denied" and "old".
A reverse scan finds a key and stops there, so its stamp does not reach the start of the range.
"""

from mock_node import SERVED, CurrentNode, Message, Refusal, fields, serve, status

_REFUSALS = {b"denied": status(7, "PERMISSION_DENIED", "the client has no such right"),
             b"old": status(3, "BAD_REQUEST", "the field is unknown", unknown_to_node="true")}


def _folder_of(key: bytes) -> bytes:
    return key.rpartition(b"/")[0]


def _name_of(folder: bytes) -> bytes:
    return folder.rpartition(b"/")[2]


def _start_of(key_range: Message) -> bytes:
    """A KeyRange and a ScanRequest have the same numbers for their prefix and their start."""
    return bytes(key_range.get(1) or key_range[2])


class RangesNode(CurrentNode):
    def __init__(self, address: str) -> None:
        super().__init__("ranges", address)
        self._logs: dict[bytes, list[str]] = {}
        self._commits: dict[bytes, list[bytes]] = {}  # The request ids of each folder.

    def _answer(self, method: str, data: bytes) -> Message | None:
        if method == "Get":
            log = self._logs.get(_folder_of(dict(fields(data))[1]), [])
            return {1: True, 2: ",".join(log), 3: 1, 15: SERVED}
        if method == "Scan":
            start = _start_of(dict(fields(data)))
            self._log(_folder_of(start), scan=True)
            if dict(fields(data)).get(10):
                return {1: [{1: start + b"z", 2: "v", 3: 1}], 2: 1, 3: "z", 4: True,
                        5: start + b"z"}
            return {2: 0, 5: start}  # The stamp is the start of the range.
        if method == "Read":
            return self._read(data)
        if method == "Transact":
            return self._transact(data)
        return super()._answer(method, data)

    def _log(self, folder: bytes, **words: object) -> None:
        self._logs.setdefault(folder, []).append(" ".join(word for word in words if words[word]))

    def _read(self, data: bytes) -> Message:
        request = dict(fields(data))
        keys = [key for number, key in fields(data) if number == 1]
        folder = _folder_of(keys[0] if keys else _start_of(dict(fields(request[8]))))
        reserves, token = request.get(3), request.get(4)
        self._log(folder, reserve=reserves, release=token and not reserves,
                  read=not token and not reserves, key=keys, range=8 in request,
                  excluding=request.get(9), token=token)
        if 8 in request and _name_of(folder) in _REFUSALS:
            raise Refusal(_REFUSALS[_name_of(folder)])
        values: Message = {1: [{1: True, 2: "v", 3: 1, 15: SERVED}] * len(keys)}
        return values | ({2: "token", 3: _name_of(folder) == b"busy"} if reserves else {})

    def _transact(self, data: bytes) -> Message:
        request = dict(fields(data))
        items = [dict(fields(item)) for number, item in fields(data) if number == 1]
        start = dict(fields(items[-1][6]))[1]
        folder = _folder_of(start)
        if len(items) == 1:
            self._log(folder, check=True)
            return {2: True}
        self._log(folder, commit=True, token=request.get(4))
        commits = self._commits.setdefault(folder, [])
        if request[3] not in commits:
            commits.append(request[3])
        failures = 2 if _name_of(folder) in (b"flooded", *_REFUSALS) else 1
        has_failed = commits.index(request[3]) < failures
        return {15: SERVED} | ({4: start, 5: True} if has_failed else {2: True})


if __name__ == "__main__":
    serve(lambda addresses: [RangesNode(addresses[0])])
