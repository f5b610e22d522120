/* An overlay of a few members, whose messages take no time. */
#ifndef LOCKSTEP_PROTOCOL_OVERLAY_OVERLAY_TESTING_H
#define LOCKSTEP_PROTOCOL_OVERLAY_OVERLAY_TESTING_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "contract/lesson_ops.h"
#include "lessons/overlay/overlay.h"
#include "testing/protocol_driver.h"

static struct {
    struct driver driver;
    void *region;
    uint64_t number;
    char answer[128]; /* the last one, with blanks for the ends of lines; empty while it is awaited */
} group;

static inline void keep_answer(struct driver *driver, struct driver_member *member, const struct effect *effect)
{
    (void)driver, (void)member;
    char *to = group.answer;
    if (effect->kind != EFFECT_REPLY)
        return;
    for (size_t at = 0; at < effect->reply.bytes.size && at + 1 < sizeof group.answer; at++)
        if (effect->reply.bytes.data[at] != '\r')
            *to++ = effect->reply.bytes.data[at] == '\n' ? ' ' : (char)effect->reply.bytes.data[at];
    to[-(to[-1] == ' ')] = '\0';
}

static inline void pass(int64_t periods)
{
    driver_run(&group.driver, 100 * periods);
}

/* Only the first `up` nodes start. */
static inline void begin(const struct protocol *protocol, uint32_t nodes, uint32_t up, const char *settings,
                         uint32_t ablations)
{
    enum { REGION_SIZE = 8 << 20 };
    group.region = aligned_alloc(HEAP_ALIGNMENT, REGION_SIZE);
    driver_open(&group.driver, (struct driver_memory){heap_init(group.region, REGION_SIZE), malloc, free}, protocol,
                nodes, ablations * ABLATION_PROTOCOL_FIRST, 1);
    group.driver.by_hand = true;
    group.driver.watch = keep_answer;
    for (uint32_t node = 1; node <= nodes; node++) {
        driver_member(&group.driver, node)->spec.settings = settings;
        if (node <= up)
            driver_restart(&group.driver, node, START_FIRST);
    }
}

static inline void end(void)
{
    assert_null(group.driver.failed);
    driver_close(&group.driver);
    free(group.region);
}

static inline void crash(uint32_t node)
{
    driver_crash(&group.driver, node);
}

static inline const void *member_of(uint32_t node)
{
    return driver_member(&group.driver, node)->self;
}

static inline bool has_joined(uint32_t node)
{
    return ((const struct overlay *)member_of(node))->joined;
}

/* Returns within a millisecond of the join. */
static inline void join(uint32_t node)
{
    driver_restart(&group.driver, node, START_RESTARTED);
    for (int waited_ms = 0; !has_joined(node); waited_ms++) {
        assert_true(waited_ms < 10000);
        driver_run(&group.driver, 1);
    }
}

/* Cuts the nodes of that set, a bit for each place, off from the others. 0 heals the network. */
static inline void partition(uint32_t set)
{
    for (uint32_t from = 0; from < DRIVER_MEMBERS_MAX; from++)
        for (uint32_t to = 0; to < DRIVER_MEMBERS_MAX; to++)
            group.driver.cut[from][to] = (set >> from & 1) != (set >> to & 1);
}

static inline const char *verdict(overlay_survey *survey)
{
    const void *members[DRIVER_MEMBERS_MAX];
    for (uint32_t place = 0; place < group.driver.member_count; place++)
        members[place] = group.driver.members[place].up ? member_of(place + 1) : NULL;
    const char *wrong = survey(members, group.driver.member_count);
    return wrong != NULL ? wrong : "holds";
}

static inline const char *ask(uint32_t node, uint16_t op, const char *key, const char *value)
{
    uint8_t bytes[256];
    const struct span words[] = {span_string(key), span_string(value)};
    uint64_t life = driver_member(&group.driver, node)->incarnation;
    group.answer[0] = '\0';
    driver_step(&group.driver, node,
                driver_update(bytes, sizeof bytes, node, life, ++group.number, op, words, 1 + (op == OVERLAY_OP_PUT)));
    driver_pump(&group.driver);
    return group.answer;
}

static inline const char *state_of(uint32_t node)
{
    static char line[512];
    struct text text = text_begin(line, sizeof line);
    group.driver.protocol->print(member_of(node), &text);
    return line;
}

/* Why the protocol refuses these settings for three members; empty if it does not. */
static inline const char *objection(const struct protocol *protocol, const char *settings)
{
    static char why[256];
    struct text text = text_begin(why, sizeof why);
    struct group_spec spec = driver_spec(protocol, 1, 3, 0);
    spec.settings = settings;
    bool accepted = protocol->check_settings(&spec, &text);
    assert_int_equal(accepted, text.length == 0);
    return why;
}

static inline const char *part_or_all(const char *text, const char *part)
{
    return strstr(text, part) != NULL ? part : text;
}

#define expect_in(text, part) assert_string_equal(part_or_all(text, part), part)
#define lookup(node, key) ask(node, OVERLAY_OP_LOOKUP, key, "")
#define get(node, key) ask(node, OVERLAY_OP_GET, key, "")
#define put(node, key, value) ask(node, OVERLAY_OP_PUT, key, value)

#endif
