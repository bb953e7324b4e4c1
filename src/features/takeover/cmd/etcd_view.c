/* SPDX-License-Identifier: MIT */
/* etcd_view.c -- see etcd_view.h. */
#include "etcd_view.h"

#include <stdio.h>
#include <stdlib.h>

#include <jansson.h>

#include "arithmetic.h"
#include "folder_layout.h"

#define V2_MEMBERS "/0/members/"
#define ID_DIGITS_MAX 16u

enum { CHANGE_ADD, CHANGE_REMOVE, CHANGE_UPDATE, CHANGE_ADD_LEARNER };

struct replay {
    struct etcd_folder *folder;
    struct etcd_view *members;
    uint64_t index; /* `members` is up to date as of this Raft index */
};

/* ---- JSON ---- */

/* Parses JSON that etcd has written. All numbers are read as doubles, because etcd's member ids
 * would overflow the parser's integers. A double loses digits, so callers must not take member
 * ids from the result. */
static json_t *parse_json(struct kv_bytes text)
{
    return text.size == 0 ? NULL
                          : json_loadb((const char *)text.data, text.size,
                                       JSON_DECODE_INT_AS_REAL | JSON_ALLOW_NUL, NULL);
}

static uint64_t parse_id(const void *text, size_t size)
{
    char digits[ID_DIGITS_MAX + 1] = "";

    memcpy(digits, text, size < ID_DIGITS_MAX ? size : ID_DIGITS_MAX);
    return strtoull(digits, NULL, 16);
}

static void set_name(struct takeover_member *member, const char *name, size_t size)
{
    struct roster_contact *contact = &member->contact;

    (void)snprintf(contact->name, sizeof(contact->name), "%.*s",
                   size < sizeof(contact->name) ? (int)size : 0, size > 0 ? name : "");
    if (!roster_contact_is_valid(contact))
        contact->name[0] = '\0';
}

static void take_name(struct takeover_member *member, const json_t *object)
{
    const json_t *name = json_object_get(object, "name");

    set_name(member, json_string_value(name), json_string_length(name));
}

static void take_address(struct takeover_member *member, const json_t *object)
{
    const json_t *urls = json_object_get(object, "peerURLs");
    const char *url = json_string_value(json_array_get(urls, 0));
    struct cluster_member parsed = {.port = 0};
    char ignored[SENTENCE_BYTES];

    if (url == NULL || cluster_member_parse_address(&parsed, url, ignored) != 0)
        parsed = (struct cluster_member){.port = 0};
    for (size_t i = 1; parsed.port != 0 && i < json_array_size(urls); i++) {
        size_t used = strlen(parsed.more_urls);
        struct cluster_member further;

        url = json_string_value(json_array_get(urls, i));
        if (url != NULL && used + 1 + strlen(url) < sizeof(parsed.more_urls) &&
            cluster_member_parse_address(&further, url, ignored) == 0)
            (void)snprintf(parsed.more_urls + used, sizeof(parsed.more_urls) - used, ",%s", url);
    }
    memcpy(parsed.name, member->contact.name, sizeof(parsed.name));
    cluster_member_contact(&parsed, &member->contact);
}

/* ---- the list of members ---- */

static struct takeover_member *find_member(struct takeover_view *view, uint64_t id)
{
    const struct takeover_member *member = takeover_find(view, id);

    return member == NULL ? NULL : &view->members[member - view->members];
}

static int add_member(struct replay *replay, const struct takeover_member *member)
{
    struct takeover_view *view = &replay->members->view;
    uint32_t at = view->count;

    if (member->id == 0 || takeover_find(view, member->id) != NULL)
        return 0;
    if (view->count == DECREE_MEMBERS_MAX)
        return sentence_fail(replay->folder->error_text, DECREE_TOO_LARGE,
                             "the etcd of %.500s has more than %u members; remove some",
                             replay->folder->snap, DECREE_MEMBERS_MAX);
    for (view->count++; at > 0 && view->members[at - 1].id > member->id; at--)
        view->members[at] = view->members[at - 1];
    view->members[at] = *member;
    return 0;
}

static int add_described(struct replay *replay, uint64_t id, const json_t *address,
                         const json_t *name)
{
    struct takeover_member member = {
        .id = id, .is_learner = json_is_true(json_object_get(address, "isLearner"))};

    take_name(&member, name);
    take_address(&member, address);
    return add_member(replay, &member);
}

/* ---- the database's bucket "members" ---- */

static bool enters_members(void *, struct kv_bytes bucket)
{
    return kv_bytes_are(bucket, "members");
}

static int visit_member(void *context, struct kv_bytes key, struct kv_bytes value)
{
    json_t *object = parse_json(value);
    int error = object == NULL
                    ? DECREE_CORRUPT
                    : add_described(context, parse_id(key.data, key.size), object, object);

    json_decref(object);
    return error;
}

static int read_bucket(struct replay *replay)
{
    struct etcd_folder *folder = replay->folder;
    struct bolt bolt;
    int error = bolt_open(&bolt, etcd_file_port(&folder->database));

    if (error == 0)
        error = bolt_walk(&bolt, &(struct bolt_visitor){replay, enters_members, visit_member});
    replay->index = folder->position.index;
    return etcd_folder_explain(folder, &folder->database, error,
                               bolt.reason != NULL ? bolt.reason : "a member makes no sense",
                               bolt.at);
}

/* ---- the file .snap ---- */

static json_t *v2_child(const json_t *node, const char *name)
{
    return json_object_get(json_object_get(node, "Children"), name);
}

static json_t *v2_value(const json_t *node, const char *name)
{
    const json_t *value = json_object_get(v2_child(node, name), "Value");

    return parse_json(
        (struct kv_bytes){(const uint8_t *)json_string_value(value), json_string_length(value)});
}

static int take_v2_store(struct replay *replay, const json_t *root)
{
    json_t *all = json_object_get(v2_child(v2_child(root, "0"), "members"), "Children");
    int error = 0;

    replay->members->has_v2_keys |= json_object_size(
                                        json_object_get(v2_child(root, "1"), "Children")) > 0;
    for (void *at = json_object_iter(all); error == 0 && at != NULL;
         at = json_object_iter_next(all, at)) {
        const char *id = json_object_iter_key(at);
        json_t *address = v2_value(json_object_iter_value(at), "raftAttributes");
        json_t *name = v2_value(json_object_iter_value(at), "attributes");

        error = add_described(replay, parse_id(id, strlen(id)), address, name);
        json_decref(address);
        json_decref(name);
    }
    return error;
}

static int take_snap(struct replay *replay, struct etcd_file *file)
{
    struct kv_bytes whole = {NULL, (size_t)min_u64(file->size, COMMAND_BYTES_MAX)}, contents;
    struct crc32c crc;
    json_t *store;
    int error = etcd_file_see(file, 0, whole.size, &whole.data);

    if (error != 0)
        return error;
    contents = etcd_field_bytes(whole, 2);
    crc32c_init(&crc);
    crc32c_add(&crc, contents.data, contents.size);
    if (contents.size == 0 || crc.sum != etcd_field_number(whole, 1))
        return etcd_folder_explain(replay->folder, file, DECREE_CORRUPT, "its checksum is wrong",
                                   0);
    store = parse_json(etcd_field_bytes(contents, 1));
    error = take_v2_store(replay, json_object_get(store, "Root"));
    json_decref(store);
    return error;
}

static bool log_confirms(const struct etcd_wal *wal, uint64_t index)
{
    for (size_t i = 0; i < wal->snapshots.count; i++)
        if (wal->snapshots.items[i].index == index)
            return index <= wal->commit;
    return false;
}

/* Reads the members from the latest .snap file. As in etcd, an older file stands in for a damaged one. Returns CORRUPT if
 * only damaged ones are left. */
static int read_snap(struct replay *replay)
{
    struct etcd_folder *folder = replay->folder;
    struct etcd_names names = {.count = 0};
    int error = etcd_folder_list(folder->snap, ".snap", &names, folder->error_text);

    for (size_t i = error == 0 ? names.count : 0; i > 0 && replay->index == 0; i--) {
        uint64_t index = strtoull(names.items[i - 1] + ID_DIGITS_MAX + 1, NULL, 16);
        char path[LAYOUT_PATH_BYTES + ETCD_NAME_BYTES];
        struct etcd_file file;

        if (!log_confirms(&folder->wal, index) || (error != 0 && error != DECREE_CORRUPT))
            continue;
        (void)snprintf(path, sizeof(path), "%s/%s", folder->snap, names.items[i - 1]);
        error = etcd_file_open(&file, path, folder->error_text);
        if (error == 0)
            error = take_snap(replay, &file);
        etcd_file_close(&file);
        replay->index = error == 0 ? index : 0;
    }
    free(names.items);
    return error;
}

/* ---- the log ---- */

/* Returns true if etcd has refused this change of members. etcd writes a change to its log
 * before it checks the change, so the log also contains changes that never took effect. */
static bool is_refused(const struct replay *replay, const struct takeover_member *wanted,
                       bool is_new)
{
    const struct takeover_view *view = &replay->members->view;

    for (uint32_t i = 0; i < view->count; i++) {
        const struct takeover_member *other = &view->members[i];

        if (other->id != wanted->id && wanted->contact.port != 0 &&
            other->contact.port == wanted->contact.port &&
            strcmp(other->contact.host, wanted->contact.host) == 0 &&
            roster_contact_is_https(&other->contact) == roster_contact_is_https(&wanted->contact))
            return true;
        if (is_new && wanted->is_learner && other->is_learner &&
            !replay->folder->position.knows_members) /* before 3.6, etcd allows only one learner */
            return true;
    }
    return false;
}

static int apply_change(struct replay *replay, uint64_t type, uint64_t id, const json_t *object)
{
    struct takeover_view *view = &replay->members->view;
    struct takeover_member *member = find_member(view, id);
    struct takeover_member wanted = {.id = id, .is_learner = type == CHANGE_ADD_LEARNER};

    if (member != NULL)
        wanted = *member;
    else
        take_name(&wanted, object);
    take_address(&wanted, object);
    if (member == NULL && (type == CHANGE_ADD || type == CHANGE_ADD_LEARNER))
        return json_is_true(json_object_get(object, "isPromote")) ||
                       is_refused(replay, &wanted, true)
                   ? 0
                   : add_member(replay, &wanted);
    if (member == NULL)
        return 0;
    if (type == CHANGE_REMOVE) {
        replay->members->is_removed |= id == replay->folder->wal.member_id;
        memmove(member, member + 1,
                (size_t)(view->members + --view->count - member) * sizeof(*member));
    } else if (type == CHANGE_UPDATE && !is_refused(replay, &wanted, false)) {
        *member = wanted;
    } else if (json_is_true(json_object_get(object, "isPromote"))) {
        member->is_learner = false;
    }
    return 0;
}

static int apply_entry(struct replay *replay, enum etcd_entry_kind kind, struct kv_bytes payload)
{
    struct kv_bytes path = etcd_field_bytes(payload, 3), request = etcd_field_bytes(payload, 1301);
    struct kv_bytes name = etcd_field_bytes(etcd_field_bytes(request, 2), 1);
    json_t *object = kind == ETCD_ENTRY_NAME ? NULL : parse_json(etcd_field_bytes(payload, 4));
    struct takeover_view *view = &replay->members->view;
    struct takeover_member *member;
    int error = 0;

    if (kind == ETCD_ENTRY_MEMBERS) {
        error = apply_change(replay, etcd_field_number(payload, 2), etcd_field_number(payload, 3),
                             object);
    } else if (kind == ETCD_ENTRY_NAME) {
        member = find_member(view, etcd_field_number(request, 1));
        if (member != NULL)
            set_name(member, (const char *)name.data, name.size);
    } else if (path.size > strlen(V2_MEMBERS)) {
        member = find_member(
            view, parse_id(path.data + strlen(V2_MEMBERS), path.size - strlen(V2_MEMBERS)));
        if (member != NULL)
            take_name(member, object);
    }
    json_decref(object);
    return error;
}

/* If a member has no name yet, takes it from the log entry that has added the member. A folder that
 * was restored from a snapshot has the names only there. */
static void take_first_name(struct replay *replay, struct kv_bytes change)
{
    struct takeover_member *member = find_member(&replay->members->view,
                                                 etcd_field_number(change, 3));
    json_t *object = parse_json(etcd_field_bytes(change, 4));

    if (member != NULL && member->contact.name[0] == '\0')
        take_name(member, object);
    json_decref(object);
}

static int replay_log(struct replay *replay)
{
    const struct etcd_wal *wal = &replay->folder->wal;
    struct etcd_payloads payloads = etcd_folder_payloads(replay->folder);
    uint64_t commit = max_u64(wal->commit, replay->folder->position.index);
    struct kv_bytes payload;
    int error = 0;

    for (size_t i = 0; error == 0 && i < wal->entry_count; i++) {
        const struct etcd_wal_entry *entry = &wal->entries[i];
        bool is_in_state = entry->index <= replay->index;

        if (entry->kind == ETCD_ENTRY_REQUEST || entry->index > commit ||
            (is_in_state && entry->kind != ETCD_ENTRY_MEMBERS))
            continue;
        error = payloads.read(payloads.context, entry, &payload);
        if (error == 0 && is_in_state)
            take_first_name(replay, payload);
        else if (error == 0)
            error = apply_entry(replay, entry->kind, payload);
    }
    return error;
}

int etcd_view_read(struct etcd_folder *folder, struct etcd_view *ret_members)
{
    struct replay replay = {folder, ret_members, 0};
    bool is_log_complete = folder->wal.first_index == 1;
    int error = 0;

    memset(ret_members, 0, sizeof(*ret_members));
    ret_members->has_v2_keys = folder->wal.has_v2_keys;
    if (!folder->position.knows_members)
        error = read_snap(&replay);
    if (error == DECREE_CORRUPT && is_log_complete)
        error = 0;
    if (error == 0 && ret_members->view.count == 0 &&
        (folder->position.knows_members || replay.index != 0 || !is_log_complete))
        error = read_bucket(&replay);
    return error != 0 ? error : replay_log(&replay);
}
