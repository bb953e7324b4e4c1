/* SPDX-License-Identifier: MIT */
/* cluster_spec.h -- parses the list of a cluster's members from one string, such as
 * "n1=127.0.0.1:7001,n2=[::1]:7002".
 *
 * The members get the ids 1, 2, ... in the order of the string, so that order must be the same
 * on all nodes. The ids do not depend on the addresses.
 *
 * A member's name is one word that needs no quotes, because it appears in log lines, in the
 * protocol of the ordered log and in printed commands. A host is a name or an IP address, and an
 * IPv6 address is written in brackets. An address may begin with https:// to require TLS, or
 * with http://, which has no effect.
 */
#ifndef DECREE_NODE_CLUSTER_SPEC_H
#define DECREE_NODE_CLUSTER_SPEC_H

#include <decree/paxos.h>

#include "roster.h"
#include "sentence.h"

#define CLUSTER_NAME_BYTES 254u /* including the terminating zero */
#define CLUSTER_HOST_BYTES 254u
#define CLUSTER_IDENTITY_BYTES 128u
#define CLUSTER_ADDRESS_BYTES (CLUSTER_HOST_BYTES + sizeof("https://[]:65535"))
#define CLUSTER_MORE_URLS_BYTES 240u
#define CLUSTER_ENTRY_BYTES 600u /* the room for one entry name=address */
#define CLUSTER_NAME_RULE \
    "up to 253 bytes of UTF-8: letters of any script, digits and - _ . : @ + /, without spaces"

struct cluster_member {
    char name[CLUSTER_NAME_BYTES];
    char host[CLUSTER_HOST_BYTES]; /* An IPv6 address is stored without its [ ]. */
    uint16_t port;                 /* 0 if the member has no address */
    bool is_https;                 /* the member is never contacted without TLS */
    /* Further addresses, each after a comma. This is usually empty. */
    char more_urls[CLUSTER_MORE_URLS_BYTES];
};

struct cluster_spec {
    uint32_t count;
    /* The member with the id i is at index i - 1. */
    struct cluster_member members[DECREE_MEMBERS_MAX];
};

/* Parses `text` into ret_spec. With addresses_optional, an entry may be a name without an
 * address, which suits nodes that need no network. On the error INVALID, `sentence` gets a
 * message that says which part of the text is wrong, and why. It needs room for SENTENCE_BYTES. */
[[nodiscard]] int cluster_spec_parse(struct cluster_spec *ret_spec, const char *text,
                                     bool addresses_optional, char *sentence);

bool cluster_name_is_valid(const char *name);

/* Copies `size` bytes of `text` as a string, without the blanks around them. ret_entry needs room
 * for size + 1 bytes. */
void cluster_entry_copy(const char *text, size_t size, char *ret_entry);

/* Parses "host:port" or "[host]:port". Port 0 is allowed only if port_zero is set. After INVALID,
 * `sentence` has the reason. */
[[nodiscard]] int cluster_address_parse(char *ret_host, uint16_t *ret_port, const char *text,
                                        bool port_zero, char *sentence);

/* Parses an address, which may begin with http:// or https://, into `member`. After the error
 * INVALID, `sentence` has the reason. */
[[nodiscard]] int cluster_member_parse_address(struct cluster_member *member, const char *text,
                                               char *sentence);

void cluster_member_contact(const struct cluster_member *member,
                            struct roster_contact *ret_contact);

/* Writes "host:port" or "https://host:port". ret_text needs room for CLUSTER_ADDRESS_BYTES. */
void cluster_address_write(const char *host, uint16_t port, bool is_https, char *ret_text);

/* Returns the id of the member with that name, or 0. */
decree_node_id cluster_spec_find(const struct cluster_spec *spec, const char *name);

/* Returns the member's name for log lines, or "?" for an unknown id. */
const char *cluster_spec_name(const struct cluster_spec *spec, decree_node_id id);

/* Returns the cluster id, which distinguishes this cluster from others in messages and on disk.
 * It is a hash of the token, the members' names in their order, and the quorum sizes, and is
 * never 0. Nodes that disagree on any of these must not work together, because they would count
 * votes differently. */
uint64_t cluster_spec_id(const struct cluster_spec *spec, const char *token,
                         uint32_t prepare_quorum, uint32_t vote_quorum);

/* Writes the text by which a data directory identifies its cluster. The text consists of the
 * token and the result of cluster_spec_id(), which is also returned. A quorum of 0 means a
 * majority. ret_text needs room for CLUSTER_IDENTITY_BYTES. */
uint64_t cluster_spec_identity(const struct cluster_spec *spec, const char *token,
                               uint32_t prepare_quorum, uint32_t vote_quorum, char *ret_text);

/* The text of cluster_spec_identity() contains at most this many bytes of the token. */
#define CLUSTER_IDENTITY_TOKEN_BYTES 64

/* cluster_identity_write() builds the text of cluster_spec_identity() from its token and id.
 * cluster_identity_read() parses it, and returns the id, or 0 for any other text. */
void cluster_identity_write(const char *token, uint64_t id, char *ret_text);
uint64_t cluster_identity_read(const char *text, char *ret_token);

#endif
