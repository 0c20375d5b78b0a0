"""Bad input is an error with the words of kvctl, before anything is sent."""

from driver import Json
from expect import expect_equal, expect_fields
from stage import Player, Stage, scenario, step


@scenario()
def bad_arguments_are_refused_before_anything_is_sent(stage: Stage) -> None:
    many = [{"action": "delete", "key": str(number)} for number in range(1001)]
    calls: list[tuple[Json, str]] = [
        ({"op": "put_many", "entries": [{"key": "k", "value": "v"}], "ttl_ms": 0},
         "a TTL is 1 ms to 100 years"),
        ({"op": "put", "key": "k", "value": "v", "ttl_ms": 0}, "a TTL is 1 ms to 100 years"),
        ({"op": "touch", "key": "k", "ttl_ms": -5}, "a TTL is 1 ms to 100 years"),
        ({"op": "lock", "key": "k", "ttl_ms": 0, "wait_ms": 0}, "a TTL is 1 ms to 100 years"),
        ({"op": "put", "key": "", "value": "v"}, "the key is empty"),
        ({"op": "get", "key": ""}, "the key is empty"),
        ({"op": "batch", "items": []}, "the batch is empty"),
        ({"op": "transact", "items": many}, "has 1001 operations, the limit is 1000"),
        ({"op": "transact", "items": [{"action": "check", "key": "k"}]}, "has no condition"),
        ({"op": "scan", "start": "b", "end": "a"}, "the range is upside down"),
        ({"op": "append", "key": "{t}", "value": "v", "ttl_ms": 0}, "a TTL is 1 ms to 100 years"),
        ({"op": "append", "key": "", "value": "v"}, "empty"),
        ({"op": "events", "key": ""}, "empty"),
        ({"op": "follow", "key": ""}, "empty"),
        ({"op": "trim", "key": "", "through": 1}, "empty"),
    ]

    @stage.each
    def _(me: Player) -> None:
        relay = stage.relay(stage.nodes.endpoints()[0])
        me.open([relay.address])
        for call, words in calls:
            me.send(**call).error("bad_input", says=words)
        everything = {"op": "delete_prefix", "client": me.space + "main", "prefix": ""}
        me.driver.send(everything, space="").error("bad_input", says="empty")
        expect_equal(me.ok("read", keys=[])["entries"], [])
        large = me.send("put", key="k", value="v" * ((4 << 20) + 1))
        large.error("bad_input", "refused", says="no cluster takes more than")
        expect_equal(relay.connections, 0)


@scenario(without=("cpp", "cpp-shared"))  # C++ has a result for each key.
def all_keys_of_a_call_are_checked_before_the_first_is_sent(stage: Stage) -> None:
    keys = [*map(str, range(1001)), ""]  # The empty key is not in the first round.
    calls: list[Json] = [
        {"op": "put_many", "entries": [{"key": key, "value": "v"} for key in keys]},
        {"op": "delete_many", "keys": keys}, {"op": "get_many", "keys": keys, "atomic": False}]

    @stage.each
    def _(me: Player) -> None:
        relay = stage.relay(stage.nodes.endpoints()[0])
        me.open([relay.address])
        for call in calls:
            me.send(**call).error("bad_input", says="the key is empty")
        expect_equal(relay.connections, 0)


@scenario(without=("cpp", "cpp-shared", "go"))
def a_key_or_value_of_the_wrong_type_is_refused(stage: Stage) -> None:
    @stage.each
    def _(me: Player) -> None:
        relay = stage.relay(stage.nodes.endpoints()[0])
        me.open([relay.address])
        for what in ("key", "value"):
            me.send("wrong_type", what=what).error("bad_input", says=what)
        expect_equal(relay.connections, 0)


@scenario()
def bad_endpoints_and_certificates_are_refused_at_once(stage: Stage) -> None:
    missing, no_pem = stage.folder / "missing.pem", stage.folder / "text.pem"
    no_pem.write_text("text\n", encoding="utf-8")

    @stage.each
    def _(me: Player) -> None:
        relay = stage.relay(stage.nodes.endpoints()[0])
        options: list[tuple[Json, str]] = [
            ({"endpoints": [f"http://{relay.address}"]}, "is a URL; write host:port"),
            ({"endpoints": [relay.address.replace("127.0.0.1", "0.0.0.0")]}, "not a loopback"),
            ({"ca_file": str(missing)}, f"read {missing}: "),
            ({"cert_file": str(missing), "key_file": str(missing)}, f"read {missing}: "),
            ({"ca_file": str(no_pem)}, "not a PEM file"),
            ({"cert_file": str(no_pem)}, "needs both its certificate and its key file"),
        ]
        for given, words in options:
            fields: Json = {"endpoints": [relay.address]} | given
            me.send("open", **fields).error("bad_input", says=words)
        expect_equal(relay.connections, 0)


@step(without=("cpp", "cpp-shared"))
def a_closed_client_is_refused(me: Player) -> None:
    me.ok("put", key="k", value="v")
    me.ok("close")
    calls: list[Json] = [
        {"op": "get", "key": "k"}, {"op": "put", "key": "k", "value": "v"},
        {"op": "put_many", "entries": [{"key": "k", "value": "v"}]},
        {"op": "delete_many", "keys": ["k"]}, {"op": "get_many", "keys": ["k"], "atomic": False},
        {"op": "scan", "prefix": ""}, {"op": "watch", "prefix": ""}, {"op": "mirror", "prefix": ""},
        {"op": "lock", "key": "l", "ttl_ms": 1000, "wait_ms": 0},
        {"op": "append", "key": "{t}", "value": "v"}, {"op": "events", "key": "{t}"},
        {"op": "follow", "key": "{t}"}, {"op": "trim", "key": "{t}", "through": 1}]
    for call in calls:
        me.send(**call).error("bad_input", says="closed")


@step()
def a_refusal_has_the_reason_and_the_words_of_the_node(me: Player) -> None:
    refusal = me.send("put", key="k" * 5000, value="v").error("refused", says="4 KiB")
    expect_fields(refusal, reason="KEY_TOO_LARGE")
    me.ok("put", key="k", value="text")
    expect_fields(me.send("increment", key="k", by=1).error("refused"), reason="BAD_REQUEST")
