/* SPDX-License-Identifier: MIT */
/* proto_files.h -- looks up decree's .proto files for gRPC reflection, by their names or by the
 * symbols that they declare.
 *
 *     FileDescriptorSet    1 file
 *     file                 1 name, 2 package, 3 import, 4 message, 5 enum, 6 service, 7 extension
 *     message              1 name, 2 field, 3 message, 4 enum, 6 extension, 8 oneof
 *     enum                 1 name, 2 value      (a value is declared beside its enum, not in it)
 *     service              1 name, 2 method
 *     method               1 name, 5 whether the client streams, 6 whether the server does
 *
 * The table shows the fields of google/protobuf/descriptor.proto that are used, with their numbers.
 * A file is identified by its index in the set, from 0.
 */
#ifndef DECREE_ETCD_PROTO_FILES_H
#define DECREE_ETCD_PROTO_FILES_H

#include "protobuf_wire.h"

#define PROTO_FILES_MAX 64u /* With this limit, a set of files fits into 64 bits. */

/* Gets the FileDescriptorProto of the file with this index. Returns false past the last file. */
bool proto_file(unsigned index, struct kv_bytes *ret_file);

/* Returns the index of the file with this name, or a negative number if there is none. */
int proto_file_named(const char *name);

/* Returns the index of the file that declares a symbol such as "package.Service.Method", or a
 * negative number if there is none. */
int proto_file_declaring(const char *symbol);

/* Returns true if the symbol names a message type. */
bool proto_is_message(const char *symbol);

/* The kinds of methods, by which side sends a stream. */
enum proto_method { PROTO_UNARY = 1, PROTO_CLIENT_STREAM, PROTO_SERVER_STREAM, PROTO_BIDI_STREAM };

/* Returns the kind of the method "/package.Service/Method", or PROTO_UNARY if it is unknown. */
enum proto_method proto_method_of(const char *path);

/* Returns a bit set of the file and all files that it imports, directly or indirectly. */
uint64_t proto_file_imports(unsigned index);

#endif
