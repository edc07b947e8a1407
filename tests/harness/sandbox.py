"""Gives a script its own network, mounts, processes and temporary directory, so that nothing outlives it.

Where the system allows no namespaces, the script gets a process group instead, and shares the machine's ports."""

import contextlib
import functools
import itertools
import os
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path
from typing import IO, Any

ROOT = Path(__file__).resolve().parents[2]
# Set in a sandbox, to "namespaces" or "group".
MARKER = "PASC_SANDBOX"
# Outgoing connections get higher ports, and `pasc serve` also takes its port plus 10,000.
PORT_BLOCKS = itertools.cycle(range(20_000, 22_700, 100))
LOG_LINES = 15


@functools.cache
def namespace_prefix() -> list[str]:
    """What runs a command in new namespaces; empty if that is not allowed."""
    unshare = ["unshare", "--net", "--pid", "--mount-proc", "--kill-child"] + ["--map-root-user"] * (os.geteuid() != 0)
    # The shell is process 1. It reaps orphans, and when it ends, the kernel kills all other processes.
    prefix = ["setpriv", "--pdeathsig", "KILL", *unshare, "sh", "-c", 'ip link set lo up && "$@"; exit', "sh"]
    with contextlib.suppress(OSError, subprocess.CalledProcessError):
        subprocess.run([*prefix, "true"], check=True, capture_output=True)
        return prefix
    return []


@contextlib.contextmanager
def process_group(command: Sequence[str], **options: Any) -> Iterator[subprocess.Popen[bytes]]:
    """Runs a command, and kills it and its children at the end."""
    process = subprocess.Popen(command, stdin=subprocess.DEVNULL, process_group=0, **options)
    try:
        yield process
    finally:
        with contextlib.suppress(ProcessLookupError):
            os.killpg(process.pid, signal.SIGKILL)
        process.wait()


def run_sandboxed(command: Sequence[str], output: IO[str], should_stop: Callable[[], bool] = lambda: False) -> int:
    """Runs a command and returns its exit code. If it fails, shows and keeps the logs of its servers."""
    prefix = namespace_prefix()
    with tempfile.TemporaryDirectory(prefix="pasc-", ignore_cleanup_errors=True) as scratch:
        # PostgreSQL runs as another user.
        os.chmod(scratch, 0o711)
        environment = os.environ | {MARKER: "namespaces" if prefix else "group", "TMPDIR": scratch, "PYTHONUNBUFFERED": "1"}
        # Servers may start without a state, and keep their keys out of the user's home.
        environment |= {"PASC_THROWAWAY": "1", "XDG_STATE_HOME": f"{scratch}/state"}
        errors = None if output is sys.stdout else output
        with process_group([*prefix, *command], stdout=output, stderr=errors, env=environment) as process:
            while process.poll() is None and not should_stop():
                time.sleep(0.1)
        if process.returncode:
            keep_logs(sorted(Path(scratch).glob("*/log")), output)
        return process.returncode


def keep_logs(logs: list[Path], output: IO[str]) -> None:
    if not logs:
        return
    kept = tempfile.mkdtemp(prefix="pasc-logs-")
    for log in logs:
        shutil.copy(log, f"{kept}/{log.parent.name}.log")
        print(f"\n{log.parent.name}:", *log.read_text(errors="replace").splitlines()[-LOG_LINES:], sep="\n    ", file=output)
    print(f"\nThe full logs are in {kept}", file=output, flush=True)


def isolate(needs_namespaces: bool = False) -> None:
    """Starts this script again in a sandbox, and returns only there."""
    if MARKER not in os.environ:
        signal.signal(signal.SIGTERM, lambda *_: sys.exit("terminated"))
        sys.exit(run_sandboxed([sys.executable, *sys.argv], sys.stdout))
    if needs_namespaces and os.environ[MARKER] != "namespaces":
        sys.exit("error: this script needs new namespaces; try it as root, with `unshare` and `ip` installed")


def new_directory(name: str) -> Path:
    """A directory that is deleted when the script ends."""
    if MARKER not in os.environ:
        raise RuntimeError("call `isolate` first")
    return Path(tempfile.mkdtemp(prefix=f"{name}-"))


def free_ports() -> int:
    """The first of 100 free ports; a multiple of 100."""
    for first in itertools.islice(PORT_BLOCKS, 100):
        with contextlib.suppress(OSError):
            for port in range(first, first + 100):
                socket.create_server(("127.0.0.1", port)).close()
            return first
    raise RuntimeError("there are not enough free ports")
