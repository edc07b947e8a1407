"""A node that runs one of the examples."""

import functools
import json
import os
import re
import shutil
import subprocess
from collections.abc import Iterable
from pathlib import Path
from typing import Any

from .sandbox import ROOT, new_directory
from .server import Server, wait_for

EXAMPLES, SERVERS = ROOT / "examples", ROOT / "servers"
PASC = os.environ.get("PASC", str(ROOT / "target/release/pasc"))
PASC = os.path.abspath(shutil.which(PASC) or PASC)


def pasc_json(*arguments: object) -> Any:
    """Runs a `pasc` command, such as `bench` or `status`, and returns its result."""
    return json.loads(subprocess.check_output([PASC, *map(str, arguments), "--json"]))


@functools.cache
def built(binary: str, source: Path) -> Path:
    program = new_directory("program") / f"{source.stem}.pascb"
    subprocess.run([binary, "build", source, "-o", program], check=True, stdout=subprocess.DEVNULL)
    return program


class Node(Server):
    """Node `number` of a cluster file in `servers/`. It listens for nodes on `ports + number`, and for clients on `ports + 10 * number`.

    `settings` are keys of the cluster file, as for `--set`."""

    # The process that serves clients
    client_process = ""

    def __init__(self, cluster: str, ports: int, number: int, settings: Iterable[str] = ()) -> None:
        super().__init__(f"n{number}", ports + 10 * number)
        self.cluster, self.ports, self.number, self.settings = cluster, ports, number, list(settings)
        self.binary, self.sources = PASC, SERVERS
        self.peer_host, self.peer_port = self.host, ports + number
        self.data /= self.name
        self.flags: list[str] = []
        # If the node `is_prebuilt`, the `programs` of its processes are compiled once instead of at each start.
        self.programs: dict[str, str] = {}
        self.is_prebuilt = True
        # For each client port, its distance from `port`, and further keys.
        self.listeners = {0: ""} if self.client_process else {}

    def listen_address(self, offset: int) -> str:
        host = self.host if self.host == "127.0.0.1" else self.host.rpartition(".")[0] + ".{n}"
        return f"{host}:{self.ports // 100}{{n}}{offset}"

    def cluster_arguments(self) -> list[str]:
        """Names this node's cluster in a command such as `pasc send`."""
        file = self.directory / "cluster.toml"
        lines = [f'extends = "{self.sources / self.cluster}"', f'nodes = {{ port = {self.ports + 1}, directory = "{self.data.parent}" }}']
        for offset, keys in self.listeners.items():
            lines += ["[[port]]", f'process = "{self.client_process}"', f'listen = "{self.listen_address(offset)}"', keys]
        file.write_text("\n".join(lines))
        prebuilt = self.programs if self.is_prebuilt else {}
        programs = [f'process.{name}.program="{built(self.binary, self.sources / source)}"' for name, source in prebuilt.items()]
        return [str(file), *(f"--set={setting}" for setting in [*self.settings, *programs])]

    def command(self) -> list[str]:
        return [self.binary, "node", *self.cluster_arguments(), "--name", self.name, *self.flags]

    def install(self, binary: str = PASC, sources: Path = SERVERS) -> None:
        """Chooses a version. The current one starts from source files; the compiler of an earlier one is not optimised."""
        self.binary, self.sources, self.is_prebuilt = binary, sources, binary != PASC

    def status_address(self) -> tuple[str, int]:
        return self.peer_host, self.peer_port

    def is_up(self) -> bool:
        return self.is_ready()

    def metrics(self, name: str) -> list[int]:
        """The values that the node's processes report under this name; none if it does not answer."""
        return [int(value) for value in re.findall(rf"pasc_program_{name}{{.*}} (\d+)", self.page("/metrics") or "")]

    def settled_memory_bytes(self) -> int:
        wait_for("the snapshots", lambda: len(list(self.data.glob("log-*"))) == 1, 300)
        return self.memory_bytes()
