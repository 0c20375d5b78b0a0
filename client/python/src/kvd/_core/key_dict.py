"""The dicts that a mirror hands out."""

from collections.abc import ItemsView, Iterator, KeysView, MutableMapping
from typing import Any, Self


def _stored(key: object) -> object:
    if isinstance(key, str):
        return key.encode()
    return bytes(key) if isinstance(key, (bytearray, memoryview)) else key


class _Keys(KeysView[Any]):
    _mapping: dict[Any, Any]

    def __iter__(self) -> Iterator[Any]:
        return iter(self._mapping)

    def __reversed__(self) -> Iterator[Any]:
        yield from reversed(self._mapping)


class _Items(ItemsView[Any, Any]):
    _mapping: dict[Any, Any]

    def __iter__(self) -> Iterator[Any]:
        return iter(dict.items(self._mapping))

    def __reversed__(self) -> Iterator[Any]:
        return reversed(dict.items(self._mapping))


class KeyDict[V](dict[Any, V]):
    """A dict whose keys are bytes. Like a mirror, it takes a str for its UTF-8."""

    def __getitem__(self, key: object) -> V:
        return super().__getitem__(_stored(key))

    def __setitem__(self, key: object, value: V) -> None:
        super().__setitem__(_stored(key), value)

    def __delitem__(self, key: object) -> None:
        super().__delitem__(_stored(key))

    def __contains__(self, key: object) -> bool:
        return super().__contains__(_stored(key))

    def __or__(self, other: Any) -> Any:
        return self.copy().__ior__(other)

    def __ior__(self, other: Any) -> Any:
        self.update(other)
        return self

    def keys(self) -> Any:
        return _Keys(self)

    def items(self) -> Any:
        return _Items(self)

    def get(self, key: object, default: Any = None, /) -> Any:
        return super().get(_stored(key), default)

    def pop(self, key: object, /, *default: Any) -> Any:
        return super().pop(_stored(key), *default)

    def setdefault(self, key: object, default: Any = None, /) -> Any:
        return super().setdefault(_stored(key), default)

    def update(self, other: Any = (), /, **more: V) -> None:
        MutableMapping.update(self, other, **more)

    def copy(self) -> Self:
        return type(self)(self)
