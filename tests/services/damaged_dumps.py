#!/usr/bin/env python3
"""Loads dumps whose text and values are damaged at random. The command must load or refuse each, and never panic or hang."""

import collections
import json
import random
import shutil
import subprocess
import time

from harness import PASC, argument_parser, free_ports, isolate, new_directory, verdict

PROGRAM = """
enum Kind { Plain, Gift(text, (int, bytes)) }
record Item { kind: Kind, tags: set<text>, due: option<option<duration>>, owner: address, weight: float = 1.5 }
message Count {}
timer close((text, int))
state { items: map<text, Item>, ranks: ordered_map<int, list<bool>>, queue: list<map<(int, int), int>>, rate: int = 7 }
on Count { rate += 1 }
on timer close((name, _)) { items.remove(name) }
"""
ITEM = {"kind": {"Gift": ["a", [1, {"hex": "ff"}]]}, "tags": ["x", "y"], "due": {"some": "2030-01-31T08:00:00Z"}, "owner": "ann"}
LINES = [
    {"pasc_dump": 1, "migrations": [], "time": 1_700_000_000_000_000},
    {"variable": "items", "key": "a", "value": ITEM},
    {"variable": "ranks", "value": {"3": [True], "-1": []}},
    {"variable": "queue", "element": [[[1, 2], 3], [[0, 0], "4"]]},
    {"variable": "rate", "value": 9},
    {"timer": "close", "key": ["a", 1], "deadline": 1_800_000_000_000_000, "order": 3},
    {"end": True},
]
ODD = [None, True, 0, -1, 2, 2**63 - 1, -(2**63), 2**64 - 1, 1e308, "", "x" * 70, "18446744073709551615s 1000ms", [], {}, [[]], ITEM]
PATIENCE_SECONDS = 120


def damaged_value(value):
    if not isinstance(value, dict | list) or not value or random.random() < 0.15:
        return random.choice(ODD)
    value = value.copy()
    key = random.choice(list(value) if isinstance(value, dict) else range(len(value)))
    if random.random() < 0.15:
        del value[key]
    else:
        value[key] = damaged_value(value[key])
    return value


def damaged_dump(whole):
    lines = list(whole)
    for _ in range(random.randint(1, 2)):
        at = random.randrange(len(lines))
        lines[at] = damaged_value(lines[at]) if random.random() < 0.85 else random.choice(whole)
    text = bytearray("".join(json.dumps(line) + "\n" for line in lines).encode())
    if random.random() < 0.2:
        at = random.randrange(len(text))
        text[at : at + random.randrange(3)] = random.randbytes(random.randrange(3))
    return bytes(text)


def main():
    parser = argument_parser(__doc__)
    parser.add_argument("--dumps", type=int, default=40)
    parser.add_argument("--seconds", type=int, default=0, help="go on for at least this long")
    parser.add_argument("--seed", type=int, default=1)
    options = parser.parse_args()
    random.seed(options.seed)
    isolate()
    directory, counts, end = new_directory("damaged-dumps"), collections.Counter(), time.monotonic() + options.seconds
    (directory / "shop.pasc").write_text(PROGRAM)
    restore = ["serve", "shop.pasc", "--data=data", f"--port={free_ports()}", "--restore=dump.jsonl"]

    def pasc(*arguments):
        return subprocess.run([PASC, *arguments], cwd=directory, capture_output=True, timeout=PATIENCE_SECONDS)

    def load(dump):
        shutil.rmtree(directory / "data", ignore_errors=True)
        (directory / "dump.jsonl").write_bytes(dump)
        ran = pasc(*restore)
        assert ran.returncode in (0, 5) and b"panic" not in ran.stderr, (dump, ran)
        return "refused" if ran.returncode else "loaded"

    assert load("".join(json.dumps(line) + "\n" for line in LINES).encode()) == "loaded"
    # This one has today's header, and pasc's own lines.
    current = [json.loads(line) for line in pasc("dump", "data/n1").stdout.splitlines()]
    while counts.total() < options.dumps or time.monotonic() < end:
        counts[load(damaged_dump(random.choice([LINES, current])))] += 1
    verdict(len(counts) == 2, f"no damaged dump did harm: {dict(counts)}")


if __name__ == "__main__":
    main()
