"""Checks that the locks of redis-py exclude each other across nodes."""

import concurrent.futures
import threading
import time

import redis
from redis.exceptions import LockNotOwnedError

from common import DEADLINE_SECONDS, PORTS, wait_for

HOUR = 3600
ROUNDS = 30
clients = [redis.Redis("127.0.0.1", port, socket_timeout=DEADLINE_SECONDS) for port in PORTS]


def hours_left(name):
    return {round(client.ttl(name) / HOUR) for client in clients}


def check_owner(client):
    lock = client.lock("owned", timeout=HOUR)
    assert lock.acquire(blocking=False) and lock.owned()
    rivals = [other.lock("owned") for other in clients]
    assert all(rival.locked() and not rival.acquire(blocking=False) for rival in rivals)
    assert lock.extend(2 * HOUR) and hours_left("owned") == {3}
    assert lock.extend(5 * HOUR, replace_ttl=True) and hours_left("owned") == {5}
    assert lock.reacquire() and hours_left("owned") == {1}
    lock.release()
    assert not any(rival.locked() for rival in rivals)


def check_expiry(client, other):
    """A client whose lock has expired cannot change the next owner's lock."""
    stale, current = client.lock("expiring", timeout=0.1), other.lock("expiring", timeout=HOUR)
    assert stale.acquire(blocking=False)
    wait_for("the lock to expire", lambda: current.acquire(blocking=False))
    for action in (lambda: stale.extend(HOUR), stale.reacquire, stale.release):
        try:
            action()
        except LockNotOwnedError:
            assert current.owned() and hours_left("expiring") == {1}
        else:
            raise AssertionError("a client has changed a lock that it does not own")
    current.release()


def compete(client, inside):
    for _ in range(ROUNDS):
        with client.lock("shared", timeout=HOUR, sleep=0.01, blocking_timeout=DEADLINE_SECONDS) as lock:
            assert inside.acquire(blocking=False), "two clients hold the lock"
            count = int(client.get("count") or 0)
            assert lock.extend(1) and lock.reacquire()
            client.set("count", count + 1)
            inside.release()
        # Lets another client have a turn.
        time.sleep(0.01)


def check_contention():
    rivals, inside = clients * 2, threading.Lock()
    with concurrent.futures.ThreadPoolExecutor(len(rivals)) as pool:
        list(pool.map(lambda client: compete(client, inside), rivals))
    assert {int(client.get("count")) for client in clients} == {len(rivals) * ROUNDS}


if __name__ == "__main__":
    for n, client in enumerate(clients):
        check_owner(client)
        check_expiry(client, clients[n - 1])
    check_contention()
    print(f"redis-py {redis.__version__}: locks exclude each other")
