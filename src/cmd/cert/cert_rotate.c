/* SPDX-License-Identifier: MIT */
/* cert_rotate.c -- decree cert rotate: replaces the CAs in three stages.
 *
 *     stage      ca-keys.pem afterwards
 *     trust      old, new        the old CAs sign, and both are trusted
 *     reissue    new, old        the new CAs sign, and both are trusted
 *     drop       new
 *
 * Two members can connect as long as their certificate files differ by at most one stage. The user
 * names the stage, so repeating a command never starts the next stage; it only finishes an interrupted
 * run. Each stage first checks that all folders have passed the stage before.
 */
#include <string.h>

#include "cert_arguments.h"
#include "cert_commands.h"
#include "cert_print.h"
#include "tls_items.h"

struct cert_stage {
    const char *word;
    int (*run)(struct cert_store *store);
    const char *outcome, *next;
};

static const char rotate_doc[] =
    "Replaces both CAs and all certificates while the cluster runs. After each stage, copy every folder to its machine, "
    "and wait until each member logs tls_reloaded. Restart clients that read their files only once. Certificates keep "
    "their names, hosts and dates. Repeat a stage that was interrupted.\v"
    "The stages, in their order:\n"
    "  decree cert rotate trust      # make new CAs; trust the old and the new\n"
    "  decree cert rotate reissue    # sign new certificates with the new CAs\n"
    "  decree cert rotate drop       # stop trusting the old CAs";

static bool rotate_has_begun(const struct cert_store *store)
{
    return store->ca_count > CERT_SIDES;
}

static bool rotate_signs_with_new(const struct cert_store *store)
{
    return rotate_has_begun(store) && tls_certificate_start(store->cas[0].certificate) >
                                          tls_certificate_start(store->cas[CERT_SIDES].certificate);
}

/* Checks that this file of a member or client contains a certificate that `ca` has signed. A
 * missing file is no error, because the user may have moved it to its machine. */
static int rotate_check_file(struct cert_store *store, const char *name, const char *file,
                             const struct tls_pair *ca, const char *stage)
{
    struct cert_path path = cert_store_path(store, name, file);
    struct tls_items items;
    bool is_current = false;
    int error;

    if (!cert_store_has(store, name, file))
        return 0;
    error = tls_items_load(&items, path.text, TLS_ITEM_CERTIFICATE, store->error_text);
    for (int i = 0; error == 0 && i < sk_X509_num(items.certificates); i++)
        is_current |= tls_certificate_is_signed_by(sk_X509_value(items.certificates, i),
                                                   ca->certificate);
    tls_items_release(&items);
    if (error != 0 || is_current)
        return error;
    return cert_store_refuse(store, "%s is from an earlier stage: repeat `decree cert rotate %s`",
                             path.text, stage);
}

static int rotate_check_trusting(struct cert_store *store, const struct cert_holder *holder)
{
    const struct tls_pair *new_cas = &store->cas[CERT_SIDES];
    int error = rotate_check_file(store, holder->name, "ca.pem", &new_cas[CERT_CLIENT_CA], "trust");

    return error != 0 ? error
                      : rotate_check_file(store, holder->name, "peer-ca.pem",
                                          &new_cas[CERT_PEER_CA], "trust");
}

static int rotate_check_reissued(struct cert_store *store, const struct cert_holder *holder)
{
    int error = rotate_check_file(store, holder->name,
                                  holder->is_member ? "server.pem" : "client.pem",
                                  &store->cas[CERT_CLIENT_CA], "reissue");

    return error != 0 ? error
                      : rotate_check_file(store, holder->name, "peer.pem",
                                          &store->cas[CERT_PEER_CA], "reissue");
}

static int rotate_trust(struct cert_store *store)
{
    const X509 *old = store->cas[0].certificate;
    int error = 0;

    if (rotate_signs_with_new(store))
        return cert_store_refuse(
            store, "a rotation is in progress: finish it with `decree cert rotate drop`");
    if (!rotate_has_begun(store))
        error = cert_store_add_cas(store, tls_certificate_end(old) - tls_certificate_start(old));
    if (error == 0)
        error = cert_store_save_cas(store);
    return error != 0 ? error : cert_holders_visit(store, cert_holder_export_trust);
}

static void rotate_swap_cas(struct cert_store *store)
{
    for (size_t side = 0; side < CERT_SIDES; side++) {
        struct tls_pair old = store->cas[side];

        store->cas[side] = store->cas[CERT_SIDES + side];
        store->cas[CERT_SIDES + side] = old;
    }
}

static int rotate_reissue(struct cert_store *store)
{
    int error = 0;

    if (!rotate_has_begun(store))
        return cert_store_refuse(
            store, "no rotation is in progress: begin with `decree cert rotate trust`");
    if (!rotate_signs_with_new(store)) {
        error = cert_holders_visit(store, rotate_check_trusting);
        rotate_swap_cas(store);
    }
    if (error == 0)
        error = cert_store_save_cas(store);
    return error != 0 ? error : cert_holders_visit(store, cert_holder_issue);
}

/* Runs the last stage, which drops the old CAs. The old keys are deleted last, so an interrupted
 * run can be repeated. */
static int rotate_drop(struct cert_store *store)
{
    int error;

    if (!rotate_has_begun(store))
        return cert_store_refuse(
            store, "no rotation is in progress: begin with `decree cert rotate trust`");
    if (!rotate_signs_with_new(store))
        return cert_store_refuse(
            store,
            "the certificates are still from the old CAs: run `decree cert rotate reissue` first");
    error = cert_holders_visit(store, rotate_check_reissued);
    if (error != 0)
        return error;
    while (rotate_has_begun(store))
        tls_pair_release(&store->cas[--store->ca_count]);
    error = cert_holders_visit(store, cert_holder_export_trust);
    if (error == 0)
        error = cert_store_export_cas(store, CERT_CLIENT_CA,
                                      cert_store_path(store, "ca.pem", NULL).text);
    return error != 0 ? error : cert_store_save_cas(store);
}

static const struct cert_stage stages[] = {
    {"trust", rotate_trust, "Stage 1 of 3: all folders trust the old and the new CAs.",
     "cert rotate reissue"},
    {"reissue", rotate_reissue, "Stage 2 of 3: all folders have certificates of the new CAs.",
     "cert rotate drop"},
    {"drop", rotate_drop, "Stage 3 of 3: all folders trust only the new CAs.", NULL},
};

static error_t rotate_parse_option(int key, char *argument, struct argp_state *state)
{
    struct cert_arguments *arguments = state->input;

    if (key == ARGP_KEY_END && (arguments->stage == NULL || state->arg_num != 1))
        argp_error(state, "expected one stage: first trust, then reissue, then drop");
    if (key != ARGP_KEY_ARG)
        return cert_arguments_option(key, argument, state);
    for (size_t i = 0; i < sizeof(stages) / sizeof(stages[0]); i++)
        if (strcmp(argument, stages[i].word) == 0)
            arguments->stage = &stages[i];
    return 0;
}

static int rotate_run(struct cert_store *store, struct cert_arguments *arguments)
{
    const struct cert_stage *stage = arguments->stage;
    int error = cert_store_open(store);

    if (error == 0)
        error = stage->run(store);
    if (error != 0)
        return error;
    printf("%s\nCopy every member's and client's folder in %s/ to its machine.\n", stage->outcome,
           store->folder);
    if (stage->next != NULL) {
        puts("\nWhen each member has logged tls_reloaded, continue:");
        cert_print_next(store, stage->next);
    }
    return 0;
}

int cert_rotate(int argc, char **argv)
{
    static const struct argp_option options[] = {CERT_OPTION_DIR, {0}};
    static const struct argp argp = {.options = options,
                                     .parser = rotate_parse_option,
                                     .args_doc = "trust|reissue|drop",
                                     .doc = rotate_doc};

    return cert_arguments_run(&argp, "decree cert rotate", argc, argv, rotate_run);
}
