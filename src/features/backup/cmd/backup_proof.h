/* SPDX-License-Identifier: MIT */
/* backup_proof.h -- proves that a member has a backup's history: by the digest of the backup's last
 * frame, or else by a test restore.
 *
 * Usually the follower sends that digest (history_digest.h), and the member compares it with its own.
 * That is not possible in these cases:
 *
 *   1. The frame is from release 0.3.0, and has no digest.
 *   2. The frame is from before a compaction, and the member has loaded its store since that compaction.
 *      It then cannot compute the digest of the uncompacted history.
 *
 * The follower then restores its own files, compacts them as the member has, and sends the digest of the result.
 *
 * In the functions below, `end` is the last whole frame that the follower has written.
 */
#ifndef DECREE_CMD_BACKUP_PROOF_H
#define DECREE_CMD_BACKUP_PROOF_H

#include "backup_folder.h"
#include "client.h"

struct history_answer {
    /*
     * The outcome of backup_ask_history(). It is OK, ABORTED if the member's history differs from
     * the backup's, OUT_OF_RANGE if the member has compacted beyond the backup's end, or another
     * error of the client.
     */
    enum grpc_status code;
    bool is_proven;
    struct backup_owner owner;
    uint64_t former; /* see backup.proto */
    int64_t compacted, leapt_from;
    uint64_t run; /* the run that has answered, if one was asked for */
};

/*
 * Asks a member whether it has the backup's history up to `end`. It opens a stream from there, and
 * ends it at the first message. The call needs root's rights. Unless `run` is 0, only that run of a
 * member may answer, and the call is repeated until a balancer has chosen it.
 */
struct history_answer backup_ask_history(struct client *client, uint64_t cluster_id, uint64_t run,
                                         const struct backup_place *end);

/* Recomputes the digest (history_digest.h) of the backup's history up to `end`, as it would be in a
 * store that is compacted at the revision `compacted`. It stores the digest in end->proof, and
 * updates end->compacted. After an error, folder->error_text says why, and the follower must begin
 * a new chain of files. */
[[nodiscard]] int backup_renew_digest(struct backup_folder *folder, struct backup_place *end,
                                      int64_t compacted);

/* Restores a moment as a test, and computes the digest of a store that continues it and is compacted
 * at `compacted`. That store has leapt if `compacted` is above the moment's revision. The digest and its
 * two revisions go to *ret_place. Errors: those of backup_store_open(). */
[[nodiscard]] int backup_digest_at(struct backup_folder *folder, const struct backup_moment *moment,
                                   int64_t compacted, struct backup_place *ret_place);

#endif
