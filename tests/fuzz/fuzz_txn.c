/* SPDX-License-Identifier: MIT */
/* fuzz_txn.c -- fuzzes the script of `decree txn`, from standard input to the request.
 *
 * Input: the script. The whole command runs, but the linker puts the functions below in the place of its
 * client and of exit(). A refusal must name its line, and the server must understand each request.
 */
#include <argp.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <sys/mman.h>
#include <unistd.h>

#include "client_connection.h"
#include "commands.h"
#include "fuzz.h"
#include "go_quote.h"
#include "line_words.h"
#include "txn_request.h"

#define BLOCKS_MAX 65536u
#define OPS_MAX 128u
/* This exit status means that the request was sent. The real command never has it. */
#define SENT 100

static jmp_buf ended;
/* libFuzzer has another thread, whose memory is not the command's. */
static thread_local bool is_running;
static int ended_with;
static void *blocks[BLOCKS_MAX]; /* the memory that the running command has allocated */
static size_t block_count;

/* NOLINTBEGIN(clang-diagnostic-reserved-identifier): the linker and the sanitizer choose these names */
__attribute__((weak)) int __sanitizer_install_malloc_and_free_hooks(
    void (*on_malloc)(const volatile void *, size_t), void (*on_free)(const volatile void *));
_Noreturn void __real_exit(int status);
_Noreturn void __wrap_exit(int status);
__attribute__((format(printf, 2, 3))) void __wrap_argp_error(const struct argp_state *state,
                                                             const char *format, ...);
error_t __real_argp_parse(const struct argp *argp, int argc, char **argv, unsigned flags,
                          int *index, void *input);
error_t __wrap_argp_parse(const struct argp *argp, int argc, char **argv, unsigned flags,
                          int *index, void *input);
int __wrap_client_ask(const struct client_settings *settings, const ProtobufCMessage *request,
                      client_print *print, const void *context);

_Noreturn void __wrap_exit(int status)
{
    if (!is_running)
        __real_exit(status);
    ended_with = status;
    longjmp(ended, 1);
}

/* argp_error() is replaced as a whole, because the linker cannot replace the calls of exit()
 * inside of argp. */
void __wrap_argp_error(const struct argp_state *state, const char *format, ...)
{
    va_list arguments;

    fprintf(stderr, "%s: ", state->name);
    va_start(arguments, format);
    vfprintf(stderr, format, arguments);
    va_end(arguments);
    __wrap_exit(argp_err_exit_status);
}

error_t __wrap_argp_parse(const struct argp *argp, int argc, char **argv, unsigned flags,
                          int *index, void *input)
{
    return __real_argp_parse(argp, argc, argv, flags | ARGP_NO_EXIT, index, input);
}

int __wrap_client_ask(const struct client_settings *, const ProtobufCMessage *request,
                      client_print *, const void *)
{
    uint8_t *packed = malloc(protobuf_c_message_get_packed_size(request));
    size_t size = protobuf_c_message_pack(request, packed);
    struct txn_request *txn;
    struct arena arena;

    arena_init_small(&arena, 64u << 20);
    assert(txn_request_read(&arena, OPS_MAX, packed, size, &txn) != ETCD_OK || txn != NULL);
    arena_release(&arena);
    free(packed);
    __wrap_exit(SENT);
}

/* ---- the memory of a command is freed when it ends, as that of a process would be ---- */

static void note_block(const volatile void *block, size_t)
{
    if (is_running && block_count < BLOCKS_MAX)
        blocks[block_count++] = (void *)(uintptr_t)block;
}

static void forget_block(const volatile void *block)
{
    for (size_t i = is_running ? block_count : 0; i-- > 0;) {
        if (blocks[i] == block) {
            blocks[i] = blocks[--block_count];
            return;
        }
    }
}

/* Tracks allocations through the sanitizer's hooks. Without a sanitizer the memory leaks, but
 * then only a few inputs run. */
static void watch_memory(void)
{
    if (__sanitizer_install_malloc_and_free_hooks != NULL)
        __sanitizer_install_malloc_and_free_hooks(note_block, forget_block);
}
/* NOLINTEND(clang-diagnostic-reserved-identifier) */

static void run_command(void)
{
    static char name[] = "txn";
    char *argv[] = {name, NULL};

    is_running = true;
    if (setjmp(ended) == 0)
        ended_with = cmd_txn(1, argv);
    is_running = false;
    while (block_count > 0)
        free(blocks[--block_count]);
}

static void set_input(const uint8_t *data, size_t size)
{
    int file = memfd_create("script", 0);

    assert(file >= 0 && (size == 0 || pwrite(file, data, size, 0) == (ssize_t)size));
    assert(dup2(file, STDIN_FILENO) == STDIN_FILENO);
    if (file != STDIN_FILENO)
        close(file);
}

/* A key that decree prints in quotes can be pasted into a script. */
static void assert_quotes_round_trip(const uint8_t *data, size_t size)
{
    char *quoted = go_quote(data, size);
    struct line_words words = {0};

    assert(line_words_split(&words, quoted) == NULL && words.count == 1);
    assert(fuzz_equal(words.items[0], words.sizes[0], data, size));
    free(quoted);
}

#ifdef __GLIBC__

/* Runs the command, and returns the size of what it has written to stderr. The reports of
 * sanitizers still reach the real stderr. */
static size_t run_and_capture(char *errors, size_t room)
{
    static FILE *captured;
    FILE *real = stderr;

    if (captured == NULL) {
        captured = fmemopen(errors, room, "w");
        setvbuf(captured, NULL, _IONBF, 0);
    }
    (void)fseek(captured, 0, SEEK_SET);
    stderr = captured;
    run_command();
    stderr = real;
    return (size_t)ftell(captured);
}

#else /* musl's stderr is a constant, so its descriptor is replaced */

static size_t run_and_capture(char *errors, size_t room)
{
    int captured = memfd_create("errors", 0), real = dup(STDERR_FILENO);
    ssize_t size;

    dup2(captured, STDERR_FILENO);
    run_command();
    dup2(real, STDERR_FILENO);
    size = pread(captured, errors, room - 1, 0);
    assert(size >= 0);
    errors[size] = '\0';
    close(captured);
    close(real);
    return (size_t)size;
}

#endif

bool fuzz_take(const uint8_t *data, size_t size)
{
    static char errors[1 << 20];
    static bool has_begun;
    size_t error_size;

    if (!has_begun) {
        has_begun = true;
        watch_memory();
    }
    assert_quotes_round_trip(data, size);
    set_input(data, size);
    error_size = run_and_capture(errors, sizeof(errors));
    if (ended_with == SENT)
        return true;
    assert(ended_with == EXIT_USAGE);
    assert(memmem(errors, error_size, "decree txn: line ", strlen("decree txn: line ")) != NULL);
    return false;
}

void fuzz_make_seeds(void)
{
    static const char *const scripts[] = {
        "mod(\"lock\") = \"0\"\n\nput lock me\n\n\n",
        "value(\"city\") = \"Paris\"\nversion(\"city\") > \"0\"\n\nput city Rome\n"
        "put \"old city\" \"Paris, France\"\n\nget city\n\n",
        "# a comment\r\nc('a') != 1 # another\r\nlease(`a`) < 0x1f\r\nval(\"\\x00\\u00e9\") = x\r\n\n\n\n",
        "\nput k \"\\n\\101\\U0001f600\" --lease=1f --prev-kv\nput k --ignore-value --ignore-lease\n"
        "put -- -k -1\n\ndel a z --range --prev-kv=false\ndel --all\n\n",
        "\xef\xbb\xbf\nget a --prefix --limit 0x10 --order DESCEND --sort-by=MODIFY --rev=1_0\n"
        "get a -p --consistency s --keys-only\nget \xe2\x80\x9c\xc3\xa9 --count-only\n\n\n"};

    for (size_t i = 0; i < FUZZ_COUNT(scripts); i++) {
        struct byte_buffer input = {0};

        byte_buffer_append(&input, scripts[i], strlen(scripts[i]));
        fuzz_seed(&input);
        byte_buffer_release(&input);
    }
}
