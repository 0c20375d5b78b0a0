"""Endpoints that fail, TLS, permissions, the environment, and nodes of other releases."""

import re
import subprocess
import threading
from pathlib import Path

from driver import Json, Program
from expect import expect, expect_equal, expect_fields
from harness import ROOT, Port, fetch
from nodes import Nodes
from relay import EVERYTHING
from stage import TIMEOUT_MS, Player, Stage, at_most, scenario


def count(me: Player) -> int:
    """In C++ this uses a Pipeline, because a Client learns nodes only for watches and locks."""
    if me.is_cpp:
        return int(me.ok("increments", key="n", times=1)["sums"][0])
    return int(me.ok("increment", key="n", by=1)["sum"])


@scenario()
def with_no_node_up_a_call_is_unreachable_and_a_later_one_works(stage: Stage) -> None:
    stage.nodes.hide()
    stage.open()

    @stage.each
    def _(me: Player) -> None:
        with at_most(TIMEOUT_MS / 2000, "an error long before the deadline"):
            me.send("put", key="k", value="v").error("unreachable", says=stage.nodes.endpoints()[0])

    stage.nodes.heal()
    stage.each(lambda me: expect_equal(me.value_of("k"), None))


@scenario()
def waiting_until_ready_outlasts_refused_connections(stage: Stage) -> None:
    stage.nodes.hide()
    stage.open()
    waits = stage.each(lambda me: me.send("wait_ready", timeout_ms=TIMEOUT_MS))
    stage.each(lambda me: me.send("wait_ready", timeout_ms=500).error("unreachable", "timed_out"))
    stage.nodes.heal()
    stage.each(lambda me: waits[me].ok())


@scenario()
def waiting_until_ready_counts_the_partitions_of_other_nodes(stage: Stage) -> None:
    mocks = {kind: start_mock(stage, kind) for kind in ("minority", "majority")}

    @stage.each
    def _(me: Player) -> None:
        for kind, address in mocks.items():
            me.open([address], client=kind)
            me.ok("get", client=kind, key="k")
        me.ok("wait_ready", client="majority")
        wait = me.send("wait_ready", client="minority", timeout_ms=500)
        wait.error("refused", "timed_out", "unreachable")


@scenario()
def the_hook_gets_each_attempt(stage: Stage) -> None:
    address = start_mock(stage, "shedding")

    @stage.each
    def _(me: Player) -> None:
        me.open([address], record_attempts=True)
        me.ok("put", key="k", value="v")
        me.ok("get", key="k")
        attempts = me.ok("attempts")["attempts"]
        for operation in ("put", "get"):
            own = [each for each in attempts if each["operation"] == operation]
            expect(len(own) >= 3, f"three attempts of the {operation}", attempts)
            for number, attempt in enumerate(own, 1):
                expect_fields(attempt, endpoint=address, number=number, failed=number < len(own))


@scenario()
def the_first_call_passes_a_dead_and_a_silent_endpoint(stage: Stage) -> None:
    dead, silent = Port(), stage.relay(stage.nodes.endpoints()[0])
    silent.lose(EVERYTHING)
    stage.each(lambda me: me.open([dead.address, silent.address, stage.nodes.endpoints()[1]]))
    stage.each(lambda me: me.ok("increment", key="n", by=1, timeout_ms=5000))


@scenario()
def a_client_goes_on_when_its_only_endpoint_is_lost(stage: Stage) -> None:
    @stage.each
    def _(me: Player) -> None:
        only = stage.relay(stage.nodes.endpoints()[0])
        me.open([only.address])
        for _ in range(10):  # The client may ask for the other nodes beside its first calls.
            count(me)
        only.close()
        expect_equal(count(me), 11)


@scenario()
def an_endpoint_may_be_a_balancer_with_a_dead_target(stage: Stage) -> None:
    stage.nodes.hide()  # The nodes' own addresses are out of reach.

    @stage.each
    def _(me: Player) -> None:
        balancer = stage.relay(stage.nodes.cluster.endpoints("n1"), dead_connections=2)
        me.open([balancer.address], timeout_ms=10_000)
        expect_fields(me.ok("increment", key="n", by=1), sum=1)
        balancer.lose(EVERYTHING, new_connections_too=False)
        expect_fields(me.ok("increment", key="n", by=1), sum=2)


@scenario()
def a_client_ignores_http_proxy(stage: Stage) -> None:
    names = ("http_proxy", "https_proxy", "grpc_proxy", "HTTPS_PROXY")

    @stage.each
    def _(me: Player) -> None:
        proxy = stage.relay(stage.nodes.endpoints()[0])
        proxy.lose(EVERYTHING)
        me = me.with_environment(**dict.fromkeys(names, f"http://{proxy.address}"))
        me.open(stage.nodes.endpoints())
        me.ok("put", key="k", value="v")
        me.ok("mirror", prefix="")
        expect_equal(proxy.connections, 0)


def issue_certificates(folder: Path) -> None:
    """With the commands of SECURITY.md, from a new authority."""
    page = (ROOT / "SECURITY.md").read_text(encoding="utf-8")
    script = re.findall(r"```sh\n(.*?)```", page, re.DOTALL)[0]
    (folder / "ca.key").unlink(missing_ok=True)
    script += "issue node n1 IP:127.0.0.1; issue client app; issue client reader"
    subprocess.run(["sh", "-euc", script], cwd=folder, check=True, capture_output=True)


APP_GRANT = "auth: { rules: [ { identity: 'kvd://demo/client/app', allow: [read, write] } ] }"


def start_tls_node(stage: Stage, settings: str = APP_GRANT) -> tuple[Nodes, str, str, str]:
    """Returns a cluster of one node, and the authority, certificate and key of the client `app`."""
    issue_certificates(stage.folder)
    ca, cert, key = (str(stage.folder / name) for name in ("ca.pem", "app.pem", "app.key"))
    own = stage.folder / "n1"
    tls = f"tls: {{ mode: mutual, ca_file: '{ca}', cert_file: '{own}.pem', key_file: '{own}.key' }}"
    nodes = Nodes(stage.folder, ("n1",), f"{tls}\n{settings}",
                  ("--cacert", ca, "--cert", cert, "--key", key))
    stage.cleanup.callback(nodes.cluster.end)
    nodes.found()
    return nodes, ca, cert, key


@scenario()
def renewed_certificates_are_used_also_those_of_the_environment(stage: Stage) -> None:
    nodes, ca, cert, key = start_tls_node(stage)

    @stage.each
    def users(me: Player) -> list[Player]:
        me.open(nodes.endpoints(), client="anonymous", ca_file=ca, timeout_ms=1000)
        me.send("put", client="anonymous", key="k", value="v").error("refused", "unreachable")
        if me.name == "node":  # The node only hangs up, which not every gRPC tells from an outage.
            me.send("wait_ready", client="anonymous", timeout_ms=600_000).error("unreachable")
        me.open(nodes.endpoints(), ca_file=ca, cert_file=cert, key_file=key)
        if me.is_cpp:  # Its library does not read the environment.
            return [me]
        other = me.with_environment(KVCTL_ENDPOINTS=nodes.endpoints()[0], KVCTL_CACERT=ca,
                                    KVCTL_CERT=cert, KVCTL_KEY=key, KVCTL_TIMEOUT="20s")
        other.ok("open")
        return [me, other]

    stage.each(lambda me: [user.ok("increment", key="n", by=1) for user in users[me]])
    issue_certificates(stage.folder)
    nodes.stop("n1")
    nodes.heal()
    stage.each(lambda me: [user.ok("increment", key="n", by=1) for user in users[me]])
    stage.each(lambda me: expect_equal(nodes.value_of(me.space + "n"), str(2 * len(users[me]))))


# Makes Node behave like Bun 1.2, which never calls this function.
WITHOUT_HOST_CHECK = """
const tls = require("node:tls"), connect = tls.connect;
tls.connect = (options, ...rest) => connect({ ...options, checkServerIdentity() {} }, ...rest);
"""


@scenario()
def a_certificate_for_another_host_is_refused(stage: Stage) -> None:
    nodes, ca, cert, key = start_tls_node(stage)
    files = {"ca_file": ca, "cert_file": cert, "key_file": key}
    by_name = [nodes.endpoints()[0].replace("127.0.0.1", "localhost")]
    preload = stage.folder / "without_host_check.cjs"
    preload.write_text(WITHOUT_HOST_CHECK, encoding="utf-8")

    @stage.each
    def _(me: Player) -> None:
        if me.name == "node":
            me = me.with_environment(NODE_OPTIONS=f'--require "{preload}"')
        me.open(nodes.endpoints(), **files)
        me.ok("wait_ready")
        me.open(by_name, client="misled", timeout_ms=2000, **files)
        me.send("put", client="misled", key="k", value="v").error("unreachable")


def denials(nodes: Nodes) -> int:
    page = fetch(nodes.cluster.http("n1"), "/metrics") or ""
    return sum(map(int, re.findall(r'kvd_rpc_requests_total.*"PERMISSION_DENIED".* (\d+)', page)))


@scenario()
def a_call_without_permission_is_refused_and_not_retried(stage: Stage) -> None:
    rules = [{"identity": "*", "allow": [], "prefix": me.space + "secret"} for me in stage.players]
    rules.append({"identity": "*", "allow": ["read", "write"]})
    nodes, ca, cert, key = start_tls_node(stage, f"auth: {{ rules: {rules} }}")
    calls: list[Json] = [
        {"op": "put", "key": "secret", "value": "v"}, {"op": "get", "key": "secret"},
        {"op": "delete_many", "keys": ["a", "b", "secret"]},  # In a pipeline.
        {"op": "put_many", "entries": [{"key": key, "value": "v"} for key in ("a", "secret")]},
        {"op": "increments", "key": "secret", "times": 1},  # In C++, by the class Pipeline.
        {"op": "watch", "prefix": "secret"}, {"op": "append", "key": "secret{t}", "value": "v"},
        {"op": "follow", "key": "secret{t}"}]
    turn = threading.Lock()  # The node counts the denials of all players together.

    @stage.each
    def _(me: Player) -> None:
        me.open(nodes.endpoints(), ca_file=ca, cert_file=cert, key_file=key)
        me.ok("wait_ready")  # It needs no right to all keys.

    @stage.each
    def _(me: Player) -> None:
        for done, call in enumerate(calls, 1):
            with turn:
                before = denials(nodes)
                refusal = me.send(**call).error("refused", says="client 'app' may not")
                attempts = denials(nodes) - before
            expect_fields(refusal, reason="PERMISSION_DENIED")
            expect(attempts == 1, f"one attempt of {call}", attempts)
            expect_equal(count(me), done)  # The client goes on.


def start_mock(stage: Stage, kind: str) -> str:
    """Starts mock_KIND.py, or else that kind of mock_node.py. Debian's Python has grpc."""
    own = Path(__file__).with_name(f"mock_{kind}.py")
    script: list[str | Path] = [own] if own.exists() else [own.with_name("mock_node.py"), kind]
    mock = Program(["/usr/bin/python3", "-B", *script], {})
    stage.cleanup.callback(mock.end)
    address = mock.stdout.readline().decode().strip()
    expect(address, "the address of the mock node", None if address else mock.end())
    return address


@scenario()
def a_request_that_a_node_does_not_know_fails_as_too_old(stage: Stage) -> None:
    mocks = {kind: start_mock(stage, kind) for kind in ("upgrading", "marked")}
    calls: list[Json] = [
        {"op": "read", "keys": ["a", "b"]}, {"op": "watch", "prefix": ""},
        {"op": "mirror", "prefix": ""}, {"op": "transfer", "from": "a", "to": "b", "amount": 1},
        {"op": "transact", "items": [{"action": "delete", "key": "a"}]}]

    @stage.each
    def _(me: Player) -> None:
        for kind, address in mocks.items():
            me.open([address], client=kind)
            me.ok("put", client=kind, key="k", value="v")
            for group in [[call] for call in calls] + [calls[:1] * 5]:  # Alone, and in a pipeline.
                for request in [me.send(client=kind, **call) for call in group]:
                    expect_fields(request.error("refused", says="upgrade"), reason="NODE_TOO_OLD")


@scenario()
def a_node_below_level_10_gets_no_request_and_is_refused_at_once(stage: Stage) -> None:
    old, upgraded = start_mock(stage, "old"), start_mock(stage, "upgrading")
    closed = Port()
    says = f"{old} runs kvd 0.12.0 at feature level 9, but this client needs level 10; upgrade"
    an_hour = 3_600_000  # A client that waits for its timeout hangs.
    calls: list[Json] = [
        {"op": "get", "key": "k"}, {"op": "put", "key": "k", "value": "v"},
        {"op": "increments", "key": "n", "times": 3}, {"op": "scan", "prefix": ""},
        {"op": "snapshot", "ranges": [{"prefix": "a/"}]}, {"op": "watch", "prefix": ""},
        {"op": "mirror", "prefix": ""}, {"op": "wait_ready"},
        {"op": "lock", "key": "l", "ttl_ms": 10_000, "wait_ms": an_hour}]

    @stage.each
    def _(me: Player) -> None:
        for client, endpoints in ("alone", [old]), ("with a stopped node", [closed.address, old]):
            me.open(endpoints, client=client, timeout_ms=an_hour)
            for group in [[call] for call in calls] + [calls]:  # Alone, and all at once.
                for request in [me.send(client=client, **call) for call in group]:
                    expect_fields(request.error("refused", says=says), reason="NODE_TOO_OLD")
        me.open([old, upgraded])  # The first node has missed the upgrade of its cluster.
        me.ok("put", key="k", value="v")
        me.send("watch", prefix="").error("refused", says="refused until every node has it")


@scenario()
def versions_have_64_bits(stage: Stage) -> None:
    address = start_mock(stage, "upgrading")  # Real versions begin at 2^52 at most.

    @stage.each
    def _(me: Player) -> None:
        me.open([address])
        expect_fields(me.ok("get", key="k"), version=2**64 - 3)
        expect_fields(me.ok("put", key="k", value="v"), version=2**64 - 3)
        for version in (2**53 + 1, 2**63 + 1):
            expect_fields(me.ok("put", key="k", value="v", if_version=version), written=False,
                          actual_version=version + 2)
