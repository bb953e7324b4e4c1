/* SPDX-License-Identifier: MIT */
/* loader.h -- parses and loads the contents of a checkpoint, from this node's disk or from a peer.
 *
 * The contents have these parts, in this order:
 *
 *     the sum of commands               if all members know it
 *     the marker of a local checkpoint  if it is one
 *     the version of the machine        if it is above 1
 *     the size of the annex            if that is not empty
 *     the state of the Paxos core       as decree_paxos_save() wrote it (paxos/save.h)
 *     the annex                        if it is not empty (annex.h)
 *     the state of the machine          as its save_next wrote it
 *
 * All but the last are called the head. The first four have these bytes. Numbers are little-endian.
 *
 *     the sum     0  4  "DSUM", which is no version of paxos/save.h
 *                 4  4  bytes in all: 24
 *                 8  8  base
 *                16  8  sum; see engine_compare.h
 *
 *     the marker  0  4  "DLOC"; the state is in the machine's own files (machine_exchange.h)
 *                 4  4  bytes in all: 16
 *                 8  8  the slot of the machine's state, which is not below that of the core's part
 *
 *     the version 0  4  "DVER"
 *                 4  4  bytes in all: 12
 *                 8  4  the version of the machine's state (versions.h), from 2 on
 *
 *     the size    0  4  "DANX"
 *                 4  4  bytes in all: 20
 *                 8  4  the bytes of the annex
 *                12  8  for a machine on disk, the slot of its position (applier_state.h); otherwise 0
 *
 * Commit eca6e676 is the first that writes the sum, 494dda65 the marker, f5ac819d the version, and
 * 8b4edfa6 the size.
 *
 * The bytes come in portions of any size. The machine builds the loaded state beside the present one.
 */
#ifndef DECREE_MEMBER_LOADER_H
#define DECREE_MEMBER_LOADER_H

#include "annex.h"
#include "byte_buffer.h"
#include "versions.h"

#define LOADER_SUM_BYTES 24u

/* A checksum over all decisions after the slot `base`, by which members compare their logs. */
struct command_sum {
    decree_slot base;
    uint64_t sum;
};

/* While nothing is being loaded, all fields but the first three are zero. */
struct loader {
    struct versions *versions;
    struct annex *present;   /* the member's annex */
    const char *failed_call; /* the machine's function that has refused the last load, or NULL */
    uint32_t version;        /* the version of the machine's state; 0 until it is known */
    uint8_t *saved;          /* The saved state of the Paxos core, as far as it has arrived. */
    size_t saved_bytes, saved_size; /* saved_size is 0 until it is known */
    void *load;                     /* the result of the machine's load_begin */
    decree_slot slot; /* The slot of the checkpoint. It is 0 until `saved` is complete. */
    /* The slot of the machine's state. It differs from `slot` only in a local checkpoint, which
     * relies on the machine's own files. It is known as soon as `slot` is. */
    decree_slot machine_slot;
    bool has_sum, is_local;
    struct command_sum commands;
    uint32_t annex_size, annex_at; /* The annex has this many bytes, and this many have come. */
    struct byte_buffer annex_bytes;
    struct annex annex; /* the loaded one, once the head is complete */
};

struct head_parts {
    const struct decree_paxos *paxos;
    const struct annex *annex;
    const struct command_sum *sum; /* may be NULL */
    /* This is NULL unless the checkpoint is local (machine_exchange.h). */
    const decree_slot *machine_slot;
    decree_slot position; /* the slot of the last command for a machine on disk, or 0 */
    uint32_t version;
};

/* Encodes the checksum over commands into `data`, which has LOADER_SUM_BYTES. */
void loader_write_sum(const struct command_sum *commands, uint8_t *data);

/* These return the head of a checkpoint, or NULL without memory. loader_copy_head() takes the sum,
 * the core's state and the annex from a loader. */
struct decree_value *loader_make_head(const struct head_parts *parts);
struct decree_value *loader_copy_head(const struct loader *loader, decree_slot machine_slot,
                                      struct head_parts parts);

/* Works like loader_make_head(), for a new cluster whose log begins after this slot. Its core is new. */
struct decree_value *loader_found_head(const struct head_parts *parts, decree_slot slot);

/* Reads the next bytes of a head that is not local, without calling a machine. Errors: as
 * loader_add(); CORRUPT also if they go beyond the head. */
[[nodiscard]] int loader_add_head(struct loader *loader, const struct decree_paxos *paxos,
                                  const uint8_t *data, size_t size);
bool loader_has_head(const struct loader *loader);

/* Returns the slot of a checkpoint, given its first bytes. Returns 0 if they are damaged. */
decree_slot loader_peek(const struct decree_paxos *paxos, const uint8_t *data, size_t size);

/* Given the first bytes of a checkpoint, returns true if it is marked as local. */
bool loader_peek_marker(const uint8_t *data, size_t size);

/* Given the first bytes of a checkpoint, returns true if it has an annex. *ret_position is that of
 * struct head_parts then. */
bool loader_peek_annex(const uint8_t *data, size_t size, decree_slot *ret_position);

/* Loads the next bytes of a checkpoint. Errors: CORRUPT, VERSION (the machine cannot load, or lacks
 * the version), NOMEM, or the machine's. After an error, call loader_drop(). */
[[nodiscard]] int loader_add(struct loader *loader, const struct decree_paxos *paxos,
                             const struct decree_machine *machine, const uint8_t *data,
                             size_t size);

/* Replaces the machine's state by the loaded one. Call it when all bytes have come. Errors:
 * CORRUPT, or the machine's; then the state is as before. loader->saved stays valid until
 * loader_drop(). */
[[nodiscard]] int loader_accept(struct loader *loader, const struct decree_machine *machine);

/* Frees everything. Does nothing if nothing is being loaded. */
void loader_drop(struct loader *loader, const struct decree_machine *machine);

#endif
