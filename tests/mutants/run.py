# SPDX-License-Identifier: MIT
"""run.py BUILD ROOT TABLE SEEDS [NAME...] -- break the code on purpose and see whether the simulator notices.

Each mutant of the table is compiled from the broken copy of its files alone and linked before the libraries, so
that its functions win over theirs; a broken header takes all files of its folder with it, and a file its unit. BUILD is the
Meson build folder, from which the commands come. Exit status 0: each mutant was found.
"""
import concurrent.futures
import json
import os
import re
import shlex
import subprocess
import sys
import tempfile
import time

from mutant_table import mutate, parse

TIMEOUT_S = 960


def compile_commands(build):
    """For each source, the command that compiles it, and all sources that this command compiles; see scripts/units."""
    commands = {}
    for entry in json.load(open(os.path.join(build, "compile_commands.json"), encoding="utf-8")):
        path = os.path.realpath(os.path.join(build, entry["file"]))
        sources = [path]
        if os.path.basename(path).startswith("unit-") and os.path.exists(path):  # A partial build lacks some units.
            names = re.findall(r'"(.*)"', open(path, encoding="utf-8").read())
            sources = [os.path.realpath(os.path.join(build, name)) for name in names]
        for source in sources:
            commands.setdefault(source, (entry["command"], tuple(sources)))
    return commands


def link_command(build, program):
    """How Ninja links the program."""
    commands = subprocess.run(["ninja", "-C", build, "-t", "commands", "-s", program], capture_output=True, text=True, check=True)
    return shlex.split(commands.stdout.strip().split("\n")[-1])


def compile_one(build, command, source, target):
    words = shlex.split(command)
    output, text = words.index("-o"), words.index("-c")
    words[output + 1], words[text + 1] = target, source
    for flag in ("-MF", "-MQ"):
        if flag in words:
            words[words.index(flag) + 1] = target + (".d" if flag == "-MF" else "")
    words += ["-w", "-g0", "-Og"]  # a sabotage need not look well, and takes longer to compile than to find
    return subprocess.run(words, cwd=build, capture_output=True, text=True)


def sources_of(root, texts):
    """The sources to compile: the broken ones, and, for a broken header, those of its folder."""
    sources = {file for file in texts if file.endswith(".c")}
    for file in texts:
        if file.endswith(".h"):
            folder = os.path.dirname(file)
            sources |= {f"{folder}/{name}" for name in os.listdir(os.path.join(root, folder)) if name.endswith(".c")}
    return sorted(sources)


def headers_of(root, texts):
    """A header that is beside the one that includes it wins over every path, so all of a folder come along."""
    folders = {os.path.dirname(file) for file in texts}
    return sorted(f"{folder}/{name}" for folder in folders for name in os.listdir(os.path.join(root, folder))
                  if name.endswith(".h"))


def compile_mutant(build, root, mutant, commands, folder):
    """Returns the objects."""
    texts = mutate(root, mutant)
    units = {commands[os.path.realpath(os.path.join(root, file))] for file in sources_of(root, texts)}
    sources = [os.path.relpath(source, os.path.realpath(root)) for _, unit in units for source in unit]
    for file in sources + headers_of(root, texts):
        with open(os.path.join(folder, os.path.basename(file)), "w", encoding="utf-8") as out:
            out.write(texts.get(file) or open(os.path.join(root, file), encoding="utf-8").read())
    objects = []
    for command, unit in sorted(units):
        path = os.path.join(folder, f"unit-{len(objects)}.c")
        with open(path, "w", encoding="utf-8") as out:
            out.writelines(f'#include "{os.path.basename(source)}"\n' for source in unit)
        result = compile_one(build, command, path, path + ".o")
        if result.returncode != 0:
            raise RuntimeError(f"{mutant.name} does not compile:\n{result.stderr}")
        objects.append(path + ".o")
    return objects


def build_mutant(build, root, mutant, commands, link, folder):
    """Returns the path of a program that is linked as `link` says, but with the broken objects before all others."""
    at = link.index("-o") + 1
    program = os.path.join(folder, "mutant")
    objects = compile_mutant(build, root, mutant, commands, folder)
    result = subprocess.run([*link[:at], program, *objects, *link[at + 1:]], cwd=build, capture_output=True, text=True)
    if result.returncode != 0:
        raise RuntimeError(f"{mutant.name} does not link:\n{result.stderr}")
    return program


def judge(program, mutant, seeds):
    """How it was found, or None."""
    registers = ["--registers"] if all("register" in change.file for change in mutant.changes) else []
    options = mutant.options or [*registers, "--roster", "0", "--seeds", seeds]
    # Only the mutants that ask for the fault --files have seeds that were chosen with it.
    if not {"--scenario", "--migration", "--files"} & set(options):
        options = [*options, "--files", "0"]
    for narrowing in [["--seed", mutant.first], []] if mutant.first else [[]]:
        result = subprocess.run([program, *options, *narrowing], capture_output=True, text=True, timeout=TIMEOUT_S)
        if result.returncode != 0:
            break
    else:
        return None
    seed = re.search(r"FAILED seed (\d+)", result.stdout)
    checker = re.search(r"checker:\s+(\S+)", result.stdout)
    if seed and checker:
        return f"seed {seed.group(1)}, {checker.group(1)}"
    replay = re.search(r"replay:.*--seed (\d+)", result.stdout)
    assertion = re.search(r"Assertion `(.*)' failed", result.stderr)
    if replay and assertion:
        return f"seed {replay.group(1)}, assertion {assertion.group(1)}"
    if result.returncode < 0:
        return f"signal {-result.returncode}"
    raise RuntimeError(f"the simulator ends with status {result.returncode}: {result.stderr}")


def run_one(build, root, mutant, commands, link, seeds):
    begun = time.monotonic()
    with tempfile.TemporaryDirectory(prefix="decree-mutant-") as folder:
        found = judge(build_mutant(build, root, mutant, commands, link, folder), mutant, seeds)
    return found, time.monotonic() - begun


def main():
    os.nice(10)
    build, root, table, seeds, names = *sys.argv[1:5], sys.argv[5:]
    mutants = [mutant for mutant in parse(table) if not names or mutant.name in names]
    if os.path.basename(table) in ("etcd.txt", "drills.txt"):  # their options add to those of the mode
        for mutant in mutants:
            mutant.options = ["--etcd", "--drill", "0", "--terms", "0", "--seeds", seeds, *mutant.options]
    commands, link = compile_commands(build), link_command(build, "tests/sim/simulate")
    missed = 0
    with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
        runs = [(mutant, pool.submit(run_one, build, root, mutant, commands, link, seeds)) for mutant in mutants]
        for mutant, run in runs:
            try:
                found, seconds = run.result()
            except (LookupError, RuntimeError, subprocess.TimeoutExpired) as error:
                found, seconds, mutant.why = None, 0, str(error)
            missed += found is None
            print(f"{'found ' if found else 'MISSED'} {mutant.name:26} {seconds:5.1f} s  {found or mutant.why}",
                  flush=True)
    print(f"{len(mutants) - missed} of {len(mutants)} mutants found within seeds {seeds}")
    return 1 if missed or not mutants else 0


if __name__ == "__main__":
    sys.exit(main())
