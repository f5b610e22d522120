/* The cluster into which an etcd is imported. */
#ifndef LOCKSTEP_CLI_MOVING_ETCD_ETCD_TARGET_H
#define LOCKSTEP_CLI_MOVING_ETCD_ETCD_TARGET_H

#include "tools/moving/etcd/etcd_link.h"

enum { ETCD_LOAD_KEYS_MAX = 4096 };

struct etcd_target {
    struct etcd_link link;
    int64_t revision; /* the highest that has been seen, here or in the source */

    Mvccpb__KeyValue *kvs[ETCD_LOAD_KEYS_MAX]; /* of the next load */
    size_t count, bytes;
};

/* What a cluster holds, at one instant. */
struct etcd_census {
    uint64_t cluster_id;
    int64_t revision, keys;
};

/* A range from this to this has all keys. */
ProtobufCBinaryData etcd_all_keys(void);
/* Of either cluster. Counting the keys takes time, and without it the count is 0. */
struct etcd_census etcd_census(struct etcd_link *link, bool counts);
Etcdserverpb__LeaseLeasesResponse *etcd_leases(struct etcd_link *link);
/* It may exist already. */
void etcd_grant(struct etcd_link *link, int64_t id, int64_t ttl);
/* All keys, and these leases. */
void etcd_delete_all(struct etcd_link *link, const Etcdserverpb__LeaseLeasesResponse *leases);
/* To the addresses of this process (admin/addresses.h). */
struct etcd_link etcd_link_to_cluster(int64_t patience_ns);

/* Makes sure that it is lockstep, and empty. With `replace` it deletes all keys and leases. */
void etcd_target_open(struct etcd_target *target, struct etcd_census source, bool replace, int64_t patience_ns);
/* Adds a key to the next load, or with version 0 its deletion. It is borrowed until the next flush. */
void etcd_target_add(struct etcd_target *target, Mvccpb__KeyValue *kv);
/* Loads what has been added. Afterwards the cluster's revision is above that one. */
void etcd_target_flush(struct etcd_target *target, int64_t revision);

#endif
