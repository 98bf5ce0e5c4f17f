"""Which rounds count on a shared machine. Other programs raise the p99 severalfold, which hides what a neighbour costs.

A round is judged only by the measurements around it, never by its own result.
"""
import collections

Round = collections.namedtuple("Round", "before beside after")  # The p99 without the neighbour, with it, and without it again.

MOST_NOISE = 1.5    # Times the lowest p99 of the run.
MOST_ATTEMPTS = 4   # For each round that is wanted.


def noise(one):
    return max(one.before, one.after)


def count(rounds):
    """How many are quiet."""
    lowest = min((min(one.before, one.after) for one in rounds), default=0)
    return sum(noise(one) <= MOST_NOISE * lowest for one in rounds)


def has_enough(rounds, wanted):
    return count(rounds) >= wanted or len(rounds) >= MOST_ATTEMPTS * wanted


def quietest(rounds, wanted):
    return sorted(rounds, key=noise)[:wanted]
