#!/usr/bin/env python3
"""Compares ensembles of three servers, ours and Debian's.

    versus.py shells    the same session in zkCli.sh and in cli_mt (package `zookeeper-bin`)
    versus.py memory    1,000,000 nodes with 100 bytes each (needs `jcmd` from a JDK)
    versus.py faults    1,000 flipped bits, spread over the three servers
"""

import difflib
import re
import subprocess
import sys
import time

from client import KINDS, OPEN, Connection, buffer, number, text
from harness import PATIENCE_SECONDS, argument_parser, heading, isolate, pasc_json, row, serving, verdict, wait_for
from harness.faults import OUTCOMES, flip_bits
from harness.zookeeper import DEBIAN, ENSEMBLES

JAVA_SESSION = """create /a one; create /a two; create -s /a/s x; create -e /a/e y; create /a/e/x; get -s -w /a; set /a three; set -v 0 /a four;
ls -s -w /a; delete /a/e; delete /a; getAllChildrenNumber /a; addauth digest ann:1; setAcl /a auth::cdrwa; getAcl /a; deleteall /a; get /a; quit"""
C_SESSION = "create /c; create /c; create -s /c/s; create -e /c/e; get /c; set /c two; exists /c; delete /c/e; ls /c; delete /c; get /d; quit"
# Times, ids and addresses differ from one ensemble to the next.
VARYING = r"0x[0-9a-f]+|\w{3} \w{3} +\d+ [\d:]+ (\w+ )?\d{4}|zxid=\w+|time = -?\d+ msec|127\.0\.0\.1:\d+"


def shells(options):
    transcripts = {}
    for name in [DEBIAN, "internal", "external"]:
        with serving(ENSEMBLES[name]()) as (server, *_):
            java = type_into(["/usr/share/zookeeper/bin/zkCli.sh", "-server", server.address], JAVA_SESSION)
            transcripts[name] = java + type_into(["/usr/lib/zookeeper/bin/cli_mt", "-h", server.address], C_SESSION)
    expected = transcripts[DEBIAN]
    assert all(any(word in line for line in expected) for word in ["NodeDataChanged", "CHANGED_EVENT"]), expected
    differences = [line for name, lines in transcripts.items() for line in difflib.unified_diff(expected, lines, DEBIAN, name)]
    print(*differences, sep="\n")
    verdict(not differences, f"both shells have to print the same {len(expected)} lines for all ensembles")


def type_into(command, session):
    """What a shell prints. The lines are sorted, because events come from another thread."""
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as shell:
        time.sleep(2)
        for line in session.split(";"):
            print(line.strip(), file=shell.stdin, flush=True)
            time.sleep(0.3)
        lines = shell.communicate(timeout=PATIENCE_SECONDS)[0].splitlines()
    return sorted(re.sub(VARYING, "…", line) for line in lines if line and "ZOO_" not in line)


def memory(options):
    used = {}
    heading("ensemble", "memory per server", "peak")
    for name in options.only or ["external", "external, plain", "internal", DEBIAN]:
        servers = ENSEMBLES[name]()
        for server in servers:
            # What the compiler leaves behind counts, too.
            server.is_prebuilt = False
        with serving(servers):
            fill(servers[0], options.nodes)
            for server in servers:
                wait_for("all nodes", lambda: int(re.search(rb"Node count: (\d+)|$", server.word(b"srvr"))[1] or 0) > options.nodes)
            used[name] = max(server.settled_memory_bytes() for server in servers)
            peak = max(server.memory_bytes("VmHWM") for server in servers)
            row(name, f"{used[name] / 1e6:.0f} MB", f"{peak / 1e6:.0f} MB")
    if not options.only:
        plain, debian = used["external"] / used["external, plain"], used["external"] / used[DEBIAN]
        verdict(plain <= 1.1 and debian < 1, f"external needs {plain:.2f} times as much as plain, and {debian:.2f} times ZooKeeper's live heap")


def fill(server, nodes, separator="/", value_bytes=100):
    """Creates nodes in groups of 1,000, each with one request. With another separator, all are children of the root."""
    connection = Connection(server.port)
    header, end = number(KINDS["create"]) + b"\0" + number(-1), number(-1) + b"\1" + number(-1)
    for group in range(nodes // 1000):
        paths = [f"/group-{group}"] + [f"/group-{group}{separator}node-{n}" for n in range(999)]
        operations = (header + text(path) + buffer(path.encode().ljust(value_bytes)) + OPEN + number(0) for path in paths)
        error, body = connection.call("multi", b"".join(operations) + end)
        assert error == 0 and body.startswith(number(KINDS["create"]))
    # ZooKeeper keeps its last 500 transactions in memory, so end with small ones.
    for _ in range(600):
        connection.call("set_data", text("/") + buffer(b"") + number(-1))


def faults(options):
    counts = {name: [] for name in options.only or ["internal", "external", DEBIAN]}
    for name, campaigns in counts.items():
        for index in range(3):
            print(f"{name}, server {index + 1}", file=sys.stderr)
            with serving(ENSEMBLES[name]()) as servers:
                # The client talks to the server that gets the faults. `pasc inject` starts it, and restarts it if it exits.
                victim = servers[index]
                pasc_json("bench", "--load", f"zookeeper={victim.address}", "--keys", 1, "--for", "1s", "--warmup", "0s")
                victim.stop()
                count = (options.faults + index) // 3
                campaigns.append(flip_bits(victim, "zookeeper", count, index))
    heading("ensemble", *OUTCOMES)
    for name, campaigns in counts.items():
        row(name, *map(sum, zip(*campaigns)))
    wrong = sum(sum(outcomes[-2:]) for name in ("internal", "external") for outcomes in counts.get(name, []))
    verdict(wrong == 0, f"hardened servers gave {wrong} wrong answers")


if __name__ == "__main__":
    tests = {"shells": shells, "memory": memory, "faults": faults}
    parser = argument_parser(__doc__)
    parser.add_argument("test", choices=tests)
    parser.add_argument("--only", action="append", choices=ENSEMBLES, help="measure memory or faults only for this ensemble")
    parser.add_argument("--nodes", type=int, default=1_000_000, help="how many nodes to create [default: 1000000]")
    parser.add_argument("--faults", type=int, default=1000, help="how many bits to flip in each ensemble [default: 1000]")
    options = parser.parse_args()
    isolate()
    tests[options.test](options)
