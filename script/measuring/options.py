"""The words behind a script's name."""
import os
import re
import sys
from collections.abc import Mapping
from typing import NamedTuple, NoReturn


class Options(NamedTuple):
    """The value of each option, by the kind of value that the option takes."""

    numbers: dict[str, int]
    names: dict[str, list[str]]
    directories: dict[str, str]
    decimals: dict[str, float]


def refuse(script: str, words: str, usage: str) -> NoReturn:
    print(f"{script}: {words}\n\n{usage.split(chr(10) * 2)[1]}", file=sys.stderr)
    sys.exit(2)


def directory_of(script: str, option: str, value: str, usage: str) -> str:
    if not os.access(value, os.W_OK | os.X_OK) or not os.path.isdir(value):
        refuse(script, f"{option}: '{value}' is no directory that can be written to", usage)
    return value


def read_options(script: str, usage: str, words: list[str],
                 numbers: dict[str, int], names: dict[str, list[str]], directories: dict[str, str],
                 decimals: Mapping[str, float] = {}) -> Options:
    """`numbers`, `directories` and `decimals` are options with their defaults; `names` are options with all names that
    they take, which is the default, too. Ends the script if one makes no sense, or asks for help."""
    found = Options(dict(numbers), dict(names), dict(directories), dict(decimals))
    words = list(words)
    while words:
        option = words.pop(0)
        if option in ("--help", "-h"):
            print(usage.strip())
            sys.exit(0)
        if option not in (*numbers, *names, *directories, *decimals):
            refuse(script, f"there is no option '{option}'", usage)
        if not words:
            refuse(script, f"{option} needs a value", usage)
        value = words.pop(0)
        if option in numbers:
            if not value.isdecimal() or int(value) == 0:
                refuse(script, f"{option} wants a number from 1 on, not '{value}'", usage)
            found.numbers[option] = int(value)
            continue
        if option in decimals:
            if not re.fullmatch(r"\d*\.?\d+", value) or float(value) == 0:
                refuse(script, f"{option} wants a number above 0, not '{value}'", usage)
            found.decimals[option] = float(value)
            continue
        if option in directories:
            found.directories[option] = directory_of(script, option, value, usage)
            continue
        chosen = value.split(",")
        for name in chosen:
            if name not in names[option]:
                refuse(script, f"{option}: '{name}' is none of {', '.join(names[option])}", usage)
        found.names[option] = chosen
    return found
