"""A ZooKeeper client that shows every byte: it neither interprets replies nor repeats requests."""

import socket
import struct

from harness import PATIENCE_SECONDS

KINDS = {
    "create": 1, "delete": 2, "exists": 3, "get_data": 4, "set_data": 5, "get_acl": 6, "set_acl": 7, "get_children": 8,
    "sync": 9, "ping": 11, "get_children2": 12, "check": 13, "multi": 14, "create2": 15, "reconfig": 16, "check_watches": 17,
    "remove_watches": 18, "create_container": 19, "create_ttl": 21, "multi_read": 22, "auth": 100, "set_watches": 101,
    "get_ephemerals": 103, "get_all_children_number": 104, "set_watches2": 105, "add_watch": 106, "who_am_i": 107, "close": -11,
}


def number(n):
    return struct.pack(">i", n)


def long(n):
    return struct.pack(">q", n)


def buffer(data):
    return number(-1) if data is None else number(len(data)) + data


def text(string):
    return buffer(string.encode())


def vector(items):
    return number(len(items)) + b"".join(items)


def acl(permissions, scheme, id):
    return number(permissions) + text(scheme) + text(id)


OPEN = vector([acl(31, "world", "anyone")])


class Connection:
    def __init__(self, port, session=0, password=b"\0" * 16, zxid=0, timeout=30000, patience=PATIENCE_SECONDS, host="127.0.0.1"):
        self.socket = socket.create_connection((host, port), timeout=patience)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.file = self.socket.makefile("rb")
        self.xid = 0
        self.write(number(0) + long(zxid) + number(timeout) + long(session) + buffer(password) + b"\0")
        answer = self.read()
        if answer is None:
            raise ConnectionError("no session")
        self.timeout, self.session = struct.unpack(">4xiq", answer[:16])
        self.password = answer[20:36]

    def write(self, packet):
        self.socket.sendall(buffer(packet))

    def read(self):
        """The next packet, or None if the server has closed the connection."""
        try:
            length = self.file.read(4)
            return self.file.read(struct.unpack(">i", length)[0]) if len(length) == 4 else None
        except ConnectionResetError:
            return None

    def send(self, kind, body=b""):
        """Sends a request and returns its number."""
        if kind in ("ping", "auth"):
            xid = {"ping": -2, "auth": -4}[kind]
        else:
            self.xid += 1
            xid = self.xid
        try:
            self.write(number(xid) + number(KINDS.get(kind, kind)) + body)
        except OSError:
            pass
        return xid

    def receive(self):
        """The next reply or event: xid, zxid, error and body."""
        packet = self.read()
        return packet and (*struct.unpack(">iqi", packet[:16]), packet[16:])

    def call(self, kind, body=b""):
        """Sends a request, and returns error and body of its reply. Passes over events."""
        xid = self.send(kind, body)
        while reply := self.receive():
            if reply[0] == xid:
                return reply[2:]
        raise ConnectionError("closed")

    def close(self):
        self.file.close()
        self.socket.close()
