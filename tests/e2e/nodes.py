# SPDX-License-Identifier: MIT
"""nodes.py -- real `decree serve` processes on free ports in a temporary folder."""
import functools
import os
import re
import shutil
import subprocess
import sys

import rpc
from wait import wait_until

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), os.pardir))
from ports import free_ports
from proxies import CHOSEN, Proxy

DECREE = os.environ["DECREE"]
# Whatever is started so is killed when the test's own process ends. (To do it between fork and exec upsets gRPC.)
WITH_PARENT = ["setpriv", "--pdeathsig", "KILL"]

STEADY = ["--election-ms", "4000"]  # whose process ends is missed at once all the same


class Node:
    program = DECREE  # an upgrade changes it
    founded = None  # the cluster, if this node is one of its founders

    def __init__(self, name, folder, client_port, peer_port, host="127.0.0.1", prefix=()):
        self.name = name
        self.prefix = prefix  # such as what puts it into another network namespace
        self.peer = f"{host}:{peer_port}"
        self.data = os.path.join(folder, name)
        self.log = os.path.join(folder, name + ".log")
        self.client_port = client_port
        self.peer_port = peer_port
        self.endpoint = f"{host}:{client_port}"
        self.certs = None  # its folder for --certs
        self.process = None
        self.client = rpc.Client(self.endpoint)

    @property
    def entrance(self):
        """The address for a call that any member may answer: that of this node, or of its cluster's proxy."""
        return self.founded.endpoints if CHOSEN and self.founded else self.endpoint

    def start(self, cluster, arguments=()):
        self.serve("--name", self.name, "--cluster", cluster, *arguments)

    def serve(self, *arguments, **variables):
        assert self.process is None
        if self.certs:
            arguments = ("--certs", self.certs, *arguments)
        with open(self.log, "ab") as log:
            self.process = subprocess.Popen(
                [*WITH_PARENT, *self.prefix, self.program, "serve", "--listen", self.endpoint, "--data", self.data, *arguments],
                env=dict(os.environ, **variables), stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def is_running(self):
        return self.process is not None and self.process.poll() is None

    def signal(self, number):
        self.process.send_signal(number)

    def kill(self):
        if self.process is not None:
            self.process.kill()
            self.process.wait()
            self.process = None

    def terminate(self, seconds=60):
        """SIGTERM; the exit status."""
        self.client.close()  # An idle client of gRPC reads nothing, so the node would wait two seconds for it to leave.
        self.process.terminate()
        return self.wait(seconds)

    def wait(self, seconds=60):
        try:
            return self.process.wait(seconds)
        finally:
            self.kill()

    def text_of_log(self):
        with open(self.log, encoding="utf-8", errors="replace") as file:
            return file.read()

    def ballots(self):
        """(those that this node opened since it was started, the one that it follows), each as (round, node)."""
        text = self.text_of_log().rpartition(" info started ")[2]
        opened = re.findall(r"election_started node=(\S+) round=(\d+)", text)
        followed = re.findall(r"leader_changed node=\S+ leader=(\S+) round=(\d+)", text)
        return [(int(number), name) for name, number in opened], [(int(number), name) for name, number in followed[-1:]]


class Cluster:
    proxy = ca = None

    def __init__(self, folder, count=3, arguments=(), nodes=None):
        ports = free_ports(2 * count)
        self.arguments = list(arguments)
        self.nodes = nodes or [Node(f"n{i + 1}", str(folder), ports[2 * i], ports[2 * i + 1]) for i in range(count)]
        self.spec = ",".join(f"{node.name}={node.peer}" for node in self.nodes)
        self.founders = [node.endpoint for node in self.nodes]
        for node in self.nodes:
            node.founded = self

    @functools.cached_property
    def endpoints(self):
        """The value for --endpoints: the founders, or the proxy that DECREE_TEST_PROXY names. Only one of TCP passes TLS."""
        if CHOSEN and (self.ca is None or CHOSEN == "haproxy-tcp"):
            return self.behind(CHOSEN)
        return ",".join(self.founders)

    def behind(self, kind):
        """Starts a proxy for all founders, and returns its address."""
        assert self.proxy is None
        self.proxy = Proxy(kind, os.path.dirname(self.nodes[0].data), self.founders, WITH_PARENT)
        return self.proxy.endpoint

    def start(self, *nodes):
        for node in nodes or self.nodes:
            node.start(self.spec, self.arguments)

    def with_tls(self):
        """Nodes have TLS on all ports from their next start. ca and peer_ca issue certificates; root is that of a client."""
        from certificates import Authority  # slow to import, and most tests do without it
        folder = os.path.join(os.path.dirname(self.nodes[0].data), "certs")
        self.ca, self.peer_ca = Authority(folder, "ca"), Authority(folder, "peer-ca")
        self.root = self.ca.issue("root", hosts=[], usage=["client"])
        self.tls_flags = ["--cacert", self.ca.cert, "--cert", self.root.cert, "--key", self.root.key]  # etcdctl, curl, decree
        for node in self.nodes:
            self.certify(node)
        return self

    def certify(self, node):
        node.certs = os.path.join(self.ca.folder, node.name)
        self.ca.issue("server", folder=node.certs, common_name=node.name, usage=["server"])
        self.peer_ca.issue("peer", folder=node.certs, common_name=node.name)
        for authority in (self.ca, self.peer_ca):
            shutil.copy(authority.cert, node.certs)
        node.client.close()
        node.client.tls = (self.ca.cert, self.root.key, self.root.cert)

    def spare(self):
        """A further node, which is no member and does not run."""
        self.nodes.append(Node(f"n{len(self.nodes) + 1}", os.path.dirname(self.nodes[0].data), *free_ports(2)))
        return self.nodes[-1]

    def started(self, seconds=60):
        self.start()
        self.wait_for_leader(seconds)
        return self

    def leader(self):
        """The node that all running nodes name as leader, or None."""
        named, leader = set(), None
        for node in self.nodes:
            if not node.is_running():
                continue
            try:
                status = node.client.status(timeout=5)
            except rpc.Failure:
                return None
            named.add(status.leader)
            if status.leader != 0 and status.leader == status.header.member_id:
                leader = node
        return leader if len(named) == 1 else None

    def settled_leader(self):
        """The leader, once no ballot is higher: at a start two nodes may stand, and the second deposes the first."""
        if not any(node.ballots()[1] for node in self.nodes if node.is_running()):
            return None  # A look at the logs is cheaper than a call, for which gRPC makes a new channel until the node listens.
        leader = self.leader()
        ballots = [node.ballots() for node in self.nodes if node.is_running()]
        followed = {ballot for _, last in ballots for ballot in last}
        opened = [ballot for own, _ in ballots for ballot in own]
        return leader if len(followed) == 1 and max(followed) >= max(opened, default=(0, "")) else None

    def wait_for_leader(self, seconds=60):
        return wait_until(self.settled_leader, seconds, "all nodes name the same leader, who has the highest ballot")

    def close(self):
        if self.proxy is not None:
            self.proxy.close()
        for node in self.nodes:
            node.kill()
            node.client.close()

    def print_logs(self):
        for node in self.nodes:
            if os.path.exists(node.log):
                print(f"--- {node.name}:\n" + node.text_of_log()[-3000:])
