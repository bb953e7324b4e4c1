# SPDX-License-Identifier: MIT
"""Helpers for the tests that build programs against the library as users do."""
import os
import re
import subprocess
from pathlib import Path

HERE = Path(__file__).resolve().parent
SOURCE = HERE.parents[1]
BUILD = Path(os.environ["DECREE_BUILD"])
RELEASE = os.environ["DECREE_RELEASE"]
HEADERS = sorted((SOURCE / "include/decree").glob("*.h"))
STRICT = ["-Wall", "-Wextra", "-Wpedantic", "-Wshadow", "-Wconversion", "-Wundef", "-Werror"]

# Meson points this at the build's own library, which would hide the one under test.
os.environ.pop("LD_LIBRARY_PATH", None)


def run(*command, status=0, input="", cwd=None, **variables):
    result = subprocess.run(command, input=input, cwd=cwd, env=dict(os.environ, LC_ALL="C.UTF-8", **variables),
                            capture_output=True, text=True)
    assert result.returncode == status, result.stdout + result.stderr
    return result.stdout


def needed(path):
    """Returns the shared libraries that a file depends on, such as {"uv", "c"}."""
    return set(re.findall(r"\(NEEDED\).*\[lib(.*)\.so", run("readelf", "-d", path)))


def exported(library):
    listing = run("nm", "-g" if library.suffix == ".a" else "-D", "--defined-only", library)
    return set(re.findall(r"^\S+ [B-Z] (\w+)", listing, re.MULTILINE))


def make_repository(folder):
    """Makes a git repository of the sources as they are now, committed or not."""
    git = ["git", f"--git-dir={folder}", f"--work-tree={SOURCE}", "-c", "user.name=test", "-c", "user.email=test@example.org",
           "-c", "commit.gpgsign=false", "-c", "core.compression=0"]
    run("git", "init", "--bare", folder)
    run(*git, "add", "src", "packaging", "include", "scripts", "meson.build", "meson_options.txt", "decree.map",
        "CMakeLists.txt", "LICENSE", "pyproject.toml", "python", cwd=SOURCE)
    run(*git, "commit", "-m", "sources", cwd=SOURCE)


def ask(member, line):
    print(line, file=member.stdin, flush=True)
    return member.stdout.readline().strip()
