# SPDX-License-Identifier: MIT
"""Reads of one member's store: of many small keys with history, and of Kubernetes' large pods."""
import itertools
import os
import shutil
from collections.abc import Callable
from typing import Any

from table import members
from table.clients import Work, expect, under
from table.rows import COMMAND, SERVE, Measure, Prepare, Row, Scene, also_json, in_order
from table.sites import Site

PAGE_KEYS, SCATTERED_GETS = 500, 200
POD_BYTES = (10000, 100000)
JSON_BEGINNING = b'{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"'


def fill(site: Site, prefix: bytes, versions: int, value: Callable[[], bytes]) -> None:
    site.start()
    site.prefix, keys, revision = prefix, site.new_keys(site.size, prefix), 0
    for _ in range(versions):
        pairs = [(key, value()) for key in keys]
        site.old_revision, revision = revision, site.put_all(pairs)
        site.value_bytes = sum(len(value) for _, value in pairs)
    site.keys = sorted(keys)


def fill_keys(site: Site) -> None:
    random_bytes = site.random.randrange(80, 120)
    fill(site, f"/{site.word()}/".encode(), 2, lambda: JSON_BEGINNING + site.random.randbytes(random_bytes).hex().encode())


def fill_pods(site: Site) -> None:
    """The sizes are spread as in kube_objects.h."""
    least, most = POD_BYTES
    fill(site, b"/registry/pods/", 1, lambda: site.random.randbytes(int(1 / site.random.uniform(1 / most, 1 / least))))


def listed_bytes(site: Site, keys_only: bool) -> int:
    return len(site.keys) * len(site.prefix) if keys_only else site.value_bytes


def gets(**fields: Any) -> Prepare:
    def prepare(site: Site) -> Work:
        client = site.client()
        works = itertools.cycle([client.work("KV/Range", len(key) + len(JSON_BEGINNING), key=key, **fields)
                                 for key in site.random.choices(site.keys, k=SCATTERED_GETS)])
        return lambda: next(works)()
    return prepare


def listing(is_old: bool = False, **fields: Any) -> Prepare:
    def prepare(site: Site) -> Work:
        least_bytes = len(site.prefix) if "limit" in fields else listed_bytes(site, "keys_only" in fields)
        return site.client().work("KV/Range", least_bytes, **under(site.prefix), revision=site.old_revision * is_old, **fields)
    return prepare


def counting(site: Site) -> Work:
    client = site.client()
    return lambda: expect("keys", client.count(site.prefix), len(site.keys))


def paging(site: Site) -> Work:
    """Lists as Kubernetes does: in pages that reach to the end of the prefix, at one revision."""
    client, whole = site.client(), under(site.prefix)
    revision = client.ask("KV/Range", key=site.prefix).header.revision
    pages = [client.encode("KV/Range", {**whole, "key": key, "limit": PAGE_KEYS, "revision": revision})
             for key in site.keys[::PAGE_KEYS]]
    return lambda: expect("bytes of the pages", sum(len(client.send("KV/Range", page)) for page in pages), site.value_bytes)


def streaming(method: str) -> Prepare:
    def prepare(site: Site) -> Work:
        client = site.client()

        def read() -> None:
            with client.stream(method, **under(site.prefix) if method == "KV/RangeStream" else {}) as answers:
                expect(f"bytes from {method}", sum(map(len, answers)), site.value_bytes)
        return read
    return prepare


def hashing(site: Site) -> Work:
    return site.client().work("Maintenance/HashKV", 1)


def after_cold_restart(prepare: Prepare) -> Prepare:
    def restarted(site: Site) -> Work:
        members.cold_restart(site)()
        return prepare(site)
    return restarted


def scattered_gets(site: Site) -> Work:
    return in_order(*[gets()(site)] * SCATTERED_GETS)


def cold_restart_and_list(site: Site) -> Work:
    return in_order(members.cold_restart(site), lambda: paging(site)())


def get_command(*flags: str) -> Row:
    def prepare(site: Site) -> Work:
        least_bytes = listed_bytes(site, "--keys-only" in flags)
        return site.command("get", site.prefix.decode(), "--prefix", *flags, least_bytes=least_bytes)
    return Row(" ".join(["get --prefix", *flags]), prepare, COMMAND, Measure.COMMAND_CPU, grows=not flags)


def saving(site: Site) -> Work:
    def check() -> None:
        expect("bytes of the snapshot", os.path.getsize(f"{site.folder}/snapshot"), site.value_bytes)
    return in_order(site.command("snapshot", "save", f"{site.folder}/snapshot"), check)


def saved(site: Site) -> str:
    if not os.path.exists(f"{site.folder}/snapshot"):
        saving(site)()
    return f"{site.folder}/snapshot"


def restoring(site: Site) -> Work:
    folder, url = f"{site.folder}/restored", f"http://{site.cluster.peer_endpoint(0)}"
    site.after_turn.callback(shutil.rmtree, folder, ignore_errors=True)
    return site.running([site.program("etcdutl"), "snapshot", "restore", saved(site), "--data-dir", folder, "--name", "n0",
                         "--initial-cluster", f"n0={url}", "--initial-advertise-peer-urls", url])


def disk_usage(site: Site) -> Work:
    return site.command("du") if site.is_ours else site.command("get", site.prefix.decode(), "--prefix")


OF_BOTH = [
    *also_json(Row("get", gets()), Row("list in pages", paging, grows=True)),
    Row("list", listing(), grows=True),
    Row("list as a stream", streaming("KV/RangeStream"), grows=True),
    Row("keys only", listing(keys_only=True), grows=True),
    Row("keys only, descending", listing(keys_only=True, sort_order="DESCEND"), grows=True),
    Row("keys only, by mod revision", listing(keys_only=True, sort_order="ASCEND", sort_target="MOD"), grows=True),
    Row("keys only, filtered by mod revision", listing(keys_only=True, min_mod_revision=2)),
    Row("last key", listing(limit=1, sort_order="DESCEND")),
    Row("hash of the keys", hashing, grows=True),
    Row("snapshot", streaming("Maintenance/Snapshot"), grows=True),
    Row("snapshot save", saving, COMMAND, Measure.ALL_CPU),
    Row("snapshot status", lambda site: site.running([site.program("etcdutl"), "snapshot", "status", saved(site)], 1), COMMAND,
        Measure.COMMAND_CPU),
    Row("snapshot restore", restoring, COMMAND, Measure.COMMAND_CPU, once=True, grows=True),
    Row("restart from cold files", members.cold_restart, SERVE, Measure.WALL, once=True),
    Row("a member joins, and takes a write", members.joining, SERVE, Measure.WALL, once=True, writes=True),
]
KEYS = Scene("keys", 100, 100000, fill_keys, grown=100000, rows=[
    *also_json(Row("count", counting, grows=True), Row("first page", listing(limit=PAGE_KEYS))),
    Row("serializable get", gets(serializable=True)),
    Row("list by value", listing(sort_order="ASCEND", sort_target="VALUE"), grows=True),
    Row("list at an old revision", listing(is_old=True), grows=True),
    Row("keys only at an old revision", listing(is_old=True, keys_only=True)),
    get_command(), get_command("--keys-only"), get_command("--hex"), get_command("-w", "json"), get_command("-w", "fields"),
    Row("du (peer: get --prefix)", disk_usage, COMMAND, Measure.ALL_CPU, grows=True),
    Row("an idle second", members.idling, SERVE, once=True),
    *OF_BOTH,
    Row("stop by SIGTERM", members.stopping, SERVE, Measure.WALL, once=True),
])
PODS = Scene("pods", 20, 4000, fill_pods, grown=4000, rows=[
    *OF_BOTH,
    Row("list in pages", paging, measure=Measure.WALL),
    Row("list in pages, after a cold restart", after_cold_restart(paging), measure=Measure.WALL, once=True),
    Row(f"{SCATTERED_GETS} gets, after a cold restart", after_cold_restart(scattered_gets), measure=Measure.WALL, once=True),
    Row("restart from cold files, and list", cold_restart_and_list, SERVE, Measure.WALL, once=True),
])
