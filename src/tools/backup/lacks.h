/* What a partial backup lacks: the shards that were down when its point was made. */
#ifndef LOCKSTEP_CLI_BACKUP_LACKS_H
#define LOCKSTEP_CLI_BACKUP_LACKS_H

#include <string.h>

#include "service/directory/directory_transfers.h"

struct lacked_shard {
    uint32_t group;
    char name[DIRECTORY_TEXT_SIZE_MAX + 1];
    struct directory_shard shard;
    bool has_state;   /* the backup has an earlier state of it, */
    int64_t since_ns; /* which is that of this time; 0: of its checkpoint, whose time is not known */
};

/* Its slots include those that it is receiving. */
static inline struct lacked_shard lack_of(const struct directory *directory, uint32_t group)
{
    const struct directory_group *listed = directory_find_number(directory, group);
    const struct directory_transfer *transfer = directory_transfer_of(directory, group);
    struct lacked_shard lack = {.group = group, .shard = listed->shard};
    memcpy(lack.name, listed->name, sizeof lack.name);
    if (transfer != NULL && (transfer->first_slot < lack.shard.first_slot || lack.shard.end_slot == 0))
        lack.shard.first_slot = transfer->first_slot;
    if (transfer != NULL && transfer->end_slot > lack.shard.end_slot)
        lack.shard.end_slot = transfer->end_slot;
    return lack;
}

struct lacks_text {
    char text[1024];
};
/* "slots 0 to 8191 (shard-1) from 2027-01-31T14:05:09.250Z on". Of many, it names the first and counts the others. */
struct lacks_text lacks_text(const struct lacked_shard *lacks, uint32_t count);
/* "slots 0 to 8191", or "slots 0 to 8191 for the prefix "jobs:"". */
struct lacks_text slots_text(const struct key_prefix *prefix, uint32_t first_slot, uint32_t end_slot);

#endif
