# SPDX-License-Identifier: MIT
"""store.py -- writes to the store of a release through its Service, and checks that each member has what was acknowledged."""
import contextlib
import itertools
import threading
import time

import grpc

from cluster import SECONDS, show, wait
from rpc import messages
from wait import pass_time

WRITE_SECONDS_MAX = 15


def call(channel, method, request, response, **options):
    send = channel.unary_unary(f"/etcdserverpb.{method}", type(request).SerializeToString, response.FromString)
    return send(request, **options)


class Store:
    def __init__(self, release):
        self.release, self.numbers, self.acknowledged = release, itertools.count(), {}

    def connect(self, address):
        """Like etcd's own client, this one repeats a call only if no member has begun it."""
        options = [("grpc.use_local_subchannel_pool", 1), ("grpc.ssl_target_name_override", self.release.service)]
        if not self.release.tls:
            return grpc.insecure_channel(f"{address}:2379", options)
        credentials = grpc.ssl_channel_credentials(*(path.read_bytes() for path in self.release.tls))
        return grpc.secure_channel(f"{address}:2379", credentials, options)

    def put(self, channel, **options):
        key = b"key/%d" % next(self.numbers)
        answer = call(channel, "KV/Put", messages.PutRequest(key=key, value=key), messages.PutResponse, **options)
        self.acknowledged[key] = answer.header.revision
        return key

    def write(self, count):
        with self.connect(self.release.address) as channel:
            return [self.put(channel, timeout=SECONDS, wait_for_ready=True) for _ in range(count)]

    @contextlib.contextmanager
    def load(self):
        """No write may fail meanwhile. Four clients keep their connections, and one connects for each write."""
        def work(writes_of_connection):
            while not is_over.is_set():
                with self.connect(self.release.address) as channel:
                    for _ in itertools.islice(iter(is_over.is_set, True), writes_of_connection):
                        began = time.monotonic()
                        try:
                            self.put(channel, timeout=WRITE_SECONDS_MAX)
                        except grpc.RpcError as error:
                            failures.append(f"{time.strftime('%T', time.gmtime())} {error.code().name}: {error.details()}")
                        durations.append(time.monotonic() - began)
                        pass_time(0.2)

        def go_on():
            enough = len(durations) + 50
            wait(lambda: len(durations) >= enough, "the clients write")

        is_over, failures, durations = threading.Event(), [], []
        threads = [threading.Thread(target=work, args=[count]) for count in [None] * 4 + [1]]
        for thread in threads:
            thread.start()
        try:
            go_on()
            yield
            go_on()
        finally:
            is_over.set()
            for thread in threads:
                thread.join()
        show(f"Of {len(durations)} writes, {len(failures)} have failed. The longest has taken {max(durations):.1f} s.")
        assert not failures, "\n".join(dict.fromkeys(failures))

    def check(self):
        """Each pod must have exactly the acknowledged writes, and know three voters. Returns the members' ids by their names."""
        for name, pod in self.release.members().items():
            with self.connect(pod["status"]["podIP"]) as channel:
                found = call(channel, "KV/Range", messages.RangeRequest(key=b"key/", range_end=b"key0"), messages.RangeResponse,
                             timeout=SECONDS).kvs
                members = call(channel, "Cluster/MemberList", messages.MemberListRequest(), messages.MemberListResponse,
                               timeout=SECONDS).members
            assert {it.value: it.mod_revision for it in found} == self.acknowledged, f"{name} has other keys"
            assert [it.isLearner for it in members] == [False] * 3, f"{name} has these members: {members}"
        return {it.name: it.ID for it in members}
