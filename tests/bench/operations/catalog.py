"""The rows of the benchmark: which operation runs through which client, and how often."""

from typing import NamedTuple

# These are compared with their language's client of etcd. They run in this order.
CLIENTS = {"go": "Go", "python": "Python", "aio": "asyncio", "node": "Node"}
INTERFACES = {"go": "Go", "cpp": "C++"} | CLIENTS | {"redis": "Redis port"}

KEYS = 10_000
WATCHED_KEYS = 2000


class Operation(NamedTuple):
    name: str  # As the loads know it.
    label: str
    calls: dict[int, int]  # The number of calls in a turn, by the number of callers.
    units: int = 1  # The keys, events or commands of one call. Figures are for one unit.
    writes: bool = False
    without: tuple[str, ...] = ()  # The interfaces that have no row for it.
    extra: tuple[str, ...] = ()  # The clients whose rows the summary counts separately.
    needs: str = ""  # A key of PREPARATIONS.


class Row(NamedTuple):
    through: str
    operation: Operation
    callers: int

    @property
    def name(self) -> str:
        return f"{self.through} {self.operation.name}/{self.callers}"

    @property
    def is_extra(self) -> bool:
        return self.through in self.operation.extra


# The calls and callers of the operations that write what some rows read.
PREPARATIONS = {"fill_collections": (40, 4), "put_16m": (1, 1)}

_AIO = ("aio",)

# The summary of the rows that are not extra is compared between releases. Make a new row extra.
OF_CLIENTS = (
    Operation("get", "get", {1: 300, 64: 3000}),
    Operation("put", "put", {1: 150, 64: 2000}, writes=True),
    Operation("put_100k", "put, 100 kB", {1: 40}, writes=True),
    Operation("get_100k", "get, 100 kB", {1: 100}),
    Operation("get_many", "get_many", {1: 40}, 100),
    Operation("get_each", "get_many, atomic=False", {1: 40}, 100, extra=tuple(CLIENTS)),
    Operation("read", "read", {1: 40, 16: 320}, 100),
    Operation("put_many", "put_many", {1: 20}, 100, writes=True, without=("cpp",), extra=("go",)),
    Operation("batch", "batch", {1: 30}, 100, writes=True),
    Operation("commit", "transaction, 100 puts", {1: 20}, 100, writes=True),
    Operation("transfer", "transfer", {1: 60, 16: 400}, writes=True),
    Operation("scan_10", "scan, 10 keys", {1: 150, 16: 600}),
    Operation("scan_all", "scan, 10,000 keys", {1: 4}, KEYS),
    Operation("count", "count, 10,000 keys", {1: 4}, extra=_AIO),
    Operation("count_10", "count, 10 keys", {1: 4}, extra=("python", "aio")),
    Operation("snapshot", "snapshot", {1: 30}, without=_AIO),
    Operation("mirror", "mirror, 10,000 keys", {1: 3}, KEYS, without=_AIO),
    Operation("mirror_10", "mirror, 10 keys", {1: 20}, without=_AIO),
    Operation("lock", "lock", {1: 50}, writes=True, without=_AIO),
    Operation("session", "session", {1: 40}, writes=True, without=_AIO),
    Operation("watch", "watch", {1: 1}, WATCHED_KEYS, writes=True, without=_AIO),
    Operation("del_prefix", "delete_prefix", {1: 1}, WATCHED_KEYS, writes=True),
)

_COLLECTIONS = "fill_collections"

OF_REDIS = (
    Operation("get", "GET", {1: 500, 64: 10_000}),
    Operation("put", "SET", {1: 200, 64: 4000}, writes=True),
    Operation("put_ex", "SET EX", {64: 4000}, writes=True),
    Operation("get_pipe16", "16 GETs", {64: 2000}, 16),
    Operation("put_pipe16", "16 SETs", {64: 1000, 1: 60}, 16, writes=True),
    Operation("put_pipe1k", "1000 SETs", {1: 10}, 1000, writes=True),
    Operation("hset_pipe16", "16 HSETs", {16: 300}, 16, writes=True, needs=_COLLECTIONS),
    Operation("get_many", "MGET", {1: 100, 16: 400}, 100),
    Operation("commit", "MSET", {1: 30}, 100, writes=True),
    Operation("transfer", "transfer", {16: 400}, writes=True),
    Operation("incr", "INCR, one key", {64: 4000}, writes=True),
    Operation("incr_expire", "MULTI", {64: 2000}, writes=True),
    Operation("script", "EVALSHA", {64: 2000}, writes=True),
    Operation("lock", "lock", {64: 1000}, writes=True),
    Operation("hset", "HSET", {1: 100, 64: 2000}, writes=True, needs=_COLLECTIONS),
    Operation("hgetall", "HGETALL", {64: 4000}, needs=_COLLECTIONS),
    Operation("zadd", "ZADD", {1: 100, 64: 2000}, writes=True, needs=_COLLECTIONS),
    Operation("zrange", "ZREVRANGE", {64: 4000}, needs=_COLLECTIONS),
    Operation("zrank", "ZRANK", {64: 4000}, needs=_COLLECTIONS),
    Operation("push_pop", "RPUSH, LPOP", {64: 1500}, writes=True, needs=_COLLECTIONS),
    Operation("lrange", "LRANGE", {64: 2000}, needs=_COLLECTIONS),
    Operation("xadd", "XADD", {1: 100, 64: 3000}, writes=True, needs=_COLLECTIONS),
    Operation("xrange", "XREVRANGE", {64: 1000}, needs=_COLLECTIONS),
    Operation("publish", "PUBLISH", {1: 200, 64: 3000}, writes=True),
    Operation("keys", "KEYS", {1: 5}, KEYS),
    Operation("scan_keys", "SCAN", {1: 2}, KEYS),
    Operation("dbsize", "DBSIZE", {1: 4}),
    Operation("put_100k", "SET, 100 kB", {1: 40}, writes=True),
    Operation("get_100k", "GET, 100 kB", {1: 200}),
    Operation("put_16m", "SET, 16 MiB", {1: 2}, writes=True),
    Operation("get_16m", "GET, 16 MiB", {1: 4}, needs="put_16m"),
)


def rows_of(through: str) -> list[Row]:
    return [Row(through, operation, callers)
            for operation in (OF_REDIS if through == "redis" else OF_CLIENTS)
            if through not in operation.without for callers in operation.calls]
