"""Builds earlier versions of pasc from git's history, into target/released/COMMIT. A binary that is already there is used as it is."""

import contextlib
import fcntl
import os
import shutil
import subprocess
import sys
import tomllib
from pathlib import Path
from typing import NamedTuple

from .sandbox import ROOT

# The only release whose nodes run beside those of this one. Tests use earlier releases only to write data, or as a control.
LAST_RELEASE = "6ff2be6"
PROFILE, PROFILE_FOLDER = "release", "release"


class Release(NamedTuple):
    binary: str
    servers: Path


def is_in_history(commit: str) -> bool:
    return subprocess.run(["git", "cat-file", "-e", f"{commit}^{{commit}}"], cwd=ROOT, capture_output=True).returncode == 0


def release(commit: str = LAST_RELEASE) -> Release:
    """Call this before `isolate`, because Cargo may need the network."""
    folder = ROOT / "target/released" / commit
    source, binary = folder / "source", folder / "pasc"
    folder.mkdir(parents=True, exist_ok=True)
    with open(folder / "lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not source.exists():
            extract(commit, source)
        if not binary.exists():
            build(source, binary)
    # Up to 0.1.1, the servers were among the examples.
    servers = source / "servers"
    return Release(str(binary), servers if servers.is_dir() else source / "examples")


def extract(commit: str, source: Path) -> None:
    if not is_in_history(commit):
        sys.exit(f"error: this checkout does not have the commit {commit}; try `git fetch --unshallow`")
    partial = source.with_name("partial")
    partial.mkdir(exist_ok=True)
    subprocess.run(["tar", "-xC", partial], input=subprocess.check_output(["git", "archive", commit], cwd=ROOT), check=True)
    partial.rename(source)


def build(source: Path, binary: Path) -> None:
    """Starts from a copy of the dependencies that this checkout has built. Sharing their folder would overwrite this checkout's crates."""
    target = source.with_name("target")
    built = Path(PROFILE_FOLDER, "build")
    # Cargo builds whatever is missing.
    with contextlib.suppress(OSError):
        shutil.copytree(ROOT / "target" / built, target / built, ignore=shutil.ignore_patterns("pasc*"), dirs_exist_ok=True)
    # Optimising takes most of the time. Under a light load, a little of it in the machine and the compiler is enough.
    crates = tomllib.loads((source / "Cargo.toml").read_text())["workspace"]["dependencies"]
    levels = {name: int(name in ("pasc-vm", "pasc-lang")) for name in ["pasc", *crates] if name.startswith("pasc")}
    command = ["nice", "cargo", "build", "--quiet", "--locked", "--profile", PROFILE, "--target-dir", str(target)]
    # A node needs no optional crates. With `--workspace`, the dependencies keep the features that they were built with.
    command += ["--workspace", "--bin", "pasc", "--no-default-features", "--features", "pasc/lua"]
    command += [f"--config=profile.{PROFILE}.package.{name}.opt-level={level}" for name, level in levels.items()]
    # At level 1, the threaded dispatcher of earlier releases can overflow the stack.
    subprocess.run(command, cwd=source, check=True, env=os.environ | {"PASC_DISPATCH": "match"})
    (target / PROFILE_FOLDER / "pasc").rename(binary)
    shutil.rmtree(target)
