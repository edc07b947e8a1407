#!/usr/bin/env python3
"""Compares the processor time of `pasc run` on a trace in JSON Lines with that of an unprotected script for Node.js.

Needs `node` on the path. Both must give the same answers."""

import json
import random
import resource
import statistics
import subprocess
from collections.abc import Callable
from pathlib import Path
from typing import NamedTuple

from harness import PASC, argument_parser, heading, isolate, new_directory, row, verdict

# `answer` comes from the workload.
RUNNER = """
const fs = require("fs"), pending = [];
function write() { fs.writeSync(1, pending.splice(0).join("")); }
const lines = require("readline").createInterface({ input: fs.createReadStream("trace.jsonl") });
lines.on("line", text => {
    const input = JSON.parse(text);
    if (pending.push(JSON.stringify({ to: input.from, type: "Answer", body: answer(input.body) }) + "\\n") === 2000) write();
});
lines.on("close", write);
"""


class Workload(NamedTuple):
    program: str
    script: str
    body: Callable[[], object]


def reading() -> dict[str, object]:
    return {"unit": random.choice(["°C", "hPa", "%"]), "value": random.randrange(2000)}


WORKLOADS = {
    "one number": Workload(
        """message Call { by: int }
        message Answer { total: int }
        state { total: int = 0 }
        on Call(m) { total += m.by; reply Answer { total } }""",
        "let total = 0; const answer = m => ({ total: total += m.by });",
        lambda: {"by": random.randrange(1000)},
    ),
    "a list of 1 to 8 records, stored and returned": Workload(
        """record Reading { unit: text, value: int }
        message Call { station: text, readings: list<Reading> }
        message Answer { before: list<Reading> }
        state { latest: map<text, list<Reading>> }
        on Call(m) { reply Answer { before: latest.get_or(m.station, []) }; latest[m.station] = m.readings }""",
        """const latest = new Map();
        function answer(m) { const before = latest.get(m.station) ?? []; latest.set(m.station, m.readings); return { before }; }""",
        lambda: {"station": f"s{random.randrange(5000)}", "readings": [reading() for _ in range(random.randint(1, 8))]},
    ),
}


def cpu_seconds(folder: Path, output: str, *command: str) -> float:
    before = sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])
    with open(folder / output, "w") as file:
        subprocess.run(command, cwd=folder, stdout=file, stderr=subprocess.DEVNULL, check=True)
    return sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2]) - before


def bodies(file: Path) -> list[object]:
    return [json.loads(line)["body"] for line in file.read_text().splitlines()]


def measure(workload: Workload, messages: int, rounds: int) -> list[tuple[float, float]]:
    """The microseconds for each message, of pasc and of Node.js, in each round."""
    folder = new_directory("trace")
    (folder / "program.pasc").write_text(workload.program)
    (folder / "script.js").write_text(workload.script + RUNNER)
    inputs = ({"from": f"client{number % 100}", "type": "Call", "body": workload.body()} for number in range(messages))
    (folder / "trace.jsonl").write_text("".join(json.dumps(it, ensure_ascii=False) + "\n" for it in inputs))
    times = []
    for _ in range(rounds):
        ours = cpu_seconds(folder, "ours", PASC, "run", "program.pasc", "--trace=trace.jsonl")
        theirs = cpu_seconds(folder, "theirs", "node", "script.js")
        times.append((1e6 * ours / messages, 1e6 * theirs / messages))
    answers = bodies(folder / "ours")
    assert len(answers) == messages and answers == bodies(folder / "theirs"), "the answers differ"
    return times


def main() -> None:
    parser = argument_parser(__doc__)
    parser.add_argument("--messages", type=int, default=300_000)
    parser.add_argument("--rounds", type=int, default=5)
    options = parser.parse_args()
    isolate()
    random.seed(1)
    heading("message", "pasc, µs", "Node.js, µs", "ratio")
    for name, workload in WORKLOADS.items():
        times = measure(workload, options.messages, options.rounds)
        medians = (f"{statistics.median(column):.1f}" for column in zip(*times, strict=True))
        row(name, *medians, f"{statistics.median(ours / theirs for ours, theirs in times):.2f}")
    verdict(True, "both give the same answers")


if __name__ == "__main__":
    main()
