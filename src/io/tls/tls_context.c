/* SPDX-License-Identifier: MIT */
/* tls_context.c -- holds the certificates in use, and replaces them when a check of the files has
 * found new ones. */
#include "tls_context.h"

#include <assert.h>
#include <time.h>

#include <decree/error.h>

#include "tls_check.h"
#include "tls_session_inside.h"
#include "tls_system.h"

/* Files that were refused are tried again after this time, even if they are unchanged. A
 * certificate may have become valid by then, or a shortage of resources may have ended. */
#define RETRY_SECONDS 10

struct tls_context {
    struct tls_rules rules;
    struct tls_pipes pipes;
    struct tls_shared shared;
    struct tls_set *set;
    /* Hashes of the TLS files: `taken` of the contents that are in use, and `seen` of the contents
     * at the last check. */
    struct tls_digest taken, seen;
    uint64_t checks;
    int64_t next_build;
    int64_t certificate_warned, ca_warned, crl_warned;
    bool is_refusing;
};

void tls_context_begin_check(struct tls_context *context, int64_t now, bool is_requested,
                             struct tls_check *ret_check)
{
    *ret_check = (struct tls_check){
        .rules = &context->rules,
        .pipes = &context->pipes,
        .number = context->checks++,
        .now = now,
        .is_requested = is_requested,
        .must_build = is_requested || now >= context->next_build,
        /* A damaged PEM block is tolerated only when the context opens, or if the files in use have
         * a damaged block too. A block that is newly damaged may mean that the file is only half
         * written. */
        .takes_flaws = context->set == NULL || context->set->flaw[0] != '\0',
        .seen = context->seen,
    };
}

static void context_refuse(struct tls_context *context, struct tls_check *check)
{
    bool is_news = !context->is_refusing || !tls_digest_equals(&check->digest, &context->seen);

    context->is_refusing = true;
    context->next_build = check->now + RETRY_SECONDS;
    if (!is_news && !check->is_requested)
        return;
    context->shared.status.reloads_refused++;
    tls_text_clean(check->error_text);
    log_warn(context->shared.logger, "tls_reload_refused",
             "side=%s reason=\"%.900s\" effect=\"the previous files stay in use\"",
             context->shared.label, check->error_text);
}

/* Puts the certificates that the check has loaded into use, and schedules the next reload. Even
 * unchanged files are reloaded once a day, because that replaces the keys of session tickets.
 * The reload comes earlier if a self-signed pair is due for renewal. */
static void context_install(struct tls_context *context, struct tls_check *check)
{
    int64_t due = check->set->certificate_expiry.due;

    if (check->set->flaw[0] != '\0' && !tls_digest_equals(&check->digest, &context->taken)) {
        tls_text_clean(check->set->flaw);
        log_warn(context->shared.logger, "tls_block_skipped",
                 "side=%s reason=\"%.900s\" effect=\"only the other blocks count\"",
                 context->shared.label, check->set->flaw);
    }
    tls_set_drop(context->set);
    context->set = tls_set_hold(check->set);
    context->taken = check->digest;
    context->is_refusing = false;
    context->next_build = check->now + TLS_DAY_SECONDS;
    if (due > check->now && due < context->next_build)
        context->next_build = due;
}

static void context_log_set(const struct tls_context *context, const char *event)
{
    const struct tls_expiry *own = &context->set->certificate_expiry;
    int cas = sk_X509_num(context->set->trusted.certificates);

    log_info(context->shared.logger, event, "side=%s expires=%s cas=%d", context->shared.label,
             own->end != 0 ? tls_words_time(own->end).text : "never", cas > 0 ? cas : 0);
}

static void context_replace(struct tls_context *context, struct tls_check *check)
{
    bool has_changed = !tls_digest_equals(&check->digest, &context->taken);
    bool is_awaited = check->is_requested || context->is_refusing;

    context_install(context, check);
    if (has_changed || is_awaited)
        context_log_set(context, has_changed ? "tls_reloaded" : "tls_unchanged");
    if (!has_changed)
        return;
    context->shared.status.reloads++;
    context->certificate_warned = context->ca_warned = context->crl_warned = 0;
    if (context->shared.reloaded != NULL)
        context->shared.reloaded(context->shared.group);
}

static void context_warn(struct tls_context *context, int64_t now)
{
    const struct tls_settings *settings = &context->rules.settings;
    const struct tls_set *set = context->set;

    assert(set != NULL);
    tls_expiry_warn(&set->certificate_expiry, settings, "certificate", now,
                    &context->certificate_warned);
    tls_expiry_warn(&set->ca_expiry, settings, "ca", now, &context->ca_warned);
    tls_expiry_warn(&set->crl_expiry, settings, "crl", now, &context->crl_warned);
}

void tls_context_finish_check(struct tls_context *context, struct tls_check *check)
{
    assert(check->error == 0 || check->set == NULL);
    if (check->renewal_cause != NULL)
        log_info(context->shared.logger, "tls_self_signed", "side=%s file=\"%s\" cause=%s",
                 context->shared.label, tls_words_of(context->rules.settings.cert_file).text,
                 check->renewal_cause);
    if (check->number + 1 == context->checks) {
        if (check->error != 0)
            context_refuse(context, check);
        else if (check->set != NULL && context->set != NULL)
            context_replace(context, check);
        else if (check->set != NULL)
            context_install(context, check);
        context->seen = check->digest;
        context_warn(context, check->now);
    }
    tls_set_drop(check->set);
    check->set = NULL;
}

static int context_load(struct tls_context *context, char *error_text)
{
    struct tls_check check;
    int error = tls_system_check(error_text);

    if (error != 0)
        return error;
    context->shared.label = context->rules.settings.label;
    context->shared.logger = context->rules.settings.logger;
    tls_context_begin_check(context, time(NULL), true, &check);
    tls_check_run(&check);
    if (check.error != 0)
        return sentence_fail(error_text, check.error, "%s", check.error_text);
    tls_context_finish_check(context, &check);
    return 0;
}

int tls_context_open(struct tls_context **ret_context, const struct tls_settings *settings,
                     char *error_text)
{
    struct tls_context *context = calloc(1, sizeof(*context));
    int error;

    if (context == NULL)
        return sentence_explain(error_text, DECREE_NOMEM);
    error = tls_rules_init(&context->rules, settings, error_text);
    if (error == 0)
        error = context_load(context, error_text);
    if (error == 0)
        *ret_context = context;
    else
        tls_context_free(context);
    return error;
}

void tls_context_free(struct tls_context *context)
{
    if (context == NULL)
        return;
    if (context->shared.release != NULL)
        context->shared.release(context->shared.group);
    tls_set_drop(context->set);
    for (size_t i = 0; i < TLS_FILE_COUNT; i++)
        tls_file_release(&context->pipes.files[i]);
    tls_rules_release(&context->rules);
    free(context);
}

bool tls_context_reload(struct tls_context *context)
{
    struct tls_check check;

    tls_context_begin_check(context, time(NULL), true, &check);
    tls_check_run(&check);
    tls_context_finish_check(context, &check);
    return check.error == 0;
}

static struct tls_ending ending_of(const struct tls_expiry *expiry)
{
    return (struct tls_ending){expiry->end, expiry->due, expiry->name.text, expiry->path};
}

void tls_context_status(const struct tls_context *context, struct tls_status *ret_status)
{
    *ret_status = context->shared.status;
    ret_status->certificate_expiry = context->set->certificate_expiry.end;
    ret_status->ca_expiry = context->set->ca_expiry.end;
    ret_status->crl_expiry = context->set->crl_expiry.end;
    ret_status->leaf = ending_of(&context->set->leaf_expiry);
    ret_status->chain = ending_of(&context->set->chain_expiry);
    ret_status->ca = ending_of(&context->set->ca_expiry);
    ret_status->crl = ending_of(&context->set->crl_expiry);
    ret_status->is_refusing = context->is_refusing;
}

bool tls_context_shares_ca(const struct tls_context *context, const struct tls_context *other)
{
    const STACK_OF(X509) *ours = context->set->trusted.certificates;
    const STACK_OF(X509) *theirs = other->set->trusted.certificates;

    for (int i = 0; i < sk_X509_num(ours); i++) {
        for (int j = 0; j < sk_X509_num(theirs); j++) {
            X509 *one = sk_X509_value(ours, i), *two = sk_X509_value(theirs, j);

            if (ASN1_STRING_cmp(X509_get0_pubkey_bitstr(one), X509_get0_pubkey_bitstr(two)) == 0 ||
                tls_certificate_is_signed_by(one, two) || tls_certificate_is_signed_by(two, one))
                return true;
        }
    }
    return false;
}

struct tls_shared *tls_context_shared(struct tls_context *context)
{
    return &context->shared;
}

const struct channel_group *tls_context_group(const struct tls_context *context)
{
    return context->shared.group;
}

const struct tls_set *tls_context_set(const struct tls_context *context)
{
    return context->set;
}

SSL *tls_session_accept(struct tls_context *context, bool offers_http2)
{
    return tls_session_new_accepting(context->set, offers_http2);
}

SSL *tls_session_connect(struct tls_context *context, const char *host, bool wants_http2)
{
    const char *name = context->rules.settings.server_name;

    return tls_session_new_connecting(context->set, name != NULL ? name : host, wants_http2);
}

bool tls_session_is_revoked(const struct tls_context *context, const SSL *session)
{
    const STACK_OF(X509_CRL) *crls = context->set->revoked.crls;
    const STACK_OF(X509) *chain = SSL_get0_verified_chain(session); /* NULL for a resumed session */
    X509 *leaf = SSL_get0_peer_certificate(session);

    for (int i = 1; i < sk_X509_num(chain); i++)
        if (tls_certificate_is_listed(sk_X509_value(chain, i), crls))
            return true;
    return leaf != NULL && tls_certificate_is_listed(leaf, crls);
}
