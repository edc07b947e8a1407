"""Stores and summarises the samples of `benches/plots`.

A benchmark writes a JSON list of samples, in the order of its rounds. Each has a `group` (a panel of the plot), a `system`, an `x`,
and one number for each metric. The speed of a machine drifts, so ratios only compare samples from the same round."""

import json
import re
from collections.abc import Callable, Sequence
from pathlib import Path
from statistics import geometric_mean, mean
from typing import Any, TypedDict

from harness import heading, row

# For each system and x, one value per round
Table = dict[str, dict[str, list[float]]]
# By group and metric
Series = dict[str, dict[str, Table]]


class Measurement(TypedDict):
    conditions: str
    command: str
    series: Series


def collect(samples: list[dict[str, Any]]) -> Series:
    series: Series = {}
    for sample in samples:
        for metric in sorted(sample.keys() - {"group", "system", "x"}):
            table = series.setdefault(sample["group"], {}).setdefault(metric, {})
            table.setdefault(sample["system"], {}).setdefault(str(sample["x"]), []).append(float(f"{sample[metric]:.4g}"))
    return series


def load(file: Path) -> dict[str, Measurement]:
    return json.loads(file.read_text()) if file.exists() else {}


def save(file: Path, part: str, measurement: Measurement) -> None:
    text = json.dumps(load(file) | {part: measurement}, indent=1)
    # One line for each list of rounds
    text = re.sub(r"\[\n[^]]*]", lambda found: json.dumps(json.loads(found[0])), text)
    file.parent.mkdir(parents=True, exist_ok=True)
    file.write_text(text + "\n")


def xs_of(table: Table) -> list[str]:
    return list(dict.fromkeys(x for values in table.values() for x in values))


def with_summary(table: Table, name: str, summarise: Callable[[Sequence[float]], float]) -> Table:
    """Adds an x that summarises each round, for the systems that have every x."""
    complete = {system: values for system, values in table.items() if len(values) == len(xs_of(table))}
    return table | {
        system: values | {name: list(map(summarise, zip(*values.values(), strict=True)))} for system, values in complete.items()
    }


def with_geometric_mean(table: Table) -> Table:
    return with_summary(table, "geometric mean", geometric_mean)


def ratios(table: Table, system: str, other: str) -> dict[str, list[float]]:
    shared = (x for x in table[system] if x in table[other])
    return {x: [ours / theirs for ours, theirs in zip(table[system][x], table[other][x], strict=True)] for x in shared}


def number(value: float) -> str:
    return f"{value:,.0f}" if value >= 100 else f"{value:.2f}"


def print_table(title: str, table: Table, *pairs: tuple[str, str]) -> None:
    """Prints the mean of each system. For each pair of systems, adds the geometric mean and the range of their ratios."""
    columns = {system: {x: number(mean(rounds)) for x, rounds in values.items()} for system, values in table.items()}
    for pair in pairs:
        paired = ratios(table, *pair).items()
        columns[" / ".join(pair)] = {x: f"{geometric_mean(rounds):.2f} ({min(rounds):.2f}–{max(rounds):.2f})" for x, rounds in paired}
    print()
    heading(title, *columns)
    for x in xs_of(table):
        row(x, *(cells.get(x, "–") for cells in columns.values()))
