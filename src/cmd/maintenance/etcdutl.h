/* SPDX-License-Identifier: MIT */
/* etcdutl.h -- runs the program in place of etcdutl, which is etcd's tool for files. */
#ifndef DECREE_CMD_ETCDUTL_H
#define DECREE_CMD_ETCDUTL_H

/* Runs etcdutl's command in the words after the program's name. Returns the exit status. */
[[nodiscard]] int etcdutl_run(int argc, char **argv);

#endif
