"""What the Python programs share."""

import pathlib
import sys

sys.path.append(str(pathlib.Path(__file__).resolve().parents[4] / "benches"))

import measure

PORTS = [int(port) for port in sys.argv[1:]]
DEADLINE_SECONDS = 240


def wait_for(what, condition):
    measure.wait_for(what, condition, DEADLINE_SECONDS)
