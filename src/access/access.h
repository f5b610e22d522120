/* Access: what a front needs in order to ask the groups of its node, whatever wire protocol it speaks.
 *
 *     ask.h          one command for one group, and the function that gets its answer
 *     await.h        a command that may have to wait for a transaction
 *     caller.h       who asks: a user, a database, and the order of its requests
 *     route.h        which group owns a key, and whether this node serves that group
 *     known_group.h  the level that a group is known to have
 *     users.h        the node's copy of the users
 *     front_kind.h   what a host needs to know of a front
 *
 * Each front has one `struct access`, and with it one door of the node. Like the node, access does no I/O. */
#ifndef LOCKSTEP_ACCESS_ACCESS_H
#define LOCKSTEP_ACCESS_ACCESS_H

#include "access/ask.h"
#include "access/known_group.h"
#include "access/route.h"
#include "node/node.h"

struct users;

struct access_setup {
    struct heap *heap;
    struct node *node;
    uint32_t door;             /* below NODE_DOORS_MAX, and different for each front of a node */
    const struct users *users; /* borrowed; may be NULL where no caller logs in */
    int64_t now_ns;
    /* The monotone clock. Where it is NULL, the time of the turn stands for it. */
    int64_t (*clock_ns)(void *context);
    void *clock_context;
};

struct access {
    struct heap *heap;
    struct node *node;
    uint32_t door;
    const struct users *users;
    int64_t (*clock_ns)(void *context);
    void *clock_context;

    int64_t now_ns;             /* of the present or last turn */
    bool handed_in;             /* something has gone to the node since that turn began */
    uint64_t command_bytes_max; /* the largest command that the groups take */
    uint64_t tie_count;         /* numbers that access_new_tie has given out */
    uint64_t last_caller_id;
    struct asks asks;
    struct leaving leaving;
    struct known_groups known;
};

/* ---- access.c ---- */

/* For a front whose requests are all asks. It also sets the node's door, so `access` must stay in place. */
void access_open(struct access *access, const struct access_setup *setup);
/* All that is due after a turn of the node. Returns true if it has handed something in, so the node needs another. */
bool access_turn(struct access *access, int64_t now_ns);

/* For a front that also hands in requests under cookies of its own. It sets the door itself, and gives the answers that
 * ask_has_cookie recognises to ask_answered. It begins its turn with access_begin_turn, and calls route_follow_rosters
 * and ask_turn where they suit it. */
void access_init(struct access *access, const struct access_setup *setup);
void access_begin_turn(struct access *access, int64_t now_ns);

/* Drops the unanswered asks without calling them. The node must take no further turn. */
void access_free(struct access *access);

/* ---- submit.c ---- */

/* Appends a command with these arguments and no flags. False: the heap is full. */
bool access_compose(struct buffer *out, uint16_t op, const struct span *arguments, uint32_t count);
/* Hands an encoded command to a group whose window has room. False: the heap is full. */
bool access_hand_in(struct access *access, uint32_t group, bool read, struct span command, uint64_t cookie);
/* Reads this node's own copy, with one argument or none (NULL). False: it has no copy now. */
bool access_read_here(struct access *access, uint32_t group, uint16_t op, const struct span *argument,
                      struct buffer *reply);
/* A number for node_request_tied that no service knows yet. The front chooses its lowest ACCESS_TIE_PLACE_BITS. */
enum { ACCESS_TIE_PLACE_BITS = 20 };
uint64_t access_new_tie(struct access *access, uint32_t place);

/* The bits that all cookies and ties of this door have. */
static inline uint64_t access_door_bits(const struct access *access)
{
    return (uint64_t)access->door << NODE_DOOR_SHIFT;
}

static inline int64_t access_clock_ns(const struct access *access)
{
    return access->clock_ns != NULL ? access->clock_ns(access->clock_context) : access->now_ns;
}

#endif
