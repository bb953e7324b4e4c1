# SPDX-License-Identifier: MIT
"""test_s3.py -- packaging/copy-backup with the buckets of SeaweedFS, which runs on the loopback interface of a sandbox."""
import json
import os
import shutil
import subprocess
import tempfile

import pytest

from needs import need_sandbox
from nodes import WITH_PARENT, Cluster
from test_backup import put
from test_backup_copy import backup, copy, exported, lose_all, node, running_follower  # noqa: F401
from wait import wait_until

KEYS = {"admin": ["Admin", "Read", "Write", "List"],
        **{bucket: [f"{right}:{bucket}" for right in ("Read", "Write", "List")] for bucket in ("plain", "versions", "expiry")},
        "reader": ["Read:plain", "List:plain"]}


def rclone(*words, check=True):
    return subprocess.run(["rclone", "--config", os.devnull, *words], stdout=subprocess.PIPE, text=True, check=check, timeout=300)


def add_remote(patch, name, **options):
    for option, value in options.items():
        patch.setenv(f"RCLONE_CONFIG_{name}_{option}".upper(), value)


@pytest.fixture(scope="module", autouse=True)
def storage():
    """Each key has a remote of its name."""
    need_sandbox()
    weed = shutil.which("weed") or shutil.which(os.environ["DECREE_BUILD"] + "/seaweedfs/bin/weed")
    if not weed or not shutil.which("rclone"):
        pytest.skip("SeaweedFS or rclone is missing: install micromamba for `make slow`, or put weed into PATH")
    with tempfile.TemporaryDirectory() as folder, pytest.MonkeyPatch.context() as patch:
        for name in [name for name in os.environ if name.startswith(("AWS_", "RCLONE_"))]:
            patch.delenv(name)
        for name in KEYS:
            add_remote(patch, name, type="s3", provider="SeaweedFS", endpoint="http://127.0.0.1:8333", access_key_id=name,
                       secret_access_key="word")
        add_remote(patch, "hidden", type="crypt", remote="plain:plain/hidden", password=rclone("obscure", "word").stdout.strip())
        with open(f"{folder}/keys.json", "w") as file:
            json.dump({"identities": [{"name": name, "actions": rights, "credentials": [{"accessKey": name, "secretKey": "word"}]}
                                      for name, rights in KEYS.items()]}, file)
        server = subprocess.Popen([*WITH_PARENT, weed, "-logtostderr", "server", "-dir=.", "-ip=127.0.0.1", "-ip.bind=127.0.0.1",
                                   "-master.telemetry=false", "-master.volumeSizeLimitMB=16", "-volume.max=100", "-s3",
                                   "-s3.config=keys.json", "-s3.localSocket=s3.sock", "-filer.localSocket=filer.sock"],
                                  cwd=folder)
        try:
            wait_until(lambda: rclone("mkdir", "admin:plain", "--low-level-retries=1", check=False).returncode == 0,
                       180, "SeaweedFS serves", pause=1)
            rclone("mkdir", "admin:expiry")
            rclone("mkdir", "admin:versions")
            assert "Enabled" in rclone("backend", "versioning", "admin:versions", "Enabled").stdout
            yield
        finally:
            server.kill()
            server.wait()


@pytest.fixture
def lone_cluster(tmp_path):
    cluster = Cluster(str(tmp_path), 1)
    yield cluster.started()
    cluster.close()


def fetch(path, tmp_path):
    folder = tempfile.mkdtemp(dir=tmp_path)
    rclone("copy", path, folder)
    return folder


def fetched(path, tmp_path):
    return exported(fetch(path, tmp_path))


@pytest.mark.parametrize("path", ["plain:plain/decree", "versions:versions", "hidden:", "admin:missing/a b/"])
def test_the_newest_store_returns(backup, lone_cluster, node, tmp_path, path):  # noqa: F811
    copy(backup, to=path)
    for key in b"rehearsal", b"real data":
        backup.kill()
        copy(backup, 1, to=path)
        lose_all(backup, lone_cluster, key, fetch(path, tmp_path))
        copy(backup, to=path)
        assert key in fetched(path, tmp_path)
    backup.reach(put(node, b"last write"))
    copy(backup, to=path)
    assert b"last write" in fetched(path, tmp_path)
    assert rclone("lsf", path).stdout.count("later-") == 2


def test_the_first_copy_with_directory_markers(backup, tmp_path):  # noqa: F811
    """rclone then reports a missing folder as it does a missing bucket."""
    copy(backup, to="plain:plain/marked", RCLONE_S3_DIRECTORY_MARKERS="true")
    assert b"first" in fetched("plain:plain/marked", tmp_path)


def test_any_file_may_expire(backup, node, tmp_path):  # noqa: F811
    """A rule of expiry counts in days, so the test deletes the files itself."""
    path = "expiry:expiry/decree"
    copy(backup, to=path)
    for pattern in "*.snapshot", "*.end", "*.changes", "*":
        rclone("delete", path, "--include", pattern)
        key = f"after {pattern}".encode()
        backup.reach(put(node, key))
        copy(backup, to=path)
        assert key in fetched(path, tmp_path)


@pytest.mark.parametrize("path", ["reader:plain/other", "plain:expiry/other"])
def test_a_key_without_the_right_fails(backup, path):  # noqa: F811
    assert "AccessDenied" in copy(backup, 1, to=path)
