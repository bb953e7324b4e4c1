# SPDX-License-Identifier: MIT
"""test_readme.py -- what the documentation shows is run as it stands there.

A block after the line <!-- tested --> is run: ```sh in a shell, all of one page in one folder and one after the other;
```c is compiled against the library and run. A ```text block right after it is what must be printed.
A block after <!-- file NAME --> is saved in that folder first; pkg-config finds the library of the build.
A command after <!-- terminal N --> is typed into that terminal, after Ctrl-C for the one before, and keeps running. The lines of
a ```text block must then appear there, in their order. That block may also stand alone. <!-- terminal N stops --> is only Ctrl-C.
A ```console block there is a dialogue with the running program: a line after the prompt "> " is typed, and the next ones must
appear. After <!-- terminal N later --> the reader lets time pass, so the first command is repeated until its answer is as shown.
Blocks after <!-- recipe --> need several machines, and test_recipes.py runs them.
"""
import contextlib
import functools
import importlib
import os
import re
import signal
import socket
import subprocess
import sys
from pathlib import Path

import pytest

from manual_pages import PAGES, text_of
from missing_clients import PACKAGES, require_clients_of
from nodes import DECREE, WITH_PARENT
from wait import wait_until

SOURCE, BUILD = os.environ["DECREE_SOURCE"], os.environ["DECREE_BUILD"]
SECONDS = 180
# A page that uses the files of another one.
PREDECESSORS = {"docs/embedding/testing.md": "docs/embedding/tutorial.md"}
# `make test` has other tests of what these pages show.
LONG_PAGES = {"docs/embedding/python.md", "docs/reference/replicated.md", "docs/internals/simulator.md", "docs/migrating.md"}
RECIPE = re.compile(r"^<!-- recipe -->\n```sh\n(.*?)^```\n", re.MULTILINE | re.DOTALL)
BLOCK = re.compile(r"^<!-- (?:tested|file (?P<file>\S+)|terminal (?P<terminal>\d)(?P<later> later)?) -->\n"
                   r"```(?P<language>\w+)\n(?P<text>.*?)^```\n(?:\n```text\n(?P<expected>.*?)^```\n)?"
                   r"|^<!-- terminal (?P<stopped>\d) stops -->\n", re.MULTILINE | re.DOTALL)


@functools.cache
def blocks(page):
    return list(BLOCK.finditer(text_of(page)))


def cases(pages):
    return [pytest.param(page, marks=[pytest.mark.thorough] * (page in LONG_PAGES)) for page in pages]


def environment(folder):
    tools = folder / "bin"
    tools.mkdir(exist_ok=True)
    for name, target in (("decree", DECREE), ("include", os.path.join(SOURCE, "include"))):
        if not (tools / name).exists():
            (tools / name).symlink_to(target)
    (tools / "python3").write_text(f'#!/bin/sh\nexec "{sys.executable}" "$@"\n')  # this Python has etcd's clients
    (tools / "python3").chmod(0o755)
    (tools / "decree.pc").write_text("Name: decree\nDescription: this build\nVersion: 0\n"
                                     f"Cflags: -Wall -Werror -I{tools}/include\n"
                                     f"Libs: -L{BUILD} -Wl,-rpath,{BUILD} -ldecree\n")
    return dict(os.environ, PATH=f"{tools}:{os.environ['PATH']}", ETCDCTL_API="3", PKG_CONFIG_PATH=str(tools),
                PYTHONPATH=os.path.join(SOURCE, "python"), DECREE_LIBRARY=os.path.join(BUILD, "libdecree.so.1"),
                ETCD_BCRYPT_COST="4", TMPDIR=str(folder))  # /tmp/decree-0 may belong to the real root.


def processes_of(session):
    """A process that has ended may stay as a zombie. Its ports are free only when its other threads have ended too."""
    found = []
    for path in Path("/proc").glob("[0-9]*"):
        with contextlib.suppress(FileNotFoundError, ProcessLookupError, PermissionError):
            fields = (path / "stat").read_bytes().rpartition(b")")[2].split()
            state, its_session, threads = fields[0], int(fields[3]), int(fields[17])
            if its_session == session and (state != b"Z" or threads > 1):
                found.append(int(path.name))
    return found


def end_session(session):
    """A killed server keeps its ports for a moment, and the next page needs the same ones."""
    def is_empty():
        processes = processes_of(session)
        for process in processes:
            with contextlib.suppress(ProcessLookupError):
                os.kill(process, signal.SIGKILL)
        return not processes
    wait_until(is_empty, SECONDS, "the processes of the page have ended")


@pytest.fixture
def start_shell(sandbox, tmp_path):
    """Each shell has a session of its own, which ends with the test."""
    shells = []

    def start(script, flags, output=None, keyboard=subprocess.DEVNULL):
        shells.append(subprocess.Popen([*WITH_PARENT, "bash", flags, "pipefail", "-c", script], cwd=tmp_path,
                                       env=environment(tmp_path), stdin=keyboard, stdout=output,
                                       stderr=subprocess.STDOUT, start_new_session=True))
        return shells[-1]

    yield start
    for shell in shells:
        end_session(shell.pid)
        shell.communicate()


def run_shell(start_shell, text, folder):
    """Runs a block; servers that it starts in the background go on, with an output of their own, and are waited for."""
    require_clients_of(text)
    output = folder / f"output-{len(list(folder.glob('output-*')))}"
    with open(output, "wb") as file:
        assert start_shell(text, "-euo", file).wait(SECONDS) == 0, output.read_text()
    for listen in re.findall(r"--listen (\S+)", text) or (["127.0.0.1:2379"] if "decree serve &" in text else []):
        try:
            wait_until(lambda: subprocess.run([DECREE, "get", "x", "--endpoints", listen, "--timeout", "1s"],
                                              capture_output=True).returncode == 0, SECONDS, f"{listen} serves")
        except AssertionError:
            print(output.read_text())
            raise
    return output.read_text()


def steady_lines(printed):
    """The speed of the machine decides the times and the ballots of `decree synod`. A trace ends with empty columns."""
    return [re.sub(r"^ +\d+\.\d+  |(?<=ballot )\d+|[ |]+$", "", line) for line in printed.splitlines()]


class Terminals:
    def __init__(self, start_shell, folder):
        self.start_shell, self.folder, self.shells = start_shell, folder, {}
        self.starts = {}  # of the answer to the last typed line, on each screen

    def stop(self, number):
        if number in self.shells:
            end_session(self.shells.pop(number).pid)

    def type(self, number, command):
        self.stop(number)
        self.starts[number] = 0
        with open(self.folder / f"terminal-{number}", "wb") as screen:
            self.shells[number] = self.start_shell(command, "-uo", screen, subprocess.PIPE)

    def screen(self, number):
        return (self.folder / f"terminal-{number}").read_text()

    def shows(self, number, expected):
        lines = iter(steady_lines(self.answer(number)))
        return all(line in lines for line in steady_lines(expected))

    def expect(self, number, expected, again=lambda: None):
        def has_appeared():
            again()
            return self.shows(number, expected)
        try:
            wait_until(has_appeared, SECONDS, f"terminal {number} shows\n{expected}")
        finally:
            print(self.screen(number))

    def answer(self, number):
        return self.screen(number)[self.starts[number]:]

    def wait_for_prompt(self, number):
        wait_until(lambda: re.search("^> ", self.answer(number), re.MULTILINE), SECONDS, f"terminal {number} has a prompt")

    def enter(self, number, line):
        self.wait_for_prompt(number)
        self.starts[number] = len(self.screen(number))
        os.write(self.shells[number].stdin.fileno(), f"{line}\n".encode())

    def ask(self, number, line):
        self.enter(number, line)
        self.wait_for_prompt(number)

    def run(self, number, command):
        self.type(number, command)
        self.shells[number].wait(SECONDS)

    def converse(self, number, dialogue, is_later):
        before, *steps = re.split(r"^> ", dialogue, flags=re.MULTILINE)
        self.expect(number, before)
        for index, step in enumerate(steps):
            line, _, expected = step.partition("\n")
            if is_later and index == 0:
                self.expect(number, expected, functools.partial(self.ask, number, line))
            else:
                self.enter(number, line)
                self.expect(number, expected)

    def follow(self, block):
        if block["stopped"]:
            self.stop(block["stopped"])
        elif block["language"] == "console":
            self.converse(block["terminal"], block["text"], block["later"])
        elif block["language"] == "text":
            self.expect(block["terminal"], block["text"])
        elif block["later"]:
            self.expect(block["terminal"], block["expected"], functools.partial(self.run, block["terminal"], block["text"]))
        else:
            self.type(block["terminal"], block["text"])
            self.expect(block["terminal"], block["expected"] or "")


def run_c(text, folder):
    (folder / "example.c").write_text(text)
    subprocess.run(["cc", "-Wall", "-Wextra", "-Werror", "-I", os.path.join(SOURCE, "include"), "-o", "example", "example.c",
                    "-L", BUILD, "-ldecree", "-Wl,-rpath," + BUILD], cwd=folder, check=True)
    return subprocess.run(["./example"], cwd=folder, check=True, capture_output=True, text=True, timeout=SECONDS).stdout


@pytest.mark.parametrize("page", cases(page for page in PAGES if blocks(page) and page not in PREDECESSORS.values()))
def test_page(page, start_shell, tmp_path):
    terminals = Terminals(start_shell, tmp_path)
    for block in (blocks(PREDECESSORS[page]) if page in PREDECESSORS else []) + blocks(page):
        if block["terminal"] or block["stopped"]:
            terminals.follow(block)
            continue
        name, language, text, expected = block.group("file", "language", "text", "expected")
        if name:
            for client in PACKAGES.keys() & re.findall(r"^from (\w+)", text, re.MULTILINE):
                importlib.import_module(client)  # a missing client skips the test
            (tmp_path / name).write_text(text)
            continue
        printed = run_c(text, tmp_path) if language == "c" else run_shell(start_shell, text, tmp_path)
        if expected:
            assert printed == expected, text


def test_the_ports_of_a_page_are_free_after_it(start_shell):
    shell = start_shell("decree serve & decree put city Paris --timeout 60s", "-euo")
    assert shell.wait(SECONDS) == 0
    end_session(shell.pid)
    socket.create_server(("127.0.0.1", 2379)).close()


def test_a_command_waits_for_a_server_that_starts_just_now(sandbox):
    """People paste the README's blocks at once. The trace shows that the command has tried again."""
    result = subprocess.run([DECREE, "get", "city", "--debug"], capture_output=True, text=True, timeout=60)
    assert result.returncode == 69 and result.stderr.count("connection refused") > 2, result.stderr


def test_the_tutorials_queue_has_fewer_than_150_lines():
    """Empty lines count too, and no line may be long or have two statements."""
    files = {block["file"]: block["text"] for block in blocks("docs/embedding/tutorial.md") if block["file"]}
    lines = "".join(text for name, text in files.items() if name != "first.c").splitlines()
    assert files.keys() == {"first.c", "queue.h", "jobs.c", "test_queue.c"} and len(lines) < 150
    assert [line for line in lines if len(line) > 120 or line.count(";") > 1 and "for (" not in line] == []


def test_each_comment_marks_a_block():
    """A block that is indented, or whose comment is misspelt, would not run."""
    for page in PAGES:
        text = text_of(page)
        assert len(re.findall(r"^ *<!--", text, re.MULTILINE)) == len(blocks(page)) + len(RECIPE.findall(text)), page


def test_pages_have_tested_blocks():
    tested = {page.removeprefix("docs/").removesuffix(".md") for page in PAGES if blocks(page) or RECIPE.search(text_of(page))}
    assert tested >= {"README", "reference/log-protocol", "internals/simulator", "internals/transports",
                      *("running/" + name for name in ("store", "clusters", "members", "security", "backups", "registers")),
                      *("reference/" + name for name in ("http", "backups", "clusters")),
                      *("embedding/" + name for name in ("tutorial", "testing", "linking", "python")),
                      *("learning/" + name for name in ("paxos", "simulator", "origins"))}
    assert all(blocks(page) for page in PREDECESSORS) and LONG_PAGES <= set(PAGES)
    assert [block["language"] for block in blocks("README.md")].count("sh") >= 2
    assert (None, "c") in [block.group("file", "language") for block in blocks("docs/learning/origins.md")]
