#!/usr/bin/env python3
"""Flips one bit in a path, value or date that an import or an export holds in memory. Each must fail, or give the right data.

Also checks that an ensemble serves again after an export has failed or was killed."""

import collections
import contextlib
import itertools
import os
import random
import re
import resource
import shutil
import signal
import subprocess
import time
from pathlib import Path

from client import OPEN, Connection, buffer, number, text
from configured import Configured, snapshot
from harness import PASC, SERVERS, argument_parser, free_ports, isolate, released, serving, verdict, wait_for

NODES = [(f"/entry-{i:05}", b"replica-%05d" % i, 0) for i in range(3000)]
DATE_MS = 0x0189_ABCD_EF12
PATTERNS = [rb"entry-\d{5}", rb"replica-\d{5}", *(re.escape(DATE_MS.to_bytes(8, order)) for order in ("big", "little"))]


def flip(pid):
    """Returns whether the stopped process had any data."""
    with contextlib.suppress(OSError), open(f"/proc/{pid}/mem", "r+b", buffering=0) as memory:
        maps = Path(f"/proc/{pid}/maps").read_text()
        spans = [(int(start, 16), int(end, 16)) for start, end in re.findall(r"(?m)^(\w+)-(\w+) rw-p \w+ \S+ 0 ", maps)]
        contents = {start: os.pread(memory.fileno(), min(end - start, 1 << 23), start) for start, end in spans}
        for pattern in random.sample(PATTERNS, len(PATTERNS)):
            if places := [(start, found) for start, content in contents.items() for found in re.finditer(pattern, content)]:
                start, found = random.choice(places)
                at = random.randrange(*found.span())
                return bool(os.pwrite(memory.fileno(), bytes([contents[start][at] ^ 1 << random.randrange(8)]), start + at))
    return False


class Site:
    def __init__(self, binary, servers):
        self.server, self.binary = Configured(free_ports(), 1), binary
        self.files, self.out, program = snapshot(NODES, date_ms=DATE_MS), self.server.directory / "out", self.server.directory / "zk.pascb"
        # Compiling would take longer than converting.
        subprocess.run([binary, "build", servers / "zookeeper/zookeeper.pasc", "-o", program], check=True, capture_output=True)
        self.options = ["--config", self.server.write_config(), "--set", f"process.server.program={program}"]

    def run(self, command, result, delay):
        """Flips a bit after the delay, if there is one. Returns whether the result appeared, or None if the flip came too late."""
        with subprocess.Popen([self.binary, *command, *self.options], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as process:
            try:
                while delay:
                    time.sleep(delay)
                    process.send_signal(signal.SIGSTOP)
                    if result.exists() or process.poll() is not None:
                        return None
                    delay = 0 if flip(process.pid) else random.uniform(0.005, 0.05)
                    process.send_signal(signal.SIGCONT)
                wait_for("the conversion", lambda: result.exists() or process.poll() is not None)
                return result.exists()
            finally:
                process.kill()

    def imported(self, delay=0):
        self.server.wipe()
        self.server.fill(self.files)
        return self.run(["serve", "zookeeper"], self.server.data.with_name("pasc") / "zookeeper", delay)

    def exported(self, delay=0):
        shutil.rmtree(self.out, ignore_errors=True)
        is_done = self.run(["zookeeper", "export", "--to", self.out], self.out / "version-2", delay)
        return is_done and {file.name: file.read_bytes() for file in self.out.glob("*/*")}


def campaign(name, site, convert, flips):
    assert site.imported() and (expected := site.exported())
    counts, attempts = collections.Counter(wrong=0), itertools.count()
    while counts.total() < flips:
        # The load of the machine changes.
        if next(attempts) % 20 == 0:
            start = time.monotonic()
            convert()
            seconds = time.monotonic() - start
        if result := convert(random.uniform(0.001, seconds)):
            counts["right" if (site.exported() if result is True else result) == expected else "wrong"] += 1
        elif result is False:
            counts["refused"] += 1
    print(f"{name}: {dict(counts)}", flush=True)
    return counts["wrong"]


def check_failed_exports():
    ports = free_ports()
    servers = [Configured(ports, id).fill(snapshot(NODES)) for id in (1, 2, 3)]
    for server in servers:
        server.list([other.line() for other in servers])
    with serving(servers):
        # A file that grows too large is an error if the signal is ignored, and kills the export otherwise.
        for server, action in zip(servers, (signal.SIG_IGN, signal.SIG_DFL), strict=False):

            def restrict(action=action):
                signal.signal(signal.SIGXFSZ, action)
                resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
                resource.setrlimit(resource.RLIMIT_FSIZE, (50_000, 50_000))

            assert subprocess.run(server.tool("export"), preexec_fn=restrict, capture_output=True).returncode != 0
            for other in servers:
                wait_for(f"a write on {other.name}", lambda other=other: writes(other))
        exports = [subprocess.Popen(server.tool("export"), stdout=subprocess.DEVNULL) for server in servers]
        assert [export.wait() for export in exports] == [0, 0, 0]
        assert len({next(server.data.glob("snapshot.*")).read_bytes() for server in servers}) == 1


def writes(server):
    with contextlib.suppress(OSError), contextlib.closing(Connection(server.port)) as client:
        return client.call("create", text("/new-") + buffer(b"") + OPEN + number(2))[0] == 0


def main():
    parser = argument_parser(__doc__)
    parser.add_argument("--flips", type=int, default=500, help="in imports, and again in exports")
    parser.add_argument("--released", nargs="?", const="f4d0b75", metavar="COMMIT", help="run a release instead, which must go wrong")
    options = parser.parse_args()
    version = released.release(options.released) if options.released else (PASC, SERVERS)
    isolate()
    site = Site(*version)
    wrong = [campaign(name, site, convert, options.flips) for name, convert in (("import", site.imported), ("export", site.exported))]
    if not options.released:
        check_failed_exports()
    verdict(any(wrong) == bool(options.released), f"{sum(wrong)} of {2 * options.flips} flips led to wrong data")


if __name__ == "__main__":
    main()
