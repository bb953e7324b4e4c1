# SPDX-License-Identifier: MIT
# What everything on a libuv loop shares.
loop_sources = [
  'address_list.c', 'dial.c', 'fork_guard.c', 'listen_address.c', 'listen_path.c', 'listen_watch.c', 'loop_part.c',
  'name_lookup.c', 'side_work.c', 'socket_progress.c', 'spin_policy.c', 'spinner.c', 'task_loop.c', 'waker.c',
]
loop_sources = not with_units ? files(loop_sources) : custom_target(command: [write_units, loop_sources],
  output: run_command(units, ' '.join(loop_sources), check: true).stdout().split())
loop_lib = static_library('loop', loop_sources,
  dependencies: [base_dep, os_dep, uv_dep], kwargs: library_rules)
loop_dep = declare_dependency(link_with: loop_lib, include_directories: include_directories('.'), dependencies: [os_dep, uv_dep])
