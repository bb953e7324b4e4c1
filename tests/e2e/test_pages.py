# SPDX-License-Identifier: MIT
"""Tests how the embedded web pages are served: /console, `decree lab`, and a program that was built without them."""
import contextlib
import gzip
import os
import signal
import socket
import subprocess
from pathlib import Path

import pytest

from nodes import DECREE, WITH_PARENT
from wait import wait_until

PAGES = Path(os.environ["DECREE_UI"])
WITHOUT_PAGES = os.environ["DECREE_WITHOUT_PAGES"]


def get(url, *options):
    """Returns the status, the headers and the body."""
    answer = subprocess.check_output(["curl", "-sSi", "--noproxy", "*", "--path-as-is", *options, url], timeout=60)
    head, _, body = answer.partition(b"\r\n\r\n")
    first, *lines = head.decode().split("\r\n")
    return int(first.split()[1]), {name.lower(): value for name, value in (line.split(": ", 1) for line in lines)}, body


def run(*words, program=DECREE):
    return subprocess.run([program, *words], capture_output=True, text=True, timeout=60)


def contents(folder):
    return {path.name: path.read_bytes() for path in folder.iterdir()}


@contextlib.contextmanager
def lab(*words, **variables):
    with subprocess.Popen([*WITH_PARENT, DECREE, "lab", *words], env={"PATH": os.environ["PATH"], **variables},
                          stdout=subprocess.PIPE, text=True) as process:
        try:
            yield process.stdout.readline().split()[-1]
        finally:
            process.send_signal(signal.SIGINT)
    assert process.returncode == 0


@pytest.fixture
def member(make_cluster):
    """Starts the one member of a cluster, or starts it again, and returns it."""
    node = make_cluster(1).nodes[0]

    def start(*words, program=DECREE, **variables):
        if node.is_running():
            node.kill()
        Path(node.log).write_bytes(b"")
        node.program = program
        node.serve("--cluster", f"n1={node.peer}", *words, **variables)
        wait_until(lambda: "ready to serve" in node.text_of_log(), 60, "the member serves")
        return node
    return start


@pytest.mark.parametrize("protocol", ["--http1.1", "--http2-prior-knowledge"])
def test_console_files(member, protocol):
    node = member()
    url = f"http://{node.endpoint}/console/"
    assert f"url={url}\n" in node.text_of_log()
    status, headers, _ = get(url[:-1], protocol)
    assert (status, headers["location"]) == (302, "./console/")

    files, tags = contents(PAGES / "console"), []
    for name, kind in {"": "text/html", "main.js": "text/javascript", "main.css": "text/css"}.items():
        status, headers, body = get(url + name, protocol)
        assert (status, headers["content-type"], body) == (200, kind + "; charset=utf-8", files[name or "index.html"])
        assert (headers["x-content-type-options"], headers["cache-control"]) == ("nosniff", "no-cache")
        assert {"frame-ancestors 'none'", "script-src 'self'"} < set(headers["content-security-policy"].split("; "))
        assert get(url + name, protocol, "--head") == (200, headers, b"")
        tags.append(headers["etag"])
    assert get(url, protocol, "-H", f"If-None-Match: {tags[1]}, {tags[0]}")[::2] == (304, b"")
    assert get(url, protocol, "-H", f"If-None-Match: {tags[1]}")[0] == 200

    for codings, is_packed in {"br, gzip": True, "GZIP;q=0.5": True, "gzip, br;q=0": True, "gzip;q=0.0, br;q=1": False}.items():
        _, headers, body = get(url, protocol, "-H", f"Accept-Encoding: {codings}")
        assert ("content-encoding" in headers) == is_packed
        assert (gzip.decompress(body) if is_packed else body) == files["index.html"]
    assert b"==== preact ====" in get(url + "licences.txt", protocol)[2]
    assert [get(url + name, protocol)[0] for name in ("nothing", "../lab/main.js", "main.js/")] == [404] * 3
    assert get(url, protocol, "-d", "x")[0] == 405


def test_files_need_no_login_but_data_do(member):
    node = member("--bcrypt-cost=4")
    for line in ("user add root:secret", "auth enable"):
        assert run(*line.split(), "--endpoints", node.endpoint).returncode == 0
    assert get(f"http://{node.endpoint}/console/")[0] == 200
    for path, request in {"kv/range": '{"key": "YQ=="}', "lease/leases": "{}", "members/status": "{}"}.items():
        assert b"user name is empty" in get(f"http://{node.endpoint}/v3/{path}", "-d", request)[2]


def test_console_is_off_or_missing(member, tmp_path):
    (tmp_path / "off.yml").write_text("console: false\n")
    (tmp_path / "on.yml").write_text("console: true\n")
    for words, settings, advice in ((["--console=false"], {}, b"--console=false"),
                                    ([], {"ETCD_CONSOLE": "false"}, b"--console=false"),
                                    (["--config-file", tmp_path / "off.yml"], {}, b"--console=false"),
                                    (["--config-file", tmp_path / "on.yml", "--console=false"], {}, b"--console=false"),
                                    ([], {"program": WITHOUT_PAGES}, b"make lab")):
        node = member(*words, **settings)
        for path in ("console", "console/main.js"):
            status, _, body = get(f"http://{node.endpoint}/{path}")
            assert status == 404 and advice in body
        assert "/console/" not in node.text_of_log()


def test_lab_is_missing():
    result = run("lab", program=WITHOUT_PAGES)
    assert result.returncode == 1 and "make lab" in result.stderr


def test_lab_serves_and_opens_a_run(tmp_path):
    browser, opened = tmp_path / "browser", tmp_path / "browser.log"
    browser.write_text('#!/bin/sh\necho "$@" >>"$0.log"\n')
    browser.chmod(0o755)
    with lab("--listen", "127.0.0.1:0", "--no-open", BROWSER=browser) as url:
        assert {name: get(url + name)[2] for name in os.listdir(PAGES / "lab")} == contents(PAGES / "lab")
        assert get(url + "lab.wasm")[1]["content-type"] == "application/wasm"
    with lab(*"--listen 127.0.0.1:0 --seed 7 --leader-loss=10% --calm --at 2s".split(), BROWSER=browser) as url:
        assert url.endswith("/#sim=--calm%20--seed%207%20--leader-loss%2010%25&at=2000000000")
        wait_until(lambda: opened.exists() and opened.read_text() == url + "\n", 60, "the browser gets this URL alone")


def test_only_the_default_port_gives_way():
    with lab() as first, lab(BROWSER="no-such-browser") as second:
        assert first != second and second.startswith("http://127.0.0.1:") and get(second)[0] == 200
    with socket.create_server(("127.0.0.1", 0)) as taken:
        result = run("lab", "--listen", f"127.0.0.1:{taken.getsockname()[1]}")
    assert result.returncode == 74 and "address already in use" in result.stderr


def test_export(tmp_path):
    assert run("lab", "--export", tmp_path / "site").returncode == 0
    assert contents(tmp_path / "site") == contents(PAGES / "lab")
    assert sum(len(gzip.compress(data)) for data in contents(tmp_path / "site").values()) < 1_000_000
    result = run("lab", "--export", tmp_path)
    assert result.returncode == 74 and "not empty" in result.stderr and os.listdir(tmp_path) == ["site"]


@pytest.mark.parametrize("line, complaint", [
    ("--seed x", "--seed"), ("--loss much", "--loss"), ("--scenario all", "no scenario"), ("--nodes 99", "nodes"),
    ("--wire 1", "--wire"), ("--at soon", "not a time"), ("--listen 8080", "one address"), ("7", "no arguments"),
    ("--export site --seed 1", "only writes files")])
def test_wrong_lines(line, complaint):
    result = run("lab", *line.split())
    assert result.returncode == 64 and complaint in result.stderr
