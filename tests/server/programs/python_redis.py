#!/usr/bin/python3
"""A stock keeper with redis-py (Debian: python3-redis).

    python_redis.py PORT                    its ordinary day, each result checked
    python_redis.py PORT through-failures   takes orders until SIGTERM; none that was taken may be lost
"""

import concurrent.futures
import signal
import sys
import threading
import time

import redis
from redis.backoff import ExponentialBackoff, NoBackoff
from redis.retry import Retry


def strings(r):
    assert r.set("greeting", "hello") is True
    assert r.append("greeting", " world") == 11
    assert r.get("greeting") == "hello world"
    assert r.set("greeting", "again", nx=True) is None
    assert r.set("greeting", "bye", get=True) == "hello world"
    assert r.mset({"a": 1, "b": 2}) and r.mget("a", "b", "none") == ["1", "2", None]
    assert r.incrby("a", 41) == 42 and r.incrbyfloat("a", 0.5) == 42.5
    assert r.setbit("days", 7, 1) == 0 and r.bitcount("days") == 1
    assert r.getrange("greeting", 0, 1) == "by" and r.delete("greeting", "none") == 1


def collections(r):
    assert r.rpush("queue", "one", "two", "three") == 3
    assert r.lpop("queue") == "one" and r.lrange("queue", 0, -1) == ["two", "three"]
    assert r.hset("item:1", mapping={"name": "chair", "price": 50}) == 2
    assert r.hincrby("item:1", "price", 5) == 55
    assert r.hgetall("item:1") == {"name": "chair", "price": "55"}
    assert r.sadd("red", "chair", "table") == 2 and r.sadd("wooden", "chair", "door") == 2
    assert r.sinter("red", "wooden") == {"chair"}
    assert r.zadd("prices", {"chair": 55, "table": 120, "door": 80.5}) == 3
    assert r.zrange("prices", 0, 1, withscores=True) == [("chair", 55.0), ("door", 80.5)]
    assert r.zrevrank("prices", "table") == 0 and r.zincrby("prices", 100, "chair") == 155.0
    assert r.pfadd("visitors", "ann", "bob", "ann") == 1 and r.pfcount("visitors") == 2
    assert r.geoadd("shops", (13.361389, 38.115556, "palermo", 15.087269, 37.502669, "catania")) == 2
    assert round(r.geodist("shops", "palermo", "catania", unit="km")) == 166


def streams(r):
    first = r.xadd("deliveries", {"item": "chair"})
    second = r.xadd("deliveries", {"item": "table"})
    assert r.xlen("deliveries") == 2
    assert r.xrange("deliveries") == [(first, {"item": "chair"}), (second, {"item": "table"})]
    assert r.xgroup_create("deliveries", "drivers", id="0") is True
    given = r.xreadgroup("drivers", "ann", {"deliveries": ">"}, count=1)
    assert given == [["deliveries", [(first, {"item": "chair"})]]]
    assert r.xpending("deliveries", "drivers")["pending"] == 1
    assert r.xack("deliveries", "drivers", first) == 1


def transactions(r):
    r.set("stock", 10)

    def sell_three(pipe):
        left = int(pipe.get("stock")) - 3
        pipe.multi()
        pipe.set("stock", left)
        pipe.lpush("sold", 3)

    assert r.transaction(sell_three, "stock") == [True, 1]
    assert r.get("stock") == "7"

    with r.pipeline() as pipe:
        pipe.watch("stock")
        r.set("stock", 100)
        pipe.multi()
        pipe.set("stock", 0)
        try:
            pipe.execute()
            raise AssertionError("the transaction should have failed: its key was changed")
        except redis.WatchError:
            pass
    assert r.get("stock") == "100"


def pipelines(r):
    with r.pipeline(transaction=False) as pipe:
        for number in range(5000):
            pipe.set(f"shelf:{number}", number)
        pipe.incr("queue")
        replies = pipe.execute(raise_on_error=False)
    assert all(replies[:5000]) and isinstance(replies[5000], redis.ResponseError)
    assert "WRONGTYPE" in str(replies[5000])


def scans(r):
    assert {key for key in r.scan_iter("shelf:*", count=500)} == {f"shelf:{number}" for number in range(5000)}
    r.sadd("numbers", *range(1000))
    assert {int(member) for member in r.sscan_iter("numbers")} == set(range(1000))
    r.zadd("squares", {number: number * number for number in range(500)})
    assert dict(r.zscan_iter("squares")) == {str(number): float(number * number) for number in range(500)}
    r.hset("names", mapping={number: f"name {number}" for number in range(500)})
    assert len(dict(r.hscan_iter("names"))) == 500


def expiry(r):
    r.set("offer", "today only", px=150_000)
    r.set("season", "summer", ex=1000)
    assert 0 < r.pttl("offer") <= 150_000 and 990 < r.ttl("season") <= 1000
    r.set("offer", "last minute", px=150)
    assert r.persist("season") and r.ttl("season") == -1 and r.ttl("none") == -2
    deadline = time.monotonic() + 10
    while r.exists("offer"):
        assert time.monotonic() < deadline, "the offer has not expired"
        time.sleep(0.01)


def workers(r):
    """Workers wait for what others bring."""
    with concurrent.futures.ThreadPoolExecutor() as pool:
        porter = pool.submit(r.blpop, ["parcels", "letters"], timeout=30)
        r.rpush("letters", "from ann")
        assert porter.result() == ("letters", "from ann")
        clerk = pool.submit(r.xread, {"orders": "$"}, block=30000)
        while not clerk.done():  # Who reads from the end misses what came before.
            r.xadd("orders", {"item": "chair"})
            time.sleep(0.01)
        assert clerk.result()[0][1][0][1] == {"item": "chair"}
    assert r.brpop("letters", timeout=0.05) is None


def reconnects(r):
    """A client that may try again finds its way back when the server has closed the connection."""
    port = r.connection_pool.connection_kwargs["port"]
    steady = redis.Redis("127.0.0.1", port, retry=Retry(ExponentialBackoff(0.1, 0.01), 3),
                         retry_on_error=[redis.ConnectionError])
    for _ in range(20):
        assert steady.execute_command("QUIT")
        assert steady.ping()


def ordinary_day(r):
    r.flushall()
    for part in (strings, collections, streams, transactions, pipelines, scans, expiry, workers, reconnects):
        part(r)
    print("done")


def take_orders(r):
    """Each order has a key of its own and is counted, in one transaction. The reply says whether it is taken or
    refused; without one it is in doubt."""
    taken, refused, doubtful = [], [], []
    closing = threading.Event()
    signal.signal(signal.SIGTERM, lambda *_: closing.set())
    print("open", flush=True)
    while not closing.is_set():
        order = f"python:{len(taken) + len(refused) + len(doubtful)}"
        try:
            with r.pipeline() as both:
                both.set(order, "1 chair").incr("python:count").execute()
            taken.append(order)
            continue
        except redis.ConnectionError:
            doubtful.append(order)
        except redis.ResponseError as error:
            if str(error).startswith(("CLUSTERDOWN", "BUSY")):
                refused.append(order)
            elif str(error).startswith("UNCERTAIN"):
                doubtful.append(order)
            else:
                raise
        time.sleep(0.02)
    assert r.set("python:last", "1 table")
    assert all(r.get(order) == "1 chair" for order in taken), "orders are lost"
    assert not any(r.exists(order) for order in refused), "refused orders were taken"
    assert int(r.get("python:count")) == len(taken) + sum(r.exists(order) for order in doubtful), "half of an order"
    print(f"{len(taken)} orders taken, {len(refused)} refused, {len(doubtful)} in doubt")


if __name__ == "__main__":
    # By default, redis-py 6 resends a command whose connection has failed. It may then run twice.
    store = redis.Redis("127.0.0.1", int(sys.argv[1]), decode_responses=True, retry=Retry(NoBackoff(), 0))
    if sys.argv[2:] == ["through-failures"]:
        take_orders(store)
    else:
        ordinary_day(store)
