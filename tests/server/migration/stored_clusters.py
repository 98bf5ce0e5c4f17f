"""Starts the clusters that releases have stored: full servers, the lock service and the key/value service."""
import fcntl
import hashlib
import subprocess

from ports import PORT_LOCKS
from servers import PROGRAM, Process, Server, free_port, wait_for

NAMES = ["refusing", "refusing-sharded", "evicting", "evicting-sharded", "locks-1", "locks-2"]


def links_of(name):
    """Reserves and returns the addresses that the stored configuration names."""
    first = 23111 + 10 * [*NAMES, "kv"].index(name)
    fcntl.lockf(PORT_LOCKS, fcntl.LOCK_EX, 3, first)
    return [f"127.0.0.1:{first + number}" for number in range(3)]


def start_servers(case, name, *flags):
    peers = ",".join(f"{number}={address}" for number, address in enumerate(links_of(name), 1))
    nodes = []
    for number in 1, 2, 3:
        port = free_port()
        nodes.append(Server(case, port, [
            PROGRAM, "node", "--id", number, "--peers", peers, "--client", f"127.0.0.1:{port}", "--data",
            f"{name}/{number}", "--election-timeout", "1500ms..3000ms", "--client-deadline", "60s", "--segment-size",
            "1MiB", "--enable-debug-command", "yes", "--state-hash-entries", 20, *flags,
            *(["--sharded"] if name.endswith("sharded") else [])], {}))
    for each in nodes:
        wait_for(lambda: each("DBSIZE") >= 0 and each.info("raft_feature_level") == "3", "the cluster")
    return nodes


def listing(node):
    """Returns a line for each key, with a hash of its type, deadline and value."""
    return sorted(f"{key} {hashlib.sha256(repr(value).encode()).hexdigest()[:16]}"
                  for key, value in node.contents().items())


def start_locks(case, name, program, *variables):
    """Returns the servers, and a function that sends a line to a client of theirs and returns its reply."""
    links, ports = links_of(name), [free_port() for _ in range(3)]
    servers = [Process(case, ["env", *variables, program, number, f"{name}/{number}", "127.0.0.1", port, *links])
               for number, port in enumerate(ports, 1)]
    words = [str(word) for port in ports for word in ("127.0.0.1", port)]
    return servers, start_client(case, program.parent / "lock_client", "ada", *words)


def start_kv(case, programs):
    """The same for the key/value service."""
    links, ports = links_of("kv"), [free_port() for _ in range(3)]
    servers = [Process(case, [programs / "kv_server", number, f"kv/{number}", port, *links])
               for number, port in enumerate(ports, 1)]
    return servers, start_client(case, programs / "kv_client", *map(str, ports))


def start_client(case, *arguments):
    client = case.enterContext(subprocess.Popen(arguments, text=True, stdin=subprocess.PIPE, stdout=subprocess.PIPE))
    case.addCleanup(client.kill)

    def ask(line):
        print(line, file=client.stdin, flush=True)
        return client.stdout.readline().strip()
    ask.process = client
    return ask
