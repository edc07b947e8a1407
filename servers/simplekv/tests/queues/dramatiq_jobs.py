"""Queues 20,000 dramatiq jobs, half of them delayed, and then runs them with a worker on each node."""

import dramatiq
from dramatiq.brokers.redis import RedisBroker

from common import PORTS, wait_for

JOBS = 20_000

done = []
brokers = [RedisBroker(host="127.0.0.1", port=port, middleware=[]) for port in PORTS]
actors = [dramatiq.actor(lambda n: done.append(n), actor_name="note", broker=broker) for broker in brokers]

for n in range(JOBS):
    actors[n % len(actors)].send_with_options(args=(n,), delay=1 if n % 2 else None)
workers = [dramatiq.Worker(broker, worker_threads=4) for broker in brokers]
for worker in workers:
    worker.start()
wait_for("all jobs", lambda: len(done) >= JOBS)
brokers[0].join("default")
for worker in workers:
    worker.stop()
assert sorted(done) == list(range(JOBS))
