/* Streams in RDB. Lists are counted by a length; an id is two lengths, a raw id 16 bytes, the highest first; a time is
 * an i64. What is marked 2 is there from RDB_STREAM_2 on, and so on.
 *
 *   stream   = nodes, head, groups; 4: seconds and count of iids to keep, producers, iids added, duplicates found
 *   node     = a string with a raw id, the base; a listpack: living entries, deleted ones, count, names, 0, entries
 *   entry    = flags, ms and sequence above the base, (values | count, names and values), count of all these
 *   head     = entries, last id; 2: first id, greatest deleted id, entries ever added
 *   group    = name, delivered id; 2: entries read; pending: (raw id, time, deliveries)..., consumers;
 *              5: raw ids of the pending entries that are released
 *   consumer = name, time seen; 3: time active; raw ids of its pending entries
 *   producer = name, (iid, id)... */
#ifndef LOCKSTEP_SERVICE_KV_DUMP_RDB_STREAM_H
#define LOCKSTEP_SERVICE_KV_DUMP_RDB_STREAM_H

#include "service/kv/dump/rdb_value.h"

enum { RDB_ENTRY_DELETED = 1, RDB_ENTRY_SAME_NAMES = 2, RDB_RAW_ID_SIZE = 16 };

void rdb_read_stream(struct rdb_reading *reading);

/* RDB_STREAM_2, unless the stream holds something that only RDB_STREAM_5 can say. */
unsigned rdb_stream_tag(const struct items *row);
/* Leaves out the iids that have expired by `now_ms`. It gives up once the buffer holds more than `size_max` bytes. */
void rdb_write_stream(struct rdb_writer *writer, const struct items *row, unsigned tag, int64_t now_ms,
                      size_t size_max);
/* Its parts, for who writes a stream in pieces. The first takes the entries of one node from the walk, and returns
 * false at its end. `for_7` is as for rdb_packer_begin. The last includes the producers. */
bool rdb_write_stream_node(struct rdb_writer *writer, bool for_7, struct stream_walk *walk);
void rdb_write_stream_head(struct rdb_writer *writer, const struct items *row, unsigned tag);
void rdb_write_stream_groups(struct rdb_writer *writer, const struct items *row, unsigned tag, int64_t now_ms);
/* What stands before the groups in a stream of that tag that never had an entry. */
void rdb_write_stream_unused(struct rdb_writer *writer, unsigned tag);

#endif
