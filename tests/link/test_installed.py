# SPDX-License-Identifier: MIT
"""The installed library, moved away from its prefix, serves pkg-config and CMake. No other package's .pc file is visible."""
import json
import shutil
from pathlib import Path

import pytest

from linking import BUILD, HEADERS, HERE, RELEASE, SOURCE, STRICT, exported, needed, run


@pytest.fixture(scope="module")
def libdir(tmp_path_factory):
    """Copies the files that Meson would install, and returns the folder of the libraries. It does not run `meson install`,
    which would overwrite the build's list of files to uninstall."""
    root = tmp_path_factory.mktemp("moved")
    for source, target in json.loads((BUILD / "meson-info/intro-installed.json").read_text()).items():
        if target.endswith((".h", ".a", ".pc", ".cmake", ".so.1")):
            (root / target[1:]).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(source, root / target[1:])
    folder = next(root.rglob("libdecree.a")).parent
    (folder / "libdecree.so").symlink_to("libdecree.so.1")
    for path in folder.glob("pkgconfig/*.pc"):
        path.write_text(path.read_text().replace("=/", f"={root}/"))
    return folder


def pkg_config(libdir, *arguments):
    return run("pkg-config", *arguments, PKG_CONFIG_LIBDIR=libdir / "pkgconfig", PKG_CONFIG_PATH="").split()


def test_all_headers_and_functions_are_installed(libdir):
    includedir = Path(*pkg_config(libdir, "--variable=includedir", "decree"))
    assert sorted(path.name for path in includedir.glob("decree/*")) == [path.name for path in HEADERS]
    assert exported(libdir / "libdecree.a") == exported(libdir / "libdecree.so")


def test_the_example_in_cpp(libdir, tmp_path):
    flags = pkg_config(libdir, "--cflags", "--libs", "decree")
    run("g++", "-std=c++23", *STRICT, SOURCE / "examples/seats.cpp", *flags, cwd=tmp_path)
    assert run(tmp_path / "a.out", LD_LIBRARY_PATH=libdir) == "A1: order 1\nA1: order 1\nA2: order 3\n"


@pytest.mark.parametrize("arguments", [["decree-static"], ["--static", "decree"]])
def test_a_static_node_carries_no_simulator(libdir, arguments, tmp_path):
    flags = ["-l:libdecree.a" if flag == "-ldecree" else flag for flag in pkg_config(libdir, "--cflags", "--libs", *arguments)]
    run("cc", HERE / "parent/member.c", *flags, cwd=tmp_path)
    assert run("./a.out", "n1", "n1", input="x\n", cwd=tmp_path) == "1\n"
    assert " sim_" in run("nm", libdir / "libdecree.a")
    assert " sim_" not in run("nm", tmp_path / "a.out")


def test_cores_and_version_need_no_other_library(libdir, tmp_path):
    program = """
        #include <stdio.h>
        #include <decree/paxos.h>
        #include <decree/version.h>
        int main(void) { printf("%s %d %s", decree_version(), decree_version_number(), decree_message_name(DECREE_P1A)); }
    """
    run("cc", *pkg_config(libdir, "--cflags", "decree"), "-xc", "-", "-xnone", "-Wl,-u,decree_paxos_open", libdir / "libdecree.a",
        input=program, cwd=tmp_path)
    major, minor, patch = map(int, RELEASE.split("."))
    assert run(tmp_path / "a.out") == f"{RELEASE} {major * 1000000 + minor * 1000 + patch} p1a"


def test_the_simulator_needs_no_other_library(libdir, tmp_path):
    run("cc", *pkg_config(libdir, "--cflags", "decree"), SOURCE / "examples/sim_bank.c", libdir / "libdecree.a", cwd=tmp_path)
    assert needed(tmp_path / "a.out") == {"c"}


def test_cmake(libdir, tmp_path):
    run("cmake", "-GNinja", "-S", HERE / "cmake", "-B", tmp_path, f"-DRELEASE={RELEASE}", f"-DCMAKE_PREFIX_PATH={libdir}/cmake",
        "-DCMAKE_FIND_USE_CMAKE_SYSTEM_PATH=OFF", PKG_CONFIG_LIBDIR=libdir / "pkgconfig", PKG_CONFIG_PATH="")
    run("ninja", "-C", tmp_path)
    for count, program in enumerate(["decree_decree", "decree_static", "PkgConfig_DECREE"], 1):
        assert ("decree" in needed(tmp_path / program)) == (program != "decree_static")
        assert run(tmp_path / program, "n1", "n1", input="x\n", cwd=tmp_path) == f"{count}\n"
