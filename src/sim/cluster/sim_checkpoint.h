/* SPDX-License-Identifier: MIT */
/* sim_checkpoint.h -- the checkpoints of a simulated journal: the shipped files, in virtual time. It plays
 * the part of checkpoint_maker.h and of the journal's thread. */
#ifndef DECREE_SIM_CHECKPOINT_H
#define DECREE_SIM_CHECKPOINT_H

#include "checkpoint.h"
#include "journal.h"

struct sim_checkpoint {
    struct checkpoint_writer writer;
    struct checkpoint_reader sending;
    decree_node_id sending_to; /* as in journal_thread_inside.h */
    uint64_t sent_at_ns;
    uint64_t read_at_ns;        /* the time of the last piece to be read */
    struct decree_value *piece; /* to be written; NULL: none */
    bool first;
    decree_lsn first_lsn; /* to finish with */
    uint64_t again_bytes; /* likewise */
};

/* The functions of the port. */
void sim_checkpoint_permit(struct journal *port);
bool sim_checkpoint_wanted(struct journal *port, bool is_smaller);
void sim_checkpoint_write(struct journal *port, struct decree_value *piece, bool first);
void sim_checkpoint_finish(struct journal *port, decree_lsn first_lsn, uint64_t again_bytes);
void sim_checkpoint_read(struct journal *port, decree_node_id to, uint64_t digest, uint64_t offset);

/* The run of the node ends. */
void sim_checkpoint_kill(struct sim_checkpoint *checkpoint);

#endif
