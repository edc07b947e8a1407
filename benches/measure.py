"""Helpers for scripts that start and measure real servers on Linux. Set `PASC` if the `pasc` command is not in the PATH."""

import contextlib
import json
import os
import pathlib
import shlex
import subprocess
import sys
import tempfile
import time

PASC = os.environ.get("PASC", "pasc")
OUTCOMES = ["no effect", "stopped", "gone", "wrong after restart", "wrong answer"]


@contextlib.contextmanager
def running(command, **options):
    """Runs a command in the background, and kills it at the end. Shows its output if the block fails."""
    with tempfile.TemporaryFile() as log:
        process = subprocess.Popen(command, stdout=log, stderr=log, **options)
        try:
            yield process
        except Exception:
            log.seek(0)
            print(log.read()[-2000:].decode(errors="replace"), file=sys.stderr)
            raise
        finally:
            process.kill()
            process.wait()


def wait_for(what, condition, seconds=60):
    deadline = time.monotonic() + seconds
    while not condition():
        if time.monotonic() > deadline:
            raise TimeoutError(f"gave up waiting for {what} after {seconds} s")
        time.sleep(0.05)


def pasc(*arguments):
    """Runs a `pasc` command, such as `bench` or `status`, and returns its result."""
    return json.loads(subprocess.run([PASC, *map(str, arguments), "--json"], stdout=subprocess.PIPE, check=True).stdout)


def cpu_seconds(*processes):
    fields = (pathlib.Path(f"/proc/{process.pid}/stat").read_text().rpartition(")")[2].split() for process in processes)
    return sum(int(of[11]) + int(of[12]) for of in fields) / os.sysconf("SC_CLK_TCK")


def memory_bytes(process, field="RssAnon"):
    """The memory in use, without mapped files. The field `VmHWM` is the peak."""
    with open(f"/proc/{process.pid}/status") as status:
        return 1024 * next(int(line.split()[1]) for line in status if line.startswith(field))


def inject(command, load, data, faults, seed=0):
    """Flips bits in the server that a shell command starts. Returns how often each of `OUTCOMES` happened.

    The directory `data` is deleted after a wrong answer, or if the server cannot restart."""
    with tempfile.TemporaryDirectory() as folder:
        report = pathlib.Path(folder, "report.json")
        arguments = ["--server", command, "--load", load, "--samples", str(faults), "--seed", str(seed), "--json", report]
        subprocess.run([PASC, "inject", *arguments, "--reset", shlex.join(["rm", "-rf", data])], cwd=folder, check=False)
        if not report.exists():
            sys.exit("FAIL: the campaign did not finish")
        kinds = json.loads(report.read_text())["faults"].values()
    return [sum(kind[outcome] for kind in kinds) for outcome in OUTCOMES]


def row(*cells: object) -> None:
    print("|", " | ".join(f"{cell:,}" if isinstance(cell, int) else str(cell) for cell in cells), "|", flush=True)


def heading(*cells: object) -> None:
    row(*cells)
    row(*["---"] * len(cells))


def verdict(is_met, text):
    """Prints the verdict and exits."""
    print(f"\n{'PASS' if is_met else 'FAIL'}: {text}")
    sys.exit(0 if is_met else 1)
