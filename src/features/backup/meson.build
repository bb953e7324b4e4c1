# SPDX-License-Identifier: MIT
# `decree backup`: follows every change, and restores the store of any moment.
features_store_rooms += include_directories('store')
features_store += files(
  'store/change_feed.c', 'store/change_replay.c', 'store/history_digest.c')
features_services_rooms += include_directories('service')
features_services += files(
  'service/backup_file.c', 'service/backup_moments.c', 'service/backup_service.c', 'service/retention.c')
features_cmd_rooms += include_directories('cmd')
features_cmd += files('cmd/backup_program.c', 'cmd/client_backup.c',
  'cmd/backup_build.c', 'cmd/backup_cluster.c', 'cmd/backup_folder.c', 'cmd/backup_follow.c', 'cmd/backup_full.c',
  'cmd/backup_proof.c', 'cmd/backup_reports.c', 'cmd/backup_retention.c', 'cmd/backup_revisions.c', 'cmd/backup_scrub.c',
  'cmd/backup_store.c', 'cmd/backup_text.c', 'cmd/backup_undo.c', 'cmd/backup_verify.c', 'cmd/cmd_backup.c', 'cmd/put_back.c')
features_sim_rooms += include_directories('sim')
features_sim += files('sim/sim_backup.c')
