/* The state of the service of kv_groups.h, which its two files share. */
#ifndef LOCKSTEP_SERVICE_DIRECTORY_KV_GROUPS_STATE_H
#define LOCKSTEP_SERVICE_DIRECTORY_KV_GROUPS_STATE_H

#include "contract/level.h"
#include "service/directory/kv_groups.h"
#include "service/directory/kv_groups_seats.h"

#define KV_GROUPS_NO_MEMORY "OOM no memory left for the directory of groups"
enum { WHY_SIZE = 192 };

struct kv_groups {
    const struct group_spec *spec; /* borrowed */
    const uint32_t *followers;     /* borrowed */
    uint32_t follower_count;
    struct kv_groups_seats seats;
    void *kv;
    struct directory directory;
    struct buffer bytes;  /* of the directory */
    struct buffer frozen; /* the same as of checkpoint_begin */
    bool frozen_written;
    bool restoring, passing; /* passing: all that follows is kv's */
    struct buffer head;      /* while it is restored */
};

static inline bool has_one_keyspace(const struct delivery *delivery)
{
    return delivery->level == 0 || delivery->level >= LEVEL_ONE_KEYSPACE;
}

/* kv_groups_change.c. Is it a command of the directory? The second executes one that changes it. */
bool kv_groups_has_command(const struct delivery *delivery);
void kv_groups_change(struct kv_groups *self, const struct delivery *delivery, struct buffer *reply);

#endif
