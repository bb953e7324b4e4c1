# SPDX-License-Identifier: MIT
"""Single calls and commands at three members, by the size of the value; and the same members under many clients.

etcd has no registers, so its keys stand beside them.
"""
from functools import partial

from harness.generator import Generator, Kind, values_of
from harness.loads import at_leader, spread
from harness.messages import PUT
from table import floors
from table.changes import LEASE_S
from table.clients import Fields, Work, expect
from table.rows import COMMAND, Measure, Prepare, Row, Scene, also_json, in_order
from table.sites import Site

LEASE, LEASED_KEYS, LOAD_KEYS, LOAD_VALUE_BYTES = 1, 10, 5000, 256
LOAD_PART = 0.3  # A load lasts for this part of --seconds.


def pair(site: Site) -> Fields:
    return {"key": site.keys[0], "value": site.random.randbytes(site.size)}


def set_up(site: Site) -> None:
    site.start(3)
    site.keys = site.new_keys(1, b"/")
    site.grpc().ask("Lease/LeaseGrant", ID=LEASE, TTL=LEASE_S)
    site.put_all([(key, b"") for key in site.new_keys(LEASED_KEYS, b"/leased/")], LEASE)
    site.grpc().ask("KV/Put", **pair(site))
    setting(site)()


def putting(follows: bool = False) -> Prepare:
    return lambda site: site.client(follows).work("KV/Put", **pair(site))


def getting(follows: bool = False) -> Prepare:
    return lambda site: site.client(follows).work("KV/Range", site.size, key=site.keys[0])


def guarded_put(site: Site) -> Work:
    client, put = site.client(), pair(site)
    revision = client.ask("KV/Put", **put).header.revision

    def txn() -> None:
        nonlocal revision
        answer = client.ask("KV/Txn", compare=[{"key": put["key"], "target": "MOD", "mod_revision": revision}],
                            success=[{"request_put": put}])
        expect("txns that succeeded", answer.succeeded, 1)
        revision = answer.header.revision
    return txn


def put_and_delete(site: Site) -> Work:
    client = site.client()
    return in_order(client.work("KV/Put", key=b"short-lived", value=site.random.randbytes(site.size)),
                    client.work("KV/DeleteRange", site.size, key=b"short-lived", prev_kv=True))


def setting(site: Site) -> Work:
    return site.client().work("Register/Set" if site.is_ours else "KV/Put", **pair(site))


def getting_register(site: Site) -> Work:
    return site.client().work("Register/Get" if site.is_ours else "KV/Range", site.size, key=site.keys[0])


def swapping(site: Site) -> Work:
    if not site.is_ours:
        return guarded_put(site)
    client, put = site.client(), pair(site)
    version = client.ask("Register/Set", **put).version

    def swap() -> None:
        nonlocal version
        answer = client.ask("Register/CompareAndSet", **put, expected=version)
        expect("swaps that succeeded", answer.succeeded, 1)
        version = answer.version
    return swap


def of_lease(name: str, method: str, follows: bool, **fields: bool) -> Row:
    return Row(name, lambda site: site.client(follows).work(method, 1, ID=LEASE, **fields), is_sized=False)


def plain_command(ours: str, peers: str = "") -> Row:
    return Row(f"{ours} (peer: {peers})" if peers else ours,
               lambda site: site.command(*(ours if site.is_ours else peers or ours).split(), least_bytes=1), COMMAND,
               Measure.COMMAND_CPU, is_sized=False)


def writing_command(ours: str, peers: str) -> Prepare:
    return lambda site: site.command(*(ours if site.is_ours else peers).split(), "typed", text="v" * site.size)


def txn_command(site: Site) -> Work:
    return site.command("txn", text=f'version("absent") = "0"\n\nput typed {"v" * site.size}\n\n\n', least_bytes=len("SUCCESS"))


def generated(step: str) -> Prepare:
    def prepare(site: Site) -> Work:
        generator = Generator(site.cluster, [Kind("bench", LOAD_KEYS, LOAD_VALUE_BYTES, LOAD_VALUE_BYTES)], [site.member()], 10)
        site.after_turn.callback(generator.close)
        generator.step("fill", f"clients={site.size}")

        def load() -> float:
            before = site.cpu_seconds()
            got = generator.step(f"{step}={LOAD_PART * site.bench.options.seconds}")
            return (site.cpu_seconds() - before) / got["calls"]
        return load
    return prepare


def setting_many(keys: int) -> Prepare:
    def load(site: Site) -> float:
        connections, streams = spread(site.size)
        count = max(2 * site.size, int(2000 * site.bench.options.seconds))
        arguments = [connections, streams, count, LOAD_VALUE_BYTES, keys, "/decree.v1.Register/Set" if site.is_ours else PUT]
        return 1 / values_of(site.bench.workspace.output(*at_leader(site.cluster, "load"), *arguments))["puts/s"]
    return lambda site: partial(load, site)


VALUES = Scene("bytes at three members", 100, 250000, set_up, rows=[
    *also_json(Row("get", getting()), Row("get at a follower", getting(follows=True)),
               Row("put", putting(), writes=True), Row("guarded put", guarded_put, writes=True),
               Row("put and delete", put_and_delete, writes=True),
               Row("register get (peer: get)", getting_register),
               Row("member list", lambda site: site.client().work("Cluster/MemberList", 50), is_sized=False),
               Row("status", lambda site: site.client().work("Maintenance/Status", 1), is_sized=False)),
    Row("put at a follower", putting(follows=True), writes=True),
    Row("put", putting(), measure=Measure.WALL, writes=True, is_sized=False,
        floor=partial(floors.hops_and_syncs, "put", "mean_us")),
    Row("register set (peer: put)", setting, writes=True),
    Row("register compare and set (peer: guarded put)", swapping, writes=True),
    of_lease("keys of a lease", "Lease/LeaseTimeToLive", False, keys=True),
    of_lease("keys of a lease, at a follower", "Lease/LeaseTimeToLive", True, keys=True),
    of_lease("keep alive once, at a follower", "Lease/LeaseKeepAlive", True),
    Row("get", lambda site: site.command("get", site.keys[0].decode(), least_bytes=site.size), COMMAND, Measure.COMMAND_CPU),
    Row("put", writing_command("put", "put"), COMMAND, Measure.COMMAND_CPU, writes=True),
    Row("register set (peer: put)", writing_command("register set", "put"), COMMAND, Measure.COMMAND_CPU, writes=True),
    Row("txn", txn_command, COMMAND, Measure.COMMAND_CPU, writes=True),
    *map(plain_command, ["del absent", "member list", "endpoint status", "endpoint health", "endpoint hashkv",
                         f"lease grant {LEASE_S}"]),
    plain_command("diagnose --no-probe", "endpoint status --cluster"),
])
CLIENTS = Scene("clients at three members", 10, 1000, lambda site: site.start(3), rows=[
    Row("gets", generated("gets"), measure=Measure.CPU_PER_CALL),
    Row("puts", generated("puts"), measure=Measure.CPU_PER_CALL, writes=True),
    Row("guarded puts", generated("txns"), measure=Measure.CPU_PER_CALL, writes=True),
    Row("sets of many registers (peer: puts)", setting_many(LOAD_KEYS), measure=Measure.WALL_PER_CALL, writes=True),
    Row("sets of one register (peer: puts)", setting_many(1), measure=Measure.WALL_PER_CALL, writes=True),
])
