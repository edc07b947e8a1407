"""Measures and draws the plots in docs/performance, and prints their means and ratios. Run it on an idle machine.

Builds `pasc`, unless the variable PASC names a binary. Builds the Rust benchmarks in CARGO_TARGET_DIR, by default target/benches.
The samples are saved after each part, so you can repeat a single part."""

import json
import os
import shutil
import subprocess
import sys
import tempfile
import time
from pathlib import Path
from typing import NamedTuple

import drawing
import samples
from figures import SIMPLEKV, ZOOKEEPER, choose_binary, describe_conditions
from harness import ROOT, argument_parser, sandbox

TARGET = Path(os.environ.get("CARGO_TARGET_DIR", ROOT / "target/benches")).absolute()
TIMEOUT_SECONDS = 900


class Part(NamedTuple):
    """A command that writes samples to the file of `--json`, with its options for a full and a quick run."""

    command: str
    full: str = ""
    quick: str = ""
    build: str = ""


CLUSTER = "--manifest-path benches/cluster/Cargo.toml"
# Built together, these two share one build of the compiler and the virtual machine.
MACHINE = "--manifest-path benches/interpreters/Cargo.toml -p interpreters -p pasc-benches --bin interpreters --bin replication"
PARTS = {
    "latency": Part("cluster latency --directory {scratch}", "--rounds 3 --seconds 1", "--rounds 1 --seconds 0.3 --clients 1,64", CLUSTER),
    "zookeeper": Part(
        f"{ZOOKEEPER}/shares.py --shares 0,50,100", "--rounds 3 --seconds 3 --warmup 120", "--rounds 1 --seconds 1 --warmup 1"
    ),
    "scaling": Part("benches/scaling.py", "--rounds 3", "--rounds 1 --seconds 1"),
    "redis": Part(f"{SIMPLEKV}/versus.py speed --keys 100000", "--rounds 3 --requests 20000", "--rounds 1 --requests 1000"),
    "writes": Part("cluster writes --directory {scratch}", "--rounds 5 --seconds 2", "--rounds 2 --seconds 0.5", CLUSTER),
    "replication": Part("replication", build=MACHINE),
    "interpreters": Part("interpreters", quick="fib map", build=MACHINE),
}


def measure(part: Part, options: str) -> samples.Series | None:
    """Runs a part in a sandbox. Returns nothing if it fails."""
    with tempfile.TemporaryDirectory(prefix="pasc-plots-") as scratch:
        # `cluster` looks for `pasc` on the PATH.
        Path(scratch, "bin").mkdir()
        Path(scratch, "bin/pasc").symlink_to(shutil.which(os.environ["PASC"]) or os.environ["PASC"])
        file = Path(scratch, "samples.json")
        program, *arguments = (word.format(scratch=scratch) for word in part.command.split())
        start = [str(TARGET / "release" / program)] if part.build else [sys.executable, program]
        command = ["env", f"PATH={scratch}/bin:{os.environ['PATH']}", *start, *arguments, "--json", str(file), *options.split()]
        deadline = time.monotonic() + TIMEOUT_SECONDS
        if sandbox.run_sandboxed(command, sys.stderr, lambda: time.monotonic() > deadline):
            return None
        return samples.collect(json.loads(file.read_text()))


def measure_all(names: list[str], is_quick: bool, file: Path) -> list[str]:
    """Returns the parts that failed. They keep their earlier samples."""
    binary = choose_binary()
    os.chdir(ROOT)
    conditions = describe_conditions(binary).replace("\n", "; ")
    for build in sorted({PARTS[name].build for name in names} - {""}):
        subprocess.run(["cargo", "build", "--release", "--target-dir", TARGET, *build.split()], check=True)
    failed = []
    for name in names:
        print(f"\n== {name}", file=sys.stderr)
        part, start = PARTS[name], time.monotonic()
        options = part.quick if is_quick else part.full
        if series := measure(part, options):
            samples.save(file, name, {"conditions": conditions, "command": f"{part.command} {options}".strip(), "series": series})
        else:
            failed.append(name)
        print(f"== took {time.monotonic() - start:.0f} s", file=sys.stderr)
    return failed


def main() -> None:
    parser = argument_parser(__doc__)
    parser.prog = "benches/plots"
    parser.add_argument("parts", nargs="*", metavar="PART", help=f"any of {', '.join(PARTS)} [default: all]")
    parser.add_argument("--draw", action="store_true", help="only draw and print the saved samples")
    parser.add_argument("--quick", action="store_true", help="only test that the parts work, and write to target/plots")
    options = parser.parse_intermixed_args()
    names = options.parts or list(PARTS)
    if unknown := [name for name in names if name not in PARTS]:
        parser.error(f"there is no part `{unknown[0]}`; choose from: {', '.join(PARTS)}")
    file = ROOT / ("target/plots" if options.quick else "docs/performance") / "samples.json"
    failed = [] if options.draw else measure_all(names, options.quick, file)
    saved = samples.load(file)
    missing = [name for name in names if name in failed or name not in saved]
    for name in names:
        if name not in missing:
            print(f"\n## {name}\n\n{saved[name]['conditions']}")
            drawing.draw(name, saved[name]["series"], file.with_name(f"{name}.svg"))
    if missing:
        sys.exit(f"error: these parts {'have no samples' if options.draw else 'failed'}: {', '.join(missing)}")


if __name__ == "__main__":
    main()
