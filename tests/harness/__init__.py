"""Runs real servers for tests and benchmarks, on Linux.

A script calls `isolate`, builds servers with `harness.zookeeper` or `harness.simplekv`, and runs them with `serving`. Before it
kills or wipes a member, it calls `wait_until_caught_up`. Folders with scripts have a symbolic link to this package. The variable PASC
names the binary to test."""

from .cluster import wait_until_caught_up
from .node import EXAMPLES, PASC, SERVERS, Node, pasc_json
from .report import argument_parser, chosen_scenarios, heading, row, timing_verdict, verdict
from .sandbox import ROOT, free_ports, isolate, new_directory
from .server import PATIENCE_SECONDS, Server, serving, wait_for

__all__ = [
    "EXAMPLES",
    "PASC",
    "PATIENCE_SECONDS",
    "ROOT",
    "SERVERS",
    "Node",
    "Server",
    "argument_parser",
    "chosen_scenarios",
    "free_ports",
    "heading",
    "isolate",
    "new_directory",
    "pasc_json",
    "row",
    "serving",
    "timing_verdict",
    "verdict",
    "wait_for",
    "wait_until_caught_up",
]
