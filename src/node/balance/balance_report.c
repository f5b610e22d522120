/* This node's figures. Commands are counted from numbers that the kernel keeps anyway, so they cost nothing more. Only
 * a sample of them is looked at, to tell whether most go to one slot. */
#include <stdio.h>
#include <string.h>

#include "base/compare.h"
#include "base/crc32c.h"
#include "node/balance/balance_internal.h"
#include "node/kernel/node_resident.h"
#include "node/node_cache.h"
#include "node/node_maxmemory.h"
#include "service/commands.h"

enum {
    CRAMPED_SEGMENTS = 4, /* a log with room for fewer, and for less than a quarter of the data, is nearly full */
    CRAMPED_MS = 2000,    /* for so long, since cutting the log may make room */
    BUSY_LEAD_MAX = 16,   /* so many samples replace a slot that is no longer busy */
};

/* The disk counts as full until it has twice the room at which it began to. Only what exceeds that is offered to new
 * copies, so those that a node has given away do not come back and fill it again. */
static void look_at_disk(struct node *node, struct node_figures *own)
{
    struct balance *balance = balance_of(node);
    uint64_t room = node_log_room(node);
    uint64_t little = CRAMPED_SEGMENTS * node->options->wal_segment_bytes + own->used_bytes / 4;
    bool is_cramped = room < (balance->disk_is_full ? 2 * little : little);
    balance->cramped_ns += is_cramped ? balance_period_ns(node) : -balance_period_ns(node);
    if (balance->cramped_ns <= 0 || balance->cramped_ns >= CRAMPED_MS * NS_PER_MS) {
        balance->disk_is_full = is_cramped;
        balance->cramped_ns = is_cramped ? CRAMPED_MS * NS_PER_MS : 0;
    }
    own->disk_is_full = balance->disk_is_full;
    own->disk_room_bytes = room > 2 * little ? room - 2 * little : 1;
}

/* This is the majority vote of Boyer and Moore. The leader counts the updates, as in append_member. */
void balance_samples(struct member *member, struct span command, bool read)
{
    struct counted *counted = member->parts[PART_balance];
    struct command opened;
    struct span key;
    if (counted == NULL || /* a remote member has no state of parts */
        !directory_is_sharded(&member->node->directory) || (!read && member->orderer != member->node->options->id) ||
        !command_open(command, &opened))
        return;
    const struct command_spec *spec = command_of_service(opened.op);
    if (spec == NULL)
        return;
    struct command_keys keys = command_keys_of(spec, &opened);
    bool has_key = command_keys_next(&keys, &key);
    prefix_usage_sample(member, &opened, has_key ? key : (struct span){0});
    if (!has_key)
        return;
    uint32_t slot = slot_of_key(key);
    if (slot == counted->busy_slot) {
        counted->busy_samples++;
        counted->busy_lead += counted->busy_lead < BUSY_LEAD_MAX;
    } else if (counted->busy_lead > 0) {
        counted->busy_lead--;
    } else {
        counted->busy_slot = slot;
    }
}

static uint32_t per_second(uint64_t count, int64_t passed_ns)
{
    uint64_t rate = passed_ns > 0 && count < UINT32_MAX ? count * NS_PER_S / (uint64_t)passed_ns : 0;
    return rate < INT32_MAX ? (uint32_t)rate : INT32_MAX;
}

/* A node with a maxmemory or a policy keeps its keys to seven eighths of its limits (memory/node_memory.c). */
static void add_limits(const struct node *node, const struct node_maxmemory *limit, struct node_figures *own)
{
    const struct node_cache_figures cache = node_cache_figures(node);
    uint64_t eighths = limit->held != 0 ? 7 : 8;
    if (cache.disk_bytes_max == 0)
        return;
    if (member_level(node->members[0]) < LEVEL_LARGE) { /* no group may use the disk yet */
        own->capacity_bytes = smaller(own->capacity_bytes, cache.resident_bytes_max / 8 * eighths);
        return;
    }
    own->resident_bytes_max = cache.resident_bytes_max / 8 * eighths;
    own->bytes_max = smaller(cache.disk_bytes_max / 8 * eighths,
                             limit->wanted != 0 ? limit->wanted + limit->uncounted : UINT64_MAX);
}

static struct node_figures own_figures(const struct node *node)
{
    const struct node_options *options = node->options;
    const struct node_maxmemory limit = node_maxmemory(node);
    uint64_t for_keys = limit.held != 0 ? limit.held : limit.logical_max;
    struct node_surplus surplus = node_surplus(node);
    struct node_figures own = {.node = options->id,
                               .machine = options->machine,
                               .capacity_bytes = for_keys != 0 ? for_keys + limit.uncounted : 0,
                               .used_bytes = node_data_bytes(node) - surplus.duplicate_bytes,
                               .split_capacity_bytes = surplus.budget_bytes + (limit.logical_max - limit.keys_max)};
    add_limits(node, &limit, &own);
    for (uint32_t i = 0; i < node->suspended_count; i++)
        own.used_bytes += node->suspended[i].bytes;
    const char *zone = options->zone != NULL ? options->zone : "";
    if (strlen(zone) < sizeof own.zone)
        strcpy(own.zone, zone);
    else /* long names often differ only at their end */
        snprintf(own.zone, sizeof own.zone, "%.22s~%08x", zone, crc32c(0, zone, strlen(zone)));
    return own;
}

/* A new leader knows nothing of the others at first, so it too gives them a second. What precedes this instance is
 * in no member's log. */
static bool leaves_others_behind(const struct member *member, uint64_t commit_index, struct counted *counted)
{
    struct node *node = member->node;
    struct member_progress progress;
    if (node->now_ns - counted->marked_ns >= LAG_MS * NS_PER_MS) {
        counted->due_index = counted->marked_index;
        counted->marked_index = commit_index;
        counted->marked_ns = node->now_ns;
    }
    for (uint32_t place = 0; node_member_progress(node, member->spec->group, place, &progress); place++)
        if (progress.stored_index < counted->due_index && counted->due_index > member->spec->before)
            return true;
    return false;
}

static bool finds_lag(const struct member *member, bool leads)
{
    const struct node *node = member->node;
    struct counted *counted = member->parts[PART_balance];
    struct member_status status;
    struct roster roster;
    bool rests = member->rest.state == REST_RESTS; /* then all members have everything */
    if (rests || !leads)
        counted->marked_index = counted->due_index = 0;
    if (rests)
        return false;
    member_status(member, &status);
    if (leads)
        return leaves_others_behind(member, status.commit_index, counted);
    return (!status.voter || status.doubts) && node_roster(node, member->spec->group, &roster) &&
           roster_has(&roster, node->options->id, SEAT_MEMBER);
}

static enum placement_trouble trouble_of(const struct node *node, uint32_t group)
{
    const struct directory_transfer *transfer = directory_transfer_of(&node->directory, group);
    const char *text = transfer != NULL && transfer->giver == group ? node_transfer_trouble(node, transfer->number)
                                                                    : NULL;
    if (text == NULL)
        return PLACEMENT_NO_TROUBLE;
    return strncmp(text, "OOM", 3) == 0 || strncmp(text, "MISCONF", 7) == 0 ? PLACEMENT_LACKS_ROOM : PLACEMENT_HINDERED;
}

/* The leader counts the updates. Each node counts the reads of its own clients, because those stay in the node. */
static bool append_member(struct buffer *out, struct member *member, int64_t passed_ns)
{
    struct counted *last = member->parts[PART_balance], now = *last;
    now.known = true;
    now.index = member->state_index;
    now.reads = member->lanes[1].next_number;
    bool leads = member->orderer == member->node->options->id && member->adopting.phase == ADOPT_NONE;
    uint64_t count = now.reads > last->reads ? now.reads - last->reads : 0;
    count += leads && now.index > last->index ? now.index - last->index : 0;
    struct group_figures row = {.group = member->spec->group,
                                .ops = last->known ? per_second(count, passed_ns) : 0,
                                .load = per_second((uint64_t)last->busy_samples * COMMAND_SAMPLING, passed_ns)};
    now.busy_samples = 0;
    *last = now;
    row.lags = finds_lag(member, leads);
    if (leads) {
        const struct kv_shard *shard = node_shard(member->node, row.group);
        if (shard != NULL)
            row.slots = (uint16_t)(shard->end_slot - shard->first_slot);
        row.trouble = trouble_of(member->node, row.group);
        row.sheds = shard != NULL && shard->sheds;
        row.leader = member->orderer;
        row.bytes = member->service->bytes_used(member->service_self);
        row.coolable_parts =
            (uint16_t)((row.bytes - member_resident_bytes(member)) * PLACEMENT_COOLABLE_PARTS / (row.bytes + 1));
        row.keys = member->service->item_count(member->service_self);
    }
    return (!leads && row.ops == 0 && !row.lags) || group_row_append(out, &row);
}

/* What people are shown, unlike the load above, leaves out the cluster's own entries and counts each command of a
 * script or transaction. All members execute the updates, so only the leader counts those. */
static bool append_commands(struct buffer *out, const struct member *member)
{
    struct command_rate *rate = &((struct counted *)member->parts[PART_balance])->rate;
    int64_t now_ns = member->node->now_ns, span_ns = RATE_SPAN_MS * NS_PER_MS;
    if (member->service->executed == NULL || member->adopting.phase == ADOPT_LOAD)
        return true;
    const struct service_commands now = member->service->executed(member->service_self);
    if (rate->marks[0].at_ns != 0) {
        rate->total += beyond(now.reads, rate->last.reads);
        rate->total += member->orderer == member->node->options->id ? beyond(now.updates, rate->last.updates) : 0;
    }
    rate->last = now;
    if (rate->marks[0].at_ns == 0 || now_ns - rate->marks[0].at_ns >= span_ns / (RATE_MARKS - 2)) {
        memmove(rate->marks + 1, rate->marks, (RATE_MARKS - 1) * sizeof *rate->marks);
        rate->marks[0].at_ns = now_ns;
        rate->marks[0].total = rate->total;
    }
    size_t since = 0;
    while (since + 1 < RATE_MARKS && rate->marks[since + 1].at_ns != 0 && now_ns - rate->marks[since].at_ns < span_ns)
        since++;
    int64_t passed_ns = now_ns - rate->marks[since].at_ns;
    uint32_t commands = per_second(rate->total - rate->marks[since].total, passed_ns > span_ns ? passed_ns : span_ns);
    return commands == 0 || member_level(member->node->members[0]) < LEVEL_COMMAND_RATES ||
           commands_row_append(out, member->spec->group, commands);
}

/* The nodes of a large cluster take turns, so the leader gets about one such report a second. */
static bool repeat_is_due(const struct node *node)
{
    const struct balance *balance = balance_of(node);
    if (node->now_ns - balance->reported_ns < IDLE_REPORT_MS * NS_PER_MS)
        return false;
    int64_t round_ns = (int64_t)node->peer_count * IDLE_REPORT_MS * NS_PER_MS;
    int64_t own_ns = (int64_t)node->options->id * IDLE_REPORT_MS * NS_PER_MS;
    return balance->repeats_left > 0 || !balance_is_large(node) ||
           (node->now_ns + own_ns) / round_ns != (balance->reported_ns + own_ns) / round_ns;
}

void balance_report(struct node *node)
{
    struct balance *balance = balance_of(node);
    struct buffer rows = {.heap = node->heap};
    struct node_figures own = own_figures(node);
    uint32_t to = node->members[0]->orderer;
    look_at_disk(node, &own);
    bool whole = node_row_append(&rows, &own);
    for (uint32_t i = 0; i < node->member_count; i++)
        whole &= append_member(&rows, node->members[i], node->now_ns - balance->ticked_ns);
    for (uint32_t i = 0; i < node->member_count && directory_is_sharded(&node->directory); i++)
        whole &= append_commands(&rows, node->members[i]);
    for (uint32_t i = 0; i < node->suspended_count; i++)
        whole &= group_row_append(&rows, &(struct group_figures){.group = node->suspended[i].group, .lags = true});
    uint32_t digest = crc32c(0, rows.data, rows.size);
    bool is_new = digest != balance->report_digest || to != balance->reported_to;
    if (whole && to != 0 && (is_new || repeat_is_due(node))) {
        balance->repeats_left = is_new ? REPORT_REPEATS : balance->repeats_left - (balance->repeats_left > 0);
        balance_send(node, to, BALANCE_REPORT, &(struct balance_rows){balance->digest, 1, buffer_span(&rows)});
        balance->report_digest = digest;
        balance->reported_to = to;
        balance->reported_ns = node->now_ns;
    }
    buffer_free(&rows);
}
