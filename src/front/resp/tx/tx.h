/* Transactions that stay open or span groups, at the front (service/kv/tx/tx.h has the protocol).
 *
 *     defer.c         ordinary requests that met one
 *     coordinator.c   a transaction's life at the front, and its turns
 *     tx_move.c       submitting its steps
 *     tx_hear.c       their answers
 *     tx_reply.c      the answer to the client
 *     tx_outcome.c    telling the groups the outcome
 *     tx_plan.c       from commands to steps
 *     tx_span.c       commands over several shards, as transactions by themselves
 *     tx_stages.c     those of them that have GUARD, or commands for all groups
 *     tx_whole.c      such commands; scripts over several shards are in drive/
 *     stretch.c       pipelines over several shards
 *     batch.c         those as transactions, of several connections together
 *     tx_cut.c        commands that are executed key by key
 *     tx_read.c       MGET and EXISTS over several shards, without locks
 *     tx_commands.c   TX.BEGIN TX.COMMIT TX.ABORT TX.ENLIST, and the commands between them
 *     tx_once.c       a whole one under ONCE, and ONCE.ACK of its token
 *     tx_operate.c    TX.LIST TX.RESOLVE; figures; what GROUP.DROP must see to
 *     outside.c       outside participants (outside.h) */
#ifndef LOCKSTEP_FRONT_TX_TX_H
#define LOCKSTEP_FRONT_TX_TX_H

#include "front/resp/core/front_internal.h"
#include "service/kv/tx/tx_words.h"

/* defer.c */
/* Hears the answer to a slot. True: it is not for the client. */
bool defer_hears(struct connection *connection, uint32_t sequence, const struct answer *answer);
/* After any answer to a connection that has deferred requests. */
void defer_go_on(struct connection *connection);
/* The connection has waited for space in the reserve, and it is its turn. */
void defer_resume(struct connection *connection);

/* coordinator.c */
/* `requested`: clients have handed something in since the last one. */
void tx_turn(struct front *front, bool requested);
int64_t tx_next_ns(const struct front *front);
/* The connection has ended, or is reset: its transaction is aborted. */
void tx_abandon(struct connection *connection);
void tx_free_all(struct front *front);

/* tx_commands.c */
front_control front_tx_begin, front_tx_commit, front_tx_abort, front_tx_enlist;
/* Of a connection that has said TX.BEGIN: is that command a matter of its transaction? */
bool tx_takes(const struct front_call *call);
front_control tx_command;
/* A command was turned away: as after MULTI, an open transaction will not commit. */
void tx_refused(struct connection *connection);

/* drive/drive_memory.c */
/* Is it a script, alone or wrapped, that needed several shards when this node last ran it? */
bool tx_script_has_strayed(const struct front_call *call);

/* tx_span.c */
/* Whether the call may need keys of several groups, and is to run as a transaction by itself. */
bool tx_spans(const struct front_call *call);
/* The same for an encoded command. */
bool tx_command_spans(const struct directory *directory, struct span command);
/* Runs such a call. */
front_control tx_span_call;
/* The same for the EXEC, alone or under ONCE, that is encoded in `command`. */
enum front_outcome tx_span_encoded(struct front_call *call, struct span command);
/* Runs an encoded command as a transaction, and answers the slot as the node would. The slot is of the kind
 * SLOT_UPDATE or SLOT_ERRAND, and nothing else of its connection is with the node. Returns NULL, and then the caller
 * counts the request as pending; or an error's text, and then nothing was begun. A blocking command does not wait. */
const char *tx_span(struct connection *connection, uint32_t sequence, struct span command);
/* The same for a command whose script has strayed from its shard (drive/drive.h). */
const char *tx_span_driven(struct connection *connection, uint32_t sequence, struct span command);
/* Like errand_ask, as one transaction over the groups that the command needs. The errand keeps only its first part,
 * which gets the answer. The connection must have no transaction. */
enum front_outcome errand_transact(struct front_call *call, front_control *then);

/* stretch.c */
/* May the call begin or join a stretch? */
bool stretch_takes(const struct front_call *call, uint32_t group);
enum front_outcome stretch_add(struct front_call *call, uint32_t group);
/* For a suitable command while a stretch gathers: it joins the stretch, or waits until that is answered. */
front_control stretch_join;
enum stretch_way {
    STRETCH_BATCHED,   /* it waits for a batch */
    STRETCH_SCATTERED, /* the caller submits all its commands at once: an ablation */
    STRETCH_IN_TURN,   /* the caller submits them, and waits for the answers at each change of shard */
};
/* When nothing of the connection is with the node: decides how the stretch that has gathered is to run. */
enum stretch_way stretch_run(struct connection *connection);

/* batch.c */
/* Parks a connection whose stretch is ready, until a batch takes it. */
void batch_await(struct connection *connection);
/* The batch that the connection has begun has to be repeated. */
void batch_note_conflict(const struct connection *first);
/* Takes the answer to the batch that the connection has begun. The connection may be freed by that. */
void batch_hear(struct connection *first, const struct answer *answer);

/* tx_once.c */
/* Whether an ONCE.ACK whose key belongs to that group may name a token that another group has recorded. */
bool tx_ack_may_span(const struct front_call *call, uint32_t group);
enum front_outcome tx_ack(struct front_call *call, uint32_t group);

/* tx_operate.c */
front_plain front_tx_list;
front_control front_tx_resolve;
/* Lines of INFO. */
void tx_print_info(struct front *front, struct buffer *out);
/* A comma and a member of LOCKSTEP STATUS: some that have lasted a second. */
void tx_print_status(struct front *front, struct buffer *out);
/* Of GROUP.DROP: goes on with `drop` unless a transaction needs that group. */
enum front_outcome tx_before_drop(struct front_call *call, uint32_t group, front_control *drop);

/* outside.c */
/* False: no memory. */
bool outside_init(struct front *front);
void outside_free(struct front *front);
void outside_turn(struct front *front);
int64_t outside_next_ns(const struct front *front);
/* NULL, or why that one cannot be enlisted; valid until front->text is used again. */
const char *outside_refusal(struct front *front, struct span name);
/* By its tx_outsider_number. NULL: this node has none. */
const char *outside_name_of(const struct front *front, uint32_t number);
/* What one that was not refused knows that transaction by. */
void outside_reply_id(const struct front *front, uint32_t number, uint32_t home, struct tx_id id, struct buffer *reply);

#endif
