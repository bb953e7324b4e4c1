# SPDX-License-Identifier: MIT
# The files for systemd, which searches lib/ under /usr and /usr/local, whatever libdir is.
unit_bindir = get_option('prefix') / get_option('bindir')
unit_datadir = get_option('prefix') / get_option('datadir') / 'decree'
unit_paths = {'bindir': unit_bindir, 'pkgdatadir': unit_datadir, 'renamed_program': '@' + (unit_bindir / 'decree')}

foreach unit_file : ['decree.service.in', 'decree-backup.service.in', 'decree-backup-copy.service.in']
  configure_file(input: unit_file, output: '@BASENAME@', configuration: unit_paths, install_dir: 'lib/systemd/system')
endforeach
install_data('decree-backup-copy.timer', install_dir: 'lib/systemd/system')
configure_file(input: 'etcd-drop-in.conf.in', output: '@BASENAME@', configuration: unit_paths, install_dir: unit_datadir)
install_data('decree.sysusers', rename: 'decree.conf', install_dir: 'lib/sysusers.d')
install_data('decree.default', 'etcd-unit', 'copy-backup', 'helm/decree/alerts.yml', install_dir: unit_datadir)
