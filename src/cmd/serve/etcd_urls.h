/* SPDX-License-Identifier: MIT */
/* etcd_urls.h -- parses the addresses in etcd's flags: "http://10.0.0.1:2379,http://[::1]:2379", and
 * for members "n1=http://10.0.0.1:2380,n2=...". */
#ifndef DECREE_CMD_ETCD_URLS_H
#define DECREE_CMD_ETCD_URLS_H

#include "serve.h"

#define HTTP "http://"
#define HTTPS "https://"

/*
 * Adds the URLs in `text` to ret_addresses, without duplicates. `label` is the flag's name as the
 * user gave it. After the error INVALID, `sentence` (SENTENCE_BYTES) says what is wrong.
 */
[[nodiscard]] int etcd_urls_parse(const char *label, const char *text,
                                  struct serve_addresses *ret_addresses, char *sentence);

/* Works like etcd_urls_parse(), and also accepts "unix://PATH" and "unix:/PATH", or "unixs" for TLS. */
[[nodiscard]] int etcd_urls_parse_clients(const char *label, const char *text,
                                          struct serve_addresses *ret_addresses, char *sentence);

/* Works like etcd_urls_parse() for "host:port,...", where the scheme is optional. */
[[nodiscard]] int addresses_parse(const char *text, struct serve_addresses *ret_addresses,
                                  char *sentence);

/*
 * Reads a list of members. They get their ids in the order of their names, because the order of
 * --initial-cluster has no meaning, unlike that of --cluster. A member may have several URLs.
 */
[[nodiscard]] int etcd_cluster_parse(const char *label, const char *text,
                                     struct cluster_spec *ret_cluster, char *sentence);

/* Works like etcd_cluster_parse() for the list that `etcdctl member add` prints. In that list,
 * members that have not started have no name, so this makes one up for each of their URLs. If
 * there are several such URLs, they may really belong to one member, and *ret_is_exact is set to
 * false. */
[[nodiscard]] int etcd_cluster_parse_printed(const char *label, const char *text,
                                             struct cluster_spec *ret_cluster, bool *ret_is_exact,
                                             char *sentence);

/* Returns how many entries of a list "name=URL,..." have this name. */
size_t etcd_cluster_count_urls(const char *text, const char *name);

#endif
