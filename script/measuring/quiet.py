"""Which rounds count in a virtual machine.

While its host is busy the p99 rises severalfold, and hides what a neighbour costs.
A round is judged by the processor time that the host withheld ("steal" in /proc/stat), never by a latency.
"""
from collections.abc import Sequence
from typing import NamedTuple

MOST_STOLEN = 0.005
MOST_ATTEMPTS = 4  # For each round that is wanted.


class Round(NamedTuple):
    alone: float   # The p99 without the neighbour.
    beside: float  # The p99 with the neighbour.
    stolen: float  # A share of all cores' time.


def ticks() -> tuple[int, int]:
    """Stolen ones, and all."""
    with open("/proc/stat") as figures:
        each = [int(word) for word in figures.readline().split()[1:9]]
    return each[7], sum(each)


def stolen_since(then: tuple[int, int]) -> float:
    stolen, whole = ticks()
    return (stolen - then[0]) / max(whole - then[1], 1)


def count(rounds: Sequence[Round]) -> int:
    """How many are quiet."""
    return sum(one.stolen <= MOST_STOLEN for one in rounds)


def has_enough(rounds: Sequence[Round], wanted: int) -> bool:
    return count(rounds) >= wanted or len(rounds) >= MOST_ATTEMPTS * wanted


def quietest(rounds: Sequence[Round], wanted: int) -> list[Round]:
    return sorted(rounds, key=lambda one: one.stolen)[:wanted]
