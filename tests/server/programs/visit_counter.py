#!/usr/bin/python3
"""Counts visits twice until SIGTERM: under redis-py's Lock, and with django-redis's incr. Both counts must be exact.

    visit_counter.py PORT
"""

import signal
import sys
import threading
from concurrent.futures import ThreadPoolExecutor

import redis
from django.conf import settings
from django.core.cache import cache

settings.configure(
    CACHES={"default": {"BACKEND": "django_redis.cache.RedisCache", "LOCATION": f"redis://127.0.0.1:{sys.argv[1]}/1"}}
)
closing = threading.Event()
in_lock = threading.Lock()


def count_visits(_):
    client = redis.Redis(port=int(sys.argv[1]))
    numbers = []
    while not closing.is_set():
        with client.lock("guest book", timeout=600, sleep=0.005) as lock:
            assert in_lock.acquire(blocking=False), "the lock has two holders"
            client.set("visits", int(client.get("visits") or 0) + 1)
            assert lock.extend(1) and lock.reacquire()
            in_lock.release()
        numbers.append(cache.incr("visits"))
    return numbers


def main():
    signal.signal(signal.SIGTERM, lambda *_: closing.set())
    cache.set("visits", 0, timeout=None)
    print("open", flush=True)
    with ThreadPoolExecutor(3) as pool:
        numbers = sorted(number for each in pool.map(count_visits, range(3)) for number in each)
    assert numbers == list(range(1, len(numbers) + 1)), "a number was skipped or given twice"
    assert int(redis.Redis(port=int(sys.argv[1])).get("visits") or 0) == cache.get("visits") == len(numbers)
    print(f"{len(numbers)} visits counted")


if __name__ == "__main__":
    main()
