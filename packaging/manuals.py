#!/usr/bin/env python3
"""Writes man pages and completions for bash, zsh and fish below SHARE, such as /usr/share.

All text comes from the program's --help-all, which prints its table of settings. So no flag is listed twice.
"""

import argparse
import gzip
import re
import subprocess
from dataclasses import dataclass, field
from pathlib import Path

# A flag's entry: "  --name VALUE  remark", and lines of text that are indented further.
FLAG = re.compile(r"^  (--[a-z][a-z-]*)(?:, -\w)?(?: (\S+))?(?: {2,}(.*))?\n((?: {4,}.*\n)*)", re.MULTILINE)


@dataclass
class Flag:
    name: str
    value: str  # Its placeholder, such as FILE or table|json. Empty if the flag takes no value.
    summary: str = ""

    @property
    def choices(self) -> list[str]:
        return self.value.split("|") if re.fullmatch(r"[a-z0-9_|-]+", self.value) else []

    @property
    def takes_directory(self) -> bool:
        return self.value == "DIR"


@dataclass
class Command:
    name: str
    summary: str
    help: str
    flags: list[Flag] = field(default_factory=list)
    actions: list[str] = field(default_factory=list)  # Words that may follow the name, such as `add`.
    takes_paths: bool = False


def output_of(program: str, *arguments: str) -> str:
    return subprocess.run([program, *arguments], check=True, stdout=subprocess.PIPE, text=True).stdout


def read_command(program: str, name: str, summary: str) -> Command:
    command = Command(name, summary, output_of(program, name, "--help-all"))
    flags = {}
    for flag, value, _, text in FLAG.findall(command.help):
        flags[flag] = Flag(flag, value, re.split(r"\.(?: |$)", " ".join(text.split()))[0])
    usage = "".join(re.findall(r"^usage: .*\n(?: +troupe .*\n)*", command.help, re.MULTILINE))
    command.flags = list(flags.values())
    actions = re.findall(rf"troupe {name} ([a-z]+)\b", usage) + flags.get("--action", Flag("", "")).choices
    command.actions = list(dict.fromkeys(actions))
    command.takes_paths = bool(re.search(r"\b(FILE|DIR)\b", re.sub(r"--\S+ (FILE|DIR)\b(?!\.)", "", usage)))
    return command


def read_commands(program: str, general_help: str) -> list[Command]:
    listed = general_help.split("\nverbs\n")[1].split("\n\n")[0]
    return [read_command(program, *each) for each in re.findall(r"^  (\w+) +(.*)", listed, re.MULTILINE)]


def roff(text: str) -> str:
    """Returns a line that roff prints as it is."""
    escapes = {"\\": r"\e", "-": r"\-", "'": r"\(aq", '"': r"\(dq", "`": r"\(ga", "~": r"\(ti", "^": r"\(ha"}
    text = "".join(escapes.get(each, each) for each in text)
    return r"\&" + text if text.startswith(".") else text


def roff_block(block: str) -> list[str]:
    """Formats lines between two blank ones. Flags become a list, indented lines stay as they are, and prose flows."""
    out: list[str] = []
    while block:
        if flag := FLAG.match(block):
            name, value, remark, text = (each or "" for each in flag.groups())
            tag = rf"\fB{roff(name)}\fR \fI{roff(value)}\fR {roff(remark)}"
            out += [".TP", tag.rstrip(), roff(" ".join(text.split()))]
            block = block[flag.end():]
        elif kept := re.match(r"(?:(?: |usage: ).*\n)+", block):
            lines = re.sub(r"^usage: ", " " * 7, kept[0]).splitlines()
            indent = min(len(line) - len(line.lstrip()) for line in lines)
            out += [".PP", ".EX", *(roff(line[indent:]) for line in lines), ".EE"]
            block = block[kept.end():]
        else:
            prose = re.split(r"^(?= )", block, maxsplit=1, flags=re.MULTILINE)[0]
            out += [".PP", *map(roff, prose.splitlines())]
            block = block[len(prose):]
    return out


def man_page(name: str, help_text: str, version: str, others: list[str]) -> str:
    title, *blocks = help_text.strip().split("\n\n")
    out = [f'.TH {name.upper()} 1 "" "{version}" "Troupe Manual"', ".nr HY 0", ".nh", ".ad l"]
    out += [".SH NAME", rf"{roff(name)} \- {roff(title.split(' - ', 1)[1])}", ".SH SYNOPSIS"]
    usage = [each for each in blocks if each.startswith("usage: ")]
    out += roff_block((usage[0] if usage else f"usage: {name.replace('-', ' ')} [--SETTING VALUE]...") + "\n")[1:]
    has_heading = False
    for block in (each + "\n" for each in blocks if each not in usage[:1]):
        first, rest = block.split("\n", 1)
        if re.fullmatch(r"--\S+( [A-Z]+)?", first):
            out += [f".SS {roff(first)}", *roff_block(rest)]
        elif rest.startswith("  ") and re.fullmatch(r"\w.*[^.:]", first):
            heading = re.sub(r"^[^(]*", lambda words: words[0].upper(), first)
            out += [f".SH {roff(heading)}", *roff_block(rest)]
        else:
            out += ([] if has_heading else [".SH DESCRIPTION"]) + roff_block(block)
        has_heading = True
    out += ['.SH "SEE ALSO"', ",\n".join(rf"\fB{roff(each)}\fR(1)" for each in others)]
    return re.sub(r"^(\.S[HS] .*\n)\.PP\n", r"\1", "\n".join(out) + "\n", flags=re.MULTILINE)


BASH = """\
# Completions of troupe for bash.
_troupe() {
  local word=${COMP_WORDS[COMP_CWORD]} before=${COMP_WORDS[COMP_CWORD - 1]} words='' flags='' paths=''
  if [[ $word == = ]]; then
    word=
  elif [[ $before == = ]]; then
    before=${COMP_WORDS[COMP_CWORD - 2]}
  fi
  if ((COMP_CWORD == 1)); then
    words='@commands@' flags='--help --version'
  else
    case "${COMP_WORDS[1]} $before" in
@cases@
    esac
  fi
  [[ $word != -* && -n $words$paths ]] || words=$flags paths=
  mapfile -t COMPREPLY < <(compgen -W "$words" ${paths:+"$paths"} -- "$word")
  [[ -z $paths ]] || compopt -o filenames 2>/dev/null
  return 0
}
complete -F _troupe troupe
"""


def bash_completions(commands: list[Command]) -> str:
    cases = []
    for command in commands:
        for flag in (each for each in command.flags if each.value):
            paths = "-d" if flag.takes_directory else "-f" if flag.value == "FILE" else ""
            cases.append(f"'{command.name} {flag.name}') words='{' '.join(flag.choices)}' paths={paths} ;;")
        flags = f"flags='{' '.join(each.name for each in command.flags)}'"
        if command.actions:
            cases.append(f"'{command.name} {command.name}') words='{' '.join(command.actions)}' {flags} ;;")
        cases.append(f"'{command.name} '*) {flags}{' paths=-f' if command.takes_paths else ''} ;;")
    names = " ".join(each.name for each in commands)
    return BASH.replace("@commands@", names).replace("@cases@", "\n".join("      " + each for each in cases))


def zsh_completions(commands: list[Command]) -> str:
    def quoted(text: str) -> str:
        return "'" + text.replace("'", "'\\''") + "'"

    def escaped(text: str) -> str:
        return re.sub(r"([][:\\])", r"\\\1", text)

    names = " ".join(quoted(f"{each.name}:{each.summary}") for each in commands)
    out = ["#compdef troupe", "if ((CURRENT == 2)); then", f"  local -a commands=({names})"]
    out += ["  _describe command commands", "  return", "fi", "shift words", "((CURRENT--))", "case $words[1] in"]
    for command in commands:
        specs = []
        for flag in command.flags:
            values = "_files -/" if flag.takes_directory else "_files" if flag.value == "FILE" else " "
            value = f":{escaped(flag.value)}:" + (f"({' '.join(flag.choices)})" if flag.choices else values)
            specs.append(f"*{flag.name}{'=' if flag.value else ''}[{escaped(flag.summary)}]{flag.value and value}")
        specs += [f"1:action:({' '.join(command.actions)})"] if command.actions else []
        specs += ["*:path:_files"] if command.takes_paths else ["*:value: "] if command.actions else []
        out.append(f"  {command.name}) _arguments " + " \\\n    ".join(map(quoted, specs)) + " ;;")
    return "\n".join([*out, "esac", ""])


def fish_completions(commands: list[Command]) -> str:
    def quoted(text: str) -> str:
        return "'" + re.sub(r"(['\\])", r"\\\1", text) + "'"

    out = ["# Completions of troupe for fish.", "function __troupe_command_is", "  set -l words (commandline -opc)"]
    out += ['  test "$words[2]" = "$argv[1]"', "end", "complete -c troupe -f"]
    for command in commands:
        out.append(f"complete -c troupe -n __troupe_command_is -a {command.name} -d {quoted(command.summary)}")
        start = f"complete -c troupe -n '__troupe_command_is {command.name}'"
        if command.actions:
            out.append(f"{start} -n '__fish_is_nth_token 2' -a '{' '.join(command.actions)}'")
        if command.takes_paths:
            out.append(f"{start}{' -n ' + quoted('not __fish_is_nth_token 2') if command.actions else ''} -F")
        for flag in command.flags:
            words = "(__fish_complete_directories)" if flag.takes_directory else " ".join(flag.choices)
            value = "" if not flag.value else " -rF" if flag.value == "FILE" else f" -x -a '{words}'"
            out.append(f"{start} -l {flag.name[2:]}{value} -d {quoted(flag.summary)}")
    return "\n".join([*out, ""])


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", metavar="PROGRAM")
    parser.add_argument("share", metavar="SHARE", type=Path)
    given = parser.parse_args()
    version = output_of(given.program, "--version").strip()
    general_help = output_of(given.program, "--help")
    commands = read_commands(given.program, general_help)
    pages = {f"troupe-{each.name}": each.help for each in commands}
    files = {
        "bash-completion/completions/troupe": bash_completions(commands),
        "zsh/vendor-completions/_troupe": zsh_completions(commands),
        "fish/vendor_completions.d/troupe.fish": fish_completions(commands),
        "man/man1/troupe.1.gz": man_page("troupe", general_help, version, list(pages)),
        **{f"man/man1/{name}.1.gz": man_page(name, text, version, ["troupe"]) for name, text in pages.items()},
    }
    for name, text in files.items():
        path = given.share / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(gzip.compress(text.encode(), mtime=0) if path.suffix == ".gz" else text.encode())


if __name__ == "__main__":
    main()
