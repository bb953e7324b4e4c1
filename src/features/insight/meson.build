# SPDX-License-Identifier: MIT
# `decree diagnose`, `top`, `du` and `events`, and what a member measures for them.
features_store_rooms += include_directories('store')
features_store += files(
  'store/kv_usage.c')
features_services_rooms += include_directories('service')
features_services += files(
  'service/call_failures.c', 'service/chronicle.c', 'service/chronicle_events.c', 'service/findings.c',
  'service/findings_list.c', 'service/findings_load.c', 'service/findings_upkeep.c', 'service/growth.c', 'service/hitters.c',
  'service/insight.c', 'service/insight_service.c', 'service/judgement.c', 'service/load_meter.c', 'service/margin.c',
  'service/request_keys.c', 'service/usage_scan.c', 'service/vitals.c')
features_server_rooms += include_directories('threads')
features_server += files(
  'threads/chronicle_file.c', 'threads/insight_server.c')
features_cmd_rooms += include_directories('cmd')
features_cmd += files('cmd/insight_calls.c', 'cmd/insight_program.c', 'cmd/status_names.c',
  'cmd/cmd_diagnose.c', 'cmd/cmd_du.c', 'cmd/cmd_events.c', 'cmd/cmd_top.c', 'cmd/judgement_print.c', 'cmd/load_view.c',
  'cmd/survey.c')
