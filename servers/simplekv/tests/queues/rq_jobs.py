"""Runs 1,000 RQ jobs, some of them scheduled, retried or dependent on another. Checks that each runs once and has the right result.

RQ gives up on a job if the reply that delivers it is lost, also on Redis. So all workers are inside a job when the node is killed.
"""

import concurrent.futures
import datetime
import multiprocessing
import pathlib

import redis
import rq
from redis.backoff import ConstantBackoff
from redis.retry import Retry

from common import DEADLINE_SECONDS, PORTS, wait_for

JOBS = 1000
HOUR = 3600
DELAY = datetime.timedelta(seconds=1)
RUNS = pathlib.Path("runs")
# The standard worker forks for each job. That is slow, so it gets only a few.
WORKERS = [(rq.SimpleWorker, "default", port) for port in PORTS * 3] + [(rq.Worker, "forked", PORTS[0])]


def square(n):
    with RUNS.open("a") as runs:
        runs.write(f"{n}\n")
    return n * n


def fail_once(n):
    if rq.get_current_job().retries_left:
        raise RuntimeError("this attempt fails on purpose")
    return square(n)


def hold(n):
    pathlib.Path(f"holding-{n}").touch()
    wait_for("the node to be killed", pathlib.Path("killed").exists)
    return square(n)


def connect(port):
    return redis.Redis("127.0.0.1", port, socket_timeout=HOUR, retry=Retry(ConstantBackoff(0.1), 10 * DEADLINE_SECONDS))


def work(kind, queue_name, port):
    kind([queue_name], connection=connect(port), default_result_ttl=HOUR).work(with_scheduler=True, logging_level="WARNING")


def enqueue_special_jobs(queue):
    """Only one job depends on another. If two become ready at once, RQ can leave one of them until its next maintenance."""
    scheduled = [queue.enqueue_in(DELAY, "rq_jobs.square", n) for n in range(10)]
    dependent = queue.enqueue("rq_jobs.square", 10, depends_on=scheduled[-1])
    retried = queue.enqueue("rq_jobs.fail_once", 11, retry=rq.Retry(max=1, interval=1))
    return [*scheduled, dependent, retried]


def enqueue_plain_jobs(queues, numbers):
    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        return list(pool.map(lambda n: queues["forked" if n % 25 == 0 else "default"].enqueue("rq_jobs.square", n), numbers))


def check_results(jobs):
    for job in jobs:
        assert job.latest_result(timeout=DEADLINE_SECONDS), f"job {job.args[0]} has no result"
        assert job.return_value(refresh=True) == job.args[0] ** 2, f"job {job.args[0]} has the wrong result"


def main():
    for arguments in WORKERS:
        multiprocessing.Process(target=work, args=arguments).start()
    connection = connect(PORTS[0])
    queues = {name: rq.Queue(name, connection, default_timeout=HOUR) for _, name, _ in WORKERS}
    jobs = enqueue_special_jobs(queues["default"])
    jobs += enqueue_plain_jobs(queues, range(len(jobs), JOBS // 2))
    check_results(jobs)

    for _, name, _ in WORKERS:
        jobs.append(queues[name].enqueue("rq_jobs.hold", len(jobs)))
    wait_for("all workers to be inside a job", lambda: len(list(pathlib.Path().glob("holding-*"))) == len(WORKERS))
    jobs += enqueue_plain_jobs(queues, range(len(jobs), JOBS))
    pathlib.Path("halfway").touch()
    wait_for("the node to be killed", pathlib.Path("killed").exists)

    check_results(jobs)
    runs = [int(n) for n in RUNS.read_text().split()]
    assert sorted(runs) == list(range(JOBS)), "a job has not run exactly once"
    assert runs.index(9) < runs.index(10), "a job has run before the one that it depends on"
    assert all(queue.count == queue.failed_job_registry.count == 0 for queue in queues.values())
    assert sum(queue.finished_job_registry.count for queue in queues.values()) == JOBS
    assert rq.Worker.count(connection) == len(WORKERS), "a worker has quit"
    print(f"RQ {rq.VERSION}: {JOBS} jobs have the right result")


if __name__ == "__main__":
    try:
        main()
    finally:
        for child in multiprocessing.active_children():
            child.kill()
