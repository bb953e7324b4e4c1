# SPDX-License-Identifier: MIT
"""Work on many keys or leases at once, at one member. Each turn has new keys."""
import subprocess
from typing import Any

from table.clients import Grpc, Work, expect, under
from table.rows import COMMAND, Measure, Prepare, Row, Scene, also_json
from table.sites import Pairs, Site

VALUE_BYTES, LEASE_S = 200, 3600


def new_pairs(site: Site, count: int) -> Pairs:
    site.prefix = f"/{site.word()}/".encode()
    return [(key, site.random.randbytes(VALUE_BYTES // 2).hex().encode()) for key in site.new_keys(count, site.prefix)]


def filling(site: Site) -> Work:
    pairs = new_pairs(site, site.size)
    return lambda: site.put_all(pairs)


def deleting(**fields: Any) -> Prepare:
    def prepare(site: Site) -> Work:
        filling(site)()
        client = site.client()
        return lambda: expect("deleted keys", client.ask("KV/DeleteRange", **under(site.prefix), **fields).deleted, site.size)
    return prepare


def first_revision_of_new_keys(site: Site) -> int:
    before = site.grpc().ask("KV/Range", key=b"none").header.revision
    filling(site)()
    return int(before) + 1


def watching_history(site: Site) -> Work:
    client, revision = site.client(), first_revision_of_new_keys(site)

    def watch() -> None:
        events = 0
        with client.stream("Watch/Watch", create_request={**under(site.prefix), "start_revision": revision}) as answers:
            for answer in answers:
                if (events := events + client.count_events(answer)) >= site.size:
                    break
        expect("events", events, site.size)
    return watch


def watching_command(site: Site) -> Work:
    revision = first_revision_of_new_keys(site)
    line = site.command_line("watch", site.prefix.decode(), "--prefix", f"--rev={revision}")

    def watch() -> None:
        with site.bench.workspace.spawn(*line, stdout=subprocess.PIPE) as process:
            lines = sum(1 for _ in zip(range(3 * site.size), process.stdout or ()))
            process.kill()
        expect("lines", lines, 3 * site.size)
    return watch


def mirroring(site: Site) -> Work:
    """Mirrors a tenth of the scene's size, because etcd's command syncs for each key."""
    pairs = new_pairs(site, site.size // 10 + 1)
    site.put_all(pairs)
    site.start()
    site.after_turn.callback(site.stop)
    target = site.clusters[-1]
    client, line = Grpc(target.channel(0)), site.command_line("make-mirror", f"--prefix={site.prefix.decode()}", target.url(0))

    def mirror() -> None:
        process = site.bench.workspace.spawn(*line, stdout=subprocess.DEVNULL)
        site.after_turn.callback(process.wait)
        site.after_turn.callback(process.kill)
        target.retry(lambda: expect("mirrored keys", client.count(site.prefix), len(pairs)))
    return mirror


def compacting(site: Site) -> Work:
    """Empties the store first, so that the keys of earlier turns do not count."""
    client = site.grpc()
    client.ask("KV/DeleteRange", **under(b"/"))
    client.ask("KV/Compact", revision=site.put_all(new_pairs(site, 1)), physical=True)
    pairs = new_pairs(site, site.size)
    site.put_all(pairs)
    return client.work("KV/Compact", revision=site.put_all(pairs), physical=True)


def lease_with_keys(site: Site) -> int:
    lease = int(site.grpc().ask("Lease/LeaseGrant", TTL=LEASE_S).ID)
    site.put_all(new_pairs(site, site.size), lease)
    return lease


def leases_keys(site: Site) -> Work:
    lease = lease_with_keys(site)
    return site.client().work("Lease/LeaseTimeToLive", site.size * len(site.prefix), ID=lease, keys=True)


def revoking(site: Site) -> Work:
    return site.client().work("Lease/LeaseRevoke", ID=lease_with_keys(site))


def grant_leases(site: Site) -> None:
    """Starts a member with the leases 1 to size."""
    site.start()
    site.grpc().ask_all("Lease/LeaseGrant", [{"ID": number + 1, "TTL": LEASE_S} for number in range(site.size)])


def granting(site: Site) -> Work:
    client = site.client()
    return lambda: client.ask("Lease/LeaseRevoke", ID=client.ask("Lease/LeaseGrant", TTL=LEASE_S).ID)


CHANGES = Scene("new keys", 100, 10000, Site.start, grown=50000, rows=[
    Row("compact", compacting, once=True, writes=True, grows=True),
    Row("put with txns", filling, once=True, writes=True, grows=True),
    Row("delete a prefix", deleting(), once=True, writes=True, grows=True),
    Row("delete a prefix, with the values", deleting(prev_kv=True), once=True, writes=True, grows=True),
    *also_json(Row("watch the history", watching_history, once=True, writes=True, grows=True)),
    Row("watch --rev", watching_command, COMMAND, Measure.COMMAND_CPU, once=True, writes=True),
    Row("make-mirror of a tenth", mirroring, COMMAND, Measure.WALL, once=True, writes=True),
    Row("keys of a lease", leases_keys, once=True, writes=True, grows=True),
    Row("revoke their lease", revoking, once=True, writes=True, grows=True),
])
LEASES = Scene("leases", 3, 5000, grant_leases, grown=20000, rows=[
    *also_json(Row("list leases", lambda site: site.client().work("Lease/LeaseLeases", 4 * site.size), grows=True),
               Row("time to live", lambda site: site.client().work("Lease/LeaseTimeToLive", 1, ID=site.size)),
               Row("keep alive once", lambda site: site.client().work("Lease/LeaseKeepAlive", 1, ID=site.size)),
               Row("grant and revoke", granting, writes=True)),
    Row("lease list", lambda site: site.command("lease", "list", least_bytes=16 * site.size), COMMAND, Measure.COMMAND_CPU),
    Row("lease keep-alive --once", lambda site: site.command("lease", "keep-alive", "--once", "1"), COMMAND, Measure.COMMAND_CPU,
        is_sized=False),
])
