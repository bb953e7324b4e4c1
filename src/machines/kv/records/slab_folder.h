/* SPDX-License-Identifier: MIT */
/* slab_folder.h -- keeps track of a member's slab files, for all its stores, and decides when their
 * space is freed.
 *
 *     a store writes a file --> a list names it --> its last slab leaves --> a later list is durable --> it is deleted
 *                                      \--> the list is durable --> the values that it calls dead become holes
 *
 * A list is the checkpoint of a store with files (image.h). Each list gets the next number when its
 * writing begins. A start loads the last list that is known to be durable, or else a later one: a
 * checkpoint may have been renamed into place although its writer got an error. So space is freed only
 * if none of these lists needs it:
 *
 *  - A file is deleted when it has no slab left, and the last list that named it is older than the
 *    durable list.
 *  - While a list is written, holes are planned for the records that are dead in it. They are punched
 *    when that list is durable. Later lists do not need these records either, because a dead record
 *    stays dead.
 *  - A start deletes the files of earlier processes that the loaded list does not name. Each process
 *    numbers its files from a random number on, so that no file name is used twice.
 *
 * One thread calls all functions.
 */
#ifndef DECREE_KV_SLAB_FOLDER_H
#define DECREE_KV_SLAB_FOLDER_H

#include "linked_list.h"
#include "slab_job.h"
#include "slab_read.h"

struct store;

struct slab_limits { /* all limits are in bytes */
    /* Slabs move to files at a checkpoint, or when they take more memory than this. */
    uint64_t held;
    /* If slabs take more memory than this, the store waits for the disk. With 0, it never waits. */
    uint64_t most;
    uint64_t file; /* the usual size of the records in one file */
    /* A store without files writes its records into the checkpoint itself, up to this size. */
    uint64_t small;
    /* Freeing less space than this is not worth a checkpoint, or a costly rewrite. */
    uint64_t slack;
    uint32_t block; /* the block size of the file system */
};

struct filed_slab { /* a slab in a file */
    struct slab_table table;
    struct slab_file *file;
    struct list_link link; /* links the slabs of one file */
    uint32_t number;       /* the slab's number in the store */
    enum slab_damage damage;
    int read_error;              /* the errno, if the damage is a read error of the disk */
    struct revision first, last; /* the revisions of the table's first and last record */
    uint64_t live_bytes;         /* the size of its live records in the file */
    uint64_t dead[];             /* a bit for each record, set if compaction has discarded it */
};

struct slab_file {
    struct list_link link;
    struct list_link slabs;
    const struct store *store; /* the store that has these slabs; NULL if no slab is left */
    uint64_t number, size, values_at;
    const uint8_t *mapped;
    uint64_t disk_bytes, live_bytes;
    /* the size of the compacted values whose disk blocks can still be freed by punching holes */
    uint64_t unpunched_bytes;
    /* The number of the last checkpoint's list (image.h) that has named this file, or 0. */
    uint64_t listed;
    uint32_t list_index; /* the file's index in that list */
    uint32_t readers;    /* the number of jobs that read the file */
    uint32_t damaged_slabs;
    /* The file is damaged, short or missing, so its slabs should move to another file. */
    bool is_flawed;
    struct slab_job *plan; /* the job that will punch its holes, or NULL */
    bool is_plan_due;
};

/* Describes a read that has met a damaged value. The pointers are valid until the next kv_tidy() or
 * command. */
struct damaged_read {
    struct kv_bytes key;
    const struct filed_slab *slab;
    int read_error;  /* an errno; 0 if the value's checksum is wrong */
    uint64_t number; /* the value of slab_folder.damaged_reads after this read */
};

/* A file that a start has failed to open or to map. That does not count as damage. */
struct unclaimed_file {
    uint64_t number;
    int error; /* 0 if no file has failed */
};

struct slab_folder {
    struct slab_disk disk;
    struct slab_limits limits;
    struct list_link files;
    uint64_t first_number, next_number;
    /* Each checkpoint's list of slab files gets a number. `lists` is that of the last list that was
     * begun, and `durable` that of the last one known to be durable. */
    uint64_t lists, durable;
    bool has_whole_list; /* The last list of files is complete, and may become durable. */
    /* The last checkpoint was for this member's own use: a list of slab files, or a small image. */
    bool has_lists;
    /* New slab files have replaced other files, or a large image. So a checkpoint is wanted that
     * lists the new files. */
    bool wants_list;
    /* A checkpoint has begun while wants_list was set, and is not durable yet. */
    bool wanted_in_list;
    bool
        has_own_checkpoint; /* slab_folder_begin_checkpoint() was called since the last durable one. */
    /* The member has loaded its checkpoint. From now on, an image that is a list of slab files
     * is refused: it could only come from a peer, and would name that peer's files. */
    bool is_started;
    /* Files that earlier processes have left are yet to be deleted. The owner of a data directory
     * sets this. */
    bool must_sweep;
    bool is_resting; /* A write has failed. Until kv_retry_files(), only checkpoints write files. */
    bool has_failed; /* the last write has failed */
    bool lacks_holes; /* the file system cannot punch holes */
    bool has_work;    /* the next slab_folder_turn() has work */
    /* The next checkpoint would free this many bytes. slab_folder_turn() updates this field,
     * live_bytes, largest_bytes, disk_bytes and missing_bytes. */
    uint64_t freeable_bytes;
    uint64_t live_bytes;    /* the live bytes of all files */
    uint64_t largest_bytes; /* the most live bytes in one file */
    uint64_t disk_bytes;    /* the space that all files take */
    /* The total size of the files that a store needs, but that are missing on the disk. */
    uint64_t missing_bytes;
    bool is_given_up; /* The owner sets this to have slab_folder_release() delete all files. */
    /* The code that watches the free disk space sets is_tight and rewrite_bytes_max. is_tight means
     * that the disk is short of space, so even a little waste is worth a checkpoint or a
     * rewrite. */
    bool is_tight;
    uint64_t rewrite_bytes_max; /* The disk has room to rewrite this many bytes of slab files. */
    /* the running jobs that punch holes and remove files, or NULL */
    struct slab_job *chores[SLAB_CHORES_MAX], *sweep;
    uint32_t chore_count;
    /* The backlog of the jobs that punch holes and remove files. While such jobs run, each new
     * file adds its size to it, and each finished job subtracts the space that it has freed. */
    uint64_t owed_bytes;
    uint32_t jobs;         /* the number of running jobs, without those of the background check */
    uint32_t unread_slabs; /* the number of slabs that have a read error */
    /* Counts the reads that may have returned damaged bytes (kv_repair.h). The disk also adds 1
     * whenever a mapped page turns into zeros. That happens on any thread, so each access is
     * atomic. */
    uint64_t damaged_reads;
    uint64_t failed_checks; /* the part of damaged_reads that the store's own checks have added */
    struct damaged_read last_damaged; /* the last damaged read that a check has found */
    struct unclaimed_file unclaimed;
};

/* ---- for the owner ---- */

/* Initializes the folder, which must then stay at its address. `seed` must be different at each
 * start. */
void slab_folder_init(struct slab_folder *folder, const struct slab_disk *disk,
                      const struct slab_limits *limits, uint64_t seed);

/* Releases the folder, after all stores are freed. It waits for the disk, and deletes the files
 * that no checkpoint has named. */
void slab_folder_release(struct slab_folder *folder);

/* Notes that the start is over. Call this when the member has loaded its checkpoint, if it has
 * one. */
void slab_folder_start(struct slab_folder *folder);

/* Notes that the last saved checkpoint, or one from a peer, is durable. */
void slab_folder_on_durable(struct slab_folder *folder);

/* Returns true if a checkpoint would free much space, or shorten the member's next start. */
bool slab_folder_wants_list(const struct slab_folder *folder);

/* Returns a limit on writes, in bytes per second, that keeps the files from growing far beyond
 * their live data. UINT64_MAX means no limit. memory_bytes is the size of the slabs in memory. */
uint64_t slab_folder_write_rate(const struct slab_folder *folder, uint64_t memory_bytes);

/* Returns true while kv_tidy() should be called every few milliseconds. */
static inline bool slab_folder_is_busy(const struct slab_folder *folder)
{
    return folder->jobs > 0 || folder->has_work;
}

/* ---- for stores ---- */

static inline uint64_t slab_folder_damaged_reads(const struct slab_folder *folder)
{
    return folder != NULL ? __atomic_load_n(&folder->damaged_reads, __ATOMIC_SEQ_CST) : 0;
}

/* Returns how often the disk has failed to read a mapped page, which then shows zeros. */
static inline uint64_t slab_folder_zeroed_pages(const struct slab_folder *folder)
{
    return folder != NULL ? slab_folder_damaged_reads(folder) - folder->failed_checks : 0;
}

static inline struct slab_origin slab_folder_origin(const struct slab_folder *folder,
                                                    const struct filed_slab *slab)
{
    return (struct slab_origin){&folder->disk, slab->file->number};
}

/* Collects the results of the folder's jobs, and starts the next ones. Bytes borrowed from files
 * that have no slabs left are invalid afterwards. */
void slab_folder_turn(struct slab_folder *folder);

/* Deletes the unneeded files that earlier processes have left, once. Call it only after the
 * checkpoint is loaded, or if there is no checkpoint. */
void slab_folder_sweep(struct slab_folder *folder);

void slab_folder_report(const struct slab_folder *folder, enum slab_event_kind kind,
                        const struct filed_slab *slab);
void slab_folder_note_flaw(struct slab_folder *folder, struct slab_file *file, int error);

/* slab_folder_add() registers the file that a job has written.
 *
 * slab_folder_claim() maps a file that the loaded list names. It succeeds even if the file is
 * short or missing. After any other error it sets folder->unclaimed, and returns NULL.
 *
 * Both return NULL when out of memory.
 */
struct slab_file *slab_folder_add(struct slab_folder *folder, const struct slab_job *job);
struct slab_file *slab_folder_claim(struct slab_folder *folder, uint64_t number, uint64_t size,
                                    uint64_t values_at);

/* Returns true if the next checkpoint should plan holes in the file, to free the space of dead
 * values. */
bool slab_file_wants_holes(const struct slab_folder *folder, const struct slab_file *file);

/* Returns the file after `file`, or the first one if `file` is NULL. Returns NULL at the end. */
struct slab_file *slab_folder_next(const struct slab_folder *folder, const struct slab_file *file);

/* Notes that this member begins a checkpoint. If wants_list is set after that, another one must follow. */
void slab_folder_begin_checkpoint(struct slab_folder *folder);

/* Works like slab_folder_begin_checkpoint() for a list of slab files, and returns the list's number. */
uint64_t slab_folder_begin_list(struct slab_folder *folder);

/* Does a slice of planning the holes that are punched once the current list of files is durable.
 * Call this while the list's store is pinned, after all its slabs are named. Returns true if there
 * is more to do. */
bool slab_folder_plan_some(struct slab_folder *folder, const struct store *store);

/* ---- jobs; the functions that return a pointer return NULL when out of memory ---- */

struct slab_job *slab_folder_new_job(struct slab_folder *folder, enum slab_job_kind kind);

/* Both add a slab for the job to read. slab_job_add() adds an empty slab_source.
 * slab_job_add_filed() adds a slab in a file, and that file is kept until the job is freed. */
struct slab_source *slab_job_add(struct slab_job *job, struct slab_file *file);
struct slab_source *slab_job_add_filed(struct slab_job *job, const struct filed_slab *slab);

void slab_folder_start_job(struct slab_folder *folder, struct slab_job *job);

/* Returns true if the job has ended. After that, do not call it again for this job. With `wait`,
 * it waits for the end. */
bool slab_folder_end_job(struct slab_folder *folder, struct slab_job *job, bool wait);
void slab_folder_free_job(struct slab_folder *folder, struct slab_job *job); /* NULL is fine */

#endif
