#!/usr/bin/env python3
"""Counts exactly once with redis-py, whichever node dies: once.py COUNT HOST:PORT..."""
import itertools
import os
import sys
import time

import redis


class Session:
    """Has one command in flight, so give each thread its own."""

    def __init__(self, addresses):
        self.nodes = itertools.cycle([redis.Redis.from_url(f"redis://{a}", socket_timeout=2) for a in addresses])
        self.node = next(self.nodes)
        self.end = 0

    def write(self, *command):
        now = int(time.time() * 1000)
        if self.end - now < 300_000:  # A new session, while the old one has five minutes left.
            self.id, self.end, self.number = os.urandom(16), now + 600_000, 0
        self.number += 1
        give_up = time.monotonic() + 60
        while True:
            try:
                return self.node.execute_command("TROUPE.ONCE", self.id, self.end, self.number, *command)
            except redis.ResponseError as error:
                if not (str(error).startswith(("UNCERTAIN", "CLUSTERDOWN", "BUSY"))
                        or isinstance(error, redis.exceptions.ClusterDownError)):
                    raise
                cause = error
            except redis.AuthenticationError:
                raise
            except (redis.ConnectionError, redis.TimeoutError) as error:
                cause = error
            if time.monotonic() > give_up:
                raise TimeoutError("no node replies; the command may have run") from cause
            time.sleep(0.05)
            self.node = next(self.nodes)  # The same id, end and number go to the next node.


if __name__ == "__main__":
    if len(sys.argv) < 3:
        sys.exit(__doc__)
    session = Session(sys.argv[2:])
    for _ in range(int(sys.argv[1])):
        print(session.write("INCR", "counted by redis-py"), flush=True)
