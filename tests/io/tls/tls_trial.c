/* SPDX-License-Identifier: MIT */
/* tls_trial.c -- see tls_trial.h. */
#include "tls_trial.h"

#include <openssl/err.h>

#define FLIGHTS 4

static int64_t clock_offset;

time_t time(time_t *timer)
{
    struct timespec now;

    (void)clock_gettime(CLOCK_REALTIME, &now);
    now.tv_sec += (time_t)clock_offset;
    if (timer != NULL)
        *timer = now.tv_sec;
    return now.tv_sec;
}

void trial_advance(int64_t seconds)
{
    clock_offset += seconds;
}

static void trial_log(void *context, enum decree_log_level, const char *event, const char *details)
{
    struct trial *trial = context;
    size_t used = strlen(trial->log);

    (void)snprintf(trial->log + used, sizeof(trial->log) - used, "%s %s\n", event, details);
}

unsigned trial_count_logged(const struct trial *trial, const char *text)
{
    unsigned count = 0;

    for (const char *at = trial->log; (at = strstr(at, text)) != NULL; at++)
        count++;
    return count;
}

int trial_setup(void **state)
{
    struct trial *trial = calloc(1, sizeof(*trial));

    clock_offset = 0;
    trial->files = tls_fixture_new();
    trial->ca = tls_fixture_ca(trial->files, "ca");
    trial->n1 = tls_fixture_leaf(trial->files, trial->ca, "n1");
    trial->alice = tls_fixture_leaf(trial->files, trial->ca, "alice");
    trial->logger = (struct logger){trial, DECREE_LOG_DEBUG, trial_log};
    trial->server_settings = tls_fixture_settings(trial->n1, trial->ca);
    trial->server_settings.logger = &trial->logger;
    trial->client_settings = tls_fixture_settings(trial->alice, trial->ca);
    trial->host = "localhost";
    *state = trial;
    return 0;
}

static void trial_disconnect(struct trial *trial)
{
    SSL_free(trial->accepted.session);
    SSL_free(trial->connected.session);
    trial->accepted = trial->connected = (struct trial_side){0};
}

static void trial_close(struct trial *trial)
{
    trial_disconnect(trial);
    tls_context_free(trial->server);
    tls_context_free(trial->client);
    trial->server = trial->client = NULL;
}

int trial_teardown(void **state)
{
    struct trial *trial = *state;

    trial_close(trial);
    tls_fixture_free(trial->files);
    free(trial);
    return 0;
}

void trial_open(struct trial *trial)
{
    trial_close(trial);
    if (tls_context_open(&trial->server, &trial->server_settings, trial->error_text) != 0 ||
        tls_context_open(&trial->client, &trial->client_settings, trial->error_text) != 0)
        fail_msg("%s", trial->error_text);
}

const char *trial_refusal(struct trial *trial)
{
    trial_close(trial);
    assert_int_not_equal(
        tls_context_open(&trial->server, &trial->server_settings, trial->error_text), 0);
    assert_int_equal(ERR_peek_error(), 0);
    return trial->error_text;
}

void trial_begin(struct trial *trial)
{
    BIO *one, *other;

    trial_disconnect(trial);
    trial->accepted.session = tls_session_accept(trial->server, true);
    trial->connected.session = tls_session_connect(trial->client, trial->host, true);
    assert_true(BIO_new_bio_pair(&one, 0, &other, 0));
    SSL_set_bio(trial->accepted.session, one, one);
    SSL_set_bio(trial->connected.session, other, other);
}

/* Lets one side read. That drives its handshake, and later consumes tickets and alerts. */
static bool trial_step(struct trial_side *side)
{
    char byte;

    if (side->reason[0] == '\0' &&
        SSL_get_error(side->session, SSL_read(side->session, &byte, 1)) != SSL_ERROR_WANT_READ)
        tls_session_explain(side->session, side->reason);
    assert_int_equal(ERR_peek_error(), 0);
    return side->reason[0] == '\0' && SSL_is_init_finished(side->session);
}

bool trial_finish(struct trial *trial)
{
    for (int i = 0; i < FLIGHTS; i++) {
        (void)trial_step(&trial->connected);
        (void)trial_step(&trial->accepted);
    }
    return trial_step(&trial->connected) && trial_step(&trial->accepted);
}

bool trial_connect(struct trial *trial)
{
    trial_begin(trial);
    return trial_finish(trial);
}

bool trial_open_and_connect(struct trial *trial)
{
    trial_open(trial);
    return trial_connect(trial);
}

void trial_read(const char *path, char ret_text[static 4096])
{
    FILE *file = fopen(path, "r");

    assert_non_null(file);
    ret_text[fread(ret_text, 1, 4095, file)] = '\0';
    assert_int_equal(fclose(file), 0);
}

const char *trial_write(struct trial *trial, const char *name, const void *bytes, size_t size)
{
    const char *path = tls_fixture_path(trial->files, name);
    FILE *file = fopen(path, "w");

    assert_non_null(file);
    assert_int_equal(fwrite(bytes, 1, size, file), size);
    assert_int_equal(fclose(file), 0);
    return path;
}
