/* What the node says of itself: ROLE, TIME, LOCKSTEP STATUS (JSON, read by the subcommand `lockstep status`). */
#include "base/number.h"
#include "base/time.h"
#include "base/version.h"
#include "front/resp/cluster/cluster.h"
#include "front/resp/core/topology/front_copies.h"
#include "front/resp/info/front_clock.h"
#include "front/resp/groups/front_group.h"
#include "front/resp/core/front_internal.h"
#include "front/resp/core/front_text.h"
#include "front/resp/info/info_state.h"
#include "front/resp/members/members_state.h"
#include "front/resp/members/membership.h"
#include "front/resp/routes/routes.h"
#include "front/resp/sentinel/sentinel.h"
#include "front/resp/settings/cluster_settings.h"
#include "front/resp/shards/shard_status.h"
#include "front/resp/shards/shard_usage.h"
#include "front/resp/tx/tx.h"
#include "node/node_copy.h"
#include "node/node_leadership.h"
#include "node/node_links.h"
#include "node/node_maxmemory.h"
#include "node/node_members.h"
#include "node/node_suspended.h"

void front_time(struct front_call *call, struct buffer *reply)
{
    int64_t wall_us = front_wall_ns(call->front) / NS_PER_US;
    char digits[NUMBER_INTEGER_SIZE_MAX];
    (void)reply_array(reply, 2);
    (void)reply_bulk(reply, span_of(digits, number_print_i64(digits, wall_us / 1000000)));
    (void)reply_bulk(reply, span_of(digits, number_print_i64(digits, wall_us % 1000000)));
}

/* Redis' form for a master: how far the log is, and the replicas. */
void front_role(struct front_call *call, struct buffer *reply)
{
    if (cluster_reply_role(call->connection, reply))
        return;
    if (sentinel_expects_replica(call)) {
        sentinel_reply_replica_role(call->connection, reply);
        return;
    }
    const struct front *front = call->front;
    struct node_group_status status = {0};
    (void)node_group_status(front->node, 0, &status);
    struct front_member member;
    uint32_t count = 0;
    for (uint32_t place = 0; front_replica_next(front, &place, &member);)
        count++;
    count = front_within_copies(front, count);
    (void)reply_array(reply, 3);
    (void)reply_bulk(reply, span_string("master"));
    (void)reply_integer(reply, (int64_t)status.member.commit_index);
    (void)reply_array(reply, count);
    for (uint32_t place = 0; count > 0 && front_replica_next(front, &place, &member); count--) {
        char digits[NUMBER_INTEGER_SIZE_MAX];
        (void)reply_array(reply, 3);
        (void)reply_bulk(reply, member.host);
        (void)reply_bulk(reply, front_member_port(call->connection, &member));
        (void)reply_bulk(reply, span_of(digits, number_print_u64(digits, member.stored_index)));
    }
}

/* ---- LOCKSTEP STATUS ---- */

static void name_text(struct buffer *out, const char *name, const char *text)
{
    front_print(out, "\"%s\":", name);
    front_print_json(out, span_string(text == NULL ? "" : text));
}

static void name_number(struct buffer *out, const char *name, uint64_t value)
{
    front_print(out, ",\"%s\":%llu", name, (unsigned long long)value);
}

static void name_boolean(struct buffer *out, const char *name, bool value)
{
    front_print(out, ",\"%s\":%s", name, value ? "true" : "false");
}

void front_print_durations(struct buffer *out, const char *name, const struct durations *durations, int64_t now_ns)
{
    front_print(out, ",\"%s\":{\"buckets\":[", name);
    for (uint32_t i = 0; i < DURATIONS_BUCKETS; i++)
        front_print(out, "%s%llu", i > 0 ? "," : "", (unsigned long long)durations->buckets[i]);
    front_print(out, "],\"age_ms\":%lld", durations->count > 0 ? (now_ns - durations->noted_ns) / NS_PER_MS : -1LL);
    name_number(out, "count", durations->count);
    name_number(out, "sum_us", (uint64_t)(durations->sum_ns / NS_PER_US));
    name_number(out, "usual_us", (uint64_t)(durations_usual_ns(durations) / NS_PER_US));
    name_number(out, "worst_us", (uint64_t)(durations_worst_ns(durations, now_ns) / NS_PER_US));
    front_print(out, "}");
}

static void contact_json(const struct node_contact *contact, int64_t now_ns, struct buffer *out)
{
    bool flapping = true;
    for (size_t i = 0; i < sizeof contact->lost_ns / sizeof contact->lost_ns[0]; i++)
        flapping = flapping && contact->lost_ns[i] != 0 && now_ns - contact->lost_ns[i] < 60 * NS_PER_S;
    front_print_durations(out, "round_trips", &contact->round_trips, now_ns);
    name_number(out, "losses", contact->losses);
    name_boolean(out, "flapping", flapping);
}

static void name_seats(struct buffer *out, const char *name, const struct roster *roster, uint32_t flag)
{
    front_print(out, ",\"%s\":[", name);
    for (uint32_t i = 0, count = 0; i < roster->seat_count; i++)
        if ((roster->seats[i].flags & flag) != 0)
            front_print(out, "%s%u", count++ > 0 ? "," : "", roster->seats[i].node);
    front_print(out, "]");
}

static void configuration_json(const struct front *front, uint32_t group, struct buffer *out)
{
    struct roster roster;
    bool known = node_roster(front->node, group, &roster);
    name_number(out, "instance", known ? roster.instance : 0);
    if (!known)
        return;
    if (group == 0)
        name_number(out, "highest_id", roster.highest);
    if (group == 0 && node_follows(front->node, node_id(front->node)))
        name_boolean(out, "follower", true);
    name_number(out, "k", roster.k);
    if (group == 0)
        name_number(out, "asked_k", node_asked_k(front->node));
    name_seats(out, "member_ids", &roster, SEAT_MEMBER);
    name_seats(out, "planned_ids", &roster, SEAT_PLANNED);
    if (group == 0)
        name_seats(out, "leaving_ids", &roster, SEAT_LEAVES);
}

static void service_json(const struct node_shares *shares, struct buffer *out)
{
    const struct row_contents *contents = &shares->contents;
    name_number(out, "reserve_bytes", shares->reserve_bytes);
    name_number(out, "limit_bytes", shares->limit_bytes);
    name_number(out, "maxmemory", contents->data_max);
    name_number(out, "history_bytes", shares->history_bytes);
    front_print(out, ",\"contents\":[");
    for (const struct row_content *kind = contents->kinds; kind < contents->kinds + ROW_CONTENT_KINDS; kind++) {
        front_print(out, "%s{", kind > contents->kinds ? "," : "");
        name_text(out, "name", kind->name);
        name_number(out, "count", kind->count);
        name_number(out, "bytes", kind->bytes);
        front_print(out, "}");
    }
    front_print(out, "],\"large_queues\":[");
    for (size_t i = 0; i < ROW_CONTENT_QUEUES && contents->queues[i].messages > 0; i++) {
        front_print(out, "%s{", i > 0 ? "," : "");
        name_text(out, "client", contents->queues[i].client);
        name_boolean(out, "away", contents->queues[i].is_away);
        name_number(out, "messages", contents->queues[i].messages);
        name_number(out, "bytes", contents->queues[i].bytes);
        front_print(out, "}");
    }
    front_print(out, "]");
}

static void shares_json(const struct front *front, uint32_t group, struct buffer *out)
{
    struct node_shares shares = node_shares(front->node, group);
    if (shares.group_bytes == 0)
        return;
    name_number(out, "bytes_max", shares.group_bytes);
    name_number(out, "own_bytes_max", shares.own_bytes);
    if (shares.refuses)
        name_boolean(out, "refuses_writes", true);
    if (shares.is_service)
        service_json(&shares, out);
}

static void group_json(const struct front *front, uint32_t group, const struct node_group_status *status,
                       struct buffer *out)
{
    const struct member_status *member = &status->member;
    front_print(out, "{");
    name_text(out, "name", status->spec->name);
    name_number(out, "group", group);
    front_print(out, ",");
    name_text(out, "protocol", status->spec->protocol->name);
    front_print(out, ",");
    name_text(out, "service", front_group_service(front, status->spec));
    front_print(out, ",");
    struct node_copy copy;
    bool is_copy = node_copy(front->node, group, &copy);
    bool is_replica = is_copy && node_replica(front->node, node_id(front->node)) != NULL;
    name_text(out, "role", is_replica ? "replica" : member->role);
    if (is_copy)
        name_number(out, "source", copy.source);
    if (is_copy && copy.lag_ns >= 0)
        name_number(out, "lag_ms", (uint64_t)(copy.lag_ns / NS_PER_MS));
    name_number(out, "term", member->term);
    configuration_json(front, group, out);
    bool lost_leader = is_copy && node_copy_has_lost_leader(front->node, group);
    name_number(out, "leader", lost_leader ? 0 : member->orderer);
    if (lost_leader)
        name_number(out, "last_leader", member->orderer);
    name_number(out, "commit", member->commit_index);
    name_number(out, "applied", member->applied_index);
    name_number(out, "last", member->last_index);
    name_number(out, "lag", member->commit_index > member->applied_index
                                ? member->commit_index - member->applied_index
                                : 0);
    name_number(out, "stored_position", status->stored_position);
    name_number(out, "first_position", status->first_position);
    name_number(out, "checkpoint_index", status->checkpoint_index);
    name_number(out, "items", status->items);
    name_number(out, "bytes", status->bytes_used);
    shares_json(front, group, out);
    name_number(out, "pending_updates", status->pending_updates);
    name_number(out, "pending_reads", status->pending_reads);
    name_number(out, "level", status->level);
    if (status->state_time_ns - front->wall_ns > NS_PER_S)
        name_number(out, "time_ahead_ms", (uint64_t)((status->state_time_ns - front->wall_ns) / NS_PER_MS));
    name_boolean(out, "member", route_is_member(&front->access, group, node_id(front->node)));
    name_boolean(out, "voter", member->voter);
    name_boolean(out, "doubts", member->doubts);
    name_boolean(out, "ordered", status->spec->protocol->traits.one_log);
    name_boolean(out, "checkpoint_failed", status->saving.failed);
    name_boolean(out, "checkpointing", status->checkpointing);
    name_boolean(out, "adopting", status->adopting);
    name_boolean(out, "rests", status->rests);
    struct node_leadership leadership;
    name_boolean(out, "leased", node_leadership(front->node, group, &leadership) && leadership.leased);
    front_print(out, ",\"members\":%u,\"progress\":[", status->spec->member_count);
    struct member_progress progress;
    for (uint32_t place = 0; node_member_progress(front->node, group, place, &progress); place++)
        front_print(out, "%s{\"node\":%u,\"stored\":%llu,\"suspicion\":%u}", place > 0 ? "," : "", progress.node,
                    (unsigned long long)progress.stored_index, progress.suspicion);
    front_print(out, "]}");
}

static long long clock_error_ms(const struct front *front, uint32_t node)
{
    return node_clock_error_ns(front->node, node) / NS_PER_MS;
}

static void name_trouble(const struct front *front, uint32_t node, struct buffer *out)
{
    const struct front_host *host = &front->options.host;
    front_print(out, ",");
    name_text(out, "trouble", host->trouble != NULL ? host->trouble(host->context, node) : "");
}

void front_print_client_address(const struct front_call *call, struct span address, struct buffer *out)
{
    struct buffer text;
    struct span host, port;
    buffer_init(&text, call->front->heap);
    front_split_address(address, &host, &port);
    if (call->connection != NULL)
        host = front_host_for(call->connection, host);
    if (port.size > 0 && host.size > 0)
        front_print(&text, memchr(host.data, ':', host.size) != NULL ? "[%.*s]:%.*s" : "%.*s:%.*s", (int)host.size,
                    (const char *)host.data, (int)port.size, (const char *)port.data);
    front_print(out, "\"client_address\":");
    front_print_json(out, buffer_span(&text));
    buffer_free(&text);
}

static void peers_json(const struct front_call *call, struct buffer *out)
{
    const struct front *front = call->front;
    bool gateway = route_is_gateway(&front->access);
    const struct clock_report clocks = node_clock_report(front->node);
    front_print_clock(&clocks, out);
    front_print(out, ",\"gateway\":%s,\"peers\":[", gateway ? "true" : "false");
    struct node_peer_status peer;
    for (uint32_t place = 0, shown = 0; node_peer_status(front->node, place, &peer); place++) {
        if (peer.stranger)
            continue;
        front_print(out, "%s{\"node\":%u,\"connected\":%s,", shown++ > 0 ? "," : "", peer.node,
                    peer.connected ? "true" : "false");
        /* Rather a port of the other kind than none: who tries it is told what is wrong. */
        bool tls = peer.tls_address.size > 0 &&
                   ((call->connection != NULL && call->connection->tls) || peer.plain_closed);
        front_print_client_address(call, tls ? peer.tls_address : peer.client_address, out);
        name_number(out, "incarnation", peer.incarnation);
        name_number(out, "suspicion", peer.suspicion);
        front_print(out, ",\"detector\":\"%s\"", peer.watched_by != NULL ? peer.watched_by : "silence");
        if (!gateway)
            name_boolean(out, "suspected", peer.suspicion > 0);
        name_boolean(out, "cut_off", peer.cut_off);
        if (node_peer_is_dormant(front->node, peer.node))
            name_boolean(out, "dormant", true);
        if (gateway)
            name_number(out, "wrong_answers", peer.suspicion);
        /* A peer that was never heard has no time; -1 says so. */
        int64_t ago_ms = peer.last_heard_ns <= 0 ? -1 : (front->now_ns - peer.last_heard_ns) / NS_PER_MS;
        front_print(out, ",\"last_heard_ms\":%lld", (long long)ago_ms);
        name_number(out, "output_bytes", peer.output_bytes);
        name_number(out, "dropped", peer.dropped);
        front_print(out, ",\"clock_error_ms\":%lld", clock_error_ms(front, peer.node));
        front_print_peer_clock(front, &clocks, peer.node, out);
        name_boolean(out, "gateway", peer.client);
        front_print_replica(front, peer.node, out);
        if (peer.contact != NULL)
            contact_json(peer.contact, front->now_ns, out);
        name_trouble(front, peer.node, out);
        front_print(out, "}");
    }
    front_print(out, "]");
}

static void node_counters_json(const struct node_counters *counters, struct buffer *out)
{
    front_print(out, ",\"last_fsync_us\":%lld,\"max_fsync_us\":%lld,\"counters\":{\"turns\":%llu",
                (long long)(counters->last_sync_ns / NS_PER_US), (long long)(counters->max_sync_ns / NS_PER_US),
                (unsigned long long)counters->turns);
    name_number(out, "steps", counters->steps);
    name_number(out, "messages_in", counters->messages_in);
    name_number(out, "messages_out", counters->messages_out);
    name_number(out, "bytes_in", counters->bytes_in);
    name_number(out, "bytes_out", counters->bytes_out);
    name_number(out, "updates", counters->updates);
    name_number(out, "reads", counters->reads);
    name_number(out, "duplicates", counters->duplicates);
    name_number(out, "refused", counters->refused);
    name_number(out, "indeterminate", counters->indeterminate);
    name_number(out, "resubmitted", counters->resubmitted);
    name_number(out, "checkpoints", counters->checkpoints);
    name_number(out, "checkpoints_incremental", counters->increments);
    name_number(out, "checkpoint_bytes", counters->checkpoint_bytes);
    name_number(out, "checkpoints_failed", counters->checkpoints_failed);
    name_number(out, "adoptions", counters->adoptions);
    front_print(out, ",\"rejected\":{");
    for (int reason = REJECT_NONE + 1; reason < REJECT_COUNT; reason++) {
        front_print(out, "%s", reason > REJECT_NONE + 1 ? "," : "");
        front_print_json(out, span_string(reject_text((enum reject)reason)));
        front_print(out, ":%llu", (unsigned long long)counters->rejected[reason]);
    }
    front_print(out, "}}");
}

static void levels_json(const struct front *front, struct buffer *out)
{
    struct node_levels levels = node_levels(front->node);
    name_text(out, "build_commit", front->options.commit);
    name_number(out, "level", levels.agreed);
    name_number(out, "level_newest", LEVEL_NEWEST);
    name_number(out, "level_held_by", levels.holder);
    front_print(out, ",");
}

static void front_counters_json(const struct front_counters *counters, struct buffer *out)
{
    front_print(out, ",\"clients\":{\"connected\":%u", counters->clients);
    name_number(out, "connections", counters->connections);
    name_number(out, "commands", counters->commands);
    name_number(out, "protocol_errors", counters->protocol_errors);
    name_number(out, "refused", counters->refused_connections);
    name_number(out, "http_requests", counters->http_requests);
    name_number(out, "closed_slow", counters->closed_slow);
    name_number(out, "bytes_in", counters->bytes_in);
    name_number(out, "bytes_out", counters->bytes_out);
    front_print(out, "}");
}

/* A gateway, and a node with an empty directory, do not know their cluster's id. */
static void cluster_id_json(const struct front *front, struct buffer *out)
{
    struct greeting own;
    node_greeting_of(front->node, &own);
    if (own.card.cluster != 0 && own.card.standing == STANDING_MEMBER)
        front_print(out, ",\"cluster_id\":\"%llx\"", (unsigned long long)own.card.cluster);
}

static void suspended_json(const struct front *front, struct buffer *out)
{
    const struct node_suspended *suspended;
    front_print(out, ",\"suspended_groups\":[");
    for (uint32_t place = 0; (suspended = node_suspended_at(front->node, place)) != NULL; place++) {
        front_print(out, "%s{", place > 0 ? "," : "");
        name_text(out, "name", front_name_of_group(front, suspended->group));
        name_number(out, "bytes", suspended->bytes);
        name_number(out, "group", suspended->group);
        front_print(out, "}");
    }
    front_print(out, "]");
}

/* What keeps this node from taking writes although its groups work. */
static void refusals_json(const struct front *front, struct buffer *out)
{
    int64_t paused_ns = front->writes_paused_ns > front->now_ns ? front->writes_paused_ns - front->now_ns : 0;
    name_number(out, "writes_paused_ms", (uint64_t)(paused_ns / NS_PER_MS));
    name_boolean(out, "memory_full", front->full);
    const struct node_maxmemory limit = node_maxmemory(front->node);
    name_number(out, "effective_maxmemory", limit.held);
    name_number(out, "service_bytes", limit.uncounted);
    name_number(out, "key_bytes_max", limit.keys_max);
    if (front->reserve.told_until_ns > front->now_ns)
        name_number(out, "full_client_memory_bytes", front->reserve.limit);
}

static void status_json(const struct front_call *call, struct buffer *out)
{
    struct front *front = call->front;
    front_print(out, "{\"node\":%u", node_id(front->node));
    front_print(out, ",\"pid\":%u,\"version\":\"" LOCKSTEP_VERSION "\",", front->options.process_id);
    levels_json(front, out);
    name_text(out, "cluster", front->options.cluster_name);
    cluster_id_json(front, out);
    refusals_json(front, out);
    suspended_json(front, out);
    front_print_intents(front, out);
    front_print_replica(front, node_id(front->node), out);
    name_number(out, "incarnation", node_incarnation(front->node));
    front_print(out, ",");
    front_print_client_address(call, call->connection != NULL ? front_own_address(call->connection) : span_string(""),
                               out);
    front_print(out, ",\"uptime_ms\":%lld,", (long long)((front->now_ns - front->started_ns) / NS_PER_MS));
    front_print(out, "\"clock_error_ms\":%lld,", clock_error_ms(front, node_id(front->node)));
    front_print(out, "\"leaves\":%s,", front_leaves(front) ? "true" : "false");
    if (members_of(front)->superseded)
        front_print(out, "\"superseded\":true,");
    char waits[512];
    name_text(out, "waits", node_waits(front->node, waits, sizeof waits) ? waits : "");
    name_trouble(front, 0, out);
    front_print(out, ",\"groups\":[");
    struct node_group_status status;
    uint32_t group;
    for (uint32_t place = 0; node_group_number(front->node, place, &group); place++) {
        if (shard_is_reserved(front, group))
            continue;
        (void)node_group_status(front->node, group, &status);
        front_print(out, "%s", place > 0 ? "," : "");
        group_json(front, group, &status, out);
    }
    front_print(out, "]");
    shard_print_status(front, out);
    shard_usage_print_status(front, out);
    tx_print_status(front, out);
    cluster_settings_print_status(front, out);
    routes_print_status(front, out);
    peers_json(call, out);
    node_counters_json(node_counters(front->node), out);
    front_counters_json(&front->counters, out);
    front_latency_print(front, out);
    if (front->options.host.figures != NULL)
        front->options.host.figures(front->options.host.context, out);
    front_print(out, "}");
}

void front_print_status(struct front *front, struct buffer *out)
{
    status_json(&(struct front_call){.front = front}, out);
}

void front_lockstep_status(struct front_call *call, struct buffer *reply)
{
    struct buffer *text = &call->front->text;
    buffer_clear(text);
    status_json(call, text);
    (void)reply_bulk(reply, buffer_span(text));
}

void front_set_journal(struct front *front, front_journal *journal, void *context)
{
    info_of(front)->journal = journal;
    info_of(front)->journal_context = context;
}

void front_lockstep_journal(struct front_call *call, struct buffer *reply)
{
    uint64_t group, seconds;
    if (!front_number(call_argument(call, 2), &group) || !front_number(call_argument(call, 3), &seconds) ||
        group > INT32_MAX || seconds > INT32_MAX)
        (void)reply_error(reply, "ERR LOCKSTEP JOURNAL takes the number of a group and a number of seconds");
    else if (info_of(call->front)->journal == NULL)
        (void)reply_error(reply, "ERR this node keeps no journal; those of `lockstep server` do");
    else
        info_of(call->front)->journal(info_of(call->front)->journal_context, (uint32_t)group, (uint32_t)seconds, reply);
}

void front_lockstep_help(struct front_call *call, struct buffer *reply)
{
    static const char *const lines[] = {
        "LOCKSTEP <subcommand>. Subcommands are:",
        "STATUS",
        "    State of this node, its groups and its peers, as JSON.",
        "CLOCK",
        "    This node's time, with its offset, drift and error bound against the other nodes' clocks.",
        "RAISE",
        "    Proposes the newest level that all nodes speak, although it is held back.",
        "JOURNAL <group> <seconds>",
        "    What the member of that group did lately, packed for the dashboard's diagram.",
        "PROBE START|RESULT",
        "    Begins a read in each group that is not idle, or lists those reads that have not succeeded.",
        "SCRUB [<bytes a second>]",
        "    Makes this node check its files, and compare the groups that it leads.",
        "HELP",
        "    Prints this help.",
    };
    (void)call;
    front_reply_lines(reply, lines, sizeof lines / sizeof lines[0]);
}

/* Redis' reply where it is built without jemalloc. */
void front_malloc_stats(struct front_call *call, struct buffer *reply)
{
    (void)call;
    (void)reply_verbatim(reply, span_string("Stats not supported for the current allocator"));
}

void front_lolwut(struct front_call *call, struct buffer *reply)
{
    static const char *const walker[] = {"   o  ", "  /|\\ ", "  / > "};
    struct buffer *text = &call->front->text;
    uint32_t nodes = front_replica_count(call->front) + 1;
    buffer_clear(text);
    for (size_t line = 0; line < sizeof walker / sizeof walker[0]; line++)
        for (uint32_t node = 1; node <= nodes; node++)
            front_print(text, "%s%s", walker[line], node == nodes ? "\n" : "");
    front_print(text, "%u in lockstep " LOCKSTEP_VERSION ". Redis ver. " FRONT_REDIS_VERSION "\n", nodes);
    (void)reply_verbatim(reply, buffer_span(text));
}

void front_module_list(struct front_call *call, struct buffer *reply)
{
    (void)call;
    (void)reply_array(reply, 0);
}
