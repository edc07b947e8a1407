"""The file of `pasc run --outcome`, as Python objects."""

from __future__ import annotations

import json
from dataclasses import dataclass, field
from pathlib import Path
from subprocess import CompletedProcess


@dataclass(frozen=True)
class InputFile:
    """A file that the run has read to its end."""

    input: str
    file: str
    sha256: str
    records: int


@dataclass(frozen=True)
class ResultFile:
    """A file that the run has written."""

    message: str
    file: str
    sha256: str


@dataclass(frozen=True)
class Remark:
    """An error, with the place that it names."""

    file: str | None
    line: int | None
    message: str


@dataclass(frozen=True)
class Doubt(Remark):
    """A reason why a result may be incomplete or wrong."""

    cause: str
    allowed: bool


@dataclass(frozen=True)
class Outcome:
    """What a run has read, written and doubted. If pasc was killed or has refused its options, only the first three fields are filled."""

    exit_code: int
    stdout: str = field(repr=False)
    stderr: str = field(repr=False)
    run: int | None = None
    inputs: list[InputFile] = field(default_factory=list)
    results: list[ResultFile] = field(default_factory=list)
    counts: dict[str, int] = field(default_factory=dict)
    doubt_counts: dict[str, int] = field(default_factory=dict)
    doubts: list[Doubt] = field(default_factory=list)
    errors: list[Remark] = field(default_factory=list)

    def result(self, message: str) -> Path:
        """The file that the run has written for this type of message."""
        files = {result.message: result.file for result in self.results}
        if message not in files:
            raise KeyError(f"the run has written no result for {message}, but for: {', '.join(files) or 'nothing'}")
        return Path(files[message])


class RunFailed(Exception):
    """The run has not exited with 0. Its results are those of the last good run, unless `outcome.results` lists them."""

    def __init__(self, outcome: Outcome) -> None:
        super().__init__(outcome)
        self.outcome = outcome

    def __str__(self) -> str:
        errors = "\n".join(error.message for error in self.outcome.errors)
        return f"pasc exited with {self.outcome.exit_code}: {errors or self.outcome.stderr.strip()}"


def checked(process: CompletedProcess[bytes], file: Path | None) -> Outcome:
    """Raises `RunFailed` unless the process has succeeded."""
    start = (process.returncode, process.stdout.decode(errors="replace"), process.stderr.decode(errors="replace"))
    outcome = Outcome(*start)
    if file is not None and file.exists():
        found = json.loads(file.read_bytes())
        outcome = Outcome(
            *start,
            run=found["run"],
            inputs=[InputFile(**item) for item in found["inputs"]],
            results=[ResultFile(**item) for item in found["results"]],
            counts=found["counts"],
            doubt_counts=found["doubt_counts"],
            doubts=[Doubt(**item) for item in found["doubts"]],
            errors=[Remark(**item) for item in found["errors"]],
        )
    if outcome.exit_code != 0:
        raise RunFailed(outcome)
    return outcome
