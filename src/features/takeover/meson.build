# SPDX-License-Identifier: MIT
# A member starts on the folder of a stopped etcd.
features_server_rooms += include_directories('threads')
features_server += files(
  'threads/serve_learners.c')
features_cmd_rooms += include_directories('cmd')
features_cmd += files('cmd/base_pieces.c', 'cmd/takeover_program.c',
  'cmd/etcd_view.c', 'cmd/takeover.c', 'cmd/takeover_own.c', 'cmd/takeover_peers.c', 'cmd/takeover_record.c')

takeover_plan_lib = static_library('takeover_plan', 'plan/takeover_plan.c', dependencies: start_dep, pic: true)
takeover_plan_dep = declare_dependency(link_with: takeover_plan_lib, include_directories: 'plan', dependencies: start_dep)
features_server_needs += takeover_plan_dep
