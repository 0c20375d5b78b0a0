"""A mock of a node on which each prefix has the keys of _PAGES. See also mock_node.py.

Their versions count from 1. The log "{t}busy" gets an append after the scan, so a condition on its
counter fails. A get of the prefix returns its deletions in their order, with their conditions.
"""

import itertools

from mock_node import SERVED, CurrentNode, Message, fields, serve

_PAGES: list[list[str]] = [
    ["no{}tag", "{t}busy", f"{{t}}busy/{1:020}", "{t}data", "{t}idle", "{t}idle-x"],
    [],
    [f"{{t}}idle/{1:020}"],
    [f"{{t}}idle/{2:020}"]]
_VERSIONS = {name: version for version, name in enumerate(itertools.chain(*_PAGES), 1)}
_WANT_KEYS = 1


def _page(request: Message) -> Message:
    number = int(request.get(4, 0))
    has_versions = request.get(7) != _WANT_KEYS
    entries = [{1: request[1] + name.encode(), 3: _VERSIONS[name] if has_versions else 0}
               for name in _PAGES[number]]
    return {1: entries, 2: len(entries), 3: str(number + 1) if _PAGES[number + 1:] else ""}


class CountersNode(CurrentNode):
    def __init__(self, address: str) -> None:
        super().__init__("counters", address)
        self._logs: dict[str, list[str]] = {}

    def _answer(self, method: str, data: bytes) -> Message | None:
        request = dict(fields(data))
        if method == "Get":
            return {1: True, 2: ",".join(self._logs.get(request[1].decode(), [])), 3: 1, 15: SERVED}
        if method == "Scan":
            return _page(request)
        if method == "Delete":
            return self._delete(request[1].decode(), request.get(4))
        return super()._answer(method, data)

    def _delete(self, key: str, if_version: int | None) -> Message:
        name = next(each for each in _VERSIONS if key.endswith(each))
        log = self._logs.setdefault(key.removesuffix(name), [])
        line = name if if_version is None else f"{name} if {if_version}"
        if line not in log:  # A client repeats a request if this process is slow for a moment.
            log.append(line)
        if name == "{t}busy" and if_version is not None:
            return {1: True, 4: 100, 15: SERVED}
        return {1: True, 2: 101, 3: True, 15: SERVED}


if __name__ == "__main__":
    serve(lambda addresses: [CountersNode(addresses[0])])
