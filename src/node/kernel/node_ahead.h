/* Groups on several cores: services execute *ahead*. Private to node/.
 *
 * Members deliver in their TURN. Where the host has a crew (node_options.crew), several of them take that step before
 * the effects of any are interpreted. Then a job for each hands the commands that are about to be delivered to its
 * service, and notes all that comes of them. After that the effects are interpreted as ever, member by member, and
 * where the service would be called the note is taken instead. So sessions, answers, notices, counters and the log
 * never see another thread.
 *
 * Invariants. A job writes only to its member's service and to its own heap, and reads only what no other job writes:
 * so no result depends on their order. It executes a prefix of what the interpretation will. It ends at the first thing
 * that node/ has a part in (a command of its own, a number that may not execute, a checkpoint, a new node in the view)
 * or for which the service may need its voice; the rest is executed on the loop. All notes are taken in their turn. */
#ifndef LOCKSTEP_NODE_KERNEL_NODE_AHEAD_H
#define LOCKSTEP_NODE_KERNEL_NODE_AHEAD_H

#include "node/kernel/node_internal.h"

/* node_ahead.c */
/* Of members whose effects are written, and not interpreted yet; NODE_AHEAD_MAX at most. */
void node_execute_ahead(struct node *node, struct member *const *members, uint32_t count);
/* While member->ahead: in the place of the service's `deliver`, for the update with that index or the own read with
 * that number. */
void member_ahead_take(struct member *member, bool read, uint64_t number, struct service_out *out);
/* After the interpretation. */
void node_ahead_end(struct node *node);
void node_ahead_free(struct node *node);
/* What the jobs may take of the node's heap. */
size_t node_ahead_heap_size(const struct node_options *options);

/* node_effects.c: the same in the group's indices and time, rather than the core's. */
struct effect_deliver member_deliver_of(const struct member *member, struct effect_deliver deliver);

/* What the service is told of a command. */
static inline struct delivery delivery_of_update(const struct member *member, const struct effect_deliver *deliver,
                                                 const struct bundle *bundle, const struct command *command,
                                                 uint64_t index)
{
    bool own = member_sent_bundle(member, bundle) || member->executing.for_guest;
    /* Any replica may have to answer a remote member, if the one that serves it fails. */
    bool awaited = own || deliver->result ||
                   (bundle->flags == BUNDLE_OF_NODE && group_can(member->spec)->serve_outsiders) ||
                   member_client(member, bundle->node, bundle->incarnation) != NULL;
    return (struct delivery){.read = deliver->kind == DELIVER_READ,
                             .index = index,
                             .time_ns = deliver->time_ns,
                             .origin = bundle->node,
                             .level = member_level(member),
                             .admitted = member->admits && bundle->level >= LEVEL_LIVES,
                             .asked_here = own,
                             .unawaited = !awaited,
                             .command = *command};
}

/* All but the command. */
static inline struct delivery delivery_of_read(const struct member *member, uint64_t index, int64_t time_ns,
                                               uint32_t origin, struct random *random)
{
    return (struct delivery){.read = true,
                             .index = index,
                             .time_ns = time_ns,
                             .random = random_u64(random),
                             .origin = origin,
                             .level = member_level(member),
                             .asked_here = origin == member->node->options->id};
}

/* Before the command at that place of its bundle, behind which `rest` follows. */
static inline void member_foresee(const struct member *member, uint64_t place, struct span rest)
{
    if (place % SERVICE_FORESEEN == 0 && rest.size > 0 && member->service->foresee != NULL)
        member->service->foresee(member->service_self, rest);
}

#endif
