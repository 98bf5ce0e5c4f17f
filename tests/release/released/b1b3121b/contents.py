#!/usr/bin/python3
"""contents.py PORT: every key of every database with its type, deadline and value, and the users, one line each, sorted."""
import hashlib, sys
import redis

def fields(r, key):
    """Only hashes named expiring:... have fields with deadlines."""
    items = sorted(r.hgetall(key).items())
    if not key.startswith(b"expiring:"): return items
    deadlines = r.execute_command("HPEXPIRETIME", key, "FIELDS", len(items), *(name for name, _ in items))
    return [(*item, deadline) for item, deadline in zip(items, deadlines)]

def value(r, key, kind):
    if kind == b"string": return r.get(key)
    if kind == b"list": return r.lrange(key, 0, -1)
    if kind == b"hash": return fields(r, key)
    if kind == b"set": return sorted(r.smembers(key))
    if kind == b"zset": return r.zrange(key, 0, -1, withscores=True)
    groups = [(g["name"], g["last-delivered-id"], r.xpending(key, g["name"])) for g in r.xinfo_groups(key)]
    return r.xrange(key), groups

port = int(sys.argv[1])
for db in range(16):
    r = redis.Redis(port=port, db=db)
    for key in sorted(r.keys()):
        kind = r.type(key)
        digest = hashlib.sha256(repr(value(r, key, kind)).encode()).hexdigest()[:16]
        print(db, key, kind.decode(), r.execute_command("PEXPIRETIME", key), digest)
print(*sorted(user.replace(" sanitize-payload", "") for user in redis.Redis(port=port).acl_list()), sep="\n")
