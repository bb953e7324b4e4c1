/* SPDX-License-Identifier: MIT */
/* cmd_cert.c -- decree cert: chooses the subcommand. */
#include <stddef.h>

#include "cert_commands.h"
#include "command_words.h"
#include "commands.h"
#include "tls_system.h"

static const char help[] =
    "Usage: decree cert init [NAME=HOST[:PORT]...] [OPTION...]\n"
    "  or:  decree cert member NAME HOST... [OPTION...]\n"
    "  or:  decree cert client NAME [OPTION...]\n"
    "  or:  decree cert revoke NAME [OPTION...]\n"
    "  or:  decree cert rotate trust|reissue|drop [OPTION...]\n"
    "Makes the certificates for TLS. Each member and each client gets a folder in\n"
    "./certs, which it names with --certs. Two certificate authorities (CAs) sign\n"
    "them: one for clients and one between members, so that no client can vote.\n"
    "\n"
    "  init      make the CAs, the members' folders, and the client root\n"
    "  member    make or renew the folder of a member\n"
    "  client    make or renew the folder of a client\n"
    "  revoke    lock a member or a client out\n"
    "  rotate    replace the CAs while the cluster runs\n"
    "\n"
    "For a new cluster; init prints the commands that start it:\n"
    "  decree cert init n1=10.0.0.1 n2=10.0.0.2 n3=10.0.0.3\n"
    "  decree cert client alice\n"
    "\n"
    "These commands only write files. Copy each folder to its machine; a running\n"
    "member loads changed files by itself. Keep certs/ca-keys.pem secret, and off\n"
    "the members: it can sign for any user.\n"
    "\n"
    "`decree cert init --help` and so on list the options.\n";

int cmd_cert(int argc, char **argv)
{
    static const struct command_part parts[] = {
        {"init", cert_init},     {"member", cert_member}, {"client", cert_client},
        {"revoke", cert_revoke}, {"rotate", cert_rotate}, {NULL, NULL},
    };
    char sentence[SENTENCE_BYTES];

    if (tls_system_check(sentence) != 0 && argc > 1 && !command_asks_for_help(argv[argc - 1]))
        return command_fail(exit_status(DECREE_INVALID), "decree cert: %s\n", sentence);
    return command_run_part("cert", parts, help, argc, argv);
}
