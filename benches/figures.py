#!/usr/bin/env python3
"""Measures the figures that the documentation quotes, and prints them as Markdown tables. `benches/plots` measures throughput.

Needs Linux on x86-64, and Debian's packages redis-server, zookeeper and default-jdk-headless. Builds `pasc` in release mode,
unless the variable PASC names a binary. Exits 1 if a part fails, or if a fault within the fault model gets through."""

import argparse
import datetime
import json
import os
import pathlib
import platform
import re
import resource
import shlex
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from typing import Any

from harness import ROOT, heading, row

MODES = ["hardened", "plain"]
SIMPLEKV = "servers/simplekv/tests"
ZOOKEEPER = "servers/zookeeper/tests"

EXHAUSTED_EXAMPLES = ["acceptor", "gossip", "lww-store", "participant"]
SAMPLED_EXAMPLE = "lww-store"
SAMPLES_PER_KIND = 5_000
EFFECTS = ["trapped", "exposed", "omitted", "crashed", "hung", "sdc"]
# The kinds of faults that a report counts apart, because they are outside the fault model
OUTSIDE_THE_MODEL = {"code": "machine code", "constant": "constants", "inside": "jumps into an instruction"}

MESSAGES = 300_000
ROUNDS = 7

Report = dict[str, Any]
Message = tuple[str, dict[str, object]]


class Failed(Exception):
    """A part did not finish, or found a silent corruption."""


def pasc(*arguments: object, allowed: tuple[int, ...] = (0,)) -> None:
    command = [os.environ["PASC"], *map(str, arguments)]
    done = subprocess.run(command, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True, check=False)
    if done.returncode not in allowed:
        raise Failed(f"`{' '.join(command)}` exited {done.returncode}:\n{done.stderr}")


def script(command: str) -> None:
    """Runs a script that prints its own table."""
    print(f"`{command}`\n", flush=True)
    if subprocess.run([sys.executable, *shlex.split(command)], check=False).returncode:
        raise Failed(f"`{command}` failed")
    print()


def inject(example: str, mode: str, *options: object) -> list[Report]:
    """Runs a campaign on the trace of an example, and returns a report for each kind of fault."""
    with tempfile.TemporaryDirectory() as folder:
        file = pathlib.Path(folder, "report.json")
        inputs = [f"examples/{example}/{example}.pasc", "--trace", f"examples/{example}/trace.jsonl"]
        # Exit code 1 means that a fault was silent, which the report counts.
        pasc("inject", *inputs, "--mode", mode, "--report", file, *options, allowed=(0, 1))
        reports = json.loads(file.read_text())
    return reports if isinstance(reports, list) else [reports]


def outcomes(reports: list[Report]) -> list[int]:
    """How many faults there were, how many of them had an effect, and how many were silent."""
    effective = sum(report[outcome] for report in reports for outcome in EFFECTS)
    harmless = sum(report["masked"] + report["latent"] for report in reports)
    return [harmless + effective, effective, sum(report["sdc"] for report in reports)]


def require_no_silent_fault(reports: list[Report]) -> None:
    for report in reports:
        if report["sdc"]:
            faults = [fault["fault"] for fault in report["sdc_list"] if not fault.get("beyond")]
            raise Failed(f"silent corruption in {report['program']}; `pasc inject --replay` repeats these faults: {faults}")


def machine() -> None:
    """every single fault in the virtual machine"""
    heading("example", "mode", "runs", "faults", "with an effect", "silent")
    totals: dict[str, list[Report]] = {mode: [] for mode in MODES}
    for example in EXHAUSTED_EXAMPLES:
        for mode in MODES:
            (report,) = inject(example, mode)
            totals[mode].append(report)
            row(f"`{example}`", mode, report["performed"], *outcomes([report]))
    for mode, reports in totals.items():
        row("total", mode, sum(report["performed"] for report in reports), *outcomes(reports))
    require_no_silent_fault(totals["hardened"])


def repair() -> None:
    """random faults at both levels in processes that repair, each after old damage"""
    heading("level", "example", "runs", "with an effect", "silent")
    for example in EXHAUSTED_EXAMPLES:
        reports = [inject(example, "hardened", f"--repair={seed}", "--samples", 25_000, "--seed", seed)[0] for seed in range(4)]
        row("machine", f"`{example}`", *outcomes(reports))
        require_no_silent_fault(reports)
    reports = inject(SAMPLED_EXAMPLE, "hardened", "--repair", "--level", "native", "--samples", 3 * SAMPLES_PER_KIND, "--seed", 1)
    row("processor", f"`{SAMPLED_EXAMPLE}`", *outcomes(reports))
    require_no_silent_fault(reports)
    print()
    script("benches/repairs.py simplekv")
    script("benches/repairs.py zookeeper")


def processor() -> None:
    """random faults in the registers, memory and machine code of the binary"""
    options = ["--level", "native", "--samples", SAMPLES_PER_KIND, "--seed", 1]
    reports = {mode: inject(SAMPLED_EXAMPLE, mode, *options, "--campaign", "full") for mode in MODES}
    reports["hardened"] += inject(SAMPLED_EXAMPLE, "hardened", *options, "--only", "constants")
    heading("mode", "target", "faults", "with an effect", "silent")
    for mode, of_mode in reports.items():
        for report in of_mode:
            if report["effective"]:
                row(mode, report["only"][0], *outcomes([report]))
        row(mode, "total", *outcomes(of_mode))
    for kind, target in OUTSIDE_THE_MODEL.items():
        counts = [report["by_kind"][kind] for report in reports["hardened"] if kind in report["by_kind"]]
        row("hardened", f"outside the model: {target}", *outcomes(counts))
    require_no_silent_fault(reports["hardened"])


def servers() -> None:
    """bit flips in running servers"""
    script(f"{SIMPLEKV}/versus.py faults")
    script(f"{SIMPLEKV}/versus.py faults --load lua")
    script(f"{ZOOKEEPER}/versus.py faults --only internal --only 'internal, plain'")


def memory() -> None:
    """memory of the servers"""
    script(f"{SIMPLEKV}/versus.py memory --keys 1000000")
    script(f"{ZOOKEEPER}/versus.py memory --nodes 200000 --only internal --only external --only 'ZooKeeper 3.8'")


def accept(number: int) -> Message:
    return "Accept", {"ballot": 1, "slot": number % 1024, "value": "12345678"}


def put_or_get(number: int) -> Message:
    if number % 4 == 0:
        return "Put", {"key": f"key-{number // 4 % 1024:08}", "value": f"{number:032}"}
    return "Get", {"key": f"key-{number % 1024:08}"}


def cpu_ns_per_message(program: str, trace: pathlib.Path, mode: str) -> float:
    before = resource.getrusage(resource.RUSAGE_CHILDREN)
    pasc("run", program, "--trace", trace, "--mode", mode, "--output", "frames")
    after = resource.getrusage(resource.RUSAGE_CHILDREN)
    return 1e9 * (after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime) / MESSAGES


def write_trace(folder: str, program: object, message: Callable[[int], Message], count: int) -> pathlib.Path:
    lines, frames = pathlib.Path(folder, "trace.jsonl"), pathlib.Path(folder, f"{count}.frames")
    with lines.open("w") as file:
        for name, body in map(message, range(count)):
            print(json.dumps({"from": "client", "type": name, "body": body}), file=file)
    pasc("trace", "convert", program, lines, frames)
    return frames


def compare_modes(program: str, message: Callable[[int], Message]) -> None:
    with tempfile.TemporaryDirectory() as folder:
        frames = write_trace(folder, program, message, MESSAGES)
        rounds = [[cpu_ns_per_message(program, frames, mode) for mode in MODES] for _ in range(ROUNDS)]
    medians = (round(statistics.median(times)) for times in zip(*rounds, strict=True))
    row(f"`{program}`", *medians, f"{statistics.median(hardened / plain for hardened, plain in rounds):.2f}")


def cost() -> None:
    """processor time per message, with and without hardening"""
    heading("program", "hardened, ns", "plain, ns", "ratio")
    compare_modes("examples/acceptor/acceptor.pasc", accept)
    compare_modes("benches/programs/kv/program.pasc", put_or_get)


def pipelines(length: int) -> Callable[[int], Message]:
    """A client that sends SET, GET, HSET and LPUSH in turn, this many commands at once."""

    def command(number: int) -> str:
        key = f"key:{number // 4 * 7919 % 100_000:012}"
        words = [["SET", key, "xxx"], ["GET", key], ["HSET", "hash", key, "xxx"], ["LPUSH", "list", "xxx"]][number % 4]
        return f"*{len(words)}\r\n" + "".join(f"${len(word)}\r\n{word}\r\n" for word in words)

    def message(number: int) -> Message:
        data = "".join(map(command, range(number * length, (number + 1) * length)))
        return ("Received", {"data": data}) if number else ("Opened", {})

    return message


def checksums() -> None:
    """the instructions that the checksums for repair add to the virtual machine; needs valgrind"""
    heading("program", "instructions per message", "with checksums", "more")
    kv = "servers/simplekv/simplekv.pasc"
    for title, source, message, count in [
        ("Paxos acceptor", "examples/acceptor/acceptor.pasc", accept, 10_000),
        ("key-value store", "benches/programs/kv/program.pasc", put_or_get, 10_000),
        ("SimpleKV, 1 command", kv, pipelines(1), 3_000),
        ("SimpleKV, 16 commands", kv, pipelines(16), 300),
    ]:
        with tempfile.TemporaryDirectory() as folder:
            program = pathlib.Path(folder, pathlib.Path(source).stem + ".pascb")
            pasc("build", source, "-o", program)
            first, whole = (write_trace(folder, program, message, size) for size in (1, 1 + count))
            without, added = (
                (instructions(program, whole, *options) - instructions(program, first, *options)) // count for options in ([], ["--repair"])
            )
        row(title, without, added, f"{added / without - 1:+.1%}")


def instructions(program: pathlib.Path, trace: pathlib.Path, *options: str) -> int:
    """What the virtual machine executes for a trace, on one core."""
    # A batch goes through `stage` and `commit_staged`.
    valgrind = ["valgrind", "--tool=callgrind", "--callgrind-out-file=/dev/null", "--toggle-collect=*machines*Gate>::*stage*"]
    run = ["run", str(program), "--trace", str(trace), "--output", "frames", "--two-cores=false", *options]
    done = subprocess.run([*valgrind, os.environ["PASC"], *run], stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True, check=True)
    return int(re.findall(r"Collected : (\d+)", done.stderr)[0])


PARTS = {part.__name__: part for part in [machine, processor, servers, repair, memory, cost, checksums]}


def choose_binary() -> str:
    """Sets PASC for this script and those that it starts. Returns where the binary comes from."""
    if given := os.environ.get("PASC"):
        os.environ["PASC"] = os.path.abspath(given) if os.sep in given else given
        # It may be from another commit than the scripts.
        return subprocess.check_output([os.environ["PASC"], "--version"], text=True).strip()
    subprocess.run(["cargo", "build", "--release", "--target-dir", "target"], cwd=ROOT, check=True)
    os.environ["PASC"] = str(ROOT / "target/release/pasc")
    return "a release build"


def describe_conditions(binary: str) -> str:
    commit = subprocess.run(["git", "describe", "--always"], capture_output=True, text=True, check=False).stdout.strip()
    # Results go into the documentation, so changes there do not count.
    if commit and subprocess.run(["git", "diff", "--quiet", "HEAD", "--", ":!docs", ":!*.md"], check=False).returncode:
        commit += "-dirty"
    models = re.findall(r"model name\s*: (.*)", pathlib.Path("/proc/cpuinfo").read_text())
    memory_gib = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE") / 2**30
    cores = f"{len(os.sched_getaffinity(0))} of {len(models)} cores of {models[0] if models else platform.machine()}"
    versions = f"{binary}, scripts of commit {commit or 'unknown'}"
    return f"{datetime.date.today()}, {versions}\n{cores}, {memory_gib:.0f} GiB, Linux {platform.release()}"


def main() -> None:
    listed = "\n".join(f"  {name:<11}{part.__doc__}" for name, part in PARTS.items())
    parser = argparse.ArgumentParser(description=__doc__, epilog=f"parts:\n{listed}", formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("parts", nargs="*", metavar="PART", help="run only these parts [default: all]")
    names = parser.parse_args().parts or list(PARTS)
    if unknown := [name for name in names if name not in PARTS]:
        parser.error(f"there is no part `{unknown[0]}`; choose from: {', '.join(PARTS)}")
    binary = choose_binary()
    os.chdir(ROOT)
    print(describe_conditions(binary))
    failed = []
    for name in names:
        print(f"\n## {name}: {PARTS[name].__doc__}\n\nLoad average at the start: {os.getloadavg()[0]:.1f}\n", flush=True)
        start = time.monotonic()
        try:
            PARTS[name]()
        except (Failed, OSError) as error:
            print(f"error: {error}", file=sys.stderr)
            failed.append(name)
        print(f"\nTook {time.monotonic() - start:.0f} s", flush=True)
    if failed:
        sys.exit(f"error: these parts failed: {', '.join(failed)}")


if __name__ == "__main__":
    main()
