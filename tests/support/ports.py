"""Ports that no other test takes."""
import fcntl
import os
import random
import socket

PORT_LOCKS = os.open(f"/tmp/troupe-test-ports-{os.getuid()}", os.O_RDWR | os.O_CREAT | os.O_NOFOLLOW, 0o600)
own_ports = set()


def reserve(port):
    """Reserves a port as tests/support/free_ports.hpp does. Returns whether it was free."""
    try:
        fcntl.lockf(PORT_LOCKS, fcntl.LOCK_EX | fcntl.LOCK_NB, 1, port)
        with socket.socket() as probe:
            probe.bind(("127.0.0.1", port))
    except OSError:
        return False
    is_new = port not in own_ports
    own_ports.add(port)
    return is_new


def free_ports_in_a_row(count):
    """Returns the first of them."""
    while True:
        first = random.SystemRandom().randint(7300, 9801 - count)
        if all(reserve(port) for port in range(first, first + count)):
            return first


def free_port():
    return free_ports_in_a_row(1)


def reserve_demo_ports():
    """Waits until no other test lets `troupe demo` pick ports."""
    fcntl.lockf(PORT_LOCKS, fcntl.LOCK_EX, 1, 0)
