# SPDX-License-Identifier: MIT
# Readers and writers of etcd's own files. They are pure, and src/etcd/ compiles them into its library.
etcd_files_sources = [
  'extras.c', 'bolt.c', 'bolt_writer.c', 'crc32c.c', 'etcd_database.c', 'etcd_hash.c', 'etcd_history.c', 'etcd_position.c',
  'etcd_small.c', 'etcd_tail.c', 'etcd_wal.c', 'etcd_writer.c',
]
etcd_files_sources = not with_units ? files(etcd_files_sources) : custom_target(command: [write_units, etcd_files_sources],
  output: run_command(units, ' '.join(etcd_files_sources), check: true).stdout().split())
