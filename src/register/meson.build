register_sources = [
  'append.c', 'catch_up_fetch.c', 'catch_up_list.c', 'cell.c', 'changes.c', 'copy.c', 'copy_source.c',
  'copy_stream.c', 'floor.c', 'forget.c', 'lookup.c', 'operation.c', 'register_acceptor.c', 'register_members.c',
  'register_numbers.c', 'register_outbox.c', 'register_record.c', 'registers.c', 'registers_core.c', 'resolve.c', 'rewrite.c',
  'round.c', 'run.c', 'set_version.c', 'timer_heap.c',
]
register_sources = not with_units ? files(register_sources) : custom_target(command: [write_units, register_sources],
  output: run_command(units, ' '.join(register_sources), check: true).stdout().split())
register_lib = static_library('register', register_sources,
  dependencies: base_dep, kwargs: library_rules)
register_dep = declare_dependency(link_with: register_lib, include_directories: include_directories('.'),
  dependencies: base_dep)
