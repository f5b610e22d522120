/* The file that `etcdctl snapshot save` gets from lockstep, and that `lockstep restore` reads. It is not etcd's format.
 *
 *     file    =  ETCD_SNAPSHOT_MAGIC, u32 number of nodes, i64 revision, records, zeros, SHA-256 of all before it
 *     record  =  u8 kind, u32 size, that many bytes
 *
 * A record holds some keys or some leases, as in the answers of the name service (service/names/names_answer.h). The
 * keys are those of one revision. The leases are listed afterwards, so one that has ended meanwhile is missing. The
 * zeros fill the file up to a multiple of ETCD_SNAPSHOT_BLOCK, which etcdctl demands. */
#ifndef LOCKSTEP_PROTO_ETCD_SNAPSHOT_H
#define LOCKSTEP_PROTO_ETCD_SNAPSHOT_H

#define ETCD_SNAPSHOT_MAGIC "lockstep etcd 1\n"

enum {
    ETCD_SNAPSHOT_MAGIC_SIZE = sizeof ETCD_SNAPSHOT_MAGIC - 1,
    ETCD_SNAPSHOT_HEAD_SIZE = ETCD_SNAPSHOT_MAGIC_SIZE + 12,
    ETCD_SNAPSHOT_RECORD_HEAD_SIZE = 5,
    ETCD_SNAPSHOT_BLOCK = 512,
};

enum etcd_snapshot_record { ETCD_SNAPSHOT_KEYS = 1, ETCD_SNAPSHOT_LEASES };

#endif
