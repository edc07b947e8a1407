"""Runs pasc jobs from Python. The `pasc` command does all the work, and this module reads its outcome."""

from ._outcome import Doubt, InputFile, Outcome, Remark, ResultFile, RunFailed
from ._run import run

__all__ = ["Doubt", "InputFile", "Outcome", "Remark", "ResultFile", "RunFailed", "run"]
