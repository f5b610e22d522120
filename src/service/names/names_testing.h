/* For the tests of the name service: one member, without a node around it. */
#ifndef LOCKSTEP_SERVICE_NAMES_NAMES_TESTING_H
#define LOCKSTEP_SERVICE_NAMES_NAMES_TESTING_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/heap_system.h"
#include "base/time.h"
#include "service/names/names_answer.h"
#include "service/names/names_request.h"
#include "service/names/names_state.h"

struct rig {
    struct group_spec spec;
    struct heap *heap, *outer_heap;
    void *self;
    struct buffer command, reply; /* a test composes into `command`, and a delivery empties it */
    struct delivery delivery;     /* all but `command` and `read` stays from one to the next */
    int64_t tick_at_ns;
};

static inline void rig_open(struct rig *rig, const char *const *rules_off)
{
    static const uint32_t members[] = {1, 2, 3};
    *rig = (struct rig){.spec = {.self = 1, .members = members, .member_count = 3, .rules_off = rules_off},
                        .heap = heap_create_system((size_t)1 << 30),
                        .outer_heap = heap_create_system((size_t)1 << 30),
                        .delivery = {.time_ns = 1700000000 * NS_PER_S, .origin = 1},
                        .tick_at_ns = SERVICE_NO_TICK};
    spec_defaults(&rig->spec.tuning);
    rig->command.heap = rig->reply.heap = rig->outer_heap;
    rig->self = names_service.create(rig->heap, &rig->spec);
    assert_non_null(rig->self);
    ((struct names *)rig->self)->grace_ms = 0;
}

static inline void rig_close(struct rig *rig)
{
    heap_destroy_system(rig->heap);
    heap_destroy_system(rig->outer_heap);
}

static inline struct span rig_deliver_raw(struct rig *rig, bool read)
{
    struct service_out out = {.reply = &rig->reply, .tick_at_ns = rig->tick_at_ns};
    buffer_clear(&rig->reply);
    rig->delivery.read = read;
    rig->delivery.index += !read;
    assert_true(command_open(buffer_span(&rig->command), &rig->delivery.command));
    names_service.deliver(rig->self, &rig->delivery, &out);
    rig->tick_at_ns = out.tick_at_ns;
    buffer_clear(&rig->command);
    return buffer_span(&rig->reply);
}

static inline struct names_answer rig_deliver(struct rig *rig, bool read)
{
    struct names_answer answer;
    assert_true(names_answer_open(rig_deliver_raw(rig, read), &answer));
    return answer;
}

static inline void rig_tick(struct rig *rig)
{
    command_end(&rig->command, command_begin(&rig->command, OP_TICK, 0, 0));
    assert_int_equal(rig_deliver(rig, false).error, NAMES_OK);
}

/* Lets time pass in a group that has a leader, so each tick comes when it is due. Returns how many came. */
static inline uint32_t rig_wait(struct rig *rig, int64_t ms)
{
    int64_t end_ns = rig->delivery.time_ns + ms * NS_PER_MS;
    uint32_t ticks = 0;
    for (; rig->tick_at_ns <= end_ns; ticks++) {
        if (rig->tick_at_ns > rig->delivery.time_ns)
            rig->delivery.time_ns = rig->tick_at_ns;
        rig_tick(rig);
    }
    rig->delivery.time_ns = end_ns;
    return ticks;
}

static inline bool rig_restore(struct rig *rig, struct span bytes, size_t piece)
{
    bool good = true;
    names_service.restore_begin(rig->self);
    for (size_t at = 0; good && at < bytes.size; at += piece)
        good = names_service.restore_next(rig->self,
                                          span_of(bytes.data + at, piece < bytes.size - at ? piece : bytes.size - at));
    return good && names_service.restore_end(rig->self);
}

#endif
