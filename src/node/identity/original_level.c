/* The level at which a cluster of one began, when its node has lost the file identity and has nobody to ask.
 *
 * A group without a checkpoint executes its log from that level on, and might get other results at another. It also
 * matters if all groups have checkpoints, because new groups begin at it and it decides which groups FLUSHALL covers.
 *
 * The inventory has a copy, unless an older build wrote it. A checkpoint gives only an upper bound, since levels never
 * fall, so it settles the question only if it has the oldest level. The log's level commands name the new level and
 * not the former one. In all other cases the operator must state the level, and the node does not start before. */
#include <stdio.h>

#include "node/identity/identity_internal.h"
#include "node/kernel/node_first_level.h"

static uint32_t lowest_checkpoint_level(const struct opening *opening)
{
    uint32_t level = LEVEL_NEWEST;
    for (uint32_t i = 0; i < opening->node->member_count; i++) {
        const struct restoring *restoring = &opening->restoring[i];
        if (restoring->has_state && restoring->member->sessions.level < level)
            level = restoring->member->sessions.level;
    }
    return level;
}

static void begin_at(struct opening *opening, uint32_t level)
{
    struct node *node = opening->node;
    opening->identity.birth_level = node->identity.birth_level = level;
    for (uint32_t i = 0; i < node->member_count; i++)
        if (!opening->restoring[i].has_state)
            node->members[i]->sessions.level = member_first_level(node->members[i]);
}

static bool has_data(const struct opening *opening)
{
    for (uint32_t i = 0; i < opening->node->member_count; i++)
        if (opening->restoring[i].has_state)
            return true;
    return opening->stranger_count > 0;
}

/* Only the log tells a new directory from one that has lost its identity before its first checkpoint. */
static int judge_stated_level(struct opening *opening)
{
    uint32_t stated = opening->node->options->original_level, most = opening->original_level_max;
    if (!has_data(opening)) {
        begin_at(opening, LEVEL_NEWEST);
        return 0;
    }
    if (stated == 0) {
        snprintf(opening->why, opening->why_size,
                 "the file identity is missing or damaged, and no other file tells at which level the cluster began. "
                 "Put it back from a copy; or start once with --original-level N, where N (1 to %u) is the highest "
                 "level of the program that created the cluster",
                 (unsigned)most);
        return ERROR_CORRUPT;
    }
    if (stated > most) {
        snprintf(opening->why, opening->why_size,
                 "--original-level is %u, but this cluster began at level %u or below; give the highest level of the "
                 "program that created it",
                 (unsigned)stated, (unsigned)most);
        return ERROR_INVALID;
    }
    node_find(opening->node, "its cluster began at level %u, as stated by --original-level", (unsigned)stated);
    return 0;
}

void node_recall_original_level(struct opening *opening)
{
    uint32_t copy = opening->node->inventory.birth_level, stated = opening->node->options->original_level;
    uint32_t most = lowest_checkpoint_level(opening);
    if (most == LEVEL_OLDEST) {
        begin_at(opening, LEVEL_OLDEST);
    } else if (copy >= LEVEL_OLDEST && copy <= most) {
        begin_at(opening, copy);
    } else {
        /* Reading the log may execute a part of it, but only in memory, which a refusal discards. */
        begin_at(opening, stated >= LEVEL_OLDEST && stated <= most ? stated : most);
        opening->original_level_max = most;
        opening->judge = judge_stated_level;
    }
}
