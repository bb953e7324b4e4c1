# At -Og, gcc refuses to inline functions that xxHash 0.8.1 marks as always inline.
xxhash_parts = declare_dependency(dependencies: xxhash_dep.partial_dependency(compile_args: true, includes: true),
  compile_args: get_option('optimization') == 'g' ? ['-DXXH_NO_INLINE_HINTS=1'] : [])
base_sources = [
  'array.c', 'ballot.c', 'base64.c', 'buffer_machine.c', 'deadline_wheel.c', 'error.c',
  'hash_table.c', 'host_port.c', 'id_table.c', 'log_details.c', 'logger.c', 'member_event.c', 'membership.c', 'refusal_log.c', 'sentence.c',
  'state_stream.c', 'tasks.c', 'text_decoder.c', 'value.c', 'version.c',
]
# Each of these configures xxHash in its own way, so they share no unit.
checksum_sources = ['checksum.c', 'checksum_avx2.c', 'quick_checksum.c']
base_sources = not with_units ? files(base_sources) : custom_target(command: [write_units, base_sources],
  output: run_command(units, ' '.join(base_sources), check: true).stdout().split())
base_lib = static_library('base', base_sources,
  checksum_sources, include_directories: [public_inc, include_directories('.')],
  dependencies: xxhash_parts, kwargs: library_rules)
base_dep = declare_dependency(link_with: base_lib, include_directories: [public_inc, include_directories('.')])
port_dep = declare_dependency(include_directories: [public_inc, include_directories('port')]) # headers alone
