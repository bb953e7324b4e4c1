# SPDX-License-Identifier: MIT
# What the shells need to complete commands and options: made by the program itself, and put where they look for it.
completions = []
if not meson.can_run_host_binaries()
  subdir_done()
endif
foreach place : [['bash', 'decree', 'bash-completion/completions'], ['zsh', '_decree', 'zsh/site-functions'],
  ['fish', 'decree.fish', 'fish/vendor_completions.d']]
  completions += custom_target('completion-' + place[0], output: place[1], capture: true,
    command: [decree_exe, 'completion', place[0]], install: true, install_dir: get_option('datadir') / place[2])
endforeach
