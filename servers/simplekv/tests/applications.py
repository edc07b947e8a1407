#!/usr/bin/env python3
"""Runs Django's cache and sessions, and 1,000 Celery jobs, on three nodes. Kills the node that Celery uses halfway through.

    pip install django celery packaging redis
    applications.py
"""

import os
import subprocess
import sys
import time

import celery
import django
import django.conf

from harness import free_ports, isolate, new_directory, serving, verdict, wait_for, wait_until_caught_up
from harness.simplekv import cluster

# The worker imports this file, too.
PORTS = int(os.environ.setdefault("SIMPLEKV_PORTS", str(free_ports())))
URLS = [f"redis://127.0.0.1:{PORTS + 10 * n}" for n in (1, 2, 3)]
JOBS = 1000
# Celery looks for lost jobs only every 100 s, and under a lock that can stay taken for 300 s.
RESTORE_SECONDS = 600

# Celery moves on to the next broker when one fails, but it supports only one address for results.
app = celery.Celery("applications", broker=URLS, backend=URLS[2])
app.conf.update(task_acks_late=True, broker_transport_options={"visibility_timeout": 5})


@app.task(name="square")
def square(n):
    time.sleep(0.005)
    return n * n


def use_django():
    """Writes on one node, and reads on the others."""
    caches = {"default": {"BACKEND": "django.core.cache.backends.redis.RedisCache", "LOCATION": URLS}}
    django.conf.settings.configure(SECRET_KEY="test", CACHES=caches)
    django.setup()
    from django.contrib.sessions.backends.cache import SessionStore
    from django.core.cache import cache

    cache.set_many({"page": {"title": "Home"}, "visits": 41})
    assert cache.incr("visits") == 42 and not cache.add("page", "other")
    assert cache.get_many(["page", "visits", "absent"]) == {"page": {"title": "Home"}, "visits": 42}
    assert cache.touch("page", 1) and cache.delete("visits") and cache.get("visits") is None
    wait_for("the page to expire", lambda: cache.get("page") is None)
    session = SessionStore()
    session["cart"] = [1, 2]
    session.create()
    old = session.session_key
    session.cycle_key()
    assert SessionStore(session.session_key)["cart"] == [1, 2] and not session.exists(old)
    print(f"Django {django.__version__}: cache and sessions work", flush=True)


def use_celery(victim):
    results = [square.delay(n) for n in range(JOBS)]
    worker = [sys.executable, "-m", "celery", "-A", "applications", "worker", "--pool", "solo"]
    with open(new_directory("celery") / "log", "w") as log:
        subprocess.Popen(worker, cwd=sys.path[0], stdout=log, stderr=log)
    wait_for("half of the jobs", results[JOBS // 2].ready)
    victim.kill()
    assert not results[-1].ready(), "all jobs were done before the node was killed"
    return sum(result.get(timeout=RESTORE_SECONDS) == n * n for n, result in enumerate(results))


if __name__ == "__main__":
    isolate()
    with serving(cluster(ports=PORTS)) as nodes:
        wait_until_caught_up(nodes)
        use_django()
        done = use_celery(nodes[0])
    verdict(done == JOBS, f"Celery {celery.__version__}: {done} of {JOBS} jobs have the right result")
