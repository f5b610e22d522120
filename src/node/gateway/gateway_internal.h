/* Gateways, which the code also calls clients of a group. Private to gateway/.
 *
 * At a member:
 *     node_client.c        takes their requests, and sends back what was executed
 *     node_client_again.c  keeps requests that the protocol gave back
 *     node_enrol.c         makes peers of the gateways that the directory lists
 * At a gateway:
 *     gateway_role.c       what its members do differently from those that replicate
 *     node_learn.c         asks the members for the directory */
#ifndef LOCKSTEP_NODE_GATEWAY_GATEWAY_INTERNAL_H
#define LOCKSTEP_NODE_GATEWAY_GATEWAY_INTERNAL_H

#include "node/gateway/gateway.h"
#include "node/part.h"

enum {
    LOOKS_MAX = 256,          /* bundles of reads of clients that a member keeps */
    LOOKS_OF_CLIENT_MAX = 64, /* of one client */
};

/* A client's bundle of reads, until the protocol says that the state here may answer them. */
struct look {
    uint64_t number; /* at number % LOOKS_MAX; 0: free */
    uint32_t client;
    uint64_t incarnation;
    int64_t deadline_ns;
    struct buffer bundle;
};

/* Answers to one client's session: of this turn, or held by back-pressure. */
struct told {
    uint32_t client;
    uint64_t session;
    bool looks;
    uint64_t log_end; /* the position after the group's last record when the first of them was added */
    struct buffer answers;
};

/* A client's bundle that the protocol gave back (node_client_again.c). */
struct given_back {
    struct buffer bundle;
};

struct clients {
    struct look *looks; /* LOOKS_MAX, once there was one */
    uint64_t next_look;
    size_t look_bytes;
    struct told *told;
    uint32_t told_count, told_capacity;
    struct given_back *kept; /* in their order */
    uint32_t kept_count;
    size_t kept_bytes;
    int64_t again_at_ns; /* hand them in again; INT64_MAX: there are none */
    bool has_served;     /* a gateway, since the node's start */
};

/* What a client's node hears of the directory (node_learn.c). */
struct learning {
    bool asked, news;
    bool is_outdated;        /* an answer has said so since the last question */
    int64_t next_ns;         /* when to ask again */
    int64_t asked_ns;        /* of the last question */
    int64_t heard_ns;        /* when the question was asked that `heard` answers; */
    int64_t known_ns;        /* the same for the node's directory */
    int64_t stale_ns;        /* when that was found to be too old; 0: it is not */
    uint32_t level;          /* of `default`; 0: it has not told */
    uint64_t roster_changes; /* as of the last turn */
    struct directory heard;
};

/* Must a write for that group wait, because the group may have been dropped since the gateway last heard of it? */
bool node_learn_doubts(const struct node *node, uint32_t group);

static inline struct clients *clients_of(const struct member *member)
{
    return member->parts[PART_gateway];
}

/* From its first answer on, the member's turns do not leave this part out. */
static inline void member_serves_gateways(struct member *member)
{
    if (!clients_of(member)->has_served)
        node_wake_parts(member->node);
    clients_of(member)->has_served = true;
}

static inline struct learning *learning_of(const struct node *node)
{
    return node->parts[PART_gateway];
}

/* gateway_role.c */
extern const struct member_role gateway_role;
extern const struct serving gateway_serving;

/* node_client.c */
void member_clients_init(struct member *member);
void member_clients_free(struct member *member);
/* One more answer of this turn to it. */
void member_tell_client(struct member *member, const struct peer *client, bool looks,
                        const struct client_answer *answer);
/* At the end of the turn: they go out. */
void member_answer_clients(struct member *member);
/* A message of HEADER_CLIENT from a client. */
void member_client_message(struct member *member, struct peer *client, const struct header *header, struct span body);
/* Hands a bundle in, unless it was executed already or waits behind others of its client. */
void member_client_request(struct member *member, const struct peer *client, const struct bundle *bundle,
                           struct span bytes);

/* node_client_again.c */
/* Are some of this session kept? */
bool member_client_waits(const struct member *member, const struct bundle *bundle);
/* Keeps a bundle, to be handed in again. */
void member_client_keep(struct member *member, const struct bundle *bundle, struct span bytes);
void member_clients_turn(struct member *member);
void member_client_again_free(struct member *member);
void member_deliver_looks(struct member *member, const struct effect_deliver *deliver);

/* node_learn.c: answers at a gateway. */
/* To its own question. */
void node_learn_answer(struct node *node, const struct answer *answer);
/* To another request: it may say that the directory has changed. */
void node_learn_hint(struct node *node, const struct answer *answer);

#endif
