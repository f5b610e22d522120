/* A SHARD command on its way to becoming goals. Private to shard_change.c and shard_ranges.c.
 * The functions that return false or NULL have written an error's text to `why`. */
#ifndef LOCKSTEP_FRONT_SHARDS_SHARD_REQUEST_H
#define LOCKSTEP_FRONT_SHARDS_SHARD_REQUEST_H

#include "front/resp/shards/shards.h"

#define SHARD_NO_MEMORY "OOM no memory left to hold the request"

struct shard_request {
    struct front_call *call;
    struct node *node;
    struct placement_cluster cluster;
    struct buffer goals;
    char why[400];
};

/* shard_change.c */
bool shard_refuse(struct shard_request *request, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* Without bytes the goal is deleted. */
bool shard_put(struct shard_request *request, enum goal_kind kind, uint32_t number, const void *value, size_t size);
bool shard_put_number(struct shard_request *request, enum goal_kind kind, uint32_t number, uint64_t value);
bool shard_delete_all(struct shard_request *request, enum goal_kind kind);
/* That of `default`. */
uint32_t shard_level(const struct shard_request *request);
/* The shard that the word at that place names. */
const struct placement_group *shard_named(struct shard_request *request, uint32_t place);

/* shard_ranges.c */
bool shard_split(struct shard_request *request);
bool shard_merge(struct shard_request *request);
bool shard_together(struct shard_request *request);
bool shard_apart(struct shard_request *request);
bool shard_cancel(struct shard_request *request);

#endif
