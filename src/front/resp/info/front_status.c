/* What the node says of itself: ROLE, TIME, LOCKSTEP STATUS (JSON, read by the subcommand `lockstep status`). */
#include "access/figure_writer.h"
#include "base/number.h"
#include "base/time.h"
#include "base/version.h"
#include "front/resp/clients/clients_state.h"
#include "front/resp/cluster/cluster.h"
#include "front/resp/core/topology/front_copies.h"
#include "front/resp/info/front_clock.h"
#include "front/resp/core/front_directory.h"
#include "front/resp/core/front_internal.h"
#include "front/resp/core/front_text.h"
#include "front/resp/info/info_state.h"
#include "front/resp/members/members_state.h"
#include "front/resp/members/membership.h"
#include "front/resp/memory/memory_state.h"
#include "front/resp/routes/routes.h"
#include "front/resp/sentinel/sentinel.h"
#include "front/resp/settings/cluster_settings.h"
#include "front/resp/shards/shard_status.h"
#include "front/resp/shards/shard_usage.h"
#include "front/resp/tx/tx.h"
#include "node/node_copy.h"
#include "node/node_leadership.h"
#include "node/node_links.h"
#include "node/node_cache.h"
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

/* Redis' form for a master: how far the log is, and no replicas (core/topology/front_member.c). */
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
    (void)reply_array(reply, 3);
    (void)reply_bulk(reply, span_string("master"));
    (void)reply_integer(reply, (int64_t)status.member.commit_index);
    (void)reply_array(reply, 0);
}

/* ---- LOCKSTEP STATUS ---- */

static void contact_json(const struct node_contact *contact, int64_t now_ns, struct buffer *out)
{
    bool flapping = true;
    for (size_t i = 0; i < sizeof contact->lost_ns / sizeof contact->lost_ns[0]; i++)
        flapping = flapping && contact->lost_ns[i] != 0 && now_ns - contact->lost_ns[i] < 60 * NS_PER_S;
    figure_put_durations(out, .round_trips, &contact->round_trips, now_ns);
    figure_put(out, .losses, contact->losses);
    figure_put(out, .flapping, flapping);
}

static void put_seats(struct buffer *out, struct figure figure, const struct roster *roster, uint32_t flag)
{
    uint32_t ids[ROSTER_SEATS_MAX], count = 0;
    for (uint32_t i = 0; i < roster->seat_count; i++)
        if ((roster->seats[i].flags & flag) != 0)
            ids[count++] = roster->seats[i].node;
    figure_write_ids(out, figure, ids, count);
}

static void configuration_json(const struct front *front, uint32_t group, struct buffer *out)
{
    struct roster roster;
    bool known = node_roster(front->node, group, &roster);
    figure_put(out, .instance, known ? roster.instance : 0);
    if (!known)
        return;
    if (group == 0)
        figure_put(out, .highest_id, roster.highest);
    if (group == 0 && node_follows(front->node, node_id(front->node)))
        figure_put(out, .follower, true);
    figure_put(out, .k, roster.k);
    if (group == 0)
        figure_put(out, .asked_k, node_asked_k(front->node));
    put_seats(out, FIGURE(.member_ids), &roster, SEAT_MEMBER);
    put_seats(out, FIGURE(.planned_ids), &roster, SEAT_PLANNED);
    if (group == 0)
        put_seats(out, FIGURE(.leaving_ids), &roster, SEAT_LEAVES);
}

static void service_json(const struct node_shares *shares, struct buffer *out)
{
    const struct row_contents *contents = &shares->contents;
    figure_put(out, .reserve_bytes, shares->reserve_bytes);
    figure_put(out, .limit_bytes, shares->limit_bytes);
    figure_put(out, .maxmemory, contents->data_max);
    figure_put(out, .history_bytes, shares->history_bytes);
    FIGURES_IN (out, .contents)
        for (const struct row_content *kind = contents->kinds; kind < contents->kinds + ROW_CONTENT_KINDS; kind++)
            FIGURES_OBJECT (out) {
                figure_put(out, .name, kind->name);
                figure_put(out, .count, kind->count);
                figure_put(out, .bytes, kind->bytes);
            }
    FIGURES_IN (out, .large_queues)
        for (size_t i = 0; i < ROW_CONTENT_QUEUES && contents->queues[i].messages > 0; i++)
            FIGURES_OBJECT (out) {
                figure_put(out, .client, contents->queues[i].client);
                figure_put(out, .away, contents->queues[i].is_away);
                figure_put(out, .messages, contents->queues[i].messages);
                figure_put(out, .bytes, contents->queues[i].bytes);
            }
}

/* In the bytes that the group reports, for those shares of the memory and the disk. */
static uint64_t logical_max(const struct node_shares *shares, uint64_t share, uint64_t disk_bytes)
{
    uint64_t resident = shares->resident_bytes, logical = resident + shares->coolable_bytes;
    return shares->disk_bytes != 0 ? logical_capacity(share, disk_bytes, logical, resident) : share;
}

static void shares_json(const struct front *front, uint32_t group, struct buffer *out)
{
    struct node_shares shares = node_shares(front->node, group);
    if (shares.group_bytes == 0)
        return;
    figure_put(out, .bytes_max, logical_max(&shares, shares.group_bytes, shares.disk_bytes));
    figure_put(out, .own_bytes_max,
               logical_max(&shares, shares.own_bytes, larger(shares.own_disk_bytes, shares.disk_bytes)));
    if (shares.disk_bytes != 0) {
        figure_put(out, .resident_bytes, shares.resident_bytes);
        figure_put(out, .disk_bytes_max, shares.disk_bytes);
    }
    if (shares.refuses)
        figure_put(out, .refuses_writes, true);
    if (shares.is_service)
        service_json(&shares, out);
}

/* What keeps the group's keys from its clients. */
static void keys_json(const struct front *front, uint32_t group, const struct group_spec *spec, struct buffer *out)
{
    struct service_figures figures = {0};
    if (!node_service_figures(front->node, group, &figures))
        return;
    if (group != 0 && !spec->is_shard && figures.hidden_by != 0)
        figure_put(out, .hidden_by, figures.hidden_by);
    if (figures.import == IMPORT_UNDER_WAY)
        figure_put(out, .importing, true);
    if (figures.import == IMPORT_LEFT_BY_1_0)
        figure_put(out, .import_left, true);
}

static void group_json(const struct front *front, uint32_t group, const struct node_group_status *status,
                       struct buffer *out)
{
    const struct member_status *member = &status->member;
    figure_put(out, .name, status->spec->name);
    figure_put(out, .group, group);
    figure_put(out, .protocol, status->spec->protocol->name);
    figure_put(out, .service, front_group_service(front, status->spec));
    struct node_copy copy;
    bool is_copy = node_copy(front->node, group, &copy);
    bool is_replica = is_copy && node_replica(front->node, node_id(front->node)) != NULL;
    figure_put(out, .role, is_replica ? "replica" : member->role);
    if (is_copy)
        figure_put(out, .source, copy.source);
    if (is_copy && copy.lag_ns >= 0)
        figure_put(out, .lag_ms, copy.lag_ns / NS_PER_MS);
    figure_put(out, .term, member->term);
    configuration_json(front, group, out);
    bool lost_leader = is_copy && node_copy_has_lost_leader(front->node, group);
    figure_put(out, .leader, lost_leader ? 0 : member->orderer);
    if (lost_leader)
        figure_put(out, .last_leader, member->orderer);
    figure_put(out, .commit, member->commit_index);
    figure_put(out, .applied, member->applied_index);
    figure_put(out, .last, member->last_index);
    figure_put(out, .lag,
               member->commit_index > member->applied_index ? member->commit_index - member->applied_index : 0);
    figure_put(out, .stored_position, status->stored_position);
    figure_put(out, .first_position, status->first_position);
    figure_put(out, .checkpoint_index, status->checkpoint_index);
    figure_put(out, .items, status->items);
    figure_put(out, .bytes, status->bytes_used);
    keys_json(front, group, status->spec, out);
    shares_json(front, group, out);
    figure_put(out, .pending_updates, status->pending_updates);
    figure_put(out, .pending_reads, status->pending_reads);
    figure_put(out, .level, status->level);
    if (status->state_time_ns - front->wall_ns > NS_PER_S)
        figure_put(out, .time_ahead_ms, (status->state_time_ns - front->wall_ns) / NS_PER_MS);
    figure_put(out, .member, route_is_member(&front->access, group, node_id(front->node)));
    figure_put(out, .voter, member->voter);
    figure_put(out, .doubts, member->doubts);
    figure_put(out, .ordered, status->spec->protocol->traits.one_log);
    figure_put(out, .checkpoint_failed, status->saving.failed);
    figure_put(out, .checkpointing, status->checkpointing);
    figure_put(out, .adopting, status->adopting);
    figure_put(out, .rests, status->rests);
    struct node_leadership leadership;
    figure_put(out, .leased, node_leadership(front->node, group, &leadership) && leadership.leased);
    figure_put(out, .members, status->spec->member_count);
    struct member_progress progress;
    FIGURES_IN (out, .progress)
        for (uint32_t place = 0; node_member_progress(front->node, group, place, &progress); place++)
            FIGURES_OBJECT (out) {
                figure_put(out, .node, progress.node);
                figure_put(out, .stored, progress.stored_index);
                figure_put(out, .suspicion, progress.suspicion);
            }
}

static const char *trouble_of(const struct front *front, uint32_t node)
{
    const struct front_host *host = &front->options.host;
    return host->trouble != NULL ? host->trouble(host->context, node) : "";
}

static void peer_json(const struct front_call *call, const struct node_peer_status *peer,
                      const struct clock_report *clocks, struct buffer *out)
{
    const struct front *front = call->front;
    bool gateway = route_is_gateway(&front->access);
    figure_put(out, .node, peer->node);
    figure_put(out, .connected, peer->connected);
    /* Rather a port of the other kind than none: who tries it is told what is wrong. */
    bool tls = peer->tls_address.size > 0 &&
               ((call->connection != NULL && call->connection->tls) || peer->plain_closed);
    front_print_client_address(call, tls ? peer->tls_address : peer->client_address, out);
    figure_put(out, .incarnation, peer->incarnation);
    figure_put(out, .suspicion, peer->suspicion);
    figure_put(out, .detector, peer->watched_by != NULL ? peer->watched_by : "silence");
    if (!gateway)
        figure_put(out, .suspected, peer->suspicion > 0);
    figure_put(out, .cut_off, peer->cut_off);
    if (node_peer_is_dormant(front->node, peer->node))
        figure_put(out, .dormant, true);
    if (gateway)
        figure_put(out, .wrong_answers, peer->suspicion);
    /* A peer that was never heard has no time; -1 says so. */
    figure_put(out, .last_heard_ms, peer->last_heard_ns <= 0 ? -1 : (front->now_ns - peer->last_heard_ns) / NS_PER_MS);
    figure_put(out, .output_bytes, peer->output_bytes);
    figure_put(out, .dropped, peer->dropped);
    figure_put(out, .clock_error_ms, node_clock_error_ns(front->node, peer->node) / NS_PER_MS);
    front_print_peer_clock(front, clocks, peer->node, out);
    figure_put(out, .gateway, peer->client);
    front_print_replica(front, peer->node, out);
    if (peer->contact != NULL)
        contact_json(peer->contact, front->now_ns, out);
    figure_put(out, .trouble, trouble_of(front, peer->node));
}

static void peers_json(const struct front_call *call, struct buffer *out)
{
    const struct clock_report clocks = node_clock_report(call->front->node);
    struct node_peer_status peer;
    front_print_clock(&clocks, out);
    figure_put(out, .gateway, route_is_gateway(&call->front->access));
    FIGURES_IN (out, .peers)
        for (uint32_t place = 0; node_peer_status(call->front->node, place, &peer); place++)
            if (!peer.stranger)
                FIGURES_OBJECT (out)
                    peer_json(call, &peer, &clocks, out);
}

static void node_counters_json(const struct node_counters *counters, struct buffer *out)
{
    figure_put(out, .counters.turns, counters->turns);
    figure_put(out, .counters.steps, counters->steps);
    figure_put(out, .counters.messages_in, counters->messages_in);
    figure_put(out, .counters.messages_out, counters->messages_out);
    figure_put(out, .counters.bytes_in, counters->bytes_in);
    figure_put(out, .counters.bytes_out, counters->bytes_out);
    figure_put(out, .counters.updates, counters->updates);
    figure_put(out, .counters.reads, counters->reads);
    figure_put(out, .counters.duplicates, counters->duplicates);
    figure_put(out, .counters.refused, counters->refused);
    figure_put(out, .counters.indeterminate, counters->indeterminate);
    figure_put(out, .counters.resubmitted, counters->resubmitted);
    figure_put(out, .counters.checkpoints, counters->checkpoints);
    figure_put(out, .counters.checkpoints_incremental, counters->increments);
    figure_put(out, .counters.checkpoint_bytes, counters->checkpoint_bytes);
    figure_put(out, .counters.checkpoints_failed, counters->checkpoints_failed);
    figure_put(out, .counters.adoptions, counters->adoptions);
    FIGURES_IN (out, .counters.rejected)
        for (int reason = REJECT_NONE + 1; reason < REJECT_COUNT; reason++) {
            figure_write_key(out, span_string(reject_text((enum reject)reason)));
            figure_write_element(out, counters->rejected[reason]);
        }
}

static void levels_json(const struct front *front, struct buffer *out)
{
    struct node_levels levels = node_levels(front->node);
    figure_put(out, .build_commit, front->options.commit);
    figure_put(out, .level, levels.agreed);
    figure_put(out, .level_newest, LEVEL_NEWEST);
    figure_put(out, .level_held_by, levels.holder);
}

static void front_counters_json(const struct front_counters *counters, struct buffer *out)
{
    figure_put(out, .clients.connected, counters->clients);
    figure_put(out, .clients.connections, counters->connections);
    figure_put(out, .clients.commands, counters->commands);
    figure_put(out, .clients.protocol_errors, counters->protocol_errors);
    figure_put(out, .clients.refused, counters->refused_connections);
    figure_put(out, .clients.http_requests, counters->http_requests);
    figure_put(out, .clients.closed_slow, counters->closed_slow);
    figure_put(out, .clients.bytes_in, counters->bytes_in);
    figure_put(out, .clients.bytes_out, counters->bytes_out);
}

/* A gateway, and a node with an empty directory, do not know their cluster's id. */
static void cluster_id_json(const struct front *front, struct buffer *out)
{
    struct greeting own;
    node_greeting_of(front->node, &own);
    if (own.card.cluster != 0 && own.card.standing == STANDING_MEMBER)
        figure_put_hex(out, .cluster_id, own.card.cluster);
}

static void suspended_json(const struct front *front, struct buffer *out)
{
    const struct node_suspended *suspended;
    FIGURES_IN (out, .suspended_groups)
        for (uint32_t place = 0; (suspended = node_suspended_at(front->node, place)) != NULL; place++)
            FIGURES_OBJECT (out) {
                figure_put(out, .name, front_name_of_group(front, suspended->group));
                figure_put(out, .bytes, suspended->bytes);
                figure_put(out, .group, suspended->group);
            }
}

/* What keeps this node from taking writes although its groups work. */
static void refusals_json(const struct front *front, struct buffer *out)
{
    int64_t paused_ns = clients_of(front)->writes_paused_ns > front->now_ns
                            ? clients_of(front)->writes_paused_ns - front->now_ns
                            : 0;
    figure_put(out, .writes_paused_ms, paused_ns / NS_PER_MS);
    figure_put(out, .memory_full, memory_state_of(front)->full);
    const struct node_maxmemory limit = node_maxmemory(front->node);
    figure_put(out, .effective_maxmemory, limit.held);
    figure_put(out, .service_bytes, limit.uncounted);
    figure_put(out, .key_bytes_max, limit.logical_max);
    if (front->reserve.told_until_ns > front->now_ns)
        figure_put(out, .full_client_memory_bytes, front->reserve.limit);
}

static void data_json(const struct front *front, struct buffer *out)
{
    const struct node_cache_figures cache = node_cache_figures(front->node);
    struct service_figures figures;
    if (cache.disk_bytes_max == 0 || !front_service_figures(front, &figures))
        return;
    FIGURES_IN (out, .data) {
        figure_put(out, .data.bytes, node_data_bytes(front->node));
        figure_put(out, .data.in_memory_bytes, cache.heap_bytes);
        figure_put(out, .data.resident_bytes, cache.resident_bytes);
        figure_put(out, .data.resident_bytes_max, cache.resident_bytes_max);
        figure_put(out, .data.disk_bytes_max, cache.disk_bytes_max);
        figure_put(out, .data.disk_is_first, cache.disk_is_first);
        figure_put(out, .data.cold_reads, node_counters(front->node)->cold_reads);
        figure_put(out, .data.keys_read, figures.hits + info_of(front)->figures_before.hits);
    }
}

static void status_json(const struct front_call *call, struct buffer *out)
{
    struct front *front = call->front;
    figure_put(out, .node, node_id(front->node));
    figure_put(out, .pid, front->options.process_id);
    figure_put(out, .version, LOCKSTEP_VERSION);
    levels_json(front, out);
    figure_put(out, .cluster, front->options.cluster_name);
    cluster_id_json(front, out);
    refusals_json(front, out);
    data_json(front, out);
    suspended_json(front, out);
    front_print_intents(front, out);
    front_print_replica(front, node_id(front->node), out);
    figure_put(out, .incarnation, node_incarnation(front->node));
    front_print_client_address(call, call->connection != NULL ? front_own_address(call->connection) : span_string(""),
                               out);
    figure_put(out, .uptime_ms, (front->now_ns - front->started_ns) / NS_PER_MS);
    figure_put(out, .clock_error_ms, node_clock_error_ns(front->node, node_id(front->node)) / NS_PER_MS);
    figure_put(out, .leaves, front_leaves(front));
    if (members_of(front)->superseded)
        figure_put(out, .superseded, true);
    char waits[512];
    figure_put(out, .waits, node_waits(front->node, waits, sizeof waits) ? waits : "");
    figure_put(out, .trouble, trouble_of(front, 0));
    struct node_group_status status;
    FIGURES_IN (out, .groups)
        for (uint32_t place = 0, group; node_group_number(front->node, place, &group); place++)
            if (!shard_is_reserved(front, group) && node_group_status(front->node, group, &status))
                FIGURES_OBJECT (out)
                    group_json(front, group, &status, out);
    shard_print_status(front, out);
    shard_usage_print_status(front, out);
    tx_print_status(front, out);
    cluster_settings_print_status(front, out);
    routes_print_status(front, out);
    peers_json(call, out);
    const struct node_counters *counters = node_counters(front->node);
    figure_put(out, .last_fsync_us, counters->last_sync_ns / NS_PER_US);
    figure_put(out, .max_fsync_us, counters->max_sync_ns / NS_PER_US);
    FIGURES_IN (out, .counters)
        node_counters_json(counters, out);
    FIGURES_IN (out, .clients)
        front_counters_json(&front->counters, out);
    front_latency_print(front, out);
    if (front->options.host.figures != NULL)
        front->options.host.figures(front->options.host.context, out);
}

void front_print_status(struct front *front, struct buffer *out)
{
    FIGURES_OBJECT (out)
        status_json(&(struct front_call){.front = front}, out);
}

void front_lockstep_status(struct front_call *call, struct buffer *reply)
{
    struct buffer *text = &call->front->text;
    buffer_clear(text);
    FIGURES_OBJECT (text)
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
