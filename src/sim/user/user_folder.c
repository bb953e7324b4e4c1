/* SPDX-License-Identifier: MIT */
/* user_folder.c -- keeps a real folder, and models what a crash leaves of it; see user_folder.h. */
#include "user_folder.h"

#include <dirent.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include <decree/sim.h>

#include "array.h"
#include "random_range.h"

#define SECTOR_BYTES 512u
#define FILE_BYTES_MAX (64u << 20)
#define FILE_PATH_BYTES (FOLDER_PATH_BYTES + FOLDER_NAME_BYTES)
#define NO_FILE "the machine's folder has a subfolder or a link, which the simulator cannot follow"

static _Thread_local struct user_folder *folder_of_thread;

/* ---- the model ---- */

static void file_release(struct folder_file *file)
{
    if (file->descriptor >= 0)
        close(file->descriptor);
    byte_buffer_release(&file->durable);
    byte_buffer_release(&file->present);
    file->descriptor = -1;
}

void folder_model_release(struct folder_model *model)
{
    for (size_t i = 0; i < model->file_count; i++)
        file_release(&model->files[i]);
    free(model->files);
    free(model->names);
    *model = (struct folder_model){.files = NULL};
}

static void bytes_assign(struct byte_buffer *to, const struct byte_buffer *from)
{
    byte_buffer_reset(to, SIZE_MAX);
    byte_buffer_append(to, from->data, from->size);
    assert(!to->failed);
}

static void model_copy(struct folder_model *to, const struct folder_model *from)
{
    folder_model_release(to);
    ARRAY_EXTEND(to->files, to->file_capacity, from->file_count);
    ARRAY_EXTEND(to->names, to->name_capacity, from->name_count);
    for (; to->file_count < from->file_count; to->file_count++) {
        struct folder_file *file = &to->files[to->file_count];

        file->descriptor = -1;
        bytes_assign(&file->durable, &from->files[to->file_count].durable);
        bytes_assign(&file->present, &from->files[to->file_count].present);
    }
    for (; to->name_count < from->name_count; to->name_count++)
        to->names[to->name_count] = from->names[to->name_count];
    to->last_look = from->last_look;
}

/* Resets the model to one earlier listing ("look") of the folder. The names in that listing
 * become both the durable and the present names. Files without a name in it are forgotten. */
static void model_keep_look(struct folder_model *model, size_t look)
{
    size_t count = 0;

    for (size_t i = 0; i < model->name_count; i++) {
        if (model->names[i].look == look) {
            model->names[count] = model->names[i];
            model->names[count++].look = 0;
        }
    }
    model->name_count = count;
    model->last_look = 0;
    for (size_t file = model->file_count; file-- > 0;) {
        bool is_named = false;

        for (size_t i = 0; i < count; i++)
            is_named = is_named || model->names[i].file == file;
        if (is_named)
            continue;
        file_release(&model->files[file]);
        model->files[file] = model->files[--model->file_count];
        for (size_t i = 0; i < count; i++)
            if (model->names[i].file == model->file_count)
                model->names[i].file = file;
    }
}

/* Simulates a loss of power for one file. The random draws do not depend on the contents, which may
 * differ between two runs of a seed. */
static void file_lose_power(struct folder_file *file, struct prng *prng)
{
    const struct byte_buffer *now = &file->present;
    struct byte_buffer *old = &file->durable;
    uint64_t kept = prng_below(prng, 4); /* With 0 no sector is kept, and with 3 all are. */
    size_t large = old->size > now->size ? old->size : now->size;
    size_t sizes[] = {old->size, now->size, (size_t)random_between(prng, old->size, large)};
    size_t size = sizes[kept == 0 ? 0 : prng_below(prng, 3)];
    uint8_t *added = byte_buffer_reserve(old, large - old->size);

    assert(added != NULL);
    memset(added, 0, large - old->size);
    for (size_t at = 0; at < now->size; at += SECTOR_BYTES)
        if (prng_below(prng, 3) < kept)
            memcpy(old->data + at, now->data + at,
                   now->size - at < SECTOR_BYTES ? now->size - at : SECTOR_BYTES);
    old->size = size;
    bytes_assign(&file->present, old);
}

void folder_model_lose_power(struct folder_model *model, struct prng *prng)
{
    model_keep_look(model, (size_t)prng_below(prng, model->last_look + 1));
    for (size_t i = 0; i < model->file_count; i++)
        file_lose_power(&model->files[i], prng);
}

/* ---- looking at the folder ---- */

static bool folder_expect(struct user_folder *folder, bool condition, const char *mistake)
{
    if (!condition && folder->mistake == NULL)
        folder->mistake = mistake;
    return condition;
}

static const char *folder_path(const struct user_folder *folder, const char *name, char *path)
{
    (void)snprintf(path, FILE_PATH_BYTES, "%s/%s", folder->path, name);
    return path;
}

static int folder_is_file_name(const struct dirent *entry)
{
    return strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0;
}

static int folder_compare_names(const struct dirent **one, const struct dirent **other)
{
    return strcmp((*one)->d_name, (*other)->d_name);
}

/* Returns the index of the file with this inode, or file_count if the model does not know it. */
static size_t model_find(const struct folder_model *model, ino_t inode)
{
    size_t i = 0;

    while (i < model->file_count &&
           (model->files[i].descriptor < 0 || model->files[i].inode != inode))
        i++;
    return i;
}

static void folder_note_name(struct user_folder *folder, const char *text)
{
    struct folder_model *model = &folder->model;
    struct folder_name name = {.look = model->last_look + 1};
    char path[FILE_PATH_BYTES];
    struct stat facts;

    if (!folder_expect(
            folder, lstat(folder_path(folder, text, path), &facts) == 0 && S_ISREG(facts.st_mode),
            NO_FILE))
        return;
    name.file = model_find(model, facts.st_ino);
    if (name.file == model->file_count) {
        int descriptor = open(path, O_RDONLY | O_CLOEXEC);

        if (!folder_expect(folder, descriptor >= 0, "the simulator cannot open a machine's file"))
            return;
        ARRAY_EXTEND(model->files, model->file_capacity, model->file_count + 1);
        model->files[model->file_count++] = (struct folder_file){.descriptor = descriptor,
                                                                 .inode = facts.st_ino};
    }
    (void)snprintf(name.text, sizeof(name.text), "%s", text);
    ARRAY_EXTEND(model->names, model->name_capacity, model->name_count + 1);
    model->names[model->name_count++] = name;
}

/* model->names has all listings of the folder in a row, and a new one begins at the index `first`.
 * Returns true if the new listing equals the one before it. */
static bool model_repeats_look(const struct folder_model *model, size_t first)
{
    size_t count = model->name_count - first, before = 0;

    while (before < first && model->names[first - before - 1].look == model->last_look)
        before++;
    for (size_t i = first; before == count && i < model->name_count; i++)
        if (model->names[i].file != model->names[i - count].file ||
            strcmp(model->names[i].text, model->names[i - count].text) != 0)
            return false;
    return before == count;
}

static void folder_look(struct user_folder *folder)
{
    struct folder_model *model = &folder->model;
    size_t first = model->name_count;
    struct dirent **entries = NULL;
    int count = scandir(folder->path, &entries, folder_is_file_name, folder_compare_names);

    (void)folder_expect(folder, count >= 0, "the simulator cannot list the machine's folder");
    for (int i = 0; i < count; i++) {
        folder_note_name(folder, entries[i]->d_name);
        free(entries[i]);
    }
    free(entries);
    if (model_repeats_look(model, first))
        model->name_count = first;
    else
        model->last_look++;
}

static void folder_read(struct user_folder *folder, struct folder_file *file)
{
    struct stat facts;
    uint8_t *dest;

    if (file->descriptor < 0 ||
        !folder_expect(
            folder, fstat(file->descriptor, &facts) == 0 && facts.st_size <= FILE_BYTES_MAX,
            "a file of the machine has more than 64 MiB, which is too much for the simulator"))
        return;
    byte_buffer_reset(&file->present, SIZE_MAX);
    dest = byte_buffer_reserve(&file->present, (size_t)facts.st_size);
    assert(dest != NULL);
    if (folder_expect(folder,
                      pread(file->descriptor, dest, (size_t)facts.st_size, 0) == facts.st_size,
                      "the simulator cannot read a machine's file"))
        byte_buffer_grew(&file->present, (size_t)facts.st_size);
}

void user_folder_copy(struct user_folder *folder, struct folder_model *copy)
{
    folder_look(folder);
    for (size_t i = 0; i < folder->model.file_count; i++)
        folder_read(folder, &folder->model.files[i]);
    model_copy(copy, &folder->model);
}

void user_folder_enter(struct user_folder *folder)
{
    folder_of_thread = folder;
}

int decree_sim_fsync(int descriptor)
{
    struct user_folder *folder = folder_of_thread;
    struct stat facts, own;
    size_t file;

    if (fstat(descriptor, &facts) != 0)
        return -1;
    if (folder == NULL || !folder->is_modelled || stat(folder->path, &own) != 0 ||
        own.st_dev != facts.st_dev)
        return 0;
    folder->fsyncs++;
    if (folder->prng != NULL && prng_below(folder->prng, ++folder->moments) == 0)
        user_folder_copy(folder, &folder->moment);
    else
        folder_look(folder);
    file = model_find(&folder->model, facts.st_ino);
    if (facts.st_ino == own.st_ino) {
        model_keep_look(&folder->model, folder->model.last_look);
    } else if (file < folder->model.file_count) {
        folder_read(folder, &folder->model.files[file]);
        bytes_assign(&folder->model.files[file].durable, &folder->model.files[file].present);
    }
    return 0;
}

/* ---- writing the folder ---- */

/* Deletes everything in the folder, and follows no link. Returns false if the folder had a
 * subfolder. */
/* NOLINTNEXTLINE(misc-no-recursion): as deep as a path is long */
static bool remove_contents(const char *folder)
{
    struct dirent **entries = NULL;
    int count = scandir(folder, &entries, folder_is_file_name, NULL);
    char path[FILE_PATH_BYTES];
    bool is_flat = true;

    for (int i = 0; i < count; i++) {
        bool fits = snprintf(path, sizeof(path), "%s/%s", folder, entries[i]->d_name) <
                    (int)sizeof(path);
        struct stat facts;

        if (fits && lstat(path, &facts) == 0 && S_ISDIR(facts.st_mode)) {
            is_flat = false;
            (void)remove_contents(path);
        }
        if (fits)
            (void)remove(path);
        free(entries[i]);
    }
    free(entries);
    return is_flat;
}

static void folder_empty(struct user_folder *folder)
{
    folder_model_release(&folder->model);
    (void)folder_expect(folder, remove_contents(folder->path), NO_FILE);
}

/* Writes a file of the model to the real folder. A second name of a file becomes a file of its
 * own. */
static void folder_write(struct user_folder *folder, const struct folder_name *name)
{
    struct folder_file *file = &folder->model.files[name->file];
    char path[FILE_PATH_BYTES];
    int descriptor = open(folder_path(folder, name->text, path), O_RDWR | O_CREAT | O_CLOEXEC,
                          0600);
    struct stat facts = {.st_ino = 0};

    (void)folder_expect(
        folder,
        descriptor >= 0 && fstat(descriptor, &facts) == 0 &&
            (file->present.size == 0 || write(descriptor, file->present.data, file->present.size) ==
                                            (ssize_t)file->present.size),
        "the simulator cannot write to its temporary folder; check TMPDIR");
    if (file->descriptor >= 0)
        close(file->descriptor);
    file->descriptor = descriptor;
    file->inode = facts.st_ino;
}

void user_folder_restore(struct user_folder *folder, struct folder_model *copy)
{
    folder_empty(folder);
    folder->model = *copy;
    *copy = (struct folder_model){.files = NULL};
    for (size_t i = 0; folder->mistake == NULL && i < folder->model.name_count; i++)
        if (folder->model.names[i].look == folder->model.last_look)
            folder_write(folder, &folder->model.names[i]);
}

/* If the folder cannot be made, its path stays empty, so that later calls list and delete
 * nothing. */
void user_folder_open(struct user_folder *folder)
{
    const char *place = getenv("TMPDIR");

    *folder = (struct user_folder){.mistake = NULL};
    (void)snprintf(folder->path, sizeof(folder->path), "%s/decree-sim-XXXXXX",
                   place != NULL && place[0] != '\0' ? place : "/tmp");
    if (!folder_expect(folder, mkdtemp(folder->path) != NULL,
                       "the simulator cannot make a temporary folder; check TMPDIR"))
        folder->path[0] = '\0';
}

void user_folder_close(struct user_folder *folder)
{
    folder_empty(folder);
    folder_model_release(&folder->moment);
    (void)rmdir(folder->path);
}
