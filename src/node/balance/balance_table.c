/* The table of figures: made of reports at the leader of `default`, and received from it at the other nodes. */
#include <string.h>

#include "base/array.h"
#include "base/compare.h"
#include "base/crc32c.h"
#include "base/sorted.h"
#include "node/balance/balance_internal.h"
#include "node/balance/balance_rules.h"

enum { AVERAGE_MS = 8000 };
enum {
    ROW_SHEDS = 1,
    ROW_LAGS = 2,
    ROW_BUSY_SLOT = 4,
    ROW_HELD_BACK = 8,
    ROW_TROUBLE_SHIFT = 4,
    ROW_COMMANDS = 64, /* from LEVEL_COMMAND_RATES on: it has only the clients' commands per second, as `ops` */
    ROW_COOLABLE_SHIFT = 7,
};
enum { LIMIT_UNIT = 64 << 10 };
static_assert(PLACEMENT_COOLABLE_PARTS << ROW_COOLABLE_SHIFT == 1 << 16);

/* ---- rows ---- */

static void node_row_store(uint8_t bytes[NODE_ROW_SIZE], const struct node_figures *row)
{
    store_u32(bytes, row->node);
    bytes[4] = (uint8_t)row->health;
    bytes[5] = row->disk_is_full;
    store_u16(bytes + 6, row->disk_room_bytes != 0 ? (uint16_t)(64 - __builtin_clzll(row->disk_room_bytes)) : 0);
    store_u64(bytes + 8, row->machine);
    store_u64(bytes + 16, row->capacity_bytes);
    store_u64(bytes + 24, row->used_bytes);
    store_u64(bytes + 32, row->split_capacity_bytes);
    store_u32(bytes + 40, (uint32_t)smaller(row->bytes_max / LIMIT_UNIT, UINT32_MAX));
    store_u32(bytes + 44, (uint32_t)smaller(row->resident_bytes_max / LIMIT_UNIT, UINT32_MAX));
    memcpy(bytes + 48, row->zone, ZONE_SIZE);
}

bool node_row_append(struct buffer *out, const struct node_figures *row)
{
    uint8_t bytes[NODE_ROW_SIZE];
    node_row_store(bytes, row);
    return buffer_append(out, bytes, sizeof bytes);
}

static struct node_figures node_row(const uint8_t *bytes)
{
    uint32_t room_bits = load_u16(bytes + 6) % 64;
    struct node_figures row = {.node = load_u32(bytes),
                               .health = bytes[4] % (PLACEMENT_DEAD + 1),
                               .disk_is_full = bytes[5] != 0,
                               .disk_room_bytes = room_bits != 0 ? UINT64_C(1) << (room_bits - 1) : 0,
                               .machine = load_u64(bytes + 8),
                               .capacity_bytes = load_u64(bytes + 16),
                               .used_bytes = load_u64(bytes + 24),
                               .split_capacity_bytes = load_u64(bytes + 32),
                               .bytes_max = (uint64_t)load_u32(bytes + 40) * LIMIT_UNIT,
                               .resident_bytes_max = (uint64_t)load_u32(bytes + 44) * LIMIT_UNIT};
    memcpy(row.zone, bytes + 48, ZONE_SIZE - 1);
    return row;
}

bool group_row_append(struct buffer *out, const struct group_figures *row)
{
    uint8_t bytes[GROUP_ROW_SIZE];
    store_u32(bytes, row->group);
    store_u32(bytes + 4, row->leader);
    store_u64(bytes + 8, row->bytes);
    store_u64(bytes + 16, row->keys);
    store_u32(bytes + 24, row->ops);
    store_u32(bytes + 28, row->load);
    store_u16(bytes + 32, row->slots);
    store_u16(bytes + 34, (row->sheds ? ROW_SHEDS : 0) | (row->lags ? ROW_LAGS : 0) |
                              (row->has_busy_slot ? ROW_BUSY_SLOT : 0) | (row->held_back ? ROW_HELD_BACK : 0) |
                              (uint16_t)(row->trouble << ROW_TROUBLE_SHIFT) |
                              (uint16_t)(row->coolable_parts << ROW_COOLABLE_SHIFT));
    return buffer_append(out, bytes, sizeof bytes);
}

bool commands_row_append(struct buffer *out, uint32_t group, uint32_t per_second)
{
    uint8_t bytes[GROUP_ROW_SIZE] = {0};
    store_u32(bytes, group);
    store_u32(bytes + 24, per_second);
    store_u16(bytes + 34, ROW_COMMANDS);
    return buffer_append(out, bytes, sizeof bytes);
}

static struct group_figures group_row(const uint8_t *bytes)
{
    uint16_t flags = load_u16(bytes + 34);
    return (struct group_figures){.group = load_u32(bytes),
                                  .leader = load_u32(bytes + 4),
                                  .bytes = load_u64(bytes + 8),
                                  .keys = load_u64(bytes + 16),
                                  .ops = load_u32(bytes + 24),
                                  .load = load_u32(bytes + 28),
                                  .coolable_parts = flags >> ROW_COOLABLE_SHIFT,
                                  .slots = load_u16(bytes + 32),
                                  .trouble = (flags >> ROW_TROUBLE_SHIFT & 3) % (PLACEMENT_LACKS_ROOM + 1),
                                  .held_back = (flags & ROW_HELD_BACK) != 0,
                                  .sheds = (flags & ROW_SHEDS) != 0,
                                  .lags = (flags & ROW_LAGS) != 0,
                                  .has_busy_slot = (flags & ROW_BUSY_SLOT) != 0};
}

/* ---- looking in ---- */

static struct group_figures *find_group(struct group_figures *rows, uint32_t count, uint32_t group)
{
    uint32_t low = 0;
    sorted_search(low, count, rows[middle].group < group);
    return low < count && rows[low].group == group ? &rows[low] : NULL;
}

const struct group_figures *node_group_figures(const struct node *node, uint32_t group)
{
    return find_group(balance_of(node)->groups, balance_of(node)->group_count, group);
}

const struct node_figures *node_figures_of(const struct node *node, uint32_t id)
{
    const struct balance *balance = balance_of(node);
    for (uint32_t i = 0; i < balance->node_count; i++)
        if (balance->nodes[i].node == id)
            return &balance->nodes[i];
    return NULL;
}

uint32_t node_group_leader(const struct node *node, uint32_t group)
{
    const struct member *member = node_member_of(node, group);
    const struct group_figures *figures = node_group_figures(node, group);
    if (member != NULL && member->orderer != 0 && node_can(node)->see_progress)
        return member->orderer;
    return figures != NULL ? figures->leader : 0;
}

/* ---- at every node ---- */

void balance_hears_table(struct node *node, const struct balance_rows *table)
{
    struct balance *balance = balance_of(node);
    struct span rest = table->rows;
    if (table->node_count == 0) {
        balance->reported_to = 0;
        balance->has_news = true;
        return;
    }
    const uint8_t *row = table->node_count <= BALANCE_NODES_MAX
                             ? span_take(&rest, (size_t)table->node_count * NODE_ROW_SIZE)
                             : NULL;
    if (row == NULL || !array_reserve(node->heap, &balance->nodes, &balance->node_capacity, table->node_count) ||
        !array_reserve(node->heap, &balance->groups, &balance->group_capacity, rest.size / GROUP_ROW_SIZE))
        return;
    for (balance->node_count = 0; balance->node_count < table->node_count; row += NODE_ROW_SIZE)
        balance->nodes[balance->node_count++] = node_row(row);
    for (balance->group_count = 0; (row = span_take(&rest, GROUP_ROW_SIZE)) != NULL;)
        if (balance->group_count == 0 || balance->groups[balance->group_count - 1].group < load_u32(row))
            balance->groups[balance->group_count++] = group_row(row);
    balance->digest = table->digest;
    balance_take_census(node);
}

/* ---- at the leader of `default` ---- */

struct watch *balance_watch(struct node *node, uint32_t group)
{
    struct balance *balance = balance_of(node);
    uint32_t low = 0;
    sorted_search(low, balance->watch_count, balance->watches[middle].group < group);
    if (low < balance->watch_count && balance->watches[low].group == group)
        return &balance->watches[low];
    if (array_push(node->heap, &balance->watches, &balance->watch_count, &balance->watch_capacity) == NULL)
        return NULL;
    struct watch *watch = &balance->watches[low];
    memmove(watch + 1, watch, (balance->watch_count - 1 - low) * sizeof *watch);
    *watch = (struct watch){.group = group, .busy_ns = node->now_ns};
    return watch;
}

static void forget_dropped_groups(struct node *node)
{
    struct balance *balance = balance_of(node);
    uint32_t kept = 0;
    if (balance->watch_count <= node->directory.count + 1)
        return;
    for (const struct watch *at = balance->watches; at < balance->watches + balance->watch_count; at++)
        if (at->group == 0 || directory_find_number(&node->directory, at->group) != NULL)
            balance->watches[kept++] = *at;
    balance->watch_count = kept;
}

/* A node that has not reported yet is as the former leader's table has it. Its silence counts from now. */
static struct reporter *reporter_of(struct node *node, uint32_t id)
{
    struct balance *balance = balance_of(node);
    for (uint32_t i = 0; i < balance->reporter_count; i++)
        if (balance->reporters[i].figures.node == id)
            return &balance->reporters[i];
    const struct node_figures *former = node_figures_of(node, id);
    struct reporter *added = array_push(node->heap, &balance->reporters, &balance->reporter_count,
                                        &balance->reporter_capacity);
    if (added != NULL)
        *added = (struct reporter){.figures = former != NULL ? *former : (struct node_figures){.node = id},
                                   .heard_ns = node->now_ns,
                                   .alive_ns = node->now_ns,
                                   .groups = {.heap = node->heap}};
    return added;
}

void balance_forget_reports(struct node *node)
{
    struct balance *balance = balance_of(node);
    while (balance->reporter_count > 0)
        buffer_free(&balance->reporters[--balance->reporter_count].groups);
    balance->watch_count = 0;
    prefix_keeper_forget(node);
    balance->reported_to = 0;
}

void balance_hears_report(struct node *node, uint32_t from, const struct balance_rows *report)
{
    struct span rest = report->rows;
    const uint8_t *row = span_take(&rest, NODE_ROW_SIZE);
    struct reporter *reporter = row != NULL && load_u32(row) == from ? reporter_of(node, from) : NULL;
    if (reporter == NULL)
        return;
    uint8_t before[NODE_ROW_SIZE];
    node_row_store(before, &reporter->figures);
    balance_of(node)->has_news |= !reporter->heard || reporter->digest != report->digest ||
                                  memcmp(before, row, sizeof before) != 0 ||
                                  !span_equal(buffer_span(&reporter->groups), rest);
    *reporter = (struct reporter){node_row(row), node->now_ns, node->now_ns, true, report->digest, reporter->groups};
    buffer_clear(&reporter->groups);
    if (rest.size > 0)
        (void)buffer_append(&reporter->groups, rest.data, rest.size); /* without memory its groups seem leaderless */
}

/* Each reporter's row of a group is added to the table's. If two claim to lead it, the later report counts. */
static void add_report(struct node *node, const struct reporter *reporter, struct group_figures *rows,
                       int64_t *claimed_ns, uint32_t count)
{
    struct span rest = buffer_span(&reporter->groups);
    for (const uint8_t *bytes; (bytes = span_take(&rest, GROUP_ROW_SIZE)) != NULL;) {
        struct group_figures said = group_row(bytes), *row = find_group(rows, count, said.group);
        struct watch *watch = row != NULL ? balance_watch(node, said.group) : NULL;
        if (watch == NULL)
            continue;
        if ((load_u16(bytes + 34) & ROW_COMMANDS) != 0) {
            watch->commands += said.ops;
            continue;
        }
        watch->slot_ops += said.load;
        row->ops += said.ops;
        row->lags |= said.lags;
        if (said.leader == 0 || (row->leader != 0 && claimed_ns[row - rows] > reporter->heard_ns - node->now_ns))
            continue;
        said.ops = row->ops;
        said.lags = row->lags;
        said.load = said.slots == row->slots ? row->load : 0; /* the load may have gone with the slots */
        *row = said;
        claimed_ns[row - rows] = reporter->heard_ns - node->now_ns;
    }
}

/* In a large cluster. A node that was down may have missed tables, and its last report is out of date. */
static void watch_silent(struct node *node, struct reporter *reporter)
{
    struct cluster_node listed;
    if (!node_cluster_node(node, reporter->figures.node, &listed) || !listed.up)
        return;
    if (reporter->heard && reporter->figures.health == PLACEMENT_UP)
        reporter->alive_ns = node->now_ns;
    else
        balance_send(node, reporter->figures.node, BALANCE_TABLE, &(struct balance_rows){0});
}

/* False if it has not had the time to report. */
static bool judge_health(const struct node *node, struct reporter *reporter, int64_t dead_ns)
{
    int64_t silent_ns = node->now_ns - reporter->alive_ns;
    int64_t down_ns = DOWN_MS * NS_PER_MS + 2 * balance_period_ns(node) + node_late_ns(node);
    bool is_down = silent_ns > down_ns;
    if (rule_is_off(node->members[0]->spec, BALANCE_DEAD_AT_ONCE))
        dead_ns = 0;
    if (is_down && reporter->figures.health != PLACEMENT_DEAD)
        reporter->figures.health = silent_ns > dead_ns ? PLACEMENT_DEAD : PLACEMENT_DOWN;
    return reporter->heard || is_down;
}

static uint32_t averaged(uint32_t average, uint32_t now, int64_t period_ms)
{
    return (uint32_t)(((int64_t)average * AVERAGE_MS + now * period_ms) / (AVERAGE_MS + period_ms));
}

static bool append_groups(struct node *node, struct group_figures *rows, uint32_t count, struct buffer *out)
{
    int64_t period_ms = balance_period_ns(node) / NS_PER_MS;
    uint64_t quiet_load = placement_quiet_load(node_balance_setting(node, BALANCE_SPLIT_OPS));
    for (struct group_figures *row = rows; row != NULL && row < rows + count; row++) {
        const struct group_figures *before = node_group_figures(node, row->group);
        struct watch *watch = balance_watch(node, row->group);
        if (watch == NULL)
            return false;
        if (watch->slot_load == 0 && before != NULL && before->has_busy_slot) /* by the former leader's table */
            watch->slot_load = row->load;
        watch->slot_load = averaged(row->load != 0 ? watch->slot_load : 0, watch->slot_ops, period_ms);
        watch->slot_ops = 0;
        row->load = averaged(row->load, row->ops, period_ms);
        if (member_level(node->members[0]) >= LEVEL_COMMAND_RATES)
            row->ops = watch->commands;
        watch->commands = 0;
        row->has_busy_slot = watch->slot_load > row->load / 3 * 2;
        if (directory_transfer_of(&node->directory, row->group) != NULL)
            watch->transferred_ns = node->now_ns;
        if (row->load > quiet_load || watch->transferred_ns == node->now_ns)
            watch->busy_ns = node->now_ns;
        row->held_back = watch->held_back_ns > node->now_ns;
        if (!group_row_append(out, row))
            return false;
        if (before == NULL || before->leader != row->leader)
            watch->led_ns = node->now_ns;
    }
    return true;
}

/* A gateway does not report which table it has, so it gets one each second. */
static void send_to_gateways(struct node *node, const struct balance_rows *table)
{
    if (balance_of(node)->ticked_ns / NS_PER_S == node->now_ns / NS_PER_S)
        return;
    for (const struct peer *peer = node->peers; peer < node->peers + node->peer_count; peer++)
        if (peer->connected && (peer->kind == PEER_KIND_GATEWAY || peer->kind == PEER_KIND_ENROLLED))
            balance_send(node, peer->id, BALANCE_TABLE, table);
}

/* A digest of all in the table but sizes and loads. */
static uint32_t digest_without_figures(struct node *node, const uint32_t *ids, uint32_t count)
{
    const struct balance *balance = balance_of(node);
    uint32_t digest = 0;
    for (uint32_t i = 0; i < count; i++) {
        const struct node_figures *row = &reporter_of(node, ids[i])->figures;
        const uint32_t facts[] = {row->node, row->health, row->disk_is_full};
        digest = crc32c(digest, facts, sizeof facts);
    }
    for (uint32_t i = 0; i < balance->group_count; i++) {
        const struct group_figures *row = &balance->groups[i];
        const uint32_t facts[] = {row->group, row->leader, row->slots, row->sheds, row->lags, row->trouble};
        digest = crc32c(digest, facts, sizeof facts);
    }
    return digest;
}

/* In a large cluster some figure changes all the time. A node that is not connected anyway gets such news only in reply
 * to its report, or the leader would keep connections to all nodes. */
static void send_table(struct node *node, const uint32_t *ids, uint32_t count, struct span rows)
{
    struct balance *balance = balance_of(node);
    const struct balance_rows table = {crc32c(0, rows.data, rows.size), count, rows};
    balance_hears_table(node, &table);
    uint32_t digest = digest_without_figures(node, ids, count);
    bool to_all = !balance_is_large(node) || digest != balance->sent_digest;
    balance->sent_digest = digest;
    send_to_gateways(node, &table);
    for (uint32_t i = 0; i < count; i++) {
        struct reporter *reporter = reporter_of(node, ids[i]);
        if (!to_all && node_peer_is_on_demand(node, ids[i]) && reporter->heard_ns <= balance->ticked_ns)
            continue;
        if (reporter->heard && reporter->figures.health == PLACEMENT_UP && reporter->digest != table.digest)
            balance_send(node, ids[i], BALANCE_TABLE, &table);
        reporter->digest = table.digest;
    }
}

bool balance_make_table(struct node *node)
{
    uint32_t ids[BALANCE_NODES_MAX], node_count = balance_node_ids(node, ids), count = node->directory.count + 1;
    struct group_figures *rows = heap_alloc_zero(node->heap, count * sizeof *rows);
    int64_t *claimed_ns = heap_alloc_zero(node->heap, count * sizeof *claimed_ns);
    int64_t dead_ns = (int64_t)node_balance_setting(node, BALANCE_DEAD_AFTER_MS) * NS_PER_MS;
    struct buffer bytes = {.heap = node->heap};
    bool good = rows != NULL && claimed_ns != NULL, all_heard = true, is_large = balance_is_large(node);
    forget_dropped_groups(node);
    for (uint32_t i = 0; good && i < count; i++) {
        uint32_t group = i > 0 ? node->directory.groups[i - 1].number : 0;
        const struct group_figures *before = node_group_figures(node, group);
        rows[i] = before != NULL ? *before : (struct group_figures){.group = group};
        rows[i].leader = rows[i].ops = 0;
        rows[i].lags = false;
    }
    for (uint32_t i = 0; good && i < node_count; i++) {
        struct reporter *reporter = reporter_of(node, ids[i]);
        if (reporter != NULL && is_large)
            watch_silent(node, reporter);
        all_heard &= reporter != NULL && judge_health(node, reporter, dead_ns);
        good = reporter != NULL && node_row_append(&bytes, &reporter->figures);
        if (good && reporter->figures.health == PLACEMENT_UP)
            add_report(node, reporter, rows, claimed_ns, count);
    }
    good = good && append_groups(node, rows, count, &bytes);
    if (good && all_heard)
        send_table(node, ids, node_count, buffer_span(&bytes));
    buffer_free(&bytes);
    heap_free(node->heap, claimed_ns);
    heap_free(node->heap, rows);
    return good && all_heard;
}
