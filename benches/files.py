#!/usr/bin/env python3
"""Compares the processor time of hardened `pasc run --as` with that of Python, mawk, Miller, jq and DuckDB, on four typical jobs.

Each job is a folder of `files/` with one script for each tool that fits it. All read the file `input`, and must print the same rows of
CSV, in any order. Needs `mawk`, `mlr`, `jq` and GNU `time` on the path, and the Python module `duckdb`. Times include each tool's start."""

import json
import random
import statistics
import subprocess
import sys
from collections.abc import Callable, Iterator
from decimal import Decimal
from pathlib import Path
from typing import NamedTuple

from harness import PASC, ROOT, argument_parser, heading, isolate, new_directory, row, verdict

DUCKDB = """import duckdb, sys
database = duckdb.connect(config={"threads": 1})
database.execute("set enable_progress_bar = false")
database.execute(f"copy ({open(sys.argv[1]).read()}) to '/dev/stdout' (format csv, use_tmp_file false)")"""
# The name of each tool's script, and the command that runs such a script.
TOOLS: dict[str, tuple[str, Callable[[str], list[str]]]] = {
    "pasc": ("job.pasc", lambda script: [PASC, "run", script, "--trace=input", "--as=Row", "--output=csv"]),
    "Python": ("job.py", lambda script: [sys.executable, "-S", script]),
    "mawk": ("job.awk", lambda script: ["mawk", "-f", script, "input"]),
    "Miller": ("job.mlr", lambda script: ["mlr", "-s", script, "input"]),
    "jq": ("job.jq", lambda script: ["jq", "-nrf", script, "input"]),
    "DuckDB": ("job.sql", lambda script: [sys.executable, "-c", DUCKDB, script]),
}


class Run(NamedTuple):
    seconds: float
    megabytes: float


def day(number: int) -> str:
    return f"2030-{number // 28_000 % 12 + 1:02}-{number // 1000 % 28 + 1:02}"


def totals() -> Iterator[str]:
    yield "id,region,cents,at,payee,kind,currency,reference,settled\n"
    for number in range(sys.maxsize):
        payee = '"Café, station"' if number % 10 == 0 else f"Shop {number % 997}"
        sale = f"region-{random.randrange(50)},{random.randrange(100_000)}"
        yield f"{number},{sale},{day(number)}T08:00:00Z,{payee},card payment,EUR,REF-{number:012},true\n"


def events() -> Iterator[str]:
    for number in range(sys.maxsize):
        links = {f"link_{index}": f"https://shop.example/orders/{number}/{index}" for index in range(12)}
        items = [{"sku": f"A{number + index}", "count": index, "price": 19.99, "note": None} for index in range(number % 8)]
        flags = {f"flag_{index}": index % 3 == 0 for index in range(15)}
        event = {"id": number, "links": links, "region": f"region-{random.randrange(50)}", "items": items, **flags}
        yield json.dumps(event | {"cents": random.randrange(100_000)}, separators=(",", ":")) + "\n"


def balances() -> Iterator[str]:
    yield "id,day,account,amount\n"
    for number in range(sys.maxsize):
        yield f"{number},{day(number)},account-{random.randrange(5000)},{random.randint(-90_000, 100_000) / 100:.2f}\n"


def repeats() -> Iterator[str]:
    yield "order,cents\n"
    for number in range(sys.maxsize):
        order = random.randrange(number + 1) if number % 50 == 0 else number
        yield f"order-{order * 7919 % 10**9:09},{number % 10_000}\n"


JOBS = {lines.__name__: lines for lines in (totals, events, balances, repeats)}


def write_input(path: Path, lines: Iterator[str], megabytes: int) -> None:
    with open(path, "wb") as file:
        while file.tell() < megabytes * 1e6:
            file.write(next(lines).encode())


def rows_of(path: Path) -> list[tuple[str, ...]]:
    """The tools differ in the order of the rows, and in the zeros at the end of an amount."""

    def plain(cell: str) -> str:
        return f"{Decimal(cell).normalize() + 0:f}" if "." in cell else cell

    return sorted(tuple(map(plain, line.split(","))) for line in path.read_text().splitlines())


def run(command: list[str], folder: Path) -> Run:
    with open(folder / "output", "w") as output:
        done = subprocess.run(["time", "-f", "%U %S %M", *command], cwd=folder, stdout=output, stderr=subprocess.PIPE, text=True)
    if done.returncode != 0:
        verdict(False, f"{command[0]} exited {done.returncode}: {done.stderr}")
    user, system, kilobytes = map(float, done.stderr.split()[-3:])
    return Run(user + system, kilobytes / 1000)


def measure(job: str, folder: Path, rounds: int) -> list[str]:
    """A cell for each tool. In each round, the tools run one after the other."""
    scripts = {tool: ROOT / "benches/files" / job / name for tool, (name, _) in TOOLS.items()}
    runs: dict[str, list[Run]] = {tool: [] for tool, script in scripts.items() if script.exists()}
    right: list[tuple[str, ...]] = []
    for number in range(rounds):
        for tool, measured in runs.items():
            measured.append(run(TOOLS[tool][1](str(scripts[tool])), folder))
            if number == 0:
                rows = rows_of(folder / "output")
                right = right or rows
                if len(rows) < 2 or rows != right:
                    verdict(False, f"{job}: the rows of {tool} differ from those of pasc")
    medians = {tool: Run(*map(statistics.median, zip(*measured, strict=True))) for tool, measured in runs.items()}
    return [f"{median.seconds:.2f} s, {median.megabytes:.0f} MB" if (median := medians.get(tool)) else "" for tool in TOOLS]


def main() -> None:
    parser = argument_parser(__doc__)
    parser.add_argument("--megabytes", type=int, default=20, help="the size of each input [default: %(default)s]")
    parser.add_argument("--rounds", type=int, default=3)
    options = parser.parse_args()
    isolate()
    random.seed(1)
    folder = new_directory("files")
    heading("job", *TOOLS)
    for job, lines in JOBS.items():
        write_input(folder / "input", lines(), options.megabytes)
        row(job, *measure(job, folder, options.rounds))
    verdict(True, "all tools print the same rows")


if __name__ == "__main__":
    main()
