/* SPDX-License-Identifier: MIT */
/* channel_rotation.c -- see channel_rotation.h. */
#include "channel_rotation.h"

#include <stdio.h>
#include <string.h>
#include <time.h>

#include <openssl/x509v3.h>

#include "channel_inside.h"
#include "tls_set.h"

/* A reading looks at the certificates of at most this many connections, because the loop waits for it. */
#define READ_CONNECTIONS_MAX 256u

/* ---- CAs ---- */

static X509 *rotation_later(X509 *one, X509 *other)
{
    return one == nullptr ||
                   ASN1_TIME_compare(X509_get0_notBefore(other), X509_get0_notBefore(one)) > 0
               ? other
               : one;
}

static X509 *rotation_newest_ca(const struct tls_set *set)
{
    X509 *newest = nullptr;

    for (int i = 0; i < sk_X509_num(set->trusted.certificates); i++)
        newest = rotation_later(newest, sk_X509_value(set->trusted.certificates, i));
    return newest;
}

/* Two CAs may have one name. Without an identifier of the key, only the signature tells them apart. */
static bool rotation_has_issued(X509 *ca, X509 *certificate)
{
    return X509_check_issued(ca, certificate) == X509_V_OK &&
           (X509_get0_authority_key_id(certificate) != nullptr ||
            tls_certificate_is_signed_by(certificate, ca));
}

/* Returns the latest trusted CA that has issued the leaf or a part of its chain, if that CA is old. `leaf` and `chain`
 * may be NULL. */
static X509 *rotation_old_ca(const struct tls_set *set, X509 *leaf, const STACK_OF(X509) *chain)
{
    X509 *latest = nullptr;

    if (leaf == nullptr || sk_X509_num(set->trusted.certificates) < 2)
        return nullptr;
    for (int i = 0; i < sk_X509_num(set->trusted.certificates); i++) {
        X509 *ca = sk_X509_value(set->trusted.certificates, i);
        bool has_issued = rotation_has_issued(ca, leaf);

        for (int j = 0; j < sk_X509_num(chain) && !has_issued; j++)
            has_issued = rotation_has_issued(ca, sk_X509_value(chain, j));
        latest = has_issued ? rotation_later(latest, ca) : latest;
    }
    return latest != nullptr && rotation_later(latest, rotation_newest_ca(set)) != latest ? latest
                                                                                          : nullptr;
}

static void rotation_name(char ret_name[static CA_NAME_BYTES], const X509 *ca)
{
    (void)snprintf(ret_name, CA_NAME_BYTES, "%s", ca != nullptr ? tls_words_subject(ca).text : "");
}

/* ---- users ---- */

static X509 *rotation_old_ca_of(const struct channel_tls *tls)
{
    return rotation_old_ca(tls_context_set(tls->group->context),
                           SSL_get0_peer_certificate(tls->session),
                           SSL_get0_verified_chain(tls->session));
}

/* Records the channel's user, or forgets it if `ca` is NULL. */
static void rotation_note(struct old_ca_user *users, const struct channel_tls *tls, const X509 *ca,
                          bool is_connected)
{
    struct old_ca_user user = {.seen = time(nullptr), .is_connected = is_connected}, *entry = users;
    const char *port = strrchr(tls->address, ':');

    (void)tls_session_common_name(tls->session, user.common_name);
    (void)snprintf(user.host, sizeof(user.host), "%.*s",
                   (int)(port != nullptr ? (size_t)(port - tls->address) : strlen(tls->address)),
                   tls->address);
    rotation_name(user.ca, ca);
    for (struct old_ca_user *other = users; other < users + OLD_CA_USERS_MAX; other++) {
        if (strcmp(other->common_name, user.common_name) == 0 &&
            strcmp(other->host, user.host) == 0) {
            *other = ca != nullptr ? user : (struct old_ca_user){};
            return;
        }
        entry = other->seen < entry->seen ? other : entry;
    }
    if (ca != nullptr)
        *entry = user;
}

void channel_rotation_on_handshake(struct channel_tls *tls)
{
    const X509 *ca;

    if (!tls->is_server ||
        sk_X509_num(tls_context_set(tls->group->context)->trusted.certificates) < 2)
        return;
    ca = rotation_old_ca_of(tls);
    tls->has_old_ca = ca != nullptr;
    rotation_note(tls->group->old_ca_users, tls, ca, false);
}

static bool rotation_trusts(const struct tls_set *set, const char *name)
{
    for (int i = 0; i < sk_X509_num(set->trusted.certificates); i++)
        if (strcmp(tls_words_subject(sk_X509_value(set->trusted.certificates, i)).text, name) == 0)
            return true;
    return false;
}

void channel_rotation_on_reload(struct channel_group *group)
{
    const struct tls_set *set = tls_context_set(group->context);

    for (size_t i = 0; i < OLD_CA_USERS_MAX; i++)
        if (sk_X509_num(set->trusted.certificates) < 2 ||
            !rotation_trusts(set, group->old_ca_users[i].ca))
            group->old_ca_users[i] = (struct old_ca_user){};
    for (struct list_link *link = group->open.next; link != &group->open; link = link->next) {
        struct channel_tls *tls = list_owner(link, struct channel_tls, link);

        tls->has_old_ca = tls->is_server && rotation_old_ca_of(tls) != nullptr;
    }
}

static void rotation_read_users(const struct channel_group *group, struct old_ca_user *users)
{
    uint32_t left = READ_CONNECTIONS_MAX;

    for (size_t i = 0; i < OLD_CA_USERS_MAX; i++)
        if (time(nullptr) - group->old_ca_users[i].seen < OLD_CA_USER_SECONDS)
            users[i] = group->old_ca_users[i];
    for (struct list_link *link = group->open.next; link != &group->open && left > 0;
         link = link->next) {
        const struct channel_tls *tls = list_owner(link, struct channel_tls, link);

        if (tls->has_old_ca) {
            rotation_note(users, tls, rotation_old_ca_of(tls), true);
            left--;
        }
    }
}

void channel_rotation_read(const struct tls_context *context, struct ca_rotation *ret_rotation)
{
    const struct tls_set *set = tls_context_set(context);
    const struct channel_group *group = tls_context_group(context);
    SSL_CTX *const sides[] = {set->accepting, set->connecting};

    *ret_rotation = (struct ca_rotation){};
    rotation_name(ret_rotation->newest_ca, rotation_newest_ca(set));
    for (size_t i = 0; i < 2 && ret_rotation->own_old_ca[0] == '\0'; i++) {
        STACK_OF(X509) *chain = nullptr;

        if (sides[i] != nullptr && SSL_CTX_get0_chain_certs(sides[i], &chain) == 1)
            rotation_name(ret_rotation->own_old_ca,
                          rotation_old_ca(set, SSL_CTX_get0_certificate(sides[i]), chain));
    }
    if (group != nullptr && sk_X509_num(set->trusted.certificates) > 1)
        rotation_read_users(group, ret_rotation->users);
}
