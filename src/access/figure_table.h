/* The names, types and units of the figures: what a node says of itself in LOCKSTEP STATUS, MEMBER.LIST and INFO, and
 * what the tools add to that. Writers (figure_writer.h), readers (admin/figures.h) and the metrics all name a figure by
 * its path in `struct figure_table`, as in `figure(node, .disk.writes.usual_us)`. So a misspelt name, or a text that is
 * read as a number, does not compile. No such struct ever exists: the path becomes the name, and its type the kind.
 *
 * A path starts at the object at hand, which may be an element of a list. A name therefore stands here once, however
 * many kinds of elements have it. If one kind uses it for something else, it also stands behind a pointer, as in
 * `.shards->members`. Only what follows the arrow is the path.
 *
 * Users' programs and other releases read these names, so none may change. INFO also has fields that only Redis'
 * clients read, and those need no entry. docs/reference/monitoring.md tells users what the figures mean. */
#ifndef LOCKSTEP_ACCESS_FIGURE_TABLE_H
#define LOCKSTEP_ACCESS_FIGURE_TABLE_H

/* The properties of a kind. A total only grows while the node runs, so its metric is a counter. */
enum {
    FIGURE_NUMBER = 1 << 0,
    FIGURE_TRUTH = 1 << 1,
    FIGURE_TEXT = 1 << 2,
    FIGURE_LIST = 1 << 3,
    FIGURE_OBJECT = 1 << 4,
    FIGURE_HISTOGRAM = 1 << 5,
    FIGURE_TOTAL = 1 << 6,
    FIGURE_PLAIN = 1 << 7, /* a number without a unit */
    FIGURE_BYTES = 1 << 8,
    FIGURE_S = 1 << 9,
    FIGURE_MS = 1 << 10,
    FIGURE_US = 1 << 11,
    FIGURE_PPB = 1 << 12,
};

/* clang-format off */
#define FIGURE_KINDS(KIND)                                                                                             \
    KIND(as_truth, FIGURE_TRUTH) /* true or false */                                                                   \
    KIND(as_flag, FIGURE_NUMBER) /* 1 or 0 */                                                                          \
    KIND(as_id, FIGURE_NUMBER | FIGURE_PLAIN)                                                                          \
    KIND(as_count, FIGURE_NUMBER | FIGURE_PLAIN)                                                                       \
    KIND(as_total, FIGURE_NUMBER | FIGURE_PLAIN | FIGURE_TOTAL)                                                        \
    KIND(as_bytes, FIGURE_NUMBER | FIGURE_BYTES)                                                                       \
    KIND(as_total_bytes, FIGURE_NUMBER | FIGURE_BYTES | FIGURE_TOTAL)                                                  \
    KIND(as_s, FIGURE_NUMBER | FIGURE_S)                                                                               \
    KIND(as_total_s, FIGURE_NUMBER | FIGURE_S | FIGURE_TOTAL)                                                          \
    KIND(as_ms, FIGURE_NUMBER | FIGURE_MS)                                                                             \
    KIND(as_us, FIGURE_NUMBER | FIGURE_US)                                                                             \
    KIND(as_total_us, FIGURE_NUMBER | FIGURE_US | FIGURE_TOTAL)                                                        \
    KIND(as_ppb, FIGURE_NUMBER | FIGURE_PPB)                                                                           \
    KIND(as_text, FIGURE_TEXT)                                                                                         \
    KIND(as_list, FIGURE_LIST)                                                                                         \
    KIND(as_object, FIGURE_OBJECT) /* one whose members are not declared inside it */

#define FIGURE_DECLARE_KIND(type, kind) typedef struct { char unused; } type;
FIGURE_KINDS(FIGURE_DECLARE_KIND)

typedef struct {
    as_list buckets; as_total count; as_ms age_ms; as_total_us sum_us; as_us first_us, usual_us, worst_us;
} as_durations;

struct figure_table {
    /* ---- what many kinds of objects have ---- */
    as_id node, group, leader;
    as_text name, state, role, protocol, zone, client_address, trouble, what, text, key;
    as_count count, keys, level; as_bytes bytes; as_ms age_ms; as_list nodes, groups;
    as_durations *durations;
    struct { as_total total; as_durations durations; } *family; /* members whose names are made at run time */

    /* ---- LOCKSTEP STATUS: the node ---- */
    as_id pid, incarnation, level_held_by; as_count level_newest;
    as_text version, build_commit, cluster, cluster_id, waits;
    as_truth gateway, leaves, superseded, memory_full;
    as_truth replica, shares; as_text site, follows;
    as_ms uptime_ms, clock_error_ms, writes_paused_ms; as_us last_fsync_us, max_fsync_us;
    as_bytes effective_maxmemory, service_bytes, key_bytes_max, full_client_memory_bytes;
    as_list suspended_groups, unproven_ids; as_total log_lines_dropped;
    struct { /* only if the data may exceed the memory */
        as_bytes bytes, in_memory_bytes, resident_bytes, resident_bytes_max, disk_bytes_max; as_truth disk_is_first;
        as_total cold_reads, keys_read;
    } data;
    struct {
        as_truth falseticker; as_us time_us, offset_us, offset_error_us, bound_us; as_ppb drift_ppb, drift_error_ppb;
        as_count compared, truechimers;
    } clock;
    struct {
        as_total turns, steps, messages_in, messages_out, updates, reads, duplicates, refused, indeterminate;
        as_total resubmitted, checkpoints, checkpoints_incremental, checkpoints_failed, adoptions;
        as_total_bytes bytes_in, bytes_out, checkpoint_bytes; as_object rejected;
    } counters;
    struct {
        as_count connected; as_total connections, commands, protocol_errors, refused, http_requests, closed_slow;
        as_total_bytes bytes_in, bytes_out;
    } clients;
    struct { as_durations read, write; } latency;

    /* Its groups. Those of services have the second paragraph too. */
    as_text service; as_id source, last_leader, highest_id, hidden_by; as_list member_ids, planned_ids, leaving_ids;
    as_count term, instance, k, asked_k, members, commit, applied, last, lag, checkpoint_index, items;
    as_count stored_position, first_position, pending_updates, pending_reads;
    as_ms lag_ms, time_ahead_ms; as_bytes bytes_max, own_bytes_max, resident_bytes, disk_bytes_max;
    as_truth member, voter, follower, doubts, ordered, rests, leased, refuses_writes;
    as_truth checkpoint_failed, checkpointing, adopting, importing, import_left;
    as_list progress; as_count stored;

    as_bytes reserve_bytes, limit_bytes, maxmemory, history_bytes;
    as_list contents, large_queues; as_text client; as_truth away; as_count messages;

    /* Its peers. */
    as_list peers; as_truth connected, suspected, cut_off, dormant, flapping; as_text detector;
    as_count suspicion; as_total wrong_answers, dropped, losses;
    as_ms last_heard_ms; as_bytes output_bytes; as_durations round_trips;

    /* The shards, and the prefixes that scripts use. */
    as_list shards, moving; as_id first_slot, last_slot, receiver; as_text prefix; as_count ops;
    struct { as_list members; } *shard_row;
    struct { as_flag automatic; as_count copies; as_list nodes; as_truth stale; } balancer;
    as_bytes capacity; as_truth drained;
    as_list crossing_prefixes, script_prefixes, pending_prefixes; as_count uses, last_minute;

    /* Changes of members, lasting transactions, options that the cluster overrides, and routes. */
    as_object intent; as_list intents; as_text verb;
    as_list transactions; as_text id, waits_for; as_count waiters;
    struct { as_text group; } *transaction;
    as_list ignored_options; as_text value, cluster_value;
    as_object routes; as_list troubled_routes; as_total moved, dead;

    /* What only the real host knows. */
    struct {
        as_text directory, path, waiting_directory; as_truth in_memory, full; as_us waiting_us; as_durations writes;
        as_bytes bytes, free_bytes, log_room_bytes; as_total_bytes written_bytes;
    } disk;
    as_list mirror; as_text side, reason, directory, path; as_truth current, in_memory;
    as_bytes free_bytes, left_bytes, total_bytes; as_total failures, refills, repaired_blocks;
    struct {
        as_total updates, reads, passes, threaded_transfers, threaded_commands, threaded_groups; as_count threads;
        as_total_us cpu_us; as_object poll, receive, turn, send, answer, write;
    } way;
    struct { as_total_us took_us, cpu_us; } *way_step;
    struct { as_text certificate, reload_error; as_s expires_in_s; } tls;
    struct { as_flag guards_etcd, redis_port, etcd_port, peer_port; } exposure;
    struct { as_ms time_ms, age_ms; } last_backup;
    struct {
        as_truth reads; as_ms last_pass_ms; as_total_bytes read_bytes, compared_bytes, asked_bytes; as_list reports;
        as_total passes, read_files, damaged_files, repaired_files, compared_groups, slices, slices_partial;
        as_total differences, comparisons;
        as_count refills, files_left, groups_left, asked_left, left_compared, unrepaired, groups_outvoted;
        as_count groups_disputed, last_report, last_report_seen;
    } scrub;
    as_count number; as_text news; as_ms time_ms;
    struct {
        as_us heartbeat_us, election_timeout_us, request_timeout_us; as_truth record;
        as_bytes maxmemory, memory_limit_bytes, disk_limit_bytes;
        as_text zone, machine, tls_cluster, tls_cert_file, tls_key_file, service_directory;
    } settings;

    /* The fronts beside RESP. */
    as_list fronts; as_id port, tls_port; as_bytes memory_bytes; as_text name_taken;
    as_count connections, watches, watches_behind, sessions, subscriptions, retained, queued;
    as_total requests, errors, skipped;
    as_total dropped_queue_full, dropped_expired, dropped_session_ended, dropped_refused, dropped_no_memory;

    /* ---- INFO, which the tools put under "info" ---- */
    struct {
        as_count connected_clients, maxclients, blocked_clients, instantaneous_ops_per_sec; as_flag loading;
        as_bytes used_memory, used_memory_peak, used_memory_overhead, used_memory_startup, used_memory_dataset;
        as_bytes used_memory_rss, used_memory_lua, total_system_memory, maxmemory; as_text maxmemory_policy;
        as_bytes dataset_resident, dataset_in_memory, dataset_disk_max; as_total cold_reads, cold_reads_awaited;
        as_total total_connections_received, total_commands_processed, rejected_connections, protocol_errors;
        as_total client_output_buffer_limit_disconnections, http_requests_refused;
        as_total_bytes total_net_input_bytes, total_net_output_bytes;
        as_total total_error_replies, expired_keys, evicted_keys, keyspace_hits, keyspace_misses;
        as_total_s used_cpu_sys, used_cpu_user, used_cpu_sys_children, used_cpu_user_children;
        as_count tx_open, tx_in_doubt, tx_waiters; as_ms tx_open_oldest_ms, tx_in_doubt_oldest_ms;
        as_s tls_certificate_expires_in_seconds; as_flag tls_reload_failed;
    } info;
    struct { as_total calls, failed_calls; as_total_us usec; } *cmdstat;

    /* ---- MEMBER.LIST, and LOCKSTEP PROBE RESULT ---- */
    as_text tag, peer_address; as_id next; as_count planned_k, stays_for; as_list gateways, seats;
    as_truth signatures, ready, shard, planned, filled;
    struct { as_count directory, version; } *member_list;
    as_text error;

    /* ---- SHARD.LIST and SHARD.STATUS, as far as their names are not above ---- */
    as_text transfer; as_count leads; as_flag draining, disk_full; as_bytes fullest_bytes, slot_room;
    as_flag automatic; as_count copies, moves, pending, useful_shards; as_list running, obstacles;
    struct { as_count shards; as_list next, failures; } *shard_status;

    /* ---- what the tools add to a node: cluster_survey, and tools/watch/survey.h ---- */
    as_text address, silent, read_failure, slow_unread, queues_unread; as_object foreign;
    as_truth refuses, portless, reads_tried, queues_cut;
    as_list shown_groups; /* by `lockstep status` */
    as_list slow; as_s time_s; as_us took_us; as_text command;
    as_list queues; as_id db;
    struct { as_count ready, delayed, leased, dead, waiting; as_ms age; } *queue;

    /* ---- what the tools make of that: findings, the overview, and the plans of a split ---- */
    as_list findings, remedies, steps; as_text severity, advice, when; as_object variables;
    as_list links; as_id from, to; as_text fault, drain, voting, queues_more; as_count queue_count, commands_per_s;
    as_us usual_us, worst_us, write_usual_us, write_worst_us;
    struct { as_list members, doubts, slow_unread, queues_unread; as_count clients; as_text group; } *overview;
    as_list prefixes, large_slots; as_count script_runs; as_truth together, stops_split, earlier; as_text why;
    as_id slot; as_bytes key_bytes, room, all_bytes;
    struct { as_count read_files, compared_groups; as_bytes read_bytes, compared_bytes; } *scrub_row;
};

#define FIGURE_MATCH_KIND(type, kind) type: (kind),
#define FIGURE_KIND(path)                                                                                              \
    _Generic((*(struct figure_table *)0) path, FIGURE_KINDS(FIGURE_MATCH_KIND)                                         \
             as_durations: FIGURE_OBJECT | FIGURE_HISTOGRAM, default: FIGURE_OBJECT)

/* An entry of the table, as a value. */
struct figure {
    const char *path; /* as it is written in the source */
    unsigned kind;
};

/* The initialiser of a struct figure. */
#define FIGURE_ENTRY(path) {#path, FIGURE_KIND(path)}
#define FIGURE(path) ((struct figure)FIGURE_ENTRY(path))

/* Compiles only if the figure has one of those properties. */
#define FIGURE_AS(kinds, path)                                                                                         \
    ((void)sizeof(struct { static_assert(FIGURE_KIND(path) & (kinds), #path " has another type"); char unused; }),     \
     FIGURE(path))
/* clang-format on */

/* The last name of its path. */
#define FIGURE_NAME(path) figure_name(FIGURE(path))
static inline const char *figure_name(struct figure figure)
{
    const char *name = figure.path;
    for (const char *at = name; *at != '\0'; at++)
        if (*at == '.' || *at == '>' || *at == ' ')
            name = at + 1;
    return name;
}

#endif
