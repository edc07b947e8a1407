#!/usr/bin/env python3
"""Flips one bit in the heap or the stack of a command that loads a dump. It must fail, or write exactly the right state."""

import collections
import contextlib
import itertools
import json
import os
import random
import re
import shutil
import signal
import subprocess
import time
from pathlib import Path

from harness import PASC, argument_parser, free_ports, isolate, new_directory, released, verdict

PROGRAM = """
message Count {}
message Size { accounts: int }
record Account { cents: int, notes: list<text> }
timer close(text)
state {
    accounts: map<text, Account>
    ranking: ordered_map<int, text>
    rate: int = 7_000_123
}
on Count { reply Size { accounts: accounts.len() } }
on timer close(name) { accounts.remove(name) }
"""
ENTRIES = 2_000
WRITABLE = re.compile(r"(?m)^(\w+)-(\w+) rw-p \w+ \S+ 0 ")
PAGE = 4096
PATIENCE_SECONDS = 20


def lines():
    yield {"pasc_dump": 1, "migrations": [], "time": 1_700_000_000_000_000}
    for number in range(ENTRIES):
        name = f"account-{number}"
        yield {"variable": "accounts", "key": name, "value": {"cents": 7_000_000_000 + number, "notes": ["new"] * (number % 3)}}
        yield {"variable": "ranking", "key": number * 37 % ENTRIES, "value": name}
    yield {"end": True}


def flip(pid):
    """Returns whether the stopped process had any data."""
    with contextlib.suppress(OSError), open(f"/proc/{pid}/mem", "r+b", buffering=0) as memory:
        spans = [(int(start, 16), int(end, 16)) for start, end in WRITABLE.findall(Path(f"/proc/{pid}/maps").read_text())]
        # A thread's stack is mostly untouched, and lies at the end of its span.
        pages = [page for start, end in spans for page in range(max(start, end - (1 << 25)), end, PAGE)]
        for page in random.sample(pages, len(pages)):
            content = os.pread(memory.fileno(), PAGE, page)
            if words := [at for at in range(0, PAGE, 8) if any(content[at : at + 8])]:
                word = random.choice(words)
                at = word + random.choice([at for at in range(8) if at == 0 or content[word + at]])
                return bool(os.pwrite(memory.fileno(), bytes([content[at] ^ 1 << random.randrange(8)]), page + at))
    return False


class Site:
    def __init__(self, binary):
        self.directory = new_directory("dump-flips")
        (self.directory / "bank.pasc").write_text(PROGRAM)
        (self.directory / "dump.jsonl").write_text("".join(json.dumps(line) + "\n" for line in lines()))
        self.command = [binary, "serve", "bank.pasc", "--data", "data", "--port", str(free_ports()), "--restore", "dump.jsonl"]

    def state(self):
        """The replica's snapshot, if the directory is complete."""
        nodes = [it.parent for it in self.directory.glob("data/*/manifest")]
        return next((it.read_bytes() for node in nodes for it in node.glob("snapshot-bank1")), None)

    def is_reading(self, pid):
        with contextlib.suppress(OSError):
            return any(it.readlink().name == "dump.jsonl" for it in Path(f"/proc/{pid}/fd").iterdir())

    def load(self, delay=None):
        """Flips a bit this long after the command has opened the dump. Returns its exit code, and the time since that opening.

        The code is None if the flip came too late."""
        shutil.rmtree(self.directory / "data", ignore_errors=True)
        with subprocess.Popen(self.command, cwd=self.directory, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as process:
            try:
                while process.poll() is None and not self.is_reading(process.pid):
                    time.sleep(0.001)
                began = time.monotonic()
                if delay is not None:
                    time.sleep(delay)
                    process.send_signal(signal.SIGSTOP)
                    if not flip(process.pid):
                        return None, 0
                    process.send_signal(signal.SIGCONT)
                return process.wait(PATIENCE_SECONDS), time.monotonic() - began
            except subprocess.TimeoutExpired:
                return -signal.SIGKILL, 0
            finally:
                process.kill()


def main():
    parser = argument_parser(__doc__)
    parser.add_argument("--flips", type=int, default=2000)
    parser.add_argument("--released", nargs="?", const="7fa589d", metavar="COMMIT", help="run a release instead, which must go wrong")
    options = parser.parse_args()
    binary = released.release(options.released)[0] if options.released else PASC
    isolate()
    site = Site(binary)
    assert site.load()[0] == 0 and (expected := site.state())
    counts, attempts = collections.Counter(right=0, failed=0, wrong=0), itertools.count()
    while counts.total() < options.flips:
        # The load of the machine changes.
        if next(attempts) % 50 == 0:
            _, seconds = site.load()
        code, _ = site.load(random.uniform(0, seconds))
        if code is not None:
            state = site.state()
            counts["right" if state == expected else "failed" if code and state is None else "wrong"] += 1
    verdict(bool(counts["wrong"]) == bool(options.released), str(dict(counts)))


if __name__ == "__main__":
    main()
