# SPDX-License-Identifier: MIT
"""Tests what docs/embedding/bindings.md promises to those who bind the library to another language."""
import contextlib
import re
import shutil
import subprocess

import pytest

from linking import BUILD, HEADERS, SOURCE, ask, run
from ports import free_ports


def test_each_function_of_the_headers_is_a_symbol():
    assert [path.name for path in HEADERS if re.search(r"^static ", path.read_text(), re.M)] == []


@pytest.mark.skipif(shutil.which("go") is None, reason="Go is not installed (golang-go)")
def test_three_counters_in_go_agree_and_survive_a_kill(tmp_path):
    (tmp_path / "decree.pc").write_text(f"Name: decree\nDescription:\nVersion: 0\nCflags: -I{SOURCE}/include\n"
                                        f"Libs: -L{BUILD} -Wl,-rpath,{BUILD} -ldecree\n")
    run("go", "build", SOURCE / "examples/go/counter.go", cwd=tmp_path, PKG_CONFIG_PATH=tmp_path,
        GOCACHE=BUILD / "tests/go/go-cache", GOFLAGS="", GOPATH=tmp_path / "go", CGO_ENABLED="1")
    cluster = ",".join(f"n{number}=127.0.0.1:{port}" for number, port in enumerate(free_ports(3), 1))
    with contextlib.ExitStack() as stack:
        def start(name):
            member = subprocess.Popen(["./counter", name, cluster], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True,
                                      cwd=tmp_path)
            stack.enter_context(member)
            stack.callback(member.kill)
            return member

        n1, n2, n3 = start("n1"), start("n2"), start("n3")
        assert [ask(n1, "5"), ask(n2, "-2"), ask(n3, "10")] == ["5", "3", "13"]
        n3.kill()
        n3.wait()
        assert ask(start("n3"), "1") == "14"
