#!/usr/bin/env python3
"""What happens around a service in production: changed files and names, limits on memory and connections, a proxy, and rollouts."""

import contextlib
import http.client
import json
import os
import signal
import subprocess
import sys
import time

from harness import PASC, ROOT, chosen_scenarios, free_ports, isolate, new_directory, serving, verdict, wait_for
from harness.proxy import proxy
from harness.served import exchange, roll, service, token
from harness.zookeeper import ZooKeeper

COUNTER = """
message Add { by: int }
message Count { total: int }
message Show { id: int }
message Created status 201 { id: int }
message Missing status 404 { id: int }
state { total: int = 0 }
on Add(m) {
    total += m.by
    reply Count { total }
}
on Show(m) when m.id == 1 { reply Created { id: m.id } }
on Show(m) { reply Missing { id: m.id } }
"""

# The files `cgroup` and `mountinfo` stand in for those of the process, and the name `member` has an old address while `old` exists.
SURROUNDINGS = r"""
#define _GNU_SOURCE
#include <dlfcn.h>
#include <netdb.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

int open64(const char *path, int flags, int mode) {
    int is_replaced = !strcmp(path, "/proc/self/cgroup") || !strcmp(path, "/proc/self/mountinfo");
    return syscall(SYS_openat, -100, is_replaced ? strrchr(path, '/') + 1 : path, flags, mode);
}

int getaddrinfo(const char *name, const char *port, const struct addrinfo *hints, struct addrinfo **found) {
    if (name && !strcmp(name, "member")) name = access("old", F_OK) ? "127.0.0.1" : "192.0.2.1";
    return ((typeof(&getaddrinfo))dlsym(RTLD_NEXT, "getaddrinfo"))(name, port, hints, found);
}
"""

# A pod is ready while a file has its name, and comes back unless it is marked as broken.
KUBECTL = """#!/bin/bash
pod=${!#}; pod=${pod#pod/}
case $1 in
get) if [[ $2 == statefulset/* ]]; then echo 3; elif [[ -e unreachable ]]; then exit 1; elif [[ -e $pod ]]; then echo True; fi ;;
wait) [[ $2 == --for=create || $2 == *Running || -e $pod ]] ;;
exec) if [[ $4 == test ]]; then [[ -e data-$2 ]]; else echo $2 >>allowed; fi ;;
delete) rm -f $pod; echo $pod $(ls -d shop-? | wc -l) >>deleted; [[ -e broken-$pod ]] || touch $pod ;;
esac
"""


def surround(member):
    library = member.directory / "surroundings.so"
    subprocess.run(["cc", "-w", "-shared", "-fPIC", "-xc", "-", "-o", library, "-ldl"], input=SURROUNDINGS, text=True, check=True)
    member.environment["LD_PRELOAD"] = str(library)


def crash(server):
    before = server.log().count("SIGSEGV")
    os.kill(server.pid, signal.SIGSEGV)
    wait_for("the restart", lambda: server.pid and server.log().count("SIGSEGV") > before)
    server.wait()


def changed_files():
    with serving(service(COUNTER, 1)) as (member,):
        member.send("Add", by=2)
        source = member.directory / "entries.pasc"
        source.write_text(COUNTER.replace("m.by\n", "m.bye\n"))
        crash(member)
        source.write_text(COUNTER.replace("+=", "-="))
        crash(member)
        source.unlink()
        (member.data / "cluster.toml").unlink()
        with open(member.directory / "tokens", "a") as tokens:
            tokens.write(f"bob {token('bob')}\n")
        crash(member)
        assert member.ask("POST", "/Add", {"by": 1}, "bob", Idempotency_Key="k")[1]["body"] == {"total": 3}
        second = subprocess.run(member.command(), cwd=member.directory, capture_output=True, text=True)
        assert "another server uses this directory" in second.stderr, second


def unusable_credentials():
    (member,) = service(COUNTER, 1, "--tls=tls")
    member.pasc("cert", "init", "n1=127.0.0.1")
    with serving([member]):
        for name in ("tokens", "tls/node-n1.key"):
            file, before = member.directory / name, len(member.log())
            right = file.read_text()
            file.write_text("a line with a mistake\n")
            os.kill(member.pid, signal.SIGSEGV)
            wait_for("the warning", lambda before=before: member.pid and "still trying" in member.log()[before:])
            file.write_text(right)
            member.wait().send("Add", by=1)


class Configured(ZooKeeper):
    def command(self):
        (self.directory / "zoo.cfg").write_text(f"dataDir=.\nclientPort={self.port}\n4lw.commands.whitelist=*\n")
        return [PASC, "serve", "zookeeper", "--config=zoo.cfg", f"--node-port={self.port + 1}"]


def changed_zoo_cfg():
    with serving([Configured("zookeeper", free_ports())]) as (server,):
        (server.directory / "zoo.cfg").write_text("clientPort=none\n")
        crash(server)


def old_address():
    (member,) = service(COUNTER, 1, "--insecure")
    surround(member)
    member.flags = [flag.replace("127.0.0.1", "member") for flag in member.flags]
    (member.directory / "old").touch()
    member.start()
    wait_for("the warning", lambda: member.pid and "resolves to 192.0.2.1" in member.log())
    (member.directory / "old").unlink()
    member.wait().remove()


def memory_limits():
    def allowed(nodes, **limits):
        (member,) = service(COUNTER, 1)
        surround(member)
        member.flags = [f"--nodes={nodes}", f"--node-port={member.node_port}"]
        files = {"cgroup": "0::/", "mountinfo": f"30 20 0:26 / {member.directory} rw - cgroup2 cgroup2 rw", "memory.stat": ""}
        files |= {f"memory.{name}": limits.get(name, "max") for name in ("high", "max")} | {"memory.current": 1 << 20}
        for name, content in files.items():
            (member.directory / name).write_text(f"{content}\n")
        with serving([member]):
            return wait_for("the limit", lambda: member.metric("program_service_state_limit_bytes"))

    alone = allowed(1, max=400 << 20)
    assert 20 << 20 < alone < 100 << 20, alone
    assert allowed(1, high=400 << 20, max=900 << 20) == alone
    assert allowed(3, max=1200 << 20) == alone


def idle_connections():
    (member,) = service(COUNTER, 1)
    member.prefix = ["prlimit", "--nofile=200"]
    with serving([member]), contextlib.ExitStack() as stack:
        idle = [stack.enter_context(member.connect()) for _ in range(120)]
        for connection in idle:
            connection.sendall(b"GET /openapi.json HTTP/1.1\r\nHost: localhost\r\n\r\n")
        # Without room, the last of them would be answered only after the first have timed out, which the log would not mention.
        assert all(connection.recv(12) == b"HTTP/1.1 401" for connection in idle)
        assert member.send("Add", by=2) == {"total": 2}
        assert "all 100 places for HTTP connections are taken" in member.log()
        wait_for("the count of connections", lambda: member.metric("http_connections") <= 100)


def refused_certificate():
    (member,) = service(COUNTER, 1, "--tls=tls")
    for directory in ("tls", "other"):
        member.pasc("cert", "init", "n1=127.0.0.1", "--dir", directory)
    with serving([member]):
        for name in ("admin.pem", "admin.key"):
            (member.directory / "other" / name).replace(member.directory / "tls" / name)
        file = "data/cluster.toml"
        for command in (
            ["status", file],
            ["backup", file, "backup"],
            ["members", file, "list"],
            ["members", file, "add", 2, "127.0.0.1:1"],
            ["reset-time", file],
        ):
            said = member.pasc(*command, code=None)
            assert "certificate" in said or "admin.pem" in said, (command, said)


def generated_client():
    with serving(service(COUNTER, 1)) as (member,):
        (member.directory / "api.json").write_text(json.dumps(member.ask("GET", "/openapi.json")[1]))
        generate = ["-m", "openapi_python_client", "generate", "--path=api.json", "--meta=none", "--output-path=shop"]
        subprocess.run([sys.executable, *generate], cwd=member.directory, check=True, capture_output=True)
        use = f"""from shop import AuthenticatedClient, models
from shop.api.default import show
for id, path in [(1, ""), (2, ""), (2, "/nowhere")]:
    client = AuthenticatedClient("http://{member.address}" + path, "{token("ann")}", httpx_args=dict(trust_env=False))
    print(type(show.sync(client=client, body=models.Show(id))).__name__)"""
        ran = subprocess.run([sys.executable, "-c", use], cwd=member.directory, capture_output=True, text=True)
        assert ran.stdout.split() == ["PascReplyCreated", "PascReplyMissing", "PascProblem"], ran


def avoided_by_nginx():
    """The third entry is frozen, or has no quorum. Callers give up before that member or nginx would."""
    members, others = service(COUNTER, 2), service(COUNTER, 2)
    with serving(members + others):
        others[1].kill()
        for spoil in (lambda: wait_for("the loss of the quorum", lambda: not others[0].metric("ready")), others[0].pause):
            spoil()
            port = free_ports()
            nginx = proxy(port, [*members, others[0]], {"fail_timeout=30s": "fail_timeout=600s"})
            with serving([nginx]):
                assert_is_avoided(nginx, port, others[0])
        others[0].resume()


def assert_is_avoided(nginx, port, member):
    def add():
        with contextlib.suppress(OSError), contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, timeout=2)) as connection:
            connection.request("POST", "/Add", '{"by": 1}', {"Authorization": f"Bearer {token('ann')}"})
            return connection.getresponse().status == 200

    def has_failed():
        add()
        return member.address in nginx.log()

    wait_for("nginx to count a failure", has_failed)
    calls = nginx.directory / "calls"
    wait_for("a call through nginx", add)
    before = len(calls.read_text())
    for _ in range(30):
        wait_for("a call through nginx", add)
    assert member.address not in calls.read_text()[before:]
    assert "," not in calls.read_text(), "a POST went to two members"


def frozen_behind_nginx():
    members, port, pause = service(COUNTER, 3), free_ports(), 6
    nginx = proxy(port, members, {"fail_timeout=30s": f"fail_timeout={pause}s", "proxy_read_timeout 15s": "proxy_read_timeout 3s"})
    statuses = []

    def add():
        statuses.append(exchange(port, "POST", "/Add", {"by": 1})[0])
        time.sleep(0.02)
        return statuses[-1] == 200

    with serving([*members, nginx]):
        wait_for("a call through nginx", add)
        # A poll outlasts the time for a call.
        wait_for("a long poll", lambda: exchange(port, "GET", "/mailbox?wait=4")[0] == 200)
        frozen = next(member for member in members if not member.metric("program_leads"))
        calls = nginx.directory / "calls"
        before, began = len(calls.read_text()), time.monotonic()
        frozen.pause()
        while time.monotonic() < began + 2.5 * pause or calls.read_text()[before:].count(frozen.address) < 2:
            add()
        periods, waited = (time.monotonic() - began) / pause, calls.read_text()[before:].count(frozen.address)
        # If a busy machine has made the others time out too, nginx falls back on all members.
        others_failed = len(statuses) - statuses.count(200) > waited
        assert others_failed or waited <= periods + 1, f"{waited} calls waited in {periods} periods"
        frozen.resume()
        for member in members:
            roll([member], COUNTER)
            wait_for("a call during the restarts", add)
        assert "no live upstreams" not in nginx.log()
        assert statuses.count(200) <= members[0].send("Add", by=0)["total"] <= len(statuses)


def run_with(directory, tools, *command):
    for name, script in tools.items():
        (directory / name).write_text(script)
        (directory / name).chmod(0o755)
    return subprocess.run(command, cwd=directory, env=os.environ | {"PATH": f"{directory}:{os.environ['PATH']}"}, capture_output=True)


def rollouts():
    def deleted(*files):
        """The pods in the order of their deletion, each with the number of those that stayed ready."""
        directory = new_directory("kubernetes")
        for name in (*files, "deleted"):
            (directory / name).touch()
        ran = run_with(directory, {"kubectl": KUBECTL}, ROOT / "packaging/kubernetes/roll", "shop")
        return ran.returncode, (directory / "deleted").read_text().splitlines()

    assert deleted("shop-1", "shop-2", "shop-3") == (0, ["shop-1 2", "shop-2 2", "shop-3 2"])
    assert deleted("shop-1", "shop-3") == (0, ["shop-2 2", "shop-1 2", "shop-3 2"])
    assert deleted("shop-1", "shop-3", "broken-shop-2") == (1, ["shop-2 2"])
    assert deleted("shop-1", "shop-2", "shop-3", "broken-shop-1") == (1, ["shop-1 2"])
    assert deleted("shop-1", "shop-2", "shop-3", "unreachable") == (1, [])


def founding():
    for files, expected in (((), (0, ["shop-1", "shop-2", "shop-3"])), (("data-shop-3",), (1, []))):
        directory = new_directory("kubernetes")
        for name in (*files, "allowed"):
            (directory / name).touch()
        ran = run_with(directory, {"kubectl": KUBECTL}, ROOT / "packaging/kubernetes/found", "shop")
        assert (ran.returncode, (directory / "allowed").read_text().split()) == expected, ran


def package_upgrade():
    directory = new_directory("package")
    script = (ROOT / "packaging/debian/postinst").read_text().replace("/run/systemd/system", ".")
    tools = {
        "postinst": script,
        "systemctl": "#!/bin/sh\n[ $1 != list-units ] || printf 'pasc@%s.service loaded active running\\n' shop bank\n",
        "deb-systemd-invoke": '#!/bin/sh\necho "$@"\n',
    }
    assert run_with(directory, tools, "postinst", "configure", "").stdout == b""
    restarted = run_with(directory, tools, "postinst", "configure", "0.1.1").stdout
    assert restarted == b"try-restart pasc@shop.service\ntry-restart pasc@bank.service\n"


def main():
    every = (changed_files, changed_zoo_cfg, old_address, memory_limits, idle_connections, refused_certificate, generated_client)
    packaged = (frozen_behind_nginx, avoided_by_nginx, rollouts, founding, package_upgrade)
    scenarios = chosen_scenarios(__doc__, *every, unusable_credentials, *packaged)
    isolate()
    for name, scenario in scenarios.items():
        print(name, flush=True)
        scenario()
    verdict(True, f"a service holds up in production: {', '.join(scenarios)}")


if __name__ == "__main__":
    main()
