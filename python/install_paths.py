# SPDX-License-Identifier: MIT
"""install_paths.py PREFIX LIBDIR PURELIBDIR -- prints the package's folder, and the relative path to the library.

Without PURELIBDIR, the folder is one that this interpreter searches if the prefix has one. Meson's own choice differs
between its versions, and Debian's python3 does not search all of them.
"""
import os
import site
import sys


def packages_folder(prefix: str) -> str:
    lib = os.path.join(prefix, "lib", "")
    searched = [folder for folder in site.getsitepackages() if folder.startswith(lib)]
    return searched[0] if searched else f"{lib}python{sys.version_info.major}.{sys.version_info.minor}/site-packages"


def main(prefix: str, libdir: str, purelibdir: str) -> None:
    package = os.path.join(prefix, purelibdir or packages_folder(prefix), "decree")
    print(package)
    print(os.path.relpath(os.path.realpath(os.path.join(prefix, libdir)), os.path.realpath(package)))


if __name__ == "__main__":
    main(*sys.argv[1:])
