# SPDX-License-Identifier: MIT
"""The build backend (PEP 517) for the whole repository: it compiles the C library, and puts it into the wheel.

The library has the transport tcp and the simulator. It has TLS if OpenSSL's headers are installed.
The build uses the variables CC, CFLAGS and LDFLAGS.
"""
import contextlib
import os
import shlex
import subprocess
import sys
import sysconfig
import tempfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pip_backend
from decree._library import SONAME

SOURCE = Path(__file__).resolve().parents[1]
NEEDS = """decree's C library needs the headers of libuv and xxHash.
On Debian: apt install libuv1-dev libxxhash-dev"""


def compiler_name() -> list[str]:
    return shlex.split(os.environ.get("CC", "cc"))


def compiler() -> list[str]:
    return [*compiler_name(), "-std=gnu23", "-O2", "-fPIC", "-w", *shlex.split(os.environ.get("CFLAGS", ""))]


def compiles(text: str) -> bool:
    command = [*compiler(), "-fsyntax-only", "-x", "c", "-"]
    return subprocess.run(command, input=text.encode(), capture_output=True).returncode == 0


def build_library(folder: Path) -> bytes:
    if subprocess.run(["sh", SOURCE / "scripts/check-compiler", *compiler_name()]).returncode != 0:
        sys.exit(1)
    if not compiles("#include <uv.h>\n#include <xxhash.h>\n"):
        sys.exit(NEEDS)
    has_tls = compiles("#include <openssl/ssl.h>\n#if OPENSSL_VERSION_MAJOR < 3\n#error\n#endif\n")
    if not has_tls:
        print("decree is built without TLS, because the headers of OpenSSL 3 are missing (libssl-dev).", file=sys.stderr)
    subprocess.run([sys.executable, SOURCE / "scripts/plain-sources", folder, "--sim", "--units", "--cc", shlex.join(compiler()),
                    *(["--tls"] if has_tls else [])], check=True)
    hardening = subprocess.check_output([sys.executable, SOURCE / "scripts/hardening", *compiler()], text=True).split("\n")

    def compile_one(source: Path) -> str:
        subprocess.run([*compiler(), *hardening[0].split(), "-c", source.name], cwd=folder, check=True)
        return source.with_suffix(".o").name

    with ThreadPoolExecutor(os.cpu_count()) as pool:
        objects = list(pool.map(compile_one, sorted(folder.glob("*.c"))))
    # Link the library so that it is never unloaded, because OpenSSL keeps a callback into it.
    rules = ["-Wl,-z,nodelete", "-Xlinker", f"--version-script={SOURCE}/decree.map"]
    rules += hardening[1].split()
    subprocess.run([*compiler(), "-shared", "-o", SONAME, *objects, *rules, *shlex.split(os.environ.get("LDFLAGS", "")),
                    "-luv", "-pthread", *(["-lssl", "-lcrypto"] if has_tls else [])], cwd=folder, check=True)
    return (folder / SONAME).read_bytes()


def build_wheel(wheel_directory: str, config_settings: object = None, metadata_directory: object = None) -> str:
    with tempfile.TemporaryDirectory() as folder:
        files = {f"decree/{SONAME}": build_library(Path(folder))}
        # The library contains the code of this header, whose first comment is its licence.
        comment, end, _ = Path(folder, "xxhash.h").read_bytes().partition(b"*/\n")
        files[f"{pip_backend.NAME}.dist-info/LICENSE.xxhash"] = comment + end
    platform = sysconfig.get_platform().replace("-", "_").replace(".", "_")
    wheel_directory = os.path.abspath(wheel_directory)
    with contextlib.chdir(SOURCE / "python"):
        return pip_backend.write_wheel(wheel_directory, pip_backend.read_files() | files, platform)


def build_sdist(sdist_directory: str, config_settings: object = None) -> str:
    patterns = ["decree.map", "pyproject.toml", "scripts/plain-sources", "scripts/hardening", "scripts/check-compiler",
                "include/decree/*.h", "src/**/*.[ch]", "python/pyproject.toml", "python/pip_*.py", "python/decree/*.py",
                "python/decree/py.typed"]
    files = {str(path.relative_to(SOURCE)): path.read_bytes() for pattern in patterns for path in sorted(SOURCE.glob(pattern))}
    sdist_directory = os.path.abspath(sdist_directory)
    with contextlib.chdir(SOURCE / "python"):
        return pip_backend.write_sdist(sdist_directory, files)
