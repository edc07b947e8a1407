"""The faults that `chaos.py` causes."""

import collections
import contextlib
import itertools
import pathlib
import random
import select
import shutil
import socket
import threading
import time

from nodes import NUMBERS, Nodes

RECOVERY_SECONDS = 120


class Network:
    """A proxy for each pair of nodes. While a link is cut, its bytes wait, as with TCP."""

    def __init__(self, nodes: Nodes) -> None:
        self.cut: set[tuple[int, int]] = set()
        for n in NUMBERS:
            ports = {peer: nodes.peer_port(n) if peer == n else self.listen(n, peer, nodes.peer_port(peer)) for peer in NUMBERS}
            addresses = ", ".join(f'n{peer} = "127.0.0.1:{port}"' for peer, port in ports.items())
            nodes.files[n] = nodes.folder / f"n{n}.toml"
            nodes.files[n].write_text(f'extends = "{nodes.file}"\nnodes.listen = {{ {addresses} }}\n')

    def listen(self, source: int, target: int, port: int) -> int:
        listener = socket.create_server(("127.0.0.1", 0))

        def accept() -> None:
            while True:
                threading.Thread(target=self.forward, args=(listener.accept()[0], source, target, port), daemon=True).start()

        threading.Thread(target=accept, daemon=True).start()
        return listener.getsockname()[1]

    def forward(self, near: socket.socket, source: int, target: int, port: int) -> None:
        with near, contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", port)) as far:
            for end in (near, far):
                end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            routes = {near: (far, (source, target)), far: (near, (target, source))}
            while True:
                for end in select.select([end for end, (_, link) in routes.items() if link not in self.cut], [], [], 0.1)[0]:
                    if not (data := end.recv(65536)):
                        return
                    routes[end][0].sendall(data)


class Faults:
    """Causes one or two faults at a time. A node loses its data only while the others have all of theirs."""

    def __init__(self, nodes: Nodes, network: Network, keeps_disks: bool, seed: int) -> None:
        self.nodes = nodes
        self.network = network
        self.keeps_disks = keeps_disks
        self.random = random.Random(seed)
        self.counts: collections.Counter[str] = collections.Counter()

    def run_round(self) -> None:
        faults = self.random.choices([self.kill, self.pause, self.isolate, self.cut_link, self.mute], k=self.random.randint(1, 2))
        if not self.keeps_disks and self.random.random() < 0.35:
            faults[0] = self.random.choice([self.wipe, self.restore, self.restore])
            self.nodes.wait_until_serving(RECOVERY_SECONDS)
        with contextlib.ExitStack() as repairs:
            for fault, n in zip(faults, self.random.sample(NUMBERS, len(faults)), strict=True):
                print(f"{time.strftime('%T')} {fault.__name__} n{n}", flush=True)
                self.counts[fault.__name__] += 1
                fault(n, repairs)
                time.sleep(self.random.uniform(0.2, 5))
        time.sleep(self.random.uniform(0.5, 5))

    def kill(self, n: int, repairs: contextlib.ExitStack) -> None:
        self.nodes.kill(n)
        if not self.backup(n).exists() and self.nodes.disk(n).exists():
            shutil.copytree(self.nodes.disk(n), self.backup(n))
        repairs.callback(self.nodes.start, n)

    def wipe(self, n: int, repairs: contextlib.ExitStack) -> None:
        self.kill(n, repairs)
        self.nodes.wipe(n)

    def restore(self, n: int, repairs: contextlib.ExitStack) -> None:
        """Goes back to the disk as it was when the node was first killed after the last restore."""
        self.wipe(n, repairs)
        self.backup(n).rename(self.nodes.disk(n))

    def backup(self, n: int) -> pathlib.Path:
        return self.nodes.folder / f"backup{n}"

    def pause(self, n: int, repairs: contextlib.ExitStack) -> None:
        self.nodes.pause(n)
        repairs.callback(self.nodes.resume, n)

    def isolate(self, n: int, repairs: contextlib.ExitStack) -> None:
        self.cut([link for link in itertools.permutations(NUMBERS, 2) if n in link], repairs)

    def cut_link(self, n: int, repairs: contextlib.ExitStack) -> None:
        self.cut(list(itertools.permutations([peer for peer in NUMBERS if peer != n])), repairs)

    def mute(self, n: int, repairs: contextlib.ExitStack) -> None:
        self.cut([(n, peer) for peer in NUMBERS], repairs)

    def cut(self, links: list[tuple[int, int]], repairs: contextlib.ExitStack) -> None:
        self.network.cut.update(links)
        repairs.callback(self.network.cut.clear)
