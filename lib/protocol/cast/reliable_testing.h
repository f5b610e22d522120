/* A group of a reliable multicast on the driver, with a heartbeat of 10 ms, silence after 2 rounds and a window of 4.
 * Messages take no time. Test-only. */
#ifndef LOCKSTEP_PROTOCOL_CAST_RELIABLE_TESTING_H
#define LOCKSTEP_PROTOCOL_CAST_RELIABLE_TESTING_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "base/time.h"
#include "lib/protocol/cast/reliable_member.h"
#include "testing/protocol_driver.h"

enum { BEAT_MS = 10, WINDOW = 4, MESSAGE_TYPES = RELIABLE_OWN + 2 };

struct group {
    struct driver driver;                                  /* first */
    uint32_t deaf;                                         /* bits by node: nothing reaches them */
    uint64_t numbers[DRIVER_MEMBERS_MAX + 1];              /* by node: of its last request */
    uint32_t sends[DRIVER_MEMBERS_MAX + 1][MESSAGE_TYPES]; /* by node; 0: of all. A multicast is one */
    uint32_t heard[DRIVER_MEMBERS_MAX + 1][MESSAGE_TYPES];
    uint64_t lost[DRIVER_MEMBERS_MAX + 1];
};

static inline bool group_loses(struct driver *driver, const struct driver_message *message)
{
    struct group *group = (struct group *)driver;
    bool deaf = (group->deaf >> message->to & 1) != 0;
    group->heard[message->to][message->type] += !deaf;
    return deaf;
}

static inline void group_watches(struct driver *driver, struct driver_member *member, const struct effect *effect)
{
    struct group *group = (struct group *)driver;
    if (effect->kind == EFFECT_SEND) {
        group->sends[0][effect->send.type]++;
        group->sends[member->spec.self][effect->send.type]++;
    }
    if (effect->kind == EFFECT_NOTE && strcmp(effect->note.text, RELIABLE_LOST) == 0)
        group->lost[member->spec.self] += effect->note.value;
}

/* `rule`: the name of one to switch off, or NULL. A call ends the group of the one before. */
static inline struct group *group_begin(const struct protocol *protocol, uint32_t member_count, const char *rule)
{
    static _Alignas(HEAP_ALIGNMENT) uint8_t region[64 << 20];
    static struct group group;
    uint32_t ablations = rule != NULL ? ABLATION_PROTOCOL_FIRST : 0;
    for (const char *const *name = protocol->ablations; rule != NULL && strcmp(*name, rule) != 0; name++)
        ablations *= 2;
    struct tuning tuning;
    spec_defaults(&tuning);
    tuning.heartbeat_ns = BEAT_MS * NS_PER_MS;
    tuning.election_timeout_ns = 2 * tuning.heartbeat_ns;
    tuning.append_inflight_max = WINDOW / 2;
    memset(&group, 0, sizeof group);
    driver_init_tuned(&group.driver, heap_init(region, sizeof region), protocol, &(struct driver_service){0},
                      member_count, ablations, 1, &tuning);
    group.driver.lose = group_loses;
    group.driver.watch = group_watches;
    return &group;
}

/* The same with these settings. */
static inline struct group *group_begin_with(const struct protocol *protocol, uint32_t member_count,
                                             const char *settings)
{
    struct group *group = group_begin(protocol, member_count, NULL);
    for (uint32_t node = 1; node <= member_count; node++) {
        driver_crash(&group->driver, node);
        driver_member(&group->driver, node)->spec.settings = settings;
        driver_restart(&group->driver, node, START_FIRST);
    }
    return group;
}

static inline void group_wait(struct group *group, int64_t beats)
{
    driver_advance(&group->driver, beats * BEAT_MS * NS_PER_MS + 1);
    assert_null(group->driver.failed);
}

/* So many multicasts of that node, one after the other, during which those nodes (bits) are deaf too. */
static inline void group_send(struct group *group, uint32_t node, uint32_t count, uint32_t deaf)
{
    uint32_t before = group->deaf;
    group->deaf |= deaf;
    for (uint32_t i = 0; i < count; i++) {
        driver_request(&group->driver, node, ++group->numbers[node], 0, span_string("news"));
        assert_true(driver_settle(&group->driver));
    }
    group->deaf = before;
    assert_null(group->driver.failed);
}

/* In its present life. */
static inline uint64_t group_delivered(struct group *group, uint32_t node)
{
    struct member_status status;
    reliable_status(driver_member(&group->driver, node)->self, &status);
    return status.applied_index;
}

/* How many messages of node 1 that node keeps, or waits for. */
static inline uint64_t group_kept(struct group *group, uint32_t node)
{
    const struct reliable_position *at = reliable_position(driver_member(&group->driver, node)->self, 0);
    return at->known + 1 - at->first;
}

#endif
