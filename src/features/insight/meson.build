# SPDX-License-Identifier: MIT
# `decree diagnose`, `top`, `du` and `events`, and what a member measures for them.
features_store_subfolders += include_directories('store')
features_store += ['insight/store/kv_usage.c']
features_services_subfolders += include_directories('service')
features_services += [
  'insight/service/call_failures.c', 'insight/service/event_log.c', 'insight/service/event_sentences.c',
  'insight/service/findings.c', 'insight/service/findings_list.c', 'insight/service/findings_load.c',
  'insight/service/findings_upkeep.c', 'insight/service/growth.c', 'insight/service/top_k.c', 'insight/service/insight.c',
  'insight/service/insight_service.c', 'insight/service/judgement.c', 'insight/service/load_meter.c',
  'insight/service/contrasts.c', 'insight/service/findings_log.c', 'insight/service/recent_warnings.c',
  'insight/service/margin.c', 'insight/service/request_keys.c', 'insight/service/usage_scan.c', 'insight/service/monitor.c',
]
features_server_subfolders += include_directories('threads')
features_server += ['insight/threads/event_file.c', 'insight/threads/insight_server.c']
features_cmd_subfolders += include_directories('cmd')
features_cmd += [
  'insight/cmd/cmd_diagnose.c', 'insight/cmd/cmd_du.c', 'insight/cmd/cmd_events.c', 'insight/cmd/cmd_top.c',
  'insight/cmd/insight_calls.c', 'insight/cmd/insight_program.c', 'insight/cmd/judgement_print.c',
  'insight/cmd/status_names.c', 'insight/cmd/status_poll.c',
]
features_sim += ['insight/sim/etcd_outage.c']
