/* SPDX-License-Identifier: MIT */
/* move_backend.h -- the store of the simulated etcd. It has one member, which always leads, and needs no log. */
#ifndef DECREE_MIGRATION_MOVE_BACKEND_H
#define DECREE_MIGRATION_MOVE_BACKEND_H

#include "backend.h"

#define MOVE_OPERATIONS_MAX 64u

struct move_operation {
    struct decree_value *command; /* This is NULL for a read. */
    decree_done *done;
    void *argument;
};

struct move_backend {
    struct backend base;
    struct kv *kv;
    struct roster roster;
    /* This ring has the commands and reads that wait for move_backend_work(). */
    struct move_operation operations[MOVE_OPERATIONS_MAX];
    unsigned first, count;
    uint64_t applied;
};

void move_backend_init(struct move_backend *backend);

/* Completes all waiting commands and reads in order. If `error` is not 0, they fail with it. */
void move_backend_work(struct move_backend *backend, int error);

void move_backend_release(struct move_backend *backend);

#endif
