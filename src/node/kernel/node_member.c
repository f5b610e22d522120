/* Making a member, and ending one. All memory of a member is taken here, from the node's heap or in regions of its own.
 * The sizes of the heaps of its protocol and its service are functions of the specification; they are touched lazily.
 */
#include "base/heap_growth.h"
#include "base/heap_within.h"
#include "base/panic.h"
#include "node/kernel/node_increment.h"
#include "node/kernel/node_internal.h"
#include "node/kernel/node_loan.h"
#include "node/kernel/node_parts.h"
#include "node/node_shards.h"

enum { CORE_SPARE_BYTES = 64 << 10, SMALL_REGION_BYTES = 2 << 20, DATA_BYTES_MIN = 256 << 10 };

static size_t core_size(const struct group_spec *spec)
{
    return spec->protocol->heap_size(spec) + spec->protocol->effects_max(spec) * sizeof(struct effect) +
           spec->protocol->scratch_max(spec);
}

/* Such a core lies in a region without huge pages. A Byzantine one reserves hundreds of megabytes in many tables, and
 * each table would take a huge page for the little that it uses. */
static bool core_is_sparse(const struct node_options *options, const struct group_spec *spec, bool first)
{
    return options->sparse_region_make != NULL && (!first || spec->protocol->masks == MASKS_ARBITRARY);
}

size_t member_heap_size(const struct node_options *options, const struct group_spec *spec, bool first)
{
    size_t size = sizeof(struct member) + member_parts_size();
    if (options->region_make == NULL)
        size += spec->tuning.service_heap_bytes;
    if (!first && options->sparse_region_make != NULL)
        return size; /* its lanes take of group_spare_bytes */
    if (!core_is_sparse(options, spec, first))
        size += core_size(spec);
    return size + (size_t)2 * options->window * (sizeof(struct pending) + sizeof(struct outgoing));
}

/* Bytes of a record's fixed fields and its bulk's length: where the bulk begins. */
static void measure_records(struct member *member)
{
    const struct message_table *table = &member->protocol->records;
    invariant(table->count <= RECORD_TYPES_MAX, "a protocol has at most 32 types of records");
    for (uint32_t type = 0; type < table->count; type++) {
        uint32_t size = 0;
        for (uint32_t i = 0; i < table->types[type].field_count; i++) {
            switch (table->types[type].fields[i].kind) {
            case FIELD_U8: size += 1; break;
            case FIELD_U32: case FIELD_NODE: case FIELD_BYTES: size += 4; break;
            case FIELD_U64: case FIELD_I64: case FIELD_TIME: case FIELD_INCARNATION: size += 8; break;
            case FIELD_RECORDS: break;
            }
        }
        member->record_head_size[type] = size;
    }
}

static void make_buffers(struct member *member)
{
    struct heap *heap = member->node->heap;
    session_table_init(&member->sessions, heap);
    buffer_init(&member->reply, heap);
    buffer_init(&member->held, heap);
    buffer_init(&member->instance.part, heap);
    buffer_init(&member->queued.results, heap);
    buffer_init(&member->queued.calls, heap);
    buffer_init(&member->queued.to_self, heap);
    buffer_init(&member->queued.state_part, heap);
    buffer_init(&member->checkpointing.piece, heap);
}

static struct heap *make_heap(struct heap *outer, size_t size)
{
    void *region = heap_alloc(outer, size);
    return region == NULL ? NULL : heap_init(region, size);
}

/* Any group may come to hold all of the node's data, so each begins small and grows (heap_growth.h). Only the first
 * one, which often stays the only one, begins with room for that in one piece. */
static size_t first_region_size(const struct member *member, uint64_t most)
{
    const struct node_options *options = member->node->options;
    uint64_t size = member == member->node->members[0] ? 2 * options->memory_bytes : 0;
    if (options->regions_bytes_max != 0 && size > options->regions_bytes_max / 4)
        size = options->regions_bytes_max / 4;
    size = size > SMALL_REGION_BYTES ? size / SMALL_REGION_BYTES * SMALL_REGION_BYTES : SMALL_REGION_BYTES;
    return size < most ? size : most;
}

static struct heap *make_data_region(const struct member *member)
{
    const struct node_options *options = member->node->options;
    uint64_t most = member->spec->tuning.service_heap_bytes;
    if (options->region_make == NULL)
        return heap_create_within(member->node->heap, most);
    if (options->regions_bytes_max != 0 && options->regions_bytes_max < most)
        most = options->regions_bytes_max;
    size_t size = first_region_size(member, most);
    struct heap *region = options->region_make(size);
    if (region != NULL && heap_size(region) < size && heap_size(region) < DATA_BYTES_MIN) {
        options->region_free(region);
        return NULL;
    }
    if (region != NULL)
        heap_let_grow(region, most);
    return region;
}

static void free_region(struct node *node, struct heap *region)
{
    if (node->options->region_make != NULL)
        node->options->region_free(region);
    else
        heap_destroy_within(node->heap, region);
}

/* Then its heap is a region of its own, which holds its effects too. */
static bool is_sparse(const struct member *member)
{
    return core_is_sparse(member->node->options, member->spec, member == member->node->members[0]);
}

bool member_core_make(struct member *member)
{
    struct node *node = member->node;
    const struct group_spec *spec = member->spec;
    member->heap = is_sparse(member) ? node->options->sparse_region_make(core_size(spec) + CORE_SPARE_BYTES)
                                     : make_heap(node->heap, spec->protocol->heap_size(spec));
    if (member->heap == NULL)
        return false;
    runner_create(&member->runner, spec, member->heap, member->seed + spec->instance);
    if (runner_allocate_effects(&member->runner, spec, is_sparse(member) ? member->heap : node->heap))
        return true;
    runner_stop(&member->runner);
    return false;
}

void member_core_free(struct member *member)
{
    runner_stop(&member->runner);
    if (is_sparse(member)) {
        member->node->options->region_free(member->heap);
        member->runner.effects = (struct effects){0};
    } else {
        runner_free_effects(&member->runner, member->node->heap);
        heap_free(member->node->heap, member->heap);
    }
    member->heap = NULL;
}

void member_status(const struct member *member, struct member_status *out)
{
    uint64_t before = member_has_core(member) ? member->spec->before : member->state_index;
    if (!member_has_core(member))
        *out = (struct member_status){.role = "learner", .orderer = member->orderer, .time_ns = member->state_time_ns};
    else
        member->protocol->status(member->runner.core, out);
    out->commit_index += before;
    out->applied_index += before;
    out->last_index += before;
}

static bool make_memory(struct node *node, struct member *member)
{
    member->service_heap = make_data_region(member);
    member->decoded = heap_alloc(node->heap, MESSAGE_STRUCT_SIZE_MAX);
    make_buffers(member);
    bool lanes = lane_init(member, false);
    lanes = lane_init(member, true) && lanes;
    return lanes && member->service_heap != NULL && member->decoded != NULL;
}

bool member_make(struct node *node, struct member *member, const struct group_spec *spec, uint64_t seed)
{
    *member = (struct member){.node = node,
                              .spec = spec,
                              .protocol = spec->protocol,
                              .service = spec->service,
                              .tick.at_ns = SERVICE_NO_TICK,
                              .runner.timers = {TIMERS_KEEP_PLACE, .list = member->timers, .capacity = TIMERS_MAX}};
    member->notices_wanted = node->notices_wanted;
    member->admits = group_can(spec)->admit_at_one_node;
    random_seed(&member->random, seed ^ 0x72656164);
    member_time_begin(member);
    member->role = &voter_role;
    member->instance.spec = *spec;
    member->has_stream = protocol_is_consensus(member->protocol);
    member->seed = seed;
    bool learns = member->has_stream &&
                  ((spec->is_shard && !spec_begins_empty(spec)) || spec_member_place(spec, spec->self) < 0);
    if (!make_memory(node, member) || (!learns && !member_core_make(member))) {
        member_free(member);
        return false;
    }
    measure_records(member);
    member->service_self = spec->service->create(member->service_heap, &member->instance.spec);
    invariant(member->service_self != NULL, "heap_size covers a new member");
    member->memory = spec->service->memory != NULL ? spec->service->memory(member->service_self) : NULL;
    if (member_parts_make(member))
        return true;
    member_free(member);
    return false;
}

void member_close_files(struct member *member)
{
    member->node->checkpoints_open -= member->checkpointing.writer != NULL;
    if (member->checkpointing.writer != NULL) checkpoint_writer_free(member->checkpointing.writer);
    if (member->adopting.writer != NULL) checkpoint_writer_free(member->adopting.writer);
    if (member->adopting.reader != NULL) checkpoint_reader_free(member->adopting.reader);
    if (member->lending.reader != NULL)
        checkpoint_reader_free(member->lending.reader);
    member->checkpointing.writer = member->adopting.writer = NULL;
    member->adopting.reader = member->lending.reader = NULL;
    member_loans_expire(member, INT64_MAX);
}

static void free_buffers(struct member *member)
{
    session_table_clear(&member->sessions);
    member_increments_end(member);
    member_unpack_free(member);
    if (member->checkpointing.annex.stage != ANNEX_NONE)
        buffer_free(&member->checkpointing.annex.list);
    buffer_free(&member->reply);
    buffer_free(&member->held);
    buffer_free(&member->instance.part);
    buffer_free(&member->queued.results);
    buffer_free(&member->queued.calls);
    buffer_free(&member->queued.to_self);
    buffer_free(&member->queued.state_part);
    buffer_free(&member->checkpointing.piece);
    if (member->adopting.front.heap != NULL) buffer_free(&member->adopting.front);
    if (member->adopting.staged.heap != NULL) buffer_free(&member->adopting.staged);
}

void member_free(struct member *member)
{
    struct heap *heap = member->node->heap;
    member_parts_free(member);
    free_buffers(member);
    lane_free(member, &member->lanes[0]);
    lane_free(member, &member->lanes[1]);
    heap_free(heap, member->counts.list);
    heap_free(heap, member->decoded);
    free_region(member->node, member->service_heap);
    member_core_free(member);
}

void member_free_regions(struct member *member)
{
    const struct node_options *options = member->node->options;
    if (options->region_make != NULL)
        options->region_free(member->service_heap);
    if (is_sparse(member))
        options->region_free(member->heap);
    member->service_heap = member->heap = NULL;
}

uint32_t member_level(const struct member *member)
{
    return member->protocol->traits.one_log ? member->sessions.level : member->node->identity.birth_level;
}

uint32_t member_level_written(const struct member *member)
{
    uint32_t level = member_level(member), noted = member->node->identity.level;
    return level < noted ? level : noted;
}

uint32_t node_level(const struct node *node)
{
    if (node->arriving)
        return LEVEL_SERVED_MIN; /* the others will tell */
    uint32_t level = node->identity.birth_level;
    for (uint32_t i = 0; i < node->member_count; i++)
        if (member_level(node->members[i]) > level)
            level = member_level(node->members[i]);
    return level;
}

/* A quarter is left for what a checkpoint keeps, and for what other nodes admit. */
bool member_is_cramped(const struct member *member)
{
    return member->node->options->region_make != NULL &&
           heap_used(member->service_heap) > heap_size(member->service_heap) / 4 * 3;
}

void member_tell_dropped(struct member *member)
{
    member_withdraw_suspicions(member);
    parts_on_member(member, MEMBER_DROPPED);
    member_notices_dropped(member);
}

uint64_t node_data_bytes(const struct node *node)
{
    uint64_t bytes = node->resting_bytes;
    for (const struct member *member = node->awake; member != NULL; member = member->rest.next)
        bytes += member->rest.state == REST_RESTS ? 0 : member->service->bytes_used(member->service_self);
    return bytes;
}

uint64_t node_group_changes(const struct node *node)
{
    return node->directory.version + node->hosting_changes;
}

const struct kv_shard *node_shard(const struct node *node, uint32_t group)
{
    const struct member *member = node_member_of(node, group);
    if (member == NULL || !member->has_stream || member->adopting.phase == ADOPT_LOAD)
        return NULL;
    const struct kv *kv = kv_groups_keyspace(member->service, member->service_self);
    return kv != NULL ? kv_shard_of(kv) : NULL;
}
