# SPDX-License-Identifier: MIT
# The groups of a process on threads and sockets.
groups_needs = [sharing_dep, host_dep]
groups_lib = static_library('groups', 'crew.c', 'groups_host.c', 'hosted_group.c', dependencies: groups_needs, kwargs: cold_rules)
groups_dep = declare_dependency(link_with: groups_lib, include_directories: include_directories('.'), dependencies: groups_needs)
