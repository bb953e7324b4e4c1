# SPDX-License-Identifier: MIT
"""The plain sources with --only. The smallest form is compiled once, and runs beside the whole library."""
import contextlib
import re
import runpy
import subprocess

import pytest

from linking import BUILD, HERE, SOURCE, ask, exported, run
from ports import free_ports

COMMAND = SOURCE / "scripts/plain-sources"
SCRIPT = runpy.run_path(str(COMMAND))


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    folder = tmp_path_factory.mktemp("smallest")
    run(COMMAND, folder, "--only", "node", "--units")
    assert run("sh", "-c", "cc -pipe -c *.c 2>&1 && ar rc libdecree.a *.o", cwd=folder) == ""
    return folder


@pytest.fixture
def smallest(folder, tmp_path, monkeypatch):
    """Returns the compiler's arguments for the smallest form."""
    monkeypatch.chdir(tmp_path)
    return ["-I", folder, *folder.glob("*.o"), "-luv", "-pthread"]


@contextlib.contextmanager
def started(*command):
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as process:
        try:
            yield process
        finally:
            process.kill()


def test_the_tutorial_runs(smallest, tmp_path):
    page = (SOURCE / "docs/embedding/tutorial.md").read_text("utf-8")
    cluster = ",".join(f"n{number}=127.0.0.1:{port}" for number, port in enumerate(free_ports(3), 1))
    files = dict(re.findall(r"<!-- file (\S+) -->\n```c\n(.*?)```", page, re.DOTALL))
    for name, text in files.items():
        (tmp_path / name).write_text(text)
    run("cc", "-o", "first", "first.c", *smallest)
    assert [run("./first", "solo", "solo", input="\n") for _ in range(2)] == ["1\n", "2\n"]
    run("cc", "-o", "jobs", "jobs.c", *smallest)
    with started("./jobs", "n2", cluster):
        with started("./jobs", "n3", cluster):
            assert run("./jobs", "n1", cluster, input="add mail\n").endswith("added\n> ")
        assert run("./jobs", "n3", cluster, input="take 60\n").endswith("lease 1: mail\n> ")


def test_it_adds_a_member_of_the_whole_library_and_they_swap_their_data(smallest):
    run("cc", "-o", "small", HERE / "parent/member.c", *smallest)
    whole = BUILD / "tests/link/member"
    n1, n2 = (f"n{number}=127.0.0.1:{port}" for number, port in enumerate(free_ports(2), 1))
    with started("./small", "n1", n1) as first:
        assert [ask(first, "a"), ask(first, n2)] == ["1", "added"]
        assert run(whole, "n2", f"{n1},{n2}", "join", input="b\n") == "2\n"
    with started(whole, "n1", n1):
        assert run("./small", "n2", f"{n1},{n2}", "join", input="c\n") == "3\n"


def test_the_last_voter_with_registers_stays_until_its_successor_has_them(smallest):
    run("cc", "-o", "small", HERE / "parent/member.c", *smallest)
    whole = BUILD / "tests/link/member"
    n1, n2 = (f"n{number}=127.0.0.1:{port}" for number, port in enumerate(free_ports(2), 1))
    with started(whole, "n1", n1) as first:
        assert [ask(first, "register"), ask(first, f"only {n2}")] == ["version 1", "added"]
        with started("./small", "n2", f"{n1},{n2}", "join") as second:
            assert [ask(second, "a"), ask(second, "settle 3000")] == ["1", "changing"]
        with started(whole, "n2", f"{n1},{n2}", "join") as second:
            assert [ask(second, "settle 60000"), ask(second, "register")] == ["settled", "version 2"]


def test_options_and_data_that_need_a_missing_part_are_refused_by_name(smallest):
    run("cc", "-o", "small", HERE / "use_part.c", *smallest)
    whole = BUILD / "tests/link/use_part"
    for part in ("disk", "storage"):
        assert f"built without the part '{part}'" in run("./small", part, status=1)
    assert run(whole, "node") == run("./small", "node") == ""
    assert "MISUSE" in run("./small", "registers", status=1)
    assert run(whole, "registers") == "version 1\n"
    assert "data has registers, but this libdecree is built without the part 'registers'" in run("./small", "node", status=1)
    assert run(whole, "registers") == "version 2\n"
    assert run("./small", "without_registers") == ""


def test_it_has_the_functions_of_a_node_and_no_others(folder):
    others = r"decree_(log|broadcast|synod|groups?|sim|hub|transport|registers?)_|decree_storage_check"
    wanted = {name for name in exported(BUILD / "libdecree.so") if not re.match(others, name)}
    assert {name for name in exported(folder / "libdecree.a") if not name.startswith("libdecree_")} == wanted


@pytest.mark.parametrize("part", [*SCRIPT["PARTS"], "sim"][1:])
def test_only_the_node_names_functions_of_missing_parts(part):
    sources = set(SCRIPT["find_sources"](["library", "without_tls", *{part} & {"sim"}]))
    node, _ = SCRIPT["choose"](sources - SCRIPT["expand"](SCRIPT["SOURCES"]["sim"]), {"node"})
    files, absent = SCRIPT["choose"](sources, {"node", part, *SCRIPT["NEEDS"].get(part, ())})
    added = set(files) - set(node)
    assert added and not {name for path in added for name in SCRIPT["names_used"](path)} & set(absent)


def test_cmake_passes_the_choice_on(folder, tmp_path):
    run("cmake", "-S", SOURCE, "-B", tmp_path, "-G", "Ninja", "-DDECREE_ONLY=node")
    assert (tmp_path / "plain/FILES").read_text() == (folder / "FILES").read_text()


def test_an_unknown_part_is_refused(tmp_path):
    refusal = subprocess.run([COMMAND, tmp_path, "--only", "node,logs"], capture_output=True, text=True)
    assert refusal.returncode == 2 and "'logs' is not a part; choose from node, registers" in refusal.stderr
