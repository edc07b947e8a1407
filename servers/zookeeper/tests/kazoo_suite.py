"""Runs the tests of kazoo, a ZooKeeper client for Python, against an ensemble of three servers.

    python3 kazoo_suite.py                      # ours
    python3 kazoo_suite.py --debian             # Debian's, for comparison
    python3 kazoo_suite.py -- -k test_lock      # arguments for pytest follow `--`

The tests come with the package `kazoo`. They also need pytest, pytest-timeout and objgraph.
"""

import argparse
import os
import subprocess
import sys

import kazoo

from harness import isolate, new_directory
from harness.zookeeper import add_cluster

# These need Kerberos or other event loops.
LEFT_OUT = ["test_sasl.py", "test_gevent_handler.py", "test_eventlet_handler.py", "test_build.py"]


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--debian", action="store_true", help="test Debian's ZooKeeper")
    add_cluster(parser)
    parser.add_argument("--attempts", type=int, default=1, help="how often a test may run; many allow only seconds for a step [default: 1]")
    parser.add_argument("pytest", nargs="*", help="arguments for pytest")
    options = parser.parse_args()
    isolate()
    tests = os.path.join(kazoo.__path__[0], "tests")
    ignored = [f"--ignore={os.path.join(tests, name)}" for name in LEFT_OUT]
    environment = {**os.environ, "PYTHONPATH": sys.path[0], "ZOOKEEPER_CLUSTER": options.cluster, "ZOOKEEPER_VERSION": "3.8.0", "CI": "1"}
    if options.debian:
        environment["ZOOKEEPER_DEBIAN"] = "1"
    command = [sys.executable, "-m", "pytest", "-p", "launcher", "-q", "--timeout=300", f"--override-ini=cache_dir={new_directory('pytest')}"]
    command += ["--last-failed", *ignored, tests, *options.pytest]
    sys.exit(all(subprocess.run(command, env=environment).returncode for _ in range(options.attempts)))


if __name__ == "__main__":
    main()
