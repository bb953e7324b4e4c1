/* SPDX-License-Identifier: MIT */
/* tls_system.c -- see tls_system.h. */
#include "tls_system.h"

#include <dirent.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include <decree/error.h>
#include <openssl/conf.h>
#include <openssl/err.h>

#define SUITES_1_3 "TLS_AES_128_GCM_SHA256:TLS_AES_256_GCM_SHA384:TLS_CHACHA20_POLY1305_SHA256"
/* OpenSSL's level 2 demands 112 bits of security. */
#define SECURITY_LEVEL_MIN 2
#define GO_ROOT_FOLDERS "/etc/ssl/certs:/etc/pki/tls/certs"
#define KNOWN_FILES_MAX 512u

/* ---- the policy ---- */

static int system_refuse(char *error_text, const char *what)
{
    char *path = CONF_get1_default_config_file();
    int error = sentence_fail(error_text, DECREE_INVALID, "OpenSSL's configuration %.200s %s",
                              path != NULL ? path : "file", what);

    OPENSSL_free(path);
    ERR_clear_error();
    return error;
}

int tls_system_check(char *error_text)
{
    OPENSSL_INIT_SETTINGS *settings = OPENSSL_INIT_new();
    EVP_MD *digest;
    bool works;

    if (settings == NULL)
        return sentence_explain(error_text, DECREE_NOMEM);
    /* By default, a module that cannot be loaded silently ends the reading of the configuration,
     * and a policy after it would be lost. */
    OPENSSL_INIT_set_config_file_flags(
        settings, CONF_MFLAGS_DEFAULT_SECTION | CONF_MFLAGS_IGNORE_MISSING_FILE |
                      CONF_MFLAGS_IGNORE_RETURN_CODES | CONF_MFLAGS_IGNORE_ERRORS);
    /* OpenSSL must not clean up at exit, because nodes and their threads may still be working
     * then. */
    works = OPENSSL_init_ssl(OPENSSL_INIT_NO_ATEXIT, settings);
    OPENSSL_INIT_free(settings);
    if (!works)
        return system_refuse(
            error_text,
            "cannot be applied, and has config_diagnostics: correct its modules, or name another file in OPENSSL_CONF");
    digest = EVP_MD_fetch(NULL, "SHA256", NULL);
    works = digest != NULL;
    EVP_MD_free(digest);
    if (works)
        return 0;
    if (ERR_GET_REASON(ERR_peek_error()) == ERR_GET_REASON(ERR_R_MALLOC_FAILURE)) {
        ERR_clear_error();
        return sentence_explain(error_text, DECREE_NOMEM);
    }
    return system_refuse(
        error_text,
        EVP_default_properties_is_fips_enabled(NULL)
            ? "demands fips=yes, but no FIPS provider is loaded: install and activate that provider, or remove the demand"
            : "leaves no provider with SHA-256: activate the default provider there");
}

static int system_protocol(enum tls_version version)
{
    return version == TLS_VERSION_1_3 ? TLS1_3_VERSION : TLS1_2_VERSION;
}

/* Lists the ciphers that `side` has now and that are also in `allowed`. With of_1_3 it lists the
 * ciphers of TLS 1.3, and otherwise the ciphers of older versions. */
static void system_list_ciphers(const SSL_CTX *side, const STACK_OF(SSL_CIPHER) *allowed,
                                bool of_1_3, char ret_list[static TLS_CIPHERS_BYTES])
{
    const STACK_OF(SSL_CIPHER) *wanted = SSL_CTX_get_ciphers(side);
    size_t used = 0;

    ret_list[0] = '\0';
    for (int i = 0; i < sk_SSL_CIPHER_num(wanted); i++) {
        const SSL_CIPHER *cipher = sk_SSL_CIPHER_value(wanted, i);
        bool is_allowed = false;

        for (int j = 0; j < sk_SSL_CIPHER_num(allowed); j++)
            is_allowed = is_allowed || sk_SSL_CIPHER_value(allowed, j) == cipher;
        if (is_allowed && (SSL_CIPHER_get_kx_nid(cipher) == NID_kx_any) == of_1_3 &&
            used < TLS_CIPHERS_BYTES)
            used += (size_t)snprintf(ret_list + used, TLS_CIPHERS_BYTES - used, "%s%s",
                                     used > 0 ? ":" : "", SSL_CIPHER_get_name(cipher));
    }
}

/* Keeps only the ciphers that both the rules and the system allow. A TLS version for which no
 * cipher is left is switched off. Returns false if there is no memory. */
static bool system_restrict_ciphers(SSL_CTX *side, const struct tls_rules *rules, int *least,
                                    int *most)
{
    STACK_OF(SSL_CIPHER) *allowed = sk_SSL_CIPHER_dup(SSL_CTX_get_ciphers(side));
    char old[TLS_CIPHERS_BYTES] = "", new[TLS_CIPHERS_BYTES] = "";

    if (allowed == NULL)
        return false;
    if (SSL_CTX_set_cipher_list(side, rules->ciphers))
        system_list_ciphers(side, allowed, false, old);
    if (SSL_CTX_set_ciphersuites(side, SUITES_1_3))
        system_list_ciphers(side, allowed, true, new);
    sk_SSL_CIPHER_free(allowed);
    ERR_clear_error();
    if (old[0] == '\0')
        *least = TLS1_3_VERSION;
    if (new[0] == '\0' && *most > TLS1_2_VERSION)
        *most = TLS1_2_VERSION;
    return (old[0] == '\0' || SSL_CTX_set_cipher_list(side, old)) &&
           (new[0] == '\0' || SSL_CTX_set_ciphersuites(side, new));
}

int tls_system_restrict(SSL_CTX *side, const struct tls_rules *rules, char *error_text)
{
    int least = system_protocol(rules->settings.version_min);
    int most = system_protocol(rules->settings.version_max);
    int system_least = (int)SSL_CTX_get_min_proto_version(side);
    int system_most = (int)SSL_CTX_get_max_proto_version(side);

    if (SSL_CTX_get_security_level(side) < SECURITY_LEVEL_MIN)
        SSL_CTX_set_security_level(side, SECURITY_LEVEL_MIN);
    least = system_least > least ? system_least : least;
    most = system_most != 0 && system_most < most ? system_most : most;
    if (least > most)
        return system_refuse(
            error_text,
            "allows no version of TLS that these settings allow: compare its MinProtocol and MaxProtocol with "
            "--tls-min-version and --tls-max-version");
    if (!system_restrict_ciphers(side, rules, &least, &most))
        return sentence_explain(error_text, DECREE_NOMEM);
    if (least > most)
        return system_refuse(
            error_text,
            "allows no cipher suite that these settings allow: compare its CipherString and Ciphersuites with "
            "--cipher-suites");
    if (!SSL_CTX_set_min_proto_version(side, least) || !SSL_CTX_set_max_proto_version(side, most))
        return system_refuse(error_text, "refuses the versions of TLS");
    return 0;
}

const char *tls_system_key_advice(const SSL_CTX *side)
{
    int level = SSL_CTX_get_security_level(side);

    if (level <= SECURITY_LEVEL_MIN)
        return "P-256, or RSA with 2048 bits or more";
    return level == 3   ? "P-256, or RSA with 3072 bits or more, as OpenSSL's configuration demands"
           : level == 4 ? "P-384 and SHA-384, as OpenSSL's configuration demands"
                        : "P-521 and SHA-512, as OpenSSL's configuration demands";
}

/* ---- roots ----
 *
 * OpenSSL finds a root in a folder only by a link that is named after its hash. Go reads every file there, so users
 * of etcd's images just mount their CA into the folder. Only files that OpenSSL lacks are read, because a root costs
 * a third of a millisecond.
 */

struct known_files {
    size_t count;
    struct {
        dev_t device;
        ino_t inode;
    } list[KNOWN_FILES_MAX];
};

/* Adds a file to `known`. Returns true if it is a regular file that was not known before. */
static bool known_files_add(struct known_files *known, const char *path)
{
    struct stat status;

    if (stat(path, &status) != 0 || !S_ISREG(status.st_mode))
        return false;
    for (size_t i = 0; i < known->count; i++)
        if (known->list[i].device == status.st_dev && known->list[i].inode == status.st_ino)
            return false;
    if (known->count < KNOWN_FILES_MAX) {
        known->list[known->count].device = status.st_dev;
        known->list[known->count++].inode = status.st_ino;
    }
    return true;
}

static bool name_is_hash(const char *name)
{
    return strspn(name, "0123456789abcdef") == 8 && name[8] == '.' && name[9] != '\0' &&
           name[9 + strspn(name + 9, "0123456789")] == '\0';
}

/* Adds a file's certificates to the trusted roots. As in Go, a file without certificates is
 * skipped. */
static void roots_add_file(X509_STORE *store, const char *path)
{
    char ignored[SENTENCE_BYTES];
    struct tls_items items;

    (void)tls_items_load(&items, path, TLS_ITEM_CERTIFICATE, ignored);
    for (int i = 0; i < sk_X509_num(items.certificates); i++)
        (void)X509_STORE_add_cert(store, sk_X509_value(items.certificates, i));
    tls_items_release(&items);
}

/* Adds the root certificates in the colon-separated folders to `store`, skipping the files in
 * `known`. If `store` is NULL, it only adds to `known` the files that OpenSSL finds in those
 * folders by itself. */
static void roots_scan(const char *folders, struct known_files *known, X509_STORE *store)
{
    while (*folders != '\0') {
        int size = (int)strcspn(folders, ":");
        char path[PATH_MAX];
        DIR *folder;

        (void)snprintf(path, sizeof(path), "%.*s", size, folders);
        folder = opendir(path);
        for (const struct dirent *entry; folder != NULL && (entry = readdir(folder)) != NULL;) {
            if (store == NULL && !name_is_hash(entry->d_name))
                continue;
            if (snprintf(path, sizeof(path), "%.*s/%s", size, folders, entry->d_name) < PATH_MAX &&
                known_files_add(known, path) && store != NULL)
                roots_add_file(store, path);
        }
        if (folder != NULL)
            (void)closedir(folder);
        folders += size + (folders[size] == ':');
    }
}

/* Returns false, and leaves no items, if the bundle is missing or has any flaw. */
static bool roots_defer(struct tls_items *items, const char *path)
{
    struct tls_file file = {.role = "file", .path = path, .skips_keys = true};
    char ignored[SENTENCE_BYTES];
    bool is_read = tls_file_read(&file, false, ignored) == 0 &&
                   tls_items_decode(items, &file, TLS_ITEM_CERTIFICATE, ignored) == 0;

    tls_file_release(&file);
    if (!is_read)
        tls_items_release(items);
    return is_read;
}

bool tls_system_load_roots(SSL_CTX *side, struct tls_items *deferred)
{
    const char *file = getenv(X509_get_default_cert_file_env());
    const char *folders = getenv(X509_get_default_cert_dir_env());
    struct known_files known = {0};

    file = file != NULL ? file : X509_get_default_cert_file();
    if (deferred != NULL && roots_defer(deferred, file)
            ? SSL_CTX_set_default_verify_dir(side) != 1 ||
                  SSL_CTX_set_default_verify_store(side) != 1
            : SSL_CTX_set_default_verify_paths(side) != 1)
        return false;
    (void)known_files_add(&known, file);
    roots_scan(folders != NULL ? folders : X509_get_default_cert_dir(), &known, NULL);
    roots_scan(folders != NULL ? folders : GO_ROOT_FOLDERS, &known, SSL_CTX_get_cert_store(side));
    return true;
}
