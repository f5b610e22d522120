/* What the files of `lockstep shard repair` share. Whatever fails here says why, and ends the process.
 *
 *     repair.c          the steps, and what the operator is told
 *     repair_nodes.c    asking the nodes, and choosing the new members
 *     repair_partner.c  the other shard of a transfer that it was in; the slots that it gets
 *     repair_source.c   the shard's state, from a copy or a backup; the other groups' logs */
#ifndef LOCKSTEP_CLI_SHARDS_REPAIR_INTERNAL_H
#define LOCKSTEP_CLI_SHARDS_REPAIR_INTERNAL_H

#include "admin/cluster_link.h"
#include "node/repair/repair_state.h"
#include "node/repair/repair_torn.h"
#include "tools/common/moving.h"
#include "tools/shards/repair.h"

enum { PATIENCE_S = 30, LOOK_US = 50000 };

/* A node of the cluster, and what it has said of the shard. */
struct witness {
    uint32_t id;
    struct cluster_link link;
    bool answers, is_member, has_copy;
    struct repair_copy copy;
    struct repair_progress progress;
    struct repair_record record;
    bool is_unfinished;
};

struct repair {
    const struct shard_client *client;
    struct directory directory;
    const struct directory_group *shard;
    struct witness witnesses[ROSTER_NODES_MAX];
    uint32_t witness_count;
    const struct witness *latest; /* the one with the latest record */
};

/* repair_nodes.c */
void repair_survey(struct repair *repair, const char *name);
/* Sends a command whose arguments are numbers, and perhaps some bytes behind them. */
enum cluster_outcome witness_ask(struct witness *witness, const char *command, const uint64_t *numbers, uint32_t count,
                                 const struct span *bytes, struct resp_value *out);
/* Asks it again about that shard. */
enum cluster_outcome witness_look(struct witness *witness, uint32_t group);
/* Asks all that have answered about another group. False: none leads it. `leader` and `latest`, which has
 * that group's latest record, are copies whose links are of no use. */
bool repair_look_at(struct repair *repair, uint32_t group, struct witness *leader, struct witness *latest);
/* Chooses the new members for so much data, `source` first if it can be one. Returns the first. */
struct witness *repair_choose_members(struct repair *repair, const struct witness *source, uint64_t bytes,
                                      struct repair_wish *out);

/* Records a repair through its first member, whose `record` then is that one. */
void repair_record(struct witness *first, const struct repair_wish *wish, const char *name);
const char *repair_name_of(const struct repair *repair, uint32_t group);

/* repair_partner.c */
/* Settles the slots, and tells the operator of those that the state lacks. Returns the shard's partner in a transfer if
 * that has no leader either, and so must be repaired too; otherwise NULL. */
const struct directory_group *repair_plan_slots(struct repair *repair, const struct revival *revival, bool is_empty,
                                                struct repair_slots *out);
/* Once the repair is recorded: sees to it that the partner's edge is still the planned one, and stays so. */
void repair_hold_partner(struct repair *repair, const struct revival *revival, const struct repair_slots *slots,
                         const struct directory_group *lost, const struct repair_wish *own);

/* repair_source.c. The shard's revivals keep their history of transactions. */
/* The copy that has got furthest, and its tail. NULL: no node has a copy. */
struct witness *repair_best_copy(struct repair *repair, struct buffer *tail);
struct revival *repair_revive_copy(struct repair *repair, struct witness *source, struct span tail);
struct revival *repair_revive_backup(struct repair *repair, char **paths, int count, struct secret *secret);
struct revival *repair_revive_default(struct repair *repair);
/* Gives the search what is left of a group's log. Returns from when on that is complete; INT64_MAX: no node has it. */
int64_t repair_search_log(struct repair *repair, uint32_t group, struct torn_search *search);

#endif
