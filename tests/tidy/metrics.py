"""What operators are shown and told goes by metrics that there are.

metrics.md has their names, and an integration test sees to it that a node exports just them.
"""

import re

from tree import Finding, line_of

EXPLAINED = "deploy/manual/reference/metrics.md"
ALERTS = "deploy/prometheus/alerts.yaml"
DASHBOARD = "deploy/grafana/kvd.json"
TESTS = "tests/monitoring/alerts.test.yaml"

_NAME = re.compile(r"\b(?:kvd|process)_[a-z_]+\b")
_PART_OF_HISTOGRAM = re.compile(r"_(?:bucket|sum|count)$")


def _check_names(path: str, text: str, known: set[str]) -> list[Finding]:
    return [Finding(path, line_of(text, m.start()), f"{m[0]} is not in {EXPLAINED}")
            for m in _NAME.finditer(text)
            if m[0] not in known and _PART_OF_HISTOGRAM.sub("", m[0]) not in known]


def _check_alerts(text: str, tests: str) -> list[Finding]:
    """Each alert is seen to fire, with the labels that its annotations quote."""
    findings = []
    for alert in re.finditer(r"- alert: (\w+)\n(.*?)(?=- alert: |\Z)", text, re.DOTALL):
        fires = re.search(rf'ALERTS{{alertname="{alert[1]}",([^}}]*)}}', tests)
        if not fires:
            findings.append(Finding(ALERTS, line_of(text, alert.start()),
                                    f"{alert[1]} does not fire in {TESTS}"))
            continue
        labels = re.findall(r"(\w+)=", fires[1])
        findings += [Finding(ALERTS, line_of(text, alert.start(2) + quoted.start()),
                             f"{alert[1]} has no label {quoted[1]}")
                     for quoted in re.finditer(r"\$labels\.(\w+)", alert[2])
                     if quoted[1] not in labels]
    return findings


def check(texts: dict[str, str]) -> list[Finding]:
    known = set(re.findall(r"^\| `(\w+)`", texts[EXPLAINED], re.MULTILINE))
    findings = _check_alerts(texts[ALERTS], texts[TESTS])
    for path in (ALERTS, DASHBOARD):
        findings += _check_names(path, texts[path], known)
    return sorted(findings)
