/* SPDX-License-Identifier: MIT */
/* tls_trial.h -- handshakes in memory, a recorded log, and a clock that a test can advance. */
#ifndef DECREE_TESTS_TLS_TRIAL_H
#define DECREE_TESTS_TLS_TRIAL_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <time.h>

#include <cmocka.h>

#include "sentence.h"
#include "tls_fixture.h"
#include "tls_session.h"

#define TRIAL_TEST(name) cmocka_unit_test_setup_teardown(name, trial_setup, trial_teardown)

#define assert_contains(text, part)                      \
    do {                                                 \
        const char *whole = (text);                      \
        if (strstr(whole, part) == NULL)                 \
            fail_msg("'%s' is not in: %s", part, whole); \
    } while (0)

struct trial_side {
    SSL *session;
    char reason[TLS_REASON_BYTES];
};

struct trial {
    struct tls_fixture *files;
    const struct tls_identity *ca, *n1, *alice;
    /* with the certificates of n1 and of alice */
    struct tls_settings server_settings, client_settings;
    struct tls_context *server, *client;
    const char *host;
    struct trial_side accepted, connected;
    struct logger logger;
    char log[16384];
    char error_text[SENTENCE_BYTES];
};

int trial_setup(void **state);
int trial_teardown(void **state);

/* Moves time() forward, for OpenSSL too. */
void trial_advance(int64_t seconds);

/* Opens both contexts anew. */
void trial_open(struct trial *trial);

/* Returns the text with which the server's settings are refused. */
const char *trial_refusal(struct trial *trial);

/* trial_begin() makes a session for each side. trial_finish() runs their handshake, and returns
 * true if it succeeds at both. trial_connect() calls the two in turn. */
void trial_begin(struct trial *trial);
bool trial_finish(struct trial *trial);
bool trial_connect(struct trial *trial);

bool trial_open_and_connect(struct trial *trial);

unsigned trial_count_logged(const struct trial *trial, const char *text);

/* trial_read() reads a small file as a string. trial_write() overwrites one in place. */
void trial_read(const char *path, char ret_text[static 4096]);
const char *trial_write(struct trial *trial, const char *name, const void *bytes, size_t size);

#endif
