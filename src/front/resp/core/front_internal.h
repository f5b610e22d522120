/* What the front's core offers to its parts (part.h), and the functions of the commands that the front executes.
 *
 *     front.c              making one, accepting, turns
 *     front_kind.c         the same as a host sees every front
 *     front_parts.c        the states and the turns of the parts
 *     front_receive.c      from bytes to commands
 *     connection.c         lists, slots, answers in order, output
 *     connection_accept.c  a connection comes, goes, and is freed
 *     transaction.c        what it has collected since MULTI or WATCH
 *     park.c               requests that wait
 *     stall.c              the core's own reasons for that
 *     front_reserve.c      the memory that clients may take
 *     front_preview.c      what other threads can do for a command
 *     front_resolve.c      a parsed command: its line of the table, its arity
 *     front_absent.c       the reason, if lockstep leaves it out
 *     front_table.c        its function, if the front executes it
 *     front_execute.c      its way: checks, and then to that function or to the node
 *     front_route.c        which group owns its keys
 *     front_key_groups.c   which groups have keys at all
 *     front_level.c        LOCKSTEP RAISE
 *     front_errand.c       how groups are asked before that
 *     front_submit.c       what a command's function uses: encoding, order, refusals
 *     front_wrapper.c      commands that wrap another: ONCE GUARD
 *     front_trial.c        writes that are tried as reads
 *     front_answer.c       an answer of the node: to its slot
 *     front_count.c        what is counted of commands and errors
 *
 * A command of the front is either *plain*: it writes one RESP3 value and may change its connection, wherever it is
 * executed, also inside a transaction; or it *controls* the stream: it may stop it, take slots or talk to the node. */
#ifndef LOCKSTEP_FRONT_FRONT_INTERNAL_H
#define LOCKSTEP_FRONT_FRONT_INTERNAL_H

#include "base/buffer.h"
#include "base/bytes.h"
#include "contract/reply.h"
#include "front/resp/core/connection.h"
#include "front/resp/core/front.h"
#include "front/resp/core/front_preview.h"
#include "front/resp/config/front_tls.h"
#include "front/resp/core/part.h"
#include "front/resp/handover/handover_state.h"
#include "front/resp/info/front_figures.h"
#include "front/resp/listen/listening.h"
#include "front/resp/core/resp_parser.h"
#include "front/resp/core/resp_writer.h"
#include "front/resp/rights/rights.h"
#include "node/node_topics.h"
#include "service/commands.h"
#include "service/kv/kv.h"
#include "service/kv/kv_setting.h"

#define FRONT_REDIS_VERSION "7.2.4"

enum {
    FRONT_ARGUMENTS_MAX = 1 << 20,
    FRONT_PLACES_MAX = 1 << 20, /* connections, those that wait only for their last answers included */
    FRONT_OPS_MAX = OP_END,
    FRONT_GROUPS_MAX = DIRECTORY_GROUPS_MAX + 1,
};

/* A place in the table of connections. */
struct connection_place {
    struct connection *connection; /* NULL: free */
    uint32_t generation;           /* of the connection there, or of the last one; 1 is the first */
    uint32_t next_free;
};

/* What became of a command, for INFO commandstats. */
enum front_fate { FATE_DONE, FATE_FAILED, FATE_REJECTED /* before anything was executed */ };

struct command_figures {
    uint64_t calls, failed, rejected;
    uint64_t nested; /* of `calls`: in a transaction or a script, where a command has no time of its own */
    int64_t time_ns;
    uint64_t *histogram; /* LATENCY_BUCKETS counts: of times up to 2^place microseconds; NULL before the first */
};

/* How often errors began with that word. */
struct error_figure {
    char word[24];
    uint64_t count; /* 0: a free place, and so are those behind it */
};

enum { ERROR_WORDS_MAX = 32 };

enum latency_event { LATENCY_COMMAND, LATENCY_FAST_COMMAND, LATENCY_SYNC, LATENCY_EVENT_COUNT };
enum { LATENCY_SAMPLES = 160, LATENCY_BUCKETS = 32 };

struct latency_series {
    struct latency_sample {
        uint32_t at_s, ms;
    } samples[LATENCY_SAMPLES]; /* the oldest first */
    uint32_t count, ms_max;
};

struct latency {
    uint32_t threshold_ms; /* 0: no events are noted */
    int64_t sync_ns;       /* of the last write of the log that was looked at */
    struct latency_series series[LATENCY_EVENT_COUNT];
};

enum command_log_kind { LOG_OF_SLOW, LOG_OF_REQUESTS, LOG_OF_REPLIES, COMMAND_LOG_KINDS };

struct command_log {
    struct logged_command *youngest, *oldest;
    uint32_t count, count_max;
    int64_t threshold; /* nanoseconds or bytes; a command that reaches it is noted; INT64_MAX: none is */
    uint64_t next_id;
};

/* Values for some of the replicated settings. */
struct shared_settings {
    int64_t values[KV_SETTING_COUNT];
    bool chosen[KV_SETTING_COUNT];
};

/* known_group.marks (front_upkeep.c) */
enum group_mark {
    MARK_INHERITED = 1 << 0,
    MARK_SETTINGS_DIFFER = 1 << 1, /* from those of `default`, at the last look (settings/settings_groups.c) */
    MARK_TELLING = 1 << 2,
    MARK_UNBINDING = 1 << 4, /* front_unbind_in_shards has asked it, */
    MARK_UNBOUND = 1 << 5,   /* and has had an answer or an error */
};

struct front {
    struct heap *heap;
    struct node *node;
    struct node_door door;
    struct front_options options;
    front_plain *(*plain_of)(uint16_t op); /* those of front_table.c */
    front_control *(*control_of)(uint16_t op);
    front_control *dispatch; /* front_dispatch, for a part that lets a command go on after an errand */
    struct request_limits limits;
    char tls_address[288]; /* for clients; "": none */
    int64_t now_ns, wall_ns, started_ns;
    int64_t last_turn_ns; /* during a turn: now_ns of the one before, */
    bool requested;       /* and whether clients have submitted anything since */
    struct front_parts parts;
    struct resp_scratch parse;
    struct buffer value; /* a RESP3 value in the making */
    struct buffer text;  /* the text of one in the making */
    struct buffer other; /* for who needs one more: the command of a local read, an early answer in RESP2 */

    struct connection_place *places;
    uint32_t place_count, place_capacity, free_place; /* free_place: UINT32_MAX is none */
    struct connection_queue queues[LIST_COUNT];
    struct park_queues parked;

    uint16_t memory_flags;     /* enum kv_flag */
    int64_t client_timeout_ns; /* CONFIG timeout; 0: none */
    struct front_counters counters;
    struct command_figures commands[FRONT_OPS_MAX]; /* by op */
    uint64_t takes_long[FRONT_OPS_MAX / 64 + 1];    /* bits, by op */
    struct error_figure error_words[ERROR_WORDS_MAX];
    uint64_t errors;          /* all of them */
    bool error_was_uncertain; /* the last one was INDETERMINATE */
    struct command_log command_logs[COMMAND_LOG_KINDS];
    struct latency latency;
    struct reserve reserve;
    struct listening listening;
    struct rights rights;
    bool script_unclaimed; /* a script has done something that is to be put down to the client of the next reply */
    struct handover handover;
    struct access access;
};

/* The state of a part. Only the part itself calls these, in a function that gives the state its type. */
static inline void *front_state(const struct front *front, enum front_part_number part)
{
    return (char *)(uintptr_t)front + front->parts.front_offsets[part];
}

static inline void *connection_state(const struct connection *connection, enum front_part_number part)
{
    return (char *)(uintptr_t)connection + connection->front->parts.connection_offsets[part];
}

/* The part has work: turns visit it until it is idle again. */
static inline void front_wake(struct front *front, enum front_part_number part)
{
    front->parts.awake |= 1U << part;
}

static inline void front_wake_all(struct front *front)
{
    front->parts.awake = FRONT_PARTS_ALL;
}

/* The part has got a reason to see all commands, or all of that connection (part.h). */
static inline void front_attend(struct front *front, enum front_part_number part)
{
    front->parts.attending |= 1U << part;
}

static inline void connection_attend(struct connection *connection, enum front_part_number part)
{
    connection->attending |= 1U << part;
}

/* All parts see its next command, and the one that minds the lack goes on attending. */
static inline void connection_lack(struct connection *connection, enum lack lack)
{
    connection->lacks |= (uint8_t)lack;
    connection->attending = FRONT_PARTS_ALL;
}

static inline int64_t front_earlier_ns(int64_t one_ns, int64_t other_ns)
{
    return one_ns < other_ns ? one_ns : other_ns;
}

/* Calls the parts that have a function for that moment. */
void connection_tell_parts(struct connection *connection, enum connection_moment moment);

/* One command on its way: its words, and who sent it. */
struct front_call {
    struct front *front;
    struct connection *connection;
    const struct command_spec *spec; /* of the subcommand, if there is one */
    struct resp_command words;       /* the name (and the subcommand's) included */
    const struct preview *preview;   /* of the command as it came; NULL in a transaction */
    uint32_t parts;                  /* those that attend to it */
    uint32_t group;                  /* of its keys, from GATE_GROUP on */
    uint64_t size;                   /* when it is encoded; at GATE_SUBMIT */
    uint16_t flags;                  /* enum kv_flag: those that a gate adds to the connection's */
    bool rejected;                   /* before anything was executed */
    bool collected;                  /* by a transaction, for later */
    uint32_t reply_size;             /* of a reply that was made at once, for COMMANDLOG */
};

static inline struct span call_argument(const struct front_call *call, uint32_t place)
{
    return resp_argument(&call->words, place);
}

/* front_resolve.c */
/* The spec of the words, its subcommand resolved, and its arity checked; NULL: `reply` has the error. */
const struct command_spec *front_resolve(struct front *front, const struct resp_command *words, struct buffer *reply);
/* The same, whatever it wraps. */
const struct command_spec *front_resolve_outer(struct front *front, const struct resp_command *words,
                                               struct buffer *reply);
/* HELP of any container, from the table. */
front_plain front_help;

/* front_table.c: NULL where the command has no function of that kind. */
front_plain *front_plain_of(uint16_t op);
/* A command that has both is plain inside a transaction. */
front_control *front_control_of(uint16_t op);

/* front_execute.c, front_submit.c */
/* Sends a command that the connection may give on its way. */
front_control front_dispatch;
enum front_outcome front_execute(struct front *front, struct connection *connection, const struct preview *preview);
enum { COMMAND_OP_AT = 4, COMMAND_FLAGS_AT = 6, COMMAND_COUNT_AT = 8 }; /* in its header (contract/command.h) */
/* Appends a command with the words from `first` on. False when the heap is full; then nothing is appended. */
bool front_encode(struct buffer *out, uint16_t op, uint16_t flags, const struct resp_command *words, uint32_t first);
/* The same for the service, with the connection's flags (front_script.c). */
bool front_encode_call(struct buffer *out, const struct front_call *call);
/* Takes off such a command what its client has not said. */
void front_script_strip(struct command *command);
/* The argument that HIMPORT SET takes along. */
struct span front_carried_fields(const struct front_call *call);
bool front_runs_script(const struct command_spec *spec);

enum front_outcome front_execute_plain(struct front_call *call, front_plain *plain);
/* Nothing was executed, and an open transaction will abort. An error's text; or its value, not in front->value. */
enum front_outcome front_refuse(struct front_call *call, const char *error);
enum front_outcome front_refuse_with(struct front_call *call, struct span error);
/* The same where the error is in front->value. */
enum front_outcome front_refuse_value(struct front_call *call);
/* Answers with an error's text, and leaves an open transaction as it is. */
enum front_outcome front_group_error(struct front_call *call, const char *error);
/* The connection has nothing unanswered, and a command has been routed. */
void cluster_note_routing(struct connection *connection);

/* TOUCH does not, since the use of a key is replicated. */
static inline bool front_goes_as_read(const struct command_spec *spec)
{
    return spec->kind == COMMAND_READ && spec->op != OP_TOUCH;
}
/* Of a command with CMD_BLOCKING: does it ask to wait, and can it wait at that group? */
bool front_may_block(const struct front_call *call, uint32_t group);
/* May such a command go another way than those beside it in a pipeline? `spec` may be NULL. */
bool stretch_suits(const struct command_spec *spec);

/* That the next command is meant for. */
static inline uint8_t front_database(const struct connection *connection)
{
    const struct transaction *transaction = connection->transaction;
    return transaction != NULL && transaction->open ? transaction->db : connection->caller.db;
}

/* What a command of the key-value service takes along from its connection. */
static inline uint16_t front_flags(const struct connection *connection)
{
    return (uint16_t)(front_database(connection) | connection->front->memory_flags |
                      (connection->resp3 ? KV_FLAG_RESP3 : 0) | (connection->no_touch ? KV_FLAG_NO_TOUCH : 0) |
                      (listener_caches(connection) ? KV_FLAG_TRACKED : 0) |
                      (connection->caller.updates + connection->caller.trials > 0 ? KV_FLAG_FOLLOWS : 0));
}
/* In a command that is encoded already. */
void front_set_follows(uint8_t *command, bool follows);
/* The number of words from `first` on, encoded. */
uint64_t front_encoded_size(const struct resp_command *words, uint32_t first);
/* May this connection hand in another request of that kind to that group now? Else `stall` is set. */
bool front_may_submit(struct connection *connection, uint32_t group, bool read);
/* May an update of that size be submitted (node/node_admission.h)? If not, the connection stalls. */
bool front_is_admitted(struct connection *connection, uint32_t group, uint64_t size);
/* It has handed one in: through the log, or as a read. */
void front_submitted(struct connection *connection, uint32_t group, bool by_log);
/* Writes the room for its answer (service/kv/limits/kv_room.h) into an encoded command. */
void front_set_room(uint8_t *command, unsigned room);
/* Frees the shared buffers that have grown large. */
void front_shrink_scratch(struct front *front);
/* Lets a stalled connection go on with its input; not inside the node's turn. */
void front_resume(struct connection *connection);
/* Parks the present command (park.h) without a deadline. */
static inline enum front_outcome front_stall(struct connection *connection, const struct wait_reason *reason)
{
    park(connection, reason, PARK_FOR_EVER);
    return FRONT_STALL;
}
/* Parks the present command, which is tried again at that time, or earlier. */
static inline enum front_outcome front_postpone(struct connection *connection, int64_t until_ns)
{
    park(connection, &for_time, until_ns);
    return FRONT_STALL;
}

/* front_count.c */
/* May work for long by itself, so that its end is worth a look at the clock. */
bool front_takes_long(const struct front *front, uint16_t op);
/* The clock, or the time of the turn where the host has none. */
int64_t front_clock_ns(const struct front *front, int64_t turn_ns);
void front_count_command(struct front *front, uint16_t op, enum front_fate fate, int64_t took_ns);
/* The same for a command inside a transaction or a script. */
void front_count_nested(struct front *front, uint16_t op, enum front_fate fate);
/* Of an executed command, by its answer. */
enum front_fate front_fate_of(struct span value);
/* An error is answered, "-WORD text". */
void front_count_error(struct front *front, struct span error);
/* Does that error, which begins with its "-", leave open whether the command was executed? */
bool front_error_is_uncertain(struct span error);
void front_latency_note(struct front *front, enum latency_event event, int64_t took_ns);
/* Counts the commands of an EXEC, alone or under ONCE, by the elements of its answer. */
void front_count_transaction(struct front *front, struct command exec, struct span answer);

/* front_stats.c */
void front_print_commands(const struct front *front, struct buffer *out);
void front_print_errors(const struct front *front, struct buffer *out);
void front_rates_turn(struct front *front);
int64_t front_rates_due_ns(const struct front *front);
/* A second, over the last one to two. */
struct front_rates {
    double commands, bytes_in, bytes_out;
};
struct front_rates front_rates_now(const struct front *front);
/* Of all groups here, since the last CONFIG RESETSTAT; false when no service tells any. */
bool front_service_figures(const struct front *front, struct service_figures *out);
void front_database_add(struct database_figures *sum, const struct database_figures *part);
/* Finds out whether the node is full, and sets `memory_flags`. */
void front_look_at_memory(struct front *front);
/* Notes how much is used, for the peak. */
void front_memory_look(struct front *front);
void front_stats_init(struct front *front);
void front_stats_reset(struct front *front);

/* front_commandlog.c */
front_plain front_slowlog_get, front_slowlog_len, front_slowlog_reset, front_slowlog_help;
front_plain front_commandlog_get, front_commandlog_len, front_commandlog_reset;
/* Clients see a log's amounts divided by this: as microseconds or as bytes. */
int64_t command_log_unit(enum command_log_kind kind);
void front_commandlog_init(struct front *front);
void front_commandlog_free(struct front *front);
/* Each notes a command whose `amount` has reached the log's threshold: by the words that its client has sent, */
void front_commandlog_call(const struct front_call *call, enum command_log_kind kind, int64_t amount);
/* as it was encoded for the service, with its name in upper or lower case, */
void front_commandlog_note(struct connection *connection, enum command_log_kind kind, const struct command *command,
                           bool upper, int64_t amount);
/* or as a script has called it. The entry gets its client when the script itself is noted. */
void front_commandlog_scripted(struct front *front, const struct command *command, int64_t took_ns);
/* Forgets the oldest entries above that number. */
void front_commandlog_trim(struct front *front, enum command_log_kind kind, uint32_t count_max);

/* A connection with more than that ahead of it (connection_ahead) executes nothing new: its answers would take the
 * memory, and making them the others' time. */
enum { FRONT_AHEAD_MAX = 16 << 20 };

/* front_route.c: errors are texts that are valid until front->text is used again. */
/* The group that owns the keys of a command, `default` (0) when it has none. NULL, or the error: keys of two groups,
 * or a group that has no member here. */
const char *front_route(struct connection *asker, const struct command_spec *spec, const struct resp_command *words,
                        uint32_t *group);
/* The same in two steps, of which the first only reads. */
struct key_owner front_owner(const struct directory *directory, const struct command_spec *spec,
                             const struct resp_command *words);
const char *front_route_to(struct connection *asker, const struct key_owner *owner, uint32_t *group);
uint32_t front_group_of_key(const struct front *front, struct span key);
/* NULL when the group has a member here, else the error that says where; `key` is one that is asked for. */
const char *front_reach(struct connection *asker, uint32_t group, struct span key);
const char *front_moved(struct connection *asker, uint32_t group, struct span key);
/* Where a connected member of the group answers clients; empty: nowhere that is known. */
struct span front_member_address(const struct connection *asker, uint32_t group);
/* front->text as such an error. */
const char *front_error_text(struct front *front);
const char *front_name_of_group(const struct front *front, uint32_t number);

/* front_info.c, front_debug.c */
void front_print_keyspace(const struct service_figures *figures, struct buffer *out);
void front_reply_digest(struct buffer *reply, const uint8_t digest[KV_DIGEST_SIZE]);

/* front_key_groups.c, front_everywhere.c */
/* By a prefix; this is false of shards. */
bool front_group_has_keys(const struct directory_group *group);
/* The groups with keys that are hosted here, shards included and `default` first; returns how many. */
uint32_t front_key_groups(const struct front *front, uint32_t groups[FRONT_GROUPS_MAX]);
/* Does any group but `default` own keys? A command, a MULTI or a pipeline over several then becomes a transaction. */
static inline bool front_is_divided(const struct front *front)
{
    return directory_is_divided(node_directory(front->node));
}

/* The same, but already from the moment at which the first split is listed. */
static inline bool front_keys_are_spread(const struct front *front)
{
    return node_directory(front->node)->shard_count + node_directory(front->node)->prefix_count > 0;
}

bool front_covers_all_groups(const struct front *front);
/* Does that command, which concerns all shards, also concern the groups with a prefix? */
bool front_covers_prefix_groups(const struct front *front, uint16_t op);
bool front_goes_everywhere(const struct front_call *call);
/* May such a command be part of a MULTI? */
bool front_everywhere_may_queue(const struct front_call *call);
front_control front_everywhere;

/* front_queues.c */
front_plain front_queue_list;

/* front_level.c */
front_plain front_lockstep_raise, front_lockstep_scrub;

/* front_upkeep.c */
void front_upkeep_turn(struct front *front);
bool front_upkeep_is_done(const struct front *front);
/* Do this node's copies show a lease that would end with it? */
bool front_binds_leases(struct front *front);
/* Unbinds its leases in the other shards. Call it when no client can take one any more, and until it returns true. */
bool front_unbind_in_shards(struct front *front);

/* front_group.c, front_group_create.c */
front_control front_group_create, front_group_drop, front_group_split, front_group_list, front_group_info;
front_control front_group_enrol, front_group_expel, front_group_clients, front_group_directory;
/* front_group_card.c: the directory as the client gets it, in front->value (which `value` may not lie in). */
struct span front_group_answer(struct connection *connection, struct span value, enum slot_meaning meaning);

/* front_answer.c */
void front_answer(void *context, uint64_t cookie, const struct answer *answer);
/* Answers a request of a connection as the node would, for a request that the node does not have under that cookie. */
static inline void front_answer_for_node(struct front *front, uint64_t cookie, const struct answer *answer)
{
    front->door.answer(front, cookie, answer);
}
/* A read that has become an update: those behind it on its connection go the same way. */
void front_ordered(void *context, uint64_t cookie);
/* front_outage.c: does a command that is not submitted yet, or a request that is with the node, wait through an outage?
 */
bool outage_call_waits(const struct front_call *call);
bool outage_request_waits(void *context, uint64_t cookie);
/* connection.c: the connection and the slot that wait under a cookie, or NULL. */
struct connection *front_asker(struct front *front, uint64_t cookie, uint32_t *sequence);
/* In a cookie, between the place and these bits. */
enum { FRONT_GENERATION_MAX = (1 << 14) - 1 };

/* front_tie.c */
front_control front_group_ask;
void front_tied(void *context, uint64_t tie, enum tie_news news, struct span bytes);
/* Services are to forget the connection. */
void front_untie(struct connection *connection);
/* The command is in front->other, and front_may_submit has agreed. */
enum front_outcome front_submit_tied(struct front_call *call, uint32_t group);

/* front_block.c: of commands with CMD_BLOCKING */
enum front_outcome front_block(struct front_call *call, uint32_t group);
front_control front_client_unblock;
/* Connections that wait at a service. */
uint32_t front_held_count(const struct front *front);

/* listen/ */
front_control front_subscribe, front_monitor, front_client_tracking;
front_plain front_client_caching, front_client_getredir, front_client_trackinginfo;
/* Or unsubscribes. */
static inline bool front_op_subscribes(uint16_t op)
{
    return op >= OP_SUBSCRIBE && op <= OP_SUNSUBSCRIBE;
}
/* Or does it count subscribers? */
static inline bool front_may_publish(const struct front_call *call)
{
    const struct command_spec *spec = call->spec;
    if ((spec->flags & CMD_PUBSUB) != 0)
        return !front_op_subscribes(spec->op);
    return spec->group == GROUP_SCRIPTING || command_wraps(spec->op) ||
           (call->front->listening.order.keyspace &&
            listen_order_notifies(call->front, (spec->flags & CMD_WRITE) != 0));
}
/* Is it a PUBLISH to a channel of a topic? */
static inline bool topic_of_call(const struct front_call *call, struct topic *out)
{
    return call->spec->op == OP_PUBLISH && kv_topic_of(node_topics(call->front->node), call_argument(call, 1), out);
}
/* Such a request goes alone, or behind others of its kind. False: `stall` is set. */
bool front_may_subscribe(const struct front_call *call);
/* Hands in what is in front->other (empty: it found no room). NULL: it has been answered with an error. */
struct slot *front_submit_subscribing(struct front_call *call);

/* front_multi.c, front_watch.c */
front_control front_multi, front_exec, front_discard, front_watch;
front_plain front_unwatch;
/* Made if it has none; NULL when the heap is full. */
struct transaction *front_transaction_of(struct connection *connection);
uint32_t front_watch_count(const struct connection *connection);
/* It has a key of that group. */
void front_multi_add_group(struct transaction *transaction, uint32_t group);
/* Makes the next EXEC answer null if a watched key has left its group with a prefix. */
void front_watch_check_owners(struct connection *connection);
/* Makes the version in an entry of `watched` one that no key has. */
void front_watch_invalidate(uint8_t *entry);
/* The encoded command was meant for that group. If the group has been dropped, and the command is an EXEC that watches
 * keys, it is changed so that it answers null. */
void front_watch_check_group(const struct front *front, uint32_t group, uint8_t *encoded, size_t size);
/* Collects a command in the open transaction. */
void front_multi_queue(struct front_call *call);
/* A command was refused while a transaction collects. */
void front_multi_failed(struct connection *connection);
/* Forgets MULTI and WATCH. */
void front_multi_reset(struct connection *connection);
void front_multi_free(struct connection *connection);
/* Gives its memory back when nothing is collected or watched. */
void front_multi_shrink(struct connection *connection);
static inline bool front_multi_open(const struct connection *connection)
{
    return connection->transaction != NULL && connection->transaction->open;
}
/* Is the command to be collected? Some act at once, although a transaction is open. */
static inline bool front_multi_collects(const struct front_call *call)
{
    uint16_t op = call->spec->op;
    return front_multi_open(call->connection) && op != OP_EXEC && op != OP_DISCARD && op != OP_MULTI &&
           op != OP_WATCH && op != OP_QUIT && op != OP_RESET;
}
/* The service's answers to WATCH and EXEC, turned into what the client gets, in front->value (which `value` may not
 * lie in). */
struct span front_watch_answer(struct connection *connection, struct span value);
struct span front_exec_answer(struct connection *connection, struct span value);

/* front_wait.c */
front_control front_wait;
front_plain front_wait_in_transaction;
void front_wait_answer(struct connection *connection, uint32_t sequence, const struct answer *answer);
/* False: it is not in WAIT. */
bool front_wait_unblock(struct connection *connection, bool error);
void front_wait_free(struct connection *connection);

/* front_pause.c */
front_plain front_client_pause, front_client_unpause;
/* 0: no pause holds this command. */
int64_t front_paused_until_ns(const struct front_call *call);

/* front_backup.c */
front_plain front_backup;

/* front_save.c */
front_control front_save;
front_plain front_bgsave;
/* Of any group with keys here. */
struct front_saving {
    bool asked, writing, failed;
};
struct front_saving front_saving(const struct front *front);

/* front_latency.c */
front_plain front_latency_latest, front_latency_history, front_latency_graph, front_latency_doctor, front_latency_reset,
    front_latency_histogram;
/* Appends a comma and the member `latency` of a JSON object: histograms of the time that clients waited. */
void front_latency_print(const struct front *front, struct buffer *out);
void front_latency_turn(struct front *front);
void front_histograms_free(struct front *front);

/* front_debug.c, front_acl.c */
front_control front_debug_digest, front_debug_sleep;
front_plain front_acl_whoami, front_acl_users, front_acl_list, front_acl_cat, front_acl_getuser, front_acl_dryrun,
    front_acl_genpass;
/* rights/ */
front_plain front_acl_log, front_acl_save;
front_control front_acl_change;

/* front_login.c */
front_plain front_auth;
/* False: it is too long, or has a zero. */
bool front_password_set(struct front *front, struct span password, bool commit);
/* A new connection, or one after RESET: it must log in where a password is asked for. */
void front_login_begin(struct connection *connection);
/* Logs it in, or answers the error. */
bool front_login(struct connection *connection, struct span user, struct span password, struct buffer *reply);
bool front_login_missing(struct connection *connection);
/* The answer to one that is not: this error, unless it lacks only a place among the connections of "default". */
void front_login_demand(struct front *front, const char *error, struct buffer *reply);
/* Logs it out if it was on trial, and has failed. False: then it cannot go on. */
bool front_login_review(struct connection *connection);
/* Of AUTH or HELLO: does its outcome depend on the cluster's users? */
bool front_login_needs_users(const struct front_call *call);
/* How many of the words may be shown to others: those before a password. */
uint32_t front_words_shown(const struct front_call *call);

/* front_connection.c */
front_plain front_ping, front_echo, front_hello, front_select, front_readonly, front_readwrite, front_reset;
front_plain front_quit;
/* NULL, or the error of SELECT. */
const char *front_database_read(struct span text, uint8_t *db);

/* front_client.c */
front_plain front_client_id, front_client_setname, front_client_getname, front_client_setinfo, front_client_list,
    front_client_info, front_client_kill, front_client_no_evict, front_client_reply, front_client_help;
front_plain front_client_no_touch, front_client_capa;
/* Appends its line of CLIENT LIST. */
void front_client_describe(const struct connection *connection, struct buffer *out);
/* A name that CLIENT LIST can print. False: it has characters that would break the line. */
bool front_client_set_text(struct connection *connection, char **field, struct span text);
/* The same for its name, which may be that of a tool (contract/tool_name.h). */
bool front_client_set_name(struct connection *connection, struct span name);

/* front_info.c, front_status.c, front_command.c, front_config.c */
front_plain front_info, front_role, front_time, front_lockstep_status, front_lockstep_journal, front_lockstep_help;
front_control front_lockstep_probe;
front_plain front_command, front_command_count, front_command_info, front_command_docs, front_command_list,
    front_command_getkeys, front_command_help, front_lastsave;
front_plain front_config_get, front_config_set, front_config_resetstat, front_config_rewrite, front_config_help;
front_plain front_lolwut, front_malloc_stats, front_module_list;
/* The spec of "name" or "name|subcommand"; NULL when there is none. */
const struct command_spec *front_command_named(struct span name);
/* The field client_address of JSON, as this client reaches it; "" for a node without one, or that was never here. */
void front_print_client_address(const struct front_call *call, struct span address, struct buffer *out);
/* The names of the commands of an ACL category. */
void front_reply_category(struct buffer *reply, struct span category);
/* The error for a subcommand whose arguments it does not have, in Redis' words. */
void front_wrong_subcommand(struct front_call *call, struct buffer *reply);

/* topology/ports.c */
/* Where this client can reach this node, or a peer; empty: nowhere. */
struct span front_own_address(const struct connection *connection);
struct span front_peer_address(const struct connection *connection, const struct node_peer_status *peer);
/* The mode of its port, except that `both` becomes `standalone` while a database other than 0 is selected. */
enum client_mode cluster_mode_of(const struct connection *connection);
/* In cluster mode a node of a sharded cluster behaves as one node of a Redis Cluster, and not as the whole database. */
bool cluster_speaks_for_itself(const struct connection *connection);

/* topology/front_member.c */
/* A node's host as this client reaches it. What a node has for clients may be every address of its machine, or one that
 * is of use on its machine alone: then it is where the client reached this node. */
struct span front_host_for(const struct connection *connection, struct span host);
/* The other members that are connected, the one not counted that takes the writes: what WAIT can reach. */
uint32_t front_replica_count(const struct front *front);

#endif
