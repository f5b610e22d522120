/* A group under virtual synchrony on the driver, in which time passes only when the test says so. Test-only. */
#ifndef LOCKSTEP_PROTOCOL_CAST_SYNCHRONY_TESTING_H
#define LOCKSTEP_PROTOCOL_CAST_SYNCHRONY_TESTING_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "base/time.h"
#include "protocol/cast/synchrony_member.h"
#include "protocol/cast/synchrony_versions.h"
#include "testing/protocol_driver.h"

enum { TICK_MS = 10, TIMEOUT_MS = 30, TEST_WINDOW = 8 };

/* Of the present lives, by node. */
static struct {
    struct driver driver;
    /* "[123]ab[12]c": views, and the letters that were multicast. "<12>": a view that it came to from none. */
    char heard[DRIVER_MEMBERS_MAX + 1][256];
    uint64_t taken[DRIVER_MEMBERS_MAX + 1];
    uint32_t sent[SYNCHRONY_MESSAGES];                             /* by type, counted for each receiver */
    uint32_t lost[DRIVER_MEMBERS_MAX + 1][DRIVER_MEMBERS_MAX + 1]; /* from, to: bits by type */
} group;

static inline struct synchrony *member_of(uint32_t node)
{
    return driver_member(&group.driver, node)->self;
}

static inline void group_hears(uint32_t node, int letter)
{
    size_t length = strlen(group.heard[node]);
    if (length + 1 < sizeof group.heard[node])
        memcpy(group.heard[node] + length, (char[]){(char)letter, '\0'}, 2);
}

static inline void group_watch(struct driver *driver, struct driver_member *member, const struct effect *effect)
{
    uint32_t node = member->spec.self;
    (void)driver;
    if (effect->kind == EFFECT_SEND && effect->send.slot == 0)
        group.sent[effect->send.type] += effect->send.to_count;
    if (effect->kind == EFFECT_DELIVER)
        group_hears(node, effect->deliver.bundle.data[effect->deliver.bundle.size - 1]);
    if (effect->kind != EFFECT_VIEW || effect->view.member_count == 0)
        return;
    bool anew = member_of(node)->view.pasts[node - 1] == 0;
    group_hears(node, anew ? '<' : '[');
    for (uint32_t i = 0; i < effect->view.member_count; i++)
        group_hears(node, '0' + (int)effect->view.members[i].node);
    group_hears(node, anew ? '>' : ']');
}

static inline bool group_loses(struct driver *driver, const struct driver_message *message)
{
    (void)driver;
    return message->slot == 0 && (group.lost[message->from][message->to] >> message->type & 1) != 0;
}

/* From now on such messages are lost; node 0 is any. */
static inline void lose(uint32_t from, uint32_t to, enum synchrony_message type)
{
    for (uint32_t a = 1; a <= DRIVER_MEMBERS_MAX; a++)
        for (uint32_t b = 1; b <= DRIVER_MEMBERS_MAX; b++)
            group.lost[a][b] |= (uint32_t)((from == 0 || from == a) && (to == 0 || to == b)) << type;
}

static inline void heal(void)
{
    memset(group.lost, 0, sizeof group.lost);
    memset(group.driver.cut, 0, sizeof group.driver.cut);
}

/* Between these nodes, "12", and the rest. */
static inline void partition(const char *nodes)
{
    for (int a = 0; a < DRIVER_MEMBERS_MAX; a++)
        for (int b = 0; b < DRIVER_MEMBERS_MAX; b++)
            group.driver.cut[a][b] = (strchr(nodes, '1' + a) == NULL) != (strchr(nodes, '1' + b) == NULL);
}

static inline void settle(void)
{
    assert_true(driver_settle(&group.driver));
    assert_null(group.driver.failed);
}

static inline void pass(int64_t duration_ms)
{
    driver_advance(&group.driver, duration_ms * NS_PER_MS + 1);
    assert_null(group.driver.failed);
}

static inline void step(uint32_t node, struct event event)
{
    driver_event(&group.driver, node, event);
    driver_event(&group.driver, node, (struct event){.kind = EVENT_TURN});
}

static inline void start(uint32_t node)
{
    group.heard[node][0] = '\0';
    group.taken[node] = 0;
    driver_restart(&group.driver, node, START_RESTARTED);
    driver_event(&group.driver, node, (struct event){.kind = EVENT_TURN});
}

/* Nobody is up yet. `lacks`: the name of a rule, or NULL. A call ends the group of the one before. */
static inline void group_open(const struct protocol *protocol, uint32_t count, const char *lacks, uint64_t seed)
{
    static _Alignas(HEAP_ALIGNMENT) uint8_t region[32 << 20];
    uint32_t ablations = 0;
    for (uint32_t bit = 0; lacks != NULL && protocol->ablations[bit] != NULL; bit++)
        ablations |= strcmp(protocol->ablations[bit], lacks) == 0 ? (uint32_t)ABLATION_PROTOCOL_FIRST << bit : 0u;
    assert_true(lacks == NULL || ablations != 0);
    driver_open(&group.driver, (struct driver_memory){.heap = heap_init(region, sizeof region)}, protocol, count,
                ablations, seed);
    group.driver.watch = group_watch;
    group.driver.lose = group_loses;
    heal();
    for (uint32_t node = 1; node <= count; node++) {
        struct tuning *tuning = &driver_member(&group.driver, node)->spec.tuning;
        tuning->heartbeat_ns = TICK_MS * NS_PER_MS;
        tuning->election_timeout_ns = TIMEOUT_MS * NS_PER_MS;
        tuning->append_bytes_max = 1;
        tuning->append_inflight_max = TEST_WINDOW;
    }
}

/* All are in one view, of which nothing is noted. */
static inline void group_meet(void)
{
    for (uint32_t node = 1; node <= group.driver.member_count; node++)
        start(node);
    settle();
    for (uint32_t node = 1; node <= group.driver.member_count; node++)
        assert_int_equal(member_of(node)->view.members, all_places(member_of(node)));
    memset(group.heard, 0, sizeof group.heard);
    memset(group.sent, 0, sizeof group.sent);
}

static inline void group_begin(const struct protocol *protocol, uint32_t count, const char *lacks)
{
    group_open(protocol, count, lacks, 1);
    group_meet();
}

/* False: it was given back. Nothing arrives anywhere yet. */
static inline bool offer(uint32_t node, char letter, unsigned manner)
{
    struct driver_member *member = driver_member(&group.driver, node);
    uint8_t bytes[BUNDLE_HEADER_SIZE + COMMAND_HEADER_SIZE + ARGUMENT_HEADER_SIZE + 1];
    struct span argument = span_of(&letter, 1);
    struct event event = driver_update(bytes, sizeof bytes, node, member->incarnation, group.taken[node] + 1, 16,
                                       &argument, 1);
    event.request.manner = (uint8_t)manner;
    group.driver.answer_count = 0;
    step(node, event);
    group.taken[node] += group.driver.answer_count == 0;
    return group.driver.answer_count == 0;
}

static inline void cast(uint32_t node, char letter)
{
    assert_true(offer(node, letter, MANNER_USUAL));
}

/* The others notice at once, as they do when its connections close. */
static inline void kill_node(uint32_t victim)
{
    driver_crash(&group.driver, victim);
    for (uint32_t i = group.driver.message_count; i-- > 0;)
        if (group.driver.messages[i].from == victim)
            driver_drop(&group.driver, driver_take(&group.driver, i));
    for (uint32_t node = 1; node <= group.driver.member_count; node++)
        step(node, (struct event){.kind = EVENT_PEER, .peer = {victim, PEER_LOST}});
}

#define assert_heard(node, text) assert_string_equal(group.heard[node], text)

#endif
