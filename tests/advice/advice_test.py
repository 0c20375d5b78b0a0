#!/usr/bin/env -S sh -c 'exec "${0%/*}/../python" "$0" "$@"'
"""Tests kvctl's advice by following it: advice_test.py [all | FAULT...]

For each of FAULTS, by default for the quick ones: ring, status and doctor agree with what clients
get; remedies.py does what they advise; the advice then ends, and the cluster has every key.
KVD_BIN names the kvd to test. Exit code 77: this machine gives no namespaces.
"""

import json
import re
import subprocess
import sys
import tempfile
import time
import traceback
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import faults
from faults import FAKETIME, Fault
from harness.isolation import run_isolated, why_no_isolation
from incidents import INCIDENTS
from lab import Lab, address_of, eventually
from remedies import follow
from whole_cluster import WHOLE_CLUSTER

FAULTS = INCIDENTS | WHOLE_CLUSTER | faults.FAULTS

# One for each of the 16 partitions, in their order.
PROBE_KEYS = "k24 k25 k27 k3 k81 k9 k21 k11 k1 k16 k38 k0 k10 k2 k4 k7".split()
DATA = {f"data/{number}": f"value {number}" for number in range(200)}
AT_ONCE = 4


def refused_partitions(lab: Lab, node: str) -> set[int]:
    puts = "".join(f"kvctl -q -e {address_of(node)} put {key} v --timeout 3s || echo {partition} & "
                   for partition, key in enumerate(PROBE_KEYS))
    return set(map(int, lab.sh(puts + "wait").split()))


def examine_outage(lab: Lab, fault: Fault) -> set[str]:
    errors = [lab.run(f"kvctl {command}") for command in ("get k", "ring", "status", "doctor")]
    assert {ran.returncode for ran in errors} == {5}, errors
    assert all(re.search(fault.says, ran.stderr) for ran in errors), errors
    return {ran.stderr for ran in errors}


def examine(lab: Lab, fault: Fault, node: str) -> set[str]:
    """Compares the three commands at `node` with its clients. Returns their advice."""
    at = f"-e {address_of(node)}"
    [status] = lab.ask(f"{at} status")
    ring = lab.ask(f"{at} ring")
    findings = lab.ask("doctor" if node == "n1" else f"{at} doctor")
    said = json.dumps([status, findings], indent=1)

    down = {problem["node"] for problem in status["problems"]
            if " is unreachable" in problem["message"] and not lab.runs(problem["node"])}
    if down & {partition["owner"] for partition in ring}:
        raise RuntimeError(f"ring at {node} names a dead owner: {ring}")
    assert " is silent" not in json.dumps(status), said  # It is not called down yet.
    assert node != "n1" or any(re.search(fault.says, each["what"]) for each in findings), said

    # Clients come last, because a node learns owners from their requests.
    refused = refused_partitions(lab, node)
    assert node != "n1" or bool(refused) == fault.refuses, f"refused: {refused}\n{said}"
    assert refused == {each["partition"] for each in ring
                       if not each["owner"] and "owner_unknown" not in each}, (refused, ring)
    assert len(refused) == status["partitions_unavailable"], f"refused: {refused}\n{said}"
    wrong = {each["subject"]: each for each in findings if each["grade"] == "wrong"}
    assert bool(refused) == ("majority" in wrong), said
    assert not refused or "every key is served" not in said, said
    assert (status["state"] != "healthy") == ("nodes" in wrong), said
    if "nodes" in wrong:
        assert wrong["nodes"]["next"] == "; ".join(status.get("next", [])), said
    return set(status.get("next", [])) | {f"{each['next']} [{each['what']}]" for each in findings
                                          if each["next"] and each["subject"] != "nodes"}


def examine_incident(lab: Lab, fault: Fault) -> set[str]:
    """Returns the advice of doctor. The cluster changes too fast to compare it with status."""
    def ask_doctor() -> set[str]:
        findings = lab.ask(f"-e {address_of('n1')} doctor")
        assert any(re.search(fault.says, each["what"]) for each in findings), findings
        return {step for each in findings if each["subject"] in ("stability", "network", "nodes")
                for step in re.split(r"; (?![^(]*\))", each["next"]) if step}

    if fault.recur:
        fault.recur(lab)
        for sample in range(20):
            if sample % 10 == 0:
                fault.recur(lab)
            [status] = lab.ask(f"-e {address_of(lab.nodes[sample % 2])} status")
            assert status["state"] != "healthy", status
    return eventually(ask_doctor)


def check_healed(lab: Lab, fault: Fault) -> None:
    lab.sh("kvctl status")
    findings = lab.ask("doctor")
    for each in findings:
        is_fine = each["grade"] == "fine"
        assert is_fine or each["subject"] not in ("nodes", "clocks", "addresses"), findings
        assert each["grade"] != "wrong", findings
        assert is_fine or not re.search(fault.says, each["what"]), findings
    assert not refused_partitions(lab, "n1")


def go_through(lab: Lab, fault: Fault) -> set[str]:
    lab.build_hosts()
    fault.prepare(lab)
    for node in lab.nodes:
        lab.start(node)
    (lab.folder / "data.jsonl").write_text(
        "".join(json.dumps({"key": key, "value": value}) + "\n" for key, value in DATA.items()))
    lab.sh(f"kvctl wait --ready --nodes {fault.nodes}; kvctl import data.jsonl")

    fault.make(lab)
    advice: set[str] = set()
    if fault.is_incident:
        advice = examine_incident(lab, fault)
    elif any(map(lab.runs, lab.nodes)):
        for node in fault.asked:
            advice |= eventually(lambda: examine(lab, fault, node))
    else:
        advice = examine_outage(lab, fault)
    assert not [each for each in advice if re.search(fault.never, each)], advice

    follow(lab, advice)
    eventually(lambda: check_healed(lab, fault))
    assert {each["key"]: each["value"] for each in lab.ask("scan data/")} == DATA
    return advice


def failure_of(name: str) -> str | None:
    """Tries one fault. If it fails, returns a single line that says where and how."""
    fault = FAULTS[name]
    if fault.needs_faketime and not FAKETIME:
        print(f"{name}: skipped, libfaketime is not installed", flush=True)
        return None
    began = time.monotonic()
    with tempfile.TemporaryDirectory() as folder:
        lab = Lab(Path(folder), fault.nodes, fault.replication, fault.shards, fault.settings)
        try:
            followed = "".join(f"\n    {each.strip()}" for each in sorted(go_through(lab, fault)))
            print(f"{name}: healed in {time.monotonic() - began:.0f} s by{followed}", flush=True)
            return None
        except (AssertionError, RuntimeError, subprocess.TimeoutExpired) as error:
            print(f"{name}: FAILED\n{traceback.format_exc()}{lab.logs()}", flush=True)
            place = traceback.extract_tb(error.__traceback__)[-1]
            return f"{name}, in {place.name}:{place.lineno}: {' '.join(str(error).split())[:800]}"
        finally:
            lab.end()


def try_all(names: list[str]) -> None:
    with ThreadPoolExecutor(AT_ONCE) as pool:
        failures = [failure for failure in pool.map(failure_of, names) if failure]
    for failure in failures:
        print(f"failed: {failure}", flush=True)  # .ci/run repeats these lines at its end.
    sys.exit(1 if failures else 0)


def main(words: list[str]) -> int:
    names = list(FAULTS) if words == ["all"] else words
    if not set(names) <= set(FAULTS):
        sys.exit(f"{__doc__}\nFaults: {' '.join(FAULTS)}")
    if why := why_no_isolation("ip link add bridge0 type bridge; ip link add type veth"):
        print(f"this machine gives no network namespaces, so no advice was tested: {why}")
        return 77
    run_isolated(lambda: try_all(names or [name for name in FAULTS if FAULTS[name].is_quick]))
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
