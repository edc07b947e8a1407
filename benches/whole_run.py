#!/usr/bin/env python3
"""Runs `pasc inject --level run` on a trace, a CSV file, gzipped JSON events and a pipe, and adds up the outcomes for each part of a run.

Exits 1 if any run printed a wrong line, or left one out without an error. Further options go to `pasc inject`, such as `--mode plain`.
"""

import argparse
import collections
import csv
import datetime
import gzip
import json
import os
import random
import subprocess
import sys
import tempfile
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
PASC = os.environ.get("PASC", str(ROOT / "target/release/pasc"))
RECORDS = 2000
EVENTS = ["--as", "Pay", "--time-field", "time", "--allow", "pending-timer"]
# Each with its file, and the options of `pasc run`.
WORKLOADS = {
    "trace": ("trace.jsonl", ["--state", "--param", "bonus=3"]),
    "CSV": ("rows.csv", [*EVENTS, "--output", "csv", "--skip-malformed"]),
    "gzip": ("events.jsonl.gz", [*EVENTS, "--output", "bodies"]),
    "pipe": ("-", ["--skip-malformed"]),
}
# The columns of the table, each with the outcomes that it adds up.
COLUMNS = {
    "masked": ["masked"],
    "exit 4": ["detected"],
    "crashed or hung": ["crashed", "hung"],
    "another error": ["other-error"],
    "wrong output, then an error": ["wrong-then-stopped"],
    "silent": ["missing", "wrong"],
}


def write_inputs(folder: Path) -> None:
    draw = random.Random(1)
    start = datetime.datetime(2030, 1, 28, tzinfo=datetime.UTC)
    events, lines = [], []
    for number in range(RECORDS):
        time = (start + datetime.timedelta(minutes=11 * number)).isoformat()
        body = {
            "account": f"a{draw.randrange(50)}",
            "cents": draw.randrange(-9999, 9999),
            "rate": draw.randrange(10_000) / 100,
            "fee": draw.randrange(10_000) / 100,
            "memo": f"größe, {number}",
        }
        events.append({"time": time, **body})
        lines.append({"at": time, "from": f"till{number % 3}", "type": "Pay", "body": body})
    (folder / "trace.jsonl").write_text("".join(json.dumps(line) + "\n" for line in lines))
    (folder / "events.jsonl.gz").write_bytes(gzip.compress("\n".join(map(json.dumps, events)).encode()))
    with open(folder / "rows.csv", "w", newline="", encoding="utf-8") as file:
        writer = csv.DictWriter(file, list(events[0]))
        writer.writeheader()
        writer.writerows(events)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--samples", type=int, default=2000, help="the number of faults, over all workloads")
    args, further = parser.parse_known_args()
    parts: dict[str, collections.Counter[str]] = collections.defaultdict(collections.Counter)
    total: collections.Counter[str] = collections.Counter()
    failures = 0
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        write_inputs(folder)
        (folder / "till.pasc").write_bytes((ROOT / "tests/faults/run/till.pasc").read_bytes())
        for title, (trace, options) in WORKLOADS.items():
            print(f"== {title}", flush=True)
            command = [os.path.abspath(PASC), "inject", "till.pasc", "--trace", trace, "--level", "run", "--report", "-"]
            command += [f"--samples={args.samples // len(WORKLOADS)}", *further, "--", *options]
            with open(folder / "trace.jsonl") as stdin:
                campaign = subprocess.run(command, cwd=folder, stdin=stdin, stdout=subprocess.PIPE, check=False)
            if campaign.returncode not in (0, 1):
                return campaign.returncode
            report = json.loads(campaign.stdout)
            for part, outcomes in report["parts"].items():
                parts[part].update(outcomes)
            for outcomes in report["targets"].values():
                total.update(outcomes)
            for fault in report["described"]:
                print(f"{fault['outcome']}: {fault['details']}".replace("\n", "\n    "))
            failures += report["failures"]
    print("| part | runs |", " | ".join(COLUMNS), "|")
    for part, counts in [*parts.items(), ("all", total)]:
        cells = [counts.total(), *(sum(counts[outcome] for outcome in outcomes) for outcomes in COLUMNS.values())]
        print(f"| {part} |", " | ".join(f"{cell:,}" for cell in cells), "|")
    return int(failures > 0)


if __name__ == "__main__":
    sys.exit(main())
