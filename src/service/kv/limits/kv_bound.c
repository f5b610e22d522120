/* Grants and the bound (kv_bound.h). They are one row of the service's own, whose values are lists of u64:
 *
 *     u32 0      ->  struct bound
 *     u32 node   ->  struct memory_grant */
#include "service/kv/limits/kv_bound.h"

#include "base/compare.h"
#include "service/bound.h"
#include "service/kv/call/kv_value.h"
#include "service/kv/store/kv_row.h"

static const char ROW[] = "memory grants";

/* ---- the row ---- */

static struct item_key key_of(uint32_t node)
{
    struct item_key key = {0};
    item_key_add(&key, node, 4);
    return key;
}

/* All 0 when there is none. */
static bool get(const struct kv *kv, uint32_t node, void *out, size_t count)
{
    struct span value;
    return bound_words_load(kv_row_get(kv, ROW, key_of(node), &value) ? value : (struct span){0}, out, count);
}

static void put(struct kv *kv, uint32_t node, const void *in, size_t count)
{
    uint8_t bytes[8 * BOUND_WORDS];
    kv_row_put(kv, ROW, key_of(node), bound_words_store(bytes, in, count));
}

static bool get_grant(const struct kv *kv, uint32_t node, struct memory_grant *out)
{
    struct span value;
    return bound_grant_load(kv_row_get(kv, ROW, key_of(node), &value) ? value : (struct span){0}, out);
}

/* A member that has never granted anything does not count, as for the share. */
static void load_disk(struct kv *kv)
{
    struct service_memory *memory = &kv->memory;
    uint64_t least = UINT64_MAX;
    memory->has_any_disk = memory->is_crowded = false;
    struct kv_row_walk walk = kv_row_walk(kv, ROW, (struct item_key){0});
    for (struct item item; kv_row_next(&walk, &item);) {
        struct memory_grant grant;
        if (item_key_number(item.key, 0, 4) == 0 || !bound_grant_load(item.value, &grant))
            continue;
        least = smaller(least, grant.disk);
        memory->has_any_disk |= grant.disk != 0;
        memory->is_crowded |= grant.is_crowded != 0;
    }
    memory->disk = memory->has_any_disk ? least : 0;
}

static uint64_t or_unlimited(uint64_t limit)
{
    return limit != 0 ? limit : UINT64_MAX;
}

void kv_bound_load(struct kv *kv)
{
    struct service_memory *memory = &kv->memory;
    struct item_usage usage = kv->pool.usage; /* each member looks for another grant */
    struct bound bound;
    (void)get(kv, 0, &bound, BOUND_WORDS);
    (void)get_grant(kv, kv->spec->self, &memory->own);
    bound_publish(&bound, memory);
    load_disk(kv);
    kv->pool.usage = usage;
    /* Before the first grant, and so below LEVEL_BOUNDS, each member goes by its own options. */
    kv->bytes_max = bound.share == 0                    ? kv->option_bytes_max
                    : bound.data_max < kv->admitted_max ? bound.data_max
                                                        : kv->admitted_max;
    kv->command_max = bound.share == 0 ? or_unlimited(kv->spec->tuning.command_bytes_max) : bound.command_max;
    if (kv->command_max == UINT64_MAX)
        kv->command_max = kv->answer_max;
}

/* ---- grants ---- */

bool kv_grant_propose(const struct memory_grant *grant, struct buffer *out)
{
    return bound_grant_compose(OP_GRANT, grant, out);
}

/* Drops the grants of former members, cuts the others to `bytes_max`, and computes the bound from them. */
static void compute(struct kv *kv, uint64_t bytes_max)
{
    const struct group_spec *spec = kv->spec;
    struct memory_grant grants[BOUND_MEMBERS_MAX];
    uint32_t count = 0;
    struct bound bound;
    (void)get(kv, 0, &bound, BOUND_WORDS);
    struct kv_row_walk walk = kv_row_walk(kv, ROW, (struct item_key){0});
    for (struct item item; kv_row_next(&walk, &item);) {
        uint32_t node = (uint32_t)item_key_number(item.key, 0, 4);
        struct memory_grant grant;
        if (node == 0)
            continue;
        if (spec_member_place(spec, node) < 0 || count == BOUND_MEMBERS_MAX || !bound_grant_load(item.value, &grant)) {
            (void)kv_row_remove(kv, ROW, key_of(node));
            continue;
        }
        if (grant.bytes > bytes_max) {
            grant.bytes = bytes_max;
            put(kv, node, &grant, bound_grant_words(&grant));
        }
        grants[count++] = grant;
    }
    bound_compute(&bound, spec, grants, count, (uint64_t)kv->now_ms);
    put(kv, 0, &bound, BOUND_WORDS);
    kv_bound_load(kv);
}

static void forget_answered_want(struct kv *kv)
{
    struct bound bound;
    if (get(kv, 0, &bound, BOUND_WORDS) && bound_forget_answered_want(&bound))
        put(kv, 0, &bound, BOUND_WORDS);
}

void kv_grant(struct kv_call *call)
{
    struct kv *kv = call->kv;
    uint32_t node = kv->audit.origin;
    struct memory_grant grant, before;
    bool takes_disk = kv->level == 0 || kv->level >= LEVEL_LARGE;
    if (!call->bounded) {
        kv_call_error(call, KV_ERROR_UNKNOWN);
    } else if (call->nested || !bound_grant_read(kv->spec, node, kv_call_next(call), takes_disk, &grant)) {
        kv_call_error(call, "ERR malformed grant");
    } else {
        bool lowers = get_grant(kv, node, &before) &&
                      bound_grant_lowers(kv->spec, &before, &grant, kv->memory.wanted_index);
        put(kv, node, &grant, bound_grant_words(&grant));
        if (grant.answers == 0)
            forget_answered_want(kv);
        compute(kv, lowers ? grant.bytes : UINT64_MAX);
        kv_call_ok(call);
    }
}

uint32_t kv_bound_limiting_node(struct kv *kv, uint64_t bytes)
{
    struct item_usage usage = kv->pool.usage; /* no command pays for its error message */
    uint64_t share = kv->memory.share, most = 0;
    uint32_t node = 0, limiting = 0;
    for (struct item item; node < UINT32_MAX && kv_row_from(kv, ROW, key_of(node + 1), &item);) {
        struct memory_grant grant;
        node = (uint32_t)item_key_number(item.key, 0, 4);
        (void)bound_grant_load(item.value, &grant);
        limiting = grant.share == share ? node : limiting;
        most = grant.share > most ? grant.share : most;
    }
    kv->pool.usage = usage;
    /* The shares of equal nodes can differ a little. */
    return bytes > share && bytes <= most && most > share + share / 64 ? limiting : 0;
}

uint64_t kv_bound_maxmemory_of(struct kv *kv, uint32_t node)
{
    struct item_usage usage = kv->pool.usage; /* no command pays for this */
    struct memory_grant grant = {0};
    bool is_guest = (node == 0 || !get_grant(kv, node, &grant)) && kv->shard.has_range;
    uint64_t highest = grant.data_max;
    struct item item;
    for (node = 0; is_guest && node < UINT32_MAX && kv_row_from(kv, ROW, key_of(node + 1), &item);) {
        node = (uint32_t)item_key_number(item.key, 0, 4);
        (void)bound_grant_load(item.value, &grant);
        highest = or_unlimited(grant.data_max) > highest ? or_unlimited(grant.data_max) : highest;
    }
    kv->pool.usage = usage;
    return highest != UINT64_MAX ? highest : 0;
}

/* ---- wants ---- */

bool kv_bound_may_grow(struct kv *kv, uint64_t bytes, bool read)
{
    struct bound bound;
    (void)get(kv, 0, &bound, BOUND_WORDS);
    if (!bound_may_grow(&bound, bytes, (uint64_t)kv->now_ms))
        return false;
    if (!read && bound_want(&bound, bytes, kv->index)) {
        put(kv, 0, &bound, BOUND_WORDS);
        kv_bound_load(kv);
    }
    return true;
}
