/* The group that runs the service of a front: `names` for etcd and DNS, and `mqtt` for MQTT.
 *
 * A front that needs the group looks for it in the directory. If there is none, it asks `default` to create it, with
 * the voters of `default` as members. Several nodes may ask at once; one of them succeeds. A group of that name that an
 * operator has created is used as it is. */
#ifndef LOCKSTEP_ACCESS_SERVICE_GROUP_H
#define LOCKSTEP_ACCESS_SERVICE_GROUP_H

#include "access/access.h"

struct service_group_kind {
    const char *name, *service;
    const char *option; /* that chooses the protocol: "--etcd-protocol" */
};

struct service_group {
    bool exists;
    bool is_unneeded;  /* while the owner sets this, a group that was dropped is not created again */
    uint32_t number;   /* 0 while it does not */
    char absence[256]; /* why not, as a sentence for clients */

    const struct service_group_kind *kind;
    const char *protocol;
    char elsewhere[128];
    uint64_t changes; /* node_group_changes, when the directory was last searched */
    bool searched, asking;
    bool has_existed;
    int64_t again_ns;
};

/* Can such a group run the protocol of that name? */
bool service_group_takes_protocol(const char *name);
/* `kind` and `protocol` are borrowed; with NULL a new group gets the protocol of `default`. The struct must stay in
 * place. */
void service_group_init(struct service_group *group, const struct service_group_kind *kind, const char *protocol);
/* In each turn of the front, after access_turn. It may hand something in. */
void service_group_turn(struct service_group *group, struct access *access);
int64_t service_group_next_ns(const struct service_group *group);

/* NULL if asks for `number` can begin at this node now, whether it hosts the group or not. Else a sentence. */
const char *service_group_unreachable(const struct service_group *group, struct access *access);
/* For code that only uses the group: its number, or 0 if the directory has none that runs the service. */
uint32_t service_group_find(const struct service_group_kind *kind, const struct node *node);

/* ---- the group of the name service ---- */

#define NAMES_GROUP "names"
extern const struct service_group_kind names_group_kind;

#endif
