/* SPDX-License-Identifier: MIT */
/* admin_job.h -- carries out one request of admin_wire.h at a node, on its loop thread. */
#ifndef DECREE_ADMIN_ADMIN_JOB_H
#define DECREE_ADMIN_ADMIN_JOB_H

#include "admin_wire.h"
#include "loop_part.h"

struct admin_job;
struct node_members;
struct node_watch;

enum admin_job_state {
    ADMIN_JOB_DONE = 1, /* The answer is written. */
    ADMIN_JOB_MORE,     /* Step again when the bytes are sent. */
    ADMIN_JOB_POLLS,    /* Step again in a millisecond. */
    ADMIN_JOB_SLEEPS    /* The job keeps its part of the loop awake when it can go on. */
};

/* Begins the request in this frame. Returns NULL without memory. */
struct admin_job *admin_job_new(struct node_members *members, struct node_watch *watch,
                                struct loop_part *part, const uint8_t *frame, size_t size);

/* Appends the frames that are due. Do not call this from a callback of the node. */
enum admin_job_state admin_job_step(struct admin_job *job, struct byte_buffer *out);

/* Gives up the job, before its node closes. NULL is allowed. */
void admin_job_free(struct admin_job *job);

#endif
