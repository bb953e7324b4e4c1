/* SPDX-License-Identifier: MIT */
/* cluster_spec.c -- reads "name=host:port,..." and says in one sentence what is wrong with it. */
#include "cluster_spec.h"

#include <assert.h>
#include <ctype.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "bytes.h"
#include "checksum.h"
#include "host_port.h"
#include "number.h"
#include "utf8.h"

#define ID_DIGITS 16u
#define HTTP "http://"
#define HTTPS "https://"

/* Returns true if this UTF-8 character may be part of a name. Control characters, blanks, quotes,
 * dashes and marks of text direction could make different names look alike. */
static bool is_name_character(const uint8_t *bytes, size_t size)
{
    uint32_t code = bytes[0] & (0x7fu >> size);

    if (size == 1)
        return isalnum(bytes[0]) || strchr("-_.:@+/", bytes[0]) != NULL;
    for (size_t i = 1; i < size; i++)
        code = code << 6 | (bytes[i] & 0x3fu);
    return code > 0xa0 && code != 0xad && code != 0x61c && (code < 0x2000 || code > 0x206f) &&
           code != 0x3000 && code != 0xfeff;
}

static bool is_name(const char *text, size_t size)
{
    const uint8_t *bytes = (const uint8_t *)text;

    for (size_t at = 0, step; at < size; at += step) {
        step = utf8_character(bytes + at, size - at);
        if (step == 0 || !is_name_character(bytes + at, step))
            return false;
    }
    return size > 0 && size < CLUSTER_NAME_BYTES;
}

static bool is_made_of(const char *text, size_t size, const char *signs)
{
    for (size_t i = 0; i < size; i++)
        if (!isalnum((unsigned char)text[i]) && strchr(signs, text[i]) == NULL)
            return false;
    return size > 0;
}

/* Only an address of IPv6 has a zone. The limit leaves room to escape its '%'. */
static bool is_host(const char *text, size_t size, bool bracketed)
{
    const char *zone = bracketed ? memchr(text, '%', size) : NULL;
    size_t before = zone != NULL ? (size_t)(zone - text) : size;

    if (zone != NULL && (memchr(text, ':', before) == NULL || size + 2 >= CLUSTER_HOST_BYTES ||
                         !is_made_of(zone + 1, size - before - 1, "-_.")))
        return false;
    return size < CLUSTER_HOST_BYTES && is_made_of(text, before, bracketed ? ":.-_" : "-_.");
}

/* Parses a decimal port number up to 65535. Returns -1 if the text is not such a number. */
static int32_t parse_port(const char *text)
{
    uint64_t port;

    return number_parse(text, 0, UINT16_MAX, &port) ? (int32_t)port : -1;
}

int cluster_address_parse(char *ret_host, uint16_t *ret_port, const char *text, bool port_zero,
                          char *sentence)
{
    const char *colon = strrchr(text, ':');
    bool bracketed = text[0] == '[';
    const char *host = bracketed ? text + 1 : text;
    size_t host_size;
    int32_t port;

    assert(ret_host != NULL);
    assert(ret_port != NULL);
    if (colon == NULL)
        return sentence_fail(sentence, DECREE_INVALID, "'%s' is not host:port: the ':' is missing",
                             text);
    if (bracketed && (colon == text || colon[-1] != ']'))
        return sentence_fail(sentence, DECREE_INVALID,
                             "'%s' is not [host]:port: the ']:' is missing", text);
    host_size = (size_t)(colon - host) - (bracketed ? 1 : 0);
    if (!bracketed && memchr(host, ':', host_size) != NULL)
        return sentence_fail(sentence, DECREE_INVALID,
                             "'%s' has more than one ':'; write an IPv6 address as [address]:port",
                             text);
    if (!is_host(host, host_size, bracketed))
        return sentence_fail(sentence, DECREE_INVALID, "'%s' has no valid host before the port",
                             text);
    port = parse_port(colon + 1);
    if (port < 0 || (port == 0 && !port_zero))
        return sentence_fail(
            sentence, DECREE_INVALID,
            "'%s' has no valid port after the ':'; a port is a number from 1 to 65535", text);
    memcpy(ret_host, host, host_size);
    ret_host[host_size] = '\0';
    host_unescape_zone(ret_host);
    *ret_port = (uint16_t)port;
    return 0;
}

void cluster_address_write(const char *host, uint16_t port, bool is_https, char *ret_text)
{
    (void)host_port_write(ret_text, CLUSTER_ADDRESS_BYTES, is_https ? HTTPS : "", host, port);
}

int cluster_member_parse_address(struct cluster_member *member, const char *text, char *sentence)
{
    member->more_urls[0] = '\0';
    member->is_https = strncmp(text, HTTPS, strlen(HTTPS)) == 0;
    if (member->is_https)
        text += strlen(HTTPS);
    else if (strncmp(text, HTTP, strlen(HTTP)) == 0)
        text += strlen(HTTP);
    return cluster_address_parse(member->host, &member->port, text, false, sentence);
}

void cluster_member_contact(const struct cluster_member *member, struct roster_contact *ret_contact)
{
    _Static_assert(CLUSTER_NAME_BYTES == ROSTER_NAME_BYTES &&
                       CLUSTER_HOST_BYTES == ROSTER_HOST_BYTES &&
                       CLUSTER_ADDRESS_BYTES + CLUSTER_MORE_URLS_BYTES <= ROSTER_URLS_BYTES,
                   "the texts fit");
    *ret_contact = (struct roster_contact){.port = member->port};
    memcpy(ret_contact->name, member->name, sizeof(member->name));
    memcpy(ret_contact->host, member->host, sizeof(member->host));
    if (!member->is_https && member->more_urls[0] == '\0')
        return;
    (void)host_port_write(ret_contact->urls, CLUSTER_ADDRESS_BYTES, member->is_https ? HTTPS : HTTP,
                          member->host, member->port);
    memcpy(ret_contact->urls + strlen(ret_contact->urls), member->more_urls,
           strlen(member->more_urls) + 1);
}

static bool has_port(const char *text)
{
    const char *colon = strrchr(text, ':');

    return colon != NULL && parse_port(colon + 1) >= 0;
}

static int parse_member(struct cluster_member *member, const char *entry, bool address_optional,
                        char *sentence)
{
    size_t name_size = strcspn(entry, "=");

    if (*entry == '\0')
        return sentence_fail(
            sentence, DECREE_INVALID,
            "the cluster has an empty entry; write name=host:port,name=host:port,...");
    if (entry[name_size] == '\0' && (!address_optional || has_port(entry)))
        return sentence_fail(sentence, DECREE_INVALID,
                             "'%s' is not name=host:port: the '=' is missing", entry);
    if (!is_name(entry, name_size))
        return sentence_fail(sentence, DECREE_INVALID,
                             "'%s' does not begin with a valid name: " CLUSTER_NAME_RULE, entry);
    memcpy(member->name, entry, name_size);
    member->name[name_size] = '\0';
    if (entry[name_size] == '\0')
        return 0;
    return cluster_member_parse_address(member, entry + name_size + 1, sentence);
}

/* Checks that the last member in `spec` does not duplicate an earlier member. */
static int check_member(const struct cluster_spec *spec, char *sentence)
{
    const struct cluster_member *member = &spec->members[spec->count - 1];

    for (const struct cluster_member *other = spec->members; other < member; other++) {
        if (strcmp(other->name, member->name) == 0)
            return sentence_fail(sentence, DECREE_INVALID, "the name '%s' is in the cluster twice",
                                 member->name);
        if (member->port != 0 && other->port == member->port &&
            strcmp(other->host, member->host) == 0)
            return sentence_fail(sentence, DECREE_INVALID,
                                 "'%s' and '%s' have the same address %s:%u", other->name,
                                 member->name, member->host, (unsigned)member->port);
    }
    return 0;
}

bool cluster_name_is_valid(const char *name)
{
    return is_name(name, strlen(name));
}

void cluster_entry_copy(const char *text, size_t size, char *ret_entry)
{
    for (; size > 0 && isspace((unsigned char)*text); size--)
        text++;
    while (size > 0 && isspace((unsigned char)text[size - 1]))
        size--;
    memcpy(ret_entry, text, size);
    ret_entry[size] = '\0';
}

int cluster_spec_parse(struct cluster_spec *ret_spec, const char *text, bool addresses_optional,
                       char *sentence)
{
    assert(ret_spec != NULL);
    assert(sentence != NULL);
    memset(ret_spec, 0, sizeof(*ret_spec));
    for (;;) {
        char entry[CLUSTER_ENTRY_BYTES];
        size_t size = strcspn(text, ",");
        int error;

        if (ret_spec->count == DECREE_MEMBERS_MAX)
            return sentence_fail(sentence, DECREE_INVALID, "the cluster has more than %u members",
                                 DECREE_MEMBERS_MAX);
        if (size >= sizeof(entry))
            return sentence_fail(sentence, DECREE_INVALID,
                                 "an entry of the cluster is longer than %u bytes",
                                 CLUSTER_ENTRY_BYTES - 1);
        cluster_entry_copy(text, size, entry);
        error = parse_member(&ret_spec->members[ret_spec->count], entry, addresses_optional,
                             sentence);
        if (error != 0)
            return error;
        ret_spec->count++;
        error = check_member(ret_spec, sentence);
        if (error != 0)
            return error;
        if (text[size] == '\0')
            return 0;
        text += size + 1;
    }
}

decree_node_id cluster_spec_find(const struct cluster_spec *spec, const char *name)
{
    assert(spec->count <= DECREE_MEMBERS_MAX);
    for (uint32_t i = 0; i < spec->count; i++)
        if (strcmp(spec->members[i].name, name) == 0)
            return i + 1;
    return 0;
}

const char *cluster_spec_name(const struct cluster_spec *spec, decree_node_id id)
{
    assert(spec->count <= DECREE_MEMBERS_MAX);
    return id >= 1 && id <= spec->count ? spec->members[id - 1].name : "?";
}

uint64_t cluster_spec_id(const struct cluster_spec *spec, const char *token,
                         uint32_t prepare_quorum, uint32_t vote_quorum)
{
    uint64_t id = checksum(token, strlen(token) + 1, 0);
    uint8_t numbers[12];
    struct writer writer;

    for (uint32_t i = 0; i < spec->count; i++)
        id = checksum(spec->members[i].name, strlen(spec->members[i].name) + 1, id);
    writer_init(&writer, numbers, sizeof(numbers));
    write_u32(&writer, spec->count);
    write_u32(&writer, prepare_quorum);
    write_u32(&writer, vote_quorum);
    assert(!writer.failed);
    id = checksum(numbers, sizeof(numbers), id);
    return id == 0 ? 1 : id;
}

uint64_t cluster_spec_identity(const struct cluster_spec *spec, const char *token,
                               uint32_t prepare_quorum, uint32_t vote_quorum, char *ret_text)
{
    struct roster_quorums given = {prepare_quorum, vote_quorum};
    struct roster_quorums sizes = roster_quorum_sizes(given, spec->count);
    uint64_t id = cluster_spec_id(spec, token, sizes.prepare, sizes.vote);

    cluster_identity_write(token, id, ret_text);
    return id;
}

void cluster_identity_write(const char *token, uint64_t id, char *ret_text)
{
    (void)snprintf(ret_text, CLUSTER_IDENTITY_BYTES, "%.*s-%016" PRIx64,
                   CLUSTER_IDENTITY_TOKEN_BYTES, token, id);
}

uint64_t cluster_identity_read(const char *text, char *ret_token)
{
    const char *dash = strrchr(text, '-');

    if (dash == NULL || strspn(dash + 1, "0123456789abcdef") != ID_DIGITS ||
        dash[1 + ID_DIGITS] != '\0')
        return 0;
    (void)snprintf(ret_token, CLUSTER_IDENTITY_BYTES, "%.*s", (int)(dash - text), text);
    return strtoull(dash + 1, NULL, 16);
}
