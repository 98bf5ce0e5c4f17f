"""Puts distance between the nodes of a cluster on one machine."""
import asyncio
import contextlib
import functools
import multiprocessing
import socket
import time

MOST_NODES = 256


def caller_of(first_bytes: bytes) -> int:
    """Returns the id in a link's hello, or 0 if TLS hides it."""
    return int.from_bytes(first_bytes.partition(b"TRPL")[2][3:4], "little")


class DelayedLinks:
    """A delaying proxy before each node, in a process of its own. It buffers without limit, so it hides TCP's window.

    `listening` has the port of each node's --listen, by id. The other nodes must dial `ports` instead.
    """

    def __init__(self, listening: dict[int, int]) -> None:
        self.listening = listening
        self.round_trips = multiprocessing.RawArray("d", MOST_NODES)
        self.sockets = {node: socket.create_server(("127.0.0.1", 0)) for node in listening}
        self.ports: dict[int, int] = {node: each.getsockname()[1] for node, each in self.sockets.items()}
        self.process = multiprocessing.get_context("fork").Process(target=lambda: asyncio.run(self.serve()))

    def __enter__(self) -> "DelayedLinks":
        self.process.start()
        for each in self.sockets.values():
            each.close()
        return self

    def __exit__(self, *_: object) -> None:
        self.process.kill()
        self.process.join()

    def set_round_trip(self, seconds: float, node: int | None = None) -> None:
        """Sets the distance of one node, or of all. A link has the larger one of its two ends."""
        for each in self.listening if node is None else [node]:
            self.round_trips[each] = seconds

    async def serve(self) -> None:
        servers = [await asyncio.start_server(functools.partial(self.connect, node), sock=each)
                   for node, each in self.sockets.items()]
        while (parent := multiprocessing.parent_process()) and parent.is_alive():
            await asyncio.sleep(1)
        for server in servers:
            server.close()

    def round_trip(self, ends: tuple[int, int]) -> float:
        return float(max(self.round_trips[each] for each in ends))

    async def connect(self, node: int, from_caller: asyncio.StreamReader, to_caller: asyncio.StreamWriter) -> None:
        with contextlib.suppress(OSError), contextlib.closing(to_caller):
            first = await from_caller.read(1 << 16)
            ends = caller_of(first), node
            await asyncio.sleep(1.5 * self.round_trip(ends))  # TCP's handshake, and the way of the first bytes.
            from_node, to_node = await asyncio.open_connection("127.0.0.1", self.listening[node])
            to_node.write(first)
            await asyncio.gather(self.forward(from_caller, to_node, ends), self.forward(from_node, to_caller, ends))

    async def forward(self, source: asyncio.StreamReader, sink: asyncio.StreamWriter, ends: tuple[int, int]) -> None:
        under_way: asyncio.Queue[tuple[float, bytes] | None] = asyncio.Queue()

        async def deliver() -> None:
            with contextlib.suppress(OSError), contextlib.closing(sink):
                sink.get_extra_info("socket").setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                while packet := await under_way.get():
                    await asyncio.sleep(packet[0] - time.monotonic())
                    sink.write(packet[1])
                    await sink.drain()

        delivery = asyncio.create_task(deliver())
        with contextlib.suppress(OSError):
            while data := await source.read(1 << 20):
                under_way.put_nowait((time.monotonic() + self.round_trip(ends) / 2, data))
        under_way.put_nowait(None)
        await delivery
