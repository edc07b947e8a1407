#!/usr/bin/env python3
"""Measures how long a deploy pauses the calls to a service of three members, and how much memory it takes."""

import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from harness import PASC, argument_parser, heading, isolate, row, serving, wait_for
from harness.served import Served, exchange, service

PROGRAM = """
message Fill { first: int, count: int }
message Add  {}
message Size { entries: int, version: int }
record Entry { count: int }
state { entries: map<int, Entry> }
on Fill(m) { for key in m.first..m.first + m.count { entries[key] = Entry { count: key } } }
on Add { entries[random(entries.len())].count += 1; reply Size { entries: entries.len(), version: VERSION } }
"""
CHANGES = {
    "new code": ("+= 1", "+= 2"),
    "a new variable": ("state {", "state { fee: int = 0,"),
    "a new field in every entry": ("Entry { count: int", "Entry { count: int, limit: int = 0"),
}
BATCH = 100_000


def pause_at_switch(member: Served, entries: int, version: int) -> float:
    """Keeps writing. Returns the longest gap between two answers, in seconds, from a second before the switch to a second after it."""
    gaps, last, switched = [], time.monotonic(), None
    while switched is None or last < switched + 1:
        status, reply = exchange(member.port, "POST", "/Add")
        if member.pid and status != 200:
            time.sleep(0.01)
            continue
        assert reply["body"]["entries"] == entries
        now = time.monotonic()
        gaps.append((now, now - last))
        last, switched = now, switched or (now if reply["body"]["version"] == version else None)
    return max(gap for end, gap in gaps if end > switched - 1)


def measure(members: list[Served], program: str, entries: int, version: int) -> tuple[float, float]:
    for member in members:
        member.program = program.replace("VERSION", str(version))
    for member in members[:-1]:
        member.stop()
        member.start().wait()
    members[-1].stop()
    observed = members[0]
    observed.send("Add")
    usual = observed.memory_bytes("VmRSS")
    Path(f"/proc/{observed.pid}/clear_refs").write_text("5")
    with ThreadPoolExecutor() as pool:
        pauses = [pool.submit(pause_at_switch, observed, entries, version) for _ in range(4)]
        members[-1].start()
    wait_for("all members", lambda: all(member.is_up() for member in members), 900)
    return max(pause.result() for pause in pauses), observed.memory_bytes("VmHWM") / usual


def main() -> None:
    parser = argument_parser(__doc__)
    parser.add_argument("binaries", nargs="*", default=[PASC], help="the versions of pasc to measure")
    parser.add_argument("--entries", type=int, default=5_000_000, help=f"a multiple of {BATCH} [default: %(default)s]")
    options = parser.parse_args()
    isolate()
    heading("pasc", "change", "pause, s", "peak memory ÷ usual")
    for binary in options.binaries:
        members, program = service(PROGRAM.replace("VERSION", "0"), 3), PROGRAM
        for member in members:
            member.binary = str(Path(binary).resolve())
        with serving(members):
            for first in range(0, options.entries, BATCH):
                members[0].send("Fill", first=first, count=BATCH)
            for version, (name, change) in enumerate(CHANGES.items(), 1):
                program = program.replace(*change)
                pause, memory = measure(members, program, options.entries, version)
                row(binary, name, f"{pause:.2f}", f"{memory:.1f}")


if __name__ == "__main__":
    main()
