/* SPDX-License-Identifier: MIT */
/* fuzz_groups.c -- fuzzes the bundles of messages from another process (bundle.h), and the
 * batches of the shared journal (shared_log.h). */
#include "fuzz.h"
#include "shared_links.h"
#include "shared_log.h"

enum { PART_BUNDLE, PART_BATCH };

static void ignore_mail(struct local_group *) {}

static void ignore_sync(struct log_share *share, decree_lsn lsn)
{
    (void)share, (void)lsn;
}

/* Decodes the bodies of inquiries and replies, which the links themselves only pass on. */
static void read_body(const struct section *section)
{
    struct inquiry inquiry;
    struct reply reply;

    if (section->kind == SECTION_INQUIRY)
        (void)inquiry_decode(section, &inquiry);
    else if (section->kind == SECTION_REPLY)
        (void)reply_decode(section, &reply);
}

static bool take_bundle(const uint8_t *data, size_t size)
{
    static const struct shared_links_limits limits = {1, 10, 1000, 1000, 1000, 1000};
    struct decree_value value = {.refs = 1, .size = (uint32_t)size, .data = data};
    struct bundle *empty = bundle_new(1, 1, 0);
    struct member_message sealed = bundle_seal(empty, shared_links_id("n2"), shared_links_id("n1"));
    struct peer_message message = {.protocol = PEER_MEMBER, .u.member = &sealed};
    struct local_group local = {.key.hash = 1, .wire_id = 1, .self = 1};
    struct shared_links links;
    struct section section;
    struct reader sections;
    uint64_t run, number;
    bool is_valid;

    sealed.value = &value;
    shared_links_init(&links, &limits, ignore_mail, "n1", 1);
    if (shared_links_enter(&links, &local) != 0 ||
        shared_links_route(&links, &local, &(struct route_wish){2, "n2", "", 0, false}, 1) != 0)
        abort();
    shared_links_receive(&links, &message, 1);
    shared_links_leave(&links, &local);
    shared_links_release(&links);
    is_valid = bundle_open(&message, &sections, &run, &number);
    while (is_valid && reader_left(&sections) > 0)
        if ((is_valid = section_read(&sections, &section)))
            read_body(&section);
    free(empty);
    return is_valid;
}

static bool take_part(void *, unsigned kind, const uint8_t *data, size_t size)
{
    struct decree_record record;
    struct shared_entry entry;
    struct reader batch;

    if (kind == PART_BUNDLE)
        return take_bundle(data, size);
    for (reader_init(&batch, data, size); reader_left(&batch) > 0;) {
        if (!shared_entry_read(&batch, &entry))
            return false;
        while (entry.count > 0 && shared_entry_next(&entry, &record) == 0)
            decree_value_unref(record.pvalue.command.value);
    }
    return true;
}

bool fuzz_take(const uint8_t *data, size_t size)
{
    return fuzz_each_part(data, size, take_part, NULL);
}

void fuzz_make_seeds(void)
{
    static const struct shared_log_limits limits = {1000, 1000, 1000, 1000, 1000};
    struct decree_value *value = decree_value_copy("abc", 3), *batch;
    struct decree_record record = {
        .lsn = 1, .type = DECREE_RECORD_FOREIGN, .pvalue.command.value = value};
    struct bundle *bundle = bundle_new(1, 1, 0);
    struct shared_log log;
    struct log_share share;
    decree_lsn sync_lsn;

    for (uint64_t kind = SECTION_MESSAGE; kind <= SECTION_REPLY; kind++)
        if (!bundle_add(&bundle, &(struct section){1, 1, 0, kind, 2, 1, NULL, 0}, NULL, 0))
            abort();
    (void)bundle_seal(bundle, 2, 1);
    fuzz_seed_part(PART_BUNDLE, bundle->value.data, bundle->value.size);
    free(bundle);
    shared_log_init(&log, &limits, &(struct shared_log_hooks){ignore_sync, NULL}, 0);
    log_share_init(&share, 1, 0);
    shared_log_append(&log, &share, &record, 1, true);
    batch = shared_log_take(&log, &sync_lsn);
    fuzz_seed_part(PART_BATCH, batch->data, batch->size);
    decree_value_unref(batch);
    decree_value_unref(value);
    shared_log_release(&log);
}
