"""Debian's nginx with `packaging/nginx.conf`, and other programs that run beside a service."""

import itertools
from collections.abc import Mapping, Sequence

from .sandbox import ROOT
from .server import Server


class Helper(Server):
    def __init__(self, name: str, *words: object) -> None:
        super().__init__(name, 0)
        self.words = words

    def command(self) -> list[str]:
        return [str(word) for word in self.words]

    def is_up(self) -> bool:
        return True


def proxy(port: int, members: Sequence[Server], changes: Mapping[str, str] | None = None) -> Helper:
    """`changes` replaces parts of the configuration. The file `calls` gets the method and the members of each request."""
    nginx, site = Helper("nginx", "nginx", "-p", ".", "-c", "nginx.conf"), (ROOT / "packaging/nginx.conf").read_text()
    for usual, actual in [(8000, port), *zip(itertools.count(8080), (member.port for member in members))]:
        site = site.replace(f":{usual}", f":{actual}")
    for old, new in (changes or {}).items():
        assert old in site, old
        site = site.replace(old, new)
    paths = "".join(f"{kind}_temp_path {kind}; " for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
    alone = "daemon off; master_process off; user root; pid pid; error_log stderr; events {}"
    log = "log_format members '$request_method $upstream_addr'; access_log calls members;"
    (nginx.directory / "nginx.conf").write_text(f"{alone}\nhttp {{ {log} {paths}\n{site} }}")
    return nginx
