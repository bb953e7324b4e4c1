/* SPDX-License-Identifier: MIT */
/* housekeeping.c -- see housekeeping.h. */
#include "housekeeping.h"

/* ---- the notes ---- */

static int housekeeping_begin_notes(struct disk_notes *notes, const struct group_folders *folders,
                                    struct store_error *error)
{
    struct group_names names = {.count = 0};
    int result = group_folders_list(folders, &names, error);

    if (result != 0)
        return result;
    disk_notes_init(notes, folders->fs->ops->random(folders->fs), names.count == 0);
    free(names.names);
    return 0;
}

/* Writes the recorded disk numbers (disk_notes.h) to their file. The caller holds the lock. */
static void housekeeping_keep_notes(struct sharing *sharing, const struct group_folders *folders)
{
    struct disk_notes *notes = &sharing->links.notes;
    uint8_t data[DISK_NOTES_BYTES_MAX];
    size_t size = disk_notes_encode(notes, data);
    uint64_t changes = notes->changes;
    bool is_first_failure = sharing->notes_again_ns == 0;
    struct store_error error;
    int result;

    sharing_unlock(sharing);
    result = group_folders_write_notes(folders, data, size, &error);
    if (result != 0 && is_first_failure)
        log_warn(sharing->logger, "disks_not_noted",
                 "errno=%d reason=\"%s; new groups wait until this file is written\"",
                 error.system_errno, error.text);
    sharing_lock(sharing);
    assert(notes->kept_changes < changes);
    if (result == 0)
        notes->kept_changes = changes;
    sharing->notes_again_ns = result == 0 ? 0
                                          : sharing->executor->now_ns(sharing) +
                                                sharing->limits.own.second_ns;
}

int housekeeping_start(struct sharing *sharing, const struct group_folders *folders,
                       struct store_error *ret_error)
{
    struct disk_notes *notes = &sharing->links.notes;
    uint8_t *data;
    size_t size;
    int result = group_folders_read_notes(folders, DISK_NOTES_BYTES_MAX, &data, &size, ret_error);

    if (result == 0) {
        result = disk_notes_decode(notes, data, size);
        free(data);
    }
    sharing->has_logged_lost_disk = result == 0 && notes->may_have_lost_disk;
    if (result == DECREE_VERSION)
        return store_error_set(ret_error, result, 0,
                               "%s/groups/process is from a later release; run that release",
                               folders->data_dir);
    if (result == DECREE_NOT_FOUND || result == DECREE_CORRUPT) {
        bool is_damaged = result == DECREE_CORRUPT;

        if ((result = housekeeping_begin_notes(notes, folders, ret_error)) != 0)
            return result;
        if (is_damaged)
            disk_notes_on_lost_disk(notes);
        sharing_lock(sharing);
        housekeeping_keep_notes(sharing, folders);
        /* If housekeeping_keep_notes() has failed to write the file, it has set a time for the retry. But
         * no timer runs yet, because only the result of housekeeping_work() sets one. Clearing the
         * time makes sharing.c schedule housekeeping_work(), which then retries the write. */
        sharing->notes_again_ns = 0;
        sharing_unlock(sharing);
    }
    return result;
}

/* Logs that this process may have lost an earlier disk. The caller holds the lock. */
static void housekeeping_log_lost_disk(struct sharing *sharing)
{
    sharing->has_logged_lost_disk = true;
    sharing_unlock(sharing);
    log_warn(sharing->logger, "disk_is_new",
             "reason=\"this process may have had groups on an earlier disk, so it founds none that "
             "another process may have\" hint=\"in each group that it had, replace its member with "
             "DECREE_CHANGE_REPLACE, and open the group here with members.join\"");
    sharing_lock(sharing);
}

/* ---- the census ---- */

static void census_add_name(void *context, const char *name)
{
    census_add(context, shared_links_key(name));
}

/* Sends the neighbour a census, which is a Bloom filter of the groups on this disk. The caller
 * holds the lock. If this fails, nothing is sent, and the neighbour will ask again. */
static void housekeeping_take_census(struct sharing *sharing, const struct group_folders *folders,
                                     struct neighbour *neighbour)
{
    decree_node_id id = neighbour->id;
    struct census census = {{0}};
    uint8_t disk[8];
    struct iovec pieces[] = {{disk, sizeof(disk)}, {census.bits, CENSUS_BYTES}};
    struct posting posting = {SECTION_CENSUS, true, false, pieces, 2, sizeof(disk) + CENSUS_BYTES};
    struct store_error ignored;
    struct writer writer;
    int result;

    neighbour->is_owed_census = false;
    writer_init(&writer, disk, sizeof(disk));
    write_u64(&writer, neighbour->report.disk);
    sharing_unlock(sharing);
    result = group_folders_each_name(folders, census_add_name, &census, &ignored);
    sharing_lock(sharing);
    if (result == 0)
        shared_links_send(&sharing->links, id, NULL,
                          &(struct section){.kind = SECTION_CENSUS, .size = posting.size},
                          &posting);
}

/* ---- inquiries ---- */

/* Answers another process's question about which files of a group this disk has. If the files
 * cannot be read, no reply is sent, so the inquirer keeps waiting. */
static void housekeeping_answer(struct sharing *sharing, const struct group_folders *folders,
                                decree_node_id sender, struct section section,
                                struct group_trace *trace)
{
    const struct roster *roster = &trace->metadata.roster;
    struct decree_value *bytes = NULL;
    uint8_t head[REPLY_HEAD_BYTES_MAX];
    struct iovec pieces[2] = {{head, 0}, {NULL, 0}};
    decree_node_id inquirer = section.from;
    struct store_error ignored;
    struct inquiry inquiry;
    struct reply reply;

    if (!inquiry_decode(&section, &inquiry) || !group_name_is_valid(inquiry.name) ||
        shared_links_key(inquiry.name) != section.key ||
        group_folder_inspect(folders, inquiry.name, trace, &ignored) != 0)
        return;
    reply = (struct reply){.run = inquiry.run, .holding = trace->holding, .life = trace->life};
    if (trace->has_metadata && roster->wire_id != section.wire_id)
        reply.holding = HOLDING_NOTHING;
    else if (trace->has_metadata && trace->life == section.life && roster->epoch > inquiry.epoch &&
             (bytes = roster_encode(roster)) == NULL)
        return;
    pieces[0].iov_len = reply_encode_head(&reply, head);
    if (bytes != NULL)
        pieces[1] = (struct iovec){(void *)(uintptr_t)bytes->data, bytes->size};
    section.kind = SECTION_REPLY;
    section.from = section.to;
    section.to = inquirer;
    section.size = pieces[0].iov_len + pieces[1].iov_len;
    sharing_lock(sharing);
    shared_links_send(
        &sharing->links, sender, &inquiry.address, &section,
        &(struct posting){SECTION_REPLY, true, false, pieces, bytes != NULL ? 2 : 1, section.size});
    sharing_unlock(sharing);
    decree_value_unref(bytes);
}

/* Answers all waiting questions of other processes about groups. The caller holds the lock. */
static void housekeeping_answer_all(struct sharing *sharing, const struct group_folders *folders)
{
    struct byte_buffer inquiries = sharing->links.inquiries;
    struct group_trace *trace;
    struct section section;
    decree_node_id sender;
    struct reader inbox;

    sharing->links.inquiries = (struct byte_buffer){.size = 0};
    sharing_unlock(sharing);
    trace = malloc(sizeof(*trace));
    reader_init(&inbox, inquiries.data, inquiries.size);
    while (trace != NULL && inbox_next(&inbox, &sender, &section))
        housekeeping_answer(sharing, folders, sender, section, trace);
    free(trace);
    byte_buffer_release(&inquiries);
    sharing_lock(sharing);
}

/* The lock is released during the loop over the neighbours, so one of them may be removed
 * meanwhile. The loop may then skip another neighbour, which is served in the next call. */
uint64_t housekeeping_work(struct sharing *sharing, const struct group_folders *folders)
{
    struct shared_links *links = &sharing->links;

    /* After a failure, no file may be touched. The failure may come from a repeated start, which
     * has released the lock of the data directory (groups_host_complete_start()). */
    if (sharing->failure.code != 0)
        return UINT64_MAX;
    if (links->notes.may_have_lost_disk && !sharing->has_logged_lost_disk)
        housekeeping_log_lost_disk(sharing);
    if (links->notes.changes > links->notes.kept_changes &&
        sharing->executor->now_ns(sharing) >= sharing->notes_again_ns)
        housekeeping_keep_notes(sharing, folders);
    for (uint32_t i = 0; i < links->neighbour_count; i++)
        if (links->neighbours[i]->is_owed_census)
            housekeeping_take_census(sharing, folders, links->neighbours[i]);
    if (links->inquiries.size > 0)
        housekeeping_answer_all(sharing, folders);
    sharing->executor->wake_centre(sharing);
    return links->notes.changes > links->notes.kept_changes ? sharing->notes_again_ns : UINT64_MAX;
}
