"""The load from which script/package takes its profile. Its one argument is the program."""
import os
import sys

from measuring.loads import LockScript, run_client
from measuring.preparing import directory, say
from measuring.servers import Impossible, Troupe, ask, running
from measuring.shards import Sharded

RATE_LIMIT = ("local n = redis.call('incr', KEYS[1]) if n == 1 then redis.call('pexpire', KEYS[1], 500) end "
              "return {n, cjson.encode({n = n})}")

# In these, # is a random number.
COMMANDS = ["set session:# # px 1000", "get session:#", "del session:#", "incr count:#", "expire count:# 60",
            "exists count:#", "mset {a}:# # {a}:# #", "mget {a}:# {a}:#", "hset user:# name # seen #",
            "hget user:# name", "hgetall user:#", "lpush jobs #", "lrange jobs 0 9", "rpop jobs", "sadd tags #",
            "sismember tags #", "zadd scores # #", "zrange scores 0 9 withscores", "zpopmin scores",
            "xadd events maxlen ~ 500 * n #", "xrange events - + count 5", "publish news #"]


def send(port: int, requests: int, clients: int, pipeline: int, *words: str, keys: int = 20_000) -> None:
    run_client(["redis-benchmark", "-p", str(port), "-n", str(requests), "-c", str(clients), "-P", str(pipeline),
                "-r", str(keys), "--csv", *(word.replace("#", "__rand_int__") for word in words)])


def send_strings(port: int, scale: int, *options: str) -> None:
    """A cluster client needs a connection for each node."""
    few = 3 if "--cluster" in options else 1
    for requests, clients, pipeline, size in ((20_000, 32, 32, 120), (4000, 48, 1, 200), (600, few, 1, 50),
                                              (100, 4, 1, 4000)):
        send(port, scale * requests, clients, pipeline, *options, "-t", "set,get", "-d", str(size))


def send_all(port: int, scale: int) -> None:
    send_strings(port, scale)
    for command in COMMANDS:
        send(port, scale * 400, 16, 4, *command.split(), keys=1000)
    send(port, scale * 2500, 48, 1, *LockScript.load(port), keys=1000)
    send(port, scale * 300, 4, 1, "eval", RATE_LIMIT, "1", "rate:#", keys=100)


def await_scripts(nodes: Troupe) -> None:
    """A new cluster first raises its feature level."""
    nodes.until("the first script", lambda: all(
        ask(nodes.base + number, "EVAL", "return 1", "1", "key") == ":1" for number in range(1, nodes.voters + 1)))


def stop_in_order(nodes: Troupe) -> None:
    """Only a node that ends in order writes its profile."""
    for number, process in enumerate(nodes.all, 1):
        nodes.stop_one(number)
        if process.returncode != 0:
            raise Impossible(f"node {number} ended with {process.returncode}: {nodes.log_end()}")


def train(program: str, place: str, port: int) -> None:
    say("training: three nodes")
    with running(Troupe(program, place, port, options=["--snapshot-log-size", "8MiB"])) as nodes:
        await_scripts(nodes)
        send_all(nodes.port(), 3)
        send_all(port + nodes.leader() % nodes.voters + 1, 1)  # A follower.
        stop_in_order(nodes)
    say("training: shards")
    with running(Sharded(program, place, port + -port % 10, 3)) as shards:
        await_scripts(shards)
        send_strings(shards.entry, 1, "--cluster")
        send_all(shards.ports[0], 1)
        stop_in_order(shards)


if __name__ == "__main__":
    try:
        with directory("package", "/var/tmp") as top:
            train(sys.argv[1], f"{top}/nodes", int(os.environ.get("PACKAGE_PORT", "28800")))
    except (Impossible, OSError) as why:
        sys.exit(f"package: {why}")
