"""Figures as people read them, in Markdown."""
import math
import statistics
from collections.abc import Iterable, Sequence


def number(value: float) -> str:
    """Three figures of small values, all of large ones."""
    if value >= 100:
        return f"{value:,.0f}"
    return f"{value:.3g}"


def middle(values: Iterable[float]) -> float:
    return statistics.median(values)


def ratio(ones: Sequence[float], others: Sequence[float]) -> str:
    """The geometric mean of the rounds' ratios, and its 95 % confidence interval by Student's t."""
    logs = [math.log(one / other) for one, other in zip(ones, others, strict=True)]
    mean, freedom = statistics.fmean(logs), len(logs) - 1
    if freedom == 0:
        return f"{math.exp(mean):.2f}"
    t = {1: 12.71, 2: 4.30, 3: 3.18}.get(freedom, 1.96 + 2.37 / freedom + 3.5 / freedom ** 2)
    margin = t * statistics.stdev(logs) / math.sqrt(len(logs))
    return f"{math.exp(mean):.2f} ({math.exp(mean - margin):.2f} to {math.exp(mean + margin):.2f})"


def markdown(heads: Sequence[str], rows: Iterable[Iterable[object]]) -> str:
    """Rows of texts; one that is shorter than the heads leaves the rest empty."""
    lines = ["| " + " | ".join(heads) + " |", "|" + "---|" * len(heads)]
    for row in rows:
        cells = [str(cell).replace("|", "\\|") for cell in row]
        lines.append("| " + " | ".join(cells + [""] * (len(heads) - len(cells))) + " |")
    return "\n".join(lines)
