# SPDX-License-Identifier: MIT
"""library_scenes.py -- the scenes of programs that embed the library, from release 0.3.0 on. scenes.py explains their parts."""
import os
import pathlib
import subprocess
import sys

from scenes import HERE, TIMEOUT  # must come first: it puts the modules of tests/e2e on the path

from nodes import WITH_PARENT
from wait import wait_until

BUILD = os.environ.get("DECREE_BUILD", "")
FILLING = 200000  # the size in bytes of a command that only fills the journal


class Talk:
    """The base of scenes whose program answers each line of input with one line. The data are left as a crash leaves them."""

    def open(self, *words, **variables):
        self.process = subprocess.Popen([*WITH_PARENT, *words], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True,
                                        encoding="utf-8", bufsize=1, env=dict(os.environ, **variables))

    def ask(self, line):
        self.process.stdin.write(line + "\n")
        answer = self.process.stdout.readline()
        assert answer.endswith("\n"), f"the program has ended at '{line}'"
        return answer.strip()

    def stop(self):
        self.process.communicate(timeout=TIMEOUT)
        assert self.process.returncode == 0

    def kill(self):
        self.process.kill()
        self.process.communicate()

    def fill(self, folder, line):
        wait_until(lambda: self.ask(line) and any(pathlib.Path(folder).glob("*.checkpoint")), TIMEOUT, "there is a checkpoint",
                   0.1)


class Notebook(Talk):
    program = os.path.join(BUILD, "tests", "compat", "notebook")

    def start(self, folder):
        self.open(self.program, self.kind, folder)


class Groups(Notebook):
    """Four groups in one process. One has a checkpoint, one was removed and created again, one is removed, and one has a name
    that is no valid file name. Their last commands are only in the shared journal."""

    kind = "groups"

    def find(self):
        return {name: self.ask(f"read {name}") for name in self.ask("list").split()}

    def write(self, folder):
        self.start(folder)
        for name in ("saved", "again", "removed", "Zürich/7"):
            self.ask(f"add {name} early 100")
        self.fill(os.path.join(folder, "groups", "saved.group"), f"add saved filling {FILLING}")
        self.ask("remove again")
        self.ask("remove removed")
        for name in ("again", "saved", "Zürich/7"):
            self.ask(f"add {name} latest 100")
        values = {"texts": self.find()}
        self.kill()
        return values

    def check_files(self, folder, values):
        assert [path.parent for path in folder.rglob("*.journal") if b"latest" in path.read_bytes()] == [folder]

    def check(self, values):
        assert self.find() == values["texts"]

    def add(self, values):
        for name in {*values["texts"], "removed"}:
            values["texts"][name] = (values["texts"].get(name, "") + " today").strip()
            assert self.ask(f"add {name} today 100") == values["texts"][name]


class Disk(Notebook):
    """A machine that keeps its state in a file. The file has replaced the beginning of the journal, but lacks the last
    commands."""

    kind = "disk"

    def write(self, folder):
        self.start(folder)
        self.ask("add - early 100")
        self.fill(os.path.join(folder, "journal"), f"add - filling {FILLING}")
        values = {"text": self.ask("add - latest 100")}
        self.kill()
        return values

    def check_files(self, folder, values):
        notes = (folder / "notes").read_bytes()
        assert b"early" in notes and b"latest" not in notes

    def check(self, values):
        assert self.ask("read -") == values["text"]

    def add(self, values):
        values["text"] += " today"
        assert self.ask("add - today 100") == values["text"]


class Replicated(Talk):
    """A replicated Python class with values of all types, a dict and a held lock. Each of these occurs both in a saved state
    and in later calls."""

    def start(self, folder):
        self.open(sys.executable, "-X", "utf8", os.path.join(HERE, "shelf.py"), os.path.join(folder, "n1"),
                  PYTHONPATH=os.path.join(os.environ["DECREE_SOURCE"], "python"), PYTHONDONTWRITEBYTECODE="1",
                  DECREE_LIBRARY=os.path.join(BUILD, "libdecree.so.0"))

    def write(self, folder):
        self.start(folder)
        self.ask("add saved")
        self.fill(os.path.join(folder, "n1"), f"fill {FILLING}")
        self.ask("add called")
        values = {"names": self.ask("check -").split(), "token": int(self.ask("lock first"))}
        self.kill()
        return values

    def check(self, values):
        assert self.ask("check -").split() == values["names"]

    def add(self, values):
        values["names"].append(f"today{len(values['names'])}")
        self.ask("add " + values["names"][-1])
        token = int(self.ask(f"lock after{values['token']}"))
        assert token > values["token"]
        values["token"] = token


SCENES = {"groups": Groups, "disk": Disk, "replicated": Replicated}
