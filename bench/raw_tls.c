/* SPDX-License-Identifier: MIT */
/* raw_tls.c -- gives the load generators TLS; see raw_tls.h. */
#include "raw_tls.h"

#include <errno.h>
#include <fcntl.h>
#include <openssl/ssl.h>
#include <signal.h>
#include <stdlib.h>

#include "raw_http2.h"

struct raw_tls {
    SSL *ssl;
};

struct raw_tls *raw_tls_open(int socket)
{
    static const uint8_t PROTOCOLS[] = {2, 'h', '2'};
    SSL_CTX *context = SSL_CTX_new(TLS_client_method());
    struct raw_tls *tls = calloc(1, sizeof(*tls));

    if (context == NULL || tls == NULL || (tls->ssl = SSL_new(context)) == NULL)
        raw_die("out of memory");
    SSL_CTX_free(context);
    (void)signal(SIGPIPE, SIG_IGN);
    SSL_set_mode(tls->ssl, SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER);
    if (SSL_set_alpn_protos(tls->ssl, PROTOCOLS, sizeof(PROTOCOLS)) != 0 ||
        SSL_set_fd(tls->ssl, socket) != 1 || SSL_connect(tls->ssl) != 1 ||
        fcntl(socket, F_SETFL, O_NONBLOCK) != 0)
        raw_die("the TLS handshake has failed");
    SSL_set_read_ahead(tls->ssl, 1); /* one system call for a record, not two */
    return tls;
}

void raw_tls_close(struct raw_tls *tls)
{
    SSL_free(tls->ssl);
    free(tls);
}

static ssize_t raw_tls_result(const struct raw_tls *tls, int count)
{
    int error = SSL_get_error(tls->ssl, count);

    if (count > 0 || error == SSL_ERROR_ZERO_RETURN)
        return count > 0 ? count : 0;
    errno = error == SSL_ERROR_WANT_READ || error == SSL_ERROR_WANT_WRITE ? EAGAIN : EIO;
    return -1;
}

ssize_t raw_tls_send(struct raw_tls *tls, const void *data, size_t size)
{
    ssize_t count = raw_tls_result(tls, SSL_write(tls->ssl, data, (int)size));

    if (count == 0)
        errno = EPIPE;
    return count > 0 ? count : -1;
}

ssize_t raw_tls_receive(struct raw_tls *tls, void *data, size_t size)
{
    return raw_tls_result(tls, SSL_read(tls->ssl, data, (int)size));
}

bool raw_tls_has_input(const struct raw_tls *tls)
{
    return SSL_has_pending(tls->ssl) == 1;
}
