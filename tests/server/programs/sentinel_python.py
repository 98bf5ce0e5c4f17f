#!/usr/bin/python3
"""Counts with redis-py in Sentinel mode until SIGTERM: sentinel_python.py PORT PORT PORT [PASSWORD]"""

import signal
import sys
import threading
import time

import redis
from redis.sentinel import Sentinel

nodes = [("127.0.0.1", int(port)) for port in sys.argv[1:4]]
login = {"password": sys.argv[4]} if sys.argv[4:] else {}
r = Sentinel(nodes, sentinel_kwargs=login).master_for("mymaster", **login)

closing = threading.Event()
signal.signal(signal.SIGTERM, lambda *_: closing.set())
last = r.incr("python")
errors = 0
print("open", flush=True)
while not closing.is_set():
    try:
        count = r.incr("python")
        assert count > last, "an increment is lost"
        last = count
    except redis.ConnectionError:
        errors += 1
    time.sleep(0.01)
print(f"counted to {last}, with {errors} errors")
