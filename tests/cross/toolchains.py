# SPDX-License-Identifier: MIT
"""Compilers, libraries and emulators for other machines, each set in a folder of its own."""
import os
import platform
import shlex
import shutil
import subprocess
from dataclasses import dataclass, field
from pathlib import Path

from debian import Archive, Unavailable, output

ROOT = Path(__file__).resolve().parents[2]
JOBS = str(len(os.sched_getaffinity(0)))
CCACHE = ["ccache"] if shutil.which("ccache") else []


@dataclass
class Machine:
    triple: str
    cpu_family: str  # in Meson's spelling
    endian: str
    qemu: str


MACHINES = {  # The keys are Debian's names of architectures.
    "arm64": Machine("aarch64-linux-gnu", "aarch64", "little", "qemu-aarch64"),
    "armhf": Machine("arm-linux-gnueabihf", "arm", "little", "qemu-arm"),
    "s390x": Machine("s390x-linux-gnu", "s390x", "big", "qemu-s390x"),
    "powerpc": Machine("powerpc-linux-gnu", "ppc", "big", "qemu-ppc"),
}
LIBRARIES = ["libc6-dev", "libatomic1", "libuv1-dev", "libnghttp2-dev", "libprotobuf-c-dev", "libjansson-dev", "libxxhash-dev",
             "libssl-dev", "zlib1g-dev", "libzstd-dev", "libcrypt-dev", "libyaml-dev", "libcmocka-dev"]


@dataclass
class Toolchain:
    cc: list[str]
    runner: list[str] = field(default_factory=list)  # the command, such as an emulator, that runs the built programs
    options: list[str] = field(default_factory=list)  # further options for `meson setup`


def quietly(*command: object, cwd: Path | None = None) -> None:
    """Runs a command, and shows its output only if it fails."""
    result = subprocess.run([str(word) for word in command], cwd=cwd, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    if result.returncode != 0:
        print(result.stdout)
        result.check_returncode()


def write_script(path: Path, text: str) -> str:
    path.parent.mkdir(parents=True, exist_ok=True)
    # Write the script only if it differs, because a new modification time would invalidate the compiler's cache.
    if not path.exists() or path.read_text() != f"#!/bin/sh\n{text}\n":
        path.write_text(f"#!/bin/sh\n{text}\n")
        path.chmod(0o755)
    return str(path)


def cross_file(root: Path, machine: Machine, binaries: dict[str, list[str]], properties: dict[str, str]) -> list[str]:
    lines = ["[binaries]", *(f"{name} = {words}" for name, words in binaries.items()), "pkgconfig = 'pkg-config'",
             "[properties]", *(f"{name} = {value}" for name, value in properties.items()),
             "[host_machine]", "system = 'linux'", f"cpu_family = '{machine.cpu_family}'", f"cpu = '{machine.cpu_family}'",
             f"endian = '{machine.endian}'"]
    (root / "cross.ini").write_text("\n".join(lines) + "\n")
    return ["--cross-file", str(root / "cross.ini")]


def foreign(cache: Path, architecture: str, with_updates: bool = False) -> Toolchain:
    """Returns clang with Debian's libraries for that architecture. Debian has only the C library for powerpc."""
    machine, root = MACHINES[architecture], cache / architecture / "root"
    native = output("dpkg", "--print-architecture").strip() if shutil.which("dpkg") else ""
    if shutil.which(machine.qemu) is None:
        raise Unavailable(f"{machine.qemu} is missing; Debian has it in qemu-user")
    if native == architecture:
        raise Unavailable("it is this machine's own architecture, which `make test` covers")
    if not (root / "whole").exists():
        tools = Archive(cache, native)
        # Of Debian's cross compiler, clang needs only the start files and libgcc.
        names = [name for name in tools.with_dependencies(f"gcc-{machine.triple}", f"libc6-dev-{architecture}-cross")
                 if name.startswith("libgcc-") and "-cross" in name
                 or architecture == "powerpc" and name.startswith(("libc6-", "linux-", "libatomic")) and name.endswith("-cross")]
        tools.unpack(names, root)
        if architecture != "powerpc":
            libraries = Archive(cache, architecture, with_updates)
            parser = "libllhttp-dev" if Path("/usr/include/llhttp.h").exists() else "libhttp-parser-dev"
            libraries.unpack(libraries.with_dependencies(*LIBRARIES, parser), root)
        (root / "whole").touch()
    clang = ["clang-22", f"--target={machine.triple}", f"--sysroot={root}",
             "--start-no-unused-arguments", "-fuse-ld=lld", "--end-no-unused-arguments"]
    cc = [*CCACHE, write_script(root / "tools/clang", f'exec {shlex.join(clang)} "$@"')]
    tool = {name: [f"llvm-{name}-22"] for name in ("ar", "nm", "objcopy", "strip")}
    runner = [machine.qemu, "-L", str(root)]
    options = cross_file(root, machine, {"c": cc, "exe_wrapper": runner, **tool},
                         {"sys_root": repr(str(root)), "needs_exe_wrapper": "true",
                          "pkg_config_libdir": repr(f"{root}/usr/lib/{machine.triple}/pkgconfig:{root}/usr/share/pkgconfig")})
    return Toolchain(cc, runner, options)


# ---- musl: Debian has the C library alone, so the other libraries are built from its sources ----

CMAKE_LIBRARIES = {
    "libuv1": ["-DLIBUV_BUILD_TESTS=OFF", "-DBUILD_TESTING=OFF"],
    "cmocka": ["-DWITH_EXAMPLES=OFF"],
    "jansson": ["-DJANSSON_BUILD_DOCS=OFF", "-DJANSSON_WITHOUT_TESTS=ON", "-DJANSSON_EXAMPLES=OFF"],
    "nghttp2": ["-DENABLE_LIB_ONLY=ON", "-DENABLE_DOC=OFF", "-DBUILD_TESTING=OFF"],
}
# Each Debian source package maps to: its name for pkg-config, its sources, its headers, their folder, and compiler flags.
PLAIN_LIBRARIES = {
    "protobuf-c": ("libprotobuf-c", "protobuf-c/protobuf-c.c", "protobuf-c/protobuf-c.h", "protobuf-c", []),
    "http-parser": ("http_parser", "http_parser.c", "http_parser.h", "", ["-DHTTP_PARSER_STRICT=0"]),
    # Debian leaves crypt_r() out of its musl.
    "musl": ("libcrypt", "src/crypt/crypt_*.c", "include/crypt.h", "",
             ["-include", "TREE/src/include/crypt.h", "-Dhidden=",
              "-Dweak_alias(old,new)=extern __typeof(old) new __attribute__((alias(#old)))"]),
    "zlib": ("zlib", "*.c", "z[lc][io][bn]*.h", "", ["-DHAVE_UNISTD_H"]),
    "libyaml": ("yaml-0.1", "src/*.c", "include/yaml.h", "", ['-DYAML_VERSION_STRING="0"', "-DYAML_VERSION_MAJOR=0",
                                                              "-DYAML_VERSION_MINOR=0", "-DYAML_VERSION_PATCH=0"]),
}
# gnulib's argp expects these definitions, which its configure script would make.
ARGP_HEAD = """
#define _GL_CONFIG_H_INCLUDED 1
#define _GL_INLINE_HEADER_BEGIN
#define _GL_INLINE_HEADER_END
#define _GL_INLINE inline
#define _GL_EXTERN_INLINE extern inline
#define _GL_ATTRIBUTE_FORMAT(what) __attribute__((__format__ what))
#define _GL_ATTRIBUTE_SPEC_PRINTF_SYSTEM __printf__
#define _GL_ATTRIBUTE_PURE
#define _GL_ATTRIBUTE_DEALLOC(function, argument)
#define _GL_ARG_NONNULL(arguments)
#define _GL_UNUSED
"""
ARGP_CONFIG = """#define _GNU_SOURCE 1
#include <stdalign.h>
#include <stdbool.h>
#define _GL_CMP(a, b) (((a) > (b)) - ((a) < (b)))
#define HAVE_DECL_PROGRAM_INVOCATION_NAME 1
#define HAVE_DECL_PROGRAM_INVOCATION_SHORT_NAME 1
#define HAVE_DECL_STRERROR_R 0
#define __getopt_argv_const const
"""


def static_library(cc: list[str], prefix: Path, name: str, sources: list[Path], flags: list[str]) -> None:
    objects = prefix / "objects" / name
    objects.mkdir(parents=True, exist_ok=True)
    quietly(*cc, "-c", "-w", "-fPIC", f"-I{prefix}/include", *flags, *sources, cwd=objects)
    quietly("ar", "rcs", prefix / f"lib/lib{name}.a", *objects.glob("*.o"))


def build_plain(cc: list[str], prefix: Path, package: str, tree: Path) -> None:
    name, sources, headers, folder, flags = PLAIN_LIBRARIES[package]
    (prefix / "include" / folder).mkdir(exist_ok=True)
    for header in tree.glob(headers):
        shutil.copy(header, prefix / "include" / folder)
    static_library(cc, prefix, name, sorted(tree.glob(sources)), [flag.replace("TREE", str(tree)) for flag in flags])
    version = next(tree.parent.glob("*.orig.tar.*")).name.split("_")[1].split(".orig")[0]
    (prefix / f"lib/pkgconfig/{name}.pc").write_text(f"Name: {name}\nDescription: {name}\nVersion: {version}\n"
                                                     f"Libs: -L{prefix}/lib -l{name}\n")


def build_cmake(cc: list[str], prefix: Path, package: str, tree: Path) -> None:
    folder = prefix / "objects" / package
    quietly("cmake", "-GNinja", "-S", tree, "-B", folder, f"-DCMAKE_C_COMPILER={cc[0]}", f"-DCMAKE_INSTALL_PREFIX={prefix}",
            "-DCMAKE_INSTALL_LIBDIR=lib", "-DCMAKE_POSITION_INDEPENDENT_CODE=ON", *CMAKE_LIBRARIES[package])
    quietly("ninja", "-C", folder, "-j", JOBS, "install")


def build_openssl(cc: list[str], prefix: Path, package: str, tree: Path) -> None:
    folder = prefix / "objects" / package
    folder.mkdir(parents=True, exist_ok=True)
    unused = ("shared tests asm engine legacy module cms ct ts srp cmp sm2 sm3 sm4 aria bf camellia cast idea md4 mdc2 rc2 rc4 "
              "seed whirlpool ec2m dtls comp")
    if not (folder / "Makefile").exists():
        quietly(tree / "Configure", f"CC={cc[0]}", "CFLAGS=-O0", f"--prefix={prefix}", "--libdir=lib",
                *(f"no-{name}" for name in unused.split()), cwd=folder)
    quietly("make", "-j" + JOBS, "install_dev", cwd=folder)


def build_argp(cc: list[str], prefix: Path, gnulib: Path) -> None:
    (prefix / "include/argp.h").write_text(ARGP_HEAD + (gnulib / "argp.h").read_text())
    folder = prefix / "objects/argp"
    folder.mkdir(parents=True, exist_ok=True)
    (folder / "config.h").write_text(ARGP_HEAD + ARGP_CONFIG)
    names = "argp-ba argp-eexst argp-fmtstream argp-fs-xinl argp-help argp-parse argp-pv argp-pvh argp-xinl getopt getopt1"
    static_library(cc, prefix, "argp", [gnulib / f"{name}.c" for name in [*names.split(), "basename-lgpl"]],
                   ["-DHAVE_CONFIG_H", "-I.", "-idirafter", str(gnulib)])


def musl(cache: Path) -> Toolchain:
    """Returns a toolchain with musl for this machine's processor, so its programs need no emulator."""
    root, cpu = cache / "musl/root", platform.machine()
    prefix, sources = root / "local", Archive(cache, "source")
    if not (root / "whole").exists():
        Archive(cache, output("dpkg", "--print-architecture").strip()).unpack(["musl", "musl-dev", "gnulib"], root)
        for folder in ("include", "lib/pkgconfig"):
            (prefix / folder).mkdir(parents=True, exist_ok=True)
        for name in ("linux", "asm-generic", output("gcc", "-print-multiarch").strip() + "/asm", "xxhash.h"):
            (prefix / "include" / Path(name).name).unlink(missing_ok=True)
            (prefix / "include" / Path(name).name).symlink_to("/usr/include/" + name)
        specs = next(root.glob("usr/lib/*-musl*/musl-gcc.specs")).read_text()
        (root / "specs").write_text(specs.replace("/usr/", f"{root}/usr/").replace(" /lib/", f" {root}/lib/"))
        (root / "whole").touch()
    flags = ["-specs", f"{root}/specs", "-isystem", f"{prefix}/include", f"-L{prefix}/lib", f"-Wl,-rpath,{prefix}/lib"]
    cc = [write_script(root / "tools/gcc", f'exec gcc {shlex.join(flags)} "$@"')]
    if not (prefix / "lib/libargp.a").exists():
        build_argp(cc, prefix, root / "usr/share/gnulib/lib")
    for build, packages in ((build_plain, PLAIN_LIBRARIES), (build_cmake, CMAKE_LIBRARIES), (build_openssl, ["openssl"])):
        for package in packages:
            if not (prefix / f"{package}.built").exists():
                print(f"cross: builds {package} for musl", flush=True)
                build(cc, prefix, package, sources.source(package))
                (prefix / f"{package}.built").touch()
    options = cross_file(root, Machine("", cpu, "little", ""), {"c": CCACHE + cc, "ar": ["ar"], "strip": ["strip"]},
                         {"needs_exe_wrapper": "false", "pkg_config_libdir": repr(f"{prefix}/lib/pkgconfig")})
    return Toolchain(CCACHE + cc, [], options)
