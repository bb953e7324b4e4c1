# SPDX-License-Identifier: MIT
"""test_manual.py -- the manual has every word of the helps and the public headers, and man shows it without a warning."""
import os
import re
import subprocess
from pathlib import Path

from test_helps import OPTION, commands, helps, options

SOURCE, BUILD = Path(os.environ["DECREE_SOURCE"]), Path(os.environ["DECREE_BUILD"])
MANUAL = BUILD / "docs" / "man"
HEADERS = sorted((SOURCE / "include" / "decree").glob("*.h"))


def shown(*pages):
    result = subprocess.run(["groff", "-man", "-ww", "-Tutf8", "-P-cbou", *pages], cwd=MANUAL, capture_output=True,
                            encoding="utf-8", check=True, timeout=60)
    assert result.stderr == ""
    return result.stdout


def words(text):
    return set(re.findall(r"[\w-]+", text.lower()))


def test_each_help_has_a_page_with_all_its_words():
    for command, text in helps().items():
        page = "-".join(command if text != helps()[command[:1]] else command[:1])
        text = re.sub(r"^(?:Usage|  or|Examples?):|^Mandatory or optional .*\n.*", "", text, flags=re.MULTILINE)
        assert words(text) - words(shown(f"man1/decree-{page}.1")) == set(), command


def test_the_first_page_leads_to_every_command():
    text = shown("man1/decree.1")
    assert [command for command in commands() if f"decree-{command}(1)" not in text] == []


def test_sections_written_by_hand_name_no_unknown_option():
    known = {option for command in helps() for option in options(*command)} | {"-N"}
    parts = list((SOURCE / "docs" / "man").glob("*.1.in"))
    assert parts
    for part in parts:
        assert set(OPTION.findall(part.read_text().replace("\\-", "-"))) - known == set(), part


def test_each_header_has_a_page_with_all_its_words():
    overview = shown("man3/libdecree.3")
    for header in HEADERS:
        text = re.sub(r'^(?:#if|#endif|#include|#define \w+_H$|extern "C").*', "",
                      header.read_text().split(" -- ", 1)[1], flags=re.MULTILINE)
        assert words(text) - words(shown(f"man3/decree_{header.stem}.3")) == set(), header
        assert f"decree_{header.stem}(3)" in overview


def test_each_function_is_found_by_its_name():
    symbols = subprocess.run(["nm", "-D", "--defined-only", BUILD / "libdecree.so"], capture_output=True, text=True, check=True)
    functions = set(re.findall(r" T (decree_\w+?)(?:_v\d+)?\b", symbols.stdout))
    assert len(functions) > 50
    assert [name for name in functions if not (MANUAL / "man3" / f"{name}.3").exists()] == []
    assert "Proposes a command" in shown("man3/decree_node_propose.3")
