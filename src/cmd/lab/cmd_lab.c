/* SPDX-License-Identifier: MIT */
/* cmd_lab.c -- decree lab: serves the lab's files, and opens a browser. The runs happen in the browser. */
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sysexits.h>
#include <unistd.h>

#include "commands.h"
#include "embedded_pages.h"
#include "environment.h"
#include "http1.h"
#include "lab_arguments.h"
#include "lab_export.h"
#include "listen_address.h"
#include "output_finish.h"

#define LAB_POLICY PAGE_POLICY "script-src 'self' 'wasm-unsafe-eval'; connect-src 'self'"
#define LAB_URL_BYTES (LAB_FRAGMENT_BYTES + 2 * INET6_ADDRSTRLEN)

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

static void lab_server_set_url(struct lab_server *server, const char *host, uint16_t port,
                               const char *fragment)
{
    if (strcmp(host, "0.0.0.0") == 0 || strcmp(host, "::") == 0)
        host = "127.0.0.1";
    (void)snprintf(server->url, sizeof(server->url),
                   strchr(host, ':') == NULL ? "http://%s:%u/%s" : "http://[%s]:%u/%s", host,
                   (unsigned)port, fragment);
}

/* Returns 0 or libuv's error. */
static int lab_server_listen(struct lab_server *server, const struct lab_arguments *arguments)
{
    struct sockaddr_storage address;
    char host[INET6_ADDRSTRLEN];
    uint16_t port = arguments->address.port;
    int error = listen_address_find(&server->loop, arguments->address.host, port, &address);

    if (error == 0)
        error = uv_ip_name((const struct sockaddr *)&address, host, sizeof(host));
    if (error != 0)
        return error;
    error = http1_listen(server->http, host, port, NULL, &port);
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

static void on_browser_exit(uv_process_t *browser, int64_t status, int signal_number)
{
    (void)signal_number;
    if (status != 0)
        (void)fprintf(stderr, "decree lab: no browser has started; open the URL yourself\n");
    uv_close((uv_handle_t *)browser, NULL);
}

/* The browser gets a session of its own, so Ctrl-C does not close its other tabs. */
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

/* The server has no state to save. */
static void lab_exit_on_signal(int number)
{
    (void)number;
    _exit(EXIT_OK);
}

static int lab_serve(const struct lab_arguments *arguments)
{
    static const struct http_route routes[] = {{"GET", "/*", lab_answer_request},
                                               {NULL, NULL, NULL}};
    static struct lab_server server; /* lives as long as the process */
    struct http1_limits limits = {.connections_max = 900, .body_bytes_max = 1024};
    struct http1_options options = {.routes = routes, .limits = &limits};
    int error = uv_loop_init(&server.loop);

    if (error == 0 && http1_open(&server.http, &server.loop, &options) != 0)
        error = UV_ENOMEM;
    if (error == 0)
        error = lab_server_listen(&server, arguments);
    if (error != 0) {
        (void)fprintf(
            stderr, "decree lab: cannot listen on %s:%u: %s; give --listen another address\n",
            arguments->address.host, (unsigned)arguments->address.port, uv_strerror(error));
        return EX_IOERR;
    }
    output_keep_sigpipe();
    (void)signal(SIGINT, lab_exit_on_signal);
    (void)signal(SIGTERM, lab_exit_on_signal);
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
    if (embedded_lab.file_count == 0) {
        (void)fprintf(stderr,
                      "decree lab: this decree was built without the lab.\n" PAGE_ADVICE "\n");
        return EXIT_FAILED;
    }
    return arguments.folder != NULL ? lab_export(&embedded_lab, arguments.folder)
                                    : lab_serve(&arguments);
}
