# SPDX-License-Identifier: MIT
"""test_demo.py -- decree demo, whole, interrupted, and kept."""
import contextlib
import json
import os
import re
import signal
import socket
import subprocess

import pytest

from nodes import DECREE, WITH_PARENT
from wait import wait_until

pytestmark = pytest.mark.usefixtures("sandbox")


def demo_environment(tmp_path):
    return dict(os.environ, TMPDIR=str(tmp_path))


def processes_with(text):
    """Which processes have `text` in their command line."""
    found = []
    for pid in filter(str.isdigit, os.listdir("/proc")):
        try:
            with open(f"/proc/{pid}/cmdline", "rb") as file:
                if text.encode() in file.read():
                    found.append(int(pid))
        except OSError:
            pass
    return found


def test_demo_shows_that_nothing_is_lost(tmp_path):
    result = subprocess.run([DECREE, "demo"], env=demo_environment(tmp_path), capture_output=True, text=True, timeout=60)
    assert result.returncode == 0, result.stdout + result.stderr
    for words in ("leads", "kill -9 of the leader", "leads now", "has caught up", "nothing was lost"):
        assert words in result.stdout, result.stdout
    assert re.findall(r"n\d has all \d+ acknowledged writes", result.stdout) and result.stdout.count("has all") == 3
    assert "\033" not in result.stdout, "no terminal, no escapes"
    assert os.listdir(tmp_path) == []
    assert processes_with(str(tmp_path)) == []


def test_demo_ignores_the_settings_of_a_real_member(tmp_path):
    environment = dict(demo_environment(tmp_path), ETCD_LISTEN_METRICS_URLS="http://127.0.0.1:2381")
    result = subprocess.run([DECREE, "demo"], env=environment, capture_output=True, text=True, timeout=60)
    assert (result.returncode, os.listdir(tmp_path)) == (0, []), result.stdout + result.stderr


def test_demo_works_under_a_parent_that_ignores_sigchld(tmp_path):
    result = subprocess.run(["env", "--ignore-signal=CHLD", DECREE, "demo"], env=demo_environment(tmp_path), capture_output=True,
                            text=True, timeout=60)
    assert result.returncode == 0, result.stdout + result.stderr


def test_demo_says_why_it_can_not_run(tmp_path):
    result = subprocess.run([DECREE, "demo"], env=demo_environment(tmp_path / "nowhere"), capture_output=True, text=True,
                            timeout=60)
    assert result.returncode == 1
    assert "cannot make a temporary folder" in result.stdout
    assert "No such file or directory" in result.stdout


def test_interrupted_demo_cleans_up(tmp_path):
    with subprocess.Popen([DECREE, "demo"], env=demo_environment(tmp_path), stdout=subprocess.PIPE, text=True) as process:
        for line in process.stdout:
            if "writes continuously" in line:
                process.send_signal(signal.SIGINT)
                break
        process.stdout.read()
        assert process.wait(20) == 130
    assert os.listdir(tmp_path) == []
    assert processes_with(str(tmp_path)) == []


def test_killed_demo_leaves_no_process(tmp_path):
    with subprocess.Popen([DECREE, "demo"], env=demo_environment(tmp_path), stdout=subprocess.PIPE, text=True) as process:
        for line in process.stdout:
            if "writes continuously" in line:
                break
        process.kill()
        process.wait(20)
    wait_until(lambda: processes_with(str(tmp_path)) == [], 60, "the nodes end with their parent")


def test_demo_shows_the_log_of_a_node_that_ends(tmp_path):
    with subprocess.Popen([DECREE, "demo"], env=demo_environment(tmp_path), stdout=subprocess.PIPE, stderr=subprocess.PIPE,
                          text=True) as process:
        name = next(found[1] for line in process.stdout if (found := re.search(r"kill -9 of the leader, (n\d)", line)))
        other = "n2" if name == "n1" else "n1"
        pid, = processes_with(f"{next(tmp_path.iterdir())}/{other}")
        os.kill(pid, signal.SIGKILL)
        said, log = process.communicate(timeout=120)
    assert process.returncode == 1 and "FAILED: a node " in said
    assert f"/{other}.log:\n" in log and f"node={other}" in log
    assert processes_with(str(tmp_path)) == []


def test_demo_fails_if_its_cluster_takes_no_writes(tmp_path):
    with subprocess.Popen([DECREE, "demo"], env=demo_environment(tmp_path), stdout=subprocess.PIPE, text=True) as process:
        next(line for line in process.stdout if "kill -9 of the leader" in line)
        for pid in processes_with(str(tmp_path)):
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signal.SIGSTOP)
        said = process.communicate(timeout=120)[0]
    # The client may be reading when the nodes freeze, and a read has no time limit of its own.
    assert process.returncode == 1
    assert re.search("FAILED: (no write was acknowledged for 15 s|the other two nodes did not continue)", said)
    assert processes_with(str(tmp_path)) == []


def shell(line, folder, **options):
    return subprocess.run(["bash", "-c", line], cwd=folder, capture_output=True, text=True, timeout=60, **options)


@pytest.mark.parametrize("is_busy", [False, True])
def test_the_next_lines_work_as_printed(tmp_path, is_busy):
    """Also where something else has the default port; all ports are this test's own."""
    with socket.socket() as other:
        if is_busy:
            other.bind(("127.0.0.1", 2379))
            other.listen()
        said = shell(f"{DECREE} demo", tmp_path, env=demo_environment(tmp_path)).stdout
        serve, put, get = re.findall(r"^  (\S*decree .*)$", said, re.MULTILINE)
        assert serve.endswith(" &") and ("--listen" in serve) == is_busy
        with subprocess.Popen([*WITH_PARENT, "bash", "-c", "exec " + serve[:-2]], cwd=tmp_path, stdout=subprocess.PIPE,
                              stderr=subprocess.DEVNULL, text=True) as process:
            assert process.stdout.readline().startswith("ready ")
            assert shell(put, tmp_path).stdout == "OK\n"
            assert shell(get, tmp_path).stdout == "city\nParis\n"
            process.terminate()
    assert f"`{DECREE} demo --keep`" in said


def test_a_program_in_the_path_is_named_by_its_word(tmp_path):
    (tmp_path / "decree").symlink_to(DECREE)
    said = shell("decree demo", tmp_path, env=dict(demo_environment(tmp_path), PATH=f"{tmp_path}:{os.environ['PATH']}")).stdout
    assert "\n  decree serve &\n  decree put city Paris\n  decree get city\n`decree demo --keep`" in said


def test_kept_demo_can_be_used_and_ended(tmp_path):
    environment = demo_environment(tmp_path)
    result = subprocess.run([DECREE, "demo", "--keep"], env=environment, capture_output=True, text=True, timeout=60)
    assert result.returncode == 0, result.stdout + result.stderr
    export, status, get, stop = re.findall(r"^  ((?:export|\S*decree) .*)$", result.stdout, re.MULTILINE)
    try:
        used = shell(f"{export}\n{status} -w json && {get}", tmp_path, env=environment)
        answers, keys = used.stdout.split("\n", 1)
        assert len(json.loads(answers)) == 3 and keys.startswith("demo/") and used.returncode == 0
    finally:
        ended = shell(stop, tmp_path, env=environment)
    assert ended.returncode == 0 and ended.stdout.startswith(f"stopped the cluster of {tmp_path}/decree-demo-")
    assert processes_with(str(tmp_path)) == []
    assert os.listdir(tmp_path) == []
    assert shell(stop, tmp_path, env=environment).stdout.startswith("no cluster of")


def test_only_kept_clusters_are_ended(tmp_path):
    """Not one whose demonstration still runs, nor a folder of another program."""
    environment = demo_environment(tmp_path)
    (tmp_path / "decree-demo-notes").mkdir()
    with subprocess.Popen([DECREE, "demo"], env=environment, stdout=subprocess.PIPE, text=True) as process:
        for line in process.stdout:
            if "writes continuously" in line:
                break
        assert shell(f"{DECREE} demo --stop", tmp_path, env=environment).stdout.startswith("no cluster of")
        assert "nothing was lost" in process.stdout.read()
    assert os.listdir(tmp_path) == ["decree-demo-notes"]
