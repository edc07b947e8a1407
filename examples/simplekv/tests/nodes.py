"""Three SimpleKV nodes that a test can kill, pause, and restart with another disk."""

import http.client
import pathlib
import re
import shutil
import signal
import subprocess
import urllib.request
from typing import Any, Self

import redis
from redis.backoff import NoBackoff
from redis.retry import Retry

import servers
from servers import measure

NUMBERS = (1, 2, 3)


class Nodes:
    """Node n serves clients on `port + n`, and other nodes on `port + 9 + n`. Leaving the `with` block kills all nodes."""

    def __init__(self, folder: str, port: int, settings: str = "") -> None:
        self.folder = pathlib.Path(folder)
        self.port = port
        self.file = servers.cluster_file(folder, port, len(NUMBERS), settings)
        self.files = dict.fromkeys(NUMBERS, self.file)
        self.processes: dict[int, subprocess.Popen[bytes]] = {}

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        for n in list(self.processes):
            self.kill(n)

    def start(self, n: int) -> None:
        with open(self.folder / f"n{n}.log", "ab") as log:
            self.processes[n] = subprocess.Popen(servers.node_command(self.files[n], n), stdout=log, stderr=log)

    def kill(self, n: int) -> None:
        process = self.processes.pop(n)
        process.kill()
        process.wait()

    def pause(self, n: int) -> None:
        self.processes[n].send_signal(signal.SIGSTOP)

    def resume(self, n: int) -> None:
        self.processes[n].send_signal(signal.SIGCONT)

    def disk(self, n: int) -> pathlib.Path:
        return self.folder / "data" / f"n{n}"

    def wipe(self, n: int) -> None:
        shutil.rmtree(self.disk(n))

    def peer_port(self, n: int) -> int:
        return self.port + 9 + n

    def client(self, n: int, timeout_seconds: float) -> Any:
        """A client that never repeats a command, and returns replies as the server sends them."""
        options = {"socket_timeout": timeout_seconds, "retry": Retry(NoBackoff(), 0), "decode_responses": True, "protocol": 2}
        client = redis.Redis("127.0.0.1", self.port + n, **options)
        client.response_callbacks.clear()
        return client

    def wait_until_serving(self, seconds: float) -> None:
        """Waits until every node says that all nodes are alive and have all their keys."""
        measure.wait_for("all nodes to serve", self.are_serving, seconds)

    def are_serving(self) -> bool:
        for n, process in self.processes.items():
            if process.poll() is not None:
                raise RuntimeError(f"n{n} has exited with {process.returncode}: {self.log(n)[-1000:]}")
        return all(f'pasc_program_serving{{process="s{n}"}} {len(NUMBERS)}' in self.metrics(n) for n in NUMBERS)

    def metrics(self, n: int) -> list[str]:
        try:
            with urllib.request.urlopen(f"http://127.0.0.1:{self.peer_port(n)}/metrics", timeout=5) as response:
                return response.read().decode().splitlines()
        except (OSError, http.client.HTTPException):
            return []

    def log(self, n: int) -> str:
        return (self.folder / f"n{n}.log").read_text(errors="replace")

    def failures(self) -> list[str]:
        """The failed handlers in the logs."""
        return [f"n{n}: {line}" for n in NUMBERS for line in self.log(n).splitlines() if re.search(r"\bR\d\d\b", line)]
