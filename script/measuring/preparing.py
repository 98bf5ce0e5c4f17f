"""What has to be there before anything is measured: packages, programs, a machine's description."""
import contextlib
import glob
import os
import shutil
import signal
import subprocess
import sys
import tempfile
from collections.abc import Iterator, Sequence

from measuring.servers import Impossible

TOP = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
RELEASES = {"first": "022c53a", "previous": "c001f402"}  # The commits of releases 0.1 and 0.9.


def say(words: str) -> None:
    print(words, file=sys.stderr, flush=True)


@contextlib.contextmanager
def directory(script: str, within: str) -> Iterator[str]:
    """A new one; gone in the end, also if the script is told to end."""
    signal.signal(signal.SIGTERM, lambda number, _: sys.exit(128 + number))
    place = tempfile.mkdtemp(prefix=f"troupe-{script}-", dir=within)
    try:
        yield place
    finally:
        shutil.rmtree(place, ignore_errors=True)


def is_installed(package: str) -> bool:
    found = subprocess.run(["dpkg-query", "-W", "-f=${db:Status-Status}", package], capture_output=True, text=True)
    return found.stdout == "installed"


def install(packages: list[str]) -> None:
    """Debian's packages, if they are missing. Their services stay off."""
    missing = [package for package in packages if not is_installed(package)]
    if not missing:
        return
    say(f"installing {' '.join(missing)}")
    run_step([f"{TOP}/script/setup", "--only", *missing], TOP)


def given_program(variable: str, target: str) -> str:
    """The path of a program in the build that this environment variable names."""
    there = os.environ[variable]
    if not os.access(f"{there}/bin/{target}", os.X_OK):
        raise Impossible(f"{variable}={there}: there is no program bin/{target}")
    return f"{there}/bin/{target}"


def build(*targets: str) -> list[str]:
    """The paths of these programs, in release builds; of those in $TROUPE_BUILD, if it is set."""
    if os.environ.get("TROUPE_BUILD"):
        return [given_program("TROUPE_BUILD", target) for target in targets]
    run_step([f"{TOP}/script/setup"], TOP)
    return build_in(TOP, targets)


def build_benches(*targets: str) -> list[str]:
    """As `build`, but adds these programs to $TROUPE_BUILD, which keeps its options. So they link its library."""
    if there := os.environ.get("TROUPE_BUILD"):
        if not os.path.exists(f"{there}/CMakeCache.txt"):
            raise Impossible(f"TROUPE_BUILD={there}: there is no CMakeCache.txt")
        say(f"building {' '.join(targets)} in {there}")
        run_step(["cmake", "."], there)  # Canonical raft may have been installed since.
        run_step(["cmake", "--build", ".", "--target", *targets], there)
    return build(*targets)


def run_step(command: list[str], place: str) -> None:
    done = subprocess.run(command, cwd=place, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    if done.returncode != 0:
        raise Impossible(f"{' '.join(command)} failed: {done.stdout.strip().splitlines()[-1]}")


def build_in(tree: str, targets: Sequence[str]) -> list[str]:
    say(f"building {' '.join(targets)} in {tree} (minutes, the first time)")
    run_step(["cmake", "--preset", "release"], tree)
    run_step(["cmake", "--build", "--preset", "release", "--target", *targets], tree)
    return [f"{tree}/build/release/bin/{target}" for target in targets]


def build_release(which: str, target: str) -> str:
    """The path of that program of one of RELEASES. A release without a library_bench gets today's."""
    if which == "previous" and os.environ.get("PREVIOUS_BUILD"):
        return given_program("PREVIOUS_BUILD", target)
    tree = f"{TOP}/build/release-{RELEASES[which]}"
    os.makedirs(tree, exist_ok=True)
    run_step(["git", "archive", "--output", f"{tree}.tar", RELEASES[which]], TOP)
    run_step(["tar", "-xf", f"{tree}.tar"], tree)  # Files get the commit's time, so nothing is compiled twice.
    if not os.path.exists(f"{tree}/bench/library_bench.cpp"):
        with open(f"{tree}/CMakeLists.txt", "a") as lists:
            lists.write(f'add_executable(library_bench "{TOP}/bench/library_bench.cpp")\n'
                        "target_include_directories(library_bench PRIVATE include)\n"
                        "target_link_libraries(library_bench PRIVATE troupe_library)\n")
    return build_in(tree, [target])[0]


def compile_tool(name: str, *flags: str) -> str:
    """The path of what g++ makes of a source in bench that needs nothing of Troupe."""
    source, made = f"{TOP}/bench/{name}.cpp", f"{TOP}/build/measuring/{name}"
    newest = max(os.path.getmtime(path) for path in (source, *glob.glob(f"{TOP}/bench/*.hpp")))
    if not os.path.exists(made) or os.path.getmtime(made) < newest:
        os.makedirs(os.path.dirname(made), exist_ok=True)
        run_step(["g++", "-std=c++23", "-O2", "-pthread", "-I.", *flags, source, "-o", made], TOP)
    return made


def machine(place: str) -> str:
    """In a few words, with the disk of this directory."""
    with open("/proc/cpuinfo") as info:
        model = next((line.partition(":")[2].strip() for line in info if line.startswith("model name")),
                     "unknown processor")
    disk = subprocess.run(["df", "--output=fstype", place], capture_output=True, text=True).stdout.split()[-1]
    return f"{os.cpu_count()} cores ({model}), data on {disk}, load average {os.getloadavg()[0]:.1f} at the end"
