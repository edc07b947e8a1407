#!/usr/bin/env python3
"""Builds the README's Rust example from cold, in Cargo's debug profile, and reports its crates and the processor time.

It downloads nothing, so run `cargo fetch` in each checkout first."""

import argparse
import re
import resource
import shutil
import subprocess
import tempfile
from pathlib import Path

ROOT = Path(__file__).resolve().parents[1]
MANIFEST = """[package]
name = "counter"
edition = "2024"

[dependencies]
pasc-embed = { path = 'CHECKOUT/runtime/embed', features = ["macros"] }
serde = { version = "1", features = ["derive"] }
tokio = { version = "1", features = ["macros", "rt"] }
"""


def processor_seconds() -> float:
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def measure(checkout: Path, folder: Path) -> None:
    (folder / "src").mkdir(parents=True)
    (folder / "src/main.rs").write_text((ROOT / "README.md").read_text().split("```rust\n")[1].split("```")[0])
    (folder / "Cargo.toml").write_text(MANIFEST.replace("CHECKOUT", str(checkout.resolve())))
    shutil.copy(ROOT / "runtime/embed/counter.pasc", folder)
    shutil.copy(checkout / "Cargo.lock", folder)
    before = processor_seconds()
    built = subprocess.run(["cargo", "build", "--offline", "--timings", "--target-dir=target"], cwd=folder, capture_output=True, text=True)
    seconds = processor_seconds() - before
    if built.returncode or subprocess.check_output(folder / "target/debug/counter", cwd=folder) != b"2\n":
        raise SystemExit(f"error: the example does not work with {checkout}\n{built.stderr}")
    crates = len(re.findall(r"Compiling (?!counter )", built.stderr))
    print(f"{checkout}: {crates} crates, {seconds:.0f} s of processor time", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("checkouts", nargs="*", type=Path, default=[ROOT], metavar="CHECKOUT", help="sources of pasc [default: these]")
    parser.add_argument("--keep", type=Path, metavar="FOLDER", help="build in this new folder, and keep it with Cargo's timings")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="pasc-embedding-") as scratch:
        for number, checkout in enumerate(options.checkouts):
            measure(checkout, Path(options.keep or scratch).resolve() / str(number))


if __name__ == "__main__":
    main()
