"""Random writes of all types. Many of them give another result if they run twice, or not at all."""
import random
import threading
import time

import redis

SCRIPT = """redis.call('INCRBY', KEYS[1], math.random(100))
redis.call('RPUSH', KEYS[2], redis.call('TIME')[2])
redis.call('PEXPIRE', KEYS[2], ARGV[1])"""
LIBRARY = "#!lua name=lib{0}\nredis.register_function('f{0}', function(k) return redis.call('INCRBY', k[1], {1}) end)"
DATABASES = (0, 1, 7, 15)


def draw(dice):
    def key(kind):
        return f"{kind}{dice.randrange(12)}"

    def word():
        return dice.choice([f"w{dice.randrange(30)}", dice.randrange(30), dice.randbytes(dice.randrange(90))])

    def life():
        return dice.choice([1, 20, 200, 1500, 3_600_000])

    any_key = key(dice.choice("snlhtzxbpg"))
    small, group, library = dice.randrange(1, 9), f"g{dice.randrange(2)}", dice.randrange(3)
    return dice.choice([
        ("SET", key("s"), word()), ("SET", key("s"), word(), "PX", life()), ("SET", key("s"), word(), "KEEPTTL", "GET"),
        ("SETEX", key("s"), 1, word()), ("APPEND", key("s"), word()), ("SETRANGE", key("s"), small, word()),
        ("MSET", key("s"), word(), key("s"), word()), ("GETEX", key("s"), "PX", life()), ("GETDEL", key("s")),
        ("GETSET", key("s"), word()), ("INCR", key("n")), ("INCRBYFLOAT", key("f"), dice.random()),
        ("SETBIT", key("b"), dice.randrange(500), 1), ("BITOP", "XOR", key("b"), key("b"), key("b")),
        ("BITFIELD", key("b"), "INCRBY", "u8", small, 3), ("PFADD", key("p"), word()), ("PFCOUNT", key("p")),
        ("RPUSH", key("l"), word(), word(), word()), ("LPUSH", key("l"), word()), ("LPOP", key("l")),
        ("LMOVE", key("l"), key("l"), "LEFT", "RIGHT"), ("LTRIM", key("l"), 1, 40), ("LMPOP", 1, key("l"), "RIGHT"),
        ("BLPOP", key("l"), 0.001), ("SORT", key("l"), "ALPHA", "STORE", key("l")),
        ("HSET", key("h"), word(), word()), ("HINCRBY", key("h"), "n", small), ("HDEL", key("h"), word()),
        ("HINCRBYFLOAT", key("h"), "f", dice.random()),
        ("SADD", key("t"), word(), word(), word()), ("SPOP", key("t")), ("SPOP", key("t"), 2),
        ("SUNIONSTORE", key("t"), key("t"), key("t")), ("SMOVE", key("t"), key("t"), word()),
        ("ZADD", key("z"), dice.random(), word(), small, word()), ("ZINCRBY", key("z"), dice.random(), word()),
        ("ZPOPMIN", key("z")), ("ZUNIONSTORE", key("z"), 2, key("z"), key("z")), ("ZMPOP", 1, key("z"), "MAX"),
        ("GEOADD", key("g"), dice.uniform(-9, 9), dice.uniform(-9, 9), word()),
        ("XADD", key("x"), "*", "f", word()), ("XADD", key("x"), "MAXLEN", "~", small, "LIMIT", 500, "*", "f", word()),
        ("XTRIM", key("x"), "MAXLEN", "~", small, "LIMIT", 500), ("XTRIM", key("x"), "MAXLEN", 6),
        ("XGROUP", "CREATE", key("x"), group, 0, "MKSTREAM"), ("XAUTOCLAIM", key("x"), group, word(), 0, 0),
        ("XREADGROUP", "GROUP", group, f"c{small}", "COUNT", 2, "STREAMS", key("x"), ">"),
        ("XREADGROUP", "GROUP", group, "c", "NOACK", "STREAMS", key("x"), ">"),
        ("PEXPIRE", any_key, life()), ("PEXPIRE", any_key, life(), "LT"), ("PERSIST", any_key), ("UNLINK", any_key),
        ("RENAME", key("l"), key("l")), ("COPY", any_key, any_key, "DB", dice.choice(DATABASES), "REPLACE"),
        ("MOVE", any_key, dice.choice(DATABASES)), ("PUBLISH", "news", word()),
        ("EVAL", SCRIPT, 2, key("n"), key("l"), life()), ("FCALL", f"f{library}", 1, key("n")),
        dice.choice([("FUNCTION", "LOAD", LIBRARY.format(library, small)), ("FUNCTION", "DELETE", f"lib{library}"),
                     ("SWAPDB", 1, 7), ("FLUSHDB",) if small == 1 else ("PING",)] + [("PING",)] * 4),
    ])


class Writer(threading.Thread):
    """Writes until `stop`. Each round also appends its number to the list `rounds` of database 2."""

    def __init__(self, source, seed):
        super().__init__(daemon=True)
        self.source, self.dice = source, random.Random(seed)
        self.rounds, self.is_stopped, self.failure = 0, False, None

    def play_round(self):
        client = self.source.client(self.dice.choice(DATABASES))
        pipeline = client.pipeline(transaction=self.dice.random() < 0.3)
        for _ in range(self.dice.randrange(1, 25)):
            pipeline.execute_command(*draw(self.dice))
        pipeline.execute(raise_on_error=False)
        if payload := client.execute_command("DUMP", f"{self.dice.choice('lhtzx')}{self.dice.randrange(12)}"):
            client.execute_command("RESTORE", "restored", self.dice.choice([0, 50]), payload, "REPLACE")
        self.source("RPUSH", "rounds", self.rounds, database=2)
        self.rounds += 1

    def run(self):
        try:
            while not self.is_stopped:
                self.play_round()
                time.sleep(0.01)  # An unoptimised cluster on a busy machine has to keep up.
        except redis.RedisError as error:
            self.failure = error

    def stop(self):
        self.is_stopped = True
        self.join()
        assert self.failure is None, self.failure
