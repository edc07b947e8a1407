#!/usr/bin/env python3
"""Checks that clients with certificates get the same identities and rights as from Debian's ZooKeeper, and that SASL is refused."""

import logging
import subprocess

from kazoo.client import KazooClient
from kazoo.exceptions import KazooException
from kazoo.security import make_acl

from client import Connection, buffer
from configured import Configured
from harness import PATIENCE_SECONDS, free_ports, isolate, new_directory, serving, verdict, wait_for

SUBJECTS = [
    "/CN=root",
    "/C=DE/ST=Hessen/L=Kassel/O=Example, Inc./OU=a=b/CN=broker:1",
    "/DC=org/DC=example/UID=7+CN=café/emailAddress=ops@example.org/serialNumber=12",
    '/O= #1 "best" <x>; y /street=a\\\\b\\+c/CN=x',
]
SASL, AUTH_FAILED = 102, -115


def issue(directory, name, subject, *options):
    key, certificate = directory / f"{name}.key", directory / f"{name}.crt"
    command = ["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-utf8", "-subj", subject, "-keyout", key, "-out", certificate]
    if name != "ca":
        command += ["-CA", directory / "ca.crt", "-CAkey", directory / "ca.key", "-addext", "basicConstraints=CA:FALSE"]
    subprocess.run([*command, *options], check=True, capture_output=True)
    (directory / f"{name}.pem").write_text(("" if name == "ca" else key.read_text()) + certificate.read_text())
    return str(directory / f"{name}.pem")


def outcome(request, *arguments):
    try:
        return request(*arguments)[0]
    except KazooException as error:
        return type(error).__name__


def observe(address, authority, holders):
    clients = [KazooClient(address, 40, use_ssl=True, ca=authority, certfile=file, keyfile=file) for file in holders]
    for client in clients:
        client.start(PATIENCE_SECONDS)
    for index, owner in enumerate(clients):
        path = owner.create(f"/{index}", b"data", [make_acl("auth", "", all=True)])
        acl = owner.get_acls(path)[0]
        named = clients[0].create(f"/named-{index}", b"data", acl)
        yield acl, [outcome(client.get, node) for client in clients for node in (path, named)]
    yield outcome(clients[1].create, "/invalid", b"", [make_acl("x509", "no name", all=True)])
    for client in clients:
        client.stop()


def main():
    isolate()
    logging.getLogger("kazoo").setLevel(logging.CRITICAL)
    directory, ports = new_directory("certificates"), free_ports()
    authority = issue(directory, "ca", "/CN=authority")
    holders = [issue(directory, index, subject) for index, subject in enumerate(SUBJECTS)]
    keys = {
        "ssl.keyStore.location": issue(directory, "server", "/CN=server", "-addext", "subjectAltName=IP:127.0.0.1"),
        "ssl.trustStore.location": authority,
        "serverCnxnFactory": "org.apache.zookeeper.server.NettyServerCnxnFactory",
        "X509AuthenticationProvider.superUser": "CN=root",
    }
    with serving([Configured(ports, id, id == 1, secureClientPort=ports + id, **keys) for id in (1, 2)]) as servers:
        ours, theirs = (list(observe(f"127.0.0.1:{ports + server.id}", authority, holders)) for server in servers)
        for own, other in zip(ours, theirs, strict=True):
            assert own == other, f"{own}, but ZooKeeper has {other}"
        assert "NoAuthError" in ours[1][1]
        assert Connection(servers[0].port).call(SASL, buffer(b""))[0] == AUTH_FAILED
        wait_for("a line about SASL", lambda: "SASL is not supported" in servers[0].log())
    verdict(True, f"{len(SUBJECTS)} certificates have the same identities and rights")


if __name__ == "__main__":
    main()
