# SPDX-License-Identifier: MIT
# `decree backup`: follows every change, and restores the store of any moment.
features_store_subfolders += include_directories('store')
features_store += ['backup/store/change_feed.c', 'backup/store/history_digest.c']
features_services_subfolders += include_directories('service')
features_services += [
  'backup/service/backup_file.c', 'backup/service/backup_moments.c', 'backup/service/backup_service.c',
  'backup/service/extras_feed.c', 'backup/service/retention.c',
]
features_cmd_subfolders += include_directories('cmd')
features_cmd += [
  'backup/cmd/backup_build.c', 'backup/cmd/backup_copies.c', 'backup/cmd/backup_folder.c', 'backup/cmd/backup_follow.c',
  'backup/cmd/backup_heir.c', 'backup/cmd/backup_program.c', 'backup/cmd/backup_proof.c', 'backup/cmd/backup_reports.c',
  'backup/cmd/backup_retention.c', 'backup/cmd/backup_revisions.c', 'backup/cmd/backup_scrub.c', 'backup/cmd/backup_store.c',
  'backup/cmd/backup_text.c', 'backup/cmd/backup_undo.c', 'backup/cmd/backup_verify.c', 'backup/cmd/client_backup.c',
  'backup/cmd/cmd_backup.c',
]
features_sim_subfolders += include_directories('sim')
features_sim += ['backup/sim/client_follower.c', 'backup/sim/sim_backup.c']
