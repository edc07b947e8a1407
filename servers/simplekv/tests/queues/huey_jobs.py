"""Lets 20,000 scheduled huey jobs become due at once, and runs them with workers on each node."""

from concurrent.futures import ThreadPoolExecutor

from huey import RedisHuey

from common import PORTS, wait_for

JOBS = 20_000


def square(n):
    return n * n


def work(huey):
    results = []
    while task := huey.dequeue():
        results.append(huey.execute(task))
    return results


hueys = [RedisHuey("jobs", host="127.0.0.1", port=port) for port in PORTS]
tasks = [huey.task()(square) for huey in hueys]

with ThreadPoolExecutor(12) as pool:
    list(pool.map(lambda n: hueys[n % 3].add_schedule(tasks[n % 3].s(n)), range(JOBS)))
    wait_for("the whole schedule", lambda: all(huey.scheduled_count() == JOBS for huey in hueys))
    due = hueys[1].read_schedule()
    assert len(due) == JOBS and hueys[1].scheduled_count() == 0
    list(pool.map(hueys[1].enqueue, due))
    assert sorted(result for results in pool.map(work, 4 * hueys) for result in results) == [square(n) for n in range(JOBS)]
wait_for("all results", lambda: all(huey.result_count() == JOBS for huey in hueys))
