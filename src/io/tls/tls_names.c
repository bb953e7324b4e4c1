/* SPDX-License-Identifier: MIT */
/* tls_names.c -- see tls_names.h. Names are untrusted input, and may hold zero bytes. */
#include "tls_names.h"

#include <string.h>
#include <strings.h>

#include <openssl/x509v3.h>

/* The limit for the number of names multiplied by the number of constraints. It bounds the work for
 * one pair of certificates. */
#define COMPARISONS_MAX 250000

struct span {
    const char *at;
    size_t size;
};

static struct span span_of(const ASN1_STRING *string)
{
    return (struct span){(const char *)ASN1_STRING_get0_data(string),
                         (size_t)ASN1_STRING_length(string)};
}

static struct span span_from(struct span text, size_t start)
{
    return (struct span){text.at + start, text.size - start};
}

/* Returns the index of the first byte in `text` that is one of `characters`, or the size of the
 * text if there is none. */
static size_t span_find(struct span text, const char *characters)
{
    size_t at = 0;

    while (at < text.size && (text.at[at] == '\0' || strchr(characters, text.at[at]) == NULL))
        at++;
    return at;
}

/* Returns what follows the last @, or the whole text. */
static struct span span_after_user(struct span text)
{
    size_t start = text.size;

    while (start > 0 && text.at[start - 1] != '@')
        start--;
    return span_from(text, start);
}

static bool span_is_within(struct span text, unsigned char least, unsigned char most)
{
    for (size_t i = 0; i < text.size; i++)
        if ((unsigned char)text.at[i] < least || (unsigned char)text.at[i] > most)
            return false;
    return true;
}

bool tls_names_is_ascii(const ASN1_STRING *string)
{
    return span_is_within(span_of(string), 0, 0x7f);
}

/* ---- the form of names ---- */

/* Returns true if a domain has only visible characters and no empty label. A completely empty
 * domain is valid too. */
static bool domain_is_valid(struct span domain)
{
    for (size_t i = 0; i < domain.size; i++)
        if (domain.at[i] == '.' && (i == 0 || i + 1 == domain.size || domain.at[i + 1] == '.'))
            return false;
    return span_is_within(domain, '!', '~');
}

static bool mailbox_is_valid(struct span mailbox)
{
    struct span local = {mailbox.at, span_find(mailbox, "@")};

    return local.size > 0 && local.size < mailbox.size && domain_is_valid(local) &&
           span_find(local, "\"(),:;<>[\\]") == local.size &&
           span_after_user(mailbox).size == mailbox.size - local.size - 1 &&
           domain_is_valid(span_after_user(mailbox));
}

/* Returns the host and port of a URI. The result is empty if the URI has no host. */
static struct span uri_authority(struct span uri)
{
    size_t start = span_find(uri, ":/?#");

    start = start < uri.size && uri.at[start] == ':' ? start + 1 : 0;
    if (uri.size - start < 2 || memcmp(uri.at + start, "//", 2) != 0)
        return (struct span){uri.at, 0};
    uri = span_from(uri, start + 2);
    uri.size = span_find(uri, "/?#");
    return span_after_user(uri);
}

/* Returns true if the percent escapes of a URI are valid. The query is not checked, because Go
 * does not decode it. */
static bool uri_has_valid_escapes(struct span uri)
{
    uri.size = span_find(uri, "?");
    for (size_t i = 0; i < uri.size; i++)
        if (uri.at[i] == '%' &&
            (uri.size - i < 3 || OPENSSL_hexchar2int((unsigned char)uri.at[i + 1]) < 0 ||
             OPENSSL_hexchar2int((unsigned char)uri.at[i + 2]) < 0))
            return false;
    return true;
}

static bool uri_is_readable(struct span uri)
{
    struct span host = uri_authority(uri);
    size_t colon = host.size > 0 && host.at[0] == '[' ? host.size : span_find(host, ":");

    return span_is_within(uri, ' ', '~') && (uri.size == 0 || uri.at[0] != ':') &&
           uri_has_valid_escapes(uri) && domain_is_valid(host) &&
           span_find(host, "%\\^`{|}") == host.size &&
           (colon == host.size || span_is_within(span_from(host, colon + 1), '0', '9'));
}

/* Returns true if a host consists of digits and dots, or has the brackets or colons of IPv6. */
static bool host_is_address(struct span host)
{
    return host.size > 0 && (span_is_within(host, '.', '9') || span_find(host, "[:") < host.size);
}

static bool kind_is_known(const GENERAL_NAME *name)
{
    return name->type == GEN_DNS || name->type == GEN_IPADD || name->type == GEN_EMAIL ||
           name->type == GEN_URI;
}

/* Returns the bytes of a name, which must be a host, an address, a mailbox or a URI. */
static struct span name_text(const GENERAL_NAME *name)
{
    return span_of(GENERAL_NAME_get0_value(name, NULL));
}

static bool general_name_is_readable(const GENERAL_NAME *name)
{
    struct span text = name_text(name);

    if (name->type == GEN_IPADD)
        return text.size == 4 || text.size == 16;
    return name->type == GEN_URI ? uri_is_readable(text) : span_is_within(text, 0, 0x7f);
}

static bool mask_is_prefix(struct span mask)
{
    bool has_ended = false;

    for (size_t bit = 0; bit < 8 * mask.size; bit++) {
        bool is_set = ((unsigned char)mask.at[bit / 8] & (0x80u >> bit % 8)) != 0;

        if (is_set && has_ended)
            return false;
        has_ended = !is_set;
    }
    return true;
}

static bool constraint_is_readable(const GENERAL_NAME *base)
{
    struct span text = name_text(base);

    if (base->type == GEN_IPADD)
        return (text.size == 8 || text.size == 32) &&
               mask_is_prefix(span_from(text, text.size / 2));
    if (base->type == GEN_EMAIL && span_find(text, "@") < text.size)
        return mailbox_is_valid(text);
    if (base->type == GEN_URI && host_is_address(text))
        return false;
    return domain_is_valid(span_from(text, text.size > 0 && text.at[0] == '.' ? 1 : 0));
}

/* ---- the extensions of one certificate ---- */

static int subtrees_count(const STACK_OF(GENERAL_SUBTREE) *subtrees)
{
    return subtrees != NULL ? sk_GENERAL_SUBTREE_num(subtrees) : 0;
}

static int constraints_count(const NAME_CONSTRAINTS *constraints)
{
    return constraints == NULL ? 0
                               : subtrees_count(constraints->permittedSubtrees) +
                                     subtrees_count(constraints->excludedSubtrees);
}

/* Returns the constraint with this index. The permitted subtrees come first, then the excluded
 * ones. */
static const GENERAL_NAME *constraints_base(const NAME_CONSTRAINTS *constraints, int index)
{
    int permitted = subtrees_count(constraints->permittedSubtrees);

    return index < permitted
               ? sk_GENERAL_SUBTREE_value(constraints->permittedSubtrees, index)->base
               : sk_GENERAL_SUBTREE_value(constraints->excludedSubtrees, index - permitted)->base;
}

static int constraints_count_known(const NAME_CONSTRAINTS *constraints)
{
    int count = 0;

    for (int i = 0; i < constraints_count(constraints); i++)
        count += kind_is_known(constraints_base(constraints, i));
    return count;
}

const char *tls_names_unreadable(const X509 *certificate)
{
    GENERAL_NAMES *names = X509_get_ext_d2i(certificate, NID_subject_alt_name, NULL, NULL);
    NAME_CONSTRAINTS *constraints = X509_get_ext_d2i(certificate, NID_name_constraints, NULL, NULL);
    const char *flaw = NULL;

    for (int i = 0; i < sk_GENERAL_NAME_num(names); i++)
        if (kind_is_known(sk_GENERAL_NAME_value(names, i)) &&
            !general_name_is_readable(sk_GENERAL_NAME_value(names, i)))
            flaw = "has a malformed subject alternative name";
    if (constraints != NULL && constraints_count(constraints) == 0)
        flaw = "has an empty list of name constraints";
    for (int i = 0; i < constraints_count(constraints); i++)
        if (kind_is_known(constraints_base(constraints, i)) &&
            !constraint_is_readable(constraints_base(constraints, i)))
            flaw = "has a malformed name constraint";
    NAME_CONSTRAINTS_free(constraints);
    GENERAL_NAMES_free(names);
    return flaw;
}

bool tls_names_has_unhandled_critical(const X509 *certificate)
{
    /* X509_get_ext_d2i() sets each of these to 1 if its extension is critical. */
    int names_flag, constraints_flag;
    GENERAL_NAMES *names = X509_get_ext_d2i(certificate, NID_subject_alt_name, &names_flag, NULL);
    NAME_CONSTRAINTS *constraints = X509_get_ext_d2i(certificate, NID_name_constraints,
                                                     &constraints_flag, NULL);
    bool knows_name = false;
    bool knows_constraints = constraints_count_known(constraints) == constraints_count(constraints);

    for (int i = 0; i < sk_GENERAL_NAME_num(names); i++)
        knows_name = knows_name || kind_is_known(sk_GENERAL_NAME_value(names, i));
    NAME_CONSTRAINTS_free(constraints);
    GENERAL_NAMES_free(names);
    return (names_flag == 1 && !knows_name) || (constraints_flag == 1 && !knows_constraints);
}

/* ---- names under constraints ---- */

static bool domain_equals(struct span domain, struct span other)
{
    return domain.size == other.size && strncasecmp(domain.at, other.at, domain.size) == 0;
}

/* Returns true if the constraint covers the domain. A constraint with a leading dot covers only
 * subdomains, and an empty constraint covers all domains. */
static bool domain_is_covered(struct span domain, struct span constraint)
{
    size_t start = domain.size - constraint.size;

    return constraint.size == 0 ||
           (constraint.size <= domain.size && domain_equals(span_from(domain, start), constraint) &&
            (start == 0 || constraint.at[0] == '.' || domain.at[start - 1] == '.'));
}

static bool wildcard_stands_for(struct span pattern, struct span host)
{
    return pattern.size > 1 && pattern.at[0] == '*' &&
           domain_equals(span_from(pattern, span_find(pattern, ".")),
                         span_from(host, span_find(host, ".")));
}

static bool address_is_covered(struct span address, struct span network)
{
    if (2 * address.size != network.size)
        return false;
    for (size_t i = 0; i < address.size; i++)
        if (((address.at[i] ^ network.at[i]) & network.at[address.size + i]) != 0)
            return false;
    return true;
}

/* Returns true if `address` is an IPv4-mapped IPv6 address that lies in the IPv4 network. A
 * certificate for the mapped form is also valid for the plain IPv4 address, so a CA's exclusion
 * of the network must cover both forms. */
static bool mapped_address_is_covered(struct span address, struct span network)
{
    return address.size == 16 && memcmp(address.at, "\0\0\0\0\0\0\0\0\0\0\xff\xff", 12) == 0 &&
           address_is_covered(span_from(address, 12), network);
}

static bool mailbox_is_covered(struct span mailbox, struct span constraint)
{
    size_t local_size = span_find(constraint, "@");

    if (local_size == constraint.size)
        return domain_is_covered(span_after_user(mailbox), constraint);
    return domain_equals(mailbox, constraint) && memcmp(mailbox.at, constraint.at, local_size) == 0;
}

/* Returns the part of a name to which constraints apply. */
static struct span name_constrained_part(const GENERAL_NAME *name)
{
    struct span text = name_text(name);

    if (name->type == GEN_URI) {
        text = uri_authority(text);
        text.size = span_find(text, ":");
    }
    return text;
}

static bool part_is_valid(int kind, struct span part)
{
    return kind == GEN_IPADD || kind == GEN_URI ||
           (kind == GEN_DNS ? domain_is_valid(part) : mailbox_is_valid(part));
}

/* Returns false for a URI without a domain, because no constraint on URIs can judge it. */
static bool part_is_comparable(int kind, struct span part)
{
    return kind != GEN_URI || (part.size > 0 && !host_is_address(part) && domain_is_valid(part));
}

static bool part_is_covered(int kind, struct span part, struct span constraint, bool is_exclusion)
{
    if (kind == GEN_IPADD)
        return address_is_covered(part, constraint) ||
               (is_exclusion && mapped_address_is_covered(part, constraint));
    if (kind == GEN_EMAIL)
        return mailbox_is_covered(part, constraint);
    return domain_is_covered(part, constraint) ||
           (is_exclusion && wildcard_stands_for(part, constraint));
}

static int name_judge(const GENERAL_NAME *name, const NAME_CONSTRAINTS *constraints)
{
    struct span part = name_constrained_part(name);
    bool needs_permission = false, is_permitted = false;

    if (!part_is_valid(name->type, part))
        return X509_V_ERR_UNSUPPORTED_NAME_SYNTAX;
    for (int i = 0; i < constraints_count(constraints); i++) {
        const GENERAL_NAME *base = constraints_base(constraints, i);
        bool is_exclusion = i >= subtrees_count(constraints->permittedSubtrees), is_covered;

        if (base->type != name->type)
            continue;
        if (!part_is_comparable(name->type, part))
            return X509_V_ERR_UNSUPPORTED_NAME_SYNTAX;
        is_covered = part_is_covered(name->type, part, name_text(base), is_exclusion);
        if (is_exclusion && is_covered)
            return X509_V_ERR_EXCLUDED_VIOLATION;
        needs_permission = needs_permission || !is_exclusion;
        is_permitted = is_permitted || is_covered;
    }
    return needs_permission && !is_permitted ? X509_V_ERR_PERMITTED_VIOLATION : X509_V_OK;
}

int tls_names_judge(const X509 *certificate, const X509 *ca)
{
    /* X509_get_ext_d2i() sets each of these to -1 if its extension is absent. */
    int names_flag, constraints_flag;
    NAME_CONSTRAINTS *constraints = X509_get_ext_d2i(ca, NID_name_constraints, &constraints_flag,
                                                     NULL);
    GENERAL_NAMES *names = X509_get_ext_d2i(certificate, NID_subject_alt_name, &names_flag, NULL);
    int count = constraints_count_known(constraints) > 0 ? sk_GENERAL_NAME_num(names) : 0;
    int error = X509_V_OK;

    if ((constraints == NULL && constraints_flag != -1) || (names == NULL && names_flag != -1))
        error = X509_V_ERR_OUT_OF_MEM;
    else if (count > 0 && constraints_count(constraints) > COMPARISONS_MAX / count)
        error = X509_V_ERR_UNSUPPORTED_CONSTRAINT_SYNTAX;
    for (int i = 0; error == X509_V_OK && i < count; i++)
        if (kind_is_known(sk_GENERAL_NAME_value(names, i)))
            error = name_judge(sk_GENERAL_NAME_value(names, i), constraints);
    GENERAL_NAMES_free(names);
    NAME_CONSTRAINTS_free(constraints);
    return error;
}
