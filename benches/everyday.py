#!/usr/bin/env python3
"""Compares the processor time of everyday handlers with that of their twins in Lua. Both must give the same answers.

Needs `lua5.4` on the path. NAME.pasc answers `Run { size, seed }` with `Done { result }`, and a comment in it sets the workload, as in
`200 messages of size 100`. NAME.lua returns a function of the size and the seed. Times leave out starting and compiling."""

import json
import re
import resource
import statistics
import subprocess
from pathlib import Path
from typing import NamedTuple

from harness import PASC, ROOT, argument_parser, heading, isolate, new_directory, row, verdict

MODES = ("hardened", "plain")
SEED_STEP = 7919
# Keeps a ratio positive if the work is lost in the noise of starting.
LEAST_SECONDS = 1e-4


class Run(NamedTuple):
    seconds: float
    answers: list[int]


def timed(*command: str | Path) -> tuple[float, list[str]]:
    """The processor time of a command, and the lines that it prints."""
    before = sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])
    done = subprocess.run(command, capture_output=True, text=True)
    if done.returncode != 0:
        verdict(False, f"{command[0]} exited {done.returncode}: {done.stderr}")
    return sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2]) - before, done.stdout.splitlines()


def run(engine: str, program: Path, messages: int, size: int) -> Run:
    if engine == "Lua":
        twin = program.with_suffix(".lua")
        script = f"local run = dofile([[{twin}]]) for n = 0, {messages - 1} do io.write(run({size}, 1 + {SEED_STEP} * n), '\\n') end"
        seconds, lines = timed("lua5.4", "-e", script)
        return Run(seconds, [int(line) for line in lines])
    trace = new_directory("everyday") / "trace.jsonl"
    bodies = ({"size": size, "seed": 1 + SEED_STEP * number} for number in range(messages))
    trace.write_text("".join(json.dumps({"from": "client", "type": "Run", "body": body}) + "\n" for body in bodies))
    seconds, lines = timed(PASC, "run", program, "--trace", trace, "--mode", engine, "--two-cores=false", "--allow", "empty-file")
    return Run(seconds, [json.loads(line)["body"]["result"] for line in lines])


def measure_round(program: Path) -> dict[str, float]:
    """The seconds that Lua and each mode take, one after the other."""
    workload = re.search(r"(\d+) messages of size (\d+)", program.read_text())
    if not workload:
        verdict(False, f"{program} needs a comment such as `200 messages of size 100`")
    messages, size = map(int, workload.groups())
    runs = {engine: run(engine, program, messages, size) for engine in ("Lua", *MODES)}
    for mode in MODES:
        if runs[mode].answers != runs["Lua"].answers:
            verdict(False, f"{program.stem}: the answers of {mode} pasc differ from Lua's")
    return {engine: max(whole.seconds - run(engine, program, 0, size).seconds, LEAST_SECONDS) for engine, whole in runs.items()}


def main() -> None:
    parser = argument_parser(__doc__)
    parser.add_argument("folders", nargs="*", type=Path, default=[ROOT / "benches/everyday"], help="[default: benches/everyday]")
    parser.add_argument("--rounds", type=int, default=5)
    options = parser.parse_args()
    if options.rounds < 1:
        parser.error("--rounds must be at least 1")
    isolate()
    programs: list[Path] = []
    for folder in options.folders:
        programs += sorted(folder.glob("*.pasc")) or parser.error(f"there are no programs in {folder}")
    heading("program", "Lua, ms", *(f"{mode} / Lua" for mode in MODES))
    table = []
    for program in programs:
        rounds = [measure_round(program) for _ in range(options.rounds)]
        ratios = [statistics.median(seconds[mode] / seconds["Lua"] for seconds in rounds) for mode in MODES]
        row(program.stem, round(1000 * statistics.median(seconds["Lua"] for seconds in rounds)), *(f"{ratio:.2f}" for ratio in ratios))
        table.append(ratios)
    row("geometric mean", "", *(f"{statistics.geometric_mean(column):.2f}" for column in zip(*table, strict=True)))
    verdict(True, "pasc and Lua give the same answers")


if __name__ == "__main__":
    main()
