/* What a node makes of its maxmemory, and what it needs beside its data. */
#ifndef LOCKSTEP_NODE_NODE_MAXMEMORY_H
#define LOCKSTEP_NODE_NODE_MAXMEMORY_H

#include <stdbool.h>
#include <stdint.h>

#include "service/row_contents.h"

struct node;

/* For node_memory, in place of a maxmemory: keys are evicted before the memory is full, where their policy allows. */
#define NODE_EVICTS_WHEN_FULL UINT64_MAX
/* The same for a policy that spares some keys. It is no cache, so its data may go to disk, and fill that first. */
#define NODE_EVICTS_SOME_WHEN_FULL (UINT64_MAX - 1)

struct node_maxmemory {
    uint64_t wanted;      /* as node_memory was last told; 0: no limit, or one of the two above */
    uint64_t held;        /* what is in force: lower if the node has too little memory for that; 0: no limit */
    uint64_t uncounted;   /* of node_data_bytes: the data of the groups `names` and `mqtt`. The rest is keys */
    uint64_t keys_max;    /* what the memory for data leaves to keys now, whatever maxmemory says; 0: no limit */
    uint64_t logical_max; /* the same with what the disk takes of values like the present ones */
};
struct node_maxmemory node_maxmemory(const struct node *node);
/* From now on the node's grants name this limit of a service's data (contract/memory.h), and not that of its groups'
 * specifications. 0: no limit. */
void node_limit_services(struct node *node, uint64_t bytes);

/* The most data that a group may ever have, as its log says. A cap counts (memory/node_cap.c). 0: not known. */
struct node_shares {
    uint64_t group_bytes;    /* what its members allow together */
    uint64_t own_bytes;      /* what this node allows */
    uint64_t disk_bytes;     /* 0, or the limit of the logical bytes; the two above then limit `resident_bytes` */
    uint64_t own_disk_bytes; /* what this node allows of that */
    uint64_t resident_bytes, coolable_bytes;
    bool refuses; /* writes have been refused for lack of room, and no room has been made since */
    /* The rest is for the groups `names` and `mqtt` (memory/node_services.c). */
    bool is_service;
    uint64_t reserve_bytes;
    uint64_t limit_bytes;   /* the most that it can get beside the present data of the other groups */
    uint64_t history_bytes; /* of its data; they give way before it refuses anything */
    struct row_contents contents;
};
struct node_shares node_shares(const struct node *node, uint32_t group);

/* Is the node's data more than an eighth over its share? Commands that may pass their group's bound must wait then. */
bool node_is_overfull(const struct node *node);

/* The second copies that splits have made (memory/node_surplus.c). */
struct node_surplus {
    uint64_t duplicate_bytes; /* of node_data_bytes */
    uint64_t bytes;           /* the same with those that are dropped, but that a restart would load again */
    uint64_t budget_bytes;    /* the most that data and surplus may take together; 0: no limit */
};
struct node_surplus node_surplus(const struct node *node);
/* A copy that is made from a hosted group's checkpoint and log passes through the most data that those hold. True if
 * that is much more than the group has now. */
bool node_data_has_shrunk(const struct node *node, uint32_t group);

/* For a twin that this node hosts (memory/node_twins.c). May it go on with what its parent has executed? */
bool node_twin_has_room(const struct node *node, uint32_t heir);
/* May it take the heir's next command from other nodes? If `checkpoint_bytes` is not 0, a checkpoint of that size. */
bool node_twin_can_receive(const struct node *node, uint32_t heir, uint64_t checkpoint_bytes);
/* Would a checkpoint of that size stop the node now, but not once other groups have dropped each other's keys? */
bool node_twin_awaits_other_split(const struct node *node, uint32_t heir, uint64_t checkpoint_bytes);
/* Does its parent hold none of the heir's keys here? A checkpoint with only those keys may then be fetched. */
bool node_twin_parent_has_shed(const struct node *node, uint32_t heir);
/* For a hosted group: has it the keys of another group too? */
bool node_holds_duplicates(const struct node *node, uint32_t group);

#endif
