/* One member of a test: its memory, and its step. */
#include "contract/spec.h"
#include "testing/driver/driver_internal.h"

void *driver_allocate(const struct driver_memory *memory, size_t size)
{
    void *block = memory->allocate != NULL ? memory->allocate(size > 0 ? size : 1) : heap_alloc(memory->heap, size);
    invariant(block != NULL, "the test's heap is large enough");
    return block;
}

static void release(const struct driver_memory *memory, void *block)
{
    if (memory->release != NULL)
        memory->release(block);
    else
        heap_free(memory->heap, block);
}

struct span driver_keep(struct driver *driver, struct span head, struct span tail)
{
    uint8_t *copy = driver_allocate(&driver->memory, head.size + tail.size);
    if (head.size > 0)
        memcpy(copy, head.data, head.size);
    if (tail.size > 0)
        memcpy(copy + head.size, tail.data, tail.size);
    return span_of(copy, head.size + tail.size);
}

void driver_release(struct driver *driver, struct span bytes)
{
    release(&driver->memory, (void *)(uintptr_t)bytes.data);
}

struct group_spec driver_spec(const struct protocol *protocol, uint32_t self, uint32_t member_count, uint32_t ablations)
{
    static const uint32_t nodes[DRIVER_MEMBERS_MAX] = {1, 2, 3, 4, 5, 6, 7, 8, 9, 10};
    invariant(member_count <= DRIVER_MEMBERS_MAX, "a test has few members");
    struct group_spec spec = {.group = 1,
                              .name = "test",
                              .self = self,
                              .members = nodes,
                              .member_count = member_count,
                              .protocol = protocol,
                              .ablations = ablations};
    spec_defaults(&spec.tuning);
    return spec;
}

void driver_member_create(struct driver_member *member, uint64_t seed)
{
    const struct protocol *protocol = member->spec.protocol;
    struct effects *effects = &member->runner.effects;
    driver_member_free(member);
    effects->capacity = protocol->effects_max(&member->spec);
    effects->list = driver_allocate(&member->memory, effects->capacity * sizeof *effects->list);
    effects->scratch_size = protocol->scratch_max(&member->spec);
    effects->scratch = driver_allocate(&member->memory, effects->scratch_size);
    member->region_size = protocol->heap_size(&member->spec);
    member->region = driver_allocate(&member->memory, member->region_size);
    member->heap = heap_init(member->region, member->region_size);
    invariant(member->heap != NULL, "a protocol asks for a size that a heap can have");
    member->runner.timers.heap = member->memory.heap;
    runner_create(&member->runner, &member->spec, member->heap, seed);
    member->self = member->runner.core;
}

void driver_member_step(struct driver_member *member, const struct event *event)
{
    runner_step(&member->runner, event, member->last_position + 1, event->level);
    member->last_position = member->runner.effects.next_position - 1;
}

void driver_member_free(struct driver_member *member)
{
    release(&member->memory, member->runner.effects.list);
    release(&member->memory, member->runner.effects.scratch);
    release(&member->memory, member->region);
    member->runner.effects = (struct effects){0};
    runner_stop(&member->runner);
    member->self = member->region = NULL;
}

struct event driver_update(uint8_t *bytes, size_t size, uint32_t node, uint64_t incarnation, uint64_t number,
                           uint16_t op, const struct span *arguments, uint32_t argument_count)
{
    size_t need = BUNDLE_HEADER_SIZE + COMMAND_HEADER_SIZE;
    for (uint32_t i = 0; i < argument_count; i++)
        need += ARGUMENT_HEADER_SIZE + arguments[i].size;
    invariant(need <= size, "a test's request fits its bytes");
    struct buffer out = {.data = bytes, .capacity = size}; /* which need not grow */
    bundle_begin(&out);
    size_t at = command_begin(&out, op, 0, argument_count);
    for (uint32_t i = 0; i < argument_count; i++)
        command_argument(&out, arguments[i]);
    command_end(&out, at);
    const struct bundle header = {
        .node = node, .count = 1, .incarnation = incarnation, .first_number = number, .level = COMMAND_LEVEL};
    bundle_header_write(bytes, &header);
    return (struct event){.kind = EVENT_REQUEST,
                          .request = {.kind = REQUEST_UPDATE,
                                      .incarnation = incarnation,
                                      .first_number = number,
                                      .count = 1,
                                      .bytes = buffer_span(&out)}};
}
