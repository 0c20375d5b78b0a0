"""Formats the figures: a line for each row, the tables for the README, a summary, and JSON."""

from typing import Iterable

from catalog import CLIENTS, INTERFACES, OF_CLIENTS, OF_REDIS, Row
from turns import Figure

Figures = dict[str, Figure]  # By the column.
Results = list[tuple[Row, Figures]]

WORST_ROWS = 10


def _microseconds(time: float) -> str:
    return f"{time:.0f}" if time >= 20 else f"{time:.1f}"


def _split(figure: Figure) -> str:
    return f"{_microseconds(figure.client)}+{_microseconds(figure.servers)}"


def _cost_ratio(figures: Figures, column: str = "kvd", other: str = "etcd") -> float:
    return figures[column].cost / figures[other].cost


def _rate_ratio(figures: Figures) -> float:
    return figures["kvd"].rate / figures["Valkey"].rate


def _ratio_names(through: str, columns: Iterable[str]) -> dict[str, str]:
    """Returns the headings of the ratios that these columns permit, by the other column."""
    names = {"etcd": "cost/etcd", "previous": "cost/prev",
             "Valkey": "rate/Valk" if through == "redis" else "cost/Valk"}
    return {column: names[column] for column in columns if column in names}


def heading(through: str, columns: list[str]) -> str:
    ratios = [*_ratio_names(through, columns).values(), *["client/prev"] * ("previous" in columns)]
    return (f"\n{INTERFACES[through]:17}" + "".join(f"{name:>16}{'per s':>9}" for name in columns)
            + "".join(f"{name:>12}" for name in ratios))


def line(row: Row, columns: list[str], figures: Figures) -> str:
    cells = [f"{_split(figures[name]):>16}{figures[name].rate:9.0f}" if name in figures
             else f"{'-':>25}" for name in columns]
    for other in _ratio_names(row.through, columns):
        if other not in figures:
            cells.append(f"{'-':>12}")
        elif other == "Valkey" and row.through == "redis":
            cells.append(f"{_rate_ratio(figures):12.2f}")
        else:
            cells.append(f"{_cost_ratio(figures, other=other):12.2f}")
    if "previous" in figures:
        cells.append(f"{figures['kvd'].client / figures['previous'].client:12.2f}")
    return f"{f'{row.operation.name}/{row.callers}':17}" + "".join(cells)


def _against_etcd(results: Results) -> Results:
    return [(row, figures) for row, figures in results if "etcd" in figures]


def _cell(row: Row, figures: Figures) -> str:
    ratio = _cost_ratio(figures)
    text = f"{ratio:.2f}" + "*" * (ratio >= 1)
    return f"({text})" if row.is_extra else text + " " * (ratio < 1)


def clients_table(results: Results) -> list[str]:
    """A star marks the rows in which kvd loses. Extra rows are in parentheses."""
    cells = {row.name: _cell(row, figures) for row, figures in _against_etcd(results)}
    if not cells:
        return []
    clients = [name for name in ("python", "aio", "node", "go")
               if any(row.through == name for row, _ in results)]
    lines = [f"{'CPU time, kvd/etcd':23}callers" + "".join(f"{CLIENTS[name]:>8} "
                                                           for name in clients)]
    for operation in OF_CLIENTS:
        for callers in operation.calls:
            found = [cells.get(Row(name, operation, callers).name, "- ") for name in clients]
            if set(found) != {"- "}:
                lines.append(f"{operation.label:23}{callers:7}"
                             + "".join(f"{cell:>9}" for cell in found))
    return [each.rstrip() for each in lines]


def redis_table(results: Results) -> list[str]:
    ratios = {(row.operation.name, row.callers): f"{_rate_ratio(figures):.2f}"
              for row, figures in results if row.through == "redis"}
    lines = []
    for operation in OF_REDIS:
        cells = [ratios.get((operation.name, callers), "") for callers in (1, 16, 64)]
        if any(cells):
            lines.append(f"{operation.label:18}" + "".join(f"{cell:>10}" for cell in cells))
    head = f"{'rate, kvd/Valkey':18}{'1 caller':>10}{16:10}{64:10}"
    return [head, *(each.rstrip() for each in lines)] if lines else []


def counts(results: Results) -> dict[str, dict[str, int]]:
    """Counts the rows by their cost against etcd, for each group of rows that was measured."""
    groups = {}
    for name, column, is_extra in (("rows", "kvd", False), ("extra rows", "kvd", True),
                                   ("rows of --previous", "previous", False)):
        if ratios := [_cost_ratio(figures, column) for row, figures in _against_etcd(results)
                      if row.is_extra == is_extra and column in figures]:
            groups[name] = {"all": len(ratios), "less": sum(each < 1 for each in ratios),
                            "less_than_half": sum(each < 0.5 for each in ratios),
                            "more_than_twice": sum(each > 2 for each in ratios)}
    return groups


def summary(results: Results) -> list[str]:
    return [f"Of {count['all']} {name}, {count['less']} cost less than etcd's, "
            f"{count['less_than_half']} less than half, and {count['more_than_twice']} more than "
            "twice as much." for name, count in counts(results).items()]


def worst_rows(results: Results) -> list[str]:
    worst = sorted(_against_etcd(results), key=lambda result: -_cost_ratio(result[1]))[:WORST_ROWS]
    head = f"{'worst rows':24}{'ratio':>6}{'kvd, client+servers/us':>24}{'etcd':>16}"
    return [head, *(f"{row.name:24}{_cost_ratio(figures):6.2f}{_split(figures['kvd']):>24}"
                    f"{_split(figures['etcd']):>16}" for row, figures in worst)] if worst else []


def as_json(results: Results, failed: list[str]) -> dict[str, object]:
    rows = [{"through": row.through, "operation": row.operation.name, "callers": row.callers,
             "units": row.operation.units, "extra": row.is_extra,
             "columns": {name: {"client_us": figure.client, "servers_us": figure.servers,
                                "per_second": figure.rate} for name, figure in figures.items()}}
            for row, figures in results]
    return {"rows": rows, "summary": counts(results), "failed": failed}
