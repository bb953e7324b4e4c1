/* SPDX-License-Identifier: MIT */
/* test_exit.c -- a context still works while its program exits, as when a destructor closes a node. */
#include <stdlib.h>

#include "sentence.h"
#include "tls_fixture.h"

static struct tls_fixture *fixture;
static struct tls_context *context;

static void use_and_free_context(void)
{
    bool works = context != NULL && tls_context_reload(context);

    tls_fixture_free(fixture);
    tls_context_free(context);
    if (!works)
        _Exit(EXIT_FAILURE);
}

int main(void)
{
    struct tls_settings settings = {0};
    char error_text[SENTENCE_BYTES];

    fixture = tls_fixture_new();
    settings.auto_folder = tls_fixture_path(fixture, "auto");
    return atexit(use_and_free_context) != 0 ||
           tls_context_open(&context, &settings, error_text) != 0;
}
