#!/usr/bin/env python3
"""Compares the processor time of hardened jobs with that of unprotected Python and DuckDB, for each feature and in two sizes.

The programs are in `files/`, with their twins in `files/peers.py` and `files/peers.sql`. All must print the same rows. pasc's time includes
its start and the compiler; the peers' clocks start after their imports. Each tool gets one core; two more columns compare pasc's default,
two cores, with that. Needs the Python module `duckdb`."""

import csv
import gzip
import json
import os
import random
import shutil
import statistics
import subprocess
import sys
import time
from collections.abc import Iterator
from datetime import UTC, datetime, timedelta
from decimal import Decimal, InvalidOperation
from pathlib import Path
from typing import NamedTuple

from harness import PASC, ROOT, argument_parser, heading, isolate, new_directory, row, verdict

PEERS = ["Python", "DuckDB"]
RATIOS = [*(f"over {peer}" for peer in PEERS), "two cores: CPU", "elapsed"]
START = datetime(2030, 1, 1, tzinfo=UTC)
WORDS = ["Order", "refund", "Café", "card", "Zürich", "late", "gift", "INVOICE", "station", "shipping", "to", "for", "größer", "of"]


class Job(NamedTuple):
    title: str
    program: str
    file: str = "sales.csv"
    # The lines at the top of the job file, and those of its input.
    settings: str = ""
    input_settings: str = ""
    is_ordered: bool = False


JOBS = [
    Job("add up by group", "totals"),
    Job("the same from gzip", "totals", "sales.csv.gz"),
    Job("the same from JSON", "totals", "events.jsonl"),
    Job("the same in the order of time", "totals", input_settings='time-field = "at"\norder = "time"'),
    Job("the same with a state and a history", "totals", settings='state = "books.state"'),
    Job("add up an access log", "requests", "access.log", input_settings='layout = "access-log"'),
    Job("nested JSON", "bills", "events.jsonl"),
    Job("filter rows", "filter"),
    Job("add up for many keys", "customers"),
    Job("find repeated keys", "repeats"),
    Job("sort by a pair", "ranking", is_ordered=True),
    Job("an ordered map of pairs", "ordered", is_ordered=True),
    Job("medians", "medians"),
    Job("a timer for each key", "visits", settings='advance = "1h"', input_settings='time-field = "at"'),
    Job("print running balances", "balances"),
    Job("round decimals", "taxes"),
    Job("local dates", "local_days"),
    Job("date arithmetic", "due_dates"),
    Job("parse dates", "parsed_dates"),
    Job("count words", "words"),
    Job("cut by characters", "characters"),
    Job("split a cell", "tags"),
    Job("regular expressions", "patterns"),
    Job("format texts", "labels"),
    Job("SHA-256", "hashes"),
]


def sales(rows: int) -> Iterator[str]:
    yield "id,at,day,region,customer,order,count,cents,amount,note,tags\n"
    for number in range(rows):
        at = START + timedelta(seconds=20 * number)
        day = at.date() + timedelta(random.randrange(40))
        order = random.randrange(number + 1) if number % 50 == 0 else number
        keys = f"region-{random.randrange(50)},c{random.randrange(rows) * 7919 % 10**7}x,order-{order * 7919 % 10**9:09}"
        numbers = f"{random.randint(1, 9)},{random.randrange(100_000)},{random.randint(-90_000, 100_000) / 100:.2f}"
        note = " ".join(random.choices(WORDS, k=random.randint(2, 6))) + f" #{number % 1000}" * (number % 2)
        note = f'"{note}, paid"' if number % 10 == 0 else note
        tags = "|".join(f"tag{random.randrange(200)}" for _ in range(random.randint(1, 4)))
        yield f"{number},{at:%Y-%m-%dT%H:%M:%SZ},{day},{keys},{numbers},{note},{tags}\n"


def events(rows: int) -> Iterator[str]:
    for number in range(rows // 2):
        items = [{"sku": f"A{number + index}", "count": index + 1, "cents": random.randrange(9000)} for index in range(number % 3 + 1)]
        customer = {"name": f"Zoë {random.randrange(9000)}", "link": f"https://shop.example/{number}", "is_new": False}
        event = {"id": number, "customer": customer, "region": f"region-{random.randrange(50)}", "items": items}
        yield json.dumps(event | {"cents": random.randrange(100_000)}, separators=(",", ":"), ensure_ascii=False) + "\n"


def requests(rows: int) -> Iterator[str]:
    for number in range(rows):
        at = START + timedelta(seconds=number)
        request = f'"GET /pages/{random.randrange(500)} HTTP/1.1" 200 {random.randrange(50_000)}'
        yield f'192.0.2.{number % 250} - - [{at:%d/%b/%Y:%H:%M:%S %z}] {request} "-" "Mozilla/5.0 (X11; Linux x86_64)"\n'


def write_inputs(folder: Path, rows: int) -> None:
    random.seed(1)
    for name, lines in [("sales.csv", sales), ("events.jsonl", events), ("access.log", requests)]:
        (folder / name).write_text("".join(lines(rows)), encoding="utf-8")
    (folder / "sales.csv.gz").write_bytes(gzip.compress((folder / "sales.csv").read_bytes(), 1))


def plain(cell: str) -> str:
    """The tools differ in the zeros at the end of an amount."""
    try:
        return f"{Decimal(cell).normalize() + 0:f}" if "." in cell else cell
    except InvalidOperation:
        return cell


def run(tool: str, job: Job, folder: Path, *options: str) -> tuple[float, float]:
    """Returns the processor time and the elapsed time, and leaves the rows in a file with the tool's name."""
    command = [sys.executable, str(ROOT / "benches/files/peers.py"), tool, job.program, job.file]
    if tool == "pasc":
        (folder / "books.state").unlink(missing_ok=True)
        shutil.rmtree(folder / "books.history", ignore_errors=True)
        command = [PASC, "run", *options, *["--new-state"] * ("state" in job.settings)]
    with open(folder / tool, "w") as output, open(folder / "errors", "w+") as errors:
        start = time.monotonic()
        _, status, usage = os.wait4(subprocess.Popen(command, cwd=folder, stdout=output, stderr=errors).pid, 0)
        errors.seek(0)
        if status != 0:
            verdict(False, f"{job.title}: {tool} has failed: {errors.read()}")
        return usage.ru_utime + usage.ru_stime if tool == "pasc" else float(errors.read()), time.monotonic() - start


def answers(tool: str, job: Job, folder: Path) -> list[list[str]]:
    with open(folder / tool, newline="", encoding="utf-8") as file:
        rows = [list(map(plain, cells)) for cells in csv.reader(file)][tool == "pasc" :]
    return rows if job.is_ordered else sorted(rows)


def measure(job: Job, folder: Path, rounds: int) -> list[float]:
    """pasc's time, and the ratios. In each round, the tools run one after the other."""
    shutil.copy(ROOT / f"benches/files/{job.program}.pasc", folder / "main.pasc")
    lines = [
        'program = "main.pasc"',
        'output = "csv"',
        job.settings,
        "[input.rows]",
        f'file = "{job.file}"',
        'as = "Row"',
        job.input_settings,
    ]
    (folder / "pasc.toml").write_text("\n".join(lines))
    figures = []
    for _ in range(rounds):
        own, elapsed = run("pasc", job, folder, "--two-cores=false")
        own_rows = answers("pasc", job, folder)
        both, both_elapsed = run("pasc", job, folder)
        figures.append([own, *(own / run(peer, job, folder)[0] for peer in PEERS), both / own, both_elapsed / elapsed])
    for peer in [*PEERS, "pasc"]:
        if not own_rows or answers(peer, job, folder) != own_rows:
            verdict(False, f"{job.title}: the rows of {peer} differ from those of pasc")
    return list(map(statistics.median, zip(*figures, strict=True)))


def cells(figures: list[float]) -> list[str]:
    """Each size has a time and its ratios."""
    return [f"{figure * 1000:,.0f}" if index % (1 + len(RATIOS)) == 0 else f"{figure:.2f}" for index, figure in enumerate(figures)]


def main() -> None:
    parser = argument_parser(__doc__)
    parser.add_argument("programs", nargs="*", help="only the jobs with these programs")
    parser.add_argument("--rows", type=int, nargs="+", default=[10_000, 300_000], help="the sizes [default: %(default)s]")
    parser.add_argument("--rounds", type=int, default=3)
    options = parser.parse_args()
    isolate()
    folders = [new_directory(f"files{rows}") for rows in options.rows]
    for folder, rows in zip(folders, options.rows, strict=True):
        write_inputs(folder, rows)
    heading("job", *(title for rows in options.rows for title in [f"{rows:,} rows, ms", *RATIOS]))
    table = []
    for job in JOBS:
        if job.program in options.programs or not options.programs:
            table.append([figure for folder in folders for figure in measure(job, folder, options.rounds)])
            row(job.title, *cells(table[-1]))
    row("geometric mean", *cells(list(map(statistics.geometric_mean, zip(*table, strict=True)))))
    verdict(True, "all tools print the same rows")


if __name__ == "__main__":
    main()
