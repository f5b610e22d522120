/* Grants and the bound (bound.h). */
#include "service/bound.h"

#include "base/sorted.h"

enum { REFUSAL_MS = 1000, SCRATCH_MIN = 1 << 20 };
static const uint64_t BYTES_MAX = UINT64_C(1) << 56;

_Static_assert(sizeof(struct memory_grant) == 8 * DISK_GRANT_WORDS && sizeof(struct bound) == 8 * BOUND_WORDS,
               "all u64");

bool bound_words_load(struct span bytes, void *out, size_t count)
{
    uint64_t words[BOUND_WORDS] = {0};
    for (size_t i = 0; i < count && bytes.size == 8 * count; i++)
        words[i] = load_u64(bytes.data + 8 * i);
    memcpy(out, words, 8 * count);
    return bytes.size == 8 * count;
}

struct span bound_words_store(uint8_t *out, const void *in, size_t count)
{
    uint64_t words[BOUND_WORDS];
    memcpy(words, in, 8 * count);
    for (size_t i = 0; i < count; i++)
        store_u64(out + 8 * i, words[i]);
    return span_of(out, 8 * count);
}

/* Numbers in ascending order. */
struct ranking {
    uint64_t values[BOUND_MEMBERS_MAX];
    uint32_t count;
};

static void rank(struct ranking *ranking, uint64_t value)
{
    sorted_insert(ranking->values, ranking->count++, value, listed > added);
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

static uint64_t or_unlimited(uint64_t limit)
{
    return limit != 0 ? limit : UINT64_MAX;
}

/* ---- grants ---- */

bool bound_grant_load(struct span bytes, struct memory_grant *out)
{
    *out = (struct memory_grant){0};
    return bound_words_load(bytes, out, bytes.size == 8 * DISK_GRANT_WORDS ? DISK_GRANT_WORDS : GRANT_WORDS);
}

bool bound_grant_compose(uint16_t op, const struct memory_grant *grant, struct buffer *out)
{
    uint8_t bytes[8 * DISK_GRANT_WORDS];
    size_t at = command_begin(out, op, 0, 1);
    if (at == SIZE_MAX || !command_argument(out, bound_words_store(bytes, grant, bound_grant_words(grant))))
        return false;
    command_end(out, at);
    return true;
}

bool bound_grant_read(const struct group_spec *spec, uint32_t node, struct span argument, bool takes_disk,
                      struct memory_grant *out)
{
    int place = spec_member_place(spec, node);
    return place >= 0 && place < BOUND_MEMBERS_MAX && bound_grant_load(argument, out) && out->share > 0 &&
           out->share <= BYTES_MAX && out->bytes <= out->share && out->scratch >= SCRATCH_MIN &&
           out->scratch <= BYTES_MAX && argument.size == 8 * bound_grant_words(out) &&
           out->disk <= (takes_disk && !masks_lies(spec) ? BYTES_MAX : 0) && out->is_crowded <= 1;
}

/* A grant that was proposed before its node knew of the last want takes nothing from the others' answers. */
bool bound_grant_lowers(const struct group_spec *spec, const struct memory_grant *before,
                        const struct memory_grant *grant, uint64_t wanted_index)
{
    return grant->bytes < before->bytes && !masks_lies(spec) && grant->answers >= wanted_index;
}

void bound_compute(struct bound *bound, const struct group_spec *spec, const struct memory_grant *grants,
                   uint32_t count, uint64_t now_ms)
{
    uint32_t liars = masks_lies(spec) ? spec->k : 0, answered = 0;
    uint32_t quorum = liars > 0 ? spec->member_count - liars : spec->member_count / 2 + 1;
    struct ranking bytes = {.count = 0}, shares = {.count = 0}, scratches = {.count = 0};
    struct ranking data_limits = {.count = 0}, command_limits = {.count = 0};
    for (const struct memory_grant *grant = grants; grant < grants + count; grant++) {
        rank(&bytes, grant->bytes);
        rank(&shares, grant->share);
        rank(&scratches, grant->scratch);
        rank(&data_limits, or_unlimited(grant->data_max));
        rank(&command_limits, or_unlimited(grant->command_max));
        answered += grant->answers >= bound->wanted_index;
    }
    bool was_granted = bound->answered_ms != 0 && bound->bytes >= bound->wanted_bytes;
    bound->share = least_but(&shares, liars);
    bound->scratch = least_but(&scratches, liars);
    bound->bytes = reached_by(&bytes, quorum) < bound->share ? reached_by(&bytes, quorum) : bound->share;
    if (was_granted && bound->bytes < bound->wanted_bytes)
        bound->wanted_bytes = 0; /* memory that was granted and then taken back is no refusal */
    bound->data_max = least_but(&data_limits, liars);
    bound->command_max = least_but(&command_limits, liars);
    bound->instance = spec->instance;
    if (bound->answered_ms == 0 && answered >= quorum)
        bound->answered_ms = now_ms + 1;
}

void bound_publish(const struct bound *bound, struct service_memory *memory)
{
    memory->bound = bound->bytes;
    memory->share = bound->share;
    memory->scratch = bound->scratch;
    memory->instance = (uint32_t)bound->instance;
    memory->wanted_bytes = bound->wanted_bytes;
    memory->wanted_index = bound->wanted_index;
    memory->want_answered = bound->answered_ms != 0;
}

/* ---- wants ---- */

bool bound_may_grow(const struct bound *bound, uint64_t bytes, uint64_t now_ms)
{
    bool refused = bound->answered_ms != 0 && bound->bytes < bound->wanted_bytes &&
                   now_ms < bound->answered_ms + REFUSAL_MS;
    return bytes <= bound->share && !refused;
}

bool bound_want(struct bound *bound, uint64_t bytes, uint64_t index)
{
    if (bound->answered_ms == 0 && bytes <= bound->wanted_bytes)
        return false;
    bound->wanted_bytes = bytes;
    bound->wanted_index = index;
    bound->answered_ms = 0;
    return true;
}

bool bound_forget_answered_want(struct bound *bound)
{
    if (bound->answered_ms != 0)
        bound->wanted_bytes = bound->wanted_index = 0;
    return bound->answered_ms != 0;
}
