# SPDX-License-Identifier: MIT
"""The ways to take the library without Meson: a folder of plain sources, CMake's FetchContent, and pip."""
import re
import subprocess
import sys

import pytest

from hardened import lacks
from linking import BUILD, HERE, SOURCE, exported, make_repository, needed, run
from ports import free_ports

COMMAND = SOURCE / "scripts/plain-sources"
MEMBER = HERE / "parent/member.c"


def inner_names(*objects):
    """Returns the global symbols that could collide with those of a program."""
    names = re.findall(r"^\S+ [B-Z] (\w+)", run("nm", "-g", "--defined-only", *objects), re.MULTILINE)
    assert "decree_node_open" in names
    return [name for name in names if not name.startswith(("decree_", "libdecree_"))]


def test_plain_sources_need_no_option_and_only_libuv(tmp_path):
    assert "sources" in run(COMMAND, "a folder", cwd=tmp_path)
    folder = tmp_path / "a folder"
    assert run("sh", "-c", "cc -c *.c 2>&1", cwd=folder) == ""
    objects = sorted(folder.glob("*.o"))
    assert inner_names(*objects) == []
    run("cc", "-I", folder, MEMBER, *objects, "-luv", "-pthread", "-o", "member", cwd=tmp_path)
    assert needed(tmp_path / "member") == {"uv", "c"}
    for count in ("1\n", "2\n"):
        assert run("./member", "n1", f"n1=127.0.0.1:{free_ports(1)[0]}", input="a\n", cwd=tmp_path) == count


def test_plain_sources_replace_only_their_own_files(tmp_path):
    run(COMMAND, tmp_path / "decree", "--tls")
    (tmp_path / "decree/Makefile").write_text("mine")
    written = (tmp_path / "decree/paxos-paxos.c").stat().st_mtime_ns
    run(COMMAND, tmp_path / "decree")
    assert not list(tmp_path.glob("decree/tls-tls_*.c")) and (tmp_path / "decree/Makefile").read_text() == "mine"
    assert (tmp_path / "decree/paxos-paxos.c").stat().st_mtime_ns == written

    refusal = subprocess.run([COMMAND, tmp_path], capture_output=True, text=True)
    assert refusal.returncode == 1 and "has other files" in refusal.stderr
    assert [path.name for path in tmp_path.iterdir()] == ["decree"]


def test_fetch_content_builds_the_repository_for_a_strict_parent(tmp_path):
    make_repository(tmp_path / "decree.git")
    (tmp_path / "CMakeLists.txt").write_text(f"""
cmake_minimum_required(VERSION 3.16)
project(user C)
add_compile_options(-Wall -Wextra -Werror -DNDEBUG)
include(FetchContent)
FetchContent_Declare(decree GIT_REPOSITORY {tmp_path}/decree.git GIT_TAG HEAD)
FetchContent_MakeAvailable(decree)
add_executable(member {MEMBER})
target_link_libraries(member PRIVATE decree::decree)
add_library(mine STATIC {MEMBER})
target_link_libraries(mine PRIVATE decree::decree)
install(TARGETS mine decree EXPORT mine)
install(EXPORT mine DESTINATION lib/cmake)
""")
    run("cmake", "-B", "build", "-G", "Ninja", cwd=tmp_path, CFLAGS="-pipe")
    run("cmake", "--build", "build", cwd=tmp_path)
    library = tmp_path / "build/_deps/decree-build/libdecree.a"
    assert inner_names(library) == [] and exported(BUILD / "libdecree.so") <= exported(library)
    assert "__assert_fail" in run("nm", library)
    assert run("build/member", "n1", "n1", input="a\n", cwd=tmp_path) == "1\n"
    assert "certs" in run("build/member", "n2", f"n2=127.0.0.1:{free_ports(1)[0]}", "tls", status=1, cwd=tmp_path)


def test_fetch_content_plans_a_hardened_shared_library(tmp_path):
    run("cmake", "-S", SOURCE, "-B", tmp_path, "-G", "Ninja", "-DBUILD_SHARED_LIBS=ON", "-DCMAKE_BUILD_TYPE=Release")
    *compiling, linking = run("ninja", "-C", tmp_path, "-t", "commands", "decree").splitlines()[:-1]
    assert all("-fstack-protector-strong" in command for command in compiling) and "-Wl,-z,relro -Wl,-z,now" in linking


def test_pip_installs_the_repository_with_the_library_inside(tmp_path, monkeypatch):
    pytest.importorskip("ensurepip", reason="pip is not installed (python3-venv)")
    monkeypatch.delenv("DECREE_LIBRARY", raising=False)
    make_repository(tmp_path / "decree.git")
    run(sys.executable, "-m", "venv", "venv", cwd=tmp_path)
    install = ["venv/bin/pip", "--isolated", "install", "--no-index", "--no-cache-dir", f"git+file://{tmp_path}/decree.git"]
    assert "decree needs GCC 16 or clang 22" in run("sh", "-c", '"$@" 2>&1', "sh", *install, status=1, cwd=tmp_path, CC="false")

    run(*install, cwd=tmp_path, CFLAGS="-O0")
    program = "import decree; print(decree.Log().append(b''), decree._library.library()._name)"
    library, = tmp_path.glob("venv/lib/*/site-packages/decree/libdecree.so.1")
    assert run("venv/bin/python", "-c", program, cwd=tmp_path) == f"1 {library}\n"
    notice, = tmp_path.glob("venv/lib/*/site-packages/decree-*.dist-info/LICENSE.xxhash")
    assert "Redistributions in binary form" in notice.read_text()
    assert needed(library) >= {"uv", "ssl"} and exported(library) == exported(BUILD / "libdecree.so")
    assert lacks(library, optimised=False) == []
