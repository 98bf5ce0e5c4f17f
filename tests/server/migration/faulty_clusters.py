"""Starts the clusters that tests/release/released/8919122e/faults.tar.gz holds."""
import fcntl

from ports import PORT_LOCKS
from servers import PROGRAM, Server, free_port

FLAGS = "--election-timeout", "1500ms..3000ms", "--client-deadline", "120s", "--segment-size", "1MiB"


def start_node(case, name, number, size, first_port, *flags, runner=()):
    fcntl.lockf(PORT_LOCKS, fcntl.LOCK_EX, size, first_port)
    peers = ",".join(f"{each + 1}=127.0.0.1:{first_port + each}" for each in range(size))
    port = free_port()
    return Server(case, port, [*runner, PROGRAM, "node", "--id", number, "--peers", peers, "--client",
                               f"127.0.0.1:{port}", "--data", f"{name}/{number}", *FLAGS, *flags], {})


def start_trimmed(case, is_limited=True):
    """One node with 512 MiB, which takes no snapshot."""
    return start_node(case, "trimmed", 1, 1, 23181, "--snapshot-log-size", "4GiB", "--snapshot-log-entries", 64000000,
                      runner=("prlimit", f"--data={512 << 20}") if is_limited else ())


def start_scanned(case, number, *flags):
    """One of three nodes."""
    return start_node(case, "scanned", number, 3, 23191, *flags)
