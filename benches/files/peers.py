"""Runs a job in unprotected Python or in DuckDB: `peers.py TOOL PROGRAM FILE`.

It prints CSV without a header, and then its processor time on stderr. That clock starts once the tool is ready."""

import calendar
import csv
import gzip
import hashlib
import json
import re
import sys
import time
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Sequence
from datetime import date, datetime, timedelta
from decimal import ROUND_HALF_UP, Decimal
from pathlib import Path
from typing import Any, TextIO
from zoneinfo import ZoneInfo

Rows = Iterable[Sequence[Any]]
# The columns of the sales.
ID, AT, DAY, REGION, CUSTOMER, ORDER, COUNT, CENTS, AMOUNT, NOTE, TAGS = range(11)


def sales(file: TextIO) -> Iterator[list[str]]:
    next(file)
    return csv.reader(file)


def totals(file: TextIO) -> Rows:
    sums: dict[str, int] = defaultdict(int)
    if file.name.endswith(".jsonl"):
        for event in map(json.loads, file):
            sums[event["region"]] += event["cents"]
    else:
        for row in sales(file):
            sums[row[REGION]] += int(row[CENTS])
    return sums.items()


def customers(file: TextIO) -> Rows:
    sums: dict[str, int] = defaultdict(int)
    for row in sales(file):
        sums[row[CUSTOMER]] += int(row[CENTS])
    return sums.items()


def ranking(file: TextIO) -> Rows:
    sums: dict[str, int] = defaultdict(int)
    for row in sales(file):
        sums[row[CUSTOMER]] += int(row[COUNT])
    return sorted(sums.items(), key=lambda item: (-item[1], item[0]))


def ordered(file: TextIO) -> Rows:
    sums: dict[tuple[str, str], int] = defaultdict(int)
    for row in sales(file):
        sums[row[REGION], row[CUSTOMER]] += int(row[CENTS])
    return ((*key, total) for key, total in sorted(sums.items()))


def medians(file: TextIO) -> Rows:
    values: dict[str, list[int]] = defaultdict(list)
    for row in sales(file):
        values[row[REGION]].append(int(row[CENTS]))
    return ((region, sorted(cents)[(len(cents) - 1) // 2]) for region, cents in values.items())


def repeats(file: TextIO) -> Rows:
    seen: set[str] = set()
    for row in sales(file):
        if row[ORDER] in seen:
            yield row[ORDER], int(row[CENTS])
        else:
            seen.add(row[ORDER])


def large_sales(file: TextIO) -> Rows:
    return ((int(row[ID]), row[CUSTOMER], int(row[CENTS]), row[NOTE]) for row in sales(file) if int(row[CENTS]) >= 90_000)


def balances(file: TextIO) -> Rows:
    sums: dict[str, Decimal] = defaultdict(Decimal)
    for row in sales(file):
        amount = Decimal(row[AMOUNT])
        sums[row[REGION]] += amount
        yield int(row[ID]), row[REGION], amount, sums[row[REGION]]


def taxes(file: TextIO) -> Rows:
    sums: dict[str, Decimal] = defaultdict(Decimal)
    rate, cent = Decimal("0.19"), Decimal("0.01")
    for row in sales(file):
        sums[row[REGION]] += (Decimal(row[AMOUNT]) * int(row[COUNT]) * rate).quantize(cent, ROUND_HALF_UP)
    return sums.items()


def local_days(file: TextIO) -> Rows:
    counts: dict[date, int] = defaultdict(int)
    berlin = ZoneInfo("Europe/Berlin")
    for row in sales(file):
        counts[datetime.fromisoformat(row[AT]).astimezone(berlin).date()] += 1
    return counts.items()


def due_dates(file: TextIO) -> Rows:
    sums: dict[date, int] = defaultdict(int)
    for row in sales(file):
        day = date.fromisoformat(row[DAY])
        year, month = day.year + day.month // 12, day.month % 12 + 1
        due = date(year, month, min(day.day, calendar.monthrange(year, month)[1])) + timedelta(int(row[COUNT]))
        sums[due - timedelta(due.weekday())] += int(row[CENTS])
    return sums.items()


def parsed_dates(file: TextIO) -> Rows:
    counts: dict[int, int] = defaultdict(int)
    for row in sales(file):
        counts[(date.fromisoformat(row[DAY]) - datetime.fromisoformat(row[AT]).date()).days] += 1
    return counts.items()


def visits(file: TextIO) -> Rows:
    last: dict[str, datetime] = {}
    ended, idle = 0, timedelta(minutes=30)
    for row in sales(file):
        at = datetime.fromisoformat(row[AT])
        ended += at - last.get(row[CUSTOMER], at) >= idle
        last[row[CUSTOMER]] = at
    return [[ended + len(last)]]


def words(file: TextIO) -> Rows:
    counts: dict[str, int] = defaultdict(int)
    for row in sales(file):
        for word in row[NOTE].lower().split():
            counts[word] += 1
    return counts.items()


def characters(file: TextIO) -> Rows:
    sums: dict[str, int] = defaultdict(int)
    for row in sales(file):
        sums[row[NOTE][:7]] += len(row[NOTE])
    return sums.items()


def tags(file: TextIO) -> Rows:
    counts: dict[str, int] = defaultdict(int)
    for row in sales(file):
        for tag in row[TAGS].split("|"):
            counts[tag] += 1
    return counts.items()


def patterns(file: TextIO) -> Rows:
    counts: dict[str, int] = defaultdict(int)
    pattern = re.compile(r"(\w+) #\d+")
    for row in sales(file):
        if found := pattern.search(row[NOTE]):
            counts[found[1]] += 1
    return counts.items()


def labels(file: TextIO) -> Rows:
    return ([f"{int(row[ID]):08}/{row[REGION]:.<12}/{date.fromisoformat(row[DAY])}/{int(row[CENTS]):,}"] for row in sales(file))


def hashes(file: TextIO) -> Rows:
    return ((int(row[ID]), hashlib.sha256(row[CUSTOMER].encode()).hexdigest()) for row in sales(file))


def bills(file: TextIO) -> Rows:
    return ((order["id"], sum(item["count"] * item["cents"] for item in order["items"])) for order in map(json.loads, file))


def requests(file: TextIO) -> Rows:
    sums: dict[str, int] = defaultdict(int)
    pattern = re.compile(r'\S+ \S+ \S+ \[[^]]+] "\S+ (\S+) [^"]*" \d+ (\d+)')
    for line in file:
        if found := pattern.match(line):
            sums[found[1]] += int(found[2])
    return sums.items()


def in_python(program: str, path: str) -> Callable[[], None]:
    job = large_sales if program == "filter" else globals()[program]

    def run() -> None:
        opener: Callable[..., TextIO] = gzip.open if path.endswith(".gz") else open
        with opener(path, "rt", newline="", encoding="utf-8") as file, open(1, "w", newline="", encoding="utf-8") as output:
            csv.writer(output).writerows(job(file))

    return run


def in_duckdb(program: str, path: str) -> Callable[[], object]:
    import duckdb  # type: ignore[import-not-found,unused-ignore]

    query = Path(__file__).with_suffix(".sql").read_text().split(f"\n-- {program}\n")[1].split(";")[0]
    source = f"read_csv('{path}', delim = ' ', header = false)" if path.endswith(".log") else f"'{path}'"
    database = duckdb.connect(config={"threads": 1})
    database.execute("set enable_progress_bar = false; select timezone('UTC', now())")
    return lambda: database.execute(
        f"copy (with input as not materialized (from {source}) {query}) to '/dev/stdout' (header false, use_tmp_file false)"
    )


def main() -> None:
    tool, program, path = sys.argv[1:]
    run = {"Python": in_python, "DuckDB": in_duckdb}[tool](program, path)
    start = time.process_time()
    run()
    print(time.process_time() - start, file=sys.stderr)


if __name__ == "__main__":
    main()
