/* The forms in which values travel while a group may have a member of release 1.0 (front/resp/tx/tx_loans.h).
 *
 * That release has loans with records of an old form, but only between shards, and only for declared keys. Otherwise
 * values travel as *dumps*: whole, as DUMP writes them, and to the last group, which hosts all commands. The parcels of
 * dumps have no needs and no marks (service/kv/tx/tx_words.h). */
#ifndef LOCKSTEP_UPGRADE_FRONT_LOANS_H
#define LOCKSTEP_UPGRADE_FRONT_LOANS_H

#include "front/resp/tx/tx_loans.h"
#include "service/directory/directory_keys.h"
#include "service/directory/directory_transfers.h"
#include "upgrade/access_keyspace.h"

/* A transaction asks when it begins, and keeps to that even if the level rises meanwhile. */
static inline bool upgrade_lacks_records(struct front *front)
{
    return !known_group_has_level(&front->access, 0, LEVEL_RECORDS);
}

static inline bool upgrade_is_outside_shards(void *front, struct span key)
{
    uint32_t group = front_group_of_key(front, key);
    return group != 0 && directory_shard_of(node_directory(((struct front *)front)->node), group) == NULL;
}

static inline bool upgrade_needs_dumps(const struct coordinator *coordinator, struct span commands)
{
    if (!coordinator->lacks_records)
        return false;
    bool needs = !front_is_divided(coordinator->front) || loans_may_want(commands);
    for (struct command command; !needs && command_next(&commands, &command);) {
        command = command_innermost(command);
        needs = (command.flags & TRANSACTION_LOCAL) == 0 &&
                command_find_key(&command, upgrade_is_outside_shards, coordinator->front, &(struct span){0});
    }
    return needs;
}

/* The flags that such a job's step has in the place of these. A host that may want more can do with an excerpt of a
 * long queue (service/kv/tx/tx_excerpt.h). */
static inline uint32_t upgrade_step_flags(const struct coordinator *coordinator, uint32_t flags)
{
    if (!coordinator->loans->has_dumps)
        return coordinator->lacks_records ? flags & ~(uint32_t)TX_RECORDS : flags;
    bool lends_excerpts = (flags & TX_LEND) != 0 && coordinator->whole.size > 0;
    return (flags & ~(uint32_t)(TX_LOANS | TX_RECORDS | TX_MAY_KEEP)) | (lends_excerpts ? TX_MAY_WANT : 0u);
}

#endif
