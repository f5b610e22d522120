/* The client with which operators' tools and sagas talk to one node of a cluster. It logs in, and sorts errors by what
 * a caller can do about them. All calls block, and all have a timeout.
 *
 *     struct cluster_link link;
 *     cluster_link_init(&link, cluster_login_of_process(1000), "127.0.0.1:7001");
 *     if (cluster_ask(&link, (const char *const[]){"GROUP.LIST", NULL}, &answer) != CLUSTER_OK)
 *         puts(link.why);
 *     cluster_close(&link); */
#ifndef LOCKSTEP_ADMIN_CLUSTER_LINK_H
#define LOCKSTEP_ADMIN_CLUSTER_LINK_H

#include "admin/resp_client.h"

enum { CLUSTER_NODES_MAX = 192, CLUSTER_ADDRESS_SIZE = 264, CLUSTER_WHY_SIZE = 512 };

enum cluster_outcome {
    CLUSTER_OK,
    /* These may pass by themselves. */
    CLUSTER_UNREACHABLE, /* there is no connection, or it broke */
    CLUSTER_TIMEOUT,     /* the node did not answer in time */
    CLUSTER_BUSY,        /* it answered TRYAGAIN, CLUSTERDOWN, INDETERMINATE or LOADING */
    /* These need the operator. */
    CLUSTER_BAD_ADDRESS,
    CLUSTER_BAD_TLS,
    CLUSTER_DENIED,  /* the login is wrong or missing, or the user lacks the permission */
    CLUSTER_UNKNOWN, /* the server does not know the command */
    CLUSTER_REFUSED, /* any other error */
};

static inline bool cluster_may_pass(enum cluster_outcome outcome)
{
    return outcome == CLUSTER_UNREACHABLE || outcome == CLUSTER_TIMEOUT || outcome == CLUSTER_BUSY;
}

/* Follows the reason for CLUSTER_TIMEOUT, if no node at all has answered. A DNS port waits for more bytes. */
#define CLUSTER_TIMEOUT_ADVICE                                                                                         \
    "; check that this is the node's port for Redis' clients and not one for another protocol, such as its "           \
    "--dns-port, and that the node is not stopped or overloaded. -p PORT or -a HOST:PORT names another"

/* Who asks, and how. The pointers are borrowed. */
struct cluster_login {
    struct reach *reach;
    const char *user, *password; /* NULL: none */
    int timeout_ms;              /* for connecting, and for each answer */
    bool from_environment;       /* messages may name the variables that hold user and password */
};

/* A connection to one node, which is opened when it is needed. */
struct cluster_link {
    struct cluster_login login;
    struct resp_client *client; /* NULL while it is closed */
    char address[CLUSTER_ADDRESS_SIZE];
    char why[CLUSTER_WHY_SIZE];   /* a sentence about the last failure */
    char error[CLUSTER_WHY_SIZE]; /* the server's error in it, or ""; both hold printable ASCII only */
};

/* From the options and the environment of this process. The password is REDISCLI_AUTH, as for redis-cli, or else
 * LOCKSTEP_REQUIREPASS, which nodes started from here use. */
struct cluster_login cluster_login_of_process(int timeout_ms);

void cluster_link_init(struct cluster_link *link, struct cluster_login login, const char *address);
/* Connects and logs in, unless the link is open. */
enum cluster_outcome cluster_open(struct cluster_link *link);
void cluster_close(struct cluster_link *link);

/* Sends a command whose words end with NULL. With CLUSTER_OK the caller frees the answer; otherwise it is empty. The
 * link stays open after an error of the server, and is closed when no answer came. */
enum cluster_outcome cluster_ask(struct cluster_link *link, const char *const *words, struct resp_value *out);
/* The same for words that may hold any bytes. A NULL `sizes` means that each ends at its first zero. */
enum cluster_outcome cluster_ask_sized(struct cluster_link *link, const char *const *words, const size_t *sizes,
                                       struct resp_value *out);
/* Sorts an answer as cluster_ask does, for a caller that pipelines on `link->client`. */
enum cluster_outcome cluster_judge(struct cluster_link *link, const struct resp_value *answer);
/* For such a caller, when `link->client` has failed with that status: closes the link, and says why. */
enum cluster_outcome cluster_break_off(struct cluster_link *link, int status);
bool cluster_error_is(const struct cluster_link *link, const char *beginning);
/* Writes `why`, and returns the outcome. */
__attribute__((format(printf, 3, 4))) enum cluster_outcome cluster_fail(struct cluster_link *link,
                                                                        enum cluster_outcome outcome,
                                                                        const char *format, ...);

/* The address of a node in the reply to CLUSTER SLOTS, which has at least a host and a port. A node whose host is
 * unknown is on the host of the address that was asked. */
void cluster_slots_address(const char *asked, const struct resp_value *node, char *out, size_t size);

#endif
