"""A mock of a node on which each prefix has the keys of _PAGES. See also mock_node.py.

Their versions count from 1. The log "{t}busy" gets an append after the scan, so a condition on its
counter fails. A get of the prefix returns its deletions in their order, with the condition of each
key that may be a counter. A batch that fails adds only the key whose condition has failed.
"""

import itertools

from mock_node import SERVED, WRITTEN, CurrentNode, Deletion, Message, deletions_of, fields, serve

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
        if method in ("Batch", "Delete"):
            return self._delete(method, deletions_of(method, data))
        answer = super()._answer(method, data)
        return answer | {7: True} if answer and method == "GetRing" else answer  # It has key_tags.

    def _delete(self, method: str, deletions: list[Deletion]) -> Message:
        for key, if_version in deletions:
            if key.endswith(b"{t}busy") and if_version is not None:
                self._log(key.decode(), if_version)
                return {15: SERVED} | ({3: 100, 4: key} if method == "Batch" else {1: True, 4: 100})
        for key, if_version in deletions:
            self._log(key.decode(), if_version)
        return WRITTEN[method]

    def _log(self, key: str, if_version: int | None) -> None:
        name = next(each for each in _VERSIONS if key.endswith(each))
        log = self._logs.setdefault(key.removesuffix(name), [])
        may_be_counter = name.startswith("{t}") and "/" not in name
        line = f"{name} if {if_version}" if may_be_counter else name
        if line not in log:  # A client repeats a request if this process is slow for a moment.
            log.append(line)


if __name__ == "__main__":
    serve(lambda addresses: [CountersNode(addresses[0])])
