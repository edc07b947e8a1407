"""A load balancer for clients that accept only one address. It passes each connection to the first server that is up."""

import contextlib
import socket
import socketserver
import threading


class Balancer(socketserver.ThreadingTCPServer):
    allow_reuse_address = True
    daemon_threads = True
    request_queue_size = 128

    def __init__(self, port, servers):
        super().__init__(("127.0.0.1", port), socketserver.BaseRequestHandler)
        self.servers = servers

    def finish_request(self, client, _):
        for target in self.servers:
            with contextlib.suppress(ConnectionError), target.connect() as server:
                server.settimeout(None)
                replies = threading.Thread(target=forward, args=(server, client), daemon=True)
                replies.start()
                forward(client, server)
                replies.join()
                return


def forward(source, target):
    with contextlib.suppress(OSError):
        target.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        while data := source.recv(65536):
            target.sendall(data)
    with contextlib.suppress(OSError):
        target.shutdown(socket.SHUT_RDWR)


def start(port, servers):
    """Serves in the background until the script ends."""
    threading.Thread(target=Balancer(port, servers).serve_forever, daemon=True).start()
