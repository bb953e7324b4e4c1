# SPDX-License-Identifier: MIT
"""library_scenes.py -- the scenes of programs that embed the library, from release 0.3.0 on. scenes.py explains their parts."""
import os
import pathlib
import shutil
import subprocess
import sys

from scenes import HERE, TIMEOUT  # must come first: it puts the modules of tests/e2e on the path

from nodes import WITH_PARENT
from wait import wait_until

BUILD = os.environ.get("DECREE_BUILD", "")
FILLING = 200000  # the size in bytes of a command that only fills the journal


class Talk:
    """The base of scenes whose program answers each line of input with one line. The data are left as a crash leaves them."""

    def open(self, *words, stderr=None, **variables):
        self.process = subprocess.Popen([*WITH_PARENT, *words], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True,
                                        stderr=stderr, encoding="utf-8", bufsize=1, env=dict(os.environ, **variables))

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
                  *["exact"] * (self.release >= (0, 4)),
                  PYTHONPATH=os.path.join(os.environ["DECREE_SOURCE"], "python"), PYTHONDONTWRITEBYTECODE="1",
                  DECREE_LIBRARY=os.path.join(BUILD, "libdecree.so"))

    def write(self, folder):
        self.start(folder)
        self.ask("add saved")
        self.fill(os.path.join(folder, "n1"), f"fill {FILLING}")
        self.ask("add called")
        values = {"names": self.ask("check -").split(), "token": int(self.ask("lock first"))}
        self.kill()
        return values

    def check_files(self, folder, values):
        if (0, 4) <= self.release < (0, 7):
            for pattern in "*.checkpoint", "*.journal":
                assert any(b"class:decree.offset" in path.read_bytes() for path in folder.rglob(pattern))

    def check(self, values):
        assert self.ask("check -").split() == values["names"]
        assert self.ask("warnings -") == "[]"

    def add(self, values):
        values["names"].append(f"today{len(values['names'])}")
        self.ask("add " + values["names"][-1])
        token = int(self.ask(f"lock after{values['token']}"))
        assert token > values["token"]
        values["token"] = token


def varints(data, count):
    """Returns the first numbers of the data."""
    numbers, number, shift = [], 0, 0
    for byte in data:
        number, shift = number | (byte & 127) << shift, shift + 7
        if byte < 128:
            numbers.append(number)
            number = shift = 0
    return numbers[:count]


class Switched(Talk):
    """The base of the scenes whose machine has switched to version 2, from release 0.4.0 on. A checkpoint has that version, and
    the journal has a later command."""

    program = os.path.join(BUILD, "tests", "compat", "editor")

    def start(self, folder):
        self.open(self.program, self.kind, folder)

    def write(self, folder):
        self.start(folder)
        for line in "add old", "switch", "add saved", "read", "save", "add latest", "read":
            self.ask(line)
        self.kill()
        return {"text": "old converted saved;latest;"}

    def check_files(self, folder, values):
        for member in self.members:
            # These are the formats of the metadata and of the roster, and the version of the machine; see member_metadata.h.
            numbers = varints((folder / member / "members").read_bytes()[16:100], 8)
            assert (numbers[0], numbers[6], numbers[7]) == (2, 2, 2), numbers
            assert b"DVER\x0c\0\0\0\x02\0\0\0" in max((folder / member).glob("*.checkpoint")).read_bytes()

    def check(self, values):
        assert self.ask("read") == f"2 {self.loaded} {values['text']}|" * len(self.members)

    def add(self, values):
        self.ask("add today")
        values["text"] += "today;"


class SwitchedDisk(Switched):
    kind, members, loaded = "disk", ["journal"], 0


class SwitchedGroups(Switched):
    """Two processes that share a group. Each has noted the disk of the other in its file groups/process."""

    kind, members, loaded = "groups", ["n1/groups/shared.group", "n2/groups/shared.group"], 2

    def check_files(self, folder, values):
        super().check_files(folder, values)
        first, second = ((folder / name / "groups/process").read_bytes() for name in ("n1", "n2"))
        assert first[0] == second[0] == 1 and first[1:9] in second[9:] and second[1:9] in first[9:]

    def start(self, folder):
        if (pathlib.Path(folder) / "n1").exists() and not (pathlib.Path(folder) / "wiped").exists():
            self.expose_lost_disk(pathlib.Path(folder))
        super().start(folder)

    def expose_lost_disk(self, folder):
        """Runs an empty n2 with a copy of n1 that lacks the group. So only the release's note shows that n2 has lost a disk."""
        def is_in_doubt():
            return notes.exists() and notes.read_bytes()[9] & 2

        notes = folder / "wiped/n2/groups/process"
        shutil.copytree(folder / "n1", folder / "wiped/n1", ignore=shutil.ignore_patterns("shared.group"))
        super().start(folder / "wiped")
        wait_until(is_in_doubt, TIMEOUT, "n2 knows that it had another disk")
        self.kill()


class Digests:
    """A journal with notes of its machine's digest, from release 0.5.0 on. They must still keep a changed program out."""

    program = os.path.join(BUILD, "tests", "compat", "tally")

    def start(self, folder):
        self.folder = folder

    def stop(self):
        """The program ends after each command."""

    def run(self, step):
        return subprocess.check_output([self.program, self.folder, str(step)], text=True, timeout=TIMEOUT).strip()

    def write(self, folder):
        self.start(folder)
        self.run(3)
        return {"sum": int(self.run(3))}

    def check(self, values):
        assert self.run(4) == "refused"

    def add(self, values):
        values["sum"] += 3
        assert self.run(3) == str(values["sum"])


class Witnessed(Replicated):
    """A folder without a saved state. Release 0.6.0 has noted a digest in it, against which the last replay is checked."""

    def write(self, folder):
        self.start(folder)
        self.ask("add called")
        values = {"names": self.ask("check -").split(), "token": 0}
        self.kill()
        return values

    def check_files(self, folder, values):
        assert self.release >= (0, 7) or (folder / "n1/python.witness").stat().st_size > 0


SCENES = {"groups": Groups, "disk": Disk, "replicated": Replicated, "switched_disk": SwitchedDisk,
          "switched_groups": SwitchedGroups, "digests": Digests, "witnessed": Witnessed}
