#!/usr/bin/python3
"""Counts visits with redis-py's RedisCluster and its default settings, until SIGTERM. No visit may be lost.

    cluster_python.py PORT
"""
import collections
import signal
import sys

from redis.cluster import RedisCluster


def main(port):
    cluster = RedisCluster(host="127.0.0.1", port=port, decode_responses=True)
    assert len(cluster.get_primaries()) >= 3
    assert cluster.mset_nonatomic({f"py:name:{i}": i for i in range(50)})
    assert cluster.mget_nonatomic([f"py:name:{i}" for i in range(50)]) == [str(i) for i in range(50)]
    assert len(set(cluster.scan_iter("py:name:*"))) == 50
    with cluster.lock("py:lock", timeout=100):
        digest = cluster.script_load("return redis.call('incr', KEYS[1])")
    listener = cluster.pubsub()
    listener.subscribe("py:news")
    assert listener.get_message(timeout=60)["type"] == "subscribe"
    cluster.publish("py:news", "hello")
    assert listener.get_message(timeout=60)["data"] == "hello"
    listener.close()

    closing = []
    signal.signal(signal.SIGTERM, lambda *_: closing.append(True))
    print("open", flush=True)
    visits = collections.Counter()
    while not closing:
        pages = [f"py:page:{(visits.total() + i) % 101}" for i in range(10)]
        batch = cluster.pipeline()
        for page in pages[2:]:
            batch.incr(page)
        counts = [cluster.incr(pages[0]), cluster.evalsha(digest, 1, pages[1]), *batch.execute()]
        visits.update(pages)
        assert counts == [visits[page] for page in pages], (pages, counts)
    print(visits.total(), "visits counted")


main(int(sys.argv[1]))
