/* SPDX-License-Identifier: MIT */
/* start.h -- starts a member, for the server, the library and the simulator. It follows the plan of
 * start_plan.h, and reaches files only through fs.h. Its owner supplies the network, the engine and
 * the log lines.
 *
 *     start_find()   read identity and metadata -> decide -> erase, ask the peers, or lock -> decide again
 *                    (the owner opens its transport, so that a port in use is noticed before a long replay)
 *     start_read()   set wrong files aside -> engine -> salvaged records -> checkpoint -> journal -> metadata
 *                    after damage: note the loss, set the journal aside, and begin again with a new engine
 *                    (the owner starts the journal, and calls engine_start())
 */
#ifndef DECREE_MEMBER_START_H
#define DECREE_MEMBER_START_H

#include "disk_journal.h"
#include "start_plan.h"

enum start_event {
    /* This event and the next one are reported before any file is moved. */
    START_SETS_ALL_ASIDE = 1,
    START_SETS_DAMAGE_ASIDE, /* start.failure describes the damage */
    START_SALVAGED,          /* the event's `count` is the number of intact records */
    START_LOADED,            /* the event's `count` is the size of the checkpoint */
    START_REPLAYED
};

struct start_port {
    /* Asks the peers for their rosters once, and passes the answers to start_hear(). For a
     * member that joins, this is called repeatedly, because the peers may not know of the new
     * member yet. In any attempt but the first, the function may return false to give up. */
    bool (*ask)(void *context, struct start_peers *peers, unsigned attempt);
    /* Opens *start.engine with the id and members in plan.metadata. Errors: as engine_open(). */
    int (*open_engine)(void *context);
    /* These pass their arguments to engine_salvage(), engine_load() and engine_restore(). */
    disk_journal_restore *salvage;
    disk_journal_load *load;
    disk_journal_restore *restore;
    void (*on_event)(void *context, enum start_event event, uint64_t count);
    void (*on_kept)(void *context, const struct decree_value *metadata); /* may be NULL */
};

/* The owner sets the fields up to `engine`, and zeroes the rest. */
struct start {
    struct start_settings settings;
    /* Of these options, the owner sets only `fs`, which is required, and the sizes. */
    struct disk_journal_options files;
    const struct start_port *port;
    void *context;
    bool can_load; /* the state machine has load_begin */
    /* The owner of this struct closes `disk` and `engine`, also after an error. */
    struct disk_journal **disk;
    struct engine **engine;

    struct start_facts facts;
    struct start_plan plan;
    /* If damage made the start begin again, this is the last slot that the state machine had
     * applied in the first attempt. */
    decree_slot machine_slot;
    struct answers *answers; /* of that attempt, until the second engine has them */
    struct store_error failure;
    /* The error if loading a checkpoint has failed although its checksum was right. A repair would
     * not help then. */
    int load_error;
};

/* start_find() decides how to start, and locks the data directory. start_read() loads the
 * directory's contents into the engine. Both return 0, or the error of start->plan.refusal. */
[[nodiscard]] int start_find(struct start *start);
[[nodiscard]] int start_read(struct start *start);

/* Reads the file "members" (member_metadata.h) of a data directory, without locking the directory.
 * Errors: NOT_FOUND if there is no such file; those of members_file_read(). */
[[nodiscard]] int start_read_metadata(struct fs *fs, const char *folder,
                                      struct member_metadata *metadata,
                                      struct store_error *ret_error);

/* Returns the holder of a data directory, or 0 if that is unknown or cannot be read. */
enum holder start_read_holder(struct fs *fs, const char *folder);

#endif
