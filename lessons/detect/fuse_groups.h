/* FUSE (Dunagan, Harvey, Jones, Kostić, Theimer and Wolman, OSDI 2004): groups whose members share their fate. When one
 * of them crashes, is cut off or signals, every living one is told, once, and the group is over. A part to embed.
 *
 * All members of the specification form one binary tree, by their places. A group is watched along the edges that join
 * its members; who lies on such a path without belonging to it is a *delegate*. Every T (tuning.heartbeat_ns) each
 * sends one PING to each neighbour, which lists the groups that it holds on that edge: so messages do not grow with
 * groups.
 *
 * Intuition. Who gives a group up stops listing it, and who misses it for T + D (tuning.election_timeout_ns, in whole
 * periods) gives up too. So silence spreads where no message does, and a member that restarts needs no memory.
 * Notifications only hurry. A break in the tree (SOFT) may be a delegate's, so members first repair: they ping the
 * root, and it them, directly. When that fails, the group does (HARD).
 *
 * FUSE-1  once a member has been told, or has crashed, every living one is, within fuse_bound_periods() and the delays;
 * FUSE-2  once for each group that it joined;
 * FUSE-3  and it never joins that group again;
 * FUSE-4  nobody is told without a crash of a member, a signal, or a fault of the network.
 *
 * Deviations. The tree is fixed, where the paper has the routes of an overlay; so a repaired group stays a star. A ping
 * lists its groups in place of a hash, and needs no answer. Creation waits until all are reached, or the root signals.
 * INSTALL is repeated for D, to the life that accepted; if all are lost, or a later group overtakes, it fails.
 *
 * Limits: FUSE_MEMBERS_MAX in the specification; a member holds 4 n groups, and one that finds no room fails;
 * a root is creating at most 16 at once. */
#ifndef LOCKSTEP_PROTOCOL_DETECT_FUSE_GROUPS_H
#define LOCKSTEP_PROTOCOL_DETECT_FUSE_GROUPS_H

#include "contract/protocol.h"

enum { FUSE_SLOT = 2, FUSE_MEMBERS_MAX = 64 };

enum fuse_ablation {
    FUSE_ANY_PING_COUNTS, /* a ping keeps all groups of its edge alive */
    FUSE_INSTALL_AGAIN,   /* an old INSTALL is taken for new */
    FUSE_NO_REPAIR,       /* a break in the tree ends the group */
};

struct fuse_id {
    uint64_t life;   /* of the root */
    uint32_t serial; /* in that life, from 1 */
    uint32_t root;   /* place */
};

enum fuse_state { FUSE_INVITING, FUSE_TREE, FUSE_STAR };

struct fuse_group {
    struct fuse_id id;
    uint64_t members;                  /* bits by place */
    uint64_t watched;                  /* its neighbours; FUSE_INVITING: members that have not accepted */
    uint32_t state;                    /* enum fuse_state */
    uint32_t installs;                 /* at the root: periods in which INSTALL is still repeated */
    uint32_t silent[FUSE_MEMBERS_MAX]; /* own periods, of those that are watched */
    uint64_t lives[FUSE_MEMBERS_MAX];  /* at the root: those that accepted; 0 of delegates, of which any will do */
};

/* Told that this member has joined a group, or that one which it had joined has failed. It may not call back. */
typedef void fuse_handler(void *arg, const struct fuse_group *group, bool failed, struct effects *out);

struct fuse_groups {
    const struct group_spec *spec;
    uint32_t ablations, place;
    fuse_handler *handler;
    void *arg;
    struct fuse_id own;                      /* the last that it created */
    struct fuse_id latest[FUSE_MEMBERS_MAX]; /* by root: the last that was installed */
    uint32_t count;
    struct fuse_group groups[];
};

extern const struct part fuse_part;

/* Bytes of cleared state; bounds of one call of the functions below, with two effects for each call of the handler. */
size_t fuse_size(const struct group_spec *spec);
uint32_t fuse_effects_max(const struct group_spec *spec);
size_t fuse_scratch_max(const struct group_spec *spec);
/* From a failure until every living member has been told, if no message of it arrives and pings take no time. */
int64_t fuse_bound_periods(const struct group_spec *spec);

void fuse_init(struct fuse_groups *self, const struct group_spec *spec, uint32_t ablations, fuse_handler *handler,
               void *arg);
/* Every event of the member. */
void fuse_step(struct fuse_groups *self, const struct event *event, struct effects *out);
/* After START: begins a group of these places and this member, its root. Its id is `own` then. False: no room. */
bool fuse_create(struct fuse_groups *self, uint64_t members, struct effects *out);
/* Ends a group that this member belongs to; any other is left alone. */
void fuse_signal(struct fuse_groups *self, struct fuse_id id, struct effects *out);
void fuse_canonical(const struct fuse_groups *self, struct canon *out);

/* Has this member joined it, rather than being a delegate or still inviting? */
static inline bool fuse_is_joined(const struct fuse_groups *self, const struct fuse_group *group)
{
    return group->state != FUSE_INVITING && (group->members >> self->place & 1) != 0;
}

static inline bool fuse_id_is_later(struct fuse_id one, struct fuse_id other)
{
    return one.life != other.life ? one.life > other.life : one.serial > other.serial;
}

#endif
