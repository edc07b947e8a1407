"""Checks that each strategy of `limits` admits exactly the limit when clients on all nodes compete for it."""

import concurrent.futures

import limits
from limits.strategies import FixedWindowRateLimiter, MovingWindowRateLimiter, SlidingWindowCounterRateLimiter

from common import PORTS, wait_for

# A window begins with its first hit, so this one cannot end during the test.
DAILY = limits.parse("200/day")
HITS_PER_CLIENT = 80
storages = [limits.storage.storage_from_string(f"redis://127.0.0.1:{port}") for port in PORTS * 2]


def check_limit(limiters):
    def hit(limiter):
        return sum(limiter.hit(DAILY, "ann") for _ in range(HITS_PER_CLIENT))

    with concurrent.futures.ThreadPoolExecutor(len(limiters)) as pool:
        admitted = sum(pool.map(hit, limiters))
    assert admitted == DAILY.amount, f"{admitted} hits were admitted instead of {DAILY.amount}"
    assert not any(limiter.test(DAILY, "ann") for limiter in limiters)
    limiters[0].clear(DAILY, "ann")
    assert limiters[1].hit(DAILY, "ann", cost=5)
    assert {limiter.get_window_stats(DAILY, "ann").remaining for limiter in limiters} == {DAILY.amount - 5}


def check_next_window(limiters):
    brief = limits.parse("1/second")
    assert limiters[0].hit(brief, "bob")
    wait_for("the next window", lambda: limiters[1].hit(brief, "bob"))


def check_reset(limiters):
    assert storages[2].reset() > 0
    assert {limiter.get_window_stats(DAILY, "ann").remaining for limiter in limiters} == {DAILY.amount}


if __name__ == "__main__":
    for strategy in (FixedWindowRateLimiter, MovingWindowRateLimiter, SlidingWindowCounterRateLimiter):
        limiters = [strategy(storage) for storage in storages]
        check_limit(limiters)
        check_next_window(limiters)
        check_reset(limiters)
        print(f"limits {limits.__version__}: {strategy.__name__} admits {DAILY.amount} of {len(limiters) * HITS_PER_CLIENT} hits")
