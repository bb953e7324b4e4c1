/* SPDX-License-Identifier: MIT */
/* etcdutl.h -- the program under the name etcdutl, which is etcd's tool for files. */
#ifndef DECREE_CMD_ETCDUTL_H
#define DECREE_CMD_ETCDUTL_H

/* Gets the words after the program's name, and returns the exit status. */
int etcdutl_run(int argc, char **argv);

#endif
