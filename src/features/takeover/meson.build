# SPDX-License-Identifier: MIT
# A member starts on the folder of a stopped etcd.
features_server_subfolders += include_directories('threads')
features_server += ['takeover/threads/serve_learners.c']
features_cmd_subfolders += include_directories('cmd')
features_cmd += [
  'takeover/cmd/etcd_key_sums.c',
  'takeover/cmd/etcd_view.c', 'takeover/cmd/takeover.c',
  'takeover/cmd/takeover_peers.c', 'takeover/cmd/takeover_program.c', 'takeover/cmd/takeover_record.c',
]

takeover_plan_lib = static_library('takeover_plan', 'plan/takeover_plan.c', dependencies: start_dep, pic: true,
  build_by_default: has['takeover'])
takeover_plan_dep = declare_dependency(link_with: takeover_plan_lib, include_directories: 'plan', dependencies: start_dep)
features_server_needs += has['takeover'] ? takeover_plan_dep : takeover_plan_dep.partial_dependency(kwargs: only_headers)
