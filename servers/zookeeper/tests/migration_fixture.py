"""Has Debian's ZooKeeper write the files that the Rust tests import.

    python3 migration_fixture.py servers/zookeeper/rust/fixture

ZooKeeper runs four times, so there is a plain, a gzip and a snappy snapshot with data, and a log after each. `answers` has what it
then told a client. Needs Debian's packages `zookeeper` and `libsnappy-java`.
"""

import pathlib
import shutil

from client import KINDS, OPEN, Connection, acl, buffer, long, number, text, vector
from harness import argument_parser, isolate, new_directory
from harness.zookeeper import Debian

YEAR_MS = 365 * 86_400_000


def create(path, data=b"data", entries=OPEN, flags=0):
    return text(path) + buffer(data) + entries + number(flags)


def multi(*operations):
    parts = [number(KINDS[kind]) + b"\0" + number(-1) + body for kind, body in operations]
    return b"".join(parts) + number(-1) + b"\1" + number(-1)


def write(client, port, run):
    """Uses every kind of transaction, and replaces nodes of earlier runs."""
    top, latest = f"/run{run}", number(-1)
    shared = vector([acl(1, "world", "anyone"), acl(31, "ip", "127.0.0.0/8"), acl(31, "digest", f"user{run}:hash")])
    requests = [
        ("create", create(top, None)),
        ("create2", create(f"{top}/größe", bytes(range(256)), shared)),
        ("create_container", create(f"{top}/container", flags=4)),
        ("create_ttl", create(f"{top}/ttl", flags=5) + long(30 * YEAR_MS)),
        ("create", create(f"{top}/ephemeral", flags=1)),
        *[("create", create(f"{top}/item-", flags=2))] * 2,
        ("delete", text(f"{top}/item-0000000005") + latest),
        ("set_data", text("/") + buffer(top.encode()) + latest),
        ("set_acl", text(top) + shared + latest),
        ("multi", multi(("check", text(top) + number(0)), ("create", create(f"{top}/a")), ("set_data", text(top) + buffer(b"") + latest))),
        ("multi", multi(("create", create(f"{top}/never")), ("delete", text("/missing") + latest))),
        *[("delete", text(path) + latest) for path in ["/again/child", "/again"] if run],
        *[("create", create(path, top.encode())) for path in ["/again", "/again/child"]],
    ]
    if run == 0:
        quota = "/zookeeper/quota/run0"
        requests += [("create", create(quota)), ("create", create(f"{quota}/zookeeper_limits", b"count=100,bytes=-1"))]
        requests += [("create", create(f"{quota}/zookeeper_stats", b"count=0,bytes=0"))]
    for kind, body in [*requests, ("create", create("/run0/later-", flags=2))]:
        assert client.call(kind, body)[0] == 0, (kind, body)
    assert client.call("create", create(top))[0] != 0
    visitor = Connection(port)
    visitor.call("create", create(f"{top}/gone", flags=1))
    visitor.call("close")


def answers(client, path="/"):
    """For each node, the replies to `getData` and `getACL`."""
    lines = [" ".join([path, *(client.call(kind, text(path) + b"\0")[1].hex() for kind in ["get_data", "get_acl"])])]
    names = client.call("get_children", text(path) + b"\0")[1][4:]
    while names:
        end = 4 + int.from_bytes(names[:4])
        lines += answers(client, f"{path.rstrip('/')}/{names[4:end].decode()}")
        names = names[end:]
    return sorted(lines)


def main():
    parser = argument_parser(__doc__)
    parser.add_argument("folder", nargs="?", type=pathlib.Path, help="where to write them; without it, they are discarded")
    options = parser.parse_args()
    isolate()
    server, session = Debian(), {}
    for run, compression in enumerate(["", "", "gz", "snappy"]):
        server.properties |= {"zookeeper.preAllocSize": 5, "zookeeper.snapshot.compression.method": compression}
        client = Connection(server.start().wait().port, **session)
        session = {"session": client.session, "password": client.password}
        write(client, server.port, run)
        lines = [f"{long(client.session).hex()} {client.password.hex()}", *answers(client)]
        server.stop()
    folder = options.folder or new_directory("fixture")
    shutil.rmtree(folder / "version-2", ignore_errors=True)
    shutil.copytree(server.data, folder / "version-2")
    (folder / "answers").write_text("\n".join(lines) + "\n")


if __name__ == "__main__":
    main()
