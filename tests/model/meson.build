# SPDX-License-Identifier: MIT
# These tests check the model of the protocol, and the simulator's traces against it. See docs/internals/model.md.
if with_units # the linker cannot replace a call within a unit
  test('model', find_program('sh'), suite: ['model', 'thorough', 'unsanitized'],
    args: ['-c', 'echo "SKIPPED: this build has units; make model makes one without"; exit 77'])
  subdir_done()
endif

model_wraps = []
foreach name : ['paxos_open_in', 'decree_paxos_step', 'decree_paxos_take', 'acceptor_on_p2a',
    'acceptor_answer', 'acceptor_learn', 'scout_on_p1b', 'replica_decide', 'log_decide', 'outbox_trace']
  model_wraps += '-Wl,--wrap=' + name
endforeach
model_trace_main = static_library('model_trace', 'trace.c', 'disks.c', 'events.c', include_directories: cmd_subfolders,
  dependencies: sim_dep)
model_trace = executable('trace', link_whole: model_trace_main, link_with: simulate_main, link_args: model_wraps + fast_link_args,
  dependencies: cmd_dep)

model_python = import('python').find_installation()
test('model-search', model_python, args: files('test_search.py'), suite: ['model', 'thorough', 'unsanitized'], timeout: 600)
test('model-replay', model_python, args: [files('test_replay.py'), meson.project_build_root(), meson.project_source_root()],
  suite: ['model', 'thorough', 'unsanitized'], timeout: 600, depends: [model_trace, simulate])
