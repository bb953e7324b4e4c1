/* SPDX-License-Identifier: MIT */
/* cert_subject.c -- issues, finds and revokes one name's certificates; see cert_subject.h. */
#include "cert_subject.h"

#include <assert.h>
#include <ctype.h>
#include <strings.h>
#include <time.h>
#include <unistd.h>

#include <openssl/x509v3.h>

#include "tls_list.h"
#include "tls_save.h"

#define MAY_DIFFER "; it may differ from the --name of the member"
#define LOCAL_HOSTS "localhost,127.0.0.1,::1"

struct subject_part {
    const char *cert_file, *key_file;
    size_t side;
    bool is_server, is_client;
};

static const struct subject_part server_part = {"server.pem", "server-key.pem", CERT_CLIENT_CA,
                                                true, false};
static const struct subject_part peer_part = {"peer.pem", "peer-key.pem", CERT_PEER_CA, true, true};
static const struct subject_part client_part = {"client.pem", "client-key.pem", CERT_CLIENT_CA,
                                                false, true};

const char *cert_name_fault(const char *name, bool is_member)
{
    size_t size = strlen(name);

    if (size == 0 || size > CERT_NAME_BYTES_MAX)
        return is_member ? "a name has 1 to 63 characters" MAY_DIFFER
                         : "a name has 1 to 63 characters";
    for (size_t i = 0; i < size; i++)
        if (!isalnum((unsigned char)name[i]) &&
            strchr(is_member ? "-_." : "-_.@:+", name[i]) == NULL)
            return is_member
                       ? "a member's name has only letters, digits and - _ . here, in ASCII" MAY_DIFFER
                       : "a client's name has only letters, digits and - _ . @ : +";
    if (name[0] == '.' || name[0] == '-' || (size > 4 && strcasecmp(name + size - 4, ".pem") == 0))
        return "a name becomes a folder, so it cannot begin with . or -, or end with .pem";
    return NULL;
}

bool cert_hosts_add(char *hosts, size_t size, const char *host)
{
    size_t used = strlen(hosts);

    assert(used < size);
    return tls_list_has(hosts, host) || (size_t)snprintf(hosts + used, size - used, "%s%s",
                                                         used > 0 ? "," : "", host) < size - used;
}

static bool subject_name(const X509 *certificate, char ret_name[static TLS_NAME_BYTES])
{
    return tls_certificate_common_name(certificate, ret_name) ||
           tls_certificate_unit(certificate, ret_name);
}

static bool subject_owns(const char *name, const X509 *certificate)
{
    char found[TLS_NAME_BYTES];

    return subject_name(certificate, found) && strcasecmp(found, name) == 0;
}

/* Fills `subject` from the certificate of a client, or from a member's peer.pem. Returns false
 * for any other certificate. That includes a member's server.pem, which has no information that
 * its peer.pem lacks. */
static bool subject_describe(X509 *certificate, struct cert_subject *subject)
{
    uint32_t usage = X509_get_extended_key_usage(certificate);

    subject->is_member = (usage & XKU_SSL_SERVER) != 0;
    subject->is_no_user = !tls_certificate_common_name(certificate, subject->name);
    subject->start = tls_certificate_start(certificate);
    subject->end = tls_certificate_end(certificate);
    return (usage & XKU_SSL_CLIENT) != 0 && subject_name(certificate, subject->name) &&
           cert_name_fault(subject->name, subject->is_member) == NULL &&
           tls_certificate_hosts(certificate, subject->hosts, sizeof(subject->hosts));
}

/* Returns the index in `record` of the newest certificate for this name, or -1. It fills `subject`
 * from that certificate. */
static int subject_locate(const STACK_OF(X509) *record, const char *name,
                          struct cert_subject *subject)
{
    for (int i = sk_X509_num(record) - 1; i >= 0; i--)
        if (subject_owns(name, sk_X509_value(record, i)) &&
            subject_describe(sk_X509_value(record, i), subject))
            return i;
    return -1;
}

bool cert_subject_find(const STACK_OF(X509) *record, const char *name,
                       struct cert_subject *ret_subject)
{
    return subject_locate(record, name, ret_subject) >= 0;
}

int cert_subjects_visit(struct cert_store *store,
                        int (*visit)(struct cert_store *store, const struct cert_subject *subject))
{
    STACK_OF(X509) *record = X509_chain_up_ref(store->issued);
    int error = record != NULL ? 0 : sentence_explain(store->error_text, DECREE_NOMEM);
    struct cert_subject subject;
    char name[TLS_NAME_BYTES];

    for (int i = 0; error == 0 && i < sk_X509_num(record); i++)
        if (subject_name(sk_X509_value(record, i), name) &&
            subject_locate(record, name, &subject) == i)
            error = visit(store, &subject);
    sk_X509_pop_free(record, X509_free);
    return error;
}

int cert_subject_check_new(struct cert_store *store, const char *name, bool is_member)
{
    struct cert_subject found;

    if (cert_subject_find(store->issued, name, &found))
        return cert_store_refuse(store, "the %s %s exists already: %s",
                                 found.is_member ? "member" : "client", found.name,
                                 found.is_member == is_member && strcmp(found.name, name) == 0
                                     ? "add --renew to replace its files"
                                     : "choose another name");
    if (cert_subject_find(store->revoked, name, &found) && found.is_member == is_member)
        return 0;
    if (cert_store_has(store, name, NULL))
        return cert_store_refuse(store, "%s exists already: remove it, or choose another name",
                                 cert_store_path(store, name, NULL).text);
    return 0;
}

int cert_subject_export_trust(struct cert_store *store, const struct cert_subject *subject)
{
    int error = tls_save_folder(cert_store_path(store, subject->name, NULL).text,
                                store->error_text);

    if (error == 0)
        error = cert_store_export_cas(store, CERT_CLIENT_CA,
                                      cert_store_path(store, subject->name, "ca.pem").text);
    if (error == 0 && subject->is_member)
        error = cert_store_export_cas(store, CERT_PEER_CA,
                                      cert_store_path(store, subject->name, "peer-ca.pem").text);
    return error != 0 ? error
                      : cert_store_export_crls(
                            store, cert_store_path(store, subject->name, "crl.pem").text);
}

/* Removes this name's certificates from store->issued if they expire at end_max or earlier. */
static void subject_forget(struct cert_store *store, const char *name, int64_t end_max)
{
    for (int i = sk_X509_num(store->issued) - 1; i >= 0; i--) {
        const X509 *certificate = sk_X509_value(store->issued, i);

        if (subject_owns(name, certificate) && tls_certificate_end(certificate) <= end_max)
            X509_free(sk_X509_delete(store->issued, i));
    }
}

static int subject_record(struct cert_store *store, STACK_OF(X509) *record, X509 *certificate)
{
    if (X509_add_cert(record, certificate, X509_ADD_FLAG_UP_REF | X509_ADD_FLAG_NO_DUP) != 1)
        return sentence_explain(store->error_text, DECREE_NOMEM);
    return 0;
}

static int subject_make_pair(struct cert_store *store, const struct cert_subject *subject,
                             const struct subject_part *part, struct tls_pair *pair)
{
    char hosts[CERT_HOSTS_BYTES + sizeof(LOCAL_HOSTS)], host[TLS_ENTRY_BYTES];
    struct tls_request request = {
        .common_name = subject->is_no_user ? NULL : subject->name,
        .unit = subject->is_no_user ? subject->name : NULL,
        .hosts = hosts,
        .is_server = part->is_server,
        .is_client = part->is_client,
        .start = subject->start,
        .end = subject->end,
    };

    if (tls_certificate_end(store->cas[part->side].certificate) <= time(NULL))
        return cert_store_refuse(
            store, "the CAs in %s have expired: replace them with `decree cert rotate`",
            store->folder);
    (void)snprintf(hosts, sizeof(hosts), "%s", subject->hosts);
    for (const char *list = LOCAL_HOSTS; part == &server_part && tls_list_next(&list, host);)
        (void)cert_hosts_add(hosts, sizeof(hosts), host);
    if (!tls_issue(&store->cas[part->side], &request, pair))
        return cert_store_refuse(store, "OpenSSL cannot make the certificate of %s", subject->name);
    return subject_record(store, store->issued, pair->certificate);
}

/* issued.pem is saved before the subject's own files, so that each certificate that exists can be
 * revoked. */
int cert_subject_issue(struct cert_store *store, const struct cert_subject *subject)
{
    const struct subject_part *parts[] = {subject->is_member ? &server_part : &client_part,
                                          &peer_part};
    size_t count = subject->is_member ? 2 : 1;
    struct tls_pair pairs[2] = {0};
    int error = 0;

    assert(cert_name_fault(subject->name, subject->is_member) == NULL);
    subject_forget(store, subject->name, time(NULL));
    for (size_t i = 0; error == 0 && i < count; i++)
        error = subject_make_pair(store, subject, parts[i], &pairs[i]);
    if (error == 0)
        error = cert_store_save_records(store);
    if (error == 0)
        error = cert_subject_export_trust(store, subject);
    for (size_t i = 0; error == 0 && i < count; i++)
        error = tls_save_pair(cert_store_path(store, subject->name, parts[i]->cert_file).text,
                              cert_store_path(store, subject->name, parts[i]->key_file).text,
                              &pairs[i], store->error_text);
    for (size_t i = 0; i < count; i++)
        tls_pair_release(&pairs[i]);
    return error;
}

void cert_subject_discard(const struct cert_store *store, const char *name)
{
    const char *const files[] = {"ca.pem",
                                 "peer-ca.pem",
                                 "crl.pem",
                                 server_part.cert_file,
                                 server_part.key_file,
                                 peer_part.cert_file,
                                 peer_part.key_file,
                                 client_part.cert_file,
                                 client_part.key_file};

    for (size_t i = 0; i < sizeof(files) / sizeof(files[0]); i++)
        (void)unlink(cert_store_path(store, name, files[i]).text);
    (void)rmdir(cert_store_path(store, name, NULL).text);
}

int cert_subject_revoke(struct cert_store *store, const char *name)
{
    int error = 0;

    for (int i = 0; error == 0 && i < sk_X509_num(store->issued); i++)
        if (subject_owns(name, sk_X509_value(store->issued, i)))
            error = subject_record(store, store->revoked, sk_X509_value(store->issued, i));
    if (error != 0)
        return error;
    subject_forget(store, name, INT64_MAX);
    error = cert_store_save_records(store);
    return error != 0 ? error : cert_subjects_visit(store, cert_subject_export_trust);
}
