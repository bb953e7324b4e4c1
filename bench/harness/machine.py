# SPDX-License-Identifier: MIT
"""Facts about the machine and the programs, which a reader needs to judge the figures."""
import functools
import json
import os
import platform
import re
import shutil
import subprocess
import time

from harness.bench import Options

IN_MEMORY = ("tmpfs", "ramfs")
UNKNOWN = "unknown"


def first_line(*command: str) -> str:
    try:
        return subprocess.run(command, capture_output=True, text=True, timeout=30).stdout.partition("\n")[0].strip() or UNKNOWN
    except (OSError, subprocess.TimeoutExpired):
        return UNKNOWN


def etcd_version(program: str) -> str:
    return first_line(program, "--version").removeprefix("etcd Version: ")


@functools.cache
def newest_etcd() -> str | None:
    """Returns the newest etcd in the folder that DECREE_TEST_ETCD names, or else in all folders of PATH."""
    folders = os.environ.get("DECREE_TEST_ETCD", "") or os.environ.get("PATH", "")
    programs = [os.path.abspath(path) for folder in folders.split(os.pathsep) if (path := shutil.which("etcd", path=folder))]
    versions = {program: [int(part) for part in re.findall(r"\d+", etcd_version(program))[:3]] for program in programs}
    return max(programs, key=versions.__getitem__) if programs else None


def search_file(path: str, pattern: str) -> str:
    try:
        with open(path, encoding="utf-8") as file:
            match = re.search(pattern, file.read(), re.M)
    except OSError:
        return UNKNOWN
    return match[1] if match else UNKNOWN


def file_system(folder: str) -> str:
    return first_line("findmnt", "--noheadings", "--output", "FSTYPE", "--target", folder)


def build_kind(build: str) -> str:
    try:
        with open(os.path.join(build, "meson-info", "intro-buildoptions.json"), encoding="utf-8") as file:
            options = {option["name"]: option["value"] for option in json.load(file)}
    except OSError:
        return UNKNOWN
    return (f"-O{options['optimization']}" + (", link-time optimisation" if options["b_lto"] else "")
            + (", with a profile" if options.get("b_pgo") == "use" else ""))


def describe(options: Options) -> dict[str, str]:
    model = search_file("/proc/cpuinfo", r"^model name\s*: (.*)")
    memory = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE")
    system = file_system(options.dir)
    device = first_line("findmnt", "--noheadings", "--output", "SOURCE", "--target", options.dir)
    return {
        "date": time.strftime("%Y-%m-%d %H:%M UTC", time.gmtime()),
        "machine": f"{len(os.sched_getaffinity(0))} cores ({model}, {platform.machine()}), {memory / 2**30:.0f} GiB",
        "system": search_file("/etc/os-release", r'^PRETTY_NAME="(.*)"') + f", Linux {platform.release()}",
        "file system": f"{system}: in memory, so syncs cost nothing" if system in IN_MEMORY else f"{system} on {device}",
        "load average before the run": f"{os.getloadavg()[0]:.2f}",
        "decree": f"{first_line(os.path.join(options.build, 'decree'), '--version')} ({build_kind(options.build)})",
        "commit": first_line("git", "-C", os.path.dirname(__file__), "describe", "--always", "--dirty", "--exclude=*"),
        "etcd": etcd_version(newest_etcd() or "etcd") if options.has_etcd else "left out",
        **({"earlier": first_line(options.earlier, "--version")} if options.earlier else {}),
        "libraft": first_line("pkg-config", "--modversion", "raft"),
        "turns": f"{options.rounds} of {options.seconds:g} s; lasting rows {options.lasting_seconds:g} s",
        "distinct keys": f"{options.distinct_keys:,}",
        "seed of the table": str(options.seed),
    }
