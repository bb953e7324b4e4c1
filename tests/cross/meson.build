# SPDX-License-Identifier: MIT
# These targets serve tests/cross/run.py, which `make cross` starts.
executable('digests', 'digests.c', dependencies: sim_etcd_dep, build_by_default: false)
