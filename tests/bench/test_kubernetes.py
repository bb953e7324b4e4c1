# SPDX-License-Identifier: MIT
"""Tests the steps of the benchmarks with Kubernetes' load. Stand-ins replace the clusters and the load generator."""
import contextlib
import sys
import unittest
from pathlib import Path
from unittest import mock

sys.path.insert(0, str(Path(__file__).resolve().parent.parent.parent / "bench"))
from cases import kubernetes
from harness.workspace import Failure


def running(_bench, systems):
    cluster = mock.Mock(**{"cpu_seconds.return_value": 0})
    cluster.name, cluster.bench.options.lasting_seconds = systems[0], 20
    return contextlib.nullcontext([cluster])


def generator(cluster, kinds, _members):
    return mock.Mock(cluster=cluster, kinds=kinds,
                     **{"step.return_value": {"put_bytes": 1, "calls": 1, "own_cpu_seconds": 0, "seconds": 1}})


class Profile(unittest.TestCase):
    def test_decree_is_measured_although_etcd_carries_no_rate(self):
        measured = []

        with mock.patch.multiple(kubernetes, running=running, Generator=generator, disk_speed=mock.Mock(), rest_disk=mock.Mock(),
                                 systems=lambda _: ["decree", "etcd"],
                                 carries=lambda load, factor, _: load.cluster.name == "decree" and factor <= 2,
                                 steady=lambda load, _, factor: measured.append((load.cluster.name, factor))):
            with self.assertRaisesRegex(Failure, "etcd has a p99 above 50 ms at every rate"):
                kubernetes.nodes(mock.Mock(**{"options.distinct_keys": 100}))
        self.assertEqual(measured, [("decree", 1)])


if __name__ == "__main__":
    unittest.main()
