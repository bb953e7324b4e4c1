# SPDX-License-Identifier: MIT
"""Passes a data folder and a snapshot between the programs of two machines. Each reads what the other has written."""
import contextlib
import json
import subprocess
import sys
import tempfile
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1]))

from ports import free_ports


@contextlib.contextmanager
def serving(program, folder, peer):
    """Yields a function that runs a command of the same program against the member. The member then stops in order."""
    client = f"127.0.0.1:{free_ports(1)[0]}"
    command = [*program, "serve", "--name", "a", "--data-dir", folder, "--listen-client-urls", "http://" + client,
               "--advertise-client-urls", "http://" + client, "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer,
               "--initial-cluster", "a=" + peer, "--journal-bytes", "1048576"]

    def ask(*words, asker=program):
        return subprocess.run([*asker, *words, "--endpoints", client, "--command-timeout", "60s", "--dial-timeout", "60s"],
                              check=True, stdout=subprocess.PIPE, text=True).stdout

    with subprocess.Popen(command, stderr=subprocess.PIPE, text=True) as member:
        try:
            log = []
            for line in member.stderr:
                log.append(line)
                if "serving" in line:
                    break
            else:
                raise AssertionError("the member does not start: " + "".join(log[-3:]))
            yield ask
        finally:
            member.terminate()
            print(*(line for line in member.stderr if "error" in line.lower()), sep="", end="")
    assert member.returncode == 0, f"the member has ended with status {member.returncode}"


def contents(ask, **how):
    keys = json.loads(ask("get", "", "--prefix", "-w", "json", **how))
    # The server lists leases by their expiry, which a restart changes, so they are sorted here.
    leases = sorted(ask("lease", "list", **how).splitlines())
    return keys.get("kvs"), keys["header"]["revision"], leases, ask("user", "list", **how)


def pass_folder(here, there):
    with tempfile.TemporaryDirectory() as scratch:
        peer, before = f"http://127.0.0.1:{free_ports(1)[0]}", None
        for turn, (program, other) in enumerate(((here, there), (there, here), (here, there))):
            with serving(program, f"{scratch}/data", peer) as ask:
                assert before is None or contents(ask) == before, "the other machine's folder has other contents here"
                assert turn == 0 or ask("register", "get", f"r{turn - 1}").split()[-1] == "value", "a register is lost"
                lease = ask("lease", "grant", "100000").split()[1]
                for name in "abcdefghijkl":  # these writes make a checkpoint due
                    ask("put", f"large/{turn}/{name}", name * 100000, asker=here)
                ask("put", f"small/{turn}", "value", "--lease", lease)
                ask("register", "set", f"r{turn}", "value")
                ask("user", "add", f"user{turn}:secret")
                ask("snapshot", "save", f"{scratch}/snapshot")
                before = contents(ask, asker=other)
            assert any(Path(scratch, "data").rglob("*checkpoint*")), "the folder has no checkpoint"
            subprocess.run([*other, "snapshot", "restore", f"{scratch}/snapshot", "--data-dir", f"{scratch}/restored{turn}",
                            "--name", "a", "--initial-cluster", "a=" + peer, "--initial-advertise-peer-urls", peer],
                           check=True, stdout=subprocess.DEVNULL)
            with serving(other, f"{scratch}/restored{turn}", peer) as ask:
                assert contents(ask) == before, "the other machine's snapshot has other contents here"
