"""The table of faults: how each is made, and what kvctl has to say about it."""

import shutil
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Callable

from harness.disk import SYNC, TABLES
from lab import Lab, address_of, eventually, ip_of

FAKETIME = next(map(str, Path("/usr/lib").glob("*/faketime/libfaketimeMT.so.1")), "")
SMALL_BUFFER = "storage: { write_buffer: 1MiB }"
GIVE_UP = r"if it is lost|kvctl remove|kvctl replace|kvd recover"


@dataclass(frozen=True)
class Fault:
    make: Callable[[Lab], None]
    says: str  # A pattern for the output of doctor at n1.
    never: str = GIVE_UP  # A pattern for advice that would be wrong, at any node that is asked.
    asked: tuple[str, ...] = ("n1",)
    refuses: bool = False  # Clients of n1 get no answer for some keys.
    is_quick: bool = True
    needs_faketime: bool = False
    nodes: int = 3
    replication: int = 3
    shards: int = 1
    settings: str = ""
    prepare: Callable[[Lab], None] = lambda lab: None  # Runs before the nodes start.
    is_incident: bool = False  # Only doctor must name it: the cluster may be whole meanwhile.
    recur: Callable[[Lab], None] | None = None  # Makes a fault that comes and goes once more.


def await_status(lab: Lab, words: str) -> None:
    def check() -> None:
        said = lab.run("kvctl status").stdout
        assert words in said, said
    eventually(check)


def kill_last(lab: Lab) -> None:
    lab.kill(lab.nodes[-1])


def lose_last(lab: Lab) -> None:
    kill_last(lab)
    lab.lost.add(lab.nodes[-1])


def kill_all(lab: Lab) -> None:
    for node in lab.nodes:
        lab.kill(node)


def kill_and_remove_the_only_copy(lab: Lab) -> None:
    kill_last(lab)
    await_status(lab, "n4 is unreachable")
    lab.run("kvctl replicas 3 --yes; kvctl remove n4 --confirm n4")  # Either may be refused.


def close_peer_port(lab: Lab) -> None:
    lab.restart("n3", KVD_PEER_LISTEN=f"{ip_of('n3')}:7409")
    lab.repairs["port", "n3"] = partial(lab.restart, "n3")


def drop_at_peer_port(lab: Lab) -> None:
    rule = "ipproto tcp sport 7401 blackhole"
    lab.sh(f"ip rule add {rule}", "n3")
    lab.repairs["firewall", "n3"] = partial(lab.sh, f"ip rule del {rule}", "n3")


def forget_name(lab: Lab) -> None:
    """A node keeps an address that it has once resolved, so each is restarted."""
    for node in ("n1", "n2"):
        lab.write_hosts_file(node, ["n1", "n2"])
        lab.restart(node)
        lab.repairs["name peer-n3", node] = partial(lab.write_hosts_file, node, lab.nodes)


def cut_one_way(lab: Lab) -> None:
    route = f"blackhole {ip_of('n3')}/32"
    lab.sh(f"ip route add {route}", "n1")
    lab.repairs["route to peer-n3", "n1"] = partial(lab.sh, f"ip route del {route}", "n1")


def mount_small_disk(lab: Lab) -> None:
    lab.sh("mkdir n3; mount -t tmpfs -o size=512m,mode=0700 none n3", "n3")


def fill_disk(lab: Lab) -> None:
    lab.sh("fallocate -l 128M n3/other-file", "n3")
    lab.repairs["room", "n3"] = partial(lab.sh, "rm n3/other-file", "n3")


def wipe_disk(lab: Lab) -> None:
    lab.kill("n3")
    shutil.rmtree(lab.folder / "n3")
    lab.start("n3")

    def check() -> None:
        said = lab.run(f"kvctl -e {address_of('n3')} status").stdout
        assert "NO MEMBER" in said and "start" not in said, said
        assert "2/3 nodes up" in lab.run(said.rpartition("what to do: ")[2]).stdout
    eventually(check)


def damage_data(lab: Lab) -> None:
    """n2 is down too. Otherwise n3 would repair itself before anybody can look."""
    lab.sh("kvctl put large " + "intact" * 5000)
    lab.stop("n3")
    tables = [table for table in (lab.folder / "n3/data").glob("*.sst")
              if b"intact" * 100 in table.read_bytes()]
    assert tables, "the stop wrote no table with the value"
    for table in tables:
        table.write_bytes(table.read_bytes().replace(b"intact" * 100, b"spoilt" * 100, 1))
    lab.kill("n2")
    lab.start("n3")
    eventually(lambda: lab.sh("kvctl verify || test $? = 11"))


def set_clock_ahead(lab: Lab) -> None:
    lab.restart("n3", LD_PRELOAD=FAKETIME, FAKETIME="+2h", FAKETIME_DONT_FAKE_MONOTONIC="1",
                FAKETIME_FORCE_MONOTONIC_FIX="0")
    lab.repairs["clock", "n3"] = partial(lab.restart, "n3")


def install_certificate(lab: Lab, node: str) -> None:
    lab.sh(f"mkdir -p {node}.tls; cp -p kvd-certs/node/{node}/tls/* {node}.tls")


def make_certificates(lab: Lab) -> None:
    """That of n3 is of yesterday, and has 40 seconds left."""
    yesterday = f"LD_PRELOAD={FAKETIME} FAKETIME_DONT_FAKE_MONOTONIC=1 FAKETIME=-{86400 - 40}"
    del lab.environment["INSECURE"]
    lab.sh(f"{yesterday} kvctl cert init cluster.yaml --admin me;"
           f"{yesterday} kvctl cert issue node/n3 --config cluster.yaml --renew --days 1")
    for node in lab.nodes:
        install_certificate(lab, node)
    lab.environment |= {f"KVCTL_{name}": f"kvd-certs/admin/me/{file}.pem"
                        for name, file in (("CACERT", "ca"), ("CERT", "cert"), ("KEY", "key"))}
    lab.repairs["certificate", "n3"] = partial(install_certificate, lab, "n3")


def outlive_certificate(lab: Lab) -> None:
    """Open links outlast a certificate, so the other nodes are restarted."""
    eventually(lambda: lab.sh("kvctl doctor | grep 'certificate of node n3 has expired'"))
    lab.restart("n1")
    lab.restart("n2")


def let_tables_hang(lab: Lab) -> None:
    lab.node_environment["n3"] = lab.disk.environment


def write_megabytes(lab: Lab, count: int) -> None:
    """Some of the puts may meet the fault."""
    lab.run(f"for i in $(seq {count}); do head -c 1000000 /dev/urandom | "
            f"kvctl -e {address_of('n1')} put large$i - --timeout 2s || echo missed; done")


def hang_table_file(lab: Lab) -> None:
    lab.disk.hang(SYNC, TABLES)
    lab.repairs["disk", "n3"] = lab.disk.heal
    write_megabytes(lab, 16)


def slow_down_disk(lab: Lab) -> None:
    lab.disk.slow_down(SYNC, 0.2)
    lab.repairs["disk", "n3"] = lab.disk.heal
    lab.keep_running("kvctl bench --mix update=100 --records 20 --rate 10 --duration 10m --quiet")
    await_status(lab, "n3 is slow")
    lab.sh("kvctl wait --ready; kvctl wait --can-stop n3; kvctl wait --can-stop n1")


def slow_down_link(lab: Lab) -> None:
    queue = "PATH=$PATH:/usr/sbin:/sbin tc qdisc {} dev eth0 root"
    lab.sh(queue.format("add") + " tbf rate 4mbit burst 16k latency 100ms", "n3")
    lab.repairs["link", "n3"] = partial(lab.sh, queue.format("del"), "n3")
    lab.keep_running("kvctl bench --mix update=100 --keys uniform --records 200 --value-size 10KiB "
                     "--rate 100 --duration 10m --quiet")
    await_status(lab, "n3 is slow")


def stop_one_shard(lab: Lab) -> None:
    """Waits until the frames for that shard have filled the links, which looks like a cut."""
    lab.stop_thread("n3", "kvd-shard")
    lab.repairs["process", "n3"] = partial(lab.restart, "n3")
    await_status(lab, "does not hear us")


def lag_and_lower_replicas(lab: Lab) -> None:
    """The held files stand for the hours that a large node takes to catch up."""
    lab.stop("n3")
    write_megabytes(lab, 40)
    lab.disk.hang(SYNC, TABLES)
    lab.repairs["time", "n3"] = lab.repairs["disk", "n3"] = lab.disk.heal
    lab.start("n3")
    await_status(lab, "n3 has yet to get")
    lab.run("kvctl replicas 2 --accept-fewer-replicas --yes")  # It may be refused.


MUTUAL_TLS = ("tls: { mode: mutual, ca_file: '${node}.tls/ca.pem', "
              "cert_file: '${node}.tls/node.pem', key_file: '${node}.tls/node.key' }")
NOT_START = GIVE_UP + r"|start n\d"

# Those that wait longest come first, because several run at once.
FAULTS = {
    "wiped-disk": Fault(wipe_disk, "n3 is unreachable.*empty data directory", NOT_START),
    "automatic-removal": Fault(lose_last, "all 3 are up", NOT_START, nodes=4,
                               settings="topology: { remove_after: 10s }"),
    "slow-disk": Fault(slow_down_disk, "n3 is slow: a write to its log", NOT_START,
                       prepare=let_tables_hang),
    "slow-link": Fault(slow_down_link, "n3 is slow: a large message", NOT_START + "|MTU",
                       is_quick=False),
    "one-way-cut": Fault(cut_one_way, r"n1 cannot reach n3 .*\(no route\)", NOT_START,
                         asked=("n1", "n2", "n3")),
    "killed-node": Fault(kill_last, "n4 is unreachable", "kvd recover", nodes=4,
                         asked=("n1", "n2", "n3")),
    "lost-node": Fault(lose_last, "n4 is unreachable", "kvd recover", nodes=4),
    "only-copy-down": Fault(kill_and_remove_the_only_copy, "partitions are not served",
                            GIVE_UP + "|nothing for", refuses=True, nodes=4, replication=1),
    "whole-outage": Fault(kill_all, "no endpoint answered", "--dev", refuses=True),
    "closed-peer-port": Fault(close_peer_port, r"n1 and n2 cannot reach n3 .*\(connection refused",
                              NOT_START, asked=("n1", "n3")),
    "unknown-name": Fault(forget_name, r"n1 and n2 cannot reach n3 .*\(name does not resolve",
                          NOT_START, asked=("n1", "n3")),
    "full-disk": Fault(fill_disk, "the disk of n3 is full", NOT_START, prepare=mount_small_disk,
                       settings="storage: { min_free: 400MiB }"),
    "wrong-clock": Fault(set_clock_ahead, r"n3 is 7\d{3}\.\d s ahead", NOT_START,
                         needs_faketime=True),
    "expired-certificate": Fault(outlive_certificate, "n3 is unreachable.*certificate has expired",
                                 NOT_START, is_quick=False, needs_faketime=True,
                                 settings=MUTUAL_TLS, prepare=make_certificates),
    "damaged-data": Fault(damage_data, "the data of n3 is damaged.*n2 is not up",
                          is_quick=False, settings="storage: { compression: none }"),
    "dropping-firewall": Fault(drop_at_peer_port, "n1 and n2 cannot reach n3 .*other way is open",
                               NOT_START, asked=("n1", "n3"), is_quick=False),
    "hanging-table-file": Fault(hang_table_file, "n3 is stalled: applying", NOT_START,
                                is_quick=False, settings=SMALL_BUFFER, prepare=let_tables_hang),
    "stuck-shard": Fault(stop_one_shard, "n3 is stalled: one of its shards",
                         GIVE_UP + "|firewall|disk", is_quick=False, shards=4),
    "fewer-replicas-while-lagging": Fault(
        lag_and_lower_replicas, "n3 has yet to get", NOT_START, is_quick=False,
        settings="storage: { write_buffer: 1MiB, log_retention: 1MiB }", prepare=let_tables_hang),
}
