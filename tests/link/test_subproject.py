# SPDX-License-Identifier: MIT
"""One build of parent/, which fetches decree by a wrap file and builds it with the transport tcp alone."""
import contextlib
import json
import re
import shutil
import subprocess
from pathlib import Path

import pytest

from linking import BUILD, HEADERS, HERE, SOURCE, ask, exported, make_repository, needed, run
from ports import free_ports


def every_function():
    """Returns a C++ program that refers to each function that the full library exports and the headers declare."""
    names = exported(BUILD / "libdecree.so") & set(re.findall(r"(\w+)\(", "".join(path.read_text() for path in HEADERS)))
    assert {"decree_node_open", "decree_sim_fail"} <= names
    return "".join([*(f"#include <decree/{path.name}>\n" for path in HEADERS),
                    *(f"auto *use_{name} = &{name};\n" for name in sorted(names)), "int main() {}\n"])


@pytest.fixture(scope="module")
def build(tmp_path_factory):
    folder = tmp_path_factory.mktemp("subproject")
    parent = shutil.copytree(HERE / "parent", folder / "parent")
    make_repository(folder / "decree.git")
    (parent / "every_function.cpp").write_text(every_function())
    (parent / "subprojects").mkdir()
    (parent / "subprojects/decree.wrap").write_text(
        f"[wrap-git]\nurl = file://{folder}/decree.git\nrevision = HEAD\n\n[provide]\ndependency_names = decree\n")
    shutil.copy(Path(run("pkg-config", "--variable=pcfiledir", "libuv").strip()) / "libuv.pc", folder)
    run("meson", "setup", "build", "--buildtype=plain", "--force-fallback-for=decree", cwd=parent,
        PKG_CONFIG_LIBDIR=folder, PKG_CONFIG_PATH="", CMAKE="false", CC="cc", CXX="c++", CFLAGS="-pipe")
    run("ninja", "-C", parent / "build")
    return parent / "build"


def introspect(build, name):
    return json.loads((build / f"meson-info/intro-{name}.json").read_text())


def test_only_libuv_and_xxhash_are_used(build):
    assert needed(build / "subprojects/decree/libdecree.so") == needed(build / "member_static") == {"uv", "c"}
    used = run("ninja", "-C", build, "-t", "deps") + (build / "build.ninja").read_text()
    assert "/xxhash.h" in used
    assert not re.findall(r"openssl/|nghttp2|llhttp|http_parser\.|protobuf-c|protoc\b|jansson|yaml\.h|zlib|cmocka", used)


def test_the_parent_gets_only_the_library(build):
    assert not [target for target in introspect(build, "targets") if target["subproject"] and target["type"] == "executable"]
    assert introspect(build, "tests") == []
    assert all("libdecree.so" in path for path in introspect(build, "installed").values())
    for entry in json.loads((build / "compile_commands.json").read_text()):
        if not entry["output"].startswith("subprojects/"):
            assert set(re.findall(r"subprojects/decree\S*", entry["command"])) == {"subprojects/decree/include"}


def test_the_plain_sources_are_those_that_meson_compiles(build, tmp_path):
    run(SOURCE / "scripts/plain-sources", tmp_path, "--sim")
    files = [Path(entry["file"]) for entry in json.loads((build / "compile_commands.json").read_text())]
    # Meson also describes the code of --auto-join and of `decree synod`, which only the program links.
    compiled = {f"{path.parent.name}-{path.name}" for path in files
                if "subprojects" in path.parts and not re.search("replicas|origins|synod_host", str(path))}
    assert {path.name for path in tmp_path.glob("*.c")} == compiled


@pytest.mark.parametrize("name", ["libdecree.so", "libdecree.a"])
def test_the_functions_are_those_of_a_whole_build(build, name):
    assert exported(build / "subprojects/decree" / name) == exported(BUILD / "libdecree.so")


def test_asserts_stay_in_every_layer(build):
    # Two libraries have no asserts: libos.a, and libtls.a, which is built without TLS here.
    layers = [path for path in build.glob("subprojects/decree/src/**/lib*.a") if path.name not in ("libtls.a", "libos.a")]
    assert layers and all("__assert_fail" in run("nm", path) for path in layers)


@pytest.mark.parametrize("scheme, word, option", [
    ("", "http", "-Dtransports"), ("", "grpc", "-Dtransports"),
    ("", "tls", "-Dtls=enabled"), ("https://", "tcp", "-Dtls=enabled"),
])
def test_a_missing_part_is_refused_before_a_folder_is_made(build, scheme, word, option, tmp_path):
    assert option in run(build / "member", "n1", f"n1={scheme}127.0.0.1:{free_ports(1)[0]}", word, status=1, cwd=tmp_path)
    assert not list(tmp_path.iterdir())


def test_small_members_found_and_join_a_cluster_with_a_whole_one(build, tmp_path):
    n1, n2, n3 = (f"n{number}=127.0.0.1:{port}" for number, port in enumerate(free_ports(3), 1))
    with contextlib.ExitStack() as stack:
        def start(*command):
            member = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, cwd=tmp_path)
            stack.enter_context(member)
            stack.callback(member.kill)
            return member

        whole = start(BUILD / "tests/link/member", "n1", f"{n1},{n2}")
        small = start(build / "member", "n2", f"{n1},{n2}")
        assert [ask(whole, "a"), ask(small, "b"), ask(whole, n3)] == ["1", "2", "added"]
        assert ask(start(build / "member_static", "n3", f"{n1},{n2},{n3}", "join"), "c") == "3"


@pytest.mark.parametrize("options, advice", [
    (["-Dtransports=tcp", "-Dprogram=enabled"], "needs -Dtransports=tcp,http,grpc"),
    (["-Dprogram=disabled", "-Dtests=enabled"], "need -Dprogram=enabled"),
])
def test_options_that_contradict_each_other(options, advice, tmp_path):
    assert advice in run("meson", "setup", tmp_path, SOURCE, *options, status=1)
