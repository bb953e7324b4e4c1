/* SPDX-License-Identifier: MIT */
/* samples.h -- digests of a node after some slots, and the note in which it sends them to a peer.
 *
 * BYTES. Varints: NOTE_SAMPLES, run, epoch, base, kind, the number of samples. Then, for each sample in the order
 * of slots: varints slot and backed; 8 bytes, little-endian, for each of its digests. Later releases may add
 * bytes at the end. Commit eca6e676 is the first that sends these notes.
 */
#ifndef DECREE_NODE_SAMPLES_H
#define DECREE_NODE_SAMPLES_H

#include <decree/paxos.h>

#define SAMPLES_IN_NOTE 16u

enum sample_part {
    SAMPLE_COMMANDS = 0, /* a sum over the decisions after the base */
    SAMPLE_STATE,        /* the machine's digest; 0: unknown */
    SAMPLE_PARTS
};

struct sample {
    decree_slot slot;
    uint64_t digests[SAMPLE_PARTS];
    uint32_t backed; /* in a note, a bit for each part: a majority of the voters has this digest */
};

struct samples_note {
    uint64_t run, epoch; /* of the sender, and of its latest roster */
    decree_slot base;    /* only sums with equal bases can be compared */
    uint64_t kind;       /* only digests of states with equal kinds can */
    uint32_t count;
    struct sample samples[SAMPLES_IN_NOTE];
};

/* Returns NULL without memory. */
struct decree_value *samples_encode(const struct samples_note *note);

/* Input is untrusted. Returns false if it is invalid, or another kind of note; note is undefined then. */
bool samples_decode(const struct decree_value *bytes, struct samples_note *note);

#endif
