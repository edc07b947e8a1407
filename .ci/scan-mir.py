#!/usr/bin/env python3
"""Checks that a bug of the Rust compiler has not struck any crate of the release build, dependencies included.

Rust 1.95 can drop the comparison that assigns a `bool`, and keep the code that reads it (rust-lang/rust 158206). Both lanes would then
compute the same wrong result. The compiler's optimised intermediate code, MIR, shows this as a `bool` that is read but never assigned.
"""

import json
import os
import re
import subprocess
import sys
import tempfile
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
# MIR is complete before LLVM starts, so LLVM's passes can be left out.
FLAGS = ["--emit=mir", "-Cno-prepopulate-passes"]
AFFECTED_VERSION = "rustc 1.95."
SAMPLE = """
#[inline]
fn take(byte: u8, taken: &mut usize) -> bool {
    let is_quote = byte == b'"';
    *taken += usize::from(is_quote);
    is_quote
}
pub fn sample(byte: u8, mut taken: usize, then: fn(usize)) {
    if take(byte, &mut taken) { then(taken) }
}
"""

DECLARED = re.compile(r"\s+let (?:mut )?(_\d+): bool;")
ASSIGNED = re.compile(r"\s+(_\d+) = ")
READ = re.compile(r"(?:copy |move |&)(_\d+)\b")


def scan(path: Path) -> tuple[int, list[str]]:
    """The number of bodies in a file of MIR, and the first line of each miscompiled one."""
    bodies, miscompiled = 0, []
    title = ""
    unassigned: set[str] = set()
    read: set[str] = set()
    with path.open(errors="replace") as lines:
        for line in lines:
            if line == "}\n":
                bodies += 1
                if unassigned & read:
                    miscompiled.append(title)
                unassigned, read = set(), set()
            elif not line[0].isspace():
                title = line.strip()
            elif declared := DECLARED.match(line):
                unassigned.add(declared[1])
            elif unassigned:
                read.update(READ.findall(line))
                if assigned := ASSIGNED.match(line):
                    unassigned.discard(assigned[1])
    return bodies, miscompiled


def check_the_scan(version: str) -> None:
    """A compiler that has the bug miscompiles the sample, and the scan must see that."""
    with tempfile.TemporaryDirectory() as folder:
        command = ["rustc", "-O", "--crate-type=lib", "--crate-name=sample", *FLAGS, "--out-dir", folder, "-"]
        subprocess.run(command, input=SAMPLE, text=True, check=True)
        bodies, miscompiled = scan(Path(folder, "sample.mir"))
    if bodies != 2 or (version.startswith(AFFECTED_VERSION) and not miscompiled):
        sys.exit("error: the scan does not understand this compiler's MIR")


def emit_mir(host: str) -> list[Path]:
    """One file for each crate. With `--target`, build scripts and macros are compiled without the flags."""
    command = ["cargo", "check", "--release", "--locked", "-p", "pasc", "-p", "pasc-run", "--target", host]
    command += ["--target-dir", "target/mir", "--message-format=json-render-diagnostics"]
    environment = os.environ | {"RUSTFLAGS": " ".join(FLAGS), "CARGO_INCREMENTAL": "0"}
    messages = map(json.loads, subprocess.check_output(command, cwd=ROOT, env=environment, text=True).splitlines())
    files = (Path(name) for message in messages for name in message.get("filenames", []))
    libraries = (file for file in files if file.suffix == ".rmeta" and host in file.parts)
    return [file.with_name(file.stem.removeprefix("lib") + ".mir") for file in libraries]


def main() -> None:
    version = subprocess.check_output(["rustc", "-vV"], cwd=ROOT, text=True)
    check_the_scan(version)
    files = emit_mir(version.partition("host: ")[2].split()[0])
    total = found = 0
    for file in files:
        bodies, miscompiled = scan(file)
        total += bodies
        found += len(miscompiled)
        for title in miscompiled:
            print(f"{file.stem}: {title}")
    print(f"{found} of {total:,} functions and constants in {len(files)} crates are miscompiled")
    if found or not total:
        sys.exit(1)


if __name__ == "__main__":
    main()
