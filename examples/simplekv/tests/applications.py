#!/usr/bin/env python3
"""Runs Django's cache and sessions, and 1,000 Celery jobs, on three nodes. Kills the node that Celery uses halfway through.

    pip install django celery packaging redis
    applications.py

Needs the ports 25300 to 25319.
"""

import sys
import time

import celery
import django
import django.conf

import servers
from servers import measure

PORT = 25300
URLS = [f"redis://127.0.0.1:{PORT + n}" for n in (1, 2, 3)]
JOBS = 1000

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
    measure.wait_for("the page to expire", lambda: cache.get("page") is None, 3)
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
    with measure.running(worker, cwd=servers.HERE):
        measure.wait_for("half of the jobs", results[JOBS // 2].ready, 120)
        victim.kill()
        assert not results[-1].ready(), "all jobs were done before the node was killed"
        return sum(result.get(timeout=180) == n * n for n, result in enumerate(results))


if __name__ == "__main__":
    with servers.simplekv(PORT, 3, "params = { reads = 2, writes = 2 }") as (_, nodes):
        use_django()
        done = use_celery(nodes[0])
    measure.verdict(done == JOBS, f"Celery {celery.__version__}: {done} of {JOBS} jobs have the right result")
