# SPDX-License-Identifier: MIT
# Whole programs that keep their state in an etcd, and clients that are not in Debian. These take minutes and need
# much that is installed for them alone, so `make test` leaves them out, and `make slow` runs them.
clients_python = import('python').find_installation()
clients_environment = e2e_environment + {'PYTHONPATH': meson.project_source_root() / 'tests/e2e'}

foreach name : ['etcd3_npm', 'patroni', 'replica_kills']
  test('clients-' + name, clients_python, suite: 'slow', timeout: 900, is_parallel: false, depends: decree_exe, env: clients_environment,
    args: [files('contain.py'), pytest, files('test_' + name + '.py')])
endforeach

# These make networks of their own. `make slow` fetches the programs of Kubernetes, with kubernetes_fetch.
foreach name : ['chart', 'kubernetes']
  test('clients-' + name, clients_python, suite: 'slow', timeout: 900, is_parallel: false, depends: decree_exe, env: clients_environment,
    args: [files('../e2e/sandbox.py'), pytest, files('test_' + name + '.py')])
endforeach

# `make slow` fetches its server, with seaweedfs_fetch.
test('clients-s3', clients_python, suite: 'slow', timeout: 600, depends: decree_exe, env: clients_environment,
  args: [files('../e2e/sandbox.py'), pytest, files('test_s3.py')])

test('clients-chart_steps_long', clients_python, suite: 'slow', timeout: 1800, is_parallel: false, depends: decree_exe,
  env: clients_environment + {'DECREE_TEST_SEEDS': '11,12,13,14,15,16', 'DECREE_TEST_STEPS': '25'},
  args: [files('../e2e/sandbox.py'), pytest, files('test_chart_steps.py')])
