/* The reports that the replicas of a site send each other when they share the shards (standby.h).
 *
 *     row = u32 group, u32 end of its slots, u64 newest round, u64 bits of rounds, u8 enum site_copy
 *
 * A report has a row for each shard of its sender, in the order of their numbers. It is sent when it has changed, and
 * once a second. */
#include "node/backup/standby_site.h"

#include "base/array.h"
#include "base/crc32c.h"
#include "node/backup/marker_internal.h"
#include "node/memory_margin.h"
#include "node/node_maxmemory.h"

enum { ROW_SIZE = 25, REPEAT_MS = 1000, BELIEVED_MS = 2500, CURRENT_MS = 5000 };

#define SITE_REPORT_FIELDS(FIELD, S) FIELD(S, U8, promises) FIELD(S, U64, capacity_bytes) FIELD(S, BYTES, rows)
MESSAGE_STRUCT(site_report, SITE_REPORT_FIELDS)
static const struct field report_fields[] = {MESSAGE_FIELDS(site_report, SITE_REPORT_FIELDS)};
static const struct message_type report_type = MESSAGE_TYPE("SITE-REPORT", site_report, report_fields);

static struct standby_site *site_of(const struct node *node)
{
    return &backups_of(node)->standby.site;
}

static bool is_sharer(const struct replica *replica)
{
    return replica != NULL && replica->shares && !replica->promoted;
}

bool node_shares_shards(const struct node *node)
{
    return node->directory.shard_count > 0 && is_sharer(node_replica(node, node->options->id));
}

bool node_is_at_own_site(const struct node *node, uint32_t id)
{
    const struct replica *own = node_replica(node, node->options->id), *other = node_replica(node, id);
    return is_sharer(own) && is_sharer(other) && strcmp(own->site, other->site) == 0;
}

/* ---- what was heard ---- */

static struct site_node *find_node(const struct node *node, uint32_t id)
{
    const struct standby_site *site = site_of(node);
    for (uint32_t i = 0; i < site->count; i++)
        if (site->nodes[i].id == id)
            return &site->nodes[i];
    return NULL;
}

static bool is_believed(const struct node *node, const struct site_node *at)
{
    return at != NULL && node->now_ns - at->heard_ns < BELIEVED_MS * NS_PER_MS;
}

/* NULL: it has no copy, or has not reported lately. */
static const uint8_t *find_row(const struct node *node, const struct site_node *at, uint32_t group)
{
    size_t low = 0, high = is_believed(node, at) ? at->rows.size / ROW_SIZE : 0;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        const uint8_t *row = at->rows.data + middle * ROW_SIZE;
        if (load_u32(row) == group)
            return row;
        if (load_u32(row) < group)
            low = middle + 1;
        else
            high = middle;
    }
    return NULL;
}

bool node_site_hears(const struct node *node, uint32_t id)
{
    return is_believed(node, find_node(node, id));
}

bool node_site_hears_all(const struct node *node)
{
    const struct followers *followers = node->followers;
    for (const struct replica *at = followers->replicas; at < followers->replicas + followers->replica_count; at++)
        if (node_is_at_own_site(node, at->node) && !node_site_hears(node, at->node))
            return false;
    return true;
}

uint64_t node_site_capacity(const struct node *node, uint32_t id)
{
    const struct site_node *at = find_node(node, id);
    return at != NULL ? at->capacity_bytes : 0;
}

enum site_copy node_site_copy(const struct node *node, uint32_t id, uint32_t group)
{
    const uint8_t *row = find_row(node, find_node(node, id), group);
    return row == NULL ? SITE_COPY_NONE : row[24] == SITE_COPY_CURRENT ? SITE_COPY_CURRENT : SITE_COPY_BEHIND;
}

uint64_t node_site_rounds(const struct node *node, uint32_t group, uint32_t slots_end, uint64_t round, bool promised)
{
    const struct standby_site *site = site_of(node);
    uint64_t bits = 0;
    for (uint32_t i = 0; i < site->count; i++) {
        const struct site_node *at = &site->nodes[i];
        bool counts = at->id != node->options->id && (at->promises || !promised);
        const uint8_t *row = counts ? find_row(node, at, group) : NULL;
        if (row != NULL && point_slots_agree(slots_end, load_u32(row + 4)))
            bits |= rounds_seen_from(round, load_u64(row + 8), load_u64(row + 16));
    }
    return bits;
}

static void take_report(struct node *node, uint32_t from, const struct site_report *report)
{
    struct standby_site *site = site_of(node);
    struct site_node *at = find_node(node, from);
    if (at == NULL && (at = array_push(node->heap, &site->nodes, &site->count, &site->capacity)) != NULL)
        *at = (struct site_node){.id = from, .rows.heap = node->heap};
    if (at == NULL)
        return;
    at->heard_ns = node->now_ns;
    at->promises = report->promises != 0;
    at->capacity_bytes = report->capacity_bytes;
    buffer_clear(&at->rows);
    if (report->rows.size > 0)
        (void)buffer_append(&at->rows, report->rows.data, report->rows.size); /* else it seems to have no copies */
}

void node_site_receive(struct node *node, struct peer *from, const struct header *header, struct span body)
{
    struct site_report report;
    (void)header;
    if (node_talk_decode(node, &report_type, body, &report) && node_is_at_own_site(node, from->id))
        take_report(node, from->id, &report);
}

/* ---- reporting ---- */

static bool is_current(const struct member *member)
{
    struct node_copy copy;
    if (!node_copy(member->node, member->spec->group, &copy))
        return member_has_core(member);
    return member->role->holds_copy && member->adopting.phase == ADOPT_NONE && member->orderer != 0 &&
           copy.lag_ns >= 0 && copy.lag_ns < CURRENT_MS * NS_PER_MS;
}

static bool append_row(struct buffer *rows, const struct member *member)
{
    const struct whole_rounds *rounds = &marking_of(member)->rounds;
    uint8_t row[ROW_SIZE];
    store_u32(row, member->spec->group);
    store_u32(row + 4, rounds->slots_end);
    store_u64(row + 8, rounds->newest);
    store_u64(row + 16, member_kept_rounds(member));
    row[24] = is_current(member) ? SITE_COPY_CURRENT : SITE_COPY_BEHIND;
    return buffer_append(rows, row, sizeof row);
}

/* Only those that hold a shard can pass its log on. */
static void tell_feeders(const struct node *node, struct member *member)
{
    const struct standby_site *site = site_of(node);
    uint32_t holders[ROSTER_MEMBERS_MAX], count = 0;
    for (uint32_t i = 0; i < site->count && count < ROSTER_MEMBERS_MAX; i++)
        if (find_row(node, &site->nodes[i], member->spec->group) != NULL)
            holders[count++] = site->nodes[i].id;
    member_set_site_holders(member, holders, count);
}

static void forget_departed(struct node *node)
{
    struct standby_site *site = site_of(node);
    for (uint32_t i = site->count; i-- > 0;) {
        if (node_is_at_own_site(node, site->nodes[i].id))
            continue;
        buffer_free(&site->nodes[i].rows);
        site->nodes[i] = site->nodes[--site->count];
    }
}

static void send_report(struct node *node, const struct site_report *report)
{
    struct standby_site *site = site_of(node);
    const struct followers *followers = node->followers;
    uint32_t digest = crc32c(report->promises, report->rows.data, report->rows.size);
    if (digest == site->sent_digest && site->repeat_ns > node->now_ns)
        return;
    site->sent_digest = digest;
    site->repeat_ns = node->now_ns + REPEAT_MS * NS_PER_MS;
    for (const struct replica *at = followers->replicas; at < followers->replicas + followers->replica_count; at++) {
        if (at->node == node->options->id || !node_is_at_own_site(node, at->node))
            continue;
        node_peer_need(node, at->node);
        const struct peer *peer = node_peer_of(node, at->node);
        if (peer != NULL && peer->connected) /* a promise that had waited for a connection might no longer hold */
            node_send_own(node, 0, at->node, STANDBY_SITE_REPORT, &report_type, report);
    }
}

/* A node gives its own data half of its memory. A replica may take a little more, so that a site of the same machines
 * holds all of a main site that is full. */
void node_site_report(struct node *node, bool promises)
{
    struct buffer rows = {.heap = node->heap};
    bool whole = true;
    forget_departed(node);
    for (uint32_t i = 1; i < node->member_count && whole; i++) {
        if (!node->members[i]->spec->is_shard)
            continue;
        whole = append_row(&rows, node->members[i]);
        tell_feeders(node, node->members[i]);
    }
    const struct node_maxmemory limit = node_maxmemory(node);
    uint64_t on_disk = (limit.logical_max - limit.keys_max) / 4 * 5; /* with a margin, as for the memory */
    const struct site_report report = {promises, memory_for_copies(node->options->memory_bytes) + on_disk,
                                       buffer_span(&rows)};
    if (whole) {
        take_report(node, node->options->id, &report);
        send_report(node, &report);
    }
    buffer_free(&rows);
}
