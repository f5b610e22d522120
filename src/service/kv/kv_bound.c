/* Grants and the bound (kv_bound.h). They are one row of the service's own, whose values are lists of u64:
 *
 *     u32 0      ->  struct bound
 *     u32 node   ->  struct memory_grant */
#include "service/kv/kv_bound.h"

#include "service/kv/kv_row.h"

static const char ROW[] = "memory grants";
enum { GRANT_WORDS = 6, BOUND_WORDS = 9, MEMBERS_MAX = 64, REFUSAL_MS = 1000, SCRATCH_MIN = 1 << 20 };
static const uint64_t BYTES_MAX = UINT64_C(1) << 56;

struct bound {
    uint64_t bytes, share, scratch, data_max, command_max, instance;
    uint64_t wanted_bytes, wanted_index;
    uint64_t answered_ms; /* when a quorum had answered the want; 0: not yet */
};
_Static_assert(sizeof(struct memory_grant) == 8 * GRANT_WORDS && sizeof(struct bound) == 8 * BOUND_WORDS, "all u64");

/* ---- the row ---- */

static struct item_key key_of(uint32_t node)
{
    struct item_key key = {0};
    item_key_add(&key, node, 4);
    return key;
}

static bool words_load(struct span bytes, void *out, size_t count)
{
    uint64_t words[BOUND_WORDS] = {0};
    for (size_t i = 0; i < count && bytes.size == 8 * count; i++)
        words[i] = load_u64(bytes.data + 8 * i);
    memcpy(out, words, 8 * count);
    return bytes.size == 8 * count;
}

static struct span words_store(uint8_t *out, const void *in, size_t count)
{
    uint64_t words[BOUND_WORDS];
    memcpy(words, in, 8 * count);
    for (size_t i = 0; i < count; i++)
        store_u64(out + 8 * i, words[i]);
    return span_of(out, 8 * count);
}

/* All 0 when there is none. */
static bool get(const struct kv *kv, uint32_t node, void *out, size_t count)
{
    struct span value;
    return words_load(kv_row_get(kv, ROW, key_of(node), &value) ? value : (struct span){0}, out, count);
}

static void put(struct kv *kv, uint32_t node, const void *in, size_t count)
{
    uint8_t bytes[8 * BOUND_WORDS];
    kv_row_put(kv, ROW, key_of(node), words_store(bytes, in, count));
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
    (void)get(kv, kv->spec->self, &memory->own, GRANT_WORDS);
    memory->bound = bound.bytes;
    memory->share = bound.share;
    memory->scratch = bound.scratch;
    memory->instance = (uint32_t)bound.instance;
    memory->wanted_bytes = bound.wanted_bytes;
    memory->wanted_index = bound.wanted_index;
    memory->want_answered = bound.answered_ms != 0;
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
    uint8_t bytes[8 * GRANT_WORDS];
    size_t at = command_begin(out, OP_GRANT, 0, 1);
    if (at == SIZE_MAX || !command_argument(out, words_store(bytes, grant, GRANT_WORDS)))
        return false;
    command_end(out, at);
    return true;
}

/* Numbers in ascending order. */
struct ranking {
    uint64_t values[MEMBERS_MAX];
    uint32_t count;
};

static void rank(struct ranking *ranking, uint64_t value)
{
    uint32_t at = ranking->count++;
    for (; at > 0 && ranking->values[at - 1] > value; at--)
        ranking->values[at] = ranking->values[at - 1];
    ranking->values[at] = value;
}

/* The greatest value that `count` of them reach; while there are fewer, the least. */
static uint64_t reached_by(const struct ranking *ranking, uint32_t count)
{
    return ranking->values[ranking->count > count ? ranking->count - count : 0];
}

static uint64_t least_but(const struct ranking *ranking, uint32_t passed_over)
{
    return ranking->values[passed_over < ranking->count ? passed_over : ranking->count - 1];
}

static bool masks_lies(const struct group_spec *spec)
{
    return spec->protocol != NULL && spec_proven(spec);
}

/* Drops the grants of former members, cuts the others to `bytes_max`, and computes the bound from them. */
static void compute(struct kv *kv, uint64_t bytes_max)
{
    const struct group_spec *spec = kv->spec;
    uint32_t liars = masks_lies(spec) ? spec->k : 0, answered = 0;
    uint32_t quorum = liars > 0 ? spec->member_count - liars : spec->member_count / 2 + 1;
    struct ranking bytes = {.count = 0}, shares = {.count = 0}, scratches = {.count = 0};
    struct ranking data_limits = {.count = 0}, command_limits = {.count = 0};
    struct bound bound;
    (void)get(kv, 0, &bound, BOUND_WORDS);
    struct kv_row_walk walk = kv_row_walk(kv, ROW, (struct item_key){0});
    for (struct item item; kv_row_next(&walk, &item);) {
        uint32_t node = (uint32_t)item_key_number(item.key, 0, 4);
        struct memory_grant grant;
        if (node == 0)
            continue;
        if (spec_member_place(spec, node) < 0 || bytes.count == MEMBERS_MAX ||
            !words_load(item.value, &grant, GRANT_WORDS)) {
            (void)kv_row_remove(kv, ROW, key_of(node));
            continue;
        }
        if (grant.bytes > bytes_max) {
            grant.bytes = bytes_max;
            put(kv, node, &grant, GRANT_WORDS);
        }
        rank(&bytes, grant.bytes);
        rank(&shares, grant.share);
        rank(&scratches, grant.scratch);
        rank(&data_limits, or_unlimited(grant.data_max));
        rank(&command_limits, or_unlimited(grant.command_max));
        answered += grant.answers >= bound.wanted_index;
    }
    bool was_granted = bound.answered_ms != 0 && bound.bytes >= bound.wanted_bytes;
    bound.share = least_but(&shares, liars);
    bound.scratch = least_but(&scratches, liars);
    bound.bytes = reached_by(&bytes, quorum) < bound.share ? reached_by(&bytes, quorum) : bound.share;
    if (was_granted && bound.bytes < bound.wanted_bytes)
        bound.wanted_bytes = 0; /* memory that was granted and then taken back is no refusal */
    bound.data_max = least_but(&data_limits, liars);
    bound.command_max = least_but(&command_limits, liars);
    bound.instance = spec->instance;
    if (bound.answered_ms == 0 && answered >= quorum)
        bound.answered_ms = (uint64_t)kv->now_ms + 1;
    put(kv, 0, &bound, BOUND_WORDS);
    kv_bound_load(kv);
}

static bool is_sound(const struct memory_grant *grant)
{
    return grant->share > 0 && grant->share <= BYTES_MAX && grant->bytes <= grant->share &&
           grant->scratch >= SCRATCH_MIN && grant->scratch <= BYTES_MAX;
}

/* The next command that lacks memory then asks the nodes again. */
static void forget_answered_want(struct kv *kv)
{
    struct bound bound;
    if (!get(kv, 0, &bound, BOUND_WORDS) || bound.answered_ms == 0)
        return;
    bound.wanted_bytes = bound.wanted_index = 0;
    put(kv, 0, &bound, BOUND_WORDS);
}

void kv_grant(struct kv_call *call)
{
    struct kv *kv = call->kv;
    uint32_t node = kv->audit.origin;
    int place = spec_member_place(kv->spec, node);
    struct memory_grant grant, before;
    if (!call->bounded) {
        kv_call_error(call, KV_ERROR_UNKNOWN);
    } else if (call->nested || place < 0 || place >= MEMBERS_MAX ||
               !words_load(kv_call_next(call), &grant, GRANT_WORDS) || !is_sound(&grant)) {
        kv_call_error(call, "ERR malformed grant");
    } else {
        /* A grant that was proposed before its node knew of the last want takes nothing from the others' answers. */
        bool lowers = get(kv, node, &before, GRANT_WORDS) && grant.bytes < before.bytes && !masks_lies(kv->spec) &&
                      grant.answers >= kv->memory.wanted_index;
        put(kv, node, &grant, GRANT_WORDS);
        if (grant.answers == 0)
            forget_answered_want(kv);
        compute(kv, lowers ? grant.bytes : UINT64_MAX);
        kv_call_ok(call);
    }
}

/* ---- wants ---- */

bool kv_bound_may_grow(struct kv *kv, uint64_t bytes, bool read)
{
    struct bound bound;
    (void)get(kv, 0, &bound, BOUND_WORDS);
    bool answered = bound.answered_ms != 0;
    bool refused = answered && bound.bytes < bound.wanted_bytes &&
                   (uint64_t)kv->now_ms < bound.answered_ms + REFUSAL_MS;
    if (bytes > bound.share || refused)
        return false;
    if (!read && (answered || bytes > bound.wanted_bytes)) {
        bound.wanted_bytes = bytes;
        bound.wanted_index = kv->index;
        bound.answered_ms = 0;
        put(kv, 0, &bound, BOUND_WORDS);
        kv_bound_load(kv);
    }
    return true;
}
