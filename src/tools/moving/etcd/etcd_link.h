/* A connection to a cluster that speaks etcd's API, whether etcd or lockstep. It logs in, and is made anew at the next
 * address while the cluster fails over. */
#ifndef LOCKSTEP_CLI_MOVING_ETCD_ETCD_LINK_H
#define LOCKSTEP_CLI_MOVING_ETCD_ETCD_LINK_H

#include "admin/cluster.h"
#include "tools/moving/etcd/grpc_client.h"

enum { ETCD_SILENCE_MS = 30000, ETCD_TOKEN_SIZE = 4096 };

struct etcd_link {
    const char *name;                    /* for sentences: "the source" */
    const char *where_hint, *login_hint; /* what to check if it cannot be reached, or refuses the login */
    const char *addresses;               /* admin/addresses.h */
    const char *user, *password;         /* there is no login if the password is NULL or empty */
    struct reach *reach;
    int64_t patience_ns;

    struct grpc_status status;  /* of the last call */
    struct grpc_client *client; /* NULL while it is closed */
    const char *untried;
    char address[CLUSTER_ADDRESS_SIZE], token[ETCD_TOKEN_SIZE];
    bool has_connected;
    uint64_t failing_since_ns;
};

/* Connects and logs in, unless it is open. The first time it tries each address once, and later it has patience. */
void etcd_link_open(struct etcd_link *link);
void etcd_link_close(struct etcd_link *link);
/* After a call has failed. If that may pass, it closes the connection, waits a moment and returns true. */
bool etcd_link_recover(struct etcd_link *link);
/* Ends the process with the status of the last call. */
_Noreturn void etcd_link_fail(const struct etcd_link *link, const char *path);

/* Opens the link and calls once. NULL: the call has failed. */
void *etcd_link_call(struct etcd_link *link, const char *path, const ProtobufCMessage *request,
                     const ProtobufCMessageDescriptor *response);
/* Both repeat the call while it fails in a way that may pass. The response is freed by etcd_free. If the call is
 * refused, `try` returns NULL, and `ask` ends the process. */
void *etcd_link_try(struct etcd_link *link, const char *path, const ProtobufCMessage *request,
                    const ProtobufCMessageDescriptor *response);
void *etcd_link_ask(struct etcd_link *link, const char *path, const ProtobufCMessage *request,
                    const ProtobufCMessageDescriptor *response);

/* Ends the process if the bytes are no such response. */
void *etcd_link_decode(const struct etcd_link *link, const ProtobufCMessageDescriptor *response, struct span bytes);
void etcd_free(void *response);

#endif
