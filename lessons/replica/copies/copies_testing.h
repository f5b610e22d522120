/* A lesson on replication among a few members, with a network and disks that move only when the test says so. */
#ifndef LOCKSTEP_PROTOCOL_REPLICA_COPIES_COPIES_TESTING_H
#define LOCKSTEP_PROTOCOL_REPLICA_COPIES_COPIES_TESTING_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "contract/copies_ops.h"
#include "lessons/replica/copies/copies.h"
#include "testing/protocol_driver.h"

enum { TICK_MS = 101, GIVE_UP_MS = COPIES_TICKS_MAX * TICK_MS };

static struct {
    struct driver driver;
    void *region;
    uint64_t numbers[COPIES_MEMBERS_MAX + 1];
    char answers[COPIES_MEMBERS_MAX + 1][128]; /* the last one of each node; empty while it waits */
} group;

/* Keeps a bulk string's contents, and any other answer's first line. */
static inline void keep_answer(struct driver *driver, struct driver_member *member, const struct effect *effect)
{
    (void)driver;
    if (effect->kind != EFFECT_REPLY)
        return;
    char text[sizeof group.answers[0]];
    snprintf(text, sizeof text, "%.*s", (int)effect->reply.bytes.size, (const char *)effect->reply.bytes.data);
    const char *from = text[0] == '$' ? strchr(text, '\n') + 1 : text[0] == '_' ? "nil" : text + (text[0] == '+');
    snprintf(group.answers[member->spec.self], sizeof text, "%.*s", (int)strcspn(from, "\r"), from);
}

static inline void start(uint32_t node, enum start_kind kind)
{
    driver_member(&group.driver, node)->auto_store = true;
    driver_restart(&group.driver, node, kind);
    driver_pump(&group.driver);
}

static inline void begin(const struct protocol *protocol, uint32_t nodes, const char *settings)
{
    enum { REGION_SIZE = 8 << 20 };
    group.region = aligned_alloc(HEAP_ALIGNMENT, REGION_SIZE);
    driver_open(&group.driver, (struct driver_memory){heap_init(group.region, REGION_SIZE), malloc, free}, protocol,
                nodes, 0, 1);
    group.driver.by_hand = true;
    group.driver.watch = keep_answer;
    memset(group.numbers, 0, sizeof group.numbers);
    for (uint32_t node = 1; node <= nodes; node++) {
        driver_member(&group.driver, node)->spec.settings = settings;
        start(node, START_FIRST);
    }
}

static inline void end(void)
{
    assert_null(group.driver.failed);
    driver_close(&group.driver);
    free(group.region);
}

/* The member cuts its whole log, as a node has it do when other groups have filled the disk. */
static inline void cut_log(uint32_t node)
{
    const struct driver_member *member = driver_member(&group.driver, node);
    uint64_t last = member->last_position;
    driver_step(&group.driver, node,
                (struct event){.kind = EVENT_STORED, .stored = {.position = last, .room_bytes = 1, .cut = last + 1}});
    driver_pump(&group.driver);
    assert_true(member->has_checkpoint && member->keep_from > last);
}

/* Every other member comes back from a checkpoint, and the rest from their records. */
static inline void restart(uint32_t node)
{
    if (node % 2 == 1 && driver_member(&group.driver, node)->auto_store)
        cut_log(node);
    driver_crash(&group.driver, node);
    start(node, START_RESTARTED);
}

/* Only that node is cut off from the others; 0: none is. */
static inline void isolate(uint32_t node)
{
    for (uint32_t from = 1; from <= COPIES_MEMBERS_MAX; from++)
        for (uint32_t to = 1; to <= COPIES_MEMBERS_MAX; to++)
            group.driver.cut[from - 1][to - 1] = from != to && (from == node || to == node);
}

/* `arguments` has blanks between them. Returns the answer after all messages have arrived. */
static inline const char *ask(uint32_t node, uint16_t op, const char *arguments)
{
    uint8_t bytes[512];
    struct span words[4];
    uint32_t count = 0;
    for (; *arguments != '\0'; arguments += *arguments == ' ') {
        words[count] = span_of(arguments, strcspn(arguments, " "));
        arguments += words[count++].size;
    }
    uint64_t incarnation = driver_member(&group.driver, node)->incarnation;
    group.answers[node][0] = '\0';
    driver_step(&group.driver, node,
                driver_update(bytes, sizeof bytes, node, incarnation, ++group.numbers[node], op, words, count));
    driver_pump(&group.driver);
    return group.answers[node];
}

static inline void *member_of(uint32_t node)
{
    return driver_member(&group.driver, node)->self;
}

static inline const char *state_of(uint32_t node)
{
    static char line[512];
    struct text text = text_begin(line, sizeof line);
    copies_print(member_of(node), &text);
    return line;
}

static inline const char *part_or_all(const char *text, const char *part)
{
    return strstr(text, part) != NULL ? part : text;
}

static inline void pass(int64_t duration_ms)
{
    driver_run(&group.driver, duration_ms);
}

#define expect(node, command, arguments, answer) assert_string_equal(ask(node, COPIES_OP_##command, arguments), answer)
#define expect_in(text, part) assert_string_equal(part_or_all(text, part), part)
#define refuses(node, command, arguments, part) expect_in(ask(node, COPIES_OP_##command, arguments), part)

#endif
