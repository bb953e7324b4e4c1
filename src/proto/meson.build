# SPDX-License-Identifier: MIT
# The wire messages of etcd's API, and those between members, as C, made by protoc-c. Generated code is not held to our
# warnings.
if not with_calls
  proto_dep = []
  subdir_done()
endif
# protobuf-c 1.5.1 deprecates its own program in favour of protoc with its plugin.
protoc_c = find_program(protobuf_c_dep.version().version_compare('>=1.5.1') ? ['protoc', 'protoc-c'] : 'protoc-c')

proto_sources = []
proto_names = ['auth', 'backup', 'decree', 'election', 'health', 'insight', 'kv', 'lock', 'members', 'migration', 'paxoskv', 'reflection', 'reflection_v1alpha', 'register', 'rpc']
foreach name : proto_names
  proto_sources += custom_target(name + '.pb-c',
    input: name + '.proto', output: ['@BASENAME@.pb-c.c', '@BASENAME@.pb-c.h'],
    command: [protoc_c, '--proto_path=@CURRENT_SOURCE_DIR@', '--c_out=@OUTDIR@', '@INPUT@'])
endforeach

proto_headers = []
foreach generated : proto_sources
  proto_headers += generated[1]
endforeach

proto_lib = static_library('proto', proto_sources, dependencies: protobuf_c_dep,
  kwargs: library_rules + {'c_args': ['-w', '-fvisibility=hidden']})
proto_dep = declare_dependency(link_with: proto_lib, sources: proto_headers, dependencies: protobuf_c_dep,
  include_directories: include_directories('.', is_system: true))

# All of it once more as protoc describes it, for clients that ask the server what it speaks.
proto_files = []
foreach name : proto_names
  proto_files += files(name + '.proto')
endforeach
descriptor_set = custom_target('descriptor_set', input: proto_files, output: 'descriptor_set.pb',
  command: [protoc_c, '--proto_path=@CURRENT_SOURCE_DIR@', '--descriptor_set_out=@OUTPUT@', '@INPUT@'])
descriptor_lib = static_library('descriptor', 'descriptor_set.c', descriptor_set, c_args: '--embed-dir=' + meson.current_build_dir())
