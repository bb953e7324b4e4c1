/* SPDX-License-Identifier: MIT */
/* protocol.h -- the one number that tells a peer's age. Each release has the next number.
 *
 * A greeting carries the protocol of its sender (member_message.h), and the roster has the protocol in
 * force (roster.h). A peer below that one, or below PROTOCOL_OLDEST, is refused. A member sends and
 * stores only what the protocol in force can read. So a release with a form that the one before cannot
 * read has to raise that protocol first, which ends the way back.
 *
 * Whatever exists only for the oldest protocol names its constant, in the code or in a comment. So
 * `git grep PROTOCOL_0_6` lists all that the next release deletes.
 */
#ifndef DECREE_PORT_PROTOCOL_H
#define DECREE_PORT_PROTOCOL_H

enum {
    PROTOCOL_0_6 = 6,
    PROTOCOL_0_7 = 7,

    PROTOCOL_OLDEST = PROTOCOL_0_6,
    PROTOCOL_OWN = PROTOCOL_0_7
};

/* A running cluster of an older protocol has to go through this release. */
#define PROTOCOL_OLDEST_RELEASE "0.6.0"

#endif
