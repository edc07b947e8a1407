"""Starts the ZooKeeper and SimpleKV clusters, and runs `promtool check metrics` on each node once it is ready."""

import subprocess

from harness import isolate, serving, simplekv, verdict, wait_for, zookeeper


def check(node):
    wait_for(f"the metrics of {node.name}", lambda: node.is_ready() and "pasc_program_" in (node.page("/metrics") or ""))
    page = wait_for("the page", lambda: node.page("/metrics"))
    subprocess.run(["promtool", "check", "metrics"], input=page, text=True, check=True)


if __name__ == "__main__":
    isolate()
    for nodes in (zookeeper.ensemble(), zookeeper.ensemble(cluster="external.toml"), simplekv.cluster()):
        with serving(nodes):
            for node in nodes:
                check(node)
    verdict(True, "promtool accepts the metrics")
