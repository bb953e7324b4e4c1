# At -Og, gcc refuses to inline functions that xxHash 0.8.1 marks as always inline.
xxhash_parts = declare_dependency(dependencies: xxhash_dep.partial_dependency(compile_args: true, includes: true),
  compile_args: get_option('optimization') == 'g' ? ['-DXXH_NO_INLINE_HINTS=1'] : [])
base_lib = static_library('base',
  'array.c', 'ballot.c', 'checksum.c', 'checksum_avx2.c', 'quick_checksum.c', 'error.c', 'logger.c', 'member_event.c', 'refusal_log.c', 'membership.c', 'sentence.c', 'state_stream.c', 'text_decoder.c', 'value.c',
  'base64.c', 'buffer_machine.c', 'deadline_wheel.c', 'hash_table.c', 'id_table.c', 'sized.c', 'tasks.c', 'version.c',
  include_directories: [public_inc, include_directories('.')],
  dependencies: xxhash_parts, kwargs: library_rules)
base_dep = declare_dependency(link_with: base_lib, include_directories: [public_inc, include_directories('.')])
port_dep = declare_dependency(include_directories: [public_inc, include_directories('port')]) # headers alone
