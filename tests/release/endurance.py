# SPDX-License-Identifier: MIT
"""Runs three members with TLS, Kubernetes' load, a backup and faults; then looks for lost writes and for creep.

n1 and the backup are never restarted, because that would hide a leak. After a failure, the data and the logs stay.
"""
import argparse
import itertools
import json
import os
import random
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from collections import defaultdict
from contextlib import ExitStack, suppress
from pathlib import Path

from judge import Store, creep, losses

parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.ArgumentDefaultsHelpFormatter)
parser.add_argument("build", type=Path, help="the folder with decree and bench/kube_load")
parser.add_argument("--seconds", type=int, default=3600, help="the length of the run")
parser.add_argument("--period", type=int, default=60, help="the seconds between faults, and between compactions")
parser.add_argument("--rate", type=float, default=1, help="multiplies the load of 500 writes a second")
parser.add_argument("--seed", type=int, default=random.randrange(10**6), help="chooses the faults")
parser.add_argument("--folder", default=tempfile.gettempdir(), help="gets a new folder for the data")
options = parser.parse_args()
if not 0 < options.period <= options.seconds or options.rate <= 0:
    parser.error("--period and --rate must be positive, and --seconds at least one period")

# The harness reads these variables when it is imported.
SOURCE = Path(__file__).resolve().parents[2]
os.environ.update(DECREE=str(options.build.resolve() / "decree"), DECREE_SOURCE=str(SOURCE))
sys.path.insert(0, str(SOURCE / "tests/e2e"))
from load import Load, brought_up_to_date
from nodes import DECREE, WITH_PARENT, Cluster, Node
from wait import pass_time, wait_until

FAULTS = ["kill one", "freeze the leader", "stop one", "kill two", "freeze one"]


def inflict(fault: str, cluster: Cluster, choices: random.Random) -> None:
    victims = [cluster.wait_for_leader()] if "leader" in fault else choices.sample(cluster.nodes[1:], 2 if "two" in fault else 1)
    print(f"{time.strftime('%T')} {fault}:", *(node.name for node in victims), flush=True)
    for node in victims:
        if "freeze" in fault:
            node.signal(signal.SIGSTOP)
        elif "kill" in fault:
            node.kill()
        else:
            assert node.terminate() == 0, f"{node.name} has not stopped in order"
    pass_time(choices.uniform(0.1, 0.3) * min(options.period, 60))
    if "freeze" in fault:
        victims[0].signal(signal.SIGCONT)
    else:
        cluster.start(*victims)
    for node in cluster.nodes:
        brought_up_to_date(node)


def measure(pid: int, data: Path) -> dict[str, int]:
    """Slab files are mapped and have holes, so only anonymous memory and allocated blocks count."""
    words, disk = Path(f"/proc/{pid}/status").read_text().split(), 0
    for file in data.rglob("*"):
        with suppress(FileNotFoundError):
            disk += 512 * file.stat().st_blocks
    return {"memory": sum(1024 * int(words[words.index(name) + 1]) for name in ("RssAnon:", "VmSwap:")),
            "descriptors": len(os.listdir(f"/proc/{pid}/fd")), "disk": disk}


def contents(node: Node, revision: int) -> Store:
    brought_up_to_date(node)
    return {pair.key: (pair.value, pair.mod_revision) for pair in node.client.range(b"\0", b"\0", revision=revision).kvs}


def restore(backups: Path, revision: int, stack: ExitStack) -> Store:
    def has_it() -> bool:
        status = subprocess.run([DECREE, "backup", "status", backups, "--json"], capture_output=True).stdout
        return bool(json.loads(status or "{}").get("revision", 0) >= revision)

    wait_until(has_it, 120, f"the backup has revision {revision}", pause=1)
    copy = Cluster(tempfile.mkdtemp(prefix="restored-", dir=backups.parent), 1)
    stack.callback(copy.close)
    subprocess.run([DECREE, "snapshot", "restore", backups, "--to", str(revision), "--name", "n1", "--cluster", copy.spec,
                    "--data", copy.nodes[0].data], check=True, stdout=subprocess.DEVNULL)
    return contents(copy.started().nodes[0], 0)


def endure(folder: Path, stack: ExitStack) -> list[str]:
    def start(name: str, *command: object) -> "subprocess.Popen[bytes]":
        with (folder / f"{name}.log").open("w") as log:
            child = subprocess.Popen([*WITH_PARENT, *map(str, command)], stdin=subprocess.PIPE, stdout=log, stderr=log, bufsize=0)
        stack.callback(stack.enter_context(child).kill)
        return child

    def start_kube() -> "subprocess.Popen[bytes]":
        """A broken connection moves to the next endpoint. That is always n1, because a failed handshake ends kube_load."""
        kube = start("kube_load", options.build.resolve() / "bench/kube_load", "-t", "-s", 3, "-k", "leases:1000:400:400",
                     "-k", "pods:1000:2000-20000:100", ",".join(cluster.nodes[at].endpoint for at in (1, 0, 2, 0)))
        assert kube.stdin
        kube.stdin.write(f"fill\nevery={options.period}\nrate={options.rate}\n".encode())
        wait_until(lambda: (folder / "kube_load.log").read_text().count("\n") >= 3, 120, "kube_load has begun")
        return kube

    def stop_kube() -> None:
        kube.communicate(b"every=0\nstop\ntotal\n", timeout=600)
        print("kube_load:", (folder / "kube_load.log").read_text().splitlines()[-1], flush=True)
        assert kube.returncode == 0, "kube_load has failed"

    # kube_load has no certificate. A small journal reaches its steady size early.
    cluster = Cluster(folder, 3, ["--client-cert-auth=false", "--journal-bytes", str(4 << 20)]).with_tls()
    stack.callback(cluster.close)
    cluster.started()
    backup = start("backup", DECREE, "backup", "--follow", folder / "backup", "--keep", f"{max(1, options.seconds // 12)}s",
                   "--full-every", f"{options.period}s", "--endpoints", cluster.endpoints, *cluster.tls_flags)
    kube = start_kube()
    samples, choices, faults = defaultdict(list), random.Random(options.seed), itertools.cycle(FAULTS)
    end, due, count = time.monotonic() + options.seconds, time.monotonic() + options.period / 2, 0
    with Load(cluster, threads=3, pause=0.2) as load:
        while time.monotonic() < end:
            pass_time(0.5)
            for name, process in {"kube_load": kube, "backup": backup, **{n.name: n.process for n in cluster.nodes}}.items():
                assert process.poll() is None, f"{name} has ended with status {process.returncode}; see {name}.log"
                for kind, figure in measure(process.pid, folder / name).items():
                    if name in ("n1", "backup") or (kind == "disk" and process is not kube):
                        samples[name, kind].append(figure)
            if time.monotonic() >= due:
                inflict(next(faults), cluster, choices)
                before, due, count = load.count(), due + options.period, count + 1
                wait_until(lambda: load.count() > before, 60, "a write is acknowledged after the fault")
                if count % len(FAULTS) == 0:  # Spread the connections over all members again.
                    stop_kube()
                    kube = start_kube()
    stop_kube()
    assert not load.errors, load.errors
    revision = brought_up_to_date(cluster.nodes[0])
    stores = {node.name: contents(node, revision) for node in cluster.nodes}
    found = losses(load.acknowledged, {**stores, "the restored backup": restore(folder / "backup", revision, stack)})
    print(f"{options.seconds} s, {count} faults, {revision} revisions, {load.count()} writes compared with their answers")
    for (name, kind), figures in samples.items():
        is_steady, text = creep(kind, figures)
        print(f"{kind} of {name}: {text}; its course:", *figures[::1 + len(figures) // 30])
        found += [] if is_steady else [f"creep in the {kind} of {name}: {text}"]
    return found


if __name__ == "__main__":
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    place = Path(tempfile.mkdtemp(prefix="endurance-", dir=options.folder))
    print(f"--seed {options.seed}; the data and the logs are in {place}", flush=True)
    with ExitStack() as cleanup:
        if failures := endure(place, cleanup):
            sys.exit("\n".join(f"FAILED: {failure}" for failure in failures))
    shutil.rmtree(place)
