# SPDX-License-Identifier: MIT
"""test_helps.py -- what the helps, the completions and the README say of commands and options is the same."""
import functools
import os
import re
import subprocess

import pytest

from manual_pages import PAGES, text_of
from nodes import DECREE

OPTION = re.compile(r"(?<![\w-])--?[A-Za-z][\w-]*")
PARTS = {"snapshot": ["save", "status", "restore", "convert"],
         "backup": ["follow", "status", "list", "changes", "undo", "verify", "export"],
         "register": ["set", "get", "cas", "history", "compact", "del"],
         "endpoint": ["health", "status", "hashkv"], "synod": ["get"],
         "alarm": ["list", "disarm"], "check": ["perf", "datascale"],
         "cert": ["init", "member", "client", "revoke", "rotate"],
         "user": ["add", "delete", "get", "list", "passwd", "grant-role", "revoke-role"],
         "role": ["add", "delete", "get", "list", "grant-permission", "revoke-permission"],
         "auth": ["enable", "disable", "status", "token"],
         "member": ["list", "status", "replace", "set", "add", "remove", "update", "promote"]}


def run(*words):
    return subprocess.run([DECREE, *words], capture_output=True, text=True, check=True, timeout=60).stdout


@functools.cache
def help_of(*words):
    return run(*words, "--help-all" if words == ("serve",) else "--help")


@functools.cache
def commands():
    found = re.findall(r"^  ([a-z-]+) ", run("help").split("To begin:")[0], re.MULTILINE)
    assert len(found) > 20
    return [word for word in found if word != "help"]


@functools.cache
def helps():
    return {(command, part) if part else (command,): help_of(command, part) if part else help_of(command)
            for command in commands() for part in [None, *PARTS.get(command, [])]}


@functools.cache
def options(*words):
    """Those that a help lists, or refers to."""
    text = help_of(*words)
    if "decree help connection" in text:
        text += help_of("help", "connection")
    return {option for line in text.splitlines() if line.strip().startswith("-")
            for option in OPTION.findall(re.split(r"\s{2,}", line.strip())[0])}


def unknown_options(line):
    """The options of a line `decree COMMAND ...` that this command does not have."""
    words = line.split("#")[0].split(" -- ")[0].split()
    if not words or words[0] not in commands():
        return []
    part = tuple(word for word in words[1:2] if word in PARTS.get(words[0], []))
    known = {option.lstrip("-") for option in options(words[0], *part)} | {"help"}
    rest = words[1 + len(part):]
    if words[0] == "lock":  # what comes behind its name is another program's
        rest = rest[:2] if rest and rest[0].startswith("-") else []
    if "|" in rest:
        rest = rest[:rest.index("|")]
    return [f"{' '.join(words)}: {option}" for word in rest for option in OPTION.findall(word)[:1]
            if word.startswith("-") and option.lstrip("-") not in known]


def test_every_help_teaches_within_80_columns():
    for words, text in helps().items():
        assert text.startswith("Usage: decree " + (words[0] if len(words) == 1 or words[0] != "endpoint" else "")), words
        assert [line for line in text.splitlines() if len(line) > 80] == [], words
        if words[0] not in ("demo", "endpoint") or len(words) > 1:
            assert re.search(r"^  (?:\$ )?(?:\./|printf .*\| )?(?:decree|etcd) ", text, re.MULTILINE), f"no example: {words}"


def test_the_help_of_serve_has_the_usual_flags_and_leads_to_the_others():
    short = run("serve", "--help")
    listed = set(re.findall(r"^  (?:-., |    )(--[a-z-]+)", short, re.MULTILINE))
    assert listed == {"--certs", "--cluster", "--data", "--join", "--listen", "--name", "--help", "--help-all", "--usage"}
    assert not re.search(r"^ (Log|Latency|TLS and users)", short, re.MULTILINE)
    assert {"--name", "--election-ms", "--peer-cert-file", "--initial-cluster"} <= options("serve")


def test_under_the_name_etcd_the_help_has_all_flags(tmp_path):
    (tmp_path / "etcd").symlink_to(os.path.abspath(DECREE))
    text = subprocess.run([tmp_path / "etcd", "--help"], capture_output=True, text=True, check=True, timeout=60).stdout
    assert [option for option in options("serve") if option not in text] == []


def test_no_help_names_a_default_twice():
    for words, text in helps().items():
        assert not re.search(r"default[^()]*\)\s+\(default", text), words


def test_every_command_answers_usage():
    for words in helps():
        assert run(*words, "--usage").startswith("Usage: decree "), words


def test_what_helps_show_can_be_typed():
    wrong = [fault for text in helps().values() for line in re.findall(r"^  (?:\$ )?decree (.*)", text, re.MULTILINE)
             for fault in unknown_options(line)]
    assert wrong == []


@pytest.mark.parametrize("name", PAGES)
def test_what_pages_show_can_be_typed(name):
    text = text_of(name)
    lines = re.findall(r"^ *(?:\$ )?decree (.*)", text.replace("\\\n", " "), re.MULTILINE) + re.findall(r"`decree ([^`]+)`", text)
    assert [fault for line in lines for fault in unknown_options(line)] == []


def test_completions_have_every_command_and_option():
    for shell, form in (("bash", "{}"), ("zsh", "{}"), ("fish", "-l {0}")):
        text = run("completion", shell)
        assert all(re.search(rf"\b{command}\b", text) for command in commands())
        for words, said in helps().items():
            if words[0] == "synod" and len(words) > 1:
                continue  # what stands behind `synod` is an option more often than not
            for option in options(*words):
                if option.startswith("--"):
                    assert form.format(option[2:] if shell == "fish" else option) in text, (shell, words, option)
