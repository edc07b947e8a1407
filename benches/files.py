#!/usr/bin/env python3
"""Compares `pasc run --as` with jq, Miller and Python. Each adds up one field by group, in a CSV file and in wide JSON events.

Needs `jq`, `mlr` and GNU `time` on the path. All must give the right totals."""

import json
import random
import subprocess
import sys
from collections import Counter
from pathlib import Path

from harness import PASC, argument_parser, heading, isolate, new_directory, row, verdict

PROGRAM = """message Sale { region: text, cents: int }
state { totals: map<text, int> }
on Sale(m) { totals[m.region] = totals.get_or(m.region, 0) + m.cents }
"""
PYTHON = """import collections, csv, json
def main(file, totals):
    %s
    print(json.dumps(totals))
main(open("input", newline="", encoding="utf-8"), collections.defaultdict(int))
"""
PYTHON_LOOPS = {
    "csv": "next(file)\n    for cells in csv.reader(file): totals[cells[1]] += int(cells[2])",
    "jsonl": "for event in map(json.loads, file): totals[event['region']] += event['cents']",
}
# jq has no reader for CSV. Splitting at commas is right here, because the quoted cells come after the two that it needs.
JQ = {
    "csv": ["-nR", 'input as $header | reduce (inputs | split(",")) as $row ({}; .[$row[1]] += ($row[2] | tonumber))'],
    "jsonl": ["-n", "reduce inputs as $event ({}; .[$event.region] += $event.cents)"],
}


def line(kind: str, number: int, region: str, cents: int) -> str:
    day = f"2030-01-{number % 28 + 1:02}T08:00:00Z"
    if kind == "csv":
        payee = '"Café, station"' if number % 10 == 0 else f"Shop {number % 997}"
        return f"{number},{region},{cents},{day},{payee},card payment,EUR,REF-{number:012},true\n"
    links = {f"link_{index}": f"https://shop.example/orders/{number}/{index}" for index in range(12)}
    items = [{"sku": f"A{number + index}", "count": index, "price": 19.99, "note": None} for index in range(number % 8)]
    flags = {f"flag_{index}": index % 3 == 0 for index in range(15)}
    event = {"id": number, "at": day, "links": links, "region": region, "items": items, **flags, "cents": cents}
    return json.dumps(event, separators=(",", ":")) + "\n"


def write_input(path: Path, kind: str, megabytes: int) -> dict[str, int]:
    """Repeats a block of random records, and returns the right totals."""
    sales = [(f"region-{random.randrange(50)}", random.randrange(100_000)) for _ in range(2000)]
    block = "".join(line(kind, number, *sale) for number, sale in enumerate(sales)).encode()
    repeats = max(1, round(megabytes * 1e6 / len(block)))
    with open(path, "wb") as file:
        file.write(b"id,region,cents,at,payee,kind,currency,reference,settled\n" if kind == "csv" else b"")
        file.writelines([block] * repeats)
    totals: Counter[str] = Counter()
    for region, cents in sales:
        totals[region] += cents * repeats
    return dict(totals)


def measure(folder: Path, tool: str, kind: str, right: dict[str, int]) -> str:
    command = {
        "pasc": [PASC, "run", "sales.pasc", "--trace=input", "--as=Sale", "--state"],
        "jq": ["jq", *JQ[kind], "input"],
        "Miller": ["mlr", f"--i{kind}", "--ojson", "stats1", "-a", "sum", "-f", "cents", "-g", "region", "input"],
        "Python": [sys.executable, "-c", PYTHON % PYTHON_LOOPS[kind]],
    }[tool]
    done = subprocess.run(["time", "-f", "%U %S %M", *command], cwd=folder, capture_output=True, text=True, check=True)
    totals = json.loads(done.stdout)
    if tool == "pasc":
        totals = totals["state"]["totals"]
    elif tool == "Miller":
        totals = {group["region"]: group["cents_sum"] for group in totals}
    assert totals == right, f"{tool} gives other totals"
    user, system, kilobytes = map(float, done.stderr.split()[-3:])
    return f"{user + system:.1f} s, {kilobytes / 1000:.0f} MB"


def main() -> None:
    parser = argument_parser(__doc__)
    parser.add_argument("--megabytes", type=int, nargs="+", default=[100, 1000])
    options = parser.parse_args()
    isolate()
    random.seed(1)
    folder = new_directory("files")
    (folder / "sales.pasc").write_text(PROGRAM)
    tools = ["pasc", "jq", "Miller", "Python"]
    heading("file", *tools)
    for kind, name in (("csv", "CSV"), ("jsonl", "JSON")):
        for megabytes in options.megabytes:
            right = write_input(folder / "input", kind, megabytes)
            row(f"{name}, {megabytes:,} MB", *(measure(folder, tool, kind, right) for tool in tools))
    verdict(True, "all give the right totals")


if __name__ == "__main__":
    main()
