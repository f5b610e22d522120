/* The members of a test begin, crash and start again. */
#include "base/time.h"
#include "contract/spec.h"
#include "testing/driver/driver_internal.h"

struct driver_member *driver_member(struct driver *driver, uint32_t node)
{
    return &driver->members[node - 1];
}

void driver_open(struct driver *driver, struct driver_memory memory, const struct protocol *protocol,
                 uint32_t member_count, uint32_t ablations, uint64_t seed)
{
    memset(driver, 0, offsetof(struct driver, messages));
    driver->heap = memory.heap;
    driver->memory = memory;
    driver->protocol = protocol;
    driver->member_count = member_count;
    driver->wall_ahead_ns = NS_PER_S;
    random_seed(&driver->random, seed);
    for (uint32_t i = 0; i < member_count; i++) {
        driver->members[i].spec = driver_spec(protocol, i + 1, member_count, ablations);
        driver->members[i].memory = memory;
        driver->members[i].auto_store = true;
        driver->nodes[i] = i + 1;
    }
}

void driver_close(struct driver *driver)
{
    driver_drop_all(driver);
    for (uint32_t node = 1; node <= driver->member_count; node++) {
        driver_crash(driver, node);
        driver_lose_disk(driver, node);
        driver_member_free(driver_member(driver, node));
    }
}

void driver_init(struct driver *driver, struct heap *heap, const struct protocol *protocol,
                 const struct driver_service *service, uint32_t member_count, uint32_t ablations, uint64_t seed)
{
    struct tuning tuning;
    spec_defaults(&tuning);
    tuning.checkpoint_interval = 256; /* whose tables fit the heaps of tests */
    driver_init_tuned(driver, heap, protocol, service, member_count, ablations, seed, &tuning);
}

void driver_init_tuned(struct driver *driver, struct heap *heap, const struct protocol *protocol,
                       const struct driver_service *service, uint32_t member_count, uint32_t ablations, uint64_t seed,
                       const struct tuning *tuning)
{
    driver_open(driver, (struct driver_memory){.heap = heap}, protocol, member_count, ablations, seed);
    driver->service = *service;
    for (uint32_t node = 1; node <= member_count; node++) {
        driver_member(driver, node)->spec.tuning = *tuning;
        driver_restart(driver, node, START_FIRST);
    }
}

void driver_crash(struct driver *driver, uint32_t node)
{
    struct driver_member *member = driver_member(driver, node);
    member->up = member->has_pending = member->adopting = false;
    while (member->held_count > 0)
        driver_drop(driver, member->held[--member->held_count]);
    for (uint32_t i = 0; i < driver->message_count;) {
        if (driver->messages[i].from == node && !driver_may_leave(driver, &driver->messages[i]))
            driver_drop(driver, driver_take(driver, i));
        else
            i++;
    }
    while (member->record_count > 0 && member->records[member->record_count - 1].position > member->stored)
        driver_release(driver, member->records[--member->record_count].bytes);
    member->last_position = member->stored_told = member->stored;
    while (member->input_count > 0)
        driver_release(driver, member->inputs[--member->input_count].bytes);
    runner_stop(&member->runner);
}

void driver_lose_disk(struct driver *driver, uint32_t node)
{
    struct driver_member *member = driver_member(driver, node);
    while (member->record_count > 0)
        driver_release(driver, member->records[--member->record_count].bytes);
    driver_release(driver, member->part);
    driver_release(driver, member->pending_part);
    member->part = member->pending_part = (struct span){0};
    memset(member->lives, 0, sizeof member->lives);
    member->has_checkpoint = false;
    member->keep_from = 0;
    member->last_position = member->stored = member->stored_told = 0;
}

static void restore(struct driver *driver, struct driver_member *member)
{
    if (member->has_checkpoint) {
        memcpy(member->state, member->checkpoint_state, sizeof member->state);
        member->index = member->checkpoint_index;
        struct event event = {.kind = EVENT_RESTORE,
                              .restore = {.kind = RESTORE_PART,
                                          .position = member->keep_from,
                                          .index = member->index,
                                          .part = member->part,
                                          .origin = driver->untold ? PART_UNTOLD : member->origin}};
        driver_event(driver, member->spec.self, event);
    }
    for (uint32_t i = 0; i < member->record_count; i++) {
        const struct driver_record *record = &member->records[i];
        if (record->position < member->keep_from)
            continue;
        if (record->lost) {
            member->lives[member->spec.self - 1] = (uint32_t)member->incarnation; /* a promise may be lost with it */
            const struct event_restore gap = {.kind = RESTORE_GAP, .position = record->position};
            driver_event(driver, member->spec.self, (struct event){.kind = EVENT_RESTORE, .restore = gap});
            continue;
        }
        _Alignas(16) uint8_t body[MESSAGE_STRUCT_SIZE_MAX] = {0};
        invariant(message_decode(&driver->protocol->records.types[record->type], record->bytes, body),
                  "a stored record decodes");
        struct event event = {.kind = EVENT_RESTORE,
                              .restore = {.kind = RESTORE_RECORD,
                                          .slot = record->slot,
                                          .type = record->type,
                                          .position = record->position,
                                          .body = body,
                                          .record_size = record->bytes.size}};
        driver_event(driver, member->spec.self, event);
    }
}

void driver_restart(struct driver *driver, uint32_t node, enum start_kind kind)
{
    struct driver_member *member = driver_member(driver, node);
    memset(member->state, 0, sizeof member->state);
    member->index = 0;
    member->orderer = 0;
    member->up = true;
    member->incarnation++;
    if (kind == START_AMNESIAC)
        member->lives[node - 1] = (uint32_t)member->incarnation;
    driver_member_create(member, random_u64(&driver->random));
    restore(driver, member);
    struct event event = {
        .kind = EVENT_START,
        .start = {.kind = kind, .incarnation = member->incarnation, .position = member->last_position}};
    driver_step(driver, node, event);
}
