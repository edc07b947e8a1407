"""The faults that `chaos.py` causes."""

import collections
import contextlib
import random
import shutil
import time

from harness import wait_until_caught_up
from harness.faults import blocked
from harness.simplekv import SimpleKv


class Faults:
    """Causes one or two faults at a time. A node loses its data only while the others have all of theirs."""

    def __init__(self, nodes: list[SimpleKv], keeps_disks: bool, seed: int) -> None:
        self.nodes = nodes
        self.keeps_disks = keeps_disks
        self.random = random.Random(seed)
        self.counts: collections.Counter[str] = collections.Counter()

    def run_round(self) -> None:
        faults = self.random.choices([self.kill, self.pause, self.isolate, self.cut_link, self.mute], k=self.random.randint(1, 2))
        if not self.keeps_disks and self.random.random() < 0.35:
            faults[0] = self.random.choice([self.wipe, self.restore, self.restore])
            wait_until_caught_up(self.nodes)
        with contextlib.ExitStack() as repairs:
            for fault, node in zip(faults, self.random.sample(self.nodes, len(faults)), strict=True):
                print(f"{time.strftime('%T')} {fault.__name__} {node.name}", flush=True)
                self.counts[fault.__name__] += 1
                fault(node, repairs)
                time.sleep(self.random.uniform(0.2, 5))
        time.sleep(self.random.uniform(0.5, 5))

    def kill(self, node: SimpleKv, repairs: contextlib.ExitStack) -> None:
        node.kill()
        if not (node.directory / "backup").exists() and node.data.exists():
            shutil.copytree(node.data, node.directory / "backup")
        repairs.callback(node.start)

    def wipe(self, node: SimpleKv, repairs: contextlib.ExitStack) -> None:
        self.kill(node, repairs)
        node.wipe()

    def restore(self, node: SimpleKv, repairs: contextlib.ExitStack) -> None:
        """Goes back to the disk as it was when the node was first killed after the last restore."""
        self.wipe(node, repairs)
        (node.directory / "backup").rename(node.data)

    def pause(self, node: SimpleKv, repairs: contextlib.ExitStack) -> None:
        node.pause()
        repairs.callback(node.resume)

    def isolate(self, node: SimpleKv, repairs: contextlib.ExitStack) -> None:
        self.mute(node, repairs)
        repairs.enter_context(blocked(self.others(node), [node]))

    def cut_link(self, node: SimpleKv, repairs: contextlib.ExitStack) -> None:
        repairs.enter_context(blocked(self.others(node), self.others(node)))

    def mute(self, node: SimpleKv, repairs: contextlib.ExitStack) -> None:
        repairs.enter_context(blocked([node], self.others(node)))

    def others(self, node: SimpleKv) -> list[SimpleKv]:
        return [other for other in self.nodes if other is not node]
