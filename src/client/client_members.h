/* SPDX-License-Identifier: MIT */
/* client_members.h -- the client's calls that change members: those of etcdserverpb.Cluster, and those of
 * decree.v1.Members. They return and fail like the calls of client.h. */
#ifndef DECREE_CLIENT_CLIENT_MEMBERS_H
#define DECREE_CLIENT_CLIENT_MEMBERS_H

#include "client.h"
#include "members.pb-c.h"

enum grpc_status client_member_add(struct client *client,
                                   const Etcdserverpb__MemberAddRequest *request,
                                   Etcdserverpb__MemberAddResponse **ret_response);
enum grpc_status client_member_remove(struct client *client,
                                      const Etcdserverpb__MemberRemoveRequest *request,
                                      Etcdserverpb__MemberRemoveResponse **ret_response);
enum grpc_status client_member_update(struct client *client,
                                      const Etcdserverpb__MemberUpdateRequest *request,
                                      Etcdserverpb__MemberUpdateResponse **ret_response);
enum grpc_status client_member_promote(struct client *client,
                                       const Etcdserverpb__MemberPromoteRequest *request,
                                       Etcdserverpb__MemberPromoteResponse **ret_response);

enum grpc_status client_members_status(struct client *client, bool linearizable,
                                       Decree__V1__MembersReport **ret_report);
enum grpc_status client_members_add(struct client *client,
                                    const Decree__V1__MembersAddRequest *request,
                                    Decree__V1__MembersReport **ret_report);
enum grpc_status client_members_replace(struct client *client,
                                        const Decree__V1__MembersReplaceRequest *request,
                                        Decree__V1__MembersReport **ret_report);
enum grpc_status client_members_set(struct client *client,
                                    const Decree__V1__MembersSetRequest *request,
                                    Decree__V1__MembersReport **ret_report);
enum grpc_status client_members_settle(struct client *client,
                                       Decree__V1__MembersReport **ret_report);

/* Takes over the report. Returns false to end the stream. */
typedef bool client_members_take(void *context, Decree__V1__MembersReport *report);

/* Receives the reports of one server, until it fails or is silent for silence_ms. CANCELLED: take has ended
 * the stream. */
enum grpc_status client_members_observe(struct client *client, uint64_t silence_ms,
                                        client_members_take *take, void *context);

#endif
