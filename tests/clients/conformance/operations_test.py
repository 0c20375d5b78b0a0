"""Every operation, with its conditions and its expiry, in a healthy cluster."""

import threading

from driver import Json
from expect import eventually, expect, expect_each_once, expect_equal, expect_fields
from nodes import FIRST_INDEX
from stage import Player, Stage, scenario, step

HOUR_MS = 3_600_000


def put(key: str, value: str, **options: object) -> Json:
    return {"action": "put", "key": key, "value": value} | options


def hours_left(me: Player, key: str) -> int | None:
    entry = me.ok("get", key=key)
    expect_fields(entry, found=True)
    return round(entry["expires_in_ms"] / HOUR_MS) if "expires_in_ms" in entry else None


@step()
def a_get_returns_what_was_put_until_it_is_deleted(me: Player) -> None:
    expect_fields(me.ok("get", key="k"), found=False)
    version = me.ok("put", key="k", value="v")["version"]
    expect(version > FIRST_INDEX, "a version above the first index", version)
    expect_fields(me.ok("get", key="k"), found=True, value="v", version=version, expires_in_ms=None)
    eventually("a stale read has it", lambda: me.ok("get", key="k", stale=True).get("value") == "v")
    expect_fields(me.ok("delete", key="k"), written=True)
    expect_fields(me.ok("get", key="k"), found=False)
    expect_fields(me.ok("delete", key="k"), written=False)


@step()
def an_empty_value_is_not_an_absent_key(me: Player) -> None:
    expect_fields(me.ok("put", key="k", value="v", if_value=""), written=False)
    me.ok("put", key="k", value="")
    expect_fields(me.ok("get", key="k"), found=True, value="")
    expect_fields(me.ok("put", key="k", value="v", if_value=""), written=True)


@step()
def a_failed_condition_writes_nothing_and_names_the_version(me: Player) -> None:
    expect_fields(me.ok("put", key="k", value="0", if_exists=True), written=False, actual_version=0)
    version = me.ok("put", key="k", value="1", if_version=0)["version"]
    conditions: list[Json] = [{"if_version": 0}, {"if_version": version + 1}, {"if_value": "2"},
                              {"if_exists": False}, {"if_version": version, "if_value": "2"}]
    writes: list[Json] = [{"op": "put", "value": "9"}, {"op": "delete"},
                          {"op": "increment", "by": 1}, {"op": "touch", "ttl_ms": HOUR_MS}]
    for condition in conditions:
        for write in writes:
            expect_fields(me.ok(key="k", **write, **condition), written=False,
                          actual_version=version)
    expect_fields(me.ok("get", key="k"), value="1", version=version)
    expect_fields(me.ok("put", key="k", value="2", if_version=version), written=True)
    expect_fields(me.ok("increment", key="k", by=1, if_exists=True), written=True, sum=3)
    expect_fields(me.ok("delete", key="k", if_value="3"), written=True)


@step()
def an_increment_has_64_bits(me: Player) -> None:
    total = 0
    for by in (0, 1, -3, 2**53 + 3, 2**63 - 2**53 - 2):
        total += by
        expect_fields(me.ok("increment", key="n", by=by), sum=total)
    expect_fields(me.send("increment", key="n", by=1).error("refused"), reason="BAD_REQUEST")
    expect_equal(me.value_of("n"), str(2**63 - 1))
    expect_fields(me.ok("increment", key="n", by=-2**63), sum=-1)


@step()
def more_concurrent_increments_than_a_partition_remembers_count_once(me: Player) -> None:
    sums = me.ok("increments", key="n", times=1500)["sums"]
    expect_each_once(sums)
    expect_equal((len(sums), me.value_of("n")), (1500, "1500"))


@step()
def each_kind_of_expiry_reaches_the_key(me: Player) -> None:
    writes: list[tuple[Json, int | None]] = [
        ({"op": "increment", "by": 1, "ttl_if_new_ms": HOUR_MS}, 1),
        ({"op": "increment", "by": 1, "ttl_if_new_ms": 9 * HOUR_MS}, 1),
        ({"op": "put", "value": "1", "ttl_ms": 2 * HOUR_MS}, 2),
        ({"op": "put", "value": "1", "keep_ttl": True}, 2),
        ({"op": "increment", "by": 1}, 2),
        ({"op": "touch", "ttl_ms": 3 * HOUR_MS}, 3),
        ({"op": "touch", "ttl_ms": HOUR_MS, "if_end": "before"}, 3),
        ({"op": "touch", "ttl_ms": 4 * HOUR_MS, "if_end": "before"}, 4),
        ({"op": "touch", "ttl_ms": 5 * HOUR_MS, "if_end": "after"}, 4),
        ({"op": "touch", "ttl_ms": HOUR_MS, "if_end": "none"}, 4),
        ({"op": "touch"}, None),
        ({"op": "touch", "ttl_ms": HOUR_MS, "if_end": "set"}, None),
        ({"op": "touch", "ttl_ms": 2000 * HOUR_MS}, 2000),  # More than 32 bits of milliseconds.
        ({"op": "put", "value": "1"}, None),
    ]
    for write, hours in writes:
        me.ok(key="k", **write)
        expect_equal((write, hours_left(me, "k")), (write, hours))
    me.ok("put", key="k", value="v", expires_at_ms=4_102_444_800_000)  # In the year 2100.
    expect(hours_left(me, "k"), "an expiry time")
    me.ok("put", key="k", value="v", expires_at_ms=1000)
    expect_fields(me.ok("touch", key="k", ttl_ms=HOUR_MS), written=False)
    me.ok("put", key="k", value="v", ttl_ms=50)
    eventually("the key expires", lambda: me.value_of("k") is None)


@step()
def many_keys_come_in_the_order_asked_for(me: Player) -> None:
    keys = [f"k{number}" for number in range(1200, 0, -1)]
    me.ok("transact", items=[put(key, key) for key in keys[::3]])
    values = [key if number % 3 == 0 else None for number, key in enumerate(keys)]
    reads: list[Json] = [{"op": "get_many"}, {"op": "get_many", "atomic": False}, {"op": "read"}]
    for read in reads:
        entries = me.ok(keys=keys, **read)["entries"]
        expect_equal([entry.get("value") if entry["found"] else None for entry in entries], values)
    expect_fields(me.ok("delete_many", keys=keys), deleted=400)
    expect_equal(me.ok("scan", prefix="")["entries"], [])
    expect_equal(me.ok("get_many", keys=[])["entries"], [])


@step()
def a_batch_and_a_transaction_write_all_keys_or_none(me: Player) -> None:
    for op, tag in (("batch", "{tag}"), ("transact", "")):
        a, b, c, d = keys = [tag + name for name in "abcd"]
        me.ok(op, items=[put(key, "old") for key in keys])
        items: list[Json] = [put(a, "new", ttl_ms=HOUR_MS), {"action": "delete", "key": b},
                             {"action": "touch", "key": c, "ttl_ms": 2 * HOUR_MS}]
        check = {"action": "check", "key": d}
        expect_fields(me.ok(op, items=[*items, check | {"if_value": "other"}]), written=False,
                      failed_key=d, actual_version=me.ok("get", key=d)["version"])
        expect_equal([me.value_of(key) for key in keys], ["old"] * 4)
        expect_fields(me.ok(op, items=[*items, check | {"if_value": "old"}]), written=True)
        expect_equal([me.value_of(key) for key in keys], ["new", None, "old", "old"])
        expect_equal([hours_left(me, key) for key in (a, c, d)], [1, 2, None])
    spread = me.send("batch", items=[put(f"k{number}", "") for number in range(20)])
    expect_fields(spread.error("refused"), reason="BAD_REQUEST")


@step()
def an_atomic_read_returns_a_repeated_key_at_each_position(me: Player) -> None:
    me.ok("put", key="a", value="1")
    entries = me.ok("read", keys=["a", "b", "a", "b"])["entries"]
    expect_equal([entry.get("value") for entry in entries], ["1", None, "1", None])


@step()
def an_increment_may_be_an_item_and_fails_all_items(me: Player) -> None:
    for op, tag in (("batch", "{tag}"), ("transact", "")):
        key, counter = tag + "k", tag + "n"
        increment: Json = {"action": "increment", "key": counter}
        for by in (2**53 + 4, -3, 0):
            me.ok(op, items=[put(key, "text"), increment | {"by": by}])
        for items in ([put(key, "new"), increment | {"by": 2**63 - 1}],
                      [put(counter, "0"), increment | {"key": key, "by": 1}]):
            expect_fields(me.send(op, items=items).error("refused"), reason="BAD_REQUEST")
        expect_equal([me.value_of(key), me.value_of(counter)], ["text", str(2**53 + 1)])


@step()
def keys_and_values_may_have_all_bytes(me: Player) -> None:
    everything = "".join(map(chr, range(256)))
    keys = sorted([everything, everything[::-1], "\0", "\xff", "\xff\xff", "\xc3\x28", "\n"])
    for key in keys:
        me.ok("put", key=key, value=key + everything)
    for key in keys:
        expect_equal(me.value_of(key), key + everything)
    expect_equal([entry["key"] for entry in me.ok("scan", prefix="")["entries"]], keys)
    expect_equal([entry["key"] for entry in me.ok("scan", prefix="\xff")["entries"]], keys[-3:])
    me.ok("mirror", prefix="")
    expect_equal(sorted(entry["key"] for entry in me.ok("mirrored")["entries"]), keys)


@scenario()
def values_may_have_4_mib_also_at_the_same_time(stage: Stage) -> None:
    values = {key: key * (4 << 20) for key in "ab"}
    turn = threading.Lock()  # All players at once would overload a busy machine.
    stage.open()

    @stage.each
    def _(me: Player) -> None:
        with turn:
            for request in [me.send("put", key=key, value=value) for key, value in values.items()]:
                request.ok()
        for atomic in True, False:  # In pieces, and by concurrent gets.
            entries = me.ok("get_many", keys=list(values), atomic=atomic)["entries"]
            expect_equal([entry["value"] for entry in entries], list(values.values()))
        me.ok("delete_many", keys=list(values))
