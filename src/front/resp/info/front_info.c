/* INFO: Redis' sections and the fields that clients and dashboards read, and a section "Lockstep" about the group.
 *
 * Figures that have no meaning here (replication buffers, forks) have the value of a server that does not
 * use them, because readers expect the field. What this node cannot know is left out. */
#include "access/figure_writer.h"
#include "base/number.h"
#include "base/time.h"
#include "base/version.h"
#include "front/resp/cluster/cluster.h"
#include "front/resp/consistency/consistency.h"
#include "front/resp/core/topology/front_copies.h"
#include "front/resp/info/front_clock.h"
#include "front/resp/settings/parameters.h"
#include "front/resp/core/front_directory.h"
#include "front/resp/core/front_text.h"
#include "front/resp/info/info_state.h"
#include "front/resp/sentinel/sentinel.h"
#include "front/resp/tx/tx.h"
#include "node/node_loading.h"
#include "node/node_cache.h"
#include "node/node_maxmemory.h"
#include "node/node_members.h"

typedef void info_section(struct front *front, struct buffer *out);

static struct node_group_status group_status(const struct front *front)
{
    struct node_group_status status = {0};
    (void)node_group_status(front->node, 0, &status);
    return status;
}

static const char *text_or(const char *text, const char *other)
{
    return text != NULL ? text : other;
}

static struct front_process process_of(const struct front *front)
{
    struct front_process process = {.user_us = -1};
    if (front->options.host.look != NULL)
        front->options.host.look(front->options.host.context, &process);
    return process;
}

/* A field whose value somebody else has chosen. */
static void print_text(struct buffer *out, const char *name, const char *text)
{
    front_print(out, "%s:", name);
    front_print_escaped(out, span_string(text), "");
    front_print(out, "\r\n");
}

static void print_server(struct front *front, const char *mode, struct buffer *out)
{
    int64_t uptime_s = (front->now_ns - front->started_ns) / NS_PER_S;
    front_print(out,
                "# Server\r\nredis_version:" FRONT_REDIS_VERSION "\r\nlockstep_version:" LOCKSTEP_VERSION
                "\r\nredis_git_sha1:00000000\r\nredis_git_dirty:0\r\nredis_mode:%s\r\narch_bits:%zu\r\n",
                mode, sizeof(void *) * 8);
    front_print(out, "process_id:%u\r\nrun_id:%08x%016llx%016llx\r\ntcp_port:%u\r\nserver_time_usec:%lld\r\n",
                front->options.process_id, node_id(front->node), (unsigned long long)node_incarnation(front->node),
                (unsigned long long)front->options.seed, front->options.tcp_port,
                (long long)(front_wall_ns(front) / NS_PER_US));
    front_print(out, "uptime_in_seconds:%lld\r\nuptime_in_days:%lld\r\nhz:10\r\n", (long long)uptime_s,
                (long long)(uptime_s / 86400));
    print_text(out, "config_file", text_or(front->options.config_file, ""));
    struct front_process process = process_of(front);
    if (process.system != NULL)
        front_print(out, "os:%s\r\n", process.system);
    if (process.executable != NULL)
        print_text(out, "executable", process.executable);
}

static void section_server(struct front *front, struct buffer *out)
{
    print_server(front, "standalone", out);
}

static bool section_server_for(const struct connection *connection, struct buffer *out)
{
    print_server(connection->front, cluster_mode_word(connection), out);
    return true;
}

static void section_clients(struct front *front, struct buffer *out)
{
    uint32_t waiting = front_held_count(front) + front->parked.of[PARK_WAIT].count + front->parked.of[PARK_TIME].count;
    front_print(out, "# Clients\r\n");
    figure_put_line(out, .info.connected_clients, front->counters.clients);
    figure_put_line(out, .info.maxclients, front->options.clients_max);
    figure_put_line(out, .info.blocked_clients, waiting);
    listening_print_clients(front, out);
    struct service_figures figures;
    if (front_service_figures(front, &figures))
        front_print(out, "total_blocking_keys:%llu\r\ntotal_blocking_keys_on_nokey:%llu\r\n",
                    (unsigned long long)figures.awaited, (unsigned long long)figures.needed);
}

/* "name:bytes" and "name_human:bytes in a unit". */
static void print_bytes(struct buffer *out, struct figure figure, uint64_t bytes)
{
    const char *name = figure_name(figure);
    static const char units[] = "BKMGT";
    double size = (double)bytes;
    int unit = 0;
    for (; size >= 1024 && unit < 4; unit++)
        size /= 1024;
    front_print(out, "%s:%llu\r\n%s_human:%.*f%c\r\n", name, (unsigned long long)bytes, name, unit == 0 ? 0 : 2, size,
                units[unit]);
}

static double ratio(uint64_t part, uint64_t whole)
{
    return whole == 0 ? 0 : (double)part / (double)whole;
}

/* Only of a node whose data may outgrow its memory. */
static void print_cache(const struct front *front, struct buffer *out)
{
    const struct node_cache_figures cache = node_cache_figures(front->node);
    if (cache.disk_bytes_max == 0)
        return;
    figure_put_line(out, .info.dataset_resident, cache.resident_bytes);
    figure_put_line(out, .info.dataset_in_memory, cache.heap_bytes);
    figure_put_line(out, .info.dataset_disk_max, cache.disk_bytes_max);
    figure_put_line(out, .info.cold_reads, node_counters(front->node)->cold_reads);
    figure_put_line(out, .info.cold_reads_awaited, node_counters(front->node)->cold_reads_awaited);
}

/* Used is the data of all groups and what clients take; the processes's own memory holds the log's buffers and the
 * program, too. */
static void section_memory(struct front *front, struct buffer *out)
{
    front_memory_look(front);
    uint64_t data = node_data_bytes(front->node), overhead = heap_used(front->heap), used = data + overhead;
    uint64_t loaded = used > info_of(front)->memory_at_start ? used - info_of(front)->memory_at_start : 0;
    front_print(out, "# Memory\r\n");
    print_bytes(out, FIGURE(.info.used_memory), used);
    print_bytes(out, FIGURE(.info.used_memory_peak), info_of(front)->memory_peak);
    front_print(out, "used_memory_peak_perc:%.2f%%\r\n", 100 * ratio(used, info_of(front)->memory_peak));
    figure_put_line(out, .info.used_memory_overhead, overhead);
    figure_put_line(out, .info.used_memory_startup, info_of(front)->memory_at_start);
    figure_put_line(out, .info.used_memory_dataset, data);
    front_print(out, "used_memory_dataset_perc:%.2f%%\r\n", loaded < data ? 100.0 : 100 * ratio(data, loaded));
    print_cache(front, out);
    struct front_process process = process_of(front);
    if (process.resident_bytes > 0) {
        print_bytes(out, FIGURE(.info.used_memory_rss), process.resident_bytes);
        front_print(out, "mem_fragmentation_ratio:%.2f\r\nmem_fragmentation_bytes:%lld\r\n",
                    ratio(process.resident_bytes, used), (long long)(process.resident_bytes - used));
    }
    if (process.machine_bytes > 0)
        print_bytes(out, FIGURE(.info.total_system_memory), process.machine_bytes);
    struct service_figures figures;
    if (front_service_figures(front, &figures)) {
        print_bytes(out, FIGURE(.info.used_memory_lua), figures.script_bytes);
        front_print(out, "number_of_cached_scripts:%llu\r\n", (unsigned long long)figures.scripts);
    }
    front_print(out, "mem_not_counted_for_evict:%llu\r\n",
                (unsigned long long)(overhead + node_maxmemory(front->node).uncounted));
    print_bytes(out, FIGURE(.info.maxmemory), front->options.memory_bytes_max);
    front_print(out, "%s:", FIGURE_NAME(.info.maxmemory_policy));
    config_shared.print(front, KV_POLICY, out);
    front_print(out, "\r\nmem_allocator:lockstep\r\n");
    if (front_service_figures(front, &figures))
        front_print(out, "lazyfree_pending_objects:%llu\r\nlazyfreed_objects:%llu\r\n",
                    (unsigned long long)figures.discarded, (unsigned long long)figures.freed);
}

/* Like Redis, a node that has not saved since it began tells when that was. */
static int64_t last_save_s(const struct front *front)
{
    struct node_group_status status = group_status(front);
    return (status.saving.saved_wall_ns != 0 ? status.saving.saved_wall_ns : front->options.wall_ns) / NS_PER_S;
}

void front_lastsave(struct front_call *call, struct buffer *reply)
{
    (void)reply_integer(reply, last_save_s(call->front));
}

/* Checkpoints are Redis' dumps, the log is its append-only file. */
static void section_persistence(struct front *front, struct buffer *out)
{
    struct node_group_status status = group_status(front);
    const struct node_saving *saving = &status.saving;
    struct front_saving any = front_saving(front);
    struct service_figures figures;
    (void)front_service_figures(front, &figures);
    front_print(out, "# Persistence\r\n");
    figure_put_line(out, .info.loading, node_is_loading(front->node));
    front_print(out,
                "async_loading:0\r\nrdb_changes_since_last_save:%llu\r\n"
                "rdb_bgsave_in_progress:%d\r\nrdb_last_save_time:%lld\r\nrdb_last_bgsave_status:%s\r\n",
                (unsigned long long)figures.changes, any.asked || any.writing, (long long)last_save_s(front),
                any.failed ? "err" : "ok");
    bool ended = saving->saved_wall_ns != 0 || saving->failed;
    front_print(out, "rdb_last_bgsave_time_sec:%lld\r\nrdb_current_bgsave_time_sec:%lld\r\nrdb_saves:%llu\r\n",
                ended ? (long long)(saving->took_ns / NS_PER_S) : -1LL,
                status.checkpointing ? (long long)((front->now_ns - saving->began_ns) / NS_PER_S) : -1LL,
                (unsigned long long)node_counters(front->node)->checkpoints);
    front_print(out, "aof_enabled:1\r\naof_rewrite_in_progress:0\r\naof_rewrite_scheduled:0\r\n"
                     "aof_last_bgrewrite_status:ok\r\naof_last_write_status:ok\r\n");
    if (front->options.host.persistence != NULL)
        front->options.host.persistence(front->options.host.context, out);
}

static void section_stats(struct front *front, struct buffer *out)
{
    const struct front_counters *counters = &front->counters;
    struct front_rates rates = front_rates_now(front);
    front_print(out, "# Stats\r\n");
    figure_put_line(out, .info.total_connections_received, counters->connections);
    figure_put_line(out, .info.total_commands_processed, counters->commands);
    front_print(out, "%s:%.0f\r\n", FIGURE_NAME(.info.instantaneous_ops_per_sec), rates.commands);
    front_print(out, "instantaneous_input_kbps:%.2f\r\ninstantaneous_output_kbps:%.2f\r\n", rates.bytes_in / 1024,
                rates.bytes_out / 1024);
    figure_put_line(out, .info.total_net_input_bytes, counters->bytes_in);
    figure_put_line(out, .info.total_net_output_bytes, counters->bytes_out);
    figure_put_line(out, .info.rejected_connections, counters->refused_connections);
    figure_put_line(out, .info.client_output_buffer_limit_disconnections, counters->closed_slow);
    figure_put_line(out, .info.protocol_errors, counters->protocol_errors);
    figure_put_line(out, .info.http_requests_refused, counters->http_requests);
    figure_put_line(out, .info.total_error_replies, front->errors);
    front_print(out, "latest_fork_usec:0\r\n");
    listening_print_stats(front, out);
    rights_print_stats(front, out);
    limits_print_stats(front, out);
    struct service_figures figures;
    if (!front_service_figures(front, &figures))
        return;
    figure_put_line(out, .info.expired_keys, figures.expired);
    figure_put_line(out, .info.evicted_keys, figures.evicted);
    figure_put_line(out, .info.keyspace_hits, figures.hits);
    figure_put_line(out, .info.keyspace_misses, figures.misses);
}

static void section_replication(struct front *front, struct buffer *out)
{
    struct node_group_status status = group_status(front);
    front_print(out, "# Replication\r\nrole:master\r\nconnected_slaves:%u\r\n",
                front_within_copies(front, front_replica_count(front)));
    front_print(out,
                "master_failover_state:no-failover\r\nmaster_repl_offset:%llu\r\nsecond_repl_offset:-1\r\n"
                "repl_backlog_active:0\r\n",
                (unsigned long long)status.member.commit_index);
}

static void print_seconds(struct buffer *out, struct figure figure, int64_t us)
{
    front_print(out, "%s:%lld.%06lld\r\n", figure_name(figure), (long long)(us / 1000000), (long long)(us % 1000000));
}

static void section_cpu(struct front *front, struct buffer *out)
{
    struct front_process process = process_of(front);
    front_print(out, "# CPU\r\n");
    if (process.user_us < 0)
        return;
    print_seconds(out, FIGURE(.info.used_cpu_sys), process.system_us);
    print_seconds(out, FIGURE(.info.used_cpu_user), process.user_us);
    print_seconds(out, FIGURE(.info.used_cpu_sys_children), process.children_system_us);
    print_seconds(out, FIGURE(.info.used_cpu_user_children), process.children_user_us);
}

static void section_modules(struct front *front, struct buffer *out)
{
    (void)front;
    front_print(out, "# Modules\r\n");
}

static void section_commandstats(struct front *front, struct buffer *out)
{
    front_print(out, "# Commandstats\r\n");
    front_print_commands(front, out);
}

static void section_errorstats(struct front *front, struct buffer *out)
{
    front_print(out, "# Errorstats\r\n");
    front_print_errors(front, out);
}

static void section_cluster(struct front *front, struct buffer *out)
{
    front_print(out, "# Cluster\r\ncluster_enabled:%d\r\n", front->options.client_mode != CLIENT_MODE_STANDALONE);
}

static void section_keyspace(struct front *front, struct buffer *out)
{
    struct service_figures figures;
    (void)front_service_figures(front, &figures);
    front_print_keyspace(&figures, out);
}

static void print_group(const struct front *front, const struct node_group_status *status, uint32_t group,
                        struct buffer *out)
{
    const struct member_status *member = &status->member;
    front_print(out, "group%u:name=%s,protocol=%s,service=%s,role=%s,term=%llu,leader=%u,voter=%d\r\n", group,
                text_or(status->spec->name, ""), status->spec->protocol->name, front_group_service(front, status->spec),
                text_or(member->role, "unknown"), (unsigned long long)member->term, member->orderer,
                member->voter ? 1 : 0);
    uint64_t lag = member->commit_index > member->applied_index ? member->commit_index - member->applied_index : 0;
    front_print(out, "group%u_indexes:commit=%llu,applied=%llu,last=%llu,lag=%llu,checkpoint=%llu,stored=%llu\r\n",
                group, (unsigned long long)member->commit_index, (unsigned long long)member->applied_index,
                (unsigned long long)member->last_index, (unsigned long long)lag,
                (unsigned long long)status->checkpoint_index, (unsigned long long)status->stored_position);
    front_print(out, "group%u_pending:updates=%llu,reads=%llu,checkpointing=%d,adopting=%d\r\n", group,
                (unsigned long long)status->pending_updates, (unsigned long long)status->pending_reads,
                status->checkpointing ? 1 : 0, status->adopting ? 1 : 0);
}

static void section_lockstep(struct front *front, struct buffer *out)
{
    const struct node_counters *counters = node_counters(front->node);
    front_print(out, "# Lockstep\r\nnode:%u\r\n", node_id(front->node));
    print_text(out, "cluster", text_or(front->options.cluster_name, ""));
    front_print(out, "incarnation:%llu\r\nlast_fsync_us:%lld\r\nmax_fsync_us:%lld\r\nclock_error_ms:%lld\r\n",
                (unsigned long long)node_incarnation(front->node), (long long)(counters->last_sync_ns / NS_PER_US),
                (long long)(counters->max_sync_ns / NS_PER_US),
                (long long)(node_clock_error_ns(front->node, node_id(front->node)) / NS_PER_MS));
    tx_print_info(front, out);
    consistency_print_info(front, out);
    struct node_group_status status;
    uint32_t group;
    for (uint32_t place = 0; node_group_number(front->node, place, &group); place++)
        if (node_group_status(front->node, group, &status))
            print_group(front, &status, group, out);
    struct node_peer_status peer;
    /* What a gateway's core suspects is who gave wrong answers, and how often. */
    const char *suspicion = route_is_gateway(&front->access) ? "wrong_answers" : "suspicion";
    for (uint32_t place = 0; node_peer_status(front->node, place, &peer); place++)
        if (!peer.stranger)
            front_print(out, "peer%u:connected=%d,address=%.*s,%s=%u,clock_error_ms=%lld\r\n", peer.node,
                        peer.connected ? 1 : 0, (int)peer.client_address.size,
                        peer.client_address.data == NULL ? "" : (const char *)peer.client_address.data, suspicion,
                        peer.suspicion, (long long)(node_clock_error_ns(front->node, peer.node) / NS_PER_MS));
}

static const struct {
    const char *name;
    info_section *print;
    bool usual; /* part of INFO without arguments */
} sections[] = {
    {"server", section_server, true},
    {"clients", section_clients, true},
    {"memory", section_memory, true},
    {"persistence", section_persistence, true},
    {"stats", section_stats, true},
    {"replication", section_replication, true},
    {"cpu", section_cpu, true},
    {"modules", section_modules, true},
    {"commandstats", section_commandstats, false},
    {"errorstats", section_errorstats, true},
    {"cluster", section_cluster, true},
    {"tls", front_tls_print, true},
    {"keyspace", section_keyspace, true},
    {"lockstep", section_lockstep, true},
};

/* The sections that depend on the client's mode. False: it gets the usual one. */
static bool print_for_client(info_section *section, const struct connection *connection, struct buffer *out)
{
    return section == section_server        ? section_server_for(connection, out)
           : section == section_cluster     ? cluster_print_enabled(connection, out)
           : section == section_replication ? cluster_print_replication(connection, out)
                                            : section == section_keyspace && cluster_print_keyspace(connection, out);
}

static bool wanted(const struct front_call *call, const char *name, bool usual)
{
    if (call->words.count == 1)
        return usual;
    for (uint32_t i = 1; i < call->words.count; i++) {
        struct span word = call_argument(call, i);
        if (front_same(word, name) || front_same(word, "all") || front_same(word, "everything") ||
            (usual && front_same(word, "default")))
            return true;
    }
    return false;
}

void front_print_info(struct front *front, struct buffer *out)
{
    for (size_t i = 0; i < sizeof sections / sizeof sections[0]; i++)
        sections[i].print(front, out);
}

void front_info(struct front_call *call, struct buffer *reply)
{
    struct buffer *text = &call->front->text;
    bool replica = sentinel_expects_replica(call);
    buffer_clear(text);
    for (size_t i = 0; i < sizeof sections / sizeof sections[0]; i++) {
        if (!wanted(call, sections[i].name, sections[i].usual))
            continue;
        if (text->size > 0)
            (void)buffer_append(text, "\r\n", 2);
        if (replica && sections[i].print == section_replication)
            sentinel_print_replica_info(call->connection, text);
        else if (!print_for_client(sections[i].print, call->connection, text))
            sections[i].print(call->front, text);
    }
    for (uint32_t i = 1; i < call->words.count; i++)
        if (front_same(call_argument(call, i), "sentinel")) {
            sentinel_print_info(call, text);
            break;
        }
    (void)reply_verbatim(reply, buffer_span(text));
}
