"""Loads for a node on loopback. Each prints the kinds of replies that it got.

load.py PORT set KEYS                 sets keys of 16 kB
load.py PORT grow KEYS                makes as much data with little log
load.py PORT stall CLIENTS MESSAGES   publishes messages of 16 kB to subscribers that have stopped reading
"""
import collections
import socket
import sys
import time

port, load, count = int(sys.argv[1]), sys.argv[2], int(sys.argv[3])
VALUE = "v" * 16000
replies = collections.Counter()


def connect(receive_bytes=1 << 20):
    connection = socket.socket()
    connection.settimeout(120)
    connection.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, receive_bytes)
    connection.connect((b"127.0.0.1", port))
    return connection.makefile("rwb")


def send(connection, *commands):
    connection.write("".join(f"{each}\r\n" for each in commands).encode())
    connection.flush()
    for _ in commands:
        reply = connection.readline().decode()
        assert reply, "the node has closed the connection"
        replies[reply.split()[0] if reply[0] == "-" else "ok"] += 1


client = connect()
if load == "stall":
    stalled = [connect(4096) for _ in range(count)]
    for each in stalled:
        send(each, "SUBSCRIBE news")
    for _ in range(int(sys.argv[4])):
        send(client, f"PUBLISH news {VALUE}")
        time.sleep(0.04)
    send(client, "PING")
else:
    form = f"SET %d {VALUE}" if load == "set" else f"SETRANGE %d {len(VALUE) - 1} v"
    for first in range(0, count, 100):
        send(client, *(form % key for key in range(first, min(count, first + 100))))
print(load, dict(replies))
