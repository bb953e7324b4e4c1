/* SPDX-License-Identifier: MIT */
/* embedded_link.c -- sends one request to an embedded member; see embedded_link.h. */
#include "embedded_link.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <sys/un.h>
#include <unistd.h>

#include "directory.h"
#include "os.h"

static int link_fail(struct embedded_link *link, int error, const char *reason)
{
    return sentence_fail(link->outcome.text, error, "%.500s: %s", link->folder, reason);
}

static int link_explain(struct embedded_link *link, int number)
{
    if (number == EACCES || number == EPERM)
        return link_fail(link, DECREE_REFUSED,
                         "permission denied; run this as the folder's owner, or as root");
    link->is_late = number == EAGAIN;
    if (link->is_late)
        return link_fail(link, DECREE_CLOSED, "the member does not answer in time");
    if (number == ECONNREFUSED)
        return link_fail(link, DECREE_CLOSED, "the member of this folder does not run");
    return link_fail(link, DECREE_CLOSED,
                     number == EPIPE || number == ECONNRESET
                         ? "the member has ended the connection; it may have stopped"
                         : strerror(number));
}

static int link_explain_missing(struct embedded_link *link, int folder)
{
    return link_fail(
        link, DECREE_CLOSED,
        faccessat(folder, IDENTITY_NAME, F_OK, 0) != 0
            ? "this is not the data folder of a member"
            : "there is no socket " ADMIN_SOCKET_NAME
              ", so the member does not run. Or it has none, like groups, a node with without_admin, "
              "and releases before 0.7.0. For `decree serve`, use --endpoints");
}

static int link_connect(struct embedded_link *link, int folder, uint64_t silence_ms)
{
    const struct timeval limit = {(time_t)(silence_ms / 1000),
                                  (suseconds_t)(silence_ms % 1000 * 1000)};
    struct sockaddr_un address = {.sun_family = AF_UNIX};

    if (!admin_socket_path(folder, link->folder, address.sun_path, sizeof(address.sun_path)))
        return link_explain(link, faccessat(folder, ".", F_OK, 0) != 0 ? errno : ENAMETOOLONG);
    link->socket = os_socket(AF_UNIX, SOCK_STREAM, true);
    if (link->socket >= 0 &&
        setsockopt(link->socket, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof(limit)) == 0 &&
        setsockopt(link->socket, SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof(limit)) == 0 &&
        connect(link->socket, (const struct sockaddr *)&address, sizeof(address)) == 0)
        return 0;
    return errno == ENOENT ? link_explain_missing(link, folder) : link_explain(link, errno);
}

int embedded_link_open(struct embedded_link *link, const char *folder,
                       const struct admin_request *request, uint64_t silence_ms)
{
    int descriptor = open(folder, O_PATH | O_DIRECTORY | O_CLOEXEC), error;

    *link = (struct embedded_link){.folder = folder, .socket = -1};
    if (descriptor < 0)
        return link_explain(link, errno);
    error = link_connect(link, descriptor, silence_ms);
    (void)close(descriptor);
    admin_request_write(request, &link->frame);
    if (error == 0 && link->frame.failed)
        error = link_fail(link, DECREE_NOMEM, "out of memory");
    for (size_t at = 0; error == 0 && at < link->frame.size;) {
        ssize_t sent = send(link->socket, link->frame.data + at, link->frame.size - at,
                            MSG_NOSIGNAL);

        if (sent < 0 && errno != EINTR)
            error = link_explain(link, errno);
        at += sent > 0 ? (size_t)sent : 0;
    }
    return error;
}

static int link_read(struct embedded_link *link, size_t size)
{
    uint8_t *dest = byte_buffer_reserve(&link->frame, size);

    if (dest == nullptr)
        return link_fail(link, DECREE_NOMEM, "out of memory");
    for (size_t at = 0; at < size;) {
        ssize_t got = recv(link->socket, dest + at, size - at, 0);

        if (got == 0 || (got < 0 && errno != EINTR))
            return link_explain(link, got == 0 ? EPIPE : errno);
        at += got > 0 ? (size_t)got : 0;
    }
    byte_buffer_grew(&link->frame, size);
    return 0;
}

int embedded_link_receive(struct embedded_link *link, struct admin_view *view)
{
    struct byte_buffer *frame = &link->frame;
    uint32_t size;
    int error;

    frame->size = 0;
    if ((error = link_read(link, ADMIN_FRAME_HEAD_BYTES)) != 0)
        return error;
    size = admin_frame_body_bytes(frame->data);
    if (size <= ADMIN_FRAME_BYTES_MAX && (error = link_read(link, size)) != 0)
        return error;
    if (size <= ADMIN_FRAME_BYTES_MAX && frame->data[0] == ADMIN_DATA)
        return 1;
    return admin_answer_read(frame->data, frame->size, &link->outcome, view)
               ? 0
               : link_fail(link, DECREE_VERSION,
                           "the member's answer cannot be read; use the program of its release");
}

void embedded_link_close(struct embedded_link *link)
{
    if (link->socket >= 0)
        (void)close(link->socket);
    link->socket = -1;
    byte_buffer_release(&link->frame);
}
