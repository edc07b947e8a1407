"""A server process that a script can start, disturb and measure."""

import abc
import contextlib
import http.client
import os
import shutil
import signal
import socket
import subprocess
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Self, TypeVar

from .sandbox import new_directory

# Long enough for a slow, busy machine. Only a failing script waits this long.
PATIENCE_SECONDS = 180

T = TypeVar("T")


def wait_for(what: str, condition: Callable[[], T], seconds: float = PATIENCE_SECONDS) -> T:
    """Waits until `condition` returns a true value, and returns that value."""
    deadline = time.monotonic() + seconds
    while not (result := condition()):
        if time.monotonic() > deadline:
            raise TimeoutError(f"gave up waiting for {what} after {seconds} s")
        time.sleep(0.05)
    return result


def is_local_node(pid: str) -> bool:
    """Whether this is a running node of `pasc serve --nodes` or `pasc up`."""
    with contextlib.suppress(OSError):
        return b"--until-stdin-closes" in Path(f"/proc/{pid}/cmdline").read_bytes()
    return False


def list_children(pid: int) -> list[str]:
    with contextlib.suppress(OSError):
        return Path(f"/proc/{pid}/task/{pid}/children").read_text().split()
    return []


class Server(abc.ABC):
    """Serves a port, and keeps its files in a directory of its own. Changes to its attributes take effect when it next starts."""

    def __init__(self, name: str, port: int) -> None:
        self.name, self.host, self.port = name, "127.0.0.1", port
        self.directory = new_directory(name)
        self.data = self.directory / "data"
        self.prefix: list[str] = []
        self.environment: dict[str, str] = {}
        self.process: subprocess.Popen[bytes] | None = None

    @abc.abstractmethod
    def command(self) -> list[str]:
        """Writes the server's configuration, and returns the command that runs it."""

    @abc.abstractmethod
    def is_up(self) -> bool:
        """Whether it answers clients."""

    def status_address(self) -> tuple[str, int] | None:
        """The host and port of its `/ready` and `/metrics`, if it is a pasc node."""
        return None

    def page(self, path: str) -> str | None:
        """A page such as `/metrics`, if the node answers with the status 200."""
        address = self.status_address()
        assert address, f"{self.name} has no status port"
        connection = http.client.HTTPConnection(*address, timeout=5)
        with contextlib.suppress(OSError, http.client.HTTPException), contextlib.closing(connection):
            connection.request("GET", path)
            response = connection.getresponse()
            return response.read().decode() if response.status == 200 else None
        return None

    def is_ready(self) -> bool:
        return bool(self.pid) and self.page("/ready") is not None

    @property
    def address(self) -> str:
        return f"{self.host}:{self.port}"

    @property
    def pid(self) -> int:
        assert self.process, f"{self.name} is stopped"
        assert self.process.poll() is None, f"{self.name} has exited with code {self.process.returncode}"
        return self.process.pid

    def start(self) -> Self:
        with open(self.directory / "log", "ab") as log:
            command, environment = [*self.prefix, *self.command()], os.environ | self.environment
            self.process = subprocess.Popen(command, stdout=log, stderr=log, cwd=self.directory, env=environment)
        return self

    def wait(self) -> Self:
        """Waits until it answers. Fails at once if it exits."""
        wait_for(f"an answer from {self.name}", lambda: self.pid and self.is_up())
        return self

    def stop(self, how: signal.Signals = signal.SIGTERM) -> None:
        if self.process:
            children = list_children(self.process.pid)
            self.process.send_signal(how)
            self.process.wait(PATIENCE_SECONDS)
            # The nodes of `pasc serve --nodes` go on writing for a moment after that command is killed.
            wait_for(f"the end of the nodes of {self.name}", lambda: not any(map(is_local_node, children)))
            self.process = None

    def kill(self) -> None:
        self.stop(signal.SIGKILL)

    def pause(self) -> None:
        os.kill(self.pid, signal.SIGSTOP)

    def resume(self) -> None:
        os.kill(self.pid, signal.SIGCONT)

    def wipe(self) -> None:
        shutil.rmtree(self.data)

    def remove(self) -> None:
        self.kill()
        shutil.rmtree(self.directory)

    def log(self) -> str:
        return (self.directory / "log").read_text(errors="replace")

    def connect(self, seconds: float = PATIENCE_SECONDS) -> socket.socket:
        return socket.create_connection((self.host, self.port), seconds)

    def cpu_seconds(self) -> float:
        """Reads the processor clock that Linux keeps for each process, which is finer than the times in /proc."""
        return time.clock_gettime(~self.pid << 3 | 2)

    def memory_bytes(self, field: str = "RssAnon") -> int:
        """The memory in use, without mapped files. The field `VmHWM` is the peak."""
        lines = Path(f"/proc/{self.pid}/status").read_text().splitlines()
        return 1024 * next(int(line.split()[1]) for line in lines if line.startswith(field))

    def settled_memory_bytes(self) -> int:
        """The memory in use, without what the server needs only for a moment."""
        return self.memory_bytes()


S = TypeVar("S", bound=Server)


@contextlib.contextmanager
def serving(servers: list[S]) -> Iterator[list[S]]:
    """Starts servers and waits until they answer. Kills them at the end, and deletes their files unless the block has failed."""
    try:
        for server in servers:
            server.start()
        yield [server.wait() for server in servers]
    finally:
        for server in servers:
            server.kill()
    for server in servers:
        server.remove()
