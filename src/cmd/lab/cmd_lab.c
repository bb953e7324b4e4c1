/* SPDX-License-Identifier: MIT */
/* cmd_lab.c -- decree lab: serves the lab's files, and opens a browser. The simulations run in the
 * browser. */
#include <assert.h>
#include <ctype.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sysexits.h>
#include <unistd.h>

#include "command_feature.h"
#include "command_line.h"
#include "commands.h"
#include "embedded_pages.h"
#include "environment.h"
#include "etcd_urls.h"
#include "host_port.h"
#include "http1.h"
#include "output_finish.h"
#include "page.h"
#include "sentence.h"
#include "serve_options.h"
#include "sim_choice.h"

/* ---- the command line ---- */

#define LAB_FRAGMENT_BYTES (3 * SIM_CHOICE_TEXT_BYTES + 64)

struct lab_arguments {
    struct serve_address address;
    bool has_address; /* false: the address is the default */
    bool opens_browser;
    const char *folder;                /* the value of --export; NULL: serve the lab */
    char fragment[LAB_FRAGMENT_BYTES]; /* the end of the URL: "#sim=...", or empty */
};

/* This is the default port: the year of Lamport's paper "The Part-Time Parliament". */
#define LAB_PORT 1998
#define KNOB_NAME_BYTES 32u

enum lab_key {
    KEY_LISTEN = 'l',
    KEY_NO_OPEN = 0x100,
    KEY_EXPORT,
    KEY_SEED, /* this and all later keys select a run */
    KEY_SCENARIO,
    KEY_CALM,
    KEY_REGISTERS,
    KEY_AT,
    KEY_KNOBS
};

struct lab_reading {
    struct lab_arguments *arguments;
    struct sim_choice choice;
    uint64_t at_ns;
    bool has_run;
    char knob_names[SIM_KNOBS_MAX][KNOB_NAME_BYTES];
};

static const struct argp_option own_options[] = {
    {"listen", KEY_LISTEN, "HOST:PORT", 0,
     "Address of the lab; port 0 is any free port (default 127.0.0.1:1998, or a free port if that one is in use)",
     1},
    {"no-open", KEY_NO_OPEN, NULL, 0, "Print the URL, and open no browser", 1},
    {"export", KEY_EXPORT, "DIR", 0,
     "Write the lab's files to this new or empty folder, for any static web server, and exit", 1},
    {NULL, 0, NULL, 0, "A run of the simulator. The knobs of `decree sim` apply too:", 2},
    {"seed", KEY_SEED, "N", 0, "Open the run of this seed", 2},
    {"scenario", KEY_SCENARIO, "NAME", 0, "Open this scenario instead of random faults", 2},
    {"calm", KEY_CALM, NULL, 0, "Ignore the seed's settings, as `decree sim` does", 2},
    {"registers", KEY_REGISTERS, NULL, 0, "Put the load on the registers", 2},
    {"at", KEY_AT, "TIME", 0, "Begin at this time of the run, such as 1s or 250ms", 2},
};

#define OWN_COUNT (sizeof(own_options) / sizeof(own_options[0]))

static const char doc[] =
    "Serves the lab until Ctrl-C, and opens it in a browser. The lab has lessons, puzzles and a playground for Paxos, "
    "which run decree's own protocol code inside the browser.\v"
    "The variable BROWSER names the browser's program; the default on a desktop is xdg-open. A browser remembers "
    "finished lessons for each address.\n"
    "\n"
    "Examples:\n"
    "  decree lab\n"
    "  decree lab --seed 7 --at 2s\n"
    "  decree lab --listen 0.0.0.0:8080 --no-open\n"
    "  decree lab --export paxos-lab";

static void lab_take_address(struct lab_arguments *arguments, const char *text,
                             struct argp_state *state)
{
    struct serve_addresses addresses = {0};
    char error_text[SENTENCE_BYTES];

    if (addresses_parse(text, &addresses, error_text) != 0 || addresses.count != 1 ||
        addresses.list[0].is_unix || addresses.list[0].has_tls)
        argp_error(state, "--listen takes one address such as 127.0.0.1:8080, not '%s'", text);
    arguments->address = addresses.list[0];
    arguments->has_address = true;
}

static uint64_t lab_take_time(const char *text, struct argp_state *state)
{
    struct sim_overrides overrides = {.values = {.seed = 0}};

    if (!sim_override(&overrides, sim_knob_index("seconds"), text))
        argp_error(state, "'%s' is not a time such as 1s or 250ms", text);
    return overrides.values.seconds;
}

static void lab_take_run_option(struct lab_reading *reading, int key, const char *text,
                                struct argp_state *state)
{
    struct sim_choice *choice = &reading->choice;

    reading->has_run = true;
    if (key == KEY_SEED)
        choice->seed = command_line_number(text, "--seed", 0, UINT64_MAX, state);
    else if (key == KEY_SCENARIO)
        choice->scenario = text;
    else if (key == KEY_CALM)
        choice->calm = true;
    else if (key == KEY_REGISTERS)
        choice->registers = true;
    else if (key == KEY_AT)
        reading->at_ns = lab_take_time(text, state);
    else if (!sim_override(&choice->overrides, key - KEY_KNOBS, text))
        argp_error(state, "'%s' is not a valid value for --%s", text,
                   reading->knob_names[key - KEY_KNOBS]);
}

static void lab_check_run(const struct sim_choice *choice, struct argp_state *state)
{
    struct sim_options options;
    const char *refusal;

    if (choice->scenario != NULL && sim_choice_scenario(choice) == NULL)
        argp_error(state, "there is no scenario '%s'; `decree sim --list` lists them",
                   choice->scenario);
    refusal = sim_choice_options(choice, &options);
    if (refusal != NULL)
        argp_error(state, "%s", refusal);
    else if (options.wire != 0)
        argp_error(state, "the lab has only the encoding of tcp; leave out --wire");
}

static error_t lab_parse_option(int key, char *argument, struct argp_state *state)
{
    struct lab_reading *reading = state->input;
    struct lab_arguments *arguments = reading->arguments;

    switch (key) {
    case KEY_LISTEN:
        lab_take_address(arguments, argument, state);
        return 0;
    case KEY_NO_OPEN:
        arguments->opens_browser = false;
        return 0;
    case KEY_EXPORT:
        arguments->folder = argument;
        return 0;
    case ARGP_KEY_ARG:
        argp_error(state, "lab takes no arguments besides options: '%s'", argument);
        return 0;
    case ARGP_KEY_END:
        if (arguments->folder != NULL && (reading->has_run || arguments->has_address))
            argp_error(state, "--export only writes files; leave out the other options");
        if (reading->has_run)
            lab_check_run(&reading->choice, state);
        return 0;
    default: /* argp also passes special keys, such as ARGP_KEY_INIT */
        if (key < KEY_SEED || key >= KEY_KNOBS + (int)SIM_KNOBS_MAX)
            return ARGP_ERR_UNKNOWN;
        lab_take_run_option(reading, key, argument, state);
        return 0;
    }
}

static void lab_list_knobs(struct lab_reading *reading, struct argp_option *options)
{
    size_t count;
    const struct sim_knob *knobs = sim_knobs(&count);

    assert(count <= SIM_KNOBS_MAX);
    for (size_t i = 0; i < count; i++) {
        char *name = reading->knob_names[i];

        (void)snprintf(name, KNOB_NAME_BYTES, "%s", knobs[i].name);
        for (char *at = strchr(name, '_'); at != NULL; at = strchr(at, '_'))
            *at = '-';
        options[i] = (struct argp_option){name, KEY_KNOBS + (int)i, "VALUE", OPTION_HIDDEN, NULL,
                                          2};
    }
}

static void lab_write_fragment(const struct lab_reading *reading, char *fragment)
{
    char words[SIM_CHOICE_TEXT_BYTES];
    size_t size = (size_t)snprintf(fragment, LAB_FRAGMENT_BYTES, "#sim=");

    sim_choice_print(&reading->choice, words);
    for (const unsigned char *at = (const unsigned char *)words; *at != '\0'; at++)
        size += (size_t)snprintf(fragment + size, LAB_FRAGMENT_BYTES - size,
                                 isalnum(*at) || strchr("-_.", *at) != NULL ? "%c" : "%%%02X", *at);
    assert(size < LAB_FRAGMENT_BYTES);
    if (reading->at_ns > 0)
        (void)snprintf(fragment + size, LAB_FRAGMENT_BYTES - size, "&at=%" PRIu64, reading->at_ns);
}

/* Parses the command line. It ends the process after --help, and if the line is wrong. */
static void lab_arguments_parse(struct lab_arguments *arguments, int argc, char **argv)
{
    struct argp_option options[OWN_COUNT + SIM_KNOBS_MAX + 1] = {{0}};
    struct argp argp = {.options = options, .parser = lab_parse_option, .doc = doc};
    struct lab_reading reading = {.arguments = arguments, .choice = {.seed = 1}};

    *arguments = (struct lab_arguments){.address = {.host = "127.0.0.1", .port = LAB_PORT},
                                        .opens_browser = true};
    memcpy(options, own_options, sizeof(own_options));
    lab_list_knobs(&reading, options + OWN_COUNT);
    command_line_parse(&argp, "decree lab", argc, argv, &reading);
    if (reading.has_run)
        lab_write_fragment(&reading, arguments->fragment);
}

/* ---- --export: the files in a folder, for a static web server ---- */

/* Writes a new file in the folder. This and the next function return 0 or a negative errno. */
static int export_bytes(DIR *folder, const char *name, const struct byte_buffer *bytes)
{
    int descriptor = openat(dirfd(folder), name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0666);
    int error = 0;

    if (descriptor < 0)
        return -errno;
    for (size_t done = 0; done < bytes->size && error == 0;) {
        ssize_t size = write(descriptor, bytes->data + done, bytes->size - done);

        if (size < 0)
            error = -errno;
        else
            done += (size_t)size;
    }
    return close(descriptor) != 0 && error == 0 ? -errno : error;
}

static int export_files(const struct page *page, DIR *folder)
{
    int error = 0;

    for (const struct dirent *entry = readdir(folder); entry != NULL; entry = readdir(folder))
        if (strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0)
            return -ENOTEMPTY;
    for (size_t i = 0; i < page->file_count && error == 0; i++) {
        struct byte_buffer bytes = {0};

        error = page_file_inflate(&page->files[i], &bytes) == 0
                    ? export_bytes(folder, page->files[i].name, &bytes)
                    : -ENOMEM;
        byte_buffer_release(&bytes);
    }
    return error;
}

/* Writes the lab's files to a folder. The folder must be new or empty, so no site loses its
 * index.html. Returns the exit status. */
static int lab_export(const struct page *page, const char *path)
{
    DIR *folder = mkdir(path, 0777) == 0 || errno == EEXIST ? opendir(path) : NULL;
    int error = folder != NULL ? export_files(page, folder) : -errno;

    if (folder != NULL)
        (void)closedir(folder);
    if (error != 0)
        return command_fail(
            EX_IOERR,
            "decree lab: cannot write to '%s': %s. --export needs an empty folder, or a new one in a folder that exists\n",
            path, strerror(-error));
    printf(
        "The lab is in %s. Serve this folder over HTTP: browsers do not run it from file:// URLs.\n",
        path);
    return EXIT_OK;
}

/* ---- the server ---- */

#define LAB_POLICY PAGE_POLICY "script-src 'self' 'wasm-unsafe-eval'; connect-src 'self'"
#define LAB_URL_BYTES (LAB_FRAGMENT_BYTES + CLUSTER_ADDRESS_BYTES + 1)

struct lab_server {
    uv_loop_t loop;
    struct http1_server *http;
    uv_process_t browser;
    char url[LAB_URL_BYTES];
};

static void lab_answer_request(struct http_call *call)
{
    page_answer(&embedded_lab, call, http_call_request(call)->path + 1, LAB_POLICY);
}

/* The lab has only public files, so any browser may ask. */
static unsigned lab_admit(struct http_call *, const char **)
{
    return 0;
}

static void lab_server_set_url(struct lab_server *server, const char *host, uint16_t port,
                               const char *fragment)
{
    size_t size;

    if (strcmp(host, "0.0.0.0") == 0 || strcmp(host, "::") == 0)
        host = "127.0.0.1";
    size = host_port_write(server->url, sizeof(server->url), "http://", host, port);
    assert(size < sizeof(server->url));
    (void)snprintf(server->url + size, sizeof(server->url) - size, "/%s", fragment);
}

/* Makes the lab's web server listen. Returns 0 or libuv's error. */
static int lab_server_listen(struct lab_server *server, const struct lab_arguments *arguments)
{
    const char *host = arguments->address.host;
    uint16_t port = arguments->address.port;
    int error = http1_listen(server->http, host, port, NULL, &port);

    if (error == UV_EADDRINUSE && !arguments->has_address) {
        (void)fprintf(
            stderr,
            "decree lab: port %u is in use, so the lab takes another. Browsers remember finished lessons for each port.\n",
            (unsigned)port);
        error = http1_listen(server->http, host, 0, NULL, &port);
    }
    if (error == 0)
        lab_server_set_url(server, host, port, arguments->fragment);
    return error;
}

static void on_browser_exit(uv_process_t *browser, int64_t status, int)
{
    if (status != 0)
        (void)fprintf(stderr, "decree lab: no browser has started; open the URL yourself\n");
    uv_close((uv_handle_t *)browser, NULL);
}

/* Opens the lab's URL in a browser. The browser gets a session of its own, so Ctrl-C does not close
 * its other tabs. */
static void lab_server_open_browser(struct lab_server *server)
{
    const char *program = environment_setting("BROWSER");
    char *words[] = {program != NULL ? (char *)program : "xdg-open", server->url, NULL};
    uv_process_options_t options = {
        .file = words[0], .args = words, .exit_cb = on_browser_exit, .flags = UV_PROCESS_DETACHED};

    if (program == NULL && environment_setting("DISPLAY") == NULL &&
        environment_setting("WAYLAND_DISPLAY") == NULL)
        return;
    if (uv_spawn(&server->loop, &server->browser, &options) != 0)
        on_browser_exit(&server->browser, EXIT_FAILED, 0);
}

static int lab_serve(const struct lab_arguments *arguments)
{
    static const struct http_route routes[] = {{"GET", "/*", lab_answer_request},
                                               {NULL, NULL, NULL}};
    static struct lab_server server; /* lives as long as the process */
    struct http1_limits limits = {.connections_max = 900, .body_bytes_max = 1024};
    struct http1_options options = {.routes = routes, .limits = &limits, .admit = lab_admit};
    int error = uv_loop_init(&server.loop);

    if (error == 0 && http1_open(&server.http, &server.loop, &options) != 0)
        error = UV_ENOMEM;
    if (error == 0)
        error = lab_server_listen(&server, arguments);
    if (error != 0)
        return command_fail(
            EX_IOERR, "decree lab: cannot listen on %s:%u: %s; give --listen another address\n",
            arguments->address.host, (unsigned)arguments->address.port, uv_strerror(error));
    output_keep_sigpipe();
    command_end_on_signal();
    printf("The lab is at %s\nCtrl-C stops it.\n", server.url);
    if (output_finish() != EXIT_OK)
        return EXIT_FAILED;
    if (arguments->opens_browser)
        lab_server_open_browser(&server);
    (void)uv_run(&server.loop, UV_RUN_DEFAULT);
    return EXIT_OK;
}

int cmd_lab(int argc, char **argv)
{
    struct lab_arguments arguments;

    lab_arguments_parse(&arguments, argc, argv);
    if (embedded_lab.file_count == 0)
        return command_fail(
            EXIT_FAILED, "decree lab: this decree was built without the lab.\n" PAGE_ADVICE "\n");
    return arguments.folder != NULL ? lab_export(&embedded_lab, arguments.folder)
                                    : lab_serve(&arguments);
}

static const struct subcommand lab_rows[] = {LAB_COMMANDS(COMMAND_ROW){NULL, NULL, NULL, 0}};

const struct command_feature lab_program = {.commands = lab_rows, .after = "demo"};
