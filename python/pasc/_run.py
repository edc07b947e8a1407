"""Starts `pasc run`."""

from __future__ import annotations

import glob
import os
import subprocess
import tempfile
from collections.abc import Iterable, Mapping, Sequence
from functools import lru_cache
from importlib import metadata
from pathlib import Path
from typing import Any

from ._outcome import Outcome, checked
from ._values import as_param, write_frame


@lru_cache(maxsize=1)
def installed_command() -> str:
    """The one that came with this module, even if its folder is not on the `PATH`."""
    return next(str(file.locate()) for file in metadata.files("pasc") or [] if file.name in ("pasc", "pasc.exe"))


def call(arguments: Iterable[str], folder: Path | None = None) -> subprocess.CompletedProcess[bytes]:
    command = os.environ.get("PASC") or installed_command()
    return subprocess.run([command, *arguments], cwd=folder, stdin=subprocess.DEVNULL, capture_output=True, check=False)


def arguments_for(job: str | os.PathLike[str], params: Mapping[str, Any] | None, data: str | os.PathLike[str] | None) -> list[str]:
    words = ["run", f"--job={os.fspath(job)}"]
    words += [f"--param={name}={as_param(value)}" for name, value in (params or {}).items()]
    return words if data is None else [*words, f"--data={os.fspath(data)}"]


def pattern_of(path: str | os.PathLike[str]) -> str:
    """A string is a pattern, and a `Path` is one file."""
    return path if isinstance(path, str) else glob.escape(os.fspath(path))


def run(
    job: str | os.PathLike[str] = "pasc.toml",
    *,
    inputs: Mapping[str, Any] | None = None,
    params: Mapping[str, Any] | None = None,
    data: str | os.PathLike[str] | None = None,
    options: Sequence[str] = (),
) -> Outcome:
    """Runs a job, and returns its outcome. Raises `RunFailed` unless the run succeeds.

    Args:
        job: A job file, or its folder.
        inputs: Replaces the files of some inputs, by their names. Each is a path, a pattern, a list of those, or a data frame of pandas,
            Polars or PyArrow.
        params: The values of some parameters.
        data: The folder for the job's inputs, state and results, if that is not the job file's.
        options: Further options of `pasc run`, such as `["--new-state"]`.
    """
    if isinstance(options, str):
        raise TypeError(f"`options` must be a list, such as {options.split()}")
    with tempfile.TemporaryDirectory(prefix="pasc-") as scratch:
        words = arguments_for(job, params, data)
        for name, given in (inputs or {}).items():
            if isinstance(given, (str, os.PathLike)):
                words.append(f"--input={name}={pattern_of(given)}")
            elif isinstance(given, (list, tuple)):
                # Without an option, the job would read its own files.
                if not given:
                    raise ValueError(f"the list of files for the input `{name}` is empty")
                words += [f"--input={name}={pattern_of(path)}" for path in given]
            else:
                file = Path(scratch, "frames", f"{name}.json")
                file.parent.mkdir(exist_ok=True)
                write_frame(given, file)
                words.append(f"--json-input={name}={pattern_of(file)}")
        outcome = Path(scratch, "outcome.json")
        return checked(call([*words, f"--outcome={outcome}", *options]), outcome)
