# SPDX-License-Identifier: MIT
# The lab and the console as a C file. The option `pages` changes only this file, so switching it compiles nothing else.
page_names = (has['lab'] ? ['lab'] : []) + (has['insight'] ? ['console'] : []) # the console shows what insight measures
with_pages = get_option('pages') != 'none' and page_names != []
pages_folder = get_option('pages') == 'build' ? meson.current_build_dir() : get_option('pages')

no_pages_c = custom_target(output: 'no_pages.c', command: [files('embed'), 'none', '@OUTPUT@'])
pages_c = no_pages_c
if with_pages
  # Only web/ui/build knows the sources of the pages, so it runs in every build.
  pages_c = custom_target(output: 'pages.c', command: [files('embed'), get_option('pages'), '@OUTPUT@', page_names],
    build_always_stale: true, env: {'WASM_WERROR': get_option('werror').to_string()})
endif
