"""Ports that no other test takes."""
import fcntl
import os
import random
import socket

PORT_LOCKS = os.open(f"/tmp/troupe-test-ports-{os.getuid()}", os.O_RDWR | os.O_CREAT | os.O_NOFOLLOW, 0o600)
own_ports = set()


def free_port():
    """Reserves a port as tests/support/free_ports.hpp does."""
    while True:
        port = random.SystemRandom().randint(7300, 9800)
        try:
            fcntl.lockf(PORT_LOCKS, fcntl.LOCK_EX | fcntl.LOCK_NB, 1, port)
            with socket.socket() as probe:
                probe.bind(("127.0.0.1", port))
        except OSError:
            continue
        if port not in own_ports:
            own_ports.add(port)
            return port
