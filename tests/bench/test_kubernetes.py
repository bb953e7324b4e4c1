# SPDX-License-Identifier: MIT
"""Tests the steps of the benchmarks with Kubernetes' load. Stand-ins replace the clusters and the load generator."""
import sys
import unittest
from pathlib import Path
from unittest import mock

sys.path.insert(0, str(Path(__file__).resolve().parent.parent.parent / "bench"))
from cases import kubernetes
from harness.workspace import Failure


def generator(**figures):
    load = mock.Mock(**{"step.return_value": {"calls": 1000, "per_second": 500, "watches_lost": 0, **figures},
                        "cluster.cpu_seconds.side_effect": [0, 1, 1, 3]})
    load.cluster.name, load.cluster.bench.options = "etcd", mock.Mock(lasting_seconds=4, rounds=2)
    return load


class SustainedRate(unittest.TestCase):
    def test_each_turn_has_a_rate_and_its_own_processor_time(self):
        load = generator()
        kubernetes.sustained(load, "pods")
        self.assertEqual([[figure.value for figure in call.args[2]] for call in load.cluster.bench.record.call_args_list],
                         [[500, 1000], [500, 2000]])

    def test_a_store_that_drops_a_watch_gets_no_rate(self):
        load = generator(watches_lost=1)
        with self.assertRaisesRegex(Failure, "etcd has lost a watch"):
            kubernetes.sustained(load, "pods")
        load.cluster.bench.record.assert_not_called()


if __name__ == "__main__":
    unittest.main()
