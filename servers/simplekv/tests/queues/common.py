"""What the Python programs share."""

import sys

import harness

PORTS = [int(port) for port in sys.argv[1:]]
DEADLINE_SECONDS = 240


def wait_for(what, condition):
    harness.wait_for(what, condition, DEADLINE_SECONDS)
