# SPDX-License-Identifier: MIT
"""Runs the C programs of release 0.6.0's manual, changed only as the table in CHANGELOG.md says."""
import re
import subprocess
from pathlib import Path

import pytest

from linking import BUILD, SOURCE, run
from ports import free_ports

RELEASE = "a994284b"


@pytest.fixture(autouse=True)
def in_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def released(path):
    shown = subprocess.run(["git", "-C", SOURCE, "show", f"{RELEASE}:{path}"], capture_output=True, encoding="utf-8")
    if shown.returncode != 0:
        pytest.skip(f"commit {RELEASE} is missing; fetch the whole history: git fetch --unshallow")
    return shown.stdout


def files_of(page):
    return dict(re.findall(r"<!-- file (\S+) -->\n```c\n(.*?)```", released(f"docs/embedding/{page}.md"), re.DOTALL))


def write(name, text, *changes):
    """Each change is a regular expression, which must match, and its replacement."""
    for old, new in changes:
        text, count = re.subn(old, new, text, flags=re.DOTALL)
        assert count > 0, old
    Path(name).write_text(text, encoding="utf-8")


def build(program, *arguments):
    run("cc", "-o", program, *arguments, f"-I{SOURCE}/include", f"-L{BUILD}", f"-Wl,-rpath,{BUILD}", "-ldecree")


OPEN_WITH = (r"_open_with\(&node, &options, &extras,", "_open(&node, &options,")
EXTRAS_DIGEST = (r"struct decree_node_extras extras = \{[^}]*\.digest = (\w+)\};", r"options.machine.digest = \1;")
MACRO = (r"DECREE_MACHINE\((\w+), (\w+), (\w+), (\w+)\)",
         r"static struct decree_machine \1(void *context)"
         r"{ return (struct decree_machine){.context = context, .apply = \2, .save = \3, .load = \4}; }")


def test_a_plain_program_needs_one_line():
    alone = (r"a=127.0.0.1:7111,b=127.0.0.1:7112", f"a=127.0.0.1:{free_ports(1)[0]}")
    write("once.c", files_of("tutorial")["once.c"], alone)
    build("once", "once.c")
    run("./once", status=1)
    write("once.c", files_of("tutorial")["once.c"], alone, (r"\.apply = apply", ".apply = apply, .without_digest = true"))
    build("once", "once.c")
    assert [run("./once"), run("./once")] == ["sum 5\n", "sum 5\n"]


def test_a_program_with_extras():
    write("first.c", files_of("tutorial")["first.c"], EXTRAS_DIGEST, OPEN_WITH)
    build("first", "first.c")
    assert [run("./first", "solo", "solo", input="\n") for _ in range(2)] == ["1\n", "2\n"]


def test_a_machine_of_the_macro_in_a_node_and_in_the_simulator():
    files = files_of("tutorial")
    write("counter.h", files["counter.h"])
    write("counter.c", files["counter.c"].partition("\nstruct decree_machine")[0] + files["saving.c"], MACRO)
    write("main.c", files["main.c"], EXTRAS_DIGEST, OPEN_WITH, (r'"n1=127[^"]*"', '"n1"'))
    write("faults.c", files_of("testing")["test_faults.c"], ("seeds = 20", "seeds = 2"))
    build("counter", "main.c", "counter.c")
    assert [run("./counter", input="5\n-2\n"), run("./counter", input="?\n")] == ["sum 5\nsum 3\n", "sum 3\n"]
    build("faults", "faults.c", "counter.c")
    run("./faults")


def test_a_member_without_a_thread():
    write("loop.c", files_of("own-loop")["loop.c"], ("&options, NULL, NULL", "&options, NULL"),
          (r"\.machine\.apply = apply", ".machine.apply = apply, .machine.without_digest = true"))
    build("loop", "loop.c")
    assert run("./loop") == "hello\n"


def test_a_machine_with_versions():
    write("bank.c", released("examples/bank.c"), MACRO, OPEN_WITH, (r"\.struct_size = sizeof\(\w+\),", ""),
          (r"static uint64_t bank_digest.*?\n}\n", ""), (r"struct decree_node_extras extras = [^;]*;", ""),
          (r"(#if RELEASE >= 2\n) *extras\.versions = &",
           r"options.machine.digest_saved_bytes = true;\n\1options.machine.versions = "))
    for release in (1, 2):
        build(f"bank{release}", f"-DRELEASE={release}", "bank.c")
    assert run("./bank1", input="deposit 1 100\n") == run("./bank2", input="transfer 1 2 10\n") == "ok\n"
    assert run("./bank1", input="show\n") == "0 90 10 0 euros\n"
    assert run("./bank2", input="switch\ntransfer 1 2 10\nshow\n") == "ok\nok\n50 7950 2000 0 cents\n"


def test_a_machine_on_disk_in_a_node_and_in_the_simulator():
    files = files_of("disk")
    write("notes.c", files["notes.c"], (r"\.struct_size = sizeof\(machine\), ", ""))
    write("main.c", files["main.c"], EXTRAS_DIGEST, OPEN_WITH,
          (r"machine\.context = &notes;", "options.machine.context = &notes; options.machine.disk = &machine;"))
    write("test.c", files["test_notes.c"], (r"_disk\(&options, &machine, make,", "(&options,"),
          (r"void \*make\((.*?), const char \*folder\)", r"int make(\1, struct decree_machine *ret_machine)"),
          (r"= folder;\s*return notes;", "= decree_sim_folder(sim);"
           "*ret_machine = (struct decree_machine){.context = notes, .digest = notes_digest, .disk = &machine}; return 0;"),
          (r"\.digest = digest,", ".open = make,"), ("seeds = 3", "seeds = 1"))
    build("main", "main.c")
    assert run("./main") == "note 1\nnote 2\n"
    build("test", "test.c")
    run("./test")
