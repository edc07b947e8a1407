#!/usr/bin/env python3
"""Flips one bit in the machine code of pasc before a run starts, and counts what happens in `hardened` and in `plain` mode.

The binary has run once, and so has recorded its checksum. With `--package`, it has the checksum of a package instead, and no cache.
Callgrind lists the instructions that a run executes in each mode. Each flip hits one of them, in a copy of the binary. By default,
all instructions are equally likely, however often they run. The script needs x86-64, valgrind and objdump.
It exits 1 if a flip is silent.
"""

import argparse
import collections
import os
import random
import re
import resource
import shutil
import struct
import subprocess
import sys
import tempfile
from pathlib import Path

from whole_run import COLUMNS, PASC, ROOT, WORKLOADS, write_inputs

MODES = ["hardened", "plain"]
TRAP_CODE, LAST_CODE = 4, 6
MAX_INSTRUCTION_BYTES = 15
SLOT_BYTES, NOP = 32, b"\x90"
MAX_PROCESSOR_SECONDS, MAX_SECONDS = 2, 30
MAX_OUTPUT_BYTES, MAX_DATA_BYTES = 16 << 20, 1 << 30
NOBODY = 65534


def command(binary: Path, mode: str) -> list[str]:
    trace, options = WORKLOADS["CSV"]
    return [str(binary), "run", "till.pascb", "--trace", trace, *options, "--mode", mode]


def executed(binary: Path, mode: str) -> collections.Counter[int]:
    """How often the instruction at each address of the binary runs."""
    profile = binary.with_name("profile")
    options = ["--dump-instr=yes", "--dump-line=no", "--compress-pos=no", "--compress-strings=no", f"--callgrind-out-file={profile}"]
    subprocess.run(["valgrind", "--tool=callgrind", *options, *command(binary, mode)], cwd=binary.parent, check=True, capture_output=True)
    counts: collections.Counter[int] = collections.Counter()
    is_ours, previous = False, ""
    for line in profile.read_text().splitlines():
        if line.startswith("ob="):
            is_ours = line == f"ob={binary}"
        # The line after `calls=` has the cost of the whole call.
        elif is_ours and line.startswith("0x") and not previous.startswith("calls="):
            address, count = line.split()
            counts[int(address, 16)] += int(count)
        previous = line
    return counts


def file_offset(elf: bytes, address: int) -> int:
    (table,) = struct.unpack_from("<Q", elf, 32)
    entry_bytes, entries = struct.unpack_from("<HH", elf, 54)
    for index in range(entries):
        kind, _, offset, start, _, size = struct.unpack_from("<IIQQQQ", elf, table + index * entry_bytes)
        if kind == 1 and start <= address < start + size:
            return int(address - start + offset)
    sys.exit(f"error: the binary has no segment with the address {address:#x}")


def lengths(elf: bytes, addresses: list[int], scratch: Path) -> list[int]:
    """The length in bytes of each instruction. Disassembling the whole binary would take a minute, so each is copied into its own slot."""
    offsets = (file_offset(elf, address) for address in addresses)
    scratch.write_bytes(b"".join(elf[offset : offset + MAX_INSTRUCTION_BYTES].ljust(SLOT_BYTES, NOP) for offset in offsets))
    options = ["--disassemble-all", "--target=binary", "--architecture=i386:x86-64", f"--insn-width={MAX_INSTRUCTION_BYTES}"]
    listing = subprocess.check_output(["objdump", *options, scratch], text=True)
    instructions = re.findall(r"^ *([0-9a-f]+):\t([0-9a-f ]+)\t", listing, re.MULTILINE)
    return [len(code.split()) for position, code in instructions if int(position, 16) % SLOT_BYTES == 0]


def flip(binary: Path, offset: int, bit: int) -> None:
    with open(binary, "r+b") as file:
        os.pwrite(file.fileno(), bytes([os.pread(file.fileno(), 1, offset)[0] ^ 1 << bit]), offset)


def confine() -> None:
    """Damaged code can do anything, so it gets limits and never runs as root."""
    resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
    resource.setrlimit(resource.RLIMIT_CPU, (MAX_PROCESSOR_SECONDS, MAX_PROCESSOR_SECONDS))
    resource.setrlimit(resource.RLIMIT_FSIZE, (MAX_OUTPUT_BYTES, MAX_OUTPUT_BYTES))
    resource.setrlimit(resource.RLIMIT_DATA, (MAX_DATA_BYTES, MAX_DATA_BYTES))
    if os.geteuid() == 0:
        os.setgroups([])
        os.setgid(NOBODY)
        os.setuid(NOBODY)


def run(binary: Path, mode: str) -> tuple[int | None, bytes]:
    """The exit code, or None after a hang, and stdout."""
    nothing = subprocess.DEVNULL
    with tempfile.TemporaryFile() as stdout:
        try:
            code = subprocess.run(
                command(binary, mode),
                cwd=binary.parent,
                env={"XDG_CACHE_HOME": str(binary.with_name("cache"))},
                stdin=nothing,
                stdout=stdout,
                stderr=nothing,
                preexec_fn=confine,
                timeout=MAX_SECONDS,
                check=False,
            ).returncode
        except subprocess.TimeoutExpired:
            code = None
        stdout.seek(0)
        return code, stdout.read()


def outcome(right: bytes, code: int | None, output: bytes) -> str:
    if code == 0:
        return "masked" if output == right else "silent"
    if not right.startswith(output):
        return "wrong output, then an error"
    if code is None or not 0 < code <= LAST_CODE:
        return "crashed or hung"
    return "exit 4" if code == TRAP_CODE else "another error"


def campaign(binary: Path, elf: bytes, mode: str, places: list[tuple[int, int]]) -> collections.Counter[str]:
    """Each place is an address and a bit."""
    code, right = run(binary, mode)
    if code != 0:
        sys.exit(f"error: the run without a flip has the exit code {code}")
    outcomes: collections.Counter[str] = collections.Counter()
    for address, bit in places:
        offset = file_offset(elf, address)
        flip(binary, offset, bit)
        found = outcome(right, *run(binary, mode))
        flip(binary, offset, bit)
        outcomes[found] += 1
        if found == "silent":
            print(f"{mode}: silent after flipping bit {bit} at {address:#x}", file=sys.stderr)
    return outcomes


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--flips", type=int, default=1200, help="the number of flips in each mode")
    parser.add_argument("--min-count", type=int, default=1, help="hit only instructions that run at least this often")
    parser.add_argument("--package", action="store_true", help="append the checksum, as the packages do")
    parser.add_argument("--seed", type=int, default=0)
    args = parser.parse_args()
    draw = random.Random(args.seed)
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name).resolve()
        folder.chmod(0o755)
        write_inputs(folder)
        binary = Path(shutil.copy(PASC, folder / "pasc"))
        if args.package:
            subprocess.run([ROOT / "packaging/stamp", binary], check=True)
        else:
            (folder / "cache").mkdir()
            (folder / "cache").chmod(0o777)
        shutil.copy(ROOT / "tests/faults/run/till.pasc", folder)
        subprocess.run([binary, "build", "till.pasc"], cwd=folder, check=True, capture_output=True)
        elf = binary.read_bytes()
        silent = 0
        print("| mode | instructions | flips |", " | ".join(COLUMNS), "|")
        for mode in MODES:
            addresses = sorted(address for address, count in executed(binary, mode).items() if count >= args.min_count)
            chosen = draw.choices(addresses, k=args.flips)
            sizes = lengths(elf, chosen, folder / "instructions")
            places = [(address + draw.randrange(size), draw.randrange(8)) for address, size in zip(chosen, sizes, strict=True)]
            outcomes = campaign(binary, elf, mode, places)
            silent += outcomes["silent"]
            print(
                f"| `{mode}` | {len(addresses):,} | {args.flips:,} |",
                " | ".join(f"{outcomes[name]:,}" for name in COLUMNS),
                "|",
                flush=True,
            )
    return int(silent > 0)


if __name__ == "__main__":
    sys.exit(main())
