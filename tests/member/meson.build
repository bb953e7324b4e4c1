# SPDX-License-Identifier: MIT
unit_tests += {'folder': 'member', 'suite': 'member',
  'names': ['annex', 'cluster_spec', 'engine', 'engine_checkpoint', 'engine_offers', 'engine_sleep', 'engine_stalls',
    'engine_streams', 'engine_flow', 'engine_programs', 'engine_runs', 'start_history', 'lsn_map', 'messages', 'roster',
    'disk_pressure', 'timekeeper', 'write_admission'],
  'with': files('stream_bed.c'), 'needs': host_dep}
unit_tests += {'folder': 'member', 'suite': 'member', 'marks': thorough_unless_sanitized, 'names': ['engine_registers']}
