/* Metrics (metrics.h). A new one is a line of the table. They are served without a password, so no label holds what a
 * client has stored or made up. */
#include "tools/server/http/metrics.h"

#include <math.h>
#include <string.h>

#include "base/durations.h"
#include "base/escape.h"
#include "tools/watch/findings.h"

enum { LABEL_SIZE = 1024 };
enum scope { NODE, GROUP, SHARDED_NODE, SHARD, PEER, SIDE, FRONT, FAMILY, FRONT_FAMILY };

#define OF FIGURE_ENTRY

/* A metric has the type and the unit of its figure. One whose figure is missing is left out. */
static const struct metric {
    const char *name;
    enum scope scope;
    struct figure figure;
    const char *help;
    bool only_whether; /* it is 1 if the figure is not 0 */
    /* A family has a sample for each member of the object `within` whose name begins with `prefix`, and the rest of
     * that name is the label. The member is either the figure, or an object that holds it. */
    struct figure within;
    const char *prefix, *label;
} metrics[] = {
    /* clang-format off */
    {"has_leader", GROUP, OF(.leader), .help = "Whether this node knows who orders the group", .only_whether = true},
    {"leader", GROUP, OF(.leader), .help = "The node that orders the group; 0: none is known"},
    {"term", GROUP, OF(.term), .help = "Term, ballot or view; it starts anew with each succession"},
    {"successions", GROUP, OF(.instance), .help = "Times that the group was handed on to its next members"},
    {"members", GROUP, OF(.members), .help = "Members of the group"},
    {"voter", GROUP, OF(.voter), .help = "Whether this member counts"},
    {"level", GROUP, OF(.level), .help = "Level that the group has agreed on"},
    {"commit_index", GROUP, OF(.commit), .help = "Highest index known to be committed"},
    {"applied_index", GROUP, OF(.applied), .help = "Highest index executed here"},
    {"replica_lag_seconds", GROUP, OF(.lag_ms), .help = "Age of the copy at a replica or learner, at most"},
    {"checkpoint_index", GROUP, OF(.checkpoint_index), .help = "Index of the latest durable checkpoint"},
    {"pending_updates", GROUP, OF(.pending_updates), .help = "Writes not yet answered"},
    {"pending_reads", GROUP, OF(.pending_reads), .help = "Reads not yet answered"},
    {"keys", GROUP, OF(.items), .help = "Keys of the group"},
    {"data_bytes", GROUP, OF(.bytes), .help = "Size of the group's data, in memory or on disk"},

    {"shard_first_slot", SHARD, OF(.first_slot), .help = "First slot of a shard that this node leads"},
    {"shard_last_slot", SHARD, OF(.last_slot), .help = "Last slot of a shard that this node leads"},
    {"shard_keys", SHARD, OF(.keys), .help = "Keys of a shard that this node leads"},
    {"shard_data_bytes", SHARD, OF(.bytes), .help = "Size of one copy of a shard that this node leads"},
    {"shard_commands_per_second", SHARD, OF(.ops), .help = "Load of a shard that this node leads"},
    {"balancer_automatic", SHARDED_NODE, OF(.balancer.automatic),
     .help = "Whether shards move by themselves; 0 while paused"},

    {"peer_connected", PEER, OF(.connected), .help = "Whether there is a connection to the peer"},
    {"peer_suspected", PEER, OF(.suspected), .help = "Whether the failure detector suspects the peer"},
    {"peer_cut_off", PEER, OF(.cut_off), .help = "Whether the detector misses a peer that others hear"},
    {"peer_round_trip_seconds", PEER, OF(.round_trips), .help = "Round trips through the network and both nodes"},
    {"peer_connections_lost_total", PEER, OF(.losses), .help = "Connections to the peer that ended"},
    {"peer_unsent_bytes", PEER, OF(.output_bytes), .help = "Bytes that wait to be sent to the peer"},
    {"peer_dropped_messages_total", PEER, OF(.dropped), .help = "Messages that the peer could not be sent"},
    {"peer_wrong_answers_total", PEER, OF(.wrong_answers), .help = "Answers that this gateway outvoted"},
    {"peer_received_bytes_total", NODE, OF(.counters.bytes_in), .help = "Bytes from other nodes"},
    {"peer_sent_bytes_total", NODE, OF(.counters.bytes_out), .help = "Bytes to other nodes"},
    {"rejected_messages_total", FAMILY, OF(.family->total), .help = "Messages that were not taken",
     .within = OF(.counters.rejected), "", "reason"},

    {"wal_fsync_duration_seconds", NODE, OF(.disk.writes), .help = "Durable writes"},
    {"wal_waiting_seconds", NODE, OF(.disk.waiting_us), .help = "Age of the durable write under way"},
    {"wal_written_bytes_total", NODE, OF(.disk.written_bytes), .help = "Bytes written to the log"},
    {"disk_size_bytes", NODE, OF(.disk.bytes), .help = "Size of the data directory's file system"},
    {"disk_free_bytes", NODE, OF(.disk.free_bytes), .help = "Room on the data directory's file system"},
    {"checkpoints_total", NODE, OF(.counters.checkpoints), .help = "Checkpoints written"},
    {"checkpoints_incremental_total", NODE, OF(.counters.checkpoints_incremental),
     .help = "Checkpoints written that hold only what changed"},
    {"checkpoint_written_bytes_total", NODE, OF(.counters.checkpoint_bytes), .help = "Bytes of checkpoints written"},
    {"checkpoints_failed_total", NODE, OF(.counters.checkpoints_failed), .help = "Checkpoints given up"},
    {"checkpoints_adopted_total", NODE, OF(.counters.adoptions), .help = "Checkpoints taken from other nodes"},

    {"scrub_passes_total", NODE, OF(.scrub.passes), .help = "Passes in which all files were read back"},
    {"scrub_last_pass_timestamp_seconds", NODE, OF(.scrub.last_pass_ms),
     .help = "When the last one ended; 0: none has"},
    {"scrub_read_bytes_total", NODE, OF(.scrub.read_bytes), .help = "Bytes of files read back"},
    {"scrub_damaged_files_total", NODE, OF(.scrub.damaged_files), .help = "Files found damaged or missing"},
    {"scrub_unrepaired_files", NODE, OF(.scrub.unrepaired), .help = "Damaged files that are not replaced yet"},
    {"scrub_compared_bytes_total", NODE, OF(.scrub.compared_bytes),
     .help = "Bytes of data compared with other members"},
    {"scrub_partial_slices_total", NODE, OF(.scrub.slices_partial), .help = "Slices that not all members compared"},
    {"scrub_differences_total", NODE, OF(.scrub.differences), .help = "Slices in which another member differed"},
    {"scrub_outvoted_groups", NODE, OF(.scrub.groups_outvoted),
     .help = "Groups in which this node differs from the majority"},
    {"scrub_disputed_groups", NODE, OF(.scrub.groups_disputed),
     .help = "Groups whose members differ without a majority"},
    {"scrub_refilled_groups", NODE, OF(.scrub.refills),
     .help = "Groups whose data this start gave up because it differed"},
    {"mirror_current", SIDE, OF(.current), .help = "Whether this side of the mirror has everything"},
    {"mirror_refill_left_bytes", SIDE, OF(.left_bytes), .help = "Bytes that are still to be copied to this side"},
    {"mirror_free_bytes", SIDE, OF(.free_bytes), .help = "Room on this side's file system"},
    {"mirror_failures_total", SIDE, OF(.failures), .help = "Times that this side went away"},
    {"mirror_refills_total", SIDE, OF(.refills), .help = "Times that this side was filled"},
    {"mirror_repaired_blocks_total", SIDE, OF(.repaired_blocks), .help = "Blocks written again from the other side"},

    {"last_backup_timestamp_seconds", NODE, OF(.last_backup.time_ms),
     .help = "When the last backup was saved; 0: never"},
    {"last_backup_age_seconds", NODE, OF(.last_backup.age_ms), .help = "Time since the last backup was saved"},

    {"commands_total", FAMILY, OF(.cmdstat->calls), .help = "Commands answered",
     .within = OF(.info), "cmdstat_", "command"},
    {"commands_failed_total", FAMILY, OF(.cmdstat->failed_calls), .help = "Commands that failed",
     .within = OF(.info), "cmdstat_", "command"},
    {"command_seconds_total", FAMILY, OF(.cmdstat->usec), .help = "Time that clients waited",
     .within = OF(.info), "cmdstat_", "command"},
    {"request_duration_seconds", FAMILY, OF(.family->durations), .help = "Time that clients waited for a reply",
     .within = OF(.latency), "", "kind"},
    {"error_replies_total", NODE, OF(.info.total_error_replies), .help = "Answers that were errors"},
    {"requests_refused_total", NODE, OF(.counters.refused), .help = "Requests that certainly were not executed"},
    {"requests_indeterminate_total", NODE, OF(.counters.indeterminate), .help = "Requests of unknown outcome"},
    {"clients", NODE, OF(.info.connected_clients), .help = "Connected clients"},
    {"clients_max", NODE, OF(.info.maxclients), .help = "The setting maxclients"},
    {"clients_blocked", NODE, OF(.info.blocked_clients), .help = "Clients that wait in a blocking command"},
    {"connections_total", NODE, OF(.clients.connections), .help = "Connections of clients accepted"},
    {"connections_refused_total", NODE, OF(.clients.refused), .help = "Connections of clients refused"},
    {"client_received_bytes_total", NODE, OF(.clients.bytes_in), .help = "Bytes from clients"},
    {"client_sent_bytes_total", NODE, OF(.clients.bytes_out), .help = "Bytes to clients"},
    {"limit_refused_total", FAMILY, OF(.family->total), .help = "Refusals over a limit",
     .within = OF(.info), "limit_refused_", "limit"},
    {"acl_access_denied_total", FAMILY, OF(.family->total), .help = "Refusals for lack of rights",
     .within = OF(.info), "acl_access_denied_", "reason"},
    {"keyspace_hits_total", NODE, OF(.info.keyspace_hits), .help = "Keys that were found"},
    {"keyspace_misses_total", NODE, OF(.info.keyspace_misses), .help = "Keys that were not found"},
    {"expired_keys_total", NODE, OF(.info.expired_keys), .help = "Keys that expired"},
    {"evicted_keys_total", NODE, OF(.info.evicted_keys), .help = "Keys that gave way at maxmemory"},

    {"front_port", FRONT, OF(.port), .help = "The front's port without TLS; 0: none"},
    {"front_connections", FRONT, OF(.connections), .help = "Open connections of the front"},
    {"front_requests_total", FRONT, OF(.requests), .help = "Requests that the front has received"},
    {"front_errors_total", FRONT, OF(.errors), .help = "Requests that it has answered with an error"},
    {"front_memory_bytes", FRONT, OF(.memory_bytes), .help = "Memory that the front holds for its clients"},
    {"front_watches", FRONT, OF(.watches), .help = "Watches of etcd's clients"},
    {"front_watches_behind", FRONT, OF(.watches_behind), .help = "Watches that have not had all events yet"},
    {"front_sessions", FRONT, OF(.sessions), .help = "MQTT sessions in the cluster"},
    {"front_subscriptions", FRONT, OF(.subscriptions), .help = "Their subscriptions"},
    {"front_retained", FRONT, OF(.retained), .help = "Retained MQTT messages"},
    {"front_queued", FRONT, OF(.queued), .help = "Messages that wait for a session, once for each session"},
    {"front_skipped_total", FRONT, OF(.skipped), .help = "Messages with QoS 0 that this node has not passed on"},
    {"front_dropped_total", FRONT_FAMILY, OF(.family->total),
     .help = "Messages with QoS 1 or 2 that a session has lost",
     .within = OF(.fronts), "dropped_", "reason"},

    {"route_moved_total", FAMILY, OF(.moved), .help = "Messages that a route at this node has written to its target",
     .within = OF(.routes), "", "route"},
    {"route_dropped_total", FAMILY, OF(.dropped), .help = "Messages for which its function has returned nil",
     .within = OF(.routes), "", "route"},
    {"route_dead_total", FAMILY, OF(.dead), .help = "Messages that it has made dead letters",
     .within = OF(.routes), "", "route"},

    {"transactions_open", NODE, OF(.info.tx_open), .help = "Parts of open transactions in this node's groups"},
    {"transactions_open_oldest_seconds", NODE, OF(.info.tx_open_oldest_ms), .help = "Age of the oldest open one"},
    {"transactions_in_doubt", NODE, OF(.info.tx_in_doubt), .help = "Parts that wait for their outcome"},
    {"transactions_in_doubt_oldest_seconds", NODE, OF(.info.tx_in_doubt_oldest_ms),
     .help = "Age of the oldest in doubt"},
    {"transactions_waiters", NODE, OF(.info.tx_waiters), .help = "Commands that wait for a transaction's key"},

    {"uptime_seconds", NODE, OF(.uptime_ms), .help = "Time since the node started"},
    {"clock_error_seconds", NODE, OF(.clock_error_ms), .help = "Lead over the clocks of a majority; 0 within a second"},
    {"clock_offset_seconds", NODE, OF(.clock.offset_us), .help = "Lead over the median of the clocks that agree"},
    {"clock_drift_ratio", NODE, OF(.clock.drift_ppb), .help = "Seconds gained on that median in a second"},
    {"clock_bound_seconds", NODE, OF(.clock.bound_us),
     .help = "No clock that agrees with the majority is further away"},
    {"clock_falseticker", NODE, OF(.clock.falseticker), .help = "Whether this clock contradicts a majority"},
    {"peer_clock_offset_seconds", PEER, OF(.clock.offset_us), .help = "Lead of the peer's clock over this one"},
    {"resident_memory_bytes", NODE, OF(.info.used_memory_rss), .help = "Memory of the process"},
    {"data_resident_bytes", NODE, OF(.info.dataset_resident), .help = "Of the data, what must stay in memory"},
    {"data_resident_max_bytes", NODE, OF(.data.resident_bytes_max), .help = "The most that may have to stay in memory"},
    {"data_in_memory_bytes", NODE, OF(.info.dataset_in_memory), .help = "Memory that the data takes now"},
    {"data_disk_max_bytes", NODE, OF(.info.dataset_disk_max), .help = "The most data that the disk has room for"},
    {"cold_reads_total", NODE, OF(.info.cold_reads), .help = "Values and blocks that were read back from the disk"},
    {"cold_reads_awaited_total", NODE, OF(.info.cold_reads_awaited), .help = "Those for which the whole node waited"},
    {"maxmemory_bytes", NODE, OF(.info.maxmemory), .help = "The setting maxmemory; 0: no limit"},
    {"cpu_user_seconds_total", NODE, OF(.info.used_cpu_user), .help = "Processor time in the program"},
    {"cpu_system_seconds_total", NODE, OF(.info.used_cpu_sys), .help = "Processor time in the kernel"},
    {"log_lines_dropped_total", NODE, OF(.log_lines_dropped), .help = "Lines that standard error did not take"},
    {"tls_certificate_expires_in_seconds", NODE, OF(.info.tls_certificate_expires_in_seconds),
     .help = "Time until the node's certificate expires"},
    {"tls_reload_failed", NODE, OF(.info.tls_reload_failed), .help = "Whether changed certificates were refused"},
    /* clang-format on */
};

/* Names and values in turn, up to a NULL. */
#define LABELS(...) ((const char *const[]){__VA_ARGS__, NULL})

static void write_sample(FILE *out, const char *name, const char *suffix, const char *const *labels, double value)
{
    fprintf(out, "lockstep_%s%s", name, suffix);
    for (const char *const *label = labels; *label != NULL; label += 2) {
        fprintf(out, "%c%s=\"", label == labels ? '{' : ',', label[0]);
        char text[LABEL_SIZE];
        (void)escape_text(text, sizeof text, span_string(label[1]), "");
        for (const char *at = text; *at != '\0'; at++) {
            if (*at == '\\' || *at == '"')
                putc('\\', out);
            putc(*at, out);
        }
        fputs(label[2] == NULL ? "\"}" : "\"", out);
    }
    fprintf(out, " %.15g\n", value);
}

static void write_head(FILE *out, const char *name, const char *type, const char *help)
{
    fprintf(out, "# HELP lockstep_%s %s.\n# TYPE lockstep_%s %s\n", name, help, name, type);
}

/* With one label at most. */
static void write_histogram(FILE *out, const char *name, const char *const *labels, const json_t *durations)
{
    double count = 0, first_us = figure(durations, .durations->first_us);
    double first_s = isnan(first_us) ? DURATIONS_FIRST_NS / 1e9 : first_us / 1e6;
    size_t buckets = json_array_size(figure_list(durations, .durations->buckets));
    for (size_t i = 0; i < buckets; i++) {
        char bound[32] = "+Inf";
        if (i < buckets - 1)
            snprintf(bound, sizeof bound, "%.9g", first_s * (double)(UINT64_C(1) << i));
        count += json_number_value(json_array_get(figure_list(durations, .durations->buckets), i));
        write_sample(out, name, "_bucket", LABELS("le", bound, labels[0], labels[1]), count);
    }
    write_sample(out, name, "_sum", labels, figure(durations, .durations->sum_us) / 1e6);
    write_sample(out, name, "_count", labels, count);
}

static void write_value(FILE *out, const struct metric *metric, const json_t *value, const char *const *labels)
{
    unsigned kind = metric->figure.kind;
    double per_unit = (kind & FIGURE_MS) != 0    ? 1e3
                      : (kind & FIGURE_US) != 0  ? 1e6
                      : (kind & FIGURE_PPB) != 0 ? 1e9
                                                 : 1;
    double number = figure_number_of(value) / per_unit;
    if ((kind & FIGURE_HISTOGRAM) != 0 && value != NULL)
        write_histogram(out, metric->name, labels, value);
    else if (!isnan(number))
        write_sample(out, metric->name, "", labels, metric->only_whether ? number != 0 : number);
}

static void write_figure(FILE *out, const struct metric *metric, const json_t *object, const char *const *labels)
{
    write_value(out, metric, figure_in(object, metric->figure), labels);
}

static void write_family(FILE *out, const struct metric *metric, json_t *members)
{
    size_t skipped = strlen(metric->prefix);
    const char *name;
    json_t *member;
    json_object_foreach (members, name, member) {
        bool holds_it = json_is_object(member) && (metric->figure.kind & FIGURE_OBJECT) == 0;
        if (strncmp(name, metric->prefix, skipped) == 0)
            write_value(out, metric, holds_it ? figure_in(member, metric->figure) : member,
                        LABELS(metric->label, name + skipped));
    }
}

static void write_metric(FILE *out, const struct metric *metric, const json_t *figures)
{
    if ((metric->scope == SHARD || metric->scope == SHARDED_NODE) && figure_at(figures, .shards) == NULL)
        return;
    if (metric->scope == SIDE && figure_at(figures, .mirror) == NULL)
        return;
    if ((metric->scope == FRONT || metric->scope == FRONT_FAMILY) && figure_at(figures, .fronts) == NULL)
        return;
    const char *type = (metric->figure.kind & FIGURE_TOTAL) != 0 ? "counter" : "gauge";
    write_head(out, metric->name, (metric->figure.kind & FIGURE_HISTOGRAM) != 0 ? "histogram" : type, metric->help);
    switch (metric->scope) {
    case NODE:
    case SHARDED_NODE:
        write_figure(out, metric, figures, LABELS(NULL));
        break;
    case GROUP:
        FOR_EACH (group, figure_list(figures, .groups))
            write_figure(out, metric, group,
                         LABELS("group", figure_text(group, .name), "protocol", figure_text(group, .protocol)));
        break;
    case SHARD: /* only at its leader, so that a sum over the nodes counts it once */
        FOR_EACH (shard, figure_list(figures, .shards))
            if (figure(shard, .leader) == figure(figures, .node))
                write_figure(out, metric, shard, LABELS("group", figure_text(shard, .name)));
        break;
    case PEER:
        FOR_EACH (peer, figure_list(figures, .peers)) {
            struct amount id = amount_of_count(figure(peer, .node));
            write_figure(out, metric, peer, LABELS("peer", id.text));
        }
        break;
    case SIDE:
        FOR_EACH (side, figure_list(figures, .mirror))
            write_figure(out, metric, side, LABELS("side", figure_text(side, .side)));
        break;
    case FRONT:
        FOR_EACH (front, figure_list(figures, .fronts))
            write_figure(out, metric, front, LABELS("front", figure_text(front, .name)));
        break;
    case FAMILY:
        write_family(out, metric, figure_in(figures, metric->within));
        break;
    case FRONT_FAMILY:
        FOR_EACH (front, figure_in(figures, metric->within))
            write_family(out, metric, front);
        break;
    }
}

static void write_findings(FILE *out, const json_t *findings, enum finding which)
{
    unsigned count = 0;
    FOR_EACH (finding, findings)
        count += strcmp(figure_text(finding, .name), finding_name(which)) == 0;
    write_sample(out, "findings", "", LABELS("kind", finding_name(which), "severity", finding_severity(which)), count);
}

void metrics_write(FILE *out, const json_t *figures, const json_t *findings)
{
    struct amount id = amount_of_count(figure(figures, .node));
    write_head(out, "node_info", "gauge", "Which node this is");
    write_sample(
        out, "node_info", "",
        LABELS("node", id.text, "cluster", figure_text(figures, .cluster), "version", figure_text(figures, .version)),
        1);
    write_head(out, "findings", "gauge", "What lockstep doctor finds by this node's figures alone");
    for (enum finding finding = 0; finding < FINDING_COUNT; finding++)
        write_findings(out, findings, finding);
    for (size_t i = 0; i < sizeof metrics / sizeof metrics[0]; i++)
        write_metric(out, &metrics[i], figures);
}
