"""What goes on beside the clients that are measured. Each is a context: it begins when entered, and ends when left."""
import contextlib
import signal
import socket
import threading
import time
from collections.abc import Callable, Iterator

from measuring.servers import Troupe

Doing = contextlib.AbstractContextManager[None]


def command(*words: bytes) -> bytes:
    return b"*%d\r\n" % len(words) + b"".join(b"$%d\r\n%s\r\n" % (len(word), word) for word in words)


def connect(port: int) -> socket.socket:
    return socket.create_connection(("127.0.0.1", port), 30)


@contextlib.contextmanager
def thread(work: Callable[[threading.Event], None]) -> Iterator[None]:
    """Calls `work(ended)` on a thread; it is to return soon after `ended` is set."""
    ended = threading.Event()
    troubles: list[OSError] = []

    def run() -> None:
        try:
            work(ended)
        except OSError as trouble:
            if not ended.is_set():
                troubles.append(trouble)
    worker = threading.Thread(target=run)
    worker.start()
    try:
        yield
    finally:
        ended.set()
        worker.join()
    if troubles:
        raise troubles[0]


def slow_follower(nodes: Troupe) -> Doing:
    """One follower stands still for half a second, runs for as long, and so on."""
    follower = nodes.all[nodes.leader() % nodes.voters]

    def work(ended: threading.Event) -> None:
        while not ended.is_set():
            follower.send_signal(signal.SIGSTOP)
            ended.wait(0.5)
            follower.send_signal(signal.SIGCONT)
            ended.wait(0.5)
    return thread(work)


def write_large(client: socket.socket, words: bytes) -> None:
    client.sendall(words)
    if not (answer := client.recv(1024)).startswith(b"+OK"):
        raise OSError(f"a value of 32 MiB was not taken: {answer.decode(errors='replace').strip() or 'closed'}")


def single_writer(nodes: Troupe) -> Doing:
    """One client writes 32 MiB, when the others have been asking for half a second."""
    words = command(b"SET", b"large", b"x" * (32 << 20))

    def work(ended: threading.Event) -> None:
        with connect(nodes.port()) as client:
            ended.wait(0.5)
            write_large(client, words)
    return thread(work)


def large_writer(nodes: Troupe) -> Doing:
    """One client writes 32 MiB, waits for its answer, and so on."""
    words = command(b"SET", b"large", b"x" * (32 << 20))

    def work(ended: threading.Event) -> None:
        with connect(nodes.port()) as client:
            while not ended.is_set():
                write_large(client, words)
    return thread(work)


def large_reader(nodes: Troupe) -> Doing:
    """One client reads 32 MiB, and so on."""
    size = 32 << 20
    client = connect(nodes.port())
    client.sendall(command(b"SET", b"large", b"x" * size))
    client.recv(1024)
    room = bytearray(1 << 20)

    def work(ended: threading.Event) -> None:
        with client:
            while not ended.is_set():
                client.sendall(command(b"GET", b"large"))
                left = len(b"$%d\r\n\r\n" % size) + size
                while left > 0:
                    if not (count := client.recv_into(room)) or room.startswith(b"-"):
                        raise OSError("a value of 32 MiB was not given")
                    left -= count
    return thread(work)


def small_scripts(nodes: Troupe) -> Doing:
    """One client runs a script that increments a key, 20 times a second."""
    def work(ended: threading.Event) -> None:
        with connect(nodes.port()) as client:
            due = time.monotonic()
            while not ended.wait(due - time.monotonic()):
                due += 1 / 20
                client.sendall(command(b"EVAL", b"return redis.call('incr', KEYS[1])", b"1", b"counter"))
                if not (answer := client.recv(1024)).startswith(b":"):
                    raise OSError(f"a script was not run: {answer.decode(errors='replace').strip() or 'closed'}")
    return thread(work)


def silent_reader(nodes: Troupe) -> Doing:
    """One client asks for 1 MiB over and over, and reads none of it."""
    def work(ended: threading.Event) -> None:
        with connect(nodes.port()) as client:
            client.sendall(command(b"SET", b"read by nobody", b"x" * (1 << 20)))
            client.recv(1024)
            client.settimeout(0.1)
            rest = b""
            while not ended.is_set():
                rest = rest or command(b"GET", b"read by nobody")
                with contextlib.suppress(TimeoutError):
                    rest = rest[client.send(rest):]
    return thread(work)


@contextlib.contextmanager
def idle_clients(nodes: Troupe) -> Iterator[None]:
    """10,000 connections that ask nothing."""
    port = nodes.port()
    with contextlib.ExitStack() as clients:
        for _ in range(10000):
            clients.enter_context(connect(port))
        yield
