/* Composes the commands of the name service (names.h). Each is appended to a buffer, as ask.command and node_read_local
 * take it. The service checks all of it, so a front passes on what its client has sent.
 *
 * Numbers are little-endian, and `bytes` is a u32 size and that many bytes. The one argument of each command is:
 *
 *     KV            perhaps u8 NAMES_LONG_LISTS, operation
 *     COMPACT       i64 revision
 *     LEASE_GRANT   i64 id, i64 ttl
 *     LEASE_REVOKE  i64 id, and perhaps i64 revision
 *     LEASE_RENEW   i64 id
 *     LEASE_TIME    i64 id, i64 1 for its keys or 0
 *     LEASES        empty
 *     STATUS        empty
 *     EVENTS        u8 flags, i64 from, u32 size of the piece, bytes key, bytes end, and perhaps i64 skip
 *     LOAD          i64 revision, then any number of kv (names_answer.h)
 *     PIECE         i64 revision, u32 number, and what follows the kind of a RANGE
 *     SIGNERS       empty, or a public key
 *     PROLONG       i64 wall time, then for any number of tokens: i64 id, i64 wall time of its end
 *     TOKEN_END     i64 id
 *
 *     operation  =  u8 kind, then for
 *         RANGE     u8 flags, u8 order, u8 target, bytes key, bytes end, i64 limit, i64 revision, 4 i64 of the filters
 *         PUT       u8 flags, bytes key, bytes value, i64 lease
 *         DELETE    u8 flags, bytes key, bytes end
 *         TXN       u32 compares, u32 successes, u32 failures, and then all of these
 *     compare    =  u8 target, u8 relation, bytes key, bytes end, i64 number, bytes value
 *     note       =  i64 oldest, i64 newest, bytes next; notes follow the outermost operation
 *
 * Flags are the booleans of the struct, the first in the lowest bit. */
#ifndef LOCKSTEP_SERVICE_NAMES_NAMES_REQUEST_H
#define LOCKSTEP_SERVICE_NAMES_NAMES_REQUEST_H

#include "service/names/names.h"

/* ---- commands of one piece; false: the heap is full, and the buffer is as it was ---- */

bool names_compose_range(struct buffer *out, const struct names_range *range);
bool names_compose_put(struct buffer *out, const struct names_put *put);
bool names_compose_delete(struct buffer *out, const struct names_delete *deletion);
bool names_compose_compact(struct buffer *out, int64_t revision);
/* With an id of 0 the service chooses one. */
bool names_compose_lease_grant(struct buffer *out, int64_t id, int64_t ttl);
bool names_compose_lease_revoke(struct buffer *out, int64_t id);
/* Fails if one of the lease's keys was put after that revision, at which the user's rights on them were judged. */
bool names_compose_lease_revoke_as_of(struct buffer *out, int64_t id, int64_t revision);
bool names_compose_lease_renew(struct buffer *out, int64_t id);
bool names_compose_lease_time(struct buffer *out, int64_t id, bool keys);
/* A lease with its keys, and all leases, in pieces. `next` is empty at first, and then what names_take_next finds
 * behind the last piece. Each piece shows its own moment, so only what is there all the time is sure to be listed.
 * Nothing is listed twice. */
bool names_compose_lease_keys_from(struct buffer *out, int64_t id, struct span next);
bool names_compose_leases_from(struct buffer *out, struct span next);
bool names_compose_status(struct buffer *out);
bool names_compose_events(struct buffer *out, const struct names_watch *watch);
/* The range's own `revision` is ignored. The answer is NAMES_COMPACTED once that moment cannot be read any more. */
bool names_compose_piece(struct buffer *out, const struct names_range *range, struct names_moment moment);
bool names_compose_compare(struct buffer *out, const struct names_compare *compare);
/* `command` holds one Txn, and nothing else. It takes a note for each compare that has an end, in their order. */
bool names_add_note(struct buffer *command, const struct names_compare_note *note);
/* `added` is empty in a read. Below LEVEL_STEPS the answer is NAMES_MALFORMED. */
bool names_compose_signers(struct buffer *out, struct span added);
bool names_compose_prolong(struct buffer *out, int64_t wall_ns, struct span uses);
bool names_compose_token_end(struct buffer *out, uint64_t id);

/* ---- commands of several pieces ----
 *
 *     struct names_writer writer = names_begin_kv(&command);
 *     names_write_txn(&writer, &(struct names_txn){.compares = 1, .successes = 1});
 *     names_write_compare(&writer, &compare);
 *     names_write_put(&writer, &put);
 *     if (names_end(&writer))
 *         ask.read = !writer.writes; */

struct names_writer {
    struct buffer *out;
    size_t start; /* of the command in the buffer */
    bool failed;  /* the heap was full */
    bool writes;  /* it has a Put or a delete, in any branch */
};

/* Exactly one operation follows. A nested Txn stands in its parent's list, followed at once by all its own parts. */
struct names_writer names_begin_kv(struct buffer *out);
/* Before that operation, from LEVEL_STEPS on: NAMES_TXN_OPS_MAX does not apply. */
void names_write_long_lists(struct names_writer *writer);
void names_write_range(struct names_writer *writer, const struct names_range *range);
void names_write_put(struct names_writer *writer, const struct names_put *put);
void names_write_delete(struct names_writer *writer, const struct names_delete *deletion);
void names_write_txn(struct names_writer *writer, const struct names_txn *txn);
void names_write_compare(struct names_writer *writer, const struct names_compare *compare);

/* For an import: sets keys with the revisions, versions and leases that they had elsewhere, and replaces those that
 * exist. The leases must have been granted. A kv of version 0 removes its key, and any other needs
 * 0 < create_revision <= mod_revision <= revision < 2^62.
 *
 * There are no events. Instead the revision rises above `revision`, and the history is compacted there, so every
 * watcher is told to read anew. If `revision` is below the present one the answer is NAMES_COMPACTED, so a load that
 * arrives late overwrites nothing. */
struct names_writer names_begin_load(struct buffer *out, int64_t revision);
void names_write_kv(struct names_writer *writer, const struct names_kv *kv);

/* False: the heap was full, and the buffer is as it was before the command. */
bool names_end(struct names_writer *writer);

/* The one argument of a composed command, for access_read_here. */
static inline struct span names_argument(struct span command)
{
    size_t head = COMMAND_HEADER_SIZE + ARGUMENT_HEADER_SIZE;
    return span_of(command.data + head, command.size - head);
}

#endif
