/* What a partial backup lacks: the shards that were down when its point was made. */
#ifndef LOCKSTEP_CLI_BACKUP_LACKS_H
#define LOCKSTEP_CLI_BACKUP_LACKS_H

#include <string.h>

#include "service/directory/directory.h"

struct lacked_shard {
    uint32_t group;
    char name[DIRECTORY_TEXT_SIZE_MAX + 1];
    struct directory_shard shard;
    bool has_state;   /* the backup has an earlier state of it, */
    int64_t since_ns; /* which is that of this time; 0: of its checkpoint, whose time is not known */
};

static inline struct lacked_shard lack_of(const struct directory_group *shard)
{
    struct lacked_shard lack = {.group = shard->number, .shard = shard->shard};
    memcpy(lack.name, shard->name, sizeof lack.name);
    return lack;
}

struct lacks_text {
    char text[1024];
};
/* "slots 0 to 8191 (shard-1) from 2027-01-31T14:05:09.250Z on". Of many, it names the first and counts the others. */
struct lacks_text lacks_text(const struct lacked_shard *lacks, uint32_t count);

#endif
