/* SPDX-License-Identifier: MIT */
/* fuzz.c -- see fuzz.h. It also has the entry points of the two kinds of build:
 *
 *     PROGRAM --seeds FOLDER    with libFuzzer: writes the seeds; other arguments are libFuzzer's
 *     PROGRAM [FILE|FOLDER]...  without it: runs the seeds, and then these inputs
 */
#include "fuzz.h"

#include <glob.h>
#include <signal.h>
#include <stdio.h>

#include "prng.h"

#define SUM UINT64_C(0x5a5a5a5a5a5a5a5a)
#define PART_END_BYTES (sizeof(FUZZ_PART_END) - 1)

static const char *seed_folder;
static unsigned seed_count;

/* NOLINTBEGIN(clang-diagnostic-reserved-identifier): the linker chooses these names */
uint64_t __wrap_checksum(const void *data, size_t size, uint64_t seed);
uint64_t __wrap_checksum_end(const void *stream);

/* Replaces the checksum by a constant. It still reads the first and the last byte, so that
 * AddressSanitizer sees a wrong size. */
uint64_t __wrap_checksum(const void *data, size_t size, uint64_t)
{
    const volatile uint8_t *bytes = data;

    if (size > 0)
        (void)(bytes[0] + bytes[size - 1]);
    return SUM;
}

uint64_t __wrap_checksum_end(const void *)
{
    return SUM;
}
/* NOLINTEND(clang-diagnostic-reserved-identifier) */

/* ---- parts ---- */

bool fuzz_equal(const void *a, size_t a_size, const void *b, size_t b_size)
{
    return a_size == b_size && (a_size == 0 || memcmp(a, b, a_size) == 0);
}

static uint8_t *copy_of(const uint8_t *data, size_t size)
{
    uint8_t *copy = malloc(size);

    assert(copy != NULL);
    return size > 0 ? memcpy(copy, data, size) : copy;
}

void fuzz_add_varint(struct byte_buffer *buffer, uint64_t number)
{
    uint8_t bytes[VARINT_BYTES_MAX];
    struct writer writer;

    writer_init(&writer, bytes, sizeof(bytes));
    write_varint(&writer, number);
    byte_buffer_append(buffer, bytes, (size_t)(writer.at - bytes));
}

void fuzz_add_part(struct byte_buffer *input, unsigned kind, const void *data, size_t size)
{
    assert(size == 0 || memmem(data, size, FUZZ_PART_END, PART_END_BYTES) == NULL);
    byte_buffer_append(input, &(uint8_t){(uint8_t)kind}, 1);
    byte_buffer_append(input, data, size);
    byte_buffer_append(input, FUZZ_PART_END, PART_END_BYTES);
}

bool fuzz_each_part(const uint8_t *data, size_t size, fuzz_take_part *take, void *context)
{
    bool is_accepted = size > 0;

    for (size_t at = 0; at < size; at += PART_END_BYTES) {
        unsigned kind = data[at++];
        const uint8_t *end = memmem(data + at, size - at, FUZZ_PART_END, PART_END_BYTES);
        size_t part_size = end != NULL ? (size_t)(end - data) - at : size - at;
        uint8_t *part = copy_of(data + at, part_size);

        is_accepted &= take(context, kind, part, part_size);
        free(part);
        at += part_size;
    }
    return is_accepted;
}

int fuzz_in_portions(const uint8_t *data, size_t size, size_t portion,
                     int (*take)(void *context, const uint8_t *data, size_t size), void *context)
{
    int error = 0;

    for (size_t at = 0; at < size && error == 0; at += portion) {
        uint8_t *copy;

        portion = portion == 0 || portion > size - at ? size - at : portion;
        copy = copy_of(data + at, portion);
        error = take(context, copy, portion);
        free(copy);
    }
    return error;
}

/* ---- seeds ---- */

static void seed_write(const struct byte_buffer *input)
{
    char path[4096];
    FILE *file;

    if (seed_folder == NULL)
        return;
    snprintf(path, sizeof(path), "%s/seed-%03u", seed_folder, seed_count);
    file = fopen(path, "wb");
    if (file == NULL || fwrite(input->data, 1, input->size, file) != input->size ||
        fclose(file) != 0) {
        perror(path);
        exit(1);
    }
}

/* Adds a seed, and ends the program if fuzz_take() refuses it. From such a seed the fuzzer might
 * never get deep into the parser. */
void fuzz_seed(const struct byte_buffer *input)
{
    assert(!input->failed);
    seed_count++;
    seed_write(input);
    if (!fuzz_take(input->data, input->size)) {
        fprintf(stderr, "seed %u is refused; mend fuzz_make_seeds()\n", seed_count);
        exit(1);
    }
}

void fuzz_seed_part(unsigned kind, const void *data, size_t size)
{
    struct byte_buffer input = {0};

    fuzz_add_part(&input, kind, data, size);
    fuzz_seed(&input);
    byte_buffer_release(&input);
}

#ifdef WITH_LIBFUZZER

/* ---- mutations that libFuzzer would rarely make by itself ---- */

/* Returns a random number near the limit of some integer type. */
static uint64_t edge_number(struct prng *prng)
{
    static const unsigned bits[] = {5, 16, 24, 31, 32, 40, 60, 62, 63, 63, 64, 64};
    unsigned count = bits[prng_below(prng, FUZZ_COUNT(bits))];

    return (UINT64_MAX >> (64 - count)) + 1 - prng_below(prng, 3);
}

/* Keeps length fields right when the input grows by `growth` bytes at `place`. Any varint before
 * `place` is taken for a length field if its value equals the number of bytes between it and the
 * end of its part. Each such varint is increased by `growth`. */
static void keep_lengths(uint8_t *data, size_t size, size_t place, size_t growth)
{
    const uint8_t *mark = memmem(data + place, size - place, FUZZ_PART_END, PART_END_BYTES);
    size_t end = mark != NULL ? (size_t)(mark - data) : size;

    for (size_t at = place; at-- > 0 && data[at] != (uint8_t)FUZZ_PART_END[0];) {
        struct reader reader = {.at = data + at, .end = data + place};
        uint64_t length = read_varint(&reader);
        struct writer writer = {.at = data + at, .end = data + (reader.at - data)};

        if (!reader.failed && length == end - (size_t)(reader.at - data))
            write_varint(&writer, length + growth);
    }
}

/* Replaces a random byte by a large varint. */
static size_t put_varint(struct prng *prng, uint8_t *data, size_t size)
{
    size_t place = prng_below(prng, size), growth;
    uint8_t bytes[VARINT_BYTES_MAX];
    struct writer writer;

    writer_init(&writer, bytes, sizeof(bytes));
    write_varint(&writer, edge_number(prng));
    growth = (size_t)(writer.at - bytes) - 1;
    keep_lengths(data, size, place, growth);
    memmove(data + place + growth, data + place, size - place);
    memcpy(data + place, bytes, growth + 1);
    return size + growth;
}

size_t LLVMFuzzerMutate(uint8_t *data, size_t size, size_t size_max);
size_t LLVMFuzzerCustomMutator(uint8_t *data, size_t size, size_t size_max, unsigned seed);

size_t LLVMFuzzerCustomMutator(uint8_t *data, size_t size, size_t size_max, unsigned seed)
{
    struct prng prng = {seed};
    uint64_t choice = prng_below(&prng, 8);
    struct writer writer;

    if (size < sizeof(uint64_t) || choice > 2)
        return LLVMFuzzerMutate(data, size, size_max);
    if (choice > 0 && size + VARINT_BYTES_MAX <= size_max)
        return put_varint(&prng, data, size);
    writer_init(&writer, data + prng_below(&prng, size - sizeof(uint64_t) + 1), sizeof(uint64_t));
    write_u64(&writer, edge_number(&prng));
    return size;
}

int LLVMFuzzerInitialize(const int *argc, char ***argv);
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerInitialize(const int *argc, char ***argv)
{
    signal(SIGPIPE, SIG_IGN);
    if (*argc != 3 || strcmp((*argv)[1], "--seeds") != 0)
        return 0;
    seed_folder = (*argv)[2];
    fuzz_make_seeds();
    exit(0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    (void)fuzz_take(data, size);
    return 0;
}

#else

static void replay(const char *path)
{
    static uint8_t bytes[1 << 20];
    FILE *file = fopen(path, "rb");
    size_t size = file != NULL ? fread(bytes, 1, sizeof(bytes), file) : 0;
    uint8_t *copy = copy_of(bytes, size);

    if (file == NULL || !feof(file)) {
        fprintf(stderr, "%s cannot be read, or has more than 1 MiB\n", path);
        exit(1);
    }
    fclose(file);
    fprintf(stderr, "%s\n", path);
    (void)fuzz_take(copy, size);
    free(copy);
}

int main(int argc, char **argv)
{
    signal(SIGPIPE, SIG_IGN);
    fuzz_make_seeds();
    assert(seed_count > 0);
    printf("%u seeds\n", seed_count);
    for (int i = 1; i < argc; i++) {
        char pattern[4096];
        glob_t found;

        snprintf(pattern, sizeof(pattern), "%s/*", argv[i]);
        if (glob(pattern, 0, NULL, &found) != 0)
            replay(argv[i]);
        for (size_t k = 0; k < found.gl_pathc; k++)
            replay(found.gl_pathv[k]);
        globfree(&found);
    }
    return 0;
}

#endif
