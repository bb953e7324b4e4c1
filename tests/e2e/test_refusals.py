# SPDX-License-Identifier: MIT
"""test_refusals.py -- an operator who searches docs/reference/refusals.md for the words of a real member finds their row.

tests/member/start/test_start_refusals.c has a case for each row above "Other messages".
"""
import os
import pathlib
import re
import socket

import pytest

from wait import wait_until

SOURCE = pathlib.Path(os.environ["DECREE_SOURCE"])
PAGE = (SOURCE / "docs/reference/refusals.md").read_text(encoding="utf-8")


def rows_of(text):
    """Returns the rows of the page's tables, each as (the constant parts of the message, the status)."""
    rows = [re.split(r" *\| *", line.strip("| ")) for line in text.splitlines() if line.startswith("| ")]
    return [([part.strip() for part in row[0].split("...") if part.strip()], row[-1]) for row in rows if row[0] != "message"]


def statuses_for(text):
    return {status for parts, status in rows_of(PAGE) if re.search(".*".join(map(re.escape, parts)), text)}


def expect_row(node):
    status = node.wait()
    printed = re.search(r"^decree serve: (.*)", node.text_of_log(), re.MULTILINE)[1]
    assert statuses_for(printed.replace(node.data, "/data")) == {str(status)}, printed


@pytest.mark.parametrize("name", ["member/wal/0.wal", "base.snapshot.part", "base.snapshot"])
def test_a_folder_with_a_strange_file(make_cluster, name):
    cluster = make_cluster(1)
    path = pathlib.Path(cluster.nodes[0].data, name)
    path.parent.mkdir(parents=True)
    path.touch()
    cluster.start()
    expect_row(cluster.nodes[0])


@pytest.mark.parametrize("make", [pathlib.Path.touch, lambda path: path.symlink_to("nowhere")], ids=["file", "link"])
def test_a_path_that_is_no_folder(make_cluster, make):
    cluster = make_cluster(1)
    make(pathlib.Path(cluster.nodes[0].data))
    cluster.start()
    expect_row(cluster.nodes[0])


@pytest.mark.parametrize("arguments", [["--prepare-quorum", "1", "--vote-quorum", "2"],
                                       ["--heartbeat-ms", "500", "--election-ms", "400"]])
def test_settings_that_do_not_fit(make_cluster, arguments):
    cluster = make_cluster(3, arguments)
    cluster.start(cluster.nodes[0])
    expect_row(cluster.nodes[0])


@pytest.mark.parametrize("port", ["client_port", "peer_port"])
def test_a_port_in_use(make_cluster, port):
    cluster = make_cluster(1)
    with socket.create_server(("127.0.0.1", getattr(cluster.nodes[0], port))):
        cluster.start()
        expect_row(cluster.nodes[0])


def test_a_folder_in_use(single, make_cluster):
    second = make_cluster(1)
    second.nodes[0].data = single.nodes[0].data
    second.start()
    expect_row(second.nodes[0])


def test_members_with_unequal_tokens(make_cluster):
    cluster = make_cluster(2)
    for node in cluster.nodes:
        node.start(cluster.spec, ["--cluster-token", node.name])
    for event in ("connection_refused", "hello_refused"):
        pattern = re.compile(rf" {event} .*another cluster.*\n")
        wait_until(lambda: pattern.search(cluster.nodes[0].text_of_log()), 60, f"{event} is logged")
        assert statuses_for(pattern.search(cluster.nodes[0].text_of_log())[0]) == {"runs on"}


def test_the_other_messages_are_those_of_the_sources():
    code = "\n".join(path.read_text(encoding="utf-8") for path in (SOURCE / "src").rglob("*.[ch]"))
    code = re.sub(r'"[\s\\]*\n\s*"', "", code)  # the compiler joins these strings
    rows = rows_of(PAGE.partition("\n## Other messages\n")[2])
    assert rows
    assert [part for parts, _ in rows for part in parts if part not in code] == []
