# SPDX-License-Identifier: MIT
# For run.py, which `make cross` starts.
executable('digests', 'digests.c', dependencies: sim_etcd_dep, build_by_default: false)
