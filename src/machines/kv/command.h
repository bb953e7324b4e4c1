/* SPDX-License-Identifier: MIT */
/* command.h -- encodes and decodes the commands of the key-value store. A command is one replicated change.
 *
 *   byte 0     COMMAND_MACHINE_KV: for the key-value store, in this version of the form
 *   then       OP
 *   then       CALLER, if that OP has the flag COMMAND_HAS_CALLER
 *
 *   OP         byte enum command_op, byte flags, and by the op:
 *   put            BYTES key, BYTES value, [8 bytes lease]
 *   delete_range   BYTES key, BYTES range_end
 *   range          BYTES key, BYTES range_end, varint limit, varint revision; only in a txn
 *   txn            varint compares, varint ops if all of them hold, varint ops if not; COMPAREs, OPs, OPs
 *   compact        varint revision
 *   lease_grant    8 bytes id, varint seconds
 *   lease_revoke   8 bytes id
 *   lease_checkpoint   varint stamp, varint leases, for each: 8 bytes id, varint seconds.
 *                  It skips a lease that was granted or renewed after the stamp
 *   alarm          8 bytes member, byte enum alarm_type
 *   lease_renew    8 bytes id. The id 0 renews all leases; a new leader proposes that first
 *   lease_expire   8 bytes id, varint stamp. It revokes the lease, unless the lease was granted or
 *                  renewed after the stamp, alone or with all leases; see kv_lease_stamp()
 *   member         8 bytes id, BYTES name, varint urls, for each: BYTES url. A member reports its
 *                  own name and URLs. If both are empty, the member was removed, and the command
 *                  deletes its entry and its alarms
 *   lease_renewals  varint leases, for each: 8 bytes id. It renews each of them that exists
 *   lease_question  varint leases, for each: 8 bytes id. It changes nothing, but asks the leader to
 *                  record the remaining times of these leases with a lease_checkpoint
 *   auth           byte enum auth_action, BYTES user, BYTES role, BYTES secret, byte no_password (0, 1),
 *                  byte enum auth_access or 0, BYTES key, BYTES range_end; any BYTES may be empty, and an
 *                  action ignores the fields that it does not use
 *   extension      byte kind, varint attempt, 3 varints, BYTES data; see kv_extension.h
 *   leap           varint revisions to add, or a time with the flags KV_LEAP_... of kv.h. A recovery's first configuration
 *                  stands for this command
 *
 *   CALLER     byte enum command_caller_kind, not 0; for a user: BYTES name, varint revision
 *   COMPARE    byte enum compare_target, byte enum compare_result, BYTES key, BYTES range_end, and
 *              BYTES value for COMPARE_VALUE, else 8 bytes number
 *   BYTES      varint size, then as many bytes
 *
 * Numbers of 8 bytes are little-endian. Each flag is one bit, and a flag that does not belong to
 * the op makes the command malformed. A put has a lease only if COMMAND_HAS_LEASE is set, and that
 * lease is not 0. A key is never empty. Nothing may follow the command. The numbers of ops and
 * flags are never reused for another meaning, because journals keep these bytes.
 */
#ifndef DECREE_KV_COMMAND_H
#define DECREE_KV_COMMAND_H

#include <stddef.h>
#include <stdint.h>

#include "bytes.h"

#define COMMAND_MACHINE_KV 0x4bu
#define COMMAND_BYTES_MAX (UINT32_C(1) << 30) /* A larger command is malformed. */
#define COMMAND_DEPTH_MAX 130u /* Txns nest at most this deep. etcd's limits allow 128. */

enum command_op {
    COMMAND_PUT = 1,
    COMMAND_DELETE_RANGE,
    COMMAND_RANGE,
    COMMAND_TXN,
    COMMAND_COMPACT,
    COMMAND_LEASE_GRANT,
    COMMAND_LEASE_REVOKE,
    COMMAND_LEASE_CHECKPOINT,
    COMMAND_ALARM,
    COMMAND_LEASE_RENEW,
    COMMAND_LEASE_EXPIRE,
    COMMAND_MEMBER,
    COMMAND_LEASE_RENEWALS,
    COMMAND_LEASE_QUESTION,
    COMMAND_AUTH,
    COMMAND_EXTENSION,
    COMMAND_LEAP
};

enum command_flag {
    COMMAND_PREV_KV = 0x01, /* put and delete_range: the result carries what was there before */
    COMMAND_IGNORE_VALUE = 0x02, /* put: keep the value that is there; the value sent is empty */
    COMMAND_IGNORE_LEASE = 0x04, /* put: keep the lease that is there; no lease is sent */
    COMMAND_HAS_LEASE = 0x08,    /* put: a lease follows the value */
    COMMAND_KEYS_ONLY = 0x10,    /* range: without values */
    COMMAND_COUNT_ONLY = 0x20,   /* range: returns only the count, and no key-value pairs */
    /* alarm: raises the alarm; without this flag, the command disarms it */
    COMMAND_ACTIVATE = 0x40,
    COMMAND_HAS_CALLER = 0x80 /* A CALLER follows. Ops inside a txn never have this flag. */
};

/* The targets and results of compares have etcd's numbers. A compare with an unknown target or
 * result counts as true. */
enum compare_target {
    COMPARE_VERSION = 0,
    COMPARE_CREATE,
    COMPARE_MOD,
    COMPARE_VALUE,
    COMPARE_LEASE
};
enum compare_result { COMPARE_EQUAL = 0, COMPARE_GREATER, COMPARE_LESS, COMPARE_NOT_EQUAL };

enum alarm_type { ALARM_NOSPACE = 1, ALARM_CORRUPT };

/* Borrowed bytes. data may be NULL if size is 0. */
struct kv_bytes {
    const uint8_t *data;
    size_t size;
};

static inline struct kv_bytes kv_bytes_of_text(const char *text)
{
    return (struct kv_bytes){(const uint8_t *)text, strlen(text)};
}

static inline bool kv_bytes_equal(struct kv_bytes a, struct kv_bytes b)
{
    return a.size == b.size && (a.size == 0 || memcmp(a.data, b.data, a.size) == 0);
}

static inline bool kv_bytes_begin_with(struct kv_bytes bytes, const char *text)
{
    size_t size = strlen(text);

    return size == 0 || (bytes.size >= size && memcmp(bytes.data, text, size) == 0);
}

static inline bool kv_bytes_are(struct kv_bytes bytes, const char *text)
{
    return kv_bytes_equal(bytes, kv_bytes_of_text(text));
}

/* Writes the size as a varint, and then the bytes. */
static inline void write_sized_bytes(struct writer *writer, struct kv_bytes bytes)
{
    write_varint(writer, bytes.size);
    write_bytes(writer, bytes.data, bytes.size);
}

static inline struct kv_bytes read_sized_bytes(struct reader *reader)
{
    uint64_t size = read_varint(reader);

    if (size > reader_left(reader))
        reader->failed = true;
    if (reader->failed)
        return (struct kv_bytes){NULL, 0};
    return (struct kv_bytes){read_bytes(reader, (size_t)size), (size_t)size};
}

struct command_put {
    struct kv_bytes key, value;
    int64_t lease; /* the id of the key's lease, or 0 for none */
    bool prev_kv, ignore_value, ignore_lease;
};

/* An empty range_end means `key` alone, and a single zero byte means all keys from `key` on. Any
 * other range_end is the first key after the range. */
struct command_delete_range {
    struct kv_bytes key, range_end;
    bool prev_kv;
};

struct command_range {
    struct kv_bytes key, range_end;
    uint64_t limit;    /* the most pairs to return; 0 means no limit */
    uint64_t revision; /* the bits of an int64_t; 0 means the current revision */
    bool keys_only, count_only;
};

struct command_compare {
    uint8_t target, result; /* enum compare_target and compare_result, or unknown values */
    struct kv_bytes key, range_end;
    struct kv_bytes value; /* the operand for COMPARE_VALUE */
    int64_t number;        /* the operand for all other targets */
};

struct command;

/* A txn that is to be encoded. The caller owns the arrays. */
struct command_txn {
    const struct command_compare *compares;
    const struct command *success, *failure; /* put, delete_range, range or txn */
    size_t compare_count, success_count, failure_count;
};

/* A decoded txn. Read its items one after the other with command_read_compare() and
 * command_read_op(). These cannot fail, because command_decode() has checked all items. */
struct command_txn_body {
    struct kv_bytes items;
    size_t compare_count, success_count, failure_count;
};

struct command_lease_grant {
    int64_t id;
    uint64_t seconds;
};

struct command_lease_expire {
    int64_t id;
    uint64_t stamp;
};

struct command_ids {
    const int64_t *ids; /* set by the caller, for encoding */
    size_t id_count;
    struct kv_bytes items; /* set by decoding, for command_read_id() */
};

struct command_checkpoint {
    uint64_t stamp;
    const struct command_lease_grant *leases; /* set by the caller, for encoding */
    size_t lease_count;
    struct kv_bytes items; /* set by decoding, for command_read_lease() */
};

struct command_alarm {
    uint64_t member;
    enum alarm_type type;
    bool activate;
};

/* A member reports its name and the URLs at which clients reach it. Each report replaces the whole
 * previous one. */
struct command_member {
    uint64_t id;
    struct kv_bytes name;
    const struct kv_bytes *urls; /* set by the caller, for encoding */
    size_t url_count;
    struct kv_bytes items; /* set by decoding, for command_read_url() */
};

#define AUTH_NAME_BYTES_MAX 256u /* the longest name of a user or a role */

enum auth_access { AUTH_READ = 1, AUTH_WRITE, AUTH_READ_WRITE }; /* etcd's numbers, plus 1 */

struct auth_permission {
    enum auth_access access;
    struct kv_bytes key, range_end;
};

enum auth_action {
    AUTH_ENABLE = 1,
    AUTH_DISABLE,
    AUTH_USER_ADD,          /* user, secret: the password's hash, no_password */
    AUTH_USER_DELETE,       /* user */
    AUTH_USER_SET_PASSWORD, /* user, secret, no_password: replaces both */
    AUTH_USER_GRANT_ROLE,   /* user, role */
    AUTH_USER_REVOKE_ROLE,  /* user, role */
    AUTH_ROLE_ADD,          /* role */
    AUTH_ROLE_DELETE,       /* role */
    AUTH_ROLE_GRANT,        /* role, permission */
    AUTH_ROLE_REVOKE,       /* role, permission without access */
    /* `secret` is the digest of the caller's token. The command changes nothing, but members that
     * apply it without an error remember the digest. */
    AUTH_LOGIN
};

struct command_auth {
    enum auth_action action;
    struct kv_bytes user, role, secret;
    bool no_password;
    struct auth_permission permission;
};

#define COMMAND_EXTENSION_NUMBERS 3u

/* A command for the store's extension (kv_extension.h). Only the extension knows what the fields
 * mean. */
struct command_extension {
    uint8_t kind;
    uint64_t attempt;
    uint64_t numbers[COMMAND_EXTENSION_NUMBERS];
    struct kv_bytes data;
};

enum command_caller_kind { CALLER_NOBODY = 0, CALLER_USER, CALLER_SERVER };

struct command_caller {
    enum command_caller_kind kind;
    struct kv_bytes user; /* `user` and `revision` are set only for CALLER_USER. */
    uint64_t revision;    /* the auth revision at which the caller's credentials were checked */
};

struct command {
    enum command_op op;
    struct command_caller caller; /* Ops inside a txn have no caller. */
    union {
        struct command_put put;
        struct command_delete_range delete_range;
        struct command_range range;
        struct command_txn txn;
        struct command_txn_body txn_body;
        uint64_t compact, leap;
        struct command_lease_grant lease_grant;
        int64_t lease_revoke;
        struct command_checkpoint checkpoint;
        struct command_alarm alarm;
        int64_t lease_renew;
        struct command_lease_expire lease_expire;
        struct command_member member;
        struct command_auth auth;
        struct command_extension extension;
        struct command_ids lease_ids; /* for lease_renewals and lease_question */
    } u;
};

/* Returns the number of bytes that command_encode() writes. */
size_t command_size(const struct command *command);

/* Writes the command to `data`, which has room for size == command_size(command) bytes. The command
 * must be valid. Its keys are not empty. A put with ignore_value has no value, and a put with
 * ignore_lease has no lease. Txns are nested at most COMMAND_DEPTH_MAX deep, and ranges occur only
 * inside txns. */
void command_encode(const struct command *command, uint8_t *data, size_t size);

/* Decodes a command from untrusted bytes. Returns false if they are malformed. The bytes in
 * ret_command are borrowed from data. */
bool command_decode(const uint8_t *data, size_t size, struct command *ret_command);

/* Returns the key of an encoded put or deletion, or the first key in a txn. For other commands it
 * is empty. This reads no further, so the command may be malformed. */
struct kv_bytes command_first_key(const uint8_t *data, size_t size);

/* These return the next item of a decoded txn, checkpoint, member or list of ids. `reader` must
 * have been initialized with the field `items` of that struct. */
struct command_compare command_read_compare(struct reader *reader);
struct command command_read_op(struct reader *reader);
struct command_lease_grant command_read_lease(struct reader *reader);
struct kv_bytes command_read_url(struct reader *reader);
int64_t command_read_id(struct reader *reader);

/* Sets the reader to the first op of a decoded txn, behind its compares. */
void command_seek_ops(struct reader *reader, const struct command_txn_body *body);

#endif
