# SPDX-License-Identifier: MIT
# Each feature adds its sources, its subfolders and its needs to these lists. The layer that a list names compiles them with its own.
# The paths of sources begin in this folder.
features_store = ['features_of_store.c'] # src/machines/kv/
features_store_subfolders = [include_directories('.')]
features_services = ['features_of_services.c'] # src/etcd/
features_services_subfolders = []
features_server = ['features_of_server.c'] # src/server/
features_server_subfolders = []
features_server_needs = []
features_sim = ['features_of_simulator.c'] # src/sim/etcd/
features_sim_subfolders = []
features_cmd = ['features_of_commands.c'] # src/cmd/
features_cmd_subfolders = []
features_cmd_needs = []
features_api = [] # src/api/
features_api_needs = []
features_libraries = [] # further parts of libdecree

subdir('groups')
if with_program
  subdir('migration')
  subdir('takeover')
  subdir('backup')
  subdir('insight')
  subdir('origins')
endif

foreach list : ['features_store', 'features_services', 'features_server', 'features_sim', 'features_cmd']
  built = []
  foreach source : get_variable(list)
    built += has.get(source.split('/')[0], true) ? source : []
  endforeach
  built = not with_units ? files(built) : custom_target(command: [write_units, built],
    output: run_command(units, ' '.join(built), check: true).stdout().split())
  set_variable(list, built)
endforeach

built_parts = configuration_data()
foreach part, is_built : has
  built_parts.set10(part, is_built)
endforeach
configure_file(input: 'built_parts.h.in', output: 'built_parts.h', configuration: built_parts)
