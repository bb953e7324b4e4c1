# SPDX-License-Identifier: MIT
"""Tests what docs/embedding/bindings.md promises to those who bind the library to another language."""
import contextlib
import re
import shutil
import subprocess

import pytest

from linking import BUILD, HEADERS, SOURCE, ask, run
from ports import free_ports

# This program declares decree_node_open() itself, by its plain symbol, as a binding does. It passes the options of this
# release.
BY_HAND = r"""
#include <stdio.h>
#include <string.h>
#include <decree/node.h>

int plain_open(struct decree_node **, const struct decree_node_options *, char **) __asm__("decree_node_open");

static void *apply(void *context, decree_slot slot, const uint8_t *data, uint32_t size) { return context; }
static int save(void *context, void **ret_data, size_t *ret_size) { return DECREE_NOMEM; }
static int load(void *context, const void *data, size_t size) { return 0; }
DECREE_MACHINE(saving_machine, apply, save, load)

int main(int argc, char **argv)
{
    struct decree_node_options options = {.cluster = argv[1], .machine.apply = apply, .tls.certs_dir = "certs"};
    struct decree_node *node;
    char *why = NULL;

    if (argc > 2)
        options.machine = saving_machine(NULL);
    if (plain_open(&node, &options, &why) != 0)
        return puts(why), 1;
    decree_node_close(node);
}
"""


@pytest.fixture(scope="module")
def by_hand(tmp_path_factory):
    program = tmp_path_factory.mktemp("bindings") / "by_hand"
    run("cc", f"-I{SOURCE}/include", "-x", "c", "-", "-o", program, f"-L{BUILD}", f"-Wl,-rpath,{BUILD}", "-ldecree",
        input=BY_HAND)
    return program


def test_the_old_entry_refuses_later_options_that_it_can_recognise(by_hand):
    assert "must call decree_node_open_with" in run(by_hand, "n1", "saves", status=1)


def test_the_old_entry_warns_when_tls_may_be_lost(by_hand):
    def warnings(cluster):
        return subprocess.run([by_hand, cluster], capture_output=True, text=True, check=True).stderr

    assert re.search("warn old_entry_used .*no TLS.*decree_node_open_with", warnings(f"n1=127.0.0.1:{free_ports(1)[0]}"))
    assert "old_entry_used" not in warnings("n1")


def test_the_page_names_each_function_whose_symbol_differs():
    headers = "".join(path.read_text() for path in HEADERS)
    differing = re.findall(r"(\w+)\([^;{}()]*\)\s+DECREE_SYMBOL", headers)
    differing += re.findall(r"^static inline .*?(\w+)\(", headers, re.M)
    page = (SOURCE / "docs/embedding/bindings.md").read_text()
    assert "decree_node_open" in differing and [name for name in differing if f"`{name}()`" not in page] == []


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
