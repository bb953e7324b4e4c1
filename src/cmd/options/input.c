/* SPDX-License-Identifier: MIT */
/* input.c -- reads a value from the command line or from standard input; see input.h. */
#include "input.h"

#include <assert.h>
#include <errno.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "commands.h"

/* This bounds the memory for a value. It is far above the size that any server accepts. */
#define VALUE_BYTES_MAX ((size_t)64 * 1024 * 1024)

/* Reads all of standard input. The caller frees the data. Returns 0 or a negative errno. */
static int read_input(uint8_t **ret_data, size_t *ret_size)
{
    size_t room = 4096, size = 0;
    uint8_t *data = malloc(room);

    while (data != NULL) {
        size_t got = fread(data + size, 1, room - size, stdin);
        uint8_t *larger;

        size += got;
        if (got == 0 || feof(stdin)) /* a further read from a terminal would block */
            break;
        if (size > VALUE_BYTES_MAX) {
            free(data);
            return -EFBIG;
        }
        if (size < room)
            continue;
        room *= 2;
        larger = realloc(data, room);
        if (larger == NULL)
            free(data);
        data = larger;
    }
    if (data == NULL)
        return -ENOMEM;
    if (ferror(stdin)) {
        int reason = errno;

        free(data);
        return reason != 0 ? -reason : -EIO;
    }
    *ret_data = data;
    *ret_size = size;
    return 0;
}

static int copy_argument(const char *argument, uint8_t **ret_data, size_t *ret_size)
{
    char *copy = strdup(argument);

    if (copy == NULL)
        return -ENOMEM;
    *ret_data = (uint8_t *)copy;
    *ret_size = strlen(copy);
    return 0;
}

int input_value(const char *argument, const char *command, uint8_t **ret_data, size_t *ret_size)
{
    bool is_given = argument != NULL && strcmp(argument, "-") != 0;
    int error;

    assert(command != NULL);
    /* Without this notice, a user at a terminal would think that the command hangs. */
    if (!is_given && isatty(STDIN_FILENO))
        fprintf(stderr, "%s: reads from the terminal; Ctrl-D at the start of a line ends it\n",
                command);
    error = is_given ? copy_argument(argument, ret_data, ret_size) : read_input(ret_data, ret_size);
    if (error != 0)
        return command_fail(EXIT_FAILED, "%s: cannot read the value: %s\n", command,
                            strerror(-error));
    if (is_given || *ret_size > 0)
        return EXIT_OK;
    free(*ret_data);
    *ret_data = NULL;
    return command_fail(
        EXIT_USAGE,
        "%s: the value is missing, and standard input is empty; for an empty value, give \"\" as the argument\n",
        command);
}
