#!/usr/bin/env python3
"""Tries jobs under faults and at large sizes, and checks their results.

`faults` runs `pasc inject --level run` on a job that sorts and writes two files, on one that continues from a state,
on one that skips an overlap, on a recount, on `pasc history verify`, and on a long run with timers, on one core and on two.
`history` prints the cost of a run, the cost of `verify`, and the history's size, after 100 and 1,000 daily runs.
`sizes` prints the processor time and the peak memory of jobs with many keys, known records or known files.
`cores` prints the elapsed time of some runs on one core and on two, alone and with four busy processes; it needs an idle machine.
"""

import argparse
import datetime
import gzip
import os
import random
import shutil
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterable
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
PASC = os.path.abspath(os.environ.get("PASC", ROOT / "target/release/pasc"))
COUNTER = """message Row { key: int }
message Total { key: int, rows: int }
state { rows: map<int, int> }
on Row(m) { rows.entry(m.key, 0) += 1 }
"""
REPORT = 'on end { for key in rows.keys().sorted() { send "report", Total { key, rows: rows[key] } } }\n'
SUMMARY = 'on end { send "report", Total { key: rows.len(), rows: sum(count for _, count in rows) } }\n'
LONG_RUN = """message Row { key: int }
message Line { key: int, rows: int }
message Total { key: int, rows: int }
state { rows: map<int, int> }
timer idle(int)
on Row(m) when m.key % 7 != 0 {
    rows.entry(m.key, 0) += 1
    assert m.key != 500
    if m.key % 4 == 0 { set idle(m.key) in 5m }
    if m.key % 3 == 0 { reply Line { key: m.key, rows: rows[m.key] } }
}
on timer idle(key) { rows[key] += 10 }
on end { for key, count in rows { send "report", Total { key, rows: count } } }
"""
ENTRIES = """use std.date
use std.decimal
message Entry { date: Date, amount: Decimal, party: text }
on Entry(m) { reply m }
"""
JOB = '[input.rows]\nfile = "in/*.csv"\nas = "Row"\n[output.Total]\nfile = "totals.csv"\n'


def pasc(folder: Path, *arguments: str) -> None:
    subprocess.run([PASC, *arguments], cwd=folder, check=True, stderr=subprocess.DEVNULL)


def built_example(name: str, parent: Path) -> Path:
    """Without the compiler, most faults hit the job's own work."""
    folder = Path(shutil.copytree(ROOT / "examples" / name, parent / name))
    pasc(folder, "build", f"{name}.pasc")
    job = folder / "pasc.toml"
    job.write_text(job.read_text().replace(f"{name}.pasc", f"{name}.pascb"))
    return folder


def billing(parent: Path, count: int = 2000) -> Path:
    folder = built_example("billing", parent)
    draw = random.Random(1)
    rows = ["Time,Customer,Product,Units"]
    for _ in range(count):
        moment = datetime.datetime(2030, 4, 1) + datetime.timedelta(minutes=draw.randrange(100_000))
        rows.append(f"{moment},c{draw.randrange(40)},{draw.choice(['api', 'storage'])},{draw.randrange(-9, 900)}")
    (folder / "usage.csv").write_text("\n".join(rows) + "\n")
    return folder


def daily(parent: Path) -> Path:
    folder = built_example("daily", parent)
    draw = random.Random(1)

    def export(name: str, rows: int) -> None:
        lines = [f"{name[:10]},a{draw.randrange(500)},{draw.randrange(-9999, 9999) / 100:.2f}\n" for _ in range(rows)]
        (folder / "exports" / name).write_text("Booked,Account,Amount\n" + "".join(lines))

    export("2030-01-04.csv", 2000)
    pasc(folder, "run", "--new-state")
    export("2030-01-05.csv", 200)
    return folder


def overlap(parent: Path) -> Path:
    """The new files repeat records of the state and of each other, and a few rows are equal."""
    folder = counter(parent / "overlap", REPORT, 'state = "books.state"\noverlap = "skip"')
    pasc(folder, "build", "main.pasc")
    job = folder / "pasc.toml"
    job.write_text(job.read_text().replace("main.pasc", "main.pascb"))
    for name, first in enumerate([0, 500, 1000]):
        rows = [f"{row % 50},{row // 2}\n" * (1 + row % 7 // 6) for row in range(first, first + 1000)]
        (folder / f"in/{name}.csv").write_text("key,note\n" + "".join(rows))
        if first == 0:
            pasc(folder, "run", "--new-state")
    return folder


def history(parent: Path) -> Path:
    """Three runs, of which the second has a file that was corrected afterwards."""
    folder = daily(parent)
    pasc(folder, "run")
    (folder / "exports/2030-01-06.csv").write_text("Booked,Account,Amount\n2030-01-06,shop,1.00\n")
    pasc(folder, "run")
    export = folder / "exports/2030-01-05.csv"
    export.write_text("".join(export.read_text().splitlines(keepends=True)[:-1]) + "2030-01-05,shop,2.00\n")
    return folder


def long_run(parent: Path) -> Path:
    """Many batches, of which some end with an input that fails."""
    folder = counter(parent, "", 'allow = ["failed"]\nadvance = "5m"\nstdout = "csv"\ntime-field = "at"\n')
    (folder / "main.pasc").write_text(LONG_RUN)
    start = datetime.datetime(2030, 1, 1, tzinfo=datetime.UTC)
    lines = (f"{start + datetime.timedelta(seconds=row):%Y-%m-%dT%H:%M:%SZ},{row * 7919 % 1009}\n" for row in range(6000))
    (folder / "in/1.csv").write_text("at,key\n" + "".join(lines))
    return folder


def many_keys(parent: Path) -> Path:
    """The map grows in bulk, and the later rows find their keys again."""
    folder = counter(parent, SUMMARY, "")
    write_keys(folder / "in/1.csv", [*range(34_000), *range(0, 34_000, 3)])
    return folder


def in_format(folder: Path, name: str, keys: str, result: str = "out.csv") -> Path:
    """A job that passes the entries in one file on to another. It has the first as XML, and as OFX."""
    folder.mkdir(parents=True, exist_ok=True)
    (folder / "main.pasc").write_text(ENTRIES)
    pasc(folder, "build", "main.pasc")
    rows = [(f"2030-01-{row % 28 + 1:02}", f"{(row * 7919 % 20011 - 9000) / 100:.2f}", f"shop {row % 97}") for row in range(500)]
    xml = (f'<row date="{date}"><amount>{amount}</amount><party>{party} &amp; co</party></row>\n' for date, amount, party in rows)
    (folder / "in.xml").write_text(f"<rows>\n{''.join(xml)}</rows>\n")
    ofx = (f"<STMTTRN><DTPOSTED>{date.replace('-', '')}<TRNAMT>{amount}<NAME>{party}</STMTTRN>\n" for date, amount, party in rows)
    (folder / "in.ofx").write_text(f"OFXHEADER:100\n<OFX><STMTRS>\n{''.join(ofx)}</STMTRS></OFX>\n")
    job = f'program = "main.pascb"\n[input.rows]\nfile = "{name}"\nas = "Entry"\n{keys}\n[output.Entry]\nfile = "{result}"\n'
    (folder / "pasc.toml").write_text(job)
    return folder


def from_workbook(parent: Path) -> Path:
    pasc(in_format(parent, "in.ofx", "", "in.xlsx"), "run")
    return in_format(parent, "in.xlsx", "")


FAULT_JOBS: dict[str, tuple[Callable[[Path], Path], list[str]]] = {
    "billing": (billing, []),
    "daily": (daily, []),
    "overlap": (overlap, []),
    "recount": (history, ["--", "--recount"]),
    "verify": (history, ["--", "history", "verify"]),
    "long-on-one-core": (long_run, ["--", "--two-cores=false"]),
    "long-on-two-cores": (long_run, ["--", "--two-cores"]),
    "from-workbook": (from_workbook, []),
    "from-xml": (lambda folder: in_format(folder, "in.xml", 'records = "row"'), []),
    "statement-to-workbook": (lambda folder: in_format(folder, "in.ofx", "", "out.xlsx"), []),
    "many-keys": (many_keys, ["--", "--two-cores=false"]),
}


def faults(parent: Path, job: str | None, further: list[str]) -> int:
    worst = 0
    for name, (make, words) in FAULT_JOBS.items():
        if job not in (None, name):
            continue
        print(f"== {name}", flush=True)
        command = [PASC, "inject", "--level", "run", *further, *words]
        worst = max(worst, subprocess.run(command, cwd=make(parent / name), check=False).returncode)
    return worst


def measure(title: str, folder: Path, last_line: str, *options: str) -> None:
    child = subprocess.Popen([PASC, "run", *options], cwd=folder, stderr=subprocess.DEVNULL)
    _, status, usage = os.wait4(child.pid, 0)
    if status or not (folder / "totals.csv").read_text().endswith(f"\n{last_line}\n"):
        sys.exit(f"error: {title}: the job has failed, or its result is wrong")
    state = folder / "books.state"
    size = f", state {state.stat().st_size / 1e6:,.0f} MB" if state.exists() else ""
    print(f"{title}: {usage.ru_utime + usage.ru_stime:.2f} s, {usage.ru_maxrss * 1024 / 1e6:,.0f} MB{size}", flush=True)


def counter(folder: Path, report: str, settings: str) -> Path:
    (folder / "in").mkdir(parents=True)
    (folder / "main.pasc").write_text(COUNTER + report)
    (folder / "pasc.toml").write_text(f'program = "main.pasc"\n{settings}\n{JOB}')
    return folder


def write_keys(file: Path, keys: Iterable[int]) -> None:
    with open(file, "w") as out:
        out.write("key\n")
        out.writelines(f"{key}\n" for key in keys)


def write_notes(file: Path, rows: range) -> None:
    with open(file, "w") as out:
        out.write("key,note\n")
        out.writelines(f"{row % 10},row {row}\n" for row in rows)


def sizes(parent: Path) -> int:
    for keys in (100_000, 1_000_000):
        folder = counter(parent / f"report{keys}", REPORT, "")
        write_keys(folder / "in/1.csv", range(keys, 0, -1))
        measure(f"a sorted report of {keys:,} keys", folder, f"{keys},1")
    for keys in (1_000_000, 10_000_000):
        folder = counter(parent / f"state{keys}", SUMMARY, 'state = "books.state"')
        write_keys(folder / "in/1.csv", range(keys))
        measure(f"a new state with {keys:,} keys", folder, f"{keys},{keys}", "--new-state")
        (folder / "in/1.csv").unlink()
        write_keys(folder / "in/2.csv", range(-10, 0))
        measure("  ten more rows", folder, f"{keys + 10},{keys + 10}")
    for records in (1_000_000, 10_000_000):
        folder = counter(parent / f"known{records}", SUMMARY, 'state = "books.state"\noverlap = "skip"')
        write_notes(folder / "in/1.csv", range(records))
        measure(f"a new state with {records:,} records", folder, f"10,{records}", "--new-state")
        (folder / "in/1.csv").unlink()
        write_notes(folder / "in/2.csv", range(records - 5000, records + 5000))
        measure("  10,000 rows, of which half are known", folder, f"10,{records + 5000}")
    for files in (1, 10):
        folder, rows = counter(parent / f"split{files}", SUMMARY, ""), 1_000_000 // files
        for number in range(files):
            write_notes(folder / f"in/{number}.csv", range(number * rows, (number + 1) * rows))
        measure(f"a million rows in {files} files, without a state", folder, "10,1000000")
    for files in (1_000, 10_000):
        folder = counter(parent / f"files{files}", SUMMARY, 'state = "books.state"')
        for number in range(files):
            write_keys(folder / f"in/{number}.csv", range(number, number + 1))
        measure(f"{files:,} new files", folder, f"{files},{files}", "--new-state")
        write_keys(folder / "in/last.csv", range(-10, 0))
        measure("  one more file", folder, f"{files + 10},{files + 10}")
    return 0


def processor_time(folder: Path, *arguments: str) -> float:
    child = subprocess.Popen([PASC, *arguments], cwd=folder, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    _, status, usage = os.wait4(child.pid, 0)
    if status:
        sys.exit(f"error: `pasc {' '.join(arguments)}` has failed")
    return usage.ru_utime + usage.ru_stime


def daily_runs(parent: Path) -> int:
    for rows in (10, 2000):
        folder = counter(parent / f"days{rows}", SUMMARY, 'state = "books.state"')
        draw = random.Random(1)
        times, gzipped = [], 0
        for day in range(1, 1001):
            text = "key,id,note\n" + "".join(
                f"{row % 10},{day * rows + row},order of customer {draw.randrange(9999)}\n" for row in range(rows)
            )
            export = folder / f"in/{day}.csv"
            export.write_text(text)
            gzipped += len(gzip.compress(text.encode(), 6))
            times.append(processor_time(folder, "run", *["--new-state"] * (day == 1)))
            export.unlink()
            if day in (100, 1000):
                if not (folder / "totals.csv").read_text().endswith(f"\n10,{day * rows}\n"):
                    sys.exit("error: the result is wrong")
                copies, entries = (
                    sum(file.stat().st_size for file in folder.glob(f"books.history/{files}")) for files in ("copies/*", "*.json")
                )
                print(
                    f"{day:,} runs of {rows:,} rows: a run {statistics.median(times[-20:]) * 1000:.0f} ms, "
                    f"verify {processor_time(folder, 'history', 'verify'):.2f} s, gzipped inputs {gzipped / 1000:,.0f} kB, "
                    f"copies {copies / 1000:,.0f} kB, entries {entries / 1000:,.0f} kB",
                    flush=True,
                )
    return 0


def cores(parent: Path) -> int:
    rows = 200_000
    counting = counter(parent / "counter", SUMMARY, "")
    write_keys(counting / "in/1.csv", range(rows))
    first = ROOT / "docs/first"
    runs = [
        ("counts 200,000 different keys", counting, "{run}"),
        ("the same from a pipe", counting, "cat in/1.csv | {run} --input rows=-"),
        ("sorts and bills 200,000 rows", billing(parent, rows), "{run}"),
        ("the README's counter", first, "{run} counter.pasc --trace trace.jsonl"),
    ]
    for others in (0, 4):
        busy = [subprocess.Popen(["timeout", "300", "sh", "-c", "while :; do :; done"]) for _ in range(others)]
        try:
            for title, folder, line in runs:
                lines = [line.format(run=f"{PASC} run --two-cores={two}") for two in ("false", "true")]
                rounds = [[elapsed(folder, each) for each in lines] for _ in range(9)]
                one, two = (1000 * statistics.median(times) for times in zip(*rounds, strict=True))
                print(f"{title}, {others} busy: {one:,.0f} ms on one core, {two:,.0f} ms on two; ratio {two / one:.2f}", flush=True)
        finally:
            for process in busy:
                process.terminate()
    return 0


def elapsed(folder: Path, line: str) -> float:
    start = time.monotonic()
    subprocess.run(line, shell=True, cwd=folder, check=True, capture_output=True)
    return time.monotonic() - start


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, epilog="Further options go to `pasc inject`, such as `--samples 10000`.")
    parser.add_argument("part", choices=["faults", "history", "sizes", "cores"])
    parser.add_argument("--job", choices=list(FAULT_JOBS), help="with `faults`: only this one")
    args, further = parser.parse_known_args()
    with tempfile.TemporaryDirectory() as name:
        if args.part == "faults":
            return faults(Path(name), args.job, further)
        return {"history": daily_runs, "sizes": sizes, "cores": cores}[args.part](Path(name))


if __name__ == "__main__":
    sys.exit(main())
