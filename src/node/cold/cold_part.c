/* Gives services the door to their cold values (contract/cold.h), and keeps those in value files
 * (storage/value_files.h).
 *
 * The files hold nothing that the checkpoints and the log lack. So a node that cannot read a value halts, and its next
 * start loses nothing, even if it is alone. The command that wanted the value cannot go on without it, and cannot be
 * taken back. */
#include <string.h>

#include "base/array.h"
#include "base/compare.h"
#include "base/error.h"
#include "base/panic.h"
#include "base/time.h"
#include "node/capabilities.h"
#include "node/cold/cold_fetch.h"
#include "node/cold/cold_rules.h"
#include "node/node_cold.h"
#include "node/part.h"
#include "storage/value_files.h"

enum { RETRY_MS = 1000, FILE_BYTES_MIN = 64 << 10, FILE_BYTES_MAX = 64 << 20 };

struct cold {
    struct value_home home; /* it has no disk before the first member starts */
    /* The files of members that have gone while the disk had a batch of theirs. */
    struct value_files **orphans;
    uint32_t orphan_count, orphan_capacity;
    uint32_t open_count; /* of members that have files */
    struct fetches fetches;
    uint32_t awaited; /* by the command that is being probed */
};

struct member_cold {
    struct cold_door door;
    struct value_files *files; /* NULL until the first value is put */
    int64_t retry_ns;          /* of a write that has failed; 0: none has */
};

static struct cold *cold_of(const struct node *node)
{
    return node->parts[PART_cold];
}

static struct member_cold *member_cold_of(const struct member *member)
{
    return member->parts[PART_cold];
}

static struct value_figures figures_of(const struct member *member)
{
    const struct value_files *files = member_cold_of(member)->files;
    return files != nullptr ? value_files_figures(files) : (struct value_figures){};
}

/* ---- the door ---- */

/* Each member has its place among the orphans beforehand, since its end cannot fail. */
static bool open_files(struct member *member)
{
    struct cold *cold = cold_of(member->node);
    struct member_cold *state = member_cold_of(member);
    if (state->files != nullptr || cold->home.disk == nullptr ||
        !array_reserve(member->node->heap, &cold->orphans, &cold->orphan_capacity,
                       cold->orphan_count + cold->open_count + 1))
        return state->files != nullptr;
    state->files = value_files_create(&cold->home, member->spec->group);
    cold->open_count += state->files != nullptr;
    return state->files != nullptr;
}

static uint64_t put(void *context, struct span value)
{
    struct member *member = context;
    return open_files(member) ? value_files_put(member_cold_of(member)->files, value) : 0;
}

static void read_value(void *context, uint64_t place, uint8_t *out, size_t size)
{
    struct member *member = context;
    struct node *node = member->node;
    node->counters.cold_reads++;
    if (fetches_take(&cold_of(node)->fetches, place, out))
        return;
    node->counters.cold_reads_awaited++;
    int result = value_files_read(member_cold_of(member)->files, place, out, size);
    if (result == OK)
        return;
    if (rule_is_off(member->spec, COLD_DAMAGE_SERVED)) {
        memset(out, 0, size);
        return;
    }
    node->begins_anew |= !node->failed;
    node_fail(node,
              "a value of group %s could not be read back from its file values-* (%s). Nothing is lost: start the node "
              "again, and it gets the value from its checkpoint and its log",
              member->spec->name, result);
    node->options->cache.halt(node->options->cache.context);
    invariant(false, "COLD a host that halts does not return");
}

static void want(void *context, uint64_t place, size_t size)
{
    struct member *member = context;
    struct cold *cold = cold_of(member->node);
    uint32_t number = fetches_want(&cold->fetches, member_cold_of(member)->files, place, size, member->node->now_ns);
    cold->awaited = number != 0 ? number : cold->awaited;
}

static void release(void *context, uint64_t place, size_t size)
{
    value_files_release(member_cold_of(context)->files, place, size);
}

static bool is_leaving(void *context, uint64_t place)
{
    return value_files_is_leaving(member_cold_of(context)->files, place);
}

/* ---- for fronts ---- */

bool node_may_have_cold(const struct node *node)
{
    return node->options->cache.halt != nullptr;
}

bool node_has_cold(const struct node *node)
{
    return cold_of(node)->open_count > 0;
}

uint32_t node_fetch(struct node *node, uint32_t group, const struct command *command)
{
    struct cold *cold = cold_of(node);
    const struct member *member = node_member_of(node, group);
    cold->awaited = 0;
    if (member != nullptr && member_cold_of(member)->files != nullptr && member->service->probe != nullptr)
        member->service->probe(member->service_self, command);
    return cold->awaited;
}

bool node_is_fetching(const struct node *node, uint32_t number)
{
    return fetches_is_reading(&cold_of(node)->fetches, number);
}

/* ---- members ---- */

/* Members that must write equal checkpoints keep all in memory. */
static bool has_door(const struct member *member)
{
    return node_may_have_cold(member->node) && member->memory != nullptr && group_can(member->spec)->checkpoint_alone;
}

static void open_home(struct member *member)
{
    struct node *node = member->node;
    struct value_home *home = &cold_of(node)->home;
    if (home->disk != nullptr || node->disk == nullptr)
        return;
    uint64_t file_bytes = smaller(larger(node->options->wal_segment_bytes, FILE_BYTES_MIN), FILE_BYTES_MAX);
    *home = (struct value_home){
        .disk = node->disk, .heap = node->heap, .file_bytes = file_bytes, .start = node->incarnation};
    cold_of(node)->fetches.heap = node->heap;
    value_home_sweep(home);
}

/* Before the service's `tidy`. */
static void set_cache(struct member *member)
{
    struct member_cold *state = member_cold_of(member);
    if (!has_door(member))
        return;
    state->door = (struct cold_door){member, put, read_value, want, release, is_leaving};
    member->memory->cache.door = &state->door;
    member->memory->cache.heap_bytes = member->node->options->cache.heap_bytes;
    member->memory->cache.value_bytes_min = member->node->options->cache.value_bytes_min;
}

/* While the service has more to put, batches are written only when they are full. */
static void write_and_reclaim(struct member *member)
{
    struct node *node = member->node;
    struct member_cold *state = member_cold_of(member);
    fetches_expire(&cold_of(node)->fetches, node->now_ns);
    if (state->files == nullptr || node->failed)
        return;
    if (figures_of(member).has_failed && state->retry_ns == 0)
        state->retry_ns = node->now_ns + RETRY_MS * NS_PER_MS;
    if (state->retry_ns != 0 ? state->retry_ns <= node->now_ns : !member->rest.untidy) {
        value_files_flush(state->files);
        state->retry_ns = figures_of(member).has_failed ? node->now_ns + RETRY_MS * NS_PER_MS : 0;
    }
    if (member->memory->cache.reclaims || !value_files_choose_leaving(state->files))
        return;
    member->memory->cache.reclaims = member->rest.untidy = true;
    node->counters.reclaimings++;
}

static void close_files(struct member *member, bool removes)
{
    struct cold *cold = cold_of(member->node);
    struct member_cold *state = member_cold_of(member);
    if (state->files == nullptr)
        return;
    if (removes && figures_of(member).is_writing)
        cold->orphans[cold->orphan_count++] = state->files;
    else
        value_files_destroy(state->files, removes);
    cold->open_count--;
    state->files = nullptr;
}

static void free_member(struct member *member)
{
    close_files(member, true);
}

static void close_all(struct node *node)
{
    struct cold *cold = cold_of(node);
    for (uint32_t i = 0; cold->open_count > 0 && i < node->member_count; i++)
        close_files(node->members[i], false);
    while (cold->orphan_count > 0)
        value_files_destroy(cold->orphans[--cold->orphan_count], false);
}

static void disk_complete(struct node *node, uint64_t token, int status)
{
    struct cold *cold = cold_of(node);
    if (disk_token_owner(token) != DISK_TOKEN_VALUES || fetches_complete(&cold->fetches, token, status, node->now_ns))
        return;
    for (struct member *member = node->awake; member != nullptr; member = member->rest.next) {
        struct value_files *files = member_cold_of(member)->files;
        if (files != nullptr && value_files_complete(files, token, status))
            member->rest.untidy = true; /* its service may be waiting for room */
    }
    for (uint32_t i = 0; i < cold->orphan_count; i++) {
        if (!value_files_complete(cold->orphans[i], token, status))
            continue;
        value_files_destroy(cold->orphans[i], true);
        cold->orphans[i] = cold->orphans[--cold->orphan_count];
        return;
    }
}

/* ---- scheduling ---- */

static bool is_writing(const struct member *member)
{
    return figures_of(member).is_writing;
}

static int64_t member_deadline_ns(const struct member *member)
{
    return member_cold_of(member)->retry_ns != 0 ? member_cold_of(member)->retry_ns : INT64_MAX;
}

static int64_t member_idle_until_ns(const struct member *member)
{
    return has_door(member) ? PART_STEADY : PART_IDLE;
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
    /* Each of the two batches may keep one. */
    return figures.places == 0 && figures.files > 2 ? "COLD-2 value files stay although they hold nothing" : nullptr;
}

const struct node_part cold_part = {
    .name = "cold",
    .rules = RULE_LIST(COLD_DAMAGE_SERVED),
    .member_check = member_check,
    .node_state_size = sizeof(struct cold),
    .member_state_size = sizeof(struct member_cold),
    .on_node = {[NODE_CLOSING] = close_all},
    .on_member = {[MEMBER_STARTS] = open_home,
                  [MEMBER_STEPPED] = set_cache,
                  [MEMBER_TURN_ENDS] = write_and_reclaim,
                  [MEMBER_FREED] = free_member},
    .member_next_ns = member_deadline_ns,
    .busy = {[NEEDS_EVERY_TURN] = is_writing},
    .idle_until_ns = idle_until_ns,
    .member_idle_until_ns = member_idle_until_ns,
    .disk_complete = disk_complete,
};
