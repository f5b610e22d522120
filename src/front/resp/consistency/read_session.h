/* What a connection has written or seen, as a *floor* for each group: an index that a copy must have reached before the
 * connection may read it at the level `session`. This is the version vector of Terry and others, "Session guarantees
 * for weakly consistent replicated data", PDIS 1994, section 5. A group orders all its writes, so one index serves for
 * both the read set and the write set.
 *
 * Floors are kept at every level, so that a connection can give a token or change its level at any time. A node's copy
 * of `default` never goes back, so it stands for that group's floor, and most connections need no session at all.
 *
 * A floor may be NODE_INDEX_UNKNOWN: a gateway has no single index for an answer, for example. No copy reaches such a
 * floor, so the next read is linearizable, and its index becomes the floor. A floor from a token may be false, so the
 * index of the group's next answer replaces that too. In the same way, an answer of `default` limits the version of the
 * directory that a token has named. If the session does not use that group, the front asks it on the session's behalf.
 *
 * Keys change their group. So a session also has the version of the directory by which it was routed, and reads nothing
 * at a node with an older one. It reads no copy of a shard that has yet to give away keys in a transfer which that
 * directory has listed. A twin serves before the directory lists it; until then its floor also stands for its parent at
 * the split. A transaction has a floor in each of its groups at or behind its prepared part, and from
 * there on a read of its keys is deferred or sees its writes. */
#ifndef LOCKSTEP_FRONT_CONSISTENCY_READ_SESSION_H
#define LOCKSTEP_FRONT_CONSISTENCY_READ_SESSION_H

#include "front/resp/core/front_internal.h"
#include "node/node_copy.h"

struct read_floor {
    uint32_t group;
    bool claimed; /* only a token says that the group has reached the index */
    uint64_t index;
};

struct read_session {
    struct consistency chosen;  /* by CLIENT CONSISTENCY */
    uint64_t directory_version; /* the highest of the tokens that it has taken, */
    int64_t version_taken_ns;   /* and when it last took one that was ahead of this node's (freshness_clock_ns) */
    uint16_t count, capacity;
    bool has_forgotten;         /* the floor of a group that is not listed is unknown, and not 0 */
    bool may_have_heirs;        /* false: the directory has none of its groups as a reserved shard */
    struct read_floor floors[]; /* ascending by group */
};

/* ---- read_session.c. A function that finds the heap full breaks the connection. ---- */

/* Made if it has none; NULL when the heap is full. It moves when it gets another floor. */
struct read_session *read_session_of(struct connection *connection);
/* The session may be NULL. */
uint64_t read_session_floor(const struct read_session *session, uint32_t group);
void read_session_raise(struct connection *connection, uint32_t group, uint64_t index);
/* The same for a floor from a token. The connection has nothing unanswered. */
void read_session_claim(struct connection *connection, uint32_t group, uint64_t index);
/* Does the node know that a group of this session, which may be a token's, was dropped or never existed? */
bool read_session_is_gone(const struct front *front, const struct read_session *session, uint32_t group);
/* Removes the floors of such groups. The connection has a session. */
void read_session_prune(struct connection *connection);
/* What it has seen so far is unknown. */
void read_session_forget(struct connection *connection);
/* May it read this node's copy of that group, which is at that index? */
bool read_session_allows(struct connection *connection, uint32_t group, uint64_t index);
size_t read_session_memory(const struct read_session *session);

static inline bool read_session_tracks(const struct connection *connection, uint32_t group)
{
    return group != 0 || connection->session != NULL;
}

/* The node has answered a request of the connection, */
void read_session_hear(struct connection *connection, const struct answer *answer);
/* or an ask (access/ask.h), for which connections may be waiting. */
void read_session_hear_ask(struct front *front, uint64_t cookie, const struct answer *answer);

/* ---- session_token.c ---- */

/* Appends the connection's token. False: the heap is full. */
bool session_token_print(const struct connection *connection, struct buffer *out);
/* Adds a token to what the connection, which has nothing unanswered, has seen. Returns NULL, or an error's text, and
 * then nothing has changed. */
const char *session_token_take(struct connection *connection, struct span token);

#endif
