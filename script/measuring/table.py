"""Figures as people read them, in Markdown."""
import statistics
from collections.abc import Iterable, Sequence


def number(value: float) -> str:
    """Three figures of small values, all of large ones."""
    if value >= 100:
        return f"{value:,.0f}"
    return f"{value:.3g}"


def middle(values: Iterable[float]) -> float:
    return statistics.median(values)


def markdown(heads: Sequence[str], rows: Iterable[Iterable[object]]) -> str:
    """Rows of texts; one that is shorter than the heads leaves the rest empty."""
    lines = ["| " + " | ".join(heads) + " |", "|" + "---|" * len(heads)]
    for row in rows:
        cells = [str(cell).replace("|", "\\|") for cell in row]
        lines.append("| " + " | ".join(cells + [""] * (len(heads) - len(cells))) + " |")
    return "\n".join(lines)
