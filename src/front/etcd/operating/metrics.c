/* etcd's metrics (metrics.h). */
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

#include "base/panic.h"
#include "front/etcd/etcd_front.h"
#include "node/node_balance.h"
#include "node/node_maxmemory.h"
#include "node/node_shards.h"

enum { LABELS_SIZE = 160 };

struct method_counts *metrics_call_begun(struct etcd_metrics *metrics, const struct etcd_method *method)
{
    struct method_counts *counts = metrics->methods;
    for (; counts->method != method && counts->method != NULL; counts++)
        invariant(counts + 1 < metrics->methods + METRICS_METHODS_MAX, "the metrics have room for all methods");
    counts->method = method;
    counts->started++;
    return counts;
}

void metrics_call_ended(struct method_counts *counts, enum grpc_code code, int64_t begun_ns, int64_t now_ns)
{
    counts->handled[code]++;
    durations_note(&counts->durations, now_ns - begun_ns, now_ns);
}

/* ---- the format ---- */

struct exposition {
    struct buffer *out;
    const char *family;
    bool failed;
};

__attribute__((format(printf, 2, 3))) static void print(struct exposition *page, const char *format, ...)
{
    char line[512];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(line, sizeof line, format, arguments);
    va_end(arguments);
    page->failed |= !buffer_append(page->out, line, strlen(line));
}

static void begin_family(struct exposition *page, const char *name, const char *help)
{
    const char *end = strrchr(name, '_');
    page->family = name;
    print(page, "# HELP %s %s\n# TYPE %s %s\n", name, help, name,
          strcmp(end, "_seconds") == 0 ? "histogram"
          : strcmp(end, "_total") == 0 ? "counter"
                                       : "gauge");
}

static void print_figure(struct exposition *page, const char *name, const char *help, uint64_t value)
{
    begin_family(page, name, help);
    print(page, "%s %" PRIu64 "\n", name, value);
}

static void print_histogram(struct exposition *page, const char *labels, const struct durations *durations)
{
    const char *comma = labels[0] != '\0' ? "," : "";
    uint64_t count = 0;
    for (int i = 0; i < DURATIONS_BUCKETS - 1; i++)
        print(page, "%s_bucket{%s%sle=\"%g\"} %" PRIu64 "\n", page->family, labels, comma,
              (double)((int64_t)DURATIONS_FIRST_NS << i) / 1e9, count += durations->buckets[i]);
    print(page, "%s_bucket{%s%sle=\"+Inf\"} %" PRIu64 "\n", page->family, labels, comma, durations->count);
    print(page, "%s_sum{%s} %.9f\n", page->family, labels, (double)durations->sum_ns / 1e9);
    print(page, "%s_count{%s} %" PRIu64 "\n", page->family, labels, durations->count);
}

/* ---- calls ---- */

static const char *labels_of(const struct etcd_method *method, char out[LABELS_SIZE])
{
    const char *name = strrchr(method->path, '/');
    snprintf(out, LABELS_SIZE, "grpc_method=\"%s\",grpc_service=\"%.*s\",grpc_type=\"%s\"", name + 1,
             (int)(name - method->path - 1), method->path + 1,
             method->streams_in    ? "bidi_stream"
             : method->streams_out ? "server_stream"
                                   : "unary");
    return out;
}

static void print_calls(struct exposition *page, const struct etcd_metrics *metrics)
{
    static const char *const codes[] = {"OK", "Canceled", "Unknown", "InvalidArgument", "DeadlineExceeded", "NotFound",
        "AlreadyExists", "PermissionDenied", "ResourceExhausted", "FailedPrecondition", "Aborted", "OutOfRange",
        "Unimplemented", "Internal", "Unavailable", "DataLoss", "Unauthenticated"};
    const struct method_counts *end = metrics->methods;
    char labels[LABELS_SIZE];
    while (end < metrics->methods + METRICS_METHODS_MAX && end->method != NULL)
        end++;
    begin_family(page, "grpc_server_started_total", "Calls that have begun, in gRPC or JSON");
    for (const struct method_counts *at = metrics->methods; at < end; at++)
        print(page, "%s{%s} %" PRIu64 "\n", page->family, labels_of(at->method, labels), at->started);
    begin_family(page, "grpc_server_handled_total", "Calls that have ended");
    for (const struct method_counts *at = metrics->methods; at < end; at++)
        for (size_t code = 0; code < sizeof codes / sizeof codes[0]; code++)
            print(page, "%s{grpc_code=\"%s\",%s} %" PRIu64 "\n", page->family, codes[code],
                  labels_of(at->method, labels), at->handled[code]);
    begin_family(page, "grpc_server_handling_seconds", "Time from the beginning of a call to its end");
    for (const struct method_counts *at = metrics->methods; at < end; at++)
        print_histogram(page, labels_of(at->method, labels), &at->durations);
    print_figure(page, "etcd_network_client_grpc_received_bytes_total", "Bytes from clients", metrics->received_bytes);
    print_figure(page, "etcd_network_client_grpc_sent_bytes_total", "Bytes to clients", metrics->sent_bytes);
}

/* ---- the node ---- */

static void print_group(struct exposition *page, struct etcd_front *front)
{
    struct node *node = front->access.node;
    struct node_group_status group = {0};
    bool exists = front->group.exists, is_here = exists && node_group_status(node, front->group.number, &group);
    uint32_t leader = is_here ? group.member.orderer : exists ? node_group_leader(node, front->group.number) : 0;
    print_figure(page, "etcd_server_has_leader", "1 if this node knows a leader of the group names", leader != 0);
    print_figure(page, "etcd_server_is_leader", "1 if it is that leader", leader == node_id(node));
    print_figure(page, "etcd_server_leader_changes_seen_total", "New leaders", front->metrics.leader_changes);
    print_figure(page, "etcd_server_proposals_failed_total", "Updates that were refused or timed out",
                 front->metrics.failed_updates);
    print_figure(page, "etcd_server_proposals_pending", "Updates that wait for the group", group.pending_updates);
    print_figure(page, "etcd_server_proposals_committed_total", "The commit index", group.member.commit_index);
    print_figure(page, "etcd_server_proposals_applied_total", "The index of this node's copy", group.state_index);
    const struct node_shares shares = is_here ? node_shares(node, front->group.number) : (struct node_shares){0};
    if (shares.limit_bytes == 0)
        return;
    print_figure(page, "etcd_mvcc_db_total_size_in_bytes", "Memory of keys, history and leases", group.bytes_used);
    print_figure(page, "etcd_mvcc_db_total_size_in_use_in_bytes", "The same", group.bytes_used);
    print_figure(page, "etcd_server_quota_backend_bytes", "The most that they can take beside the other groups' data",
                 shares.limit_bytes);
}

static void print_peers(struct exposition *page, const struct node *node)
{
    struct node_peer_status peer;
    char labels[LABELS_SIZE];
    print_figure(page, "etcd_network_peer_received_bytes_total", "Bytes from other nodes",
                 node_counters(node)->bytes_in);
    print_figure(page, "etcd_network_peer_sent_bytes_total", "Bytes to other nodes", node_counters(node)->bytes_out);
    begin_family(page, "etcd_network_peer_sent_failures_total", "Messages that could not be sent");
    for (uint32_t place = 0; node_peer_status(node, place, &peer); place++)
        if (!peer.client && peer.contact != NULL)
            print(page, "%s{To=\"%x\"} %" PRIu64 "\n", page->family, peer.node, peer.dropped + peer.contact->unsent);
    begin_family(page, "etcd_network_peer_round_trip_time_seconds", "Round trips through the network and both nodes");
    for (uint32_t place = 0; node_peer_status(node, place, &peer); place++) {
        snprintf(labels, sizeof labels, "To=\"%x\"", peer.node);
        if (!peer.client && peer.contact != NULL)
            print_histogram(page, labels, &peer.contact->round_trips);
    }
}

static void print_process(struct exposition *page, const struct front_surroundings *host)
{
    print_figure(page, "process_resident_memory_bytes", "Memory of the process", host->resident_bytes(host->context));
    begin_family(page, "etcd_disk_wal_fsync_duration_seconds", "Durable writes to the log");
    print_histogram(page, "", host->disk_writes(host->context));
    begin_family(page, "etcd_disk_backend_commit_duration_seconds", "The same, since no request waits for other files");
    print_histogram(page, "", host->disk_writes(host->context));
}

bool metrics_print(struct etcd_front *front, struct buffer *out)
{
    struct exposition page = {.out = out};
    print_group(&page, front);
    print_calls(&page, &front->metrics);
    print_peers(&page, front->access.node);
    if (front->surroundings.context != NULL)
        print_process(&page, &front->surroundings);
    return !page.failed;
}
