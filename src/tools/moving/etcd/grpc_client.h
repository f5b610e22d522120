/* A blocking gRPC client: one connection, with one call at a time, which sends one request. */
#ifndef LOCKSTEP_CLI_MOVING_ETCD_GRPC_CLIENT_H
#define LOCKSTEP_CLI_MOVING_ETCD_GRPC_CLIENT_H

#include "admin/reach.h"
#include "proto/etcd_api.h"

enum { GRPC_TEXT_SIZE = 512 };

#define GRPC_REFUSED "it refuses this side" /* begins the text of a status if the server has sent an alert of TLS */

struct grpc_client;

/* How a call has ended. A connection that breaks gives GRPC_UNAVAILABLE. */
struct grpc_status {
    enum grpc_code code;
    char text[GRPC_TEXT_SIZE];
};

/* NULL if that fails: with GRPC_UNAVAILABLE if another try may succeed, or else with GRPC_FAILED_PRECONDITION. */
struct grpc_client *grpc_connect(const char *address, struct reach *reach, struct grpc_status *status);
/* NULL is allowed. */
void grpc_close(struct grpc_client *client);

/* The call before it must have ended. With `streams`, the server is not told that this request is the last. */
void grpc_begin(struct grpc_client *client, const char *path, const char *token, const ProtobufCMessage *request,
                bool streams);

enum grpc_news { GRPC_RESPONSE, GRPC_SILENCE, GRPC_END };
/* Waits until the call has a response or ends, or until the server has sent nothing for that long. The response is
 * valid until the client is next used. */
enum grpc_news grpc_next(struct grpc_client *client, int silence_ms, struct span *response, struct grpc_status *status);

#endif
