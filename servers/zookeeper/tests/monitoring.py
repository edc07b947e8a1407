#!/usr/bin/env python3
"""Compares what monitoring tools see of an ensemble with Debian's ZooKeeper: healthy, with a server down, and without a quorum.

Both ensembles get the same settings. Answers must be equal except for figures that vary, such as ports, times and ids.
Also checks that both limit silent connections in the same way."""

import argparse
import http.client
import json
import re
import select

from client import OPEN, Connection, buffer, long, number, text
from harness import PATIENCE_SECONDS, free_ports, isolate, serving, verdict, wait_for, wait_until_caught_up
from harness.zookeeper import Debian, add_cluster, ensemble

ADMIN_OFFSET = 3
MOST_CONNECTIONS = 20
WORDS = ["ruok", "isro", "gtmk", "srvr", "stat", "conf", "cons", "dirs", "dump", "wchs", "wchc", "wchp", "crst", "srst", "envi"]
# `hash` is not in the whitelist.
WHITELIST = [*WORDS, "mntr", "stmk"]
EXACT = ["server_state", "peer_state", "quorum_size", "learners", "synced_followers", "synced_observers", "synced_non_voting_followers",
         "pending_syncs", "znode_count", "watch_count", "ephemerals_count", "global_sessions", "local_sessions"]  # fmt: skip
# What an answer may differ in, and what replaces that.
VARYING = [
    (r"Zookeeper version: .*", "version"),
    (r"(?s)Environment:\nzookeeper.version=3\.8\..*", "environment"),
    (r"Proposal sizes.*\n", ""),
    (r"(?s)SessionTracker dump:\n.*ephemeral nodes dump", "sessions"),
    (r"(?s)(Connections dump:\n).*", r"\1"),
    (r"(data\w*Dir=).*", r"\1"),
    (r"0x[0-9a-f]+", "0x"),
    (r"\[\d\]", "[]"),
    (r"(Latency min/avg/max: )[\d./]+", r"\1"),
    (r"(Received: |Sent: |_size: |Size=|Port=|serverId=|recved=|sent=|est=|lresp=|lat=|127\.0\.0\.1:)\d[\d:]*", r"\1"),
]


def our_ensemble(cluster):
    ports = free_ports()
    params = {
        "servers": [f"server.{n}=127.0.0.1:{ports + n}:0:participant" for n in (1, 2, 3)],
        "whitelist": WHITELIST,
        "admin_port": f"{ports // 100}{{n}}{ADMIN_OFFSET}",
        "max_client_connections": MOST_CONNECTIONS,
        "init_limit": 4,
        "sync_limit": 2,
        "read_only_mode": False,
        "data_dir": "data",
    }
    settings = [f"process.server.params.{name}={json.dumps(value)}" for name, value in params.items()]
    servers = ensemble(settings, cluster, ports=ports)
    for server in servers:
        server.listeners[ADMIN_OFFSET] = ""
    return servers


def their_ensemble():
    servers = Debian.ensemble()
    for server in servers:
        server.properties |= {"readonlymode.enabled": "false"}
        server.keys |= {
            "4lw.commands.whitelist": ",".join(WHITELIST),
            "maxClientCnxns": MOST_CONNECTIONS,
            "admin.enableServer": "true",
            "admin.serverAddress": "127.0.0.1",
            "admin.serverPort": server.port + ADMIN_OFFSET,
        }
    return servers


def shape(answer):
    """The lines of an answer without what varies. They are sorted, because ZooKeeper lists connections in any order."""
    for pattern, replacement in VARYING:
        answer = re.sub(pattern, replacement, answer)
    return sorted(answer.split("\n"))


def metrics(server):
    return dict(re.findall(r"zk_(\w+)\t(.*)", server.word(b"mntr").decode()))


def admin(server, path, method="GET"):
    """The status of a page, and its content if that is JSON."""
    connection = http.client.HTTPConnection(server.host, server.port + ADMIN_OFFSET, timeout=PATIENCE_SECONDS)
    connection.request(method, path)
    response = connection.getresponse()
    body = response.read()
    connection.close()
    return response.status, json.loads(body) if body and response.headers["Content-Type"] == "application/json" else None


def observe_server(server, seen, role):
    client = Connection(server.port)
    assert client.call("create", text("/lock") + buffer(b"") + OPEN + number(1))[0] == 0
    config = client.call("get_data", text("/zookeeper/config") + b"\0")[1]
    seen[f"{role}: config"] = shape(config[4:-68].decode())
    assert client.call("get_data", text("/lock") + b"\1")[0] == 0
    for word in [*WORDS, "hash"]:
        # A connection counts until the server notices that it is closed.
        wait_for("earlier connections to close", lambda: metrics(server)["num_alive_connections"] == "2")
        seen[f"{role}: {word}"] = shape(server.word(word.encode()).decode())
    seen[f"{role}: stmk"] = server.word(b"stmk" + long(306))
    figures, (status, page) = metrics(server), admin(server, "/commands/monitor")
    seen[f"{role}: mntr"] = {name: figures.get(name) for name in EXACT}
    seen[f"{role}: monitor"] = status, {name: page.get(name) for name in [*EXACT, "command", "error"]}
    client.call("close")
    client.close()
    return {name: type(value) for name, value in page.items()}


def check_silent(server):
    """Silent connections must count towards the limit, and be closed after a while."""
    connections = []

    def is_full_after_one_more():
        try:
            connections.append(server.connect())
        except (BrokenPipeError, ConnectionResetError):
            # A full server can reset the connection before `connect` has returned.
            return True
        return not server.word(b"ruok")

    wait_for("the limit on connections", is_full_after_one_more)
    assert len(connections) > MOST_CONNECTIONS / 2, f"{len(connections)} connections reach the limit"
    wait_for("them to be closed", lambda: len(select.select(connections, [], [], 0)[0]) == len(connections))
    for connection in connections:
        connection.close()


def leader_first(servers):
    """Waits until one server leads all the others. A busy machine can cause an election at any time."""

    def find_leader():
        return next((server for server in servers if metrics(server).get("synced_followers") == str(len(servers) - 1)), None)

    leader = wait_for(f"a leader of {len(servers)} servers", find_leader)
    return sorted(servers, key=lambda server: server is not leader)


def observe_roles(servers, seen):
    """Returns the type of each metric, or None if the leader has changed meanwhile."""
    leader, follower, _ = leader_first(servers)
    types = observe_server(leader, seen, "leader")
    observe_server(follower, seen, "follower")
    return types if leader_first(servers)[0] is leader else None


def observe(servers):
    """What tools see, and the type of each metric."""
    seen = {}
    with serving(servers):
        types = wait_for("a stable leader", lambda: observe_roles(servers, seen))
        leader, follower, other = leader_first(servers)
        for method, path in [("GET", "/commands/ruok"), ("HEAD", "/commands/ruok"), ("POST", "/commands/ruok"), ("GET", "/commands/x"),
                             ("GET", "/commands"), ("GET", "/")]:  # fmt: skip
            seen[f"{method} {path}"] = admin(leader, path, method)
        check_silent(follower)
        wait_until_caught_up(servers)
        other.kill()
        leader, follower = leader_first([leader, follower])
        follower.kill()
        wait_for("the loss of the quorum", lambda: not metrics(leader))
        for word in WHITELIST[:-1]:
            seen[f"no quorum: {word}"] = shape(leader.word(word.encode()).decode())
        seen["no quorum: /commands/ruok"] = admin(leader, "/commands/ruok")
        seen["no quorum: /commands/monitor"] = admin(leader, "/commands/monitor")[0]
    return seen, types


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    add_cluster(parser)
    options = parser.parse_args()
    isolate()
    ours, our_types = observe(our_ensemble(options.cluster))
    theirs, their_types = observe(their_ensemble())
    ours["types of metrics"], theirs["types of metrics"] = our_types, {name: their_types.get(name) for name in our_types}
    # Servers do not know the paths of ephemeral nodes if stores hold the tree.
    skipped = ["leader: dump", "follower: dump"] if options.cluster == "external.toml" else []
    different = [name for name in theirs if ours[name] != theirs[name] and name not in skipped]
    for name in different:
        print(f"{name}\n    ours:   {ours[name]}\n    theirs: {theirs[name]}")
    verdict(not different, f"{len(different)} of {len(theirs) - len(skipped)} answers differ from ZooKeeper's")


if __name__ == "__main__":
    main()
