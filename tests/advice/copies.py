"""Advice from `pasc simplekv import` and `export`."""

from harness import serving, wait_until_caught_up
from harness.simplekv import Redis, SimpleKv, cluster
from steps import named, pasc, says

KEYS = {f"key{number}": f"{number:04}" * 2500 for number in range(400)}


def copy(action, source, target, *flags, succeeds=True):
    return pasc(source, "simplekv", action, "--source", source.address, "--target", target.address, *flags, succeeds=succeeds)


def check(*servers):
    for server in servers:
        assert list(map(server.client().get, [*KEYS, "stray"])) == [*KEYS.values(), None], f"{server.name} has other keys"


def occupied_target():
    with serving([Redis(), SimpleKv()]) as (source, target):
        source.client().mset(KEYS)
        target.client().set("stray", 1)
        copy("import", source, target, named(copy("import", source, target, succeeds=False), "`(.*?)` deletes all of them first"))
        check(source, target)


def occupied_cluster():
    with serving([Redis(), *cluster(["params.copies=1"], size=2)]) as (source, *nodes):
        wait_until_caught_up(nodes)
        source.client().mset(KEYS)
        nodes[0].client().mset({"stray": 1})
        holder = next(node for node in nodes if node.client().execute_command("LOCAL", "DBSIZE"))
        command = named(copy("import", source, holder, succeeds=False), r"send `(.+?)` to each of its nodes")
        for node in nodes:
            node.client().execute_command(*command.split())
        copy("import", source, holder)
        check(source, *nodes)


def evicting_target():
    with serving([SimpleKv(), Redis("--maxmemory", "4mb", "--maxmemory-policy", "allkeys-random")]) as (source, target):
        source.client().mset(KEYS)
        message = copy("export", source, target, succeeds=False)
        says(message, "check that the target evicts nothing, and copy again with `--replace`, which deletes all keys of the target")
        target.client().config_set("maxmemory", 0)
        target.client().set("stray", 1)
        copy("export", source, target, "--replace")
        check(source, target)
