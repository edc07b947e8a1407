#!/usr/bin/env python3
"""Provokes the messages that tell an operator to delete, reset, restore or force something, does what they say, and checks the data.

First checks that `advice.toml` lists every such message."""

import importlib
import sys

import guard
from harness import ROOT, argument_parser, isolate, verdict


def main():
    listed = {test for rows in guard.TABLE.values() for row in rows.values() for test in guard.tests_of(row)}
    own = sorted(test for test in listed if "/" not in test)
    parser = argument_parser(__doc__)
    parser.add_argument("tests", nargs="*", metavar="TEST", help="`all`, a subject such as `backups`, or a test such as `backups:dumps`")
    chosen = []
    for name in parser.parse_args().tests:
        chosen += [test for test in own if name in ("all", test, test.partition(":")[0])] or parser.error(f"there is no test `{name}`")
    isolate()
    if problems := list(guard.problems()):
        verdict(False, "\n    ".join(["tests/advice/advice.toml is out of date:", *problems]))
    sys.path.append(str(ROOT / "servers/zookeeper/tests"))
    for test in chosen:
        print(test, flush=True)
        subject, function = test.split(":")
        getattr(importlib.import_module(subject), function)()
    verdict(True, f"all advice is in the table, and {len(chosen)} tests have followed it")


if __name__ == "__main__":
    main()
