#!/usr/bin/env python3
"""Starts Redis and one SimpleKV node, and runs compare.py on them with the given options."""

import subprocess
import sys

import servers

PORT = 25520

if __name__ == "__main__":
    with servers.redis(PORT, "--hz", "500"), servers.simplekv(PORT):
        addresses = [f"127.0.0.1:{PORT}", f"127.0.0.1:{PORT + 1}"]
        sys.exit(subprocess.call([sys.executable, servers.HERE / "compare.py", *addresses, *sys.argv[1:]]))
