/* SPDX-License-Identifier: MIT */
/* check_register.h -- checks that a register is a sequence of versions, which are written once and
 * in order, and that reads agree with this sequence.
 *
 * Each version takes effect at one moment. The clients' calls give bounds for that moment:
 *
 *     not before   the call of the set that wrote the version
 *                  the call of a get that answered that the version does not exist
 *     not after    the return of that set
 *                  the return of a get that found this version or a later one
 *
 * Unless clients choose the version numbers, a version also cannot take effect before the previous
 * one. The history is linearizable if no version has contradicting bounds. The versions give the
 * order of the sets, so no search is needed.
 *
 * The checker has five more rules:
 *
 *     - A version never has two values.
 *     - A value is never in two versions.
 *     - Versions have no gaps, unless clients choose their numbers.
 *     - A refused set never takes effect.
 *     - A forgotten version is never seen again.
 *
 * A deletion is a version too. It makes the register forget that version and all earlier ones. A
 * get may find the key absent only if some deletion can be later than all versions that were seen
 * before the call. Those versions must never be seen again.
 *
 * If clients choose only some of the numbers, an append or a read of the latest version must still
 * come after all versions that were seen before its call.
 */
#ifndef DECREE_SIM_CHECK_REGISTER_H
#define DECREE_SIM_CHECK_REGISTER_H

#include <stddef.h>
#include <stdint.h>

#include "verdict.h"

struct register_moments { /* What the clients have seen of one version. */
    uint64_t token;       /* identifies the version's value; 0 if nobody has seen it */
    /* The version took effect between these two moments. `before` is 0 if there is no upper bound
     * yet. */
    uint64_t after, before;
};

struct register_history { /* What the clients have seen of one key. */
    struct verdict *verdict;
    uint64_t key;
    bool numbered;                     /* the clients choose the version numbers */
    struct register_moments *versions; /* indexed by version; index 0 is not used */
    size_t room;                       /* the capacity of `versions` */
    uint64_t highest;                  /* the highest version that a client has seen */
    /* All versions below `forgotten` have been gone since the moment forgotten_at. */
    uint64_t forgotten, forgotten_at;
    uint64_t may_forget;   /* The versions below this one may be gone. */
    uint64_t deletes_open; /* the number of deletes whose outcome is not known yet */
    struct register_deletion {
        uint64_t called;
        /* The version that the delete has made. It is UINT64_MAX if that is unknown, and 0 if the
         * delete had no effect. */
        uint64_t version;
    } *deletions;
    size_t deletion_count, deletion_room;
};

void register_history_init(struct register_history *history, struct verdict *verdict, uint64_t key,
                           bool numbered);
void register_history_release(struct register_history *history);

/* Notes that a call has seen the value `token` in this version. `called` and `returned` are the
 * moments of the call. `latest` means that the answer showed it as the latest version. */
void register_history_saw(struct register_history *history, uint64_t now_ns, uint64_t called,
                          uint64_t returned, uint64_t version, uint64_t token, bool latest);
/* Notes that a call has not found this version. Version 0 means that it has found no version at
 * all. */
void register_history_missed(struct register_history *history, uint64_t called, uint64_t version);
void register_history_compacted(struct register_history *history, uint64_t now_ns,
                                uint64_t version);
/* Call the first function when a client asks to forget the versions below `version`. It returns the
 * version below which all are certainly gone once the request succeeds. Pass that result to the
 * second function when the request has returned. */
uint64_t register_history_forgets(struct register_history *history, uint64_t version);
void register_history_forgot(struct register_history *history, uint64_t returned, uint64_t first);
/* Checks the version that a client's append, or its read of the latest version, has returned.
 * `highest` is the value that history->highest had when the client began that operation. */
void register_history_latest(struct register_history *history, uint64_t now_ns, uint64_t highest,
                             uint64_t version);
/* Call the first function when a delete begins, and the second when it has ended. `version` is the
 * version that the delete has made, or 0 if it had no effect. */
void register_history_deletes(struct register_history *history, uint64_t called);
void register_history_deleted(struct register_history *history, uint64_t called, uint64_t returned,
                              uint64_t version);
/* These handle a client's operation that has found the key absent. Call the first when the
 * operation returns, and the second at the end of the run. `highest` is the value that
 * history->highest had when the operation began. */
void register_history_absent(struct register_history *history, uint64_t called, uint64_t returned,
                             uint64_t highest);
void register_history_check_absent(const struct register_history *history, uint64_t now_ns,
                                   uint64_t returned, uint64_t highest);
/* Checks a write of the register (a "set") with the value `token`. Call this for each write at the
 * end of the run. `called` and `returned` are the moments at which it began and ended, and
 * `returned` is 0 if its outcome is unknown. If it was refused, no version may have its value. */
void register_history_set(struct register_history *history, uint64_t now_ns, uint64_t called,
                          uint64_t returned, uint64_t token, bool refused);

/* Checks that each version has a moment at which it can have taken effect, between the earliest and
 * the latest that the clients' calls allow. Call this after all calls have been reported. */
void register_history_check(const struct register_history *history, uint64_t now_ns);

#endif
