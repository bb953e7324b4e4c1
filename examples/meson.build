# SPDX-License-Identifier: MIT
# Built against the public headers alone, as a user would.
example_counter = executable('counter', 'counter.c', include_directories: public_inc,
  dependencies: [node_dep.partial_dependency(link_args: true, links: true), thread_dep])
example_cluster_in_memory = executable('cluster_in_memory', 'cluster_in_memory.c', include_directories: public_inc,
  dependencies: [node_dep.partial_dependency(link_args: true, links: true), thread_dep])
example_log_tail = executable('log_tail', 'log_tail.c', include_directories: public_inc,
  dependencies: [node_dep.partial_dependency(link_args: true, links: true), thread_dep])
example_hello_broadcast = executable('hello_broadcast', 'hello_broadcast.c', include_directories: public_inc,
  dependencies: [node_dep.partial_dependency(link_args: true, links: true), thread_dep])
example_kv_broadcast = executable('kv_broadcast', 'kv_broadcast.c', include_directories: public_inc,
  dependencies: [node_dep.partial_dependency(link_args: true, links: true), thread_dep])
example_own_transport = executable('own_transport', 'own_transport.c', include_directories: public_inc,
  dependencies: [node_dep.partial_dependency(link_args: true, links: true), thread_dep])
example_consensus = executable('consensus', 'consensus.c', include_directories: public_inc,
  dependencies: [node_dep.partial_dependency(link_args: true, links: true), thread_dep])
example_poll_loop = executable('poll_loop', 'poll_loop.c', include_directories: public_inc,
  dependencies: [node_dep.partial_dependency(link_args: true, links: true), thread_dep])
example_own_storage = executable('own_storage', 'own_storage.c', include_directories: public_inc,
  dependencies: [node_dep.partial_dependency(link_args: true, links: true), thread_dep])
if has['simulator']
  example_sim_bank = executable('sim_bank', 'sim_bank.c', include_directories: public_inc,
    dependencies: sim_dep.partial_dependency(link_args: true, links: true))
endif
example_banks = []
foreach release : ['1', '2']
  example_banks += executable('bank' + release, 'bank.c', c_args: '-DRELEASE=' + release, include_directories: public_inc,
    dependencies: [node_dep.partial_dependency(link_args: true, links: true), thread_dep])
endforeach
if has['groups']
  example_sharded_store = executable('sharded_store', 'sharded_store.c', include_directories: public_inc,
    dependencies: [node_dep.partial_dependency(link_args: true, links: true), thread_dep])
endif

sqlite_dep = dependency('sqlite3', version: '>=3.37', required: false) # only this example needs it
if sqlite_dep.found()
  example_sqlite = executable('sqlite_shell', 'sqlite_shell.c', 'sqlite_machine.c', 'sqlite_connection.c',
    include_directories: public_inc,
    dependencies: [node_dep.partial_dependency(link_args: true, links: true), sqlite_dep, thread_dep])
endif
