"""Which rounds count in a virtual machine. While its host is busy the p99 rises severalfold, and hides what a neighbour costs.

A round is judged by the processor time that the host withheld ("steal" in /proc/stat), never by a latency.
"""
import collections

Round = collections.namedtuple("Round", "alone beside stolen")  # The p99 without and with the neighbour; a share of all cores' time.

MOST_STOLEN = 0.005
MOST_ATTEMPTS = 4  # For each round that is wanted.


def ticks():
    """Stolen ones, and all."""
    with open("/proc/stat") as figures:
        each = [int(word) for word in figures.readline().split()[1:9]]
    return each[7], sum(each)


def stolen_since(then):
    stolen, whole = ticks()
    return (stolen - then[0]) / max(whole - then[1], 1)


def count(rounds):
    """How many are quiet."""
    return sum(one.stolen <= MOST_STOLEN for one in rounds)


def has_enough(rounds, wanted):
    return count(rounds) >= wanted or len(rounds) >= MOST_ATTEMPTS * wanted


def quietest(rounds, wanted):
    return sorted(rounds, key=lambda one: one.stolen)[:wanted]
