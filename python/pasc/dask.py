"""Computes the parts of a job on a Dask cluster.

This module only carries files to the workers and back. The `pasc` command says which parts there are, and verifies them afterwards.
"""

from __future__ import annotations

import glob
import json
import os
import tempfile
import warnings
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

from distributed import Client, Future, wait

from ._outcome import Outcome, checked
from ._run import arguments_for, call
from ._run import run as run_here

__all__ = ["run"]

OUTCOME = "outcome.json"
# So many parts for each thread of the cluster are on their way at once, which bounds the memory of the scheduler.
PARTS_PER_THREAD = 2


def compute(arguments: list[str], files: dict[str, bytes]) -> dict[str, bytes]:
    """Runs one part on a worker, and returns its outcome and its results by their names."""
    with tempfile.TemporaryDirectory(prefix="pasc-") as scratch:
        # A name can start with `..`.
        depth = max(Path(name).parts.count("..") for name in files)
        folder = Path(scratch, "job", *["job"] * depth)
        for name, content in files.items():
            (folder / name).parent.mkdir(parents=True, exist_ok=True)
            (folder / name).write_bytes(content)
        file = Path(scratch, OUTCOME)
        # Dask already runs a task on each core.
        outcome = checked(call([*arguments, f"--outcome={file}", "--two-cores=false"], folder), file)
        paths = [*(folder / result.file for result in outcome.results), file]
        return {path.name: path.read_bytes() for path in paths}


def compute_all(client: Client, parts: list[dict[str, Any]], folder: Path) -> None:
    """Leaves the files of each part in a folder with its number."""
    running: dict[Future[dict[str, bytes]], int] = {}

    def collect() -> None:
        for future in wait(list(running), return_when="FIRST_COMPLETED").done:  # type: ignore[no-untyped-call]
            own = folder / str(running.pop(future))
            own.mkdir(parents=True)
            for name, content in future.result().items():
                (own / name).write_bytes(content)

    try:
        for number, part in enumerate(parts):
            while len(running) >= PARTS_PER_THREAD * max(1, sum(client.nthreads().values())):  # type: ignore[no-untyped-call]
                collect()
            files = {name: Path(part["folder"], name).read_bytes() for name in part["files"]}
            with warnings.catch_warnings():
                # Unlike scattered data, a task's own arguments outlive the worker that had them.
                warnings.filterwarnings("ignore", "Sending large graph")
                running[client.submit(compute, part["arguments"], files, pure=False)] = number
        while running:
            collect()
    finally:
        client.cancel(list(running))  # type: ignore[no-untyped-call]


def run(
    client: Client,
    job: str | os.PathLike[str] = "pasc.toml",
    *,
    params: Mapping[str, Any] | None = None,
    data: str | os.PathLike[str] | None = None,
    options: Sequence[str] = (),
) -> Outcome:
    """Computes the parts of a job with `parts-of` on a cluster, and then runs that job on this computer.

    The arguments after `client` are those of `pasc.run`. It raises `RunFailed` if a part or the job fails, or if the parts do not fit.
    """
    listed = checked(call([*arguments_for(job, params, data), "--list-parts"]), None)
    parts = [json.loads(line) for line in listed.stdout.split("\n") if line]
    with tempfile.TemporaryDirectory(prefix="pasc-") as scratch:
        inputs = {}
        for number, name in enumerate(dict.fromkeys(part["input"] for part in parts)):
            folder = Path(scratch, str(number))
            compute_all(client, [part for part in parts if part["input"] == name], folder)
            inputs[name] = os.path.join(glob.escape(str(folder)), "*", OUTCOME)
        return run_here(job, inputs=inputs, params=params, data=data, options=options)
