/* The door of a member's service to its value files, and when those are written (cold_internal.h). */
#include "base/array.h"
#include "base/compare.h"
#include "base/hash.h"
#include "base/time.h"
#include "node/cold/cold_internal.h"
#include "node/cold/cold_rules.h"
#include "node/kernel/node_parts.h"
#include "node/node_cache.h"
#include "node/node_cold.h"
#include "storage/value_keep.h"

enum {
    FLUSH_MS = 20, /* so that batches are few, since each is synced */
    RETRY_MS = 1000,
    FILE_BYTES_MIN = 64 << 10,
    FILE_BYTES_MAX = 64 << 20,
    SLACK_PARTS = 16,          /* of its target, by which a heap may pass that before anybody waits for the disk; */
    SLACK_BYTES_MIN = 1 << 20, /* or by this, if that is no larger a part of the memory for all members */
    FRUITLESS_PIECES_MAX = 64,
};

/* ---- the door ---- */

static uint64_t put(void *context, struct span value)
{
    return value_files_put(((struct member *)context)->values, value);
}

static void want(void *context, uint64_t place, size_t size)
{
    struct member *member = context;
    struct cold *cold = cold_of(member->node);
    if (cold_damage_refuses(member, place))
        return;
    uint32_t number = fetches_want(&cold->fetches, member->values, place, size, member->node->now_ns);
    cold->awaited = number != 0 ? number : cold->awaited;
    if (number == 0 && fetches_has_failed(&cold->fetches, place))
        cold_damage_look(member, place, size);
}

static void release(void *context, uint64_t place, size_t size)
{
    struct member *member = context;
    value_files_release(member->values, place, size);
    cold_damage_released(member, place);
}

static bool is_leaving(void *context, uint64_t place)
{
    return value_files_is_leaving(((struct member *)context)->values, place);
}

static void keep(void *context, uint64_t place, size_t size)
{
    value_keep_place(((struct member *)context)->values, place, size);
}

static uint64_t claim(void *context, uint64_t place, size_t size)
{
    return value_keep_claim(((struct member *)context)->values, place, size);
}

/* ---- for fronts ---- */

bool node_may_have_cold(const struct node *node)
{
    return node->options->cache.halt != nullptr && node->disk != nullptr;
}

bool node_has_cold(const struct node *node)
{
    return cold_of(node)->home.file_count > 0;
}

uint32_t node_fetch(struct node *node, uint32_t group, const struct command *command)
{
    struct cold *cold = cold_of(node);
    const struct member *member = node_member_of(node, group);
    cold->awaited = 0;
    if (member != nullptr && member->values != nullptr && member->service->probe != nullptr)
        member->service->probe(member->service_self, command);
    return cold->awaited;
}

const char *node_fetch_refusal(struct node *node)
{
    struct cold *cold = cold_of(node);
    bool has_refusal = cold->has_refusal;
    cold->has_refusal = false;
    return has_refusal ? cold->refusal : nullptr;
}

bool node_is_fetching(const struct node *node, uint32_t number)
{
    return fetches_is_reading(&cold_of(node)->fetches, number);
}

/* ---- members ---- */

/* The incarnation is not known before the directory has been opened. */
static uint64_t start_of(const struct node *node)
{
    uint64_t drawn = hash_mix((uint64_t)node->options->wall_ns, node->incarnation);
    return (uint64_t)node->options->id << VALUE_START_NODE_SHIFT | drawn >> (64 - VALUE_START_NODE_SHIFT);
}

static void make_home(struct node *node)
{
    const struct node_options *options = node->options;
    cold_of(node)->home =
        (struct value_home){.disk = node->disk,
                            .heap = node->heap,
                            .start = start_of(node),
                            .file_bytes = smaller(larger(options->wal_segment_bytes, FILE_BYTES_MIN), FILE_BYTES_MAX)};
    cold_of(node)->fetches.heap = node->heap;
    cold_of(node)->fetches.disk = node->disk;
}

static void open_door(struct member *member)
{
    struct cold *cold = cold_of(member->node);
    if (!node_may_have_cold(member->node) || member->memory == nullptr ||
        member->memory->cache.keeper.context == nullptr ||
        !array_reserve(member->node->heap, &cold->open, &cold->open_capacity, cold->open_count + 1) ||
        (member->values = value_files_create(&cold->home, member->spec->group)) == nullptr)
        return;
    cold->open[cold->open_count++] = (struct open_files){member->values, member};
    struct cold_door *door = &member_cold_of(member)->door;
    *door = (struct cold_door){member,     put,           cold_read, want, release,
                               is_leaving, cold_try_read, cold_lack, keep, claim};
    member->memory->cache.door = door;
    member->memory->cache.heap_bytes = UINT64_MAX;
}

/* Before the service's `tidy`. */
static void limit_cache(struct member *member, uint64_t planned_bytes)
{
    cold_of(member->node)->home.start = start_of(member->node);
    member->memory->cache.heap_bytes = smaller(member->node->options->cache.heap_bytes,
                                               planned_bytes != 0 ? planned_bytes : UINT64_MAX);
    member->memory->cache.value_bytes_min = member->node->options->cache.value_bytes_min;
}

static void set_cache(struct member *member)
{
    if (member->values != nullptr)
        limit_cache(member, member->memory->cache_max);
}

static bool exceeds_cache(const struct member *member, uint64_t slack_bytes)
{
    return beyond(heap_used(member->service_heap), member->memory->cache.heap_bytes) > slack_bytes;
}

static uint64_t least_slack(const struct node *node)
{
    uint64_t part = node->options->memory_bytes / SLACK_PARTS / larger(node->member_count, 1);
    return part != 0 ? smaller(part, SLACK_BYTES_MIN) : SLACK_BYTES_MIN;
}

/* Loading and replay make values faster than turns could write them, so they wait for the disk. */
static bool spill(struct member *member, uint32_t fruitless_max)
{
    const struct service_cache *cache = &member->memory->cache;
    struct value_home *home = &cold_of(member->node)->home;
    if (!exceeds_cache(member, larger(cache->heap_bytes / SLACK_PARTS, least_slack(member->node))))
        return false;
    home->waits = true;
    for (uint32_t fruitless = 0; fruitless < fruitless_max && exceeds_cache(member, 0);) {
        size_t before = heap_used(member->service_heap);
        if (!cache->keeper.cool(cache->keeper.context))
            break;
        fruitless += heap_used(member->service_heap) >= before;
    }
    home->waits = false;
    return true;
}

/* No turn has planned for what the member has just taken in. */
static bool spill_anew(struct member *member)
{
    if (member->values == nullptr)
        return false;
    limit_cache(member, member_cache_max(member));
    return spill(member, UINT32_MAX);
}

/* At a start, those that were loaded before give up what now falls to this one. */
static void member_spill(struct member *member)
{
    struct node *node = member->node;
    if (!spill_anew(member) || member->started)
        return;
    for (uint32_t i = 0; i < node->member_count; i++)
        if (node->members[i] != member && !node->members[i]->started)
            spill_anew(node->members[i]);
}

static void tidy_at_once(struct member *member)
{
    spill_anew(member);
    if (member->values == nullptr || !value_files_choose_leaving(member->values))
        return;
    struct service_cache *cache = &member->memory->cache;
    struct value_home *home = &cold_of(member->node)->home;
    home->waits = cache->reclaims = true;
    while (cache->reclaims && cache->keeper.cool(cache->keeper.context))
        continue;
    home->waits = false;
}

static void after_bundle(struct member *member, const struct effect_deliver *)
{
    if (member->values == nullptr || member->ahead != nullptr)
        return;
    if (!member->started) {
        member_spill(member);
        return;
    }
    /* A member that catches up may outrun the plan, which is made once in a turn. */
    uint64_t *least = &member_cold_of(member)->least_heap_bytes, used = heap_used(member->service_heap);
    bool has_grown = used > *least + least_slack(member->node);
    *least = has_grown ? used : smaller(*least, used);
    if (has_grown)
        limit_cache(member, member_cache_max(member));
    spill(member, FRUITLESS_PIECES_MAX);
}

/* A batch that is full is written at once. */
static void flush(struct member *member)
{
    struct member_cold *state = member_cold_of(member);
    int64_t now_ns = member->node->now_ns;
    if (state->flush_ns != 0 && state->flush_ns <= now_ns) {
        value_files_flush(member->values);
        state->flush_ns = 0;
    }
    const struct value_figures figures = figures_of(member);
    if (figures.is_writing || (!figures.is_filling && figures.failure == OK))
        state->flush_ns = 0;
    else if (state->flush_ns == 0)
        state->flush_ns = now_ns + (figures.failure != OK ? RETRY_MS : FLUSH_MS) * NS_PER_MS;
}

static void end_turn(struct member *member)
{
    fetches_expire(&cold_of(member->node)->fetches, member->node->now_ns);
    if (member->values == nullptr || member->node->failed)
        return;
    flush(member);
    cold_damage_turn(member);
    cold_space_turn(member);
}

static void start(struct member *member)
{
    if (member->values == nullptr)
        return;
    set_cache(member);
    if (!member->kept.awaits_checkpoint)
        value_keep_sweep(member->values, SWEEP_OWN, (struct span){});
    cold_damage_starts(member);
}

static void close_files(struct cold *cold, struct open_files *open, bool removes)
{
    if (open->member != nullptr)
        open->member->values = nullptr;
    open->member = nullptr;
    if (removes && value_files_figures(open->files).is_writing)
        return;
    value_files_destroy(open->files, removes);
    *open = cold->open[--cold->open_count];
}

static void free_member(struct member *member)
{
    struct cold *cold = cold_of(member->node);
    for (uint32_t i = 0; member->values != nullptr; i++)
        if (cold->open[i].member == member)
            close_files(cold, &cold->open[i], true);
    cold_damage_free(member);
}

static void close_all(struct node *node)
{
    struct cold *cold = cold_of(node);
    while (cold->open_count > 0)
        close_files(cold, cold->open, false);
    value_home_free(&cold->home);
}

/* The member may have been dropped, and wait for its end. */
static void disk_complete(struct node *node, uint64_t token, int status)
{
    struct cold *cold = cold_of(node);
    if (disk_token_owner(token) != DISK_TOKEN_VALUES || value_home_complete(&cold->home, token) ||
        fetches_complete(&cold->fetches, token, status, node->now_ns))
        return;
    for (struct open_files *open = cold->open; open < cold->open + cold->open_count; open++) {
        if (!value_files_complete(open->files, token, status))
            continue;
        if (open->member != nullptr)
            open->member->rest.untidy = true; /* its service may be waiting for room */
        else
            close_files(cold, open, true);
        return;
    }
}

/* ---- scheduling ---- */

static bool is_writing(const struct member *member)
{
    return figures_of(member).is_writing;
}

static int64_t or_never(int64_t at_ns)
{
    return at_ns != 0 ? at_ns : INT64_MAX;
}

static int64_t member_deadline_ns(const struct member *member)
{
    const struct member_cold *state = member_cold_of(member);
    return earlier_ns(or_never(state->flush_ns), earlier_ns(or_never(state->pass_ns), or_never(state->ask_ns)));
}

static int64_t member_idle_until_ns(const struct member *member)
{
    return member->values != nullptr ? PART_STEADY : PART_IDLE;
}

static int64_t idle_until_ns(const struct node *)
{
    return PART_IDLE;
}

static const char *member_check(struct member *member)
{
    const struct value_figures figures = figures_of(member);
    if (member->memory != nullptr && member->memory->cache.places != figures.places)
        return "COLD-1 a service and its value files count different places";
    /* Each of the two batches may keep one, and a checkpoint that is being written any. */
    bool is_kept = figures.places > 0 || member->checkpointing.writer != nullptr;
    return !is_kept && figures.files > 2 ? "COLD-2 value files stay although they hold nothing" : nullptr;
}

const struct node_part cold_part = {
    .name = "cold",
    .rules = RULE_LIST(COLD_DAMAGE_SERVED),
    .member_check = member_check,
    .node_state_size = sizeof(struct cold),
    .member_state_size = sizeof(struct member_cold),
    .on_node = {[NODE_MADE] = make_home, [NODE_CLOSING] = close_all},
    .on_member = {[MEMBER_MADE] = open_door,
                  [MEMBER_STARTS] = start,
                  [MEMBER_STEPPED] = set_cache,
                  [MEMBER_TURN_ENDS] = end_turn,
                  [MEMBER_SAVED] = cold_space_saved,
                  [MEMBER_LOADING] = member_spill,
                  [MEMBER_TIDYING] = tidy_at_once,
                  [MEMBER_ADOPTED] = cold_space_saved,
                  [MEMBER_FREED] = free_member},
    .member_next_ns = member_deadline_ns,
    .busy = {[NEEDS_EVERY_TURN] = is_writing},
    .idle_until_ns = idle_until_ns,
    .member_idle_until_ns = member_idle_until_ns,
    .messages = MESSAGE_BIT(COLD_MESSAGES_END) - MESSAGE_BIT(COLD_LACK),
    .receive = cold_receive,
    .after_bundle = after_bundle,
    .disk_complete = disk_complete,
};
